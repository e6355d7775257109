/** What else may work on a node: other Plans, other controllers, and people. */
import { describe, expect, test } from '@jest/globals'
import type { JobView, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aFailure,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  aWorld,
  type KnownPlan,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const plan = aPlan('p')
const quiet = aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
const held = (node: NodeView, more: Parameters<typeof aWorld>[0] = {}, view: KnownPlan = plan) =>
  allBlockers(
    aWorld({ nodes: [node], ...more, plans: [view, ...(more.plans ?? [])] }),
    PLAN,
    node.name,
  )?.map(({ message }) => message)

describe('a Job of the Plan that another controller made holds the Plan', () => {
  const labels = { 'upgrade.cattle.io/plan': 'p', 'upgrade.cattle.io/node': 'b' }
  const held = (job: Partial<JobView>, b: Partial<NodeView> = {}, adopt: string[] = []) => {
    const view = {
      ...aPlan('p', { concurrency: 2 }),
      state: { is: 'Ok' as const, value: { v: 1 as const, adopt } },
    }
    const world = aWorld({
      plans: [view],
      nodes: [aNode('a'), aNode('b', b)],
      jobs: [aJob('job', 'b', { labels, active: 1, ...job })],
    })
    return allBlockers(world, PLAN, 'a')?.map(({ reason }) => reason)
  }

  test.each<[string, Partial<JobView>]>([
    ['has a pod', {}],
    ['may make one', { active: 0 }],
    ['still has one after it was paused', { parallelism: 0 }],
  ])('while it %s', (_what, job) => {
    expect(held(job)).toEqual(['AnotherController'])
  })

  test.each<[string, Partial<JobView>]>([
    ["is Drover's own", { attempt: 'uid-p/1/' }],
    ['is in another namespace', { namespace: 'other' }],
    ['belongs to another Plan', { labels: { ...labels, 'upgrade.cattle.io/plan': 'q' } }],
    ['has ended', { complete: true }],
    ['is suspended', { suspend: true }],
    ['is being deleted', { deleting: true }],
    ['is paused and has no pod', { parallelism: 0, active: 0 }],
    ['is for a node that is gone', { labels: { ...labels, 'upgrade.cattle.io/node': 'gone' } }],
  ])('but not if it %s', (_what, job) => {
    expect(held(job)).toEqual([])
  })

  test('while its pod is terminating after the deadline, unless its node is dead', () => {
    const job = {
      active: 0,
      ending: { complete: false, failed: { reason: 'DeadlineExceeded', message: '' } },
    }
    expect(held(job)).toEqual(['AnotherController'])
    expect(held(job, { ready: 'False' })).toEqual(['AnotherController'])
    expect(held(job, { ready: 'Unknown' })).toEqual([])
    expect(held({}, { ready: 'Unknown' })).toEqual(['AnotherController'])
  })

  test('but not if Drover has taken it over, or is about to', () => {
    expect(held({}, {}, ['b'])).toEqual([])
    expect(
      held({}, { record: aRecord('b', { work: aWork(plan, { jobUID: 'uid-job' }) }) }),
    ).toEqual([])
    expect(
      held({}, { record: aRecord('b', { work: aWork(plan, { jobUID: 'another' }) }) }),
    ).toEqual(['AnotherController'])
  })
})

test('a node that another Plan failed on waits for a person, except for a Plan that disrupts nothing', () => {
  const other = aPlan(
    'q',
    { nodeSelector: { matchLabels: { none: 'none' } } },
    { status: { applying: ['a'] } },
  )
  const failed = aNode('a', {
    record: aRecord('a', {
      past: { [other.key]: aFailure(other) },
      cordon: { at: '', plan: other.key },
    }),
  })
  const message = `node a stays cordoned because Plan ${other.key} failed to upgrade it; fix the node, then set annotation drover.io/retry on that Plan`
  expect(held(failed, { plans: [other] })).toEqual([message])
  expect(held(failed, { plans: [other] }, quiet)).toEqual([])
  expect(held(aNode('a'), { plans: [other] }, quiet)).toEqual([
    `node a is being upgraded by Plan ${other.key}`,
  ])
})

test("a node is busy while its record names another Plan's work, also when neither a slot nor a Job does: that Plan was deleted and made again", () => {
  const other = aPlan('q')
  const taken = (view: KnownPlan) =>
    aNode('a', { record: aRecord('a', { work: aWork(view, { startedAt: '', jobUID: 'gone' }) }) })
  for (const view of [plan, quiet])
    expect(held(taken(other), { plans: [other] }, view)).toEqual([
      `node a is being upgraded by Plan ${other.key}`,
    ])
  expect(held(taken(plan), { plans: [other] })).toEqual([])
})

test('a server that was cordoned outside Drover is left alone, and other nodes only if the policy says so', () => {
  const cordoned: Partial<NodeView> = { unschedulable: true, cordonOwner: 'kubectl' }
  const policies = [aPolicy({ budget: { alreadyUnavailable: 'Skip' } })]
  const left = (what: string) => [
    `${what} was cordoned outside Drover (by kubectl); uncordon it to allow its upgrade`,
  ]
  expect(held(aServer('a', cordoned))).toEqual(left('server a'))
  expect(held(aNode('a', cordoned))).toEqual([])
  expect(held(aNode('a', cordoned), { policies }, withPlanState(plan))).toEqual(left('node a'))
  expect(held(aNode('a', cordoned), { policies }, withPlanState(quiet))).toEqual([])
  expect(held(aServer('a', { unschedulable: true }))).toEqual([
    'server a was cordoned outside Drover; uncordon it to allow its upgrade',
  ])
  expect(
    held(aServer('a', { ...cordoned, record: aRecord('a', { cordon: { at: '', plan: PLAN } }) })),
  ).toEqual([])
})
