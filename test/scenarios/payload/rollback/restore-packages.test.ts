/** A real shell runs the restore of a machine whose packages have followed a minor upgrade. */
import { expect, test } from '@jest/globals'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  INSTRUCTIONS_FILE,
  writeRollbackInstructions,
} from '../../../../src/payload/rollback/manual-rollback.ts'
import {
  RESTORE_SCRIPT,
  restoreScriptCall,
} from '../../../../src/payload/rollback/restore-script.ts'
import { BINARY, carry, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import {
  dnfMachine,
  DOWNLOADS,
  REPOSITORY_FILE,
  repositoryOf,
} from '../../../unit/payload/packages/dnf-machine.ts'
import { launcher, paste, read, useShellMachine, write } from './shell-machine.ts'

const MINOR = 'v1.34.1+rke2r1'
const ADVICE = `install the RPM packages of ${OLD}`
const EDITED = `${repositoryOf('1.34')}enabled=0\n`

useShellMachine()

test.each([
  ['as Drover has switched it', repositoryOf('1.34'), repositoryOf('1.33'), false],
  ['that is back already', repositoryOf('1.33'), repositoryOf('1.33'), false],
  ['that an operator has edited', EDITED, EDITED, true],
])('the restore of an agent with a repository %s', async (_, before, after, warns) => {
  const [machine] = dnfMachine({ version: MINOR })
  expect((await run(machine, 'upgrade', { rpm: 'sync' })).code).toBe(0)
  write(RESTORE_SCRIPT, machine.host.machine.text(RESTORE_SCRIPT) ?? '')
  write(BINARY, launcher(MINOR, ''))
  write(`${BINARY}.drover-previous`, launcher(OLD, ''))
  write(REPOSITORY_FILE, before)

  const { status, actions, said } = paste(restoreScriptCall(OLD, 'restart'))

  expect([status, actions, read(REPOSITORY_FILE)]).toEqual([0, ['restart rke2-agent'], after])
  expect(said).toContain(ADVICE)
  expect(said.includes(`Cannot put ${REPOSITORY_FILE} back`)).toBe(warns)
})

test("a server's steps cover the packages only if they follow the upgrade", async () => {
  const machine = rke2Machine('server')
  const files = machine.host.machine
  carry(machine, { version: MINOR })
  await run(machine)
  expect(`${files.text(RESTORE_SCRIPT)}${files.text(INSTRUCTIONS_FILE)}`).not.toContain('packages')

  machine.file(`${DOWNLOADS}/rke2-common.rpm`, '')
  writeRollbackInstructions(files, readJournal(files)!)

  expect(files.text(INSTRUCTIONS_FILE)).toContain(ADVICE)
  const steps = files.text(RESTORE_SCRIPT)?.match(/^\w+(?=\)\n.* && restore_packages$)/gm)
  expect(steps).toEqual(['restart', 'restore', 'join'])
})
