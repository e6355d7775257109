/** A restart on a machine whose last upgrade has recorded no result. */
import { expect, test } from '@jest/globals'
import { readJournal, writeJournal } from '../../../../src/payload/journal/journal.ts'
import { boot } from '../../../support/payload/boot.ts'
import {
  carry,
  podInfo,
  rke2Machine,
  run,
  runAndKill,
  runningVersion,
} from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'
import { MINUTE } from '../../../support/time.ts'

const MINOR = 'v1.34.1+rke2r1'

async function serverAfterPowerCut(): Promise<Machine> {
  const machine = rke2Machine('server')
  podInfo(machine, 'plan', 1, '')
  carry(machine, { version: MINOR })
  const { starts } = machine.service!
  await runAndKill(machine, () => machine.service!.starts > starts)
  boot(machine)
  machine.advance(10 * MINUTE)
  return machine
}

const results = async (machine: Machine): Promise<readonly string[]> => [
  (await run(machine, 'prepare-restart')).result.result,
  (await run(machine, 'restart')).result.result,
]

test('a server that came back from a power cut restarts with its new release', async () => {
  const machine = await serverAfterPowerCut()
  expect(await results(machine)).toEqual(['Prepared', 'Restarted'])
  expect(runningVersion(machine)).toBe(MINOR)
})

test('it does not while a payload still works on the upgrade', async () => {
  const machine = await serverAfterPowerCut()
  machine.state.lockedBy = 'another pod'
  expect(await results(machine)).toEqual(['Busy', 'Busy'])
})

test.each([
  ['before', ['Busy', 'Busy']],
  ['after', ['Prepared', 'Restarted']],
])('a rollback that was cut off %s its swap gives %j', async (when, expected) => {
  const machine = await serverAfterPowerCut()
  const journal = readJournal(machine.host.machine)!
  const swapped = when === 'after' ? { from: journal.to, to: journal.from } : {}
  writeJournal(machine.host.machine, { ...journal, ...swapped, phase: 'roll-back' })
  expect(await results(machine)).toEqual(expected)
})
