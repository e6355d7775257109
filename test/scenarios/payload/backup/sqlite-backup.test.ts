import { describe, expect, test } from '@jest/globals'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import { tryCopyDatabase } from '../../../../src/payload/backup/sqlite-copy.ts'
import { B, BINARY, DB, k3sMachine, OLD, STATE, wal } from '../../../unit/payload/k3s-machine.ts'
import { carry, run, runAndKill } from '../../../support/payload/kit.ts'
import type { Machine, Program } from '../../../support/payload/machine.ts'

const FOLDER = `${DB}/drover-backups`
const FIRST = `${FOLDER}/drover-${OLD}-1700000002.db`
const WAL = `${STATE}-wal`
const ORIGINAL = ['rows', wal(1, 'more rows')]

function server(about: Partial<Program> = {}): Machine {
  const machine = k3sMachine()
  carry(machine, { version: 'v1.33.5+k3s1', carries: B, ...about }, 'k3s')
  return machine
}

const contentOf = (machine: Machine, path: string) =>
  [path, `${path}-wal`].map((file) => machine.inodeAt(file)?.data)

/** Calls `write` in the middle of each copy of the file. */
function whileCopying({ host }: Machine, file: string, write: () => unknown): void {
  const files = { ...host.machine }
  host.machine.copy = async (from, to) => {
    await files.copy(from, to)
    if (from === file) write()
  }
}

describe('a copy', () => {
  test.each([
    ['a checkpoint', STATE, STATE, 'other rows', true],
    ['a commit', STATE, WAL, wal(1, 'more rows, and more'), true],
    ['a restart of the log', STATE, WAL, wal(2, ''), false],
    ['a late restart of the log', WAL, WAL, wal(2, ''), false],
    ['a truncation of the log', WAL, WAL, '', false],
  ])('during %s', async (_, copied, written, data, accepted) => {
    const machine = server()
    whileCopying(machine, copied, () => machine.file(written, data))
    expect(await tryCopyDatabase(machine.host.machine, STATE, '/copy')).toBe(accepted)
  })

  test.each([
    ['no change', STATE, 'rows', true],
    ['a change', STATE, 'other rows', false],
    ['the start of a log', WAL, wal(2, ''), false],
    ['an unfinished commit', `${STATE}-journal`, '\xd9', false],
    ['a transaction that has written nothing', `${STATE}-journal`, '\0', true],
  ])('without a log, during %s', async (_, written, data, accepted) => {
    const machine = server()
    machine.file(WAL, '')
    machine.file('/copy-wal', 'of an earlier try')
    whileCopying(machine, STATE, () => machine.file(written, data))
    expect(await tryCopyDatabase(machine.host.machine, STATE, '/copy')).toBe(accepted)
    expect(contentOf(machine, '/copy')).toEqual(['rows', undefined])
  })
})

test('upgrade repeats the copy until it is consistent, and names it in rollback.txt', async () => {
  const machine = server()
  whileCopying(machine, STATE, () => [
    machine.file(STATE, 'all rows'),
    machine.file(WAL, wal(2, '')),
  ])

  expect((await run(machine)).result.result).toBe('Upgraded')

  expect(contentOf(machine, FIRST)).toEqual(['all rows', wal(2, '')])
  const text = machine.inodeAt('/var/lib/drover/rollback.txt')?.data
  expect(text).toContain(` restore ${FIRST}\n`)
  expect(text).toContain('since 2023-11-14T22:13:22Z.')
})

test('a database that never holds still stops the upgrade after two minutes', async () => {
  const machine = server()
  let salt = 1
  whileCopying(machine, STATE, () => machine.file(WAL, wal(++salt, '')))

  expect((await run(machine)).result).toMatchObject({
    result: 'SnapshotFailed',
    message: expect.stringContaining('DROVER_PAYLOAD_SNAPSHOT=off'),
    seconds: 120,
  })
  expect(machine.names(FOLDER)).toEqual([])
  expect(machine.inodeAt(BINARY)?.data).toContain(OLD)
})

test("upgrade replaces prepare's backup with a newer one", async () => {
  const machine = server()
  await run(machine, 'prepare')
  expect(contentOf(machine, `${FOLDER}/drover-prepared.db`)).toEqual(ORIGINAL)
  machine.file(STATE, 'rows from the drain')

  await run(machine)

  const path = readJournal(machine.host.machine)?.backup?.path ?? ''
  expect(machine.names(FOLDER).map((name) => `${FOLDER}/${name}`)).toEqual([path, `${path}-wal`])
  expect(contentOf(machine, path)[0]).toBe('rows from the drain')
})

test('a database that never holds still fails prepare', async () => {
  const machine = server()
  let salt = 1
  whileCopying(machine, STATE, () => machine.file(WAL, wal(++salt, '')))

  expect((await run(machine, 'prepare')).result.result).toBe('SnapshotFailed')
  expect(machine.names(FOLDER)).toEqual([])
})

test.each(['prepare', 'upgrade'] as const)(
  '%s needs space for the backup and the binary',
  async (command) => {
    const attempt = async (missing: number, snapshot: boolean) => {
      const machine = server()
      const bytes = [...ORIGINAL, machine.host.image.text('/opt/k3s')].join('').length
      machine.state.free = 32 * 1024 * 1024 + bytes - missing
      const options = { snapshot, spaceCheck: false }
      return [(await run(machine, command, options)).code, machine.names(FOLDER).length]
    }
    expect(await attempt(1, true)).toEqual([17, 0])
    expect(await attempt(1, false)).toEqual([0, 0])
    expect(await attempt(0, true)).toEqual([0, 2])
  },
)

test.each(['crash', 'ENOSPC'] as const)(
  'after a %s at any step, a backup is whole or absent',
  async (fault) => {
    const probe = server()
    await run(probe)
    const swap = probe.state.steps.indexOf(`rename ${BINARY}`) + 1
    expect(swap).toBeGreaterThan(0)
    for (let faultAt = 1; faultAt <= swap; faultAt++) {
      const machine = server()
      Object.assign(machine.state, { fault, faultAt })
      await run(machine).catch(() => undefined)
      machine.powerLoss(faultAt === swap ? 'synced' : 'kept')
      if (faultAt === swap || machine.inodeAt(FIRST) !== undefined)
        expect(contentOf(machine, FIRST)).toEqual(ORIGINAL)
      expect((await run(machine)).code).toBe(0)
    }
  },
)

test('a pod that continues the upgrade keeps the backup from before the swap', async () => {
  const machine = server({ version: 'v1.34.1+k3s1', behaviour: 'touch' })
  await runAndKill(machine, () => machine.service?.starts === 3)

  expect((await run(machine)).result.result).toBe('DatastoreTouched')

  expect(readJournal(machine.host.machine)?.wayBack).toContain(` restore ${FIRST}`)
  expect(contentOf(machine, FIRST)).toEqual(ORIGINAL)
  expect(machine.names(FOLDER)).toHaveLength(2)
})

test("retries keep each upgrade's first backup, the last three, and an operator's files", async () => {
  const machine = server({ behaviour: 'touch' })
  machine.file(`${FOLDER}/drover-v1.32.1+k3s1-1600000000.db`, '')
  machine.file(`${FOLDER}/mine-1.db`, '')
  const paths: (string | undefined)[] = []
  for (let attempt = 0; attempt < 5; attempt++) {
    expect((await run(machine)).result.result).toBe('RolledBack')
    paths.push(readJournal(machine.host.machine)?.backup?.path)
  }

  expect(machine.names(FOLDER).map((name) => `${FOLDER}/${name}`)).toEqual([
    `${FOLDER}/drover-v1.32.1+k3s1-1600000000.db`,
    ...[FIRST, ...paths.slice(2)].flatMap((path) => [path, `${path}-wal`]),
    `${FOLDER}/mine-1.db`,
  ])
  expect(contentOf(machine, FIRST)).toEqual(ORIGINAL)
})

test('a database without a log is saved as one file', async () => {
  const machine = server()
  machine.host.machine.remove(WAL)
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  expect(contentOf(machine, `${FOLDER}/drover-prepared.db`)).toEqual(['rows', undefined])
})
