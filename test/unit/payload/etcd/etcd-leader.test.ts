import { expect, test } from '@jest/globals'
import { handOverLeadership } from '../../../../src/payload/etcd/etcd-leader.ts'
import { type MemberState, serveEtcd } from './etcd.ts'
import { carry, NEW, OLD, rke2Machine, run, runStandby } from '../../../support/payload/kit.ts'
import { Crash, type Program } from '../../../support/payload/machine.ts'
import { journalWith, runWith } from '../fixtures.ts'

const WARNING =
  'warning: cannot move the etcd leadership, so writes may pause if this server has it'

/** A server whose member, the first, leads. Records who leads at each restart. */
function leadingServer(states = 'up up up', release: Partial<Program> = {}) {
  const machine = rke2Machine('server')
  const leadership = serveEtcd(machine, () => states.split(' ') as MemberState[])
  leadership.leader = 0
  carry(machine, { version: NEW, ...release })
  const leadersAtRestart: number[] = []
  const effect = (): void => {
    leadersAtRestart.push(leadership.leader)
    leadership.leader = 0
  }
  machine.state.programs.set('systemctl reset-failed', { code: 0, stdout: '', effect })
  return { machine, leadership, leadersAtRestart }
}

const aboutLeadership = (said: readonly string[]): readonly string[] =>
  said.filter((line) => line.includes('leadership'))

test.each([
  ['up up up', 1],
  ['up learner up up', 2],
  ...['down', 'slow', 'isolated', 'unstarted', 'replaced'].map((state): [string, number] => [
    `up ${state} up up up`,
    2,
  ]),
])('of the members "%s", member %i leads at the restart', async (states, successor) => {
  const { machine, leadersAtRestart } = leadingServer(states)
  const { result, said } = await run(machine)
  expect(result.result).toBe('Upgraded')
  expect(leadersAtRestart).toEqual([successor])
  expect(aboutLeadership(said)).toEqual([`moved the etcd leadership to e${successor + 1}`])
})

test.each([
  ['up up up', 2],
  ['up', 0],
  ['up up learner', 0],
])('of the members "%s", member %i stays the leader', async (states, leader) => {
  const { machine, leadership, leadersAtRestart } = leadingServer(states)
  leadership.leader = leader
  expect(aboutLeadership((await run(machine)).said)).toEqual([])
  expect(leadersAtRestart).toEqual([leader])
})

test('the local member may listen only on IPv6', async () => {
  const { machine } = leadingServer()
  const leadership = serveEtcd(machine, () => ['up', 'up', 'up'], '[::1]')
  leadership.leader = 0
  await run(machine)
  expect(leadership.leader).toBe(1)
})

test.each([
  ['up up up', 'etcdserver: bad leader transferee'],
  ['up down down', 'connect ECONNREFUSED e2.test:2379'],
  ['slow up up', 'no response within 5 s'],
])('the upgrade continues if the handover fails: %s, %s', async (states, cause) => {
  const { machine, leadership } = leadingServer(states)
  leadership.failure = 'etcdserver: bad leader transferee'
  const { result, said } = await run(machine, 'upgrade', { quorumCheck: false })
  expect(result.result).toBe('Upgraded')
  expect(aboutLeadership(said)).toEqual([`${WARNING}: ${cause}`])
})

test('all requests share one deadline', async () => {
  const { machine } = leadingServer()
  const { grpc } = machine.state
  const deadlines = new Set<number>()
  machine.state.grpc = (call) => {
    deadlines.add(machine.host.clock.mono() + call.timeoutMs)
    machine.advance(100)
    return grpc!(call)
  }
  const startedAt = machine.host.clock.mono()
  await run(machine, 'upgrade', { quorumCheck: false })
  expect([...deadlines]).toEqual([startedAt + 5000])
})

test('a rollback hands over again', async () => {
  const { machine, leadersAtRestart } = leadingServer('up up up', { behaviour: 'bad flag' })
  expect((await run(machine)).result.result).toBe('RolledBack')
  expect(leadersAtRestart).toEqual([1, 1])
})

test('the standby hands over before its restart', async () => {
  const { machine, leadership } = leadingServer()
  const die = (): void => {
    machine.state.dead = true
  }
  machine.state.programs.set('systemctl reset-failed', { code: 0, stdout: '', effect: die })
  await expect(run(machine)).rejects.toThrow(Crash)
  machine.state.programs.clear()
  machine.revive()
  leadership.leader = 0

  expect(await runStandby(machine)).toContain('moved the etcd leadership to e2')
})

test('a release that already runs keeps the leadership', async () => {
  const machine = rke2Machine('server', NEW)
  const leadership = serveEtcd(machine, () => ['up', 'up', 'up'])
  leadership.leader = 0
  carry(machine, { version: NEW })
  expect((await run(machine)).result.result).toBe('AlreadyThere')
  expect(leadership.leader).toBe(0)
})

test('a server without etcd attempts no handover', async () => {
  const { host } = rke2Machine('server', OLD, ['kube-apiserver'])
  const context = runWith()
  await handOverLeadership(host, context, journalWith({ storage: { kind: 'EtcdElsewhere' } }))
  expect(context.said).toEqual([])
})
