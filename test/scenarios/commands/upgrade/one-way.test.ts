/** What the operator is told about an upgrade that cannot be undone. */
import { expect, test } from '@jest/globals'
import { MINUTE } from '../../../support/time.ts'
import { channels, createCluster, flat, policy } from './harness.ts'
import {
  BOTH,
  installs,
  patchPlans,
  requesting,
  stored,
  supervisedCluster,
  takeSnapshot,
} from './rollback-kit.ts'

const stepping = policy({ planNames: BOTH, versionPath: { stepThroughMinors: true } })
const declined = { confirm: () => false }
const outside = channels({ 'v1.33': 'v1.33.13+rke2r1', 'v1.34': 'v1.34.9+rke2r1' })

test('the confirmation and the status of a minor upgrade limit the promise of a rollback', async () => {
  const cluster = await supervisedCluster()

  const { out } = await cluster.run('--to v1.34.2+rke2r1 --yes --no-wait')
  await cluster.wait(() => cluster.versions().length > 1)

  expect(flat(out)).toMatch(/ONE-WAY.* restore.* A server that fails may need a restore too/)
  expect(JSON.stringify(stored(cluster).status)).toContain('going back needs a restore')
  expect(flat(cluster.status())).not.toContain('rolled back automatically')
})

test('the confirmation names each step', async () => {
  const cluster = await supervisedCluster({ outside })
  await cluster.apply(stepping)

  const { out } = await cluster.run('--to v1.35.7+rke2r1', declined)

  expect(flat(out)).toContain('v1.34.9, then v1.35.7')
})

test('an upgrade that cannot start is not called ready', async () => {
  const cluster = await supervisedCluster({ outside: channels({}) })
  await cluster.apply(stepping)

  const { out } = await cluster.run('--to v1.35.7+rke2r1', declined)

  expect(out).toContain('The upgrade cannot start')
  expect(out).not.toContain('Ready for')
})

test('the list of versions begins with the step that etcd needs', async () => {
  const cluster = await supervisedCluster({ outside, cluster: { servers: 3 } })

  const { out } = await cluster.run('--dry-run', { isInteractive: true })

  expect(await cluster.run(`${/--to v1\S+/.exec(out)?.[0]} --dry-run`)).toMatchObject({ code: 0 })
})

test.each([
  [
    'calls itself an etcd member',
    { annotations: { 'etcd.rke2.cattle.io/node-name': 'agent-2-0123abcd' } },
  ],
  [
    'has a leftover etcd label',
    {
      labels: { 'node-role.kubernetes.io/etcd': 'true' },
      annotations: { 'rke2.io/node-args': '["agent"]' },
    },
  ],
])('an old worker that %s does not open the way back to etcd 3.5', async (_, metadata) => {
  const [etcd35, etcd36] = ['v1.33.10+rke2r1', 'v1.33.11+rke2r1']
  const cluster = await createCluster({ cluster: { version: etcd35 } })
  await takeSnapshot(cluster)
  await cluster.patch('/api/v1/nodes/agent-2', {
    metadata: { annotations: { 'drover.io/hold': 'true' } },
  })
  await cluster.run(`--to ${etcd36} --yes --no-wait`)
  await cluster.wait(() => cluster.complete('server-plan'))
  await cluster.patch('/api/v1/nodes/agent-2', { metadata })

  const { out } = await cluster.run('rollback --yes')
  await patchPlans(cluster, { ...requesting(`${etcd36}>${etcd35}`), spec: { version: etcd35 } })
  await cluster.wait(() => false, 5 * MINUTE)

  expect(out).toMatch(/^Stop the rollout[^]*Only a restore/)
  expect(installs(cluster)).not.toContain(`server-1 ${etcd35}`)
})
