/** What is left of the protection when a pod cannot be detached. */
import { expect } from '@jest/globals'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { workloadObjects } from '../../../src/sandbox/standard-cluster.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { type Story, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import {
  anApp,
  beginProtected,
  detachedOfApp,
  failNewPods,
  fewestReady,
  podsOfApp,
  withApps,
} from './kit.ts'

const APPS = withApps(anApp('single', 1), anApp('pair', 2))

async function expectOnlyPaced(s: Story, why: RegExp): Promise<void> {
  await beginProtected(s, { concurrency: 2 })
  await s.until('the Plan is complete', () => s.complete('agents'), 9 * MINUTE)
  expect(s.writes({ resource: 'pods', verb: 'patch' })).toEqual([])
  expect(fewestReady(s, 'pair')).toBe(1)
  expect(s.events('WorkloadInterrupted')[0]?.message).toMatch(why)
}

for (const [verb, resource] of [
  ['list', 'services'],
  ['patch', 'pods'],
] as const)
  story(
    `without the permission to ${verb} ${resource}, evictions are still paced`,
    {
      ...APPS,
      sandbox: {
        allow: (user, asked) =>
          user !== CONTROLLER || asked.verb !== verb || asked.resource !== resource,
      },
    },
    (s) => expectOnlyPaced(s, new RegExp(`default/single .*${verb} .*${resource}`)),
  )

story('a pod whose hash a Service selects keeps its label', APPS, async (s) => {
  await s.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'blue', namespace: 'default' },
    spec: { selector: podsOfApp(s, 'single')[0]?.metadata?.labels },
  })
  await expectOnlyPaced(s, /default\/single .*a Service selects/)
})

story(
  'without the permission to list ReplicaSets, one that has no Deployment is drained and named',
  {
    ...withApps(),
    sandbox: { allow: (user, { resource }) => user !== CONTROLLER || resource !== 'replicasets' },
  },
  async (s) => {
    await s.apply({ ...workloadObjects(anApp('bare', 1))[0], kind: 'ReplicaSet' })
    await beginProtected(s)
    await s.until('the Plan is complete', () => s.complete('agents'), 9 * MINUTE)
    expect(s.events('WorkloadNotProtected')[0]?.message).toMatch(/default\/bare .*list replicasets/)
  },
)

const releaseAllAs = (s: Story, user: string) =>
  s.sandbox.finish(
    releaseAllNodes(createClient(s.sandbox.process('cli', user)), {
      ...settingsFor(),
      keepFailures: false,
      now: false,
    }),
  )

async function crashWithDetachedPod(s: Story): Promise<void> {
  failNewPods(s, () => true)
  await beginProtected(s)
  await s.until('the pod is detached', () => detachedOfApp(s, 'single').length === 1)
  s.crash()
}

story(
  'a user who may not list all pods can release nodes, and learns of detached pods',
  {
    ...withApps(anApp('single', 1)),
    sandbox: {
      allow: (user, { resource, namespace }) =>
        user !== 'operator' || resource !== 'pods' || Boolean(namespace),
    },
  },
  async (s) => {
    await crashWithDetachedPod(s)
    expect((await releaseAllAs(s, 'operator')).left).toEqual([
      expect.stringContaining('default/single may have a detached pod'),
    ])
    expect(s.slots()).toEqual([])
    await releaseAllAs(s, 'admin')
    expect(detachedOfApp(s, 'single')).toEqual([])
    expect((await releaseAllAs(s, 'operator')).left).toEqual([])
  },
)

story('a detached pod keeps its other owners', withApps(anApp('single', 1)), async (s) => {
  const { name, ownerReferences = [] } = podsOfApp(s, 'single')[0]!.metadata!
  const { uid } = s.sandbox.server
    .peekAll('nodes')
    .find(({ metadata }) => metadata.name === 'server-1')!.metadata
  const owner = { apiVersion: 'v1', kind: 'Node', name: 'server-1', uid }
  await s.patch(`/api/v1/namespaces/default/pods/${name}`, {
    metadata: { ownerReferences: [...ownerReferences, owner] },
  })
  const owners = () =>
    podsOfApp(s, 'single')
      .find(({ metadata }) => metadata?.name === name)
      ?.metadata?.ownerReferences?.map(({ kind }) => kind)

  await crashWithDetachedPod(s)
  expect(owners()).toEqual(['Deployment', 'Node'])
  await releaseAllAs(s, 'admin')
  expect(owners()).toEqual(['ReplicaSet', 'Node'])
})

story(
  'budgets that cannot be read for a minute cost no pod',
  withApps(anApp('single', 1)),
  async (s) => {
    const { faults } = s.sandbox
    const node = podsOfApp(s, 'single')[0]?.spec?.nodeName ?? ''
    faults.exposed = ({ user, resource }) =>
      user === CONTROLLER && resource === 'poddisruptionbudgets'
    faults.rates = { serverError: 1 }
    await beginProtected(s)
    await s.until('its node is cordoned', () => s.cordoned(node))
    await s.wait(MINUTE)
    faults.rates = {}
    await s.until('the Plan is complete', () => s.complete('agents'))
    expect(fewestReady(s, 'single')).toBe(1)
  },
)

story('budgets that can never be read do not block a drain', APPS, async (s) => {
  const { faults } = s.sandbox
  faults.exposed = ({ user, resource }) =>
    user === CONTROLLER && resource === 'poddisruptionbudgets'
  faults.rates = { serverError: 1 }
  await expectOnlyPaced(s, /default\/single .*PodDisruptionBudgets cannot be read/)
})
