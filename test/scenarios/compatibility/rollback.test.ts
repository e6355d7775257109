/** A rollout that the last release without records began or finished can be rolled back. */
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { withCommands } from '../commands/upgrade/harness.ts'
import { cordoned } from '../commands/upgrade/rollback-kit.ts'
import { OLD } from '../../support/controller/harness.ts'
import { AUTO } from '../../support/controller/supervision-kit.ts'
import { root } from '../../support/root.ts'
import { restore } from '../../compatibility/stored/restore.ts'
import { readSnapshot } from '../../compatibility/stored/snapshot.ts'

const FOLDER = join(root, 'test/compatibility/releases/eb3e889/stored')

test.each([
  'upgrading-server',
  'upgrading-agent',
  'complete',
  'supervised-rolled-back',
  'rollback-in-progress',
])('%s', async (name) => {
  const snapshot = readSnapshot(join(FOLDER, `${name}.jsonl`))
  const cluster = withCommands(await restore(snapshot, structuredClone(snapshot.observed)))
  cluster.controller('current', AUTO)
  await cluster.wait(() => false, 5000)

  const { out, err } = await cluster.run('rollback --yes -o json')

  expect(out === '' ? err : JSON.parse(out)).toMatchObject({ outcome: 'RolledBack', version: OLD })
  const machines = [...cluster.sandbox.machines.values()]
  const agents = machines.filter(({ spec }) => spec.role === 'agent')
  const binaries = (agents.length > 0 ? agents : machines).map(({ onDisk }) => onDisk)
  expect([new Set(binaries), cordoned(cluster)]).toEqual([new Set([OLD]), []])
})

test('the restore of a supervised upgrade uses the script on the machine', async () => {
  const snapshot = readSnapshot(join(FOLDER, 'supervised-upgrading.jsonl'))
  const cluster = withCommands(await restore(snapshot, structuredClone(snapshot.observed)))

  const { out, err } = await cluster.run('rollback --restore --dry-run')

  expect(out + err).toContain(`sh /var/lib/drover/restore.sh ${OLD} restore\n`)
})
