/** What `drover rollback` does before it writes. No controller runs, so the cluster stays as it is. */
import { expect, test } from '@jest/globals'
import { NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { manifestsOf } from '../../../support/manifests/objects.ts'
import { type Cluster, createCluster, flat, type RunOptions, withMetadata } from './harness.ts'
import { takeSnapshot } from './rollback-kit.ts'

const ROLLBACK = `rollback --to ${OLD}`
const CRDS = manifestsOf('crds')

async function clusterWith(
  plan: object = serverPlan(),
  { hasSnapshot = true } = {},
): Promise<Cluster> {
  const cluster = await createCluster({ installed: false, cluster: { version: NEW, agents: 0 } })
  for (const object of [...CRDS, plan]) await cluster.apply(object)
  if (hasSnapshot) await takeSnapshot(cluster)
  return cluster
}

test('a Plan of another tool is not written, and the command says how to stop it', async () => {
  const annotations = { 'meta.helm.sh/release-name': 'plans' }
  const cluster = await clusterWith(withMetadata(serverPlan(), { annotations }))

  const { out } = await cluster.run(`${ROLLBACK} --yes -o json`)

  expect(JSON.parse(out)).toEqual({
    outcome: 'ManagedElsewhere',
    message: expect.stringContaining('Stop them with: drover --context prod pause server-plan'),
    from: NEW,
    version: OLD,
    plans: [],
  })
  expect(cluster.writes()).toEqual([])
})

test('a write that the API server refuses is reported before the question', async () => {
  const cluster = await clusterWith()
  const send: RunOptions['send'] = async ({ method }, next) =>
    method === 'PATCH' ? { status: 403, body: { message: 'read only' } } : next()

  const { code, out, err } = await cluster.run(ROLLBACK, { send })

  expect([code, out]).toEqual([1, ''])
  expect(flat(err)).toContain('the API server refuses to update Plan server-plan')
})

test('nothing is written if the check fails, as it does without a backup', async () => {
  const cluster = await clusterWith(serverPlan(), { hasSnapshot: false })

  const { out } = await cluster.run(`${ROLLBACK} --yes --no-wait -o json`)

  expect([JSON.parse(out).outcome, cluster.writes()]).toEqual(['CheckFailed', []])
})

test('a rollback that the Plans already request is not checked again', async () => {
  const cluster = await clusterWith()

  const first = await cluster.run(`${ROLLBACK} --yes --no-wait`)
  const second = await cluster.run('rollback --no-wait')

  expect([first.code, second.code, cluster.writes()]).toEqual([0, 0, ['patch server-plan']])
  expect(first.out).toMatch(/^Checking and rehearsing\.\n\nRoll back prod/)
  expect(second.out).toMatch(/^Roll back prod/)
})

test('the steps of a restore are final only when no Plan can change a node', async () => {
  const cluster = await clusterWith()

  const running = await cluster.run(`${ROLLBACK} --restore --dry-run -o json`)
  const stopped = await cluster.run(`${ROLLBACK} --restore --yes -o json`)

  expect(JSON.parse(running.out)).toMatchObject({ restore: { final: false } })
  expect(JSON.parse(stopped.out)).toMatchObject({
    restore: { final: true },
    stopped: ['server-plan'],
  })
})
