/** `drover history`, and the flags of `drover report`. */
import { readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { beforeEach, expect, jest, test } from '@jest/globals'
import type { RolloutRecord } from '../../../src/api/state/history.ts'
import { plansPath } from '../../../src/api/names.ts'
import { columns } from '../../../src/cli/terminal/format.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'

jest.setTimeout(TIMEOUT_MS)
const cluster = staticCluster()
const { drover } = cluster
const ALL = ['--context', '*', '--timeout', '1m']

const ROLLBACK: RolloutRecord = {
  id: '0a1b2c3d',
  kind: 'Rollback',
  kubernetes: true,
  target: 'v1.33.4+rke2r1',
  from: ['v1.33.5+rke2r1'],
  hash: 'h',
  requestedBy: 'drover rollback',
  startedAt: '2026-01-01T10:00:00Z',
  endedAt: '2026-01-01T10:04:00Z',
  outcome: 'Failed',
  nodes: 3,
  failed: 1,
}

async function record(rollout: RolloutRecord): Promise<void> {
  const plan = cluster.sandbox().server.peek('plans.upgrade.cattle.io', 'all', NAMESPACE)
  const history = JSON.stringify({ v: 1, planUID: plan?.metadata.uid, rollouts: [rollout] })
  await cluster.patch(`${plansPath(NAMESPACE)}/all`, {
    metadata: { annotations: { 'drover.io/history': history } },
  })
}

beforeEach(async () => {
  await cluster.addPlan('all')
})

test('history lists the rollouts, and report takes one', async () => {
  expect((await drover('history')).out).toBe('No rollouts are recorded.\n')
  await record(ROLLBACK)
  expect((await drover('history')).out.split('\n')).toEqual([
    'ID        STARTED (UTC)     KIND      TARGET          OUTCOME',
    '0a1b2c3d  2026-01-01 10:00  Rollback  v1.33.4+rke2r1  Failed',
    '          from v1.33.5+rke2r1, by drover rollback, 4 min',
    '          1 node failed',
    '',
    'Details of nodes and failures are no longer kept: 0a1b2c3d.',
    '',
  ])
  const { out } = await drover('report', '--rollout', ROLLBACK.id, '-o', 'json')
  expect(JSON.parse(out)).toMatchObject({ kind: 'Rollback', outcome: 'Failed', seconds: 240 })
  expect((await drover('history', 'other')).code).toBe(1)
})

test('the table stays within 80 columns, and text stays text', async () => {
  const text = `\u001b[2J\n${'界'.repeat(90)}`
  await record({ ...ROLLBACK, outcome: 'Superseded', id: text, target: text, requestedBy: text })
  const { out } = await drover('history')
  expect(out).toContain('Superseded')
  expect(out).not.toContain('\u001b')
  expect(Math.max(...out.split('\n').map(columns))).toBeLessThanOrEqual(80)
})

test('several clusters have a history each, and their table names a rollback', async () => {
  await record(ROLLBACK)
  await cluster.patch(`${plansPath(NAMESPACE)}/all/status`, {
    status: { latestVersion: 'v1.33.4-rke2r1' },
  })
  const { clusters } = JSON.parse((await drover('history', ...ALL, '-o', 'json')).out)
  expect(clusters).toMatchObject([{ rollouts: [{ id: ROLLBACK.id, detailsGone: true }] }])
  expect((await drover('status', ...ALL)).out).toMatch(
    /(?:Rolling back|\(rollback\))[^]*\(1 rollback\)/,
  )
})

test('a bundle is private, and replaces no file', async () => {
  const file = join(dirname(cluster.kubeconfig()), 'bug.json')
  expect(await drover('report', '--bundle', file)).toMatchObject({
    code: 0,
    err: expect.stringContaining('Warning: found no pod of the controller'),
  })
  expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(JSON.parse(readFileSync(file, 'utf8')).plans).toHaveLength(1)
  expect(await drover('report', '--bundle', file)).toMatchObject({
    code: 1,
    err: expect.stringContaining('it exists'),
  })
})

test.each(['--rollout a --bundle b', '--rollout a all', '--bundle=', '--bundle b --context *'])(
  'report %s is refused',
  async (flags) => {
    expect((await drover('report', ...flags.split(' '))).code).toBe(2)
  },
)
