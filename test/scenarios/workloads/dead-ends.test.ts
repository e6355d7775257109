/** Situations in which protection could wait for itself, or take what cannot come back. */
import { expect } from '@jest/globals'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { workloadObjects, type WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { agents, agentsOnly, NEW, type Story, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import {
  anApp,
  beginProtected,
  failNewPods,
  fewestReady,
  podsOfApp,
  readyCounts,
  withApps,
} from './kit.ts'

const DATABASE = anApp('db', 3, { kind: 'StatefulSet', localVolume: true, spread: true })

/** Unlike a taint on the server, this does not keep Drover from cordoning all agents at once. */
const ONLY_ON_AGENTS = {
  template: {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [agents().spec.nodeSelector],
        },
      },
    },
  },
}

const completes = (s: Story) =>
  s.until('the Plan is complete', () => s.complete('agents'), 14 * MINUTE)

async function startOnFirstAgent(s: Story, ...apps: WorkloadSpec[]): Promise<void> {
  for (const node of ['agent-2', 'agent-3']) await s.setCordon(node, true)
  for (const object of apps.flatMap(workloadObjects)) await s.apply(object)
  await s.wait(MINUTE)
  for (const node of ['agent-2', 'agent-3']) await s.setCordon(node, false)
}

story('a StatefulSet keeps the pods that it would not recreate', withApps(), async (s) => {
  await startOnFirstAgent(s, anApp('db', 3, { kind: 'StatefulSet' }))
  failNewPods(s, () => true)
  await s.remove('/api/v1/namespaces/default/pods/db-0')
  await s.wait(2 * MINUTE)
  await beginProtected(s)
  await s.until('the Plan is complete', () => s.complete('agents'), 5 * MINUTE)
  expect(fewestReady(s, 'db')).toBe(2)
  expect(s.events('DrainIncomplete')[0]?.message).toContain(
    'would not recreate an evicted pod while pod db-0',
  )
})

story(
  'a drain whose budget needs another node lets that node go first',
  { cluster: { ...agentsOnly, workloads: [{ ...DATABASE, ...ONLY_ON_AGENTS }] } },
  async (s) => {
    await startOnFirstAgent(s, anApp('other', 2, { ...ONLY_ON_AGENTS, minAvailable: 1 }))
    await s.begin(undefined, PROTECT)
    await s.apply(rolloutPolicy({ health: { ignore: ['Deployment/default/other'] } }))
    await s.apply(agents({ drain: {}, concurrency: 3 }))
    await completes(s)
    expect(fewestReady(s, 'db')).toBeGreaterThan(0)
  },
)

story(
  "no pod is awaited on a node that keeps an administrator's cordon",
  withApps(DATABASE),
  async (s) => {
    await s.setCordon('agent-1', true)
    await beginProtected(s)
    await completes(s)
    expect(s.cordoned('agent-1')).toBe(true)
  },
)

story(
  'uninstalling keeps and names a detached pod that is the only one to work',
  withApps(
    anApp('web', 1, { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } } }),
  ),
  async (s) => {
    failNewPods(s, () => true)
    await beginProtected(s)
    await s.until('the replacement exists', () => podsOfApp(s, 'web').length === 2)
    await s.patch('/apis/apps/v1/namespaces/default/deployments/web', {
      spec: { template: { metadata: { annotations: { image: 'new' } } } },
    })
    await s.wait(MINUTE)
    s.crash()
    const client = createClient(s.sandbox.process('cli', 'admin'))
    const { warnings, left } = await s.sandbox.finish(
      releaseAllNodes(client, { ...settingsFor(), keepFailures: false, now: false }),
    )
    await s.wait(MINUTE)
    expect(fewestReady(s, 'web')).toBe(1)
    expect(warnings).toEqual([expect.stringMatching(/the only working pod/)])
    expect(left).toEqual([])
  },
)

const onTwoAgents = (...apps: WorkloadSpec[]) => ({
  cluster: { ...withApps(...apps).cluster, agents: 2 },
})

story('concurrent drains leave a node for their pods', onTwoAgents(anApp('web', 1)), async (s) => {
  await beginProtected(s, { concurrency: 2 })
  await completes(s)
  expect(fewestReady(s, 'web')).toBe(1)
})

story('the drain behind a failed node takes no further pod', withApps(DATABASE), async (s) => {
  s.sandbox.releases.set(NEW, 'newPods')
  await beginProtected(s, { concurrency: 2 })
  await s.until('a node has failed', () => s.events('NetworkBroken').length > 0)
  await s.wait(12 * MINUTE)
  expect(fewestReady(s, 'db')).toBe(2)
  expect(s.events('UpgradeStarted')).toHaveLength(1)
  expect(AGENTS.filter((node) => s.cordoned(node))).toHaveLength(1)
})

story('an abort does not forget the damage', withApps(anApp('web', 3)), async (s) => {
  failNewPods(s, () => true)
  await beginProtected(s)
  await s.wait(2 * MINUTE)
  await s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) })
  await s.until('the node is released', () => s.slots().length === 0)
  await s.annotatePlan('agents', { 'drover.io/abort': null })
  await s.wait(3 * MINUTE)
  expect(fewestReady(s, 'web')).toBe(2)
})

story('drains that time out do not take one pod each', withApps(anApp('web', 6)), async (s) => {
  failNewPods(s, () => true)
  await s.begin(undefined, PROTECT)
  await s.apply(
    rolloutPolicy({ drain: { timeout: '1m', onTimeout: 'Release', maxBlockedNodes: 2 } }),
  )
  await s.apply(agents({ drain: {} }))
  await s.wait(4 * MINUTE)
  expect(fewestReady(s, 'web')).toBe(5)
})

story(
  'a drain ends although reading all its workloads takes half a minute',
  withApps(),
  async (s) => {
    const names = Array.from({ length: 40 }, (_, n) => `app${n}`)
    await startOnFirstAgent(s, ...names.map((name) => anApp(name, 1)))
    await beginProtected(s, {
      nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } },
    })
    await s.until('the node is cordoned', () => s.cordoned('agent-1'))
    s.sandbox.server.faults.latencyMs = [750, 750]
    await completes(s)
    expect(names.filter((name) => fewestReady(s, name) === 0)).toEqual([])
  },
)

const FIRST_AGENT = { 'kubernetes.io/hostname': 'agent-1' }

story(
  'pods that share a volume leave together if the first cannot start elsewhere',
  withApps(),
  async (s) => {
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'shared' } }]
    await startOnFirstAgent(s, anApp('web', 2, { template: { volumes } }))
    const isAttached = () => podsOfApp(s, 'web').some(({ spec }) => spec?.nodeName === 'agent-1')
    for (const name of ['agent-2', 'agent-3'])
      Object.defineProperty(s.sandbox.machines.get(name)!.trouble, 'network', {
        get: () => (isAttached() ? 'newPods' : undefined),
      })
    await beginProtected(s, { nodeSelector: { matchLabels: FIRST_AGENT } })
    await completes(s)
    expect(s.events('WorkloadInterrupted')[0]?.message).toContain('needs a volume that is in use')
    expect(readyCounts(s, 'web').at(-1)).toBe(2)
  },
)
