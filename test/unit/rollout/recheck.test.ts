/**
 * The last look before a claim and before the point of no return, at objects that were read anew;
 * and all holds of a node, as `explain` prints them.
 */
import { describe, expect, test } from '@jest/globals'
import type { PolicyView } from '../../../src/api/policy/policy.ts'
import type { NodeView } from '../../../src/rollout/reconcile/cluster-state.ts'
import { allBlockers, reconcileWithPlans, recheck } from '../../../src/rollout/recheck.ts'
import {
  aFailed,
  aFailure,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  withPlanState,
} from '../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'

const taking = (applying: readonly string[], concurrency = 1) =>
  aPlan('p', { concurrency }, { status: { applying: [...applying] } })

/** Why Plan `p` may not take or start node `a`. */
function stopped(
  view: KnownPlan,
  nodes: readonly NodeView[],
  {
    hash = hashOf(view),
    confirmed = [] as readonly string[],
    policies = [] as readonly PolicyView[],
  } = {},
) {
  const world = {
    ...aWorld({ plans: [view], nodes, policies }),
    confirmed: new Set(confirmed.map((node) => `uid-p/${hash}/uid-${node}`)),
  }
  return recheck(world, PLAN, ['a'], hash).get('a')?.reason
}

describe('recheck', () => {
  test('lets a claimed node go on, and stops it when what the claim was based on has changed', () => {
    const view = taking(['a'])
    expect(stopped(view, [aNode('a')])).toBeUndefined()
    expect(
      recheck(aWorld({ plans: [], nodes: [aNode('a')] }), PLAN, ['a'], hashOf(view)).get('a')
        ?.reason,
    ).toBe('PlanUnreadable')
    expect(stopped(view, [aNode('a')], { hash: 'another' })).toBe('VersionUnresolved')
    expect(stopped(view, [])).toBe('NodeDeleting')
    expect(
      stopped(view, [aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })]),
    ).toBe('NodeHeld')
    expect(stopped(taking([]), [aNode('a')])).toBe('ClaimWithdrawn')
    expect(stopped(view, [aNode('a', { ready: 'False' })])).toBe('NodeNotReady')
  })

  test('finds that concurrency is reached, but never stops work that has begun for it', () => {
    const nodes = [aNode('a'), aNode('b')]
    expect(stopped(taking(['a', 'b'], 1), nodes)).toBe('ConcurrencyReached')
    expect(stopped(taking(['a', 'b'], 2), nodes)).toBeUndefined()
    const view = taking(['a', 'b'], 1)
    expect(
      stopped(view, [aNode('a', { record: aRecord('a', { work: aWork(view) }) }), aNode('b')]),
    ).toBeUndefined()
  })

  test('of failed nodes, only those that are tried again count beside one that is', () => {
    const view = taking(['a', 'b'], 1)
    const retried = {
      ...view,
      plan: {
        ...view.plan,
        metadata: { ...view.plan.metadata, annotations: { 'drover.io/retry': '1' } },
      },
    }
    const [a, b] = [aFailed(retried, 'a'), aFailed(retried, 'b')]
    expect(stopped(retried, [a, b])).toBeUndefined()
    expect(stopped(retried, [a, b], { confirmed: ['b'] })).toBe('ConcurrencyReached')
    expect(stopped(retried, [a, aNode('b')])).toBe('ConcurrencyReached')
    const again = aNode('b', {
      record: aRecord('b', { past: { [PLAN]: aFailure(retried) }, work: aWork(retried) }),
    })
    expect(stopped(retried, [a, again])).toBe('ConcurrencyReached')
    // Without a policy, a node that is new to the Plan has to wait for the slots of failed ones.
    expect(stopped(retried, [aNode('a'), b])).toBe('ConcurrencyReached')
    const tolerant = [aPolicy({ planNames: ['p'], failure: { maxFailures: 2 } })]
    expect(
      stopped(withPlanState(view), [aNode('a'), aFailed(view, 'b')], { policies: tolerant }),
    ).toBeUndefined()
  })

  test('finds that another Plan works on the node', () => {
    const view = taking(['a'])
    const other = aPlan('q', {}, { status: { applying: ['a'] } })
    expect(
      recheck(aWorld({ plans: [view, other], nodes: [aNode('a')] }), PLAN, ['a'], hashOf(view)).get(
        'a',
      )?.reason,
    ).toBe('NodeBusy')
  })
})

describe('allHolds', () => {
  const holds = (view: KnownPlan, node: NodeView) =>
    allBlockers(aWorld({ plans: [view], nodes: [node, aNode('b'), aNode('c')] }), PLAN, 'a')?.map(
      ({ reason }) => reason,
    )

  test('names every hold, and the slots that others have taken', () => {
    expect(holds(taking([]), aNode('a'))).toEqual([])
    expect(holds(taking(['b'], 1), aNode('a', { hold: 'true', ready: 'False' }))).toEqual([
      'NodeHeld',
      'NodeNotReady',
      'ConcurrencyReached',
    ])
    expect(holds(taking(['b'], 2), aNode('a'))).toEqual([])
    expect(holds(taking(['a'], 1), aNode('a'))).toEqual([])
    expect(holds(taking(['b'], 0), aNode('a'))).toEqual(['ConcurrencyZero'])
  })

  test('Plans with the same selector leave out different nodes', () => {
    const plans = [aPlan('p'), aPlan('q'), aPlan('script', { upgrade: { image: 'alpine' } })]
    const nodes = [
      aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } }),
      aNode('b'),
      aNode('w', { windows: true }),
    ]
    const world = aWorld({ plans, nodes })
    const pass = reconcileWithPlans(world)
    const selected = plans.map(({ key }) =>
      ['a', 'b', 'w'].filter((node) => allBlockers(world, key, node, pass) !== undefined).join(' '),
    )
    expect(selected).toEqual(['b', 'a b', 'a b w'])
  })

  test('knows nothing of a node that the Plan does not select', () => {
    expect(
      holds(taking([]), aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })),
    ).toBeUndefined()
    expect(allBlockers(aWorld({ plans: [], nodes: [aNode('a')] }), PLAN, 'a')).toBeUndefined()
  })
})

test('allHolds reports that too many nodes have failed', () => {
  const view = taking(['b'], 2)
  const world = aWorld({
    plans: [view],
    nodes: [aNode('a'), aFailed(view, 'b')],
    policies: [aPolicy({ planNames: ['p'] })],
  })
  expect(allBlockers(world, PLAN, 'a')?.map(({ reason }) => reason)).toEqual([
    'MaxFailuresExceeded',
  ])
})
