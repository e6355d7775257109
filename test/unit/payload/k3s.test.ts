/** K3s: a launcher that unpacks the actual program, a single process, and a datastore inside it. */
import { describe, expect, test } from '@jest/globals'
import { carry, run } from '../../support/payload/kit.ts'
import { B, BINARY, k3sMachine, OLD } from './k3s-machine.ts'
import type { Machine, Program } from '../../support/payload/machine.ts'

const file = (machine: Machine) => machine.inodeAt(BINARY)?.data

test('the launcher is replaced, and what runs afterwards is what the new one carries', async () => {
  const machine = k3sMachine()
  const next = carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')

  expect((await run(machine)).result).toMatchObject({
    result: 'Upgraded',
    from: OLD,
    to: 'v1.33.5+k3s1',
  })
  expect(file(machine)).toBe(next)
  expect(machine.procs.get(machine.service?.pid ?? 0)?.exe).toBe(
    `/var/lib/rancher/k3s/data/${B}/bin/k3s`,
  )
  expect((await run(machine)).result.result).toBe('AlreadyThere')
})

test('the launcher is new and the old program runs: restarted', async () => {
  const machine = k3sMachine()
  machine.file(BINARY, carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s'))

  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(machine.service?.starts).toBe(2)
})

describe('a new minor version that does not stay', () => {
  const next = (behaviour: Program['behaviour']) => ({
    version: 'v1.34.1+k3s1',
    carries: B,
    ...(behaviour === undefined ? {} : { behaviour }),
  })

  test('and has not written to the datastore goes back', async () => {
    const machine = k3sMachine()
    carry(machine, next('flaky'), 'k3s')
    expect((await run(machine)).result.result).toBe('RolledBack')
  })

  test('and has: it stays, and the way back is said', async () => {
    const machine = k3sMachine()
    carry(machine, next('touch'), 'k3s')
    const { result } = await run(machine)
    expect(result).toMatchObject({
      result: 'DatastoreTouched',
      message: expect.stringContaining("has already written to the cluster's datastore"),
    })
    expect(result.log).toContain(
      `to roll back manually: sh /var/lib/drover/restore.sh v1.33.4+k3s1 restore /var/lib/rancher/k3s/server/db/drover-backups/drover-${OLD}-1700000002.db`,
    )
  })

  test('and has, under OpenRC, with an etcd of its own: the way back is that of OpenRC and of etcd', async () => {
    const machine = k3sMachine({ datastore: 'etcd', openrc: true })
    machine.file('/var/lib/rancher/k3s/server/db/snapshots/drover-one', '')
    carry(machine, next('touch'), 'k3s')
    const { log } = (await run(machine, 'upgrade', { snapshot: false })).result
    expect(log).toContain(' restore /var/lib/rancher/k3s/server/db/snapshots/drover-one && ')
    expect(machine.inodeAt('/var/lib/drover/restore.sh')?.data).toContain('rc-service k3s start')
  })

  test('and has, before a payload that died: its successor knows', async () => {
    const machine = k3sMachine()
    carry(machine, next('touch'), 'k3s')
    const stop = new AbortController()
    machine.state.onTime = () => {
      const { data, modifiedAt } = machine.inodeAt('/var/lib/rancher/k3s/server/db/state.db') ?? {
        data: '',
        modifiedAt: 0,
      }
      if (data.includes('v1.34.1') && machine.host.clock.wall() > modifiedAt + 4000) stop.abort()
    }
    expect((await run(machine, 'upgrade', {}, stop.signal)).result.result).toBe('Interrupted')
    // From now on the service ends before it writes to the datastore.
    machine.file(BINARY, file(machine) ?? '')
    machine.state.onTime = () => {
      const pid = machine.service?.pid
      if (pid !== undefined) machine.host.kill(pid, 'SIGKILL')
    }
    expect((await run(machine)).result.result).toBe('DatastoreTouched')
  })

  test('what the old one wrote while it stopped is none of the new one', async () => {
    const machine = k3sMachine({ about: { behaviour: 'deaf' } })
    const pid = machine.service?.pid
    const db = machine.inodeAt('/var/lib/rancher/k3s/server/db/state.db')
    carry(machine, next('flaky'), 'k3s')
    machine.state.onTime = () => {
      if (machine.service?.pid === pid && db !== undefined)
        db.modifiedAt = machine.host.clock.wall()
    }
    expect((await run(machine)).result.result).toBe('RolledBack')
  })

  test('with an external datastore nobody can see it: it stays', async () => {
    const machine = k3sMachine({
      datastore: 'elsewhere',
      environ: 'K3S_DATASTORE_ENDPOINT=postgres://db\0',
    })
    carry(machine, next('flaky'), 'k3s')
    expect((await run(machine)).result).toMatchObject({
      result: 'DatastoreTouched',
      message: expect.stringContaining('may already have written to the external datastore'),
      log: expect.stringContaining(
        '<restore the backup of the external datastore> && sh /var/lib/drover/restore.sh',
      ),
    })
  })

  test('a patch goes back even so', async () => {
    const machine = k3sMachine()
    carry(machine, { version: 'v1.33.5+k3s1', carries: B, behaviour: 'touch' }, 'k3s')
    expect((await run(machine)).result.result).toBe('RolledBack')
  })
})

describe('a patch release that does not stay', () => {
  const ETCD = '/var/lib/rancher/k3s/server/db/etcd/member/snap/db'

  test.each([
    ['v1.33.10', 'v1.33.11', 'written', 'DatastoreTouched'],
    ['v1.33.10', 'v1.33.11', 'untouched', 'RolledBack'],
    ['v1.33.10', 'v1.33.11', 'absent', 'RolledBack'],
    ['v1.33.9', 'v1.33.10', 'written', 'RolledBack'],
    ['v1.33.11', 'v1.33.12', 'written', 'RolledBack'],
  ])('from %s to %s, with etcd %s: %s', async (from, to, etcd, expected) => {
    const machine = k3sMachine({
      about: { version: `${from}+k3s1` },
      datastore: etcd === 'absent' ? 'sqlite' : 'etcd',
    })
    if (etcd !== 'absent') machine.file(ETCD, 'keys').modifiedAt -= 3_600_000
    const behaviour = etcd === 'absent' ? 'touch' : 'flaky'
    const next = carry(machine, { version: `${to}+k3s1`, carries: B, behaviour }, 'k3s')
    machine.state.onTime = () => {
      const running = machine.procs.get(machine.service?.pid ?? 0)?.exe
      if (etcd === 'written' && running?.includes(B))
        machine.file(ETCD, 'new keys').modifiedAt = machine.host.clock.wall()
    }

    const { result } = await run(machine)

    expect(result.result).toBe(expected)
    expect(file(machine) === next).toBe(expected === 'DatastoreTouched')
    expect(result.message.includes('etcd 3.6')).toBe(expected === 'DatastoreTouched')
  })
})
