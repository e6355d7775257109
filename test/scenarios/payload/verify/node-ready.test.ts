/** A node that was Ready before the upgrade has to become Ready again. */
import { expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  rke2Machine,
  run,
  runAndKill,
  runStandby,
  wasRestarted,
} from '../../../support/payload/kit.ts'
import { type Machine, program } from '../../../support/payload/machine.ts'
import { NO_NETWORK, type NodeAnswer, serveOwnNode } from '../../../support/payload/own-node.ts'
import { B, k3sMachine, OLD as K3S_OLD } from '../../../unit/payload/k3s-machine.ts'

const now = (machine: Machine): number => machine.host.clock.mono()

function agent(withNew: (machine: Machine) => NodeAnswer, withOld: NodeAnswer = 'True'): Machine {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  serveOwnNode(machine, (version) => (version === NEW ? withNew(machine) : withOld))
  return machine
}

test.each([
  ['False', NO_NETWORK],
  ['Unknown', 'Kubelet stopped posting'],
] as const)('a release that leaves Ready=%s is rolled back', async (status, cause) => {
  const machine = agent(() => status)

  const { result, said } = await run(machine)

  expect(result.result).toBe('RolledBack')
  expect(result.message).toContain(`the node is not Ready: ${cause}, after 240 s without progress`)
  expect(machine.inodeAt(BINARY)?.data).toBe(program({ version: OLD }))
  expect(said.filter((line) => line === 'the node is not Ready')).toHaveLength(1)
})

test.each(['False', 'refused'] as const)(
  'so is one after which a server gets %s',
  async (answer) => {
    const machine = k3sMachine()
    carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')
    serveOwnNode(machine, (version) => (version === K3S_OLD ? 'True' : answer), 'k3s')

    expect((await run(machine)).result.result).toBe('RolledBack')
  },
)

test('the standby requires it too', async () => {
  const machine = agent(() => 'False')
  await runAndKill(machine, () => wasRestarted(machine))

  expect((await runStandby(machine)).at(-1)).toMatch(/^RolledBack: .*the node is not Ready/)
})

test('a node that is Ready at once costs no time', async () => {
  const unasked = rke2Machine()
  carry(unasked, { version: NEW })

  const { result, said } = await run(agent(() => 'True'))

  expect(said.join('\n')).not.toContain('cannot verify')
  expect({ ...result, stable: undefined }).toEqual((await run(unasked)).result)
  expect(result.result).toBe('Upgraded')
})

test('the result says since when the node has been healthy', async () => {
  const machine = agent(() => 'True')

  const { stable } = (await run(machine)).result

  const since = formatTime(machine.host.clock.wall() - 10_000)
  expect(stable).toEqual({ seconds: 10, since, pods: [], running: [] })
})

test('a node may need minutes to become Ready, and must then stay so', async () => {
  const machine = agent((own) => (now(own) < 200_000 ? 'False' : 'True'))

  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(now(machine)).toBeGreaterThanOrEqual(210_000)
})

test.each(['refused', 403] as const)(
  'an API server that says %s is no evidence',
  async (answer) => {
    const { result, said } = await run(agent(() => answer))

    expect(result.result).toBe('Upgraded')
    expect(said).toContainEqual(expect.stringContaining('cannot verify that the node is Ready'))
  },
)

test('an outage of the API server neither hides the fault nor uses up the time', async () => {
  const afterOutage = (readyAt: number) =>
    agent((own) => {
      if (now(own) < 110_000) return 'refused'
      return now(own) < readyAt ? 'Unknown' : 'True'
    })

  expect((await run(afterOutage(300_000))).result.result).toBe('Upgraded')
  expect((await run(afterOutage(Number.POSITIVE_INFINITY))).result.result).toBe('RolledBack')
})

test('a node that was last seen not Ready is not accepted because the API server falls silent', async () => {
  const silentUntil = (end: number) =>
    agent((own) => {
      if (now(own) < 60_000) return 'False'
      return now(own) < end ? 'refused' : 'True'
    })

  const { result } = await run(silentUntil(Number.POSITIVE_INFINITY))

  expect(result.result).toBe('RolledBack')
  expect(result.message).toContain(`last answered: ${NO_NETWORK}, 900 s after the restart`)
  expect((await run(silentUntil(800_000))).result.result).toBe('Upgraded')
})

test.each([
  ['silence', 'refused'],
  ['Ready', 'True'],
] as const)("the old kubelet's NotReady is forgotten after %s", async (_, later) => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  const answerOfNew = () => (now(machine) < 30_000 ? 'Unknown' : later)
  const answerFor = (version: string) => (version === NEW ? answerOfNew() : 'True')
  serveOwnNode(machine, answerFor, 'rke2', () => OLD)

  expect((await run(machine)).result.result).toBe('Upgraded')
})

test("the old kubelet's last status does not count for the new one", async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  const answerFor = (version: string) =>
    version === NEW && now(machine) > 55_000 ? 'Unknown' : 'True'
  serveOwnNode(machine, answerFor, 'rke2', () => OLD)

  expect((await run(machine)).result.result).toBe('RolledBack')
})

test.each([
  ['False', 'the node is already not Ready'],
  ['refused', 'cannot ask whether the node is Ready'],
] as const)('Ready is not required after %s before the upgrade', async (before, warning) => {
  const { result, said } = await run(agent(() => 'False', before))

  expect(result.result).toBe('Upgraded')
  expect(said).toContainEqual(expect.stringContaining(`warning: ${warning}`))
})

test('one lost request before the upgrade does not turn the check off', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  const answers: NodeAnswer[] = ['refused', 'True']
  serveOwnNode(machine, (version) => answers.shift() ?? (version === NEW ? 'False' : 'True'))

  expect((await run(machine)).result.result).toBe('RolledBack')
})

test('a rollback after which the node is still not Ready has failed', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  serveOwnNode(machine, () => (wasRestarted(machine) ? 'False' : 'True'))

  const { result } = await run(machine)

  expect(result.result).toBe('RollbackFailed')
  expect(result.message).toContain(`${OLD} was restored, but the node is not Ready`)
})

test('after a release that was left in place, the next one must repair the node', async () => {
  const machine = rke2Machine()
  serveOwnNode(machine, (version) => (version === OLD ? 'True' : 'False'))
  carry(machine, { version: NEW })
  expect((await run(machine, 'upgrade', { rollback: false })).result.result).toBe('NotProven')

  carry(machine, { version: 'v1.33.6+rke2r1' })

  expect((await run(machine)).result.result).toBe('RolledBack')
})

test('a pod that is disabled or pinned is not reported as running', async () => {
  const machine = rke2Machine('server', OLD, [
    'etcd',
    'kube-apiserver',
    'kube-scheduler',
    'kube-controller-manager',
    'kube-proxy',
  ])
  machine.advance(30_000)
  carry(machine, { version: NEW })
  serveOwnNode(machine, () => 'True')
  machine.state.disabled = ['kube-proxy']
  machine.state.pinned = { 'kube-scheduler': 'rancher/hardened-kubernetes:v1.33.1-rke2r1' }

  const { stable } = (await run(machine)).result

  expect(stable?.pods).toHaveLength(5)
  expect(stable?.running).toEqual(['etcd', 'kube-apiserver', 'kube-controller-manager'])
})
