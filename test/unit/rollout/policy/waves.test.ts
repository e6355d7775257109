import { describe, expect, test } from '@jest/globals'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView, ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aBlocked,
  aFailed,
  actions,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  holdsOn,
  NEW,
  NOW,
  pulledAndTried,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const HASH = hashOf(aPlan('p'))
const NAMES = Array.from({ length: 8 }, (_, index) => `n${index}`)
const labels = { 'plan.upgrade.cattle.io/p': HASH }
const done = (name: string): NodeView => aNode(name, { kubeletVersion: NEW, labels })
const open = (name: string): NodeView => aNode(name)

interface Given {
  readonly waves: readonly object[]
  readonly nodes: readonly NodeView[]
  readonly planState?: PlanState['waves']
  readonly annotations?: Record<string, string>
  readonly concurrency?: number
}

function world({
  waves,
  nodes,
  planState,
  annotations = {},
  concurrency = 20,
}: Given): ClusterState {
  const policy = aPolicy({ waves })
  if (policy.is === 'Failed') throw new Error(policy.error)
  const applying = nodes
    .filter(({ record }) => record?.is === 'Ok' && record.record.work !== undefined)
    .map(({ name }) => name)
  const view = withPlanState(
    aPlan('p', { concurrency }, { annotations, status: { applying } }),
    planState && { waves: planState },
  )
  const { pods, answers } = pulledAndTried([view], nodes)
  return aWorld({ plans: [view], policies: [policy], nodes: [...nodes], pods, answers })
}

const claimed = (given: Given) =>
  actions(decide(world(given)), 'writeStatus').flatMap((action) => action.confirm)
const laidOut = (given: Given) =>
  actions(decide(world(given)), 'annotatePlan').flatMap(
    ({ state: planState }) => planState.waves ?? [],
  )
const canary = { name: 'canary', size: 1 }
const later = '2026-03-02T12:00:00Z'

describe('waves are computed once for each hash', () => {
  test('from the order of the Plan, before any node is claimed', () => {
    const given = { waves: [canary, { name: 'more', size: '50%' }], nodes: NAMES.map(open) }
    expect(claimed(given)).toEqual([])
    const [waves] = laidOut(given)
    expect(waves).toMatchObject({ hash: HASH, of: [{ name: 'canary' }, { name: 'more' }] })
    expect(waves?.of.map(({ members }) => members.length)).toEqual([1, 4])
    // In the order in which the Plan would have taken the nodes.
    const order = claimed({ waves: [], nodes: NAMES.map(open) })
    expect(waves?.of.flatMap(({ members }) => members)).toEqual(order.slice(0, 5))
  })

  test('by label, with each node in the first wave that selects it; 0 and 0% mean one node', () => {
    const nodes = NAMES.map((name, index) =>
      aNode(name, { labels: { zone: index < 3 ? 'a' : 'b' } }),
    )
    const zone = { name: 'zone-a', nodeSelector: { matchLabels: { zone: 'a' } } }
    const [waves] = laidOut({
      waves: [{ ...zone, name: 'first', size: 1 }, zone, { name: 'none', size: '0%' }],
      nodes,
    })
    const [first, rest, one] = waves?.of ?? []
    expect(first?.members).toHaveLength(1)
    expect([...(first?.members ?? []), ...(rest?.members ?? [])].toSorted()).toEqual([
      'n0',
      'n1',
      'n2',
    ])
    expect(one?.members).toHaveLength(1)
  })

  test('and not again when a node joins', () => {
    const planState = { hash: HASH, of: [{ name: 'canary', members: ['n3'] }] }
    expect(laidOut({ waves: [canary], nodes: [...NAMES, 'late'].map(open), planState })).toEqual([])
    // Another hash has another order.
    expect(
      laidOut({
        waves: [canary],
        nodes: NAMES.map(open),
        planState: { ...planState, hash: 'old' },
      }),
    ).toMatchObject([{ hash: HASH }])
  })
})

describe('waves share 256 KiB with the other annotations of the Plan', () => {
  const all = [{ name: 'all', size: '100%', maxUnavailable: '50%' }]
  const named = (count: number, length: number) =>
    Array.from({ length: count }, (_, index) => open(`${index}`.padStart(length, 'n')))
  const holds = (given: Given) => decide(world(given)).reports.get(PLAN)?.blockers ?? []

  test('5,000 names as long as those on EC2 fit', () => {
    const given = {
      waves: all,
      nodes: named(5_000, 'ip-10-100-123-123.eu-west-1.compute.internal'.length),
    }
    expect(holds(given)).toEqual([])
    expect(laidOut(given)[0]?.of[0]?.members).toHaveLength(5_000)
  })

  test('names that take more than 240 KiB block the Plan, unless their nodes are in no wave', () => {
    expect(laidOut({ waves: all, nodes: named(960, 253) })).toHaveLength(1)
    const nodes = named(961, 253)
    expect(laidOut({ waves: all, nodes })).toEqual([])
    expect(holds({ waves: all, nodes })).toMatchObject([
      {
        reason: 'WavesTooLarge',
        message:
          "the waves of RolloutPolicy default are too large: storing 961 node names needs 246016 bytes, but only 245760 are free in the Plan's annotations; remove the last wave or split the Plan",
      },
    ])
    expect(laidOut({ waves: [canary], nodes })).toHaveLength(1)
  })

  test('other annotations count by their bytes', () => {
    const given = (notes: string) => ({
      waves: all,
      nodes: named(959, 253),
      annotations: { notes },
    })
    expect(holds(given('x'.repeat(251)))).toEqual([])
    expect(holds(given('é'.repeat(126)))).toMatchObject([{ reason: 'WavesTooLarge' }])
  })

  test('offline nodes get the room that is left', () => {
    const nodes = named(950, 253).map(
      (node, index): NodeView => (index < 100 ? { ...node, ready: 'Unknown' } : node),
    )
    const before = world({ waves: all, nodes })
    const plans = [withPlanState(aPlan('p'), { offline: undefined })]
    const [written] = actions(decide({ ...before, plans }), 'annotatePlan')
    expect(written?.state.waves?.of[0]?.members).toHaveLength(950)
    expect(written?.state.offline?.nodes).toHaveLength(10)
  })
})

describe('a wave waits for the previous one', () => {
  const planState = {
    hash: HASH,
    of: [
      { name: 'canary', members: ['n0'] },
      { name: 'more', members: ['n1', 'n2'] },
    ],
  }
  const waves = [
    { ...canary, soak: '30m', approval: 'Manual' },
    { name: 'more', size: 2, maxUnavailable: 1 },
  ]
  const rest = NAMES.slice(1).map(open)
  const ended = (doneAt?: string) => ({
    ...planState,
    of: [{ ...planState.of[0], name: 'canary', members: ['n0'], doneAt }, ...planState.of.slice(1)],
  })

  test('until its nodes are done', () => {
    expect(claimed({ waves, nodes: [open('n0'), ...rest], planState })).toEqual(['n0'])
    const report = decide(world({ waves, nodes: [open('n0'), ...rest], planState }))
    expect(holdsOn(report, PLAN, 'n1')).toEqual(['WavePending'])
    expect(report.reports.get(PLAN)?.nodes.get('n5')?.blockers[0]?.message).toBe(
      'waiting for wave "canary" to complete: 1 of 1 nodes remaining, next is n0',
    )
  })

  test('whose end is recorded when it is seen', () => {
    const given = { waves, nodes: [done('n0'), ...rest], planState }
    expect(laidOut(given)).toMatchObject([
      { of: [{ name: 'canary', doneAt: later }, { name: 'more' }] },
    ])
    expect(laidOut(given)[0]?.of[1]?.doneAt).toBeUndefined()
    expect(claimed(given)).toEqual([])
  })

  test('until its soak time is over, when the next pass is scheduled', () => {
    const decision = decide(
      world({ waves, nodes: [done('n0'), ...rest], planState: ended('2026-03-02T11:45:00Z') }),
    )
    expect(decision.reports.get(PLAN)?.nodes.get('n1')?.blockers[0]).toMatchObject({
      reason: 'WaveSoaking',
      retryAt: Date.parse('2026-03-02T12:15:00Z'),
    })
    expect(decision.wakeAt).toBe(NOW.mono + 15 * 60_000)
    const soaked = [
      { ...canary, soak: '30m' },
      { name: 'more', size: 2 },
    ]
    expect(
      claimed({
        waves: soaked,
        nodes: [done('n0'), ...rest],
        planState: ended('2026-03-02T11:30:00Z'),
      }),
    ).toHaveLength(2)
  })

  test.each([-9, 9])("by the API server's clock, if the leader's is off by %d minutes", (off) => {
    const now = { ...NOW, wall: NOW.wall + off * 60_000, skew: -off * 60_000 }
    const given = (doneAt?: string) => ({
      ...world({ waves, nodes: [done('n0'), ...rest], planState: ended(doneAt) }),
      now,
    })
    const soaking = (doneAt: string) =>
      decide(given(doneAt))
        .reports.get(PLAN)
        ?.nodes.get('n1')
        ?.blockers.some(({ reason }) => reason === 'WaveSoaking')
    expect(soaking('2026-03-02T11:31:00Z')).toBe(true)
    expect(soaking('2026-03-02T11:29:00Z')).not.toBe(true)
    const [write] = actions(decide(given()), 'annotatePlan')
    expect(write?.state?.waves?.of[0]?.doneAt).toBe('2026-03-02T12:00:00Z')
  })

  test('once: a wave that has ended is not waited for again when one of its nodes is back', () => {
    const plain = [canary, { name: 'more', size: 2 }]
    expect(
      claimed({
        waves: plain,
        nodes: [open('n0'), ...rest],
        planState: ended('2026-03-02T11:30:00Z'),
      }).toSorted(),
    ).toEqual(['n0', 'n1', 'n2'])
  })

  test('until it is approved for this hash and wave', () => {
    const given = (approve?: string) => ({
      waves,
      nodes: [done('n0'), ...rest],
      planState: ended('2026-03-02T11:00:00Z'),
      ...(approve === undefined ? {} : { annotations: { 'drover.io/approve': approve } }),
    })
    expect(claimed(given())).toEqual([])
    expect(decide(world(given())).reports.get(PLAN)?.nodes.get('n1')?.blockers[0]).toMatchObject({
      reason: 'AwaitingApproval',
      endedBy: 'person',
      message: `wave "canary" is complete and needs approval; set annotation drover.io/approve=${HASH.slice(0, 8)}/canary on the Plan to continue`,
    })
    expect(claimed(given(`00000000/canary`))).toEqual([])
    expect(claimed(given(`${HASH.slice(0, 8)}/other`))).toEqual([])
    // maxUnavailable of the second wave allows one of its two nodes.
    expect(claimed(given(`00000000/canary, ${HASH.slice(0, 8)}/canary`))).toHaveLength(1)
    expect(claimed(given(HASH.slice(0, 8)))).toHaveLength(1)
  })

  test('and nodes without a wave or that joined later come last', () => {
    const both = {
      ...ended('2026-03-02T11:00:00Z'),
      of: [
        ...ended('2026-03-02T11:00:00Z').of.slice(0, 1),
        { name: 'more', members: ['n1', 'n2'], doneAt: '2026-03-02T11:30:00Z' },
      ],
    }
    const annotations = { 'drover.io/approve': HASH.slice(0, 8) }
    const nodes = [done('n0'), done('n1'), done('n2'), ...NAMES.slice(3).map(open), open('late')]
    expect(claimed({ waves, nodes, planState: both, annotations }).toSorted()).toEqual(
      [...NAMES.slice(3), 'late'].toSorted(),
    )
  })

  test('which replaces nodes that are gone, disabled or no longer selected, and does not wait for them', () => {
    const approved = { 'drover.io/approve': HASH.slice(0, 8) }
    expect(
      claimed({
        waves,
        nodes: rest,
        planState: ended('2026-03-02T11:00:00Z'),
        annotations: approved,
      }),
    ).toHaveLength(1)
    const disabled = aNode('n0', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })
    const [changed] = laidOut({ waves, nodes: [disabled, ...rest], planState })
    expect(changed?.of[0]).toEqual({ name: 'canary', members: [expect.stringMatching(/^n[1-7]$/)] })
    expect(
      laidOut({
        waves: [{ name: 'canary', nodeSelector: {} }],
        nodes: [disabled, ...rest],
        planState,
      }),
    ).toMatchObject([{ of: [{ members: ['n0'], doneAt: later }, {}] }])
  })
})

describe('a member that has not been Ready for', () => {
  const off = (name: string): NodeView => aNode(name, { ready: 'Unknown' })
  const planState = (...of: string[][]) => ({
    hash: HASH,
    of: of.map((members, index) => ({ name: `w${index}`, members })),
  })
  /** The waves in the Plan's state if they change after so many minutes without a change of the nodes. */
  const after = (minutes: number, given: Given) => {
    const before = world(given)
    const since = new Map([...decide(before).timers].map((fact) => [fact, NOW] as const))
    const now = { wall: NOW.wall + minutes * 60_000, mono: NOW.mono + minutes * 60_000 }
    return actions(decide({ ...before, timers: since, now }), 'annotatePlan')[0]?.state.waves?.of
  }
  const sized = [
    { name: 'w0', size: 1 },
    { name: 'w1', size: 1 },
  ]

  test('ten minutes changes places with a Ready node, also of a later wave', () => {
    const given = {
      waves: sized,
      nodes: [off('n0'), open('n1')],
      planState: planState(['n0'], ['n1']),
    }
    expect(after(9, given)).toBeUndefined()
    expect(after(10, given)).toEqual([
      { name: 'w0', members: ['n1'] },
      { name: 'w1', members: ['n0'] },
    ])
  })

  test('ten minutes is replaced only by a node that is to be upgraded, and belongs neither to this wave nor to an earlier one', () => {
    const blocked = { [PLAN]: aBlocked(aPlan('p'), { how: 'Quarantine' }) }
    const nodes = [
      done('n0'),
      off('n1'),
      open('n2'),
      done('n3'),
      aNode('n4', { record: aRecord('n4', { blocked }) }),
    ]
    const ended = { name: 'w0', members: ['n0', 'n9'], doneAt: later }
    const given = {
      waves: [sized[0], { name: 'w1', size: 2 }] as object[],
      planState: { hash: HASH, of: [ended, { name: 'w1', members: ['n1', 'n2'] }] },
    }
    expect(after(10, { ...given, nodes: [...nodes, open('n9')] })).toBeUndefined()
    expect(after(10, { ...given, nodes: [...nodes, open('n5')] })?.[1]?.members).toEqual([
      'n5',
      'n2',
    ])
  })

  test('is not a reason to replace a quarantined node, which goes first after drover.io/retry because it is still cordoned', () => {
    const view = aPlan('p')
    const quarantined = aNode('n0', {
      unschedulable: true,
      record: aRecord('n0', { blocked: { [PLAN]: aBlocked(view, { how: 'Quarantine' }) } }),
    })
    const given = {
      waves: sized,
      nodes: [quarantined, open('n1'), open('n2')],
      planState: planState(['n0'], ['n1']),
    }
    expect(after(10, given)?.map(({ members }) => members)).toEqual([['n0'], ['n1']])
  })

  test('an hour is no longer waited for, but each wave ends only after the one before it', () => {
    const waves = ['a', 'b', 'c'].map((zone, index) => ({
      name: `w${index}`,
      nodeSelector: { matchLabels: { zone } },
    }))
    const ends = (minutes: number, ...nodes: NodeView[]) =>
      after(minutes, { waves, nodes, planState: planState(['n0'], ['n1'], ['n2']) })?.map(
        ({ doneAt }) => doneAt !== undefined,
      )
    expect(ends(59, off('n0'), open('n1'), off('n2'))).toBeUndefined()
    expect(ends(60, off('n0'), open('n1'), off('n2'))).toEqual([true, false, false])
  })

  test('an hour is waited for when no other is Ready: that is an outage, after which the waves go on in their order', () => {
    const given = {
      waves: sized,
      nodes: [off('n0'), off('n1'), off('n2')],
      planState: planState(['n0'], ['n1']),
    }
    expect(after(600, given)).toBeUndefined()
  })

  test('ten minutes keeps its place when the Plan has taken it', () => {
    const taken = aNode('n0', {
      ready: 'Unknown',
      record: aRecord('n0', { work: aWork(aPlan('p')) }),
    })
    expect(
      after(10, { waves: sized, nodes: [taken, open('n1')], planState: planState(['n0'], ['n1']) }),
    ).toBeUndefined()
  })
})

describe('a node that was taken while the policy had no waves', () => {
  const waves = [canary, { name: 'more', size: 2, soak: '30m' }]
  const members = (doneAt?: string) => ({
    hash: HASH,
    of: [
      { name: 'canary', members: ['n0'], ...(doneAt === undefined ? {} : { doneAt }) },
      { name: 'more', members: ['n1', 'n2'] },
    ],
  })
  const taken = (name: string): NodeView =>
    aNode(name, {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord(name, {
        work: aWork(aPlan('p')),
        cordon: { at: '2026-03-02T11:59:00Z', plan: PLAN },
      }),
    })
  const backedOut = (given: Given, applying: string) => {
    const [view] = world(given).plans
    if (view?.plan === undefined) throw new Error('no Plan')
    const plan = { ...view.plan, status: { ...view.plan.status, applying: [applying] } }
    const decision = decide({ ...world(given), plans: [{ ...view, plan }] })
    return actions(decision, 'event').flatMap(({ reason, message }) =>
      reason === 'BackedOut' ? [message] : [],
    )
  }

  test.each([['n1'], ['n5']])(
    '%s is released if an earlier wave is not done, because the two would wait for each other',
    (name) => {
      const given = { waves, nodes: [open('n0'), taken(name)], planState: members() }
      expect(backedOut(given, name)).toEqual([
        expect.stringContaining(
          'node released before its upgrade started: waiting for wave "canary" to complete: 1 of 1 nodes remaining, next is n0',
        ),
      ])
    },
  )

  test('is kept if every earlier wave is done or empty, and while waves are being computed', () => {
    expect(
      backedOut({ waves, nodes: [taken('n0'), open('n1')], planState: members() }, 'n0'),
    ).toEqual([])
    expect(
      backedOut({ waves, nodes: [done('n0'), taken('n1')], planState: members() }, 'n1'),
    ).toEqual([])
    expect(
      backedOut(
        { waves, nodes: [done('n0'), taken('n1')], planState: members('2026-03-02T11:00:00Z') },
        'n1',
      ),
    ).toEqual([])
    expect(backedOut({ waves, nodes: [taken('n1')], planState: members() }, 'n1')).toEqual([])
    expect(backedOut({ waves, nodes: [open('n0'), taken('n1')] }, 'n1')).toEqual([])
    expect(
      backedOut({ waves: [], nodes: [open('n0'), taken('n1')], planState: members() }, 'n1'),
    ).toEqual([])
  })
})

describe('a node that failed while the policy had no waves, or for an older hash', () => {
  const planState = {
    hash: HASH,
    of: [
      { name: 'canary', members: ['n0'] },
      { name: 'more', members: ['n1'] },
    ],
  }
  const retried = (retry: string, past: object = {}) => {
    const base = world({
      waves: [canary, { name: 'more', size: 1 }],
      nodes: [open('n0'), aFailed(aPlan('p'), 'n1', past)],
      planState,
    })
    const [view] = base.plans
    if (view?.plan === undefined) throw new Error('no Plan')
    const { metadata, status } = view.plan
    const annotations = { ...metadata.annotations, 'drover.io/retry': retry }
    const plan = {
      ...view.plan,
      metadata: { ...metadata, annotations },
      status: { ...status, applying: ['n1'] },
    }
    return actions(decide({ ...base, plans: [{ ...view, plan }] }), 'writeStatus').flatMap(
      (action) => action.confirm,
    )
  }

  test('is tried again although an earlier wave is not done, because that wave may wait for it', () => {
    expect([retried('1'), retried('')]).toEqual([['n1'], []])
    expect(retried('', { hash: 'older' })).toEqual(['n1', 'n0'])
  })
})

describe('a node that SUC left cordoned and without a Job', () => {
  const slotsOf = (name: string, other: NodeView) => {
    const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN, adopted: 'suc' }
    const left = aNode(name, {
      unschedulable: true,
      cordonOwner: 'suc',
      record: aRecord(name, { cordon }),
    })
    const planState = {
      hash: HASH,
      of: [
        { name: 'canary', members: ['n0'] },
        { name: 'more', members: ['n1'] },
      ],
    }
    const base = world({
      waves: [canary, { name: 'more', size: 1 }],
      nodes: [left, other],
      planState,
    })
    const [view] = base.plans
    if (view?.plan === undefined) throw new Error('no Plan')
    const plan = { ...view.plan, status: { ...view.plan.status, applying: [name] } }
    return actions(decide({ ...base, plans: [{ ...view, plan }] }), 'writeStatus')[0]?.status
      .applying
  }

  test('keeps its slot in the current wave', () => {
    expect(slotsOf('n0', open('n1'))).toEqual(['n0'])
  })

  test('loses its slot if an earlier wave is not done, because the two would wait for each other', () => {
    expect(slotsOf('n1', open('n0'))).toEqual(['n0'])
  })
})
