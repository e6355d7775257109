/** How the lines of rollback.txt depend on the machine. rollback-commands.test.ts runs them. */
import { expect, test } from '@jest/globals'
import { type Journal, readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  INSTRUCTIONS_FILE,
  removeRollbackInstructions,
  writeRollbackInstructions,
} from '../../../../src/payload/rollback/manual-rollback.ts'
import { RESTORE_SCRIPT } from '../../../../src/payload/rollback/restore-script.ts'
import {
  resetEtcd,
  restoreServer,
  startOldServer,
  stopServer,
} from '../../../../src/payload/rollback/rollback-commands.ts'
import { B, DB, type K3sSetup, k3sMachine, STATE } from '../k3s-machine.ts'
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

test.each<[Partial<Journal>, string]>([
  [{}, 'systemctl stop k3s && { /usr/local/bin/k3s-killall.sh || true; }'],
  [
    { distribution: 'rke2', dataDir: '/srv/data' },
    'systemctl stop rke2-server && RKE2_DATA_DIR=/srv/data /usr/local/bin/rke2-killall.sh',
  ],
])('a server without a known unit and with %j is stopped', async (settings, line) => {
  const { journal } = await instructions()
  expect(stopServer({ ...journal, unit: undefined, ...settings })).toBe(line)
})

test('a machine whose binary is unknown finds its programs in the usual places', async () => {
  const { journal } = await instructions()
  const { binary: _unknown, ...service } = journal
  const path = 'PATH="$PATH:/usr/local/bin:/opt/rke2/bin:/opt/bin"'
  expect(stopServer(service)).toContain(`{ ${path} k3s-killall.sh || true; }`)
  expect(resetEtcd(service, [], 'one')).toBe(
    `${path} k3s server --cluster-reset --cluster-reset-restore-path=one`,
  )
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
  expect(startOldServer(journal)).toContain('ln -sfn "$d" "$data/current"')
  expect(startOldServer({ ...journal, distribution: 'rke2' })).not.toContain('ln -sfn')
})

test('a missing backup of SQLite becomes a placeholder', async () => {
  const { journal } = await instructions()
  expect(restoreServer(journal, { kind: 'SQLite', file: STATE }, undefined)).toContain(
    'backup=<BACKUP> && ',
  )
})

test.each<[K3sSetup, string, string | undefined]>([
  [{}, '123', undefined],
  [{ datastore: 'etcd' }, '123456', 'snapshots of later ones'],
  [{ datastore: 'elsewhere', args: '--disable-etcd' }, '123456', 'snapshots of later ones'],
  [{ datastore: 'elsewhere' }, '12345', 'assumes an external one'],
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

test("the restore reads the service's own configuration file", async () => {
  const { text } = await instructions({ datastore: 'etcd', args: '--config /etc/own.yaml' })
  expect(text).toContain(' server --config=/etc/own.yaml --cluster-reset ')
})
