/** What is left of the protection when a pod cannot be detached. */
import { expect } from '@jest/globals'
import { workloadObjects } from '../../../src/sandbox/standard-cluster.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import { MINUTE, type Story, story } from '../../support/controller/story.ts'
import { anApp, beginProtected, fewestReady, podsOfApp, withApps } from './kit.ts'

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
