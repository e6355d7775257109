/** An operator rolls a server back and restores an etcd snapshot, which contains the active Plan and its claim on the node. */
import { describe, expect, test } from '@jest/globals'
import { readJournal } from '../../src/payload/journal.ts'
import { BINARY, carry, NEW, OLD, podInfo, rke2Machine, run, runAndKill, runStandby } from './kit.ts'
import { type Machine, type Program, program } from './machine.ts'

const MINOR = 'v1.34.1+rke2r1'
const BAD: Program = { version: MINOR, behaviour: 'bad flag' }
const OLD_FILE = program({ version: OLD })
const SNAPSHOTS = '/var/lib/rancher/rke2/server/db/snapshots'
const QUICK = { stableMs: 1000, timeoutMs: 15_000, snapshot: false }
const installed = (machine: Machine) => machine.inodeAt(BINARY)?.data
const restarted = (machine: Machine) => machine.state.steps.includes('systemctl restart')
const wayBack = (machine: Machine) => machine.inodeAt('/var/lib/drover/rollback.txt')?.data
const resultOf = async (machine: Machine, command: 'upgrade' | 'prepare' = 'upgrade') => (await run(machine, command, QUICK)).result.result

function server(about: Program = BAD, retry = ''): Machine {
  const machine = rke2Machine('server')
  podInfo(machine, 'uid-1', 1, retry)
  carry(machine, about)
  return machine
}

function rollBack(machine: Machine): void {
  machine.stop()
  machine.host.machine.rename(`${BINARY}.drover-previous`, BINARY)
  machine.start()
}

const BEFORE: Readonly<Record<string, (retry?: string) => Promise<Machine>>> = {
  'the payload was killed without a verdict': async (retry) => {
    const machine = server(BAD, retry)
    await runAndKill(machine, () => restarted(machine))
    return machine
  },
  'the payload ended with DatastoreTouched': async (retry) => {
    const machine = server(BAD, retry)
    expect(await resultOf(machine)).toBe('DatastoreTouched')
    return machine
  },
  'the upgrade succeeded': async (retry) => {
    const machine = server({ version: MINOR }, retry)
    expect(await resultOf(machine)).toBe('Upgraded')
    return machine
  },
}

describe.each(Object.entries(BEFORE))('a manual rollback after %s', (_, upgraded) => {
  test('is not followed by a second installation', async () => {
    const machine = await upgraded()
    rollBack(machine)
    const starts = machine.service?.starts

    expect((await run(machine)).result).toMatchObject({
      result: 'AlreadyTried',
      final: true,
      message: expect.stringContaining(`${MINOR} was rolled back manually to ${OLD}`),
    })
    expect(await resultOf(machine, 'prepare')).toBe('AlreadyTried')
    expect([installed(machine), machine.service?.starts]).toEqual([OLD_FILE, starts])
  })

  test('is overruled only by a new value of drover.io/retry', async () => {
    const machine = await upgraded('monday')
    rollBack(machine)

    // An automatic retry, a recreated Plan, and a snapshot from before the annotation was set.
    for (const [plan, attempt, retry] of [
      ['uid-1', 2, 'monday'],
      ['uid-2', 1, 'monday'],
      ['uid-1', 1, ''],
    ] as const) {
      podInfo(machine, plan, attempt, retry)
      expect([plan, attempt, retry, await resultOf(machine)]).toEqual([plan, attempt, retry, 'AlreadyTried'])
    }
    podInfo(machine, 'uid-1', 2, 'tuesday')
    expect(['Upgraded', 'DatastoreTouched']).toContain(await resultOf(machine))
  })

  test('is remembered after another release was installed', async () => {
    const machine = await upgraded()
    const rolledBack = machine.host.image.text('/opt/rke2') ?? ''
    rollBack(machine)
    carry(machine, { version: NEW })
    expect(await resultOf(machine)).toBe('Upgraded')

    carry(machine, JSON.parse(/\{.*?\}/.exec(rolledBack)?.[0] ?? ''))
    expect(await resultOf(machine)).toBe('AlreadyTried')
  })
})

test('a later release that was installed by other means is no rollback', async () => {
  const machine = server({ version: NEW })
  await resultOf(machine)
  machine.stop()
  machine.file(BINARY, program({ version: 'v1.33.6+rke2r1' }))
  machine.start()

  expect((await run(machine, 'upgrade', { allowDowngrade: true })).result.result).toBe('Upgraded')
})

describe('an operator who acts before the verdict is not disturbed', () => {
  const PATCH: Program = { version: NEW, behaviour: 'bad flag' }

  test('a service that was stopped is not started, and its binary is not changed', async () => {
    const machine = server(PATCH)
    await runAndKill(machine, () => restarted(machine))
    machine.stop()

    expect((await runStandby(machine)).at(-1)).toContain('ManualIntervention: rke2-server.service was stopped')

    expect([installed(machine), machine.state.stopped]).toEqual([program(PATCH), true])
    rollBack(machine)
    podInfo(machine, 'uid-1', 2, '')
    expect(await resultOf(machine)).toBe('AlreadyTried')
  })

  test('also if it is stopped during the verification', async () => {
    const machine = server(PATCH)
    machine.state.onTime = () => restarted(machine) && machine.stop()

    expect(await run(machine)).toMatchObject({ code: 33, result: { result: 'ManualIntervention', final: true } })
    expect([installed(machine), machine.state.stopped]).toEqual([program(PATCH), true])
  })

  test('the old release that runs again is not taken for the new one', async () => {
    const machine = server()
    machine.state.onTime = () => machine.service?.starts === 2 && rollBack(machine)

    expect(await resultOf(machine)).toBe('ManualIntervention')
    expect([installed(machine), machine.service?.starts]).toEqual([OLD_FILE, 3])
  })

  test.each([
    ['has reached its start limit', 'Restart=always\nRestartUSec=100ms\nActiveState=failed\nJob=\n'],
    ['is not restarted by systemd', 'Restart=no\nRestartUSec=5s\nActiveState=failed\nJob=\n'],
    ['waits for another unit', 'Restart=always\nRestartUSec=5s\nActiveState=inactive\nJob=412\n'],
  ])('a unit that %s was not stopped by an operator', async (_, properties) => {
    const machine = server({ version: NEW, behaviour: 'crash' })
    const stdout = `${properties}StartLimitIntervalUSec=1min 30s\nStartLimitBurst=50\n`
    machine.state.programs.set('systemctl show --property=ActiveState', { code: 0, stdout })

    expect(await resultOf(machine)).toBe('RolledBack')
  })
})

describe('the way back', () => {
  test('is on the machine before the binary is replaced, with the newest snapshot', async () => {
    const probe = server()
    await resultOf(probe)
    const machine = server()
    machine.file(`${SNAPSHOTS}/drover-older`, '')
    machine.advance(60_000)
    machine.file(`${SNAPSHOTS}/drover-0a1b2c3d-server-1`, '')
    machine.state.faultAt = probe.state.steps.indexOf(`rename ${BINARY}`) + 1

    await expect(run(machine, 'upgrade', QUICK)).rejects.toThrow()

    expect(installed(machine)).toBe(OLD_FILE)
    expect(wayBack(machine)).toContain(
      `${BINARY} server --cluster-reset --cluster-reset-restore-path=${SNAPSHOTS}/drover-0a1b2c3d-server-1 &&`,
    )
    expect(wayBack(machine)).toContain('The snapshot was taken at 2023-11-14T22:14:32Z.')
  })

  test('never names a snapshot that the new release took', async () => {
    const machine = server()
    machine.file(`${SNAPSHOTS}/before`, '')
    machine.state.onTime = () => restarted(machine) && machine.file(`${SNAPSHOTS}/scheduled`, '')

    expect(await resultOf(machine)).toBe('DatastoreTouched')
    expect(readJournal(machine.host.machine)?.wayBack).toContain(`${SNAPSHOTS}/before &&`)
  })

  test('quotes names for the shell', async () => {
    const machine = server()
    machine.file(`${SNAPSHOTS}/it's $(here)`, '')
    await resultOf(machine)

    expect(wayBack(machine)).toContain(`--cluster-reset-restore-path='${SNAPSHOTS}/it'\\''s $(here)' &&`)
  })

  test('stays after a successful upgrade, and is removed by an automatic rollback', async () => {
    const [good, bad] = [server({ version: NEW }), server({ version: NEW, behaviour: 'crash' })]

    expect([await resultOf(good), await resultOf(bad)]).toEqual(['Upgraded', 'RolledBack'])
    expect([wayBack(good), wayBack(bad)]).toEqual([expect.stringContaining(`back to ${OLD}`), undefined])
  })
})
