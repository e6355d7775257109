import { expect, test } from '@jest/globals'
import { ANNOTATION_RECORD } from '../../../src/api/names.ts'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { type Story, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { AGENTS, PLANS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import {
  anApp,
  beginProtected,
  detachedOfApp,
  failNewPods,
  fewestReady,
  podsOfApp,
  readyCounts,
  withApps,
} from './kit.ts'

const K3S = { from: 'v1.34.4+k3s1', to: 'v1.34.5+k3s1' }
const ON_AGENT_1 = { template: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } } }

const completes = (s: Story) =>
  s.until('the Plan is complete', () => s.complete('agents'), 9 * MINUTE)
const stalls = (s: Story) =>
  s.until('the Plan is stalled', () => s.condition('agents', 'Stalled').startsWith('True'))

story(
  'two drains at once leave each application its pods',
  withApps(
    anApp('single', 1),
    anApp('guarded', 1, { minAvailable: 1 }),
    anApp('pair', 2),
    anApp('many', 8),
    anApp('db', 3, { kind: 'StatefulSet', localVolume: true, spread: true }),
    anApp('once', 1, { strategy: { type: 'Recreate' } }),
  ),
  async (s) => {
    await beginProtected(s, { concurrency: 2 })
    await completes(s)
    await s.wait(MINUTE)

    const fewest = ['single', 'guarded', 'pair', 'many', 'db'].map((app) => fewestReady(s, app))
    expect(fewest).toEqual([1, 1, 1, 6, 2])
    expect(Math.max(...readyCounts(s, 'once'))).toBe(1)
    expect(s.events('WorkloadInterrupted')[0]?.message).toMatch(/default\/once .*Recreate/)
    expect(s.events('DrainForecast')).toEqual([])
    expect(AGENTS.map((node) => s.record(node))).toEqual([{}, {}, {}])
  },
)

story('a large workload loses a quarter at most', withApps(anApp('large', 72)), async (s) => {
  await beginProtected(s, { concurrency: 2 })
  await completes(s)
  expect(fewestReady(s, 'large')).toBe(54)
})

story(
  'a pod that fits nowhere else goes last, and is back before the Plan is complete',
  withApps(anApp('pinned', 1, ON_AGENT_1), anApp('web', 6, { readyAfterMs: 30_000 })),
  async (s) => {
    failNewPods(s, (_, app) => app === 'web' && readyCounts(s, 'pinned').at(-1) === 0)
    await beginProtected(s)
    await completes(s)
    expect(fewestReady(s, 'web')).toBe(5)
    expect(readyCounts(s, 'pinned').at(-1)).toBe(1)
  },
)

story(
  'a budget still guards a pod whose replacement fits nowhere',
  withApps(anApp('pinned', 1, { ...ON_AGENT_1, minAvailable: 1 })),
  async (s) => {
    await beginProtected(s)
    await stalls(s)
    expect(s.condition('agents', 'Stalled')).toMatch(/^True DrainBlocked: .*cannot be scheduled/)
    expect(fewestReady(s, 'pinned')).toBe(1)
  },
)

story(
  'a retry accepts a workload that does not recover, also under a new leader',
  withApps(anApp('web', 3)),
  async (s) => {
    failNewPods(s, () => true)
    await beginProtected(s)
    await stalls(s)
    expect(s.condition('agents', 'Stalled')).toMatch(
      /^True WorkloadNotReady: Deployment default\/web has 2 of 3/,
    )
    expect(fewestReady(s, 'web')).toBe(2)

    s.crash()
    await s.annotatePlan('agents', { 'drover.io/retry': '1' })
    await s.begin('drover-2', PROTECT)
    await completes(s)
  },
)

story(
  'a stalled Plan continues when the workload recovers',
  withApps(anApp('web', 2)),
  async (s) => {
    failNewPods(s, () => true)
    await beginProtected(s)
    await stalls(s)
    failNewPods(s, () => false)
    await completes(s)
    expect(fewestReady(s, 'web')).toBe(1)
  },
)

const ENDINGS: Record<string, (s: Story) => Promise<unknown>> = {
  'an abort': (s) => s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) }),
  'a pause': (s) => s.annotatePlan('agents', { 'drover.io/paused': 'true' }),
  async "a crash, during which the node's record is lost"(s) {
    await s.wait(5_000)
    s.crash()
    await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
    for (const node of AGENTS) await s.annotateNode(node, { [ANNOTATION_RECORD]: null })
    await s.begin('drover-2', PROTECT)
  },
  'a drain timeout': (s) => s.apply(rolloutPolicy({ drain: { timeout: '30s' } })),
  async 'a crash, during which the Plan is deleted and protection turned off'(s) {
    s.crash()
    await s.remove(`${PLANS}/agents`)
    await s.begin('drover-2')
  },
  'an uninstall'(s) {
    s.crash()
    const client = createClient(s.sandbox.process('cli', 'admin'))
    return s.sandbox.finish(
      releaseAllNodes(client, { ...settingsFor(), keepFailures: false, now: false }),
    )
  },
}

for (const [ending, end] of Object.entries(ENDINGS))
  story(
    `a detached pod returns after ${ending}`,
    withApps(anApp('web', 1, { readyAfterMs: 200_000 })),
    async (s) => {
      const names = () => podsOfApp(s, 'web').map(({ metadata }) => metadata?.name)
      const before = names()
      await beginProtected(s)
      await s.until('the replacement exists', () => names().length === 2)
      await end(s)
      await s.wait(2 * MINUTE)
      expect(names()).toEqual(before)
      expect(detachedOfApp(s, 'web')).toEqual([])
    },
  )

test('a release on which two applications fail ends with exit 3, and the rollback repairs them', async () => {
  const workloads = [anApp('shop', 6), anApp('mail', 6)]
  const cluster = await supervisedCluster(
    { cluster: { version: K3S.from, agents: 2, workloads } },
    PROTECT,
  )
  failNewPods(cluster, (node) => node.running === K3S.to)

  const { code, out, err } = await cluster.run(`--to ${K3S.to} --yes`)
  expect(code).toBe(3)
  expect(out + err).toMatch(/new pods do not work on upgraded nodes/i)
  expect(out + err).toContain('drover --context prod rollback')

  const rollback = await cluster.run('rollback --yes')
  expect(rollback.code).toBe(0)
  expect(rollback.out + rollback.err).not.toContain('CannotRollBack')
  await cluster.wait(() => false, 6 * MINUTE)
  expect([fewestReady(cluster, 'shop'), fewestReady(cluster, 'mail')]).toEqual([5, 5])
  expect(readyCounts(cluster, 'shop').at(-1)).toBe(6)
})

test.each([0, 2])(
  "K3s's CoreDNS keeps a pod while the release updates it, with %i agents",
  async (agents) => {
    const path = '/apis/apps/v1/namespaces/kube-system/deployments/coredns'
    const strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } }
    const workloads = [anApp('coredns', 1, { namespace: 'kube-system', strategy })]
    const cluster = await supervisedCluster(
      { cluster: { version: K3S.from, agents, workloads } },
      PROTECT,
    )
    await cluster.patch(path, {
      metadata: { annotations: { 'objectset.rio.cattle.io/owner-name': 'coredns' } },
      spec: { revisionHistoryLimit: 0 },
    })

    const run = cluster.start(`--to ${K3S.to} --yes`)
    await cluster.wait(() => cluster.versions().includes(K3S.to))
    await cluster.patch(path, {
      spec: { template: { metadata: { annotations: { image: 'new' } } } },
    })
    expect((await run.done()).code).toBe(0)

    expect(fewestReady(cluster, 'coredns')).toBe(1)
    const writes = cluster.sandbox.history.filter(
      ({ user, ref }) => user === CONTROLLER && ref.name?.startsWith('coredns'),
    )
    const retired = writes.find(
      ({ verb, after }) => verb === 'patch' && !after?.metadata.labels?.['app'],
    )
    const stopped = writes.find(
      ({ verb, ref }) => verb !== 'patch' && ref.name === retired?.ref.name,
    )
    expect(stopped!.mono - retired!.mono).toBeGreaterThanOrEqual(5000)
    expect(JSON.stringify(cluster.sandbox.server.peekAll('pods'))).not.toContain(
      'drover.io/detached',
    )
    expect(podsOfApp(cluster, 'coredns').map(({ metadata }) => metadata?.annotations)).toEqual([
      { image: 'new' },
    ])
  },
)

test('a rollback starts no CoreDNS pod on a node with the bad release', async () => {
  const workloads = [anApp('coredns', 1, { namespace: 'kube-system' })]
  const cluster = await supervisedCluster({ cluster: { version: K3S.from, agents: 1, workloads } })
  await cluster.patch('/apis/apps/v1/namespaces/kube-system/deployments/coredns', {
    metadata: { annotations: { 'objectset.rio.cattle.io/owner-name': 'coredns' } },
  })
  await cluster.run(`--to ${K3S.to} --yes`)
  const before = readyCounts(cluster, 'coredns')

  cluster.start('rollback --yes')
  expect(await cluster.wait(() => cluster.versions().includes(K3S.from))).toBe(true)
  expect(readyCounts(cluster, 'coredns')).toEqual(before)
})

test('a CoreDNS pod whose budget allows no disruption is not set aside', async () => {
  const workloads = [anApp('coredns', 1, { namespace: 'kube-system', maxUnavailable: 0 })]
  const cluster = await supervisedCluster({ cluster: { version: K3S.from, agents: 0, workloads } })
  await cluster.patch('/apis/apps/v1/namespaces/kube-system/deployments/coredns', {
    metadata: { annotations: { 'objectset.rio.cattle.io/owner-name': 'coredns' } },
  })
  const names = () => podsOfApp(cluster, 'coredns').map(({ metadata }) => metadata?.name)
  const before = names()

  expect((await cluster.run(`--to ${K3S.to} --yes`)).code).toBe(0)
  expect(names()).toEqual(before)
})
