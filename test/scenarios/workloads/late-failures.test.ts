/** Replacements that are Ready at first, and fail after their node is done. */
import { expect, test } from '@jest/globals'
import { whenAborted } from '../../../src/base/abort.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { NEW } from '../../support/controller/harness.ts'
import type { Cluster } from '../commands/upgrade/harness.ts'
import { installs, MINUTE, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { anApp, failNewPods, fewestReady, withApps } from './kit.ts'

const APPS = ['web', 'api']
const UPGRADE = `--to ${NEW} --yes --agent-concurrency 1 --timeout 25m`

function clusterWithApps(): Promise<Cluster> {
  const { cluster } = withApps(...APPS.map((name) => anApp(name, 5)))
  return supervisedCluster({ cluster: { ...cluster, agents: 5 } })
}

test('pods that crash a minute after they start on the new release stop the rollout', async () => {
  const cluster = await clusterWithApps()
  const hasCrashed = new Set<string | undefined>()
  cluster.sandbox.programs.set('registry.example/app', async ({ metadata }, node, io) => {
    if (node.running !== NEW) return whenAborted(io.killed).then(() => 0)
    if (!hasCrashed.has(metadata.uid)) await pause(io.clock, MINUTE, io.killed)
    hasCrashed.add(metadata.uid)
    return 1
  })

  const { code, out, err } = await cluster.run(UPGRADE)

  expect(code).toBe(3)
  expect(out + err).toMatch(/new pods do not work on upgraded nodes/i)
  expect(Math.min(...APPS.map((app) => fewestReady(cluster, app)))).toBeGreaterThan(0)
})

test('new templates that fail on an upgraded node are not blamed on the release', async () => {
  const onFirstAgent = { template: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } } }
  const cluster = await supervisedCluster(
    withApps(...APPS.map((name) => anApp(name, 4, onFirstAgent))),
  )
  const hold = (value: string | null) =>
    cluster.patch('/api/v1/nodes/agent-3', {
      metadata: { annotations: { 'drover.io/hold': value } },
    })
  await hold('true')
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length === 2)
  await cluster.wait(() => false, 2 * MINUTE)
  failNewPods(cluster, () => true)
  for (const app of APPS)
    await cluster.patch(`/apis/apps/v1/namespaces/default/deployments/${app}`, {
      spec: { template: { metadata: { annotations: { image: 'new' } } } },
    })
  await cluster.wait(() => false, 2 * MINUTE)

  await hold(null)

  expect(await cluster.wait(() => installs(cluster).length === 3, 2 * MINUTE)).toBe(true)
})
