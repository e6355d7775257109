import { describe, expect, test } from '@jest/globals'
import { payloadOptions } from '../../../../src/commands/payload/run.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { ETCD_TLS, type MemberState, serveEtcd } from './etcd.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  podInfo,
  rke2Machine,
  run,
  runStandby,
} from '../../../support/payload/kit.ts'
import { Crash, type Machine } from '../../../support/payload/machine.ts'

const HEALTHY: readonly MemberState[] = ['up', 'up', 'up']
const ONE_DOWN: readonly MemberState[] = ['up', 'up', 'down']
const RISK =
  'restarting this server would break etcd quorum: 1 of 3 members would remain healthy (2 required); unhealthy: e3 (connect ECONNREFUSED e3.test:2379)'

function member(
  statesOf: (machine: Machine) => readonly MemberState[],
  machine = rke2Machine('server'),
): Machine {
  serveEtcd(machine, () => statesOf(machine))
  carry(machine, { version: NEW })
  podInfo(machine, 'plan', 1, '')
  return machine
}

const isSwapped = (machine: Machine): boolean =>
  machine.inodeAt(BINARY)?.data.includes(NEW) === true
const restartsOf = (machine: Machine): number => (machine.service?.starts ?? 0) - 1

describe('a member restarts only if a majority stays healthy without it', () => {
  test.each([
    ['up', 'Upgraded'],
    ['up up', 'Upgraded'],
    ['up down', 'EtcdQuorum'],
    ['up up up', 'Upgraded'],
    ['up up down', 'EtcdQuorum'],
    ['up up up down', 'EtcdQuorum'],
    ['up up up up down', 'Upgraded'],
    ['up up up down down', 'EtcdQuorum'],
    ['up up down learner learner', 'EtcdQuorum'],
    ['up up up up down learner', 'Upgraded'],
    ['learner up down', 'Upgraded'],
    ['isolated up up', 'Upgraded'],
    ['isolated up down', 'EtcdQuorum'],
  ])('%s: %s', async (states, expected) => {
    const machine = member(() => states.split(' ') as MemberState[])
    expect((await run(machine)).result.result).toBe(expected)
    expect(restartsOf(machine)).toBe(expected === 'Upgraded' ? 1 : 0)
  })

  test('no wait is logged when all are healthy', async () => {
    const { said } = await run(member(() => HEALTHY))
    expect(said.join('\n')).not.toContain('waiting up to')
  })

  test('each unhealthy member is named with its problem', async () => {
    const { result } = await run(member(() => ['up', 'isolated', 'unstarted', 'replaced']))
    expect(result.message).toContain(
      'unhealthy: e2 (no response within 5 s), 8000000000000002 (not started), e4 (another member answers at https://e4.test:2379).',
    )
  })

  test.each(['127.0.0.1', '[::1]'])(
    'a slow local member on %s may still vote',
    async (loopback) => {
      const machine = member(() => HEALTHY)
      serveEtcd(machine, () => ['slow', 'up', 'down'], loopback)
      expect((await run(machine)).result).toMatchObject({
        result: 'EtcdQuorum',
        final: false,
        message: expect.stringContaining(
          'cannot be asked for the member list (no response within 5 s)',
        ),
      })
      expect(restartsOf(machine)).toBe(0)
    },
  )

  test('the local member may listen only on IPv6', async () => {
    const machine = member(() => ONE_DOWN)
    serveEtcd(machine, () => ONE_DOWN, '[::1]')
    expect((await run(machine)).result.result).toBe('EtcdQuorum')
  })
})

describe('without that majority', () => {
  test('the payload waits without changing anything, then leaves it to the next pod', async () => {
    const machine = member(() => ONE_DOWN)
    const { code, result, said } = await run(machine)
    expect(code).toBe(35)
    expect(result).toMatchObject({
      final: false,
      seconds: 120,
      message: expect.stringContaining('DROVER_PAYLOAD_NO_QUORUM_CHECK=true'),
    })
    expect(said).toContain(`waiting up to 120 s because ${RISK}`)
    expect(machine.state.steps).toEqual([])
  })

  test('it continues when the member returns', async () => {
    const machine = member(({ host }) => (host.clock.mono() < 60_000 ? ONE_DOWN : HEALTHY))
    expect((await run(machine)).result.result).toBe('Upgraded')
  })

  test('a member stops during the swap: the swap is undone, and a later pod upgrades', async () => {
    const machine = member((now) => (isSwapped(now) ? ONE_DOWN : HEALTHY))
    const { result, said } = await run(machine)
    expect(result).toMatchObject({ result: 'EtcdQuorum', seconds: 0 })
    expect(said).toContain(RISK)
    expect(await runStandby(machine)).toEqual(['nothing to do'])
    expect([isSwapped(machine), restartsOf(machine)]).toEqual([false, 0])

    serveEtcd(machine, () => HEALTHY)
    expect((await run(machine)).result).toMatchObject({ result: 'Upgraded', from: OLD })
  })

  test('a service that exits during the check is verified with the new release', async () => {
    const machine = member((now) => {
      if (!isSwapped(now)) return HEALTHY
      now.host.kill(now.service?.pid ?? 0, 'SIGKILL')
      return ONE_DOWN
    })
    expect((await run(machine)).result.result).toBe('Upgraded')
  })

  test.each([
    { quorumCheck: true, swapped: false, restarts: 0 },
    { quorumCheck: false, swapped: true, restarts: 1 },
  ])(
    'the standby of a payload that died just before the restart: %j',
    async ({ quorumCheck, swapped, restarts }) => {
      const machine = member(() => HEALTHY)
      const die = (): void => {
        machine.state.dead = true
      }
      machine.state.programs.set('systemctl reset-failed', { code: 0, stdout: '', effect: die })
      await expect(run(machine, 'upgrade', { quorumCheck })).rejects.toThrow(Crash)
      machine.state.programs.clear()
      machine.revive()
      serveEtcd(machine, () => ONE_DOWN)

      await runStandby(machine)
      expect([isSwapped(machine), restartsOf(machine)]).toEqual([swapped, restarts])
    },
  )

  test('a rollback is not blocked', async () => {
    const machine = member((now) => (restartsOf(now) > 0 ? ONE_DOWN : HEALTHY))
    carry(machine, { version: NEW, behaviour: 'bad flag' })
    expect((await run(machine)).result.result).toBe('RolledBack')
  })

  test('a release that already runs is not blocked', async () => {
    const machine = member(() => ONE_DOWN, rke2Machine('server', NEW))
    expect((await run(machine)).result.result).toBe('AlreadyThere')
  })

  test.each([
    ['--no-quorum-check', { result: 'Upgraded' }],
    ['--quorum-wait=10s', { result: 'EtcdQuorum', seconds: 10 }],
  ])('%s', async (flag, expected) => {
    const { options } = payloadOptions(lineOf('payload', [flag]), {})
    expect(
      (
        await run(
          member(() => ONE_DOWN),
          'upgrade',
          options,
        )
      ).result,
    ).toMatchObject(expected)
  })
})

describe('without evidence, the upgrade continues', () => {
  const WARNING = 'warning: cannot ask etcd for its members, so quorum is not checked'

  test('a certificate is missing', async () => {
    const machine = member(() => ONE_DOWN)
    machine.host.machine.remove(`${ETCD_TLS}/client.key`)
    const { result, said } = await run(machine)
    expect(result.result).toBe('Upgraded')
    expect(said).toContain(`${WARNING}: ${ETCD_TLS}/client.key does not exist`)
  })

  test('the local member is already down', async () => {
    const { result, said } = await run(member(() => ['down', 'up', 'down']))
    expect(result.result).toBe('Upgraded')
    expect(said).toContain(`${WARNING}: connect ECONNREFUSED 127.0.0.1:2379`)
  })

  test.each([
    ['etcdserver: rpc not supported for learner', 'connect ECONNREFUSED ::1:2379'],
    ['connect ECONNREFUSED 127.0.0.1:2379', 'connect EADDRNOTAVAIL ::1:2379'],
  ])('the local member does not vote: %s, %s', async (ipv4, ipv6) => {
    const machine = member(() => ONE_DOWN)
    machine.state.grpc = ({ origin }) =>
      Promise.reject(new Error(origin.includes('::1') ? ipv6 : ipv4))
    const { result, said } = await run(machine)
    expect(result.result).toBe('Upgraded')
    expect(said).toContain(`${WARNING}: ${ipv4}`)
  })

  test('a server without etcd does not ask', async () => {
    const { result, said } = await run(
      member(() => ONE_DOWN, rke2Machine('server', OLD, ['kube-apiserver'])),
    )
    expect(result.result).toBe('Upgraded')
    expect(said.join('\n')).not.toContain('quorum')
  })
})
