/**
 * How many nodes may be unavailable while another one is taken: in the cluster, under a policy, in
 * a wave, and in a domain.
 */
import { describe, expect, test } from '@jest/globals'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { recordOf } from '../../../../src/rollout/reconcile/node.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { allBlockers, recheck } from '../../../../src/rollout/recheck.ts'
import {
  actions,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const plan = withPlanState(aPlan('p'))
const off = (name: string, zone = 'a'): NodeView =>
  aNode(name, { ready: 'Unknown', labels: { zone } })
const on = (name: string, zone = 'a'): NodeView => aNode(name, { labels: { zone } })

interface Given {
  readonly policy?: object
  readonly view?: KnownPlan
  /** DROVER_CLUSTER_MAX_UNAVAILABLE. */
  readonly cluster?: string
  /** Other Plans. */
  readonly plans?: readonly KnownPlan[]
}

const worldOf = (
  nodes: readonly NodeView[],
  { policy = {}, view = plan, cluster, plans = [] }: Given,
) =>
  aWorld({
    plans: [view, ...plans],
    policies: [aPolicy(policy), aPolicy({ planNames: ['q'] }, 'other')],
    nodes,
    settings: { ...settings, clusterMaxUnavailable: cluster },
  })

/** Why the first node is not taken. */
const heldBy = (nodes: readonly NodeView[], given: Given) =>
  allBlockers(worldOf(nodes, given), PLAN, nodes[0]?.name ?? '')?.map(({ message }) => message)

const spread = (...entries: readonly object[]) => ({ budget: { spread: entries } })
const waves = { hash: hashOf(plan), of: [{ name: 'all', members: ['a', 'b'] }] }

test('DROVER_CLUSTER_MAX_UNAVAILABLE counts every node, also those that no Plan selects', () => {
  const nodes = [
    on('a'),
    aNode('b', { ready: 'False', labels: { 'plan.upgrade.cattle.io/p': 'disabled' } }),
  ]
  expect(heldBy(nodes, { cluster: '2' })).toEqual([])
  expect(heldBy(nodes, { cluster: '1' })).toEqual([
    'the limit of unavailable nodes for the cluster has been reached: 1 unavailable or being upgraded, 1 allowed',
  ])
  expect(heldBy(nodes, { cluster: 'few' })).toEqual([
    expect.stringContaining('DROVER_CLUSTER_MAX_UNAVAILABLE few'),
  ])
})

test.each<[string, Given]>([
  ['the cluster', { cluster: '1' }],
  ['a policy', { policy: { budget: { maxUnavailable: 1 } } }],
  ['a domain', { policy: spread({ topologyKey: 'zone', maxUnavailable: 1 }) }],
  [
    'a wave',
    {
      policy: { waves: [{ name: 'all', size: 2, maxUnavailable: 1 }] },
      view: withPlanState(aPlan('p'), { waves }),
    },
  ],
])(
  'the budget of %s is used up by a node that is off, but not for a Plan that disrupts nothing',
  (_of, given) => {
    const nodes = [on('a'), off('b')]
    expect(heldBy(nodes, given)).toEqual([
      expect.stringMatching(
        /^the limit .* has been reached: 1 unavailable or being upgraded, 1 allowed$/,
      ),
    ])
    const quiet = aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
    const planState = given.view === undefined ? {} : { waves: { ...waves, hash: hashOf(quiet) } }
    expect(heldBy(nodes, { ...given, view: withPlanState(quiet, planState) })).toEqual([])
  },
)

test('a node that the Plan has taken does not count against itself', () => {
  const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
  const world = (nodes: readonly NodeView[]) =>
    worldOf(nodes, { view, policy: { budget: { maxUnavailable: 1 } } })
  expect(recheck(world([on('a'), on('b')]), PLAN, ['a'], hashOf(view)).get('a')).toBeUndefined()
  expect(recheck(world([on('a'), off('b')]), PLAN, ['a'], hashOf(view)).get('a')?.reason).toBe(
    'BudgetReached',
  )
})

test('nodes of a Plan under another policy do not count', () => {
  const role = (value: string) => ({ nodeSelector: { matchLabels: { role: value } } })
  const given = {
    policy: { budget: { maxUnavailable: 1 } },
    view: withPlanState(aPlan('p', role('p'))),
  }
  const nodes = [
    aNode('a', { labels: { role: 'p' } }),
    aNode('b', { ready: 'False', labels: { role: 'q' } }),
  ]
  expect(heldBy(nodes, { ...given, plans: [aPlan('q', role('q'))] })).toEqual([])
  expect(heldBy(nodes, { ...given, plans: [aPlan('r', role('q'))] })).toHaveLength(1)
})

describe('budget.spread', () => {
  const perZone = { topologyKey: 'zone', maxUnavailable: 1 }

  test('each entry applies, and the message names the domain', () => {
    const perRack = { topologyKey: 'rack', maxUnavailable: 1 }
    expect(heldBy([on('a'), off('b', 'b')], { policy: spread(perZone, perRack) })).toEqual([
      'the limit of unavailable nodes for nodes without label rack in RolloutPolicy default has been reached: 1 unavailable or being upgraded, 1 allowed',
    ])
    expect(heldBy([on('a'), off('b')], { policy: spread(perZone) })).toEqual([
      'the limit of unavailable nodes for zone=a in RolloutPolicy default has been reached: 1 unavailable or being upgraded, 1 allowed',
    ])
  })

  test('domains: Sequential waits for nodes in flight in another domain, not for those that are off or under no policy', () => {
    const policy = spread({ topologyKey: 'zone', domains: 'Sequential' })
    const busy = (view: KnownPlan) => ({
      ...view,
      plan: { ...view.plan, status: { ...view.plan.status, applying: ['b'] } },
    })
    expect(heldBy([on('a'), off('b', 'b')], { policy })).toEqual([])
    const disabled = aNode('b', {
      ready: 'False',
      labels: { zone: 'b', 'plan.upgrade.cattle.io/p': 'disabled' },
    })
    expect(heldBy([on('a'), disabled], { policy })).toEqual([])
    expect(
      heldBy([on('a'), on('b', 'b')], {
        policy,
        view: busy(withPlanState(aPlan('p', { concurrency: 2 }))),
      }),
    ).toEqual([
      "waiting for the upgrade of node b in another topology domain; domains are upgraded one at a time, and the next node's domain is zone=a",
    ])
  })
})

describe('nodes that were taken before the policy was edited do not wait for each other: the first goes on', () => {
  const taken = (name: string, zone: string, claimedAt: string): NodeView => ({
    ...on(name, zone),
    record: aRecord(name, { work: aWork(plan, { claimedAt }) }),
  })
  const [first, second] = [
    taken('a', 'a', '2026-03-02T11:58:00Z'),
    taken('b', 'b', '2026-03-02T11:59:00Z'),
  ]
  const cordoned = (node: NodeView): NodeView => {
    const record = aRecord(node.name, {
      work: recordOf(node).work,
      cordon: { at: '2026-03-02T11:59:30Z', plan: PLAN },
    })
    return { ...node, unschedulable: true, cordonOwner: 'drover', record }
  }
  const view = withPlanState(aPlan('p', { concurrency: 2 }, { status: { applying: ['a', 'b'] } }))

  test('when domains have to go one after the other', () => {
    const given = { view, policy: spread({ topologyKey: 'zone', domains: 'Sequential' }) }
    expect(heldBy([cordoned(first), cordoned(second)], given)).toEqual([])
    expect(heldBy([cordoned(second), cordoned(first)], given)).toEqual([
      "waiting for the upgrade of node a in another topology domain; domains are upgraded one at a time, and the next node's domain is zone=b",
    ])
  })

  test('when both: the first is the one that is cordoned', () => {
    const given = {
      view,
      policy: {
        budget: { maxUnavailable: 1, spread: [{ topologyKey: 'zone', domains: 'Sequential' }] },
      },
    }
    expect(heldBy([cordoned(second), first], given)).toEqual([])
    expect(heldBy([first, cordoned(second)], given)).toHaveLength(2)
  })

  test('when fewer may be unavailable', () => {
    const given = { view, policy: { budget: { maxUnavailable: 1 } } }
    const reached = [
      'the limit of unavailable nodes for RolloutPolicy default has been reached: 1 unavailable or being upgraded, 1 allowed',
    ]
    expect(heldBy([first, second], given)).toEqual([])
    expect(heldBy([second, first], given)).toEqual(reached)
    expect(heldBy([first, cordoned(second)], given)).toEqual(reached)
    expect(heldBy([cordoned(second), first], given)).toEqual([])
  })
})

describe('nodes that have been off since before the rollout', () => {
  const policy = { budget: { maxUnavailable: 1 } }
  const noted = (view: KnownPlan, nodes: readonly NodeView[], later = 0) => {
    const world = worldOf(nodes, { view, policy })
    const now = { wall: world.now.wall + later, mono: world.now.mono + later }
    const since = new Map([...decide(world).timers].map((fact) => [fact, world.now] as const))
    return actions(decide({ ...world, now, timers: since }), 'annotatePlan').flatMap(
      ({ state: planState }) => planState.offline ?? [],
    )
  }

  test('do not count, but those of an earlier rollout do', () => {
    const began = (hash: string): PlanState['offline'] => ({ hash, nodes: ['b'] })
    expect(
      heldBy([on('a'), off('b')], {
        policy,
        view: withPlanState(plan, { offline: began(hashOf(plan)) }),
      }),
    ).toEqual([])
    expect(
      heldBy([on('a'), off('b')], {
        policy,
        view: withPlanState(plan, { offline: began('earlier') }),
      }),
    ).toHaveLength(1)
  })

  test('are not forgotten while there is a node to take, however long that lasts', () => {
    const view = withPlanState(plan, { offline: { hash: hashOf(plan), nodes: ['b'] } })
    expect(noted(view, [on('a'), off('b')], 7_200_000)).toEqual([])
  })

  test('are not noted again and again while the next version is unknown', () => {
    const waiting = aPlan('p', { version: '', channel: 'https://c.example' })
    const ended: KnownPlan = {
      ...waiting,
      state: { is: 'Ok', value: { v: 1, adopt: [], offline: { hash: '', nodes: [] } } },
    }
    expect(noted(ended, [off('a')], 7_200_000)).toEqual([])
  })

  test('are not noted for a Plan that disrupts nothing', () => {
    const quiet = aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
    expect(
      noted(withPlanState(quiet, { offline: { hash: 'earlier', nodes: [] } }), [on('a'), off('b')]),
    ).toEqual([])
    expect(
      noted(withPlanState(plan, { offline: { hash: 'earlier', nodes: [] } }), [on('a'), off('b')]),
    ).toEqual([{ hash: hashOf(plan), nodes: ['b'] }])
  })
})
