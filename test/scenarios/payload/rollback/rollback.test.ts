/** The automatic rollback and the commands for a manual one, from states that are hard to reach. */
import { describe, expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { interventionIn } from '../../../../src/payload/verify/intervention.ts'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  restoreCommand,
  writeRollbackInstructions,
} from '../../../../src/payload/rollback/manual-rollback.ts'
import { readPrevious, restorePrevious } from '../../../../src/payload/swap/replace.ts'
import { restoreOldRelease, rollBack } from '../../../../src/payload/rollback/rollback.ts'
import { BINARY, carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { type Program, program } from '../../../support/payload/machine.ts'
import { journalWith, runWith } from '../../../unit/payload/fixtures.ts'

const BACKUP = `${BINARY}.drover-previous`
const OLD_FILE = program({ version: OLD })
const QUICK = { stableMs: 1000, rollbackTimeoutMs: 5000, snapshot: false }

async function upgraded(role: 'agent' | 'server' = 'agent', release: Program = { version: NEW }) {
  const machine = rke2Machine(role)
  carry(machine, release)
  await run(machine, 'upgrade', QUICK)
  machine.state.steps = []
  const { host } = machine
  return { machine, host, files: host.machine, journal: readJournal(host.machine)! }
}

async function rolledBack({ host, journal }: Awaited<ReturnType<typeof upgraded>>) {
  const context = runWith(QUICK)
  const refusal = await rollBack(host, context, journal, 'earlier log').catch(
    (error: unknown) => error,
  )
  return { refusal, said: context.said }
}

describe('restoring the old binary', () => {
  test('works when the new one is gone', async () => {
    const { host, files, journal } = await upgraded()
    files.remove(BINARY)
    await restoreOldRelease(host, journal)
    expect(files.text(BINARY)).toBe(OLD_FILE)
  })

  test('needs no backup when it is already in place', async () => {
    const { host, files, journal } = await upgraded()
    files.rename(BACKUP, BINARY)
    await restoreOldRelease(host, journal)
    expect(files.text(BINARY)).toBe(OLD_FILE)
  })

  test('leaves no temporary file when it is repeated', async () => {
    const { host, machine } = await upgraded()
    const names = machine.names('/usr/local/bin')
    restorePrevious(host, BINARY)
    restorePrevious(host, BINARY)
    expect(machine.names('/usr/local/bin')).toEqual(names)
  })

  test('is refused when the backup is modified or missing', async () => {
    const { host, files, journal } = await upgraded()
    files.write(BACKUP, 'something else')
    await expect(restoreOldRelease(host, journal)).rejects.toThrow(`${BACKUP} has been modified`)
    files.remove(BACKUP)
    await expect(restoreOldRelease(host, journal)).rejects.toThrow(`${BACKUP} is missing`)
    expect(files.text(BINARY)).toBe(program({ version: NEW }))
  })
})

describe('a rollback', () => {
  test('that is repeated does not restart the old release again', async () => {
    const given = await upgraded()
    const expected = {
      refusal: { reason: 'RolledBack' },
      said: expect.arrayContaining([`restored the previous binary (${OLD})`]),
    }
    expect(await rolledBack(given)).toMatchObject(expected)
    expect(await rolledBack(given)).toMatchObject(expected)
    expect(given.machine.state.steps.filter((step) => step === 'systemctl restart')).toHaveLength(1)
  })

  test('recognizes the process that it has asked to stop', async () => {
    const given = await upgraded('agent', { version: NEW, behaviour: 'deaf' })
    const pid = given.machine.service?.pid
    const { said } = await rolledBack(given)
    expect(said).toContain(`the service's old process ${pid} is still running`)
  })

  test.each([
    ['current log', 'current log'],
    ['earlier log', ''],
  ])('that fails reports the %s when the service has logged "%s"', async (log, logged) => {
    const given = await upgraded()
    const host = {
      ...given.host,
      httpStatus: async () => 500,
      machine: { ...given.files, tail: () => logged },
    }
    const { refusal } = await rolledBack({ ...given, host })
    expect(refusal).toMatchObject({ reason: 'RollbackFailed', log })
  })
})

test('an inactive unit counts as stopped by an operator', async () => {
  const { host, machine, journal } = await upgraded()
  machine.state.programs.set('systemctl show', {
    code: 0,
    stdout: 'Restart=always\nActiveState=inactive\n',
  })
  expect(await interventionIn(host, journal)).toBe('rke2-agent.service was stopped')
})

test('systemd is not asked about a stop if the journal names no unit', async () => {
  const { host, state } = rke2Machine('server', NEW)
  expect(await interventionIn(host, journalWith({ unit: undefined }))).toBeUndefined()
  expect(state.ran).toEqual([])
})

describe('the commands for a manual rollback', () => {
  test('are not written on an agent', async () => {
    const { files } = await upgraded('agent')
    expect(files.text('/var/lib/drover/rollback.txt')).toBeUndefined()
  })

  test("name RKE2's default service when the unit is unknown", async () => {
    const { files, journal } = await upgraded('server')
    writeRollbackInstructions(files, { ...journal, unit: undefined })
    expect(files.text('/var/lib/drover/restore.sh')).toContain('systemctl stop rke2-server\n')
  })

  test('restore the last snapshot up to the second in which this release was installed', async () => {
    const { machine, files, journal } = await upgraded('server')
    const swappedAt = Date.parse(readPrevious(files, BINARY)!.at)
    machine.file(`${journal.snapshots}/before`, '').modifiedAt = swappedAt + 999
    machine.file(`${journal.snapshots}/after`, '').modifiedAt = swappedAt + 1000
    const later = { ...journal, updatedAt: formatTime(swappedAt + 60_000) }
    expect(restoreCommand(files, later)).toContain(` ${journal.snapshots}/before `)

    const ofNextRelease = { ...later, to: { version: 'v1.33.6+rke2r1', sha256: 'other' } }
    expect(restoreCommand(files, ofNextRelease)).toContain(` ${journal.snapshots}/after `)
  })

  test('do not take a folder for a snapshot', async () => {
    const { machine, files, journal } = await upgraded('server')
    machine.folder(`${journal.snapshots}/archive`)
    expect(restoreCommand(files, journal)).toContain(' <BACKUP> ')
  })
})
