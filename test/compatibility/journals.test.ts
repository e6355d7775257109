/** The current payload continues from the files that a released payload left when it was killed. */
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { savedBackups } from '../../src/payload/backup/backup-list.ts'
import { readJournal } from '../../src/payload/journal/journal.ts'
import type { MachineFiles } from '../../src/payload/machine/host.ts'
import { readRestartJournal } from '../../src/payload/restart/restart-journal.ts'
import { readPrevious } from '../../src/payload/swap/replace.ts'
import { BINARY, installedFile, OLD, run, runningFile } from '../support/payload/kit.ts'
import { type Machine, program } from '../support/payload/machine.ts'
import { oneIn, sampleInQuickTests } from '../support/tiers.ts'
import {
  FOLDERS,
  FOR_A_PLAN,
  IMAGES,
  NEXT_POD_MS,
  RESTARTS,
  restoreMachine,
  UPGRADES,
} from './journals/machines.ts'
import { type KilledPayload, readStates } from './journals/states.ts'
import { unreadKeys } from './keys.ts'
import { hasOperations, recordedReleases } from './recordings.ts'

const JOURNAL = '/var/lib/drover/journal.json'
const RESTART = '/var/lib/drover/restart.json'
const BACKUPS = '/var/lib/drover/backups.json'
const OLD_BINARY = program({ version: OLD })

const temporaryFiles = (machine: Machine) =>
  FOLDERS.flatMap((folder) => machine.names(folder)).filter(
    (name) => name.startsWith('.') || name.endsWith('.next'),
  )
const replacedBinary = (machine: Machine) =>
  machine.state.steps.includes('attributes /usr/local/bin/.rke2.drover-next')
const phaseOf = ({ files }: KilledPayload) =>
  (JSON.parse(files.find(({ path }) => path === JOURNAL)?.data ?? '{}') as { phase?: string }).phase

/** A machine with one file. The readers have to find it under its recorded path. */
const withFile = (path: string, text: string) =>
  ({ text: (asked: string) => (asked === path ? text : undefined) }) as MachineFiles

const readerOf = (path: string, read: (machine: MachineFiles) => unknown) => (text: string) => {
  try {
    return read(withFile(path, text))
  } catch {
    return undefined
  }
}

const textsOf = (states: readonly KilledPayload[], file: string): string[] => [
  ...new Set(states.flatMap(({ files }) => files.find(({ path }) => path === file)?.data ?? [])),
]

const READERS = {
  [JOURNAL]: readerOf(JOURNAL, readJournal),
  [`${BINARY}.drover-previous.json`]: (text: string) =>
    readPrevious(withFile(`${BINARY}.drover-previous.json`, text), BINARY),
}

describe.each(recordedReleases())('files of the payload of $commit', ({ folder }) => {
  const states = readStates(join(folder, 'journals.jsonl'))
  const statesOf = (...upgrades: string[]) =>
    sampleInQuickTests(
      states.filter(({ upgrade }) => upgrades.includes(upgrade)),
      oneIn(5),
    )

  test('every upgrade and every phase of the journal is recorded', () => {
    expect(new Set(states.map(({ upgrade }) => upgrade))).toEqual(new Set(Object.keys(UPGRADES)))
    expect(states.map(phaseOf)).toEqual(
      expect.arrayContaining(['replace', 'restart', 'done', 'roll-back', 'failed']),
    )
  })

  test.each(Object.entries(READERS))('every key of %s is read', (file, read) => {
    const texts = textsOf(states, file)
    expect(texts.length).toBeGreaterThan(0)
    expect([...new Set(texts.flatMap((text) => unreadKeys(text, read)))]).toEqual([])
  })

  test.each(statesOf('good agent', 'good server'))(
    '$upgrade, step $step: the upgrade is finished',
    async (state) => {
      const { machine, next } = await restoreMachine(state)
      const wasInstalled = installedFile(machine) === next
      const starts = machine.service?.starts ?? 0

      const { result } = await run(machine)

      expect(result.result).toBe(phaseOf(state) === 'done' ? 'AlreadyThere' : 'Upgraded')
      expect([installedFile(machine), runningFile(machine)]).toEqual([next, next])
      expect(replacedBinary(machine)).toBe(!wasInstalled)
      expect(machine.service?.starts).toBe(state.restarted ? starts : starts + 1)
      expect(machine.inodeAt(`${BINARY}.drover-previous`)?.data).toBe(OLD_BINARY)
      expect(readJournal(machine.host.machine)).toMatchObject({
        phase: 'done',
        from: { version: OLD },
      })
      expect(machine.names(IMAGES)).toHaveLength(1)
      expect(temporaryFiles(machine)).toEqual([])
    },
  )

  test.each(statesOf('bad agent', 'bad server'))(
    '$upgrade, step $step: the old version runs again',
    async (state) => {
      const { machine } = await restoreMachine(state)

      const { result } = await run(machine)
      machine.advance(NEXT_POD_MS)

      expect(result.result).toBe(phaseOf(state) === 'failed' ? 'AlreadyTried' : 'RolledBack')
      expect([installedFile(machine), runningFile(machine)]).toEqual([OLD_BINARY, OLD_BINARY])
      if (phaseOf(state) === 'roll-back' || phaseOf(state) === 'failed')
        expect(replacedBinary(machine)).toBe(false)
      expect((await run(machine)).result.result).toBe('AlreadyTried')
      expect(machine.names(IMAGES)).toEqual([])
      expect(temporaryFiles(machine)).toEqual([])
    },
  )

  test.each(statesOf('bad minor on a server'))(
    '$upgrade, step $step: it is not rolled back over its datastore',
    async (state) => {
      const { machine, next } = await restoreMachine(state)

      const { result } = await run(machine)

      expect(result.result).toBe(phaseOf(state) === 'failed' ? 'AlreadyTried' : 'DatastoreTouched')
      expect(installedFile(machine)).toBe(next)
      expect(machine.inodeAt(`${BINARY}.drover-previous`)?.data).toBe(OLD_BINARY)
      expect(readJournal(machine.host.machine)?.wayBack).toContain('--cluster-reset')
    },
  )
})

const withOperations = recordedReleases().filter(({ commit }) => hasOperations(commit))

describe.each(withOperations)('a machine that $commit was preparing', ({ folder }) => {
  const states = readStates(join(folder, 'preparations.jsonl'))

  test('the list of its backups is read whole', async () => {
    const last = states.at(-1) as KilledPayload
    const { machine } = await restoreMachine(last)
    const { backups } = JSON.parse(textsOf([last], BACKUPS).join())

    expect(backups).toHaveLength(1)
    expect(savedBackups(machine.host.machine)).toEqual(backups)
  })

  test.each(sampleInQuickTests(states, oneIn(5)))(
    '$upgrade, step $step: it is prepared and upgraded',
    async (state) => {
      const { machine, next } = await restoreMachine(state)

      expect((await run(machine, 'prepare', FOR_A_PLAN)).result.result).toBe('Prepared')
      expect((await run(machine, 'upgrade', FOR_A_PLAN)).result.result).toBe('Upgraded')

      expect([runningFile(machine), temporaryFiles(machine)]).toEqual([next, []])
    },
  )
})

describe.each(withOperations)('a machine that $commit was restarting', ({ folder }) => {
  const states = readStates(join(folder, 'restarts.jsonl'))

  test(`every key of ${RESTART} is read, in each of its states`, () => {
    const texts = textsOf(states, RESTART)

    expect(new Set(texts.map((text) => JSON.parse(text).progress.state))).toEqual(
      new Set(['Requested', 'Verified', 'Failed']),
    )
    expect(
      texts.flatMap((text) => unreadKeys(text, readerOf(RESTART, readRestartJournal))),
    ).toEqual([])
  })

  test.each(sampleInQuickTests(states, oneIn(5)))(
    '$upgrade, step $step: it restarts exactly once, and gets its verdict',
    async (state) => {
      const { machine } = await restoreMachine(state)
      const starts = machine.service?.starts ?? 0

      const { result } = await run(machine, 'restart', FOR_A_PLAN)

      expect(result.result).toBe(
        RESTARTS[state.upgrade]?.isMisconfigured ? 'NotProven' : 'Restarted',
      )
      expect(machine.service?.starts).toBe(state.restarted ? starts : starts + 1)
      expect([runningFile(machine), temporaryFiles(machine)]).toEqual([OLD_BINARY, []])
    },
  )
})
