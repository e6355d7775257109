/** A detached pod that cannot simply return. `protected-drains.test.ts` has those that can. */
import { expect, test } from '@jest/globals'
import { storyOf } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import { supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { anApp, detachedOfApp, failNewPods, fewestReady, podsOfApp, readyCounts } from './kit.ts'

const K3S = { from: 'v1.34.4+k3s1', to: 'v1.34.5+k3s1' }
const strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } }
const NEW_TEMPLATE = { spec: { template: { metadata: { annotations: { image: 'new' } } } } }

test.each(['keeps', 'updates'])(
  "CoreDNS's spare gives up the only place that its spread allows, if the release %s it",
  async (release) => {
    const path = '/apis/apps/v1/namespaces/kube-system/deployments/coredns'
    const spread = {
      maxSkew: 1,
      topologyKey: 'kubernetes.io/hostname',
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app: 'coredns' } },
    }
    const template = { topologySpreadConstraints: [spread] }
    const taints = [{ key: 'gpu', effect: 'NoSchedule' }] as const
    const cluster = await supervisedCluster({
      cluster: {
        version: K3S.from,
        agents: 1,
        workloads: [anApp('coredns', 1, { namespace: 'kube-system', strategy, template })],
        machine: (spec) => (spec.role === 'agent' ? { ...spec, taints } : spec),
      },
    })
    await cluster.patch(path, {
      metadata: { annotations: { 'objectset.rio.cattle.io/owner-name': 'coredns' } },
    })

    const run = cluster.start(`--to ${K3S.to} --yes`)
    await cluster.wait(() => cluster.versions().includes(K3S.to))
    expect(detachedOfApp(cluster, 'coredns')).toHaveLength(1)
    if (release === 'updates') await cluster.patch(path, NEW_TEMPLATE)

    expect((await run.done()).code).toBe(0)
    expect(detachedOfApp(cluster, 'coredns')).toEqual([])
    expect(readyCounts(cluster, 'coredns').at(-1)).toBe(1)
    expect(fewestReady(cluster, 'coredns')).toBe(release === 'keeps' ? 1 : 0)
  },
)

test("CoreDNS's spare stays if the release's pod fits nowhere, with or without it", async () => {
  const path = '/apis/apps/v1/namespaces/kube-system/deployments/coredns'
  const workloads = [anApp('coredns', 1, { namespace: 'kube-system', strategy })]
  const cluster = await supervisedCluster({ cluster: { version: K3S.from, agents: 1, workloads } })
  await cluster.patch(path, {
    metadata: { annotations: { 'objectset.rio.cattle.io/owner-name': 'coredns' } },
  })
  await cluster.run(`--to ${K3S.to} --yes --no-wait --in-place`)
  await cluster.wait(() => cluster.versions().includes(K3S.to))
  await cluster.patch(path, { spec: { template: { spec: { nodeSelector: { no: 'node' } } } } })
  await cluster.wait(() => false, 5 * MINUTE)
  expect(detachedOfApp(cluster, 'coredns')).toHaveLength(1)
  expect(fewestReady(cluster, 'coredns')).toBe(1)
})

test('the only working pod of a changed template stays, and status names it until it goes', async () => {
  const workloads = [anApp('web', 1, { strategy })]
  const cluster = await supervisedCluster({ cluster: { version: K3S.from, agents: 1, workloads } })
  const notice = `${podsOfApp(cluster, 'web')[0]?.metadata?.name} of Deployment default/web is still`
  const status = () => cluster.status().replace(/\s+/g, ' ')
  failNewPods(cluster, () => true)
  await cluster.run(`--to ${K3S.to} --yes --no-wait`)
  await cluster.wait(() => detachedOfApp(cluster, 'web').length > 0)
  await cluster.patch('/apis/apps/v1/namespaces/default/deployments/web', NEW_TEMPLATE)
  for (const plan of ['server-plan', 'agent-plan'])
    await storyOf(cluster).annotatePlan(plan, { 'drover.io/paused': 'true' })
  await cluster.wait(() => false, MINUTE)
  expect(status()).toContain(notice)

  failNewPods(cluster, () => false)
  await cluster.wait(() => false, 3 * MINUTE)
  expect(status()).not.toContain(notice)
  expect([fewestReady(cluster, 'web'), detachedOfApp(cluster, 'web')]).toEqual([1, []])
})
