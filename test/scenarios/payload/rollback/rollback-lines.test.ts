/** How the lines of rollback.txt depend on the machine. rollback-commands.test.ts runs them. */
import { expect, test } from '@jest/globals'
import { type Journal, readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  INSTRUCTIONS_FILE,
  removeRollbackInstructions,
  restoreCommand,
  writeRollbackInstructions,
} from '../../../../src/payload/rollback/manual-rollback.ts'
import { DEFAULTS } from '../../../../src/payload/options.ts'
import { RESTORE_SCRIPT } from '../../../../src/payload/rollback/restore-script.ts'
import { restoreBinary } from '../../../../src/payload/rollback/rollback-commands.ts'
import { B, DB, type K3sSetup, k3sMachine } from '../../../unit/payload/k3s-machine.ts'
import { carry, run } from '../../../support/payload/kit.ts'

async function instructions(setup: K3sSetup = {}) {
  const machine = k3sMachine(setup)
  carry(machine, { version: 'v1.34.1+k3s1', carries: B, behaviour: 'touch' }, 'k3s')
  await run(machine)
  return {
    machine,
    text: machine.inodeAt(INSTRUCTIONS_FILE)?.data ?? '',
    journal: readJournal(machine.host.machine) as Journal,
  }
}

test.each([
  ['v1.33.5+k3s1', 'No data is lost.'],
  ['v1.33.11+k3s1', 'only while another member still runs etcd 3.5'],
  ['v1.34.1+k3s1', 'API server has never served with v1.34.1+k3s1'],
])('after %s, the old binary comes before the restore: %s', async (version, condition) => {
  const { machine, journal } = await instructions({ datastore: 'etcd' })
  writeRollbackInstructions(machine.host.machine, { ...journal, to: { version, sha256: '' } })
  const [before] = machine.inodeAt(INSTRUCTIONS_FILE)?.data.split('drover-previous') ?? []
  expect(before).toContain(condition)
  expect(before).not.toContain(RESTORE_SCRIPT)
})

test("the time to wait is the payload's own limit", async () => {
  const { machine, journal } = await instructions()
  const options = { ...DEFAULTS, maxWaitMs: 3_600_000 }
  const started = { ...journal, updatedAt: '2026-01-01T10:00:00Z' }
  writeRollbackInstructions(machine.host.machine, started, undefined, options)
  expect(machine.inodeAt(INSTRUCTIONS_FILE)?.data).toContain('by about 2026-01-01T11:00:00Z')
})

test('secrets are only in the script', async () => {
  const { machine } = await instructions({
    datastore: 'etcd',
    args: '--token hush',
    environ: 'AWS_SECRET_ACCESS_KEY=hush\0',
  })
  const files = machine.names('/var/lib/drover').map((name) => `/var/lib/drover/${name}`)
  expect(files.filter((path) => machine.inodeAt(path)?.data.includes('hush'))).toEqual([
    RESTORE_SCRIPT,
  ])
})

test('an agent under OpenRC is restarted by the name of its service', async () => {
  const { machine, journal } = await instructions({ openrc: true })
  expect(journal.openRcService).toBe('k3s')
  writeRollbackInstructions(machine.host.machine, {
    ...journal,
    role: 'agent',
    openRcService: 'k3s-edge',
  })
  expect(machine.inodeAt(RESTORE_SCRIPT)?.data).toContain('rc-service k3s-edge restart')
})

test('restore.sh is written and removed together with rollback.txt', async () => {
  const { machine } = await instructions()
  const files = () => [INSTRUCTIONS_FILE, RESTORE_SCRIPT].map((path) => machine.inodeAt(path)?.data)
  expect(files()).toEqual([expect.any(String), expect.stringContaining('case $2 in')])
  removeRollbackInstructions(machine.host.machine)
  expect(files()).toEqual([undefined, undefined])
})

test('only K3s has links to restore', async () => {
  const { journal } = await instructions()
  expect(restoreBinary(journal)).toContain('ln -sfn "$d" "$data"/current')
  expect(restoreBinary({ ...journal, distribution: 'rke2' })).not.toContain('ln -sfn')
})

test('a missing backup of SQLite becomes a placeholder', async () => {
  const { machine, journal } = await instructions()
  expect(restoreCommand(machine.host.machine, { ...journal, backup: undefined })).toMatch(
    / restore <BACKUP>$/,
  )
})

test.each<[K3sSetup, string, string | undefined]>([
  [{}, '1234', undefined],
  [{ datastore: 'etcd' }, '12345678', 'snapshots of later ones'],
  [{ datastore: 'elsewhere', args: '--disable-etcd' }, '12345678', 'snapshots of later ones'],
  [{ datastore: 'elsewhere' }, '1234567', 'assumes an external one'],
])('with %j, the steps are %s and the caution is: %s', async (setup, numbers, caution) => {
  const { text } = await instructions(setup)
  expect(text.match(/^\d/gm)?.join('')).toBe(numbers)
  expect(/snapshots of later ones|assumes an external one/.exec(text)?.[0]).toBe(caution)
})

test('before the swap, a snapshot counts even if it is later than an earlier swap', async () => {
  const { machine, journal } = await instructions({ datastore: 'etcd' })
  machine.advance(60_000)
  machine.file(`${DB}/snapshots/later`, '')
  writeRollbackInstructions(machine.host.machine, { ...journal, phase: 'replace' })
  expect(machine.inodeAt(INSTRUCTIONS_FILE)?.data).toContain(`=${DB}/snapshots/later `)
})
