/** What the payload does between two observations. */
import { expect, jest, test } from '@jest/globals'
import { listProcesses } from '../../../../src/payload/machine/processes.ts'
import { carry, NEW, OLD, rke2Machine, run, wasRestarted } from '../../../support/payload/kit.ts'

const ACTIVATING = { code: 0, stdout: 'Type=notify\nActiveState=activating\n', stderr: '' }

test('an error while the unit is awaited does not restart the verification', async () => {
  const machine = rke2Machine('agent')
  carry(machine, { version: NEW })
  const runOnMachine = machine.host.runOnMachine.bind(machine.host)
  let asked = 0
  jest.spyOn(machine.host, 'runOnMachine').mockImplementation(async (command, timeoutMs) => {
    // The first answer is the baseline.
    const isDisturbed =
      command.includes('--property=ActiveState,Type') && ++asked > 1 && asked <= 20
    if (!isDisturbed) return runOnMachine(command, timeoutMs)
    if (asked % 2 === 0) return ACTIVATING
    throw new Error('spawn ENOMEM')
  })
  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(asked).toBeGreaterThan(20)
})

test('no sync interrupts the stable time', async () => {
  const machine = rke2Machine('agent')
  const kubelet = '/var/lib/rancher/rke2/data/new/bin/kubelet'
  machine.file(kubelet, '')
  carry(machine, { version: NEW })
  const { clock, machine: files } = machine.host
  const times: number[] = []
  jest.spyOn(files, 'sync').mockImplementation((path) => {
    if (path === kubelet && wasRestarted(machine)) times.push(clock.mono())
  })
  await run(machine)
  expect(times).toEqual([clock.mono()])
})

test.each(['sshd', 'kubelet'])('another %s with a stale root is ignored', async (comm) => {
  const machine = rke2Machine('agent')
  carry(machine, { version: NEW })
  const pid = machine.addProcess({ parent: 1, comm, exe: `/bin/${comm}`, cmdline: comm })
  const stat = machine.host.machine.stat.bind(machine.host.machine)
  jest.spyOn(machine.host.machine, 'stat').mockImplementation((path) => {
    if (path === `/proc/${pid}/root`) throw new Error('ESTALE')
    return stat(path)
  })
  expect(listProcesses(machine.host).find((found) => found.pid === pid)?.native).toBe(false)
  expect((await run(machine)).result.result).toBe('Upgraded')
})

test.each([
  ['agent', ['kube-proxy'], 200, 1000],
  ['server', ['etcd', 'kube-apiserver', 'kube-scheduler'], 3000, 3000],
] as const)(
  'the pace while the unit of an RKE2 %s starts',
  async (role, pods, askedMs, observedMs) => {
    const machine = rke2Machine(role, OLD, pods)
    carry(machine, { version: NEW })
    const { host } = machine
    const runOnMachine = host.runOnMachine.bind(host)
    const httpStatus = host.httpStatus.bind(host)
    const asked: number[] = []
    const observed = new Set<number>()
    jest.spyOn(host, 'runOnMachine').mockImplementation(async (command, timeoutMs) => {
      const isStarting = wasRestarted(machine) && asked.length < 20
      if (!isStarting || !command.includes('--property=ActiveState,Type'))
        return runOnMachine(command, timeoutMs)
      asked.push(host.clock.mono())
      return ACTIVATING
    })
    jest.spyOn(host, 'httpStatus').mockImplementation((url) => {
      if (asked.length > 0) observed.add(host.clock.mono())
      return httpStatus(url)
    })
    await run(machine)
    expect(asked.slice(1, 7).map((at, index) => at - asked[index]!)).toEqual(Array(6).fill(askedMs))
    expect([...observed][0]).toBe(asked[0]! + observedMs)
  },
)
