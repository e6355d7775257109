import { expect, test } from '@jest/globals'
import { progressDetector } from '../../../../src/payload/verify/progress.ts'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'

test('three returns of the kubelet are progress, and so are the steps after each', () => {
  const hasProgressed = progressDetector(rke2Machine().host, '/var/lib/rancher/rke2')
  const after = (kubelet: string, checksPassed: number): boolean =>
    hasProgressed({ old: false, identities: '', problem: 'starting', kubelet, checksPassed })
  expect([after('a', 6), after('a', 6)]).toEqual([true, false])
  for (const kubelet of ['b', 'c', 'd'])
    expect([after(kubelet, 4), after(kubelet, 4), after(kubelet, 6)]).toEqual([true, false, true])
  expect([after('e', 4), after('e', 6)]).toEqual([false, false])
})

test.each([
  { kubeletReturns: true, expected: 'Upgraded' },
  { kubeletReturns: false, expected: 'RolledBack' },
])('an API server that needs five minutes: %j', async ({ kubeletReturns, expected }) => {
  const machine = rke2Machine('server')
  carry(machine, { version: NEW })
  const startedAt = machine.host.clock.mono()
  let isReturnDue = kubeletReturns
  machine.state.onTime = () => {
    const elapsedMs = machine.host.clock.mono() - startedAt
    machine.state.unresponsive = elapsedMs < 300_000 ? ['kube-apiserver'] : []
    if (!isReturnDue || elapsedMs < 200_000) return
    isReturnDue = false
    const kubelet = [...machine.procs.values()].find(({ comm }) => comm === 'kubelet')!
    machine.procs.set(kubelet.pid, { ...kubelet, startTicks: kubelet.startTicks + 1 })
  }
  expect((await run(machine)).result.result).toBe(expected)
})

test('arriving data is measured every five seconds', () => {
  const machine = rke2Machine()
  const hasProgressed = progressDetector(machine.host, '/var/lib/rancher/rke2')
  const kubelet = machine.file('/var/lib/rancher/rke2/data/new/bin/kubelet', '')
  const after = (ms: number): boolean => {
    machine.advance(ms)
    kubelet.data += 'more'
    return hasProgressed({ old: false, identities: '', problem: 'starting', checksPassed: 0 })
  }
  expect([after(0), after(4999), after(1)]).toEqual([false, false, true])
})
