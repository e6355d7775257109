/** The drain of node `a` under `workloads: Protect`. */
import { describe, expect, test } from '@jest/globals'
import type { PodDisruptionBudget } from '../../../../../src/kube/objects/types.ts'
import type {
  PresentWorkload,
  WorkloadView,
} from '../../../../../src/rollout/reconcile/workload.ts'
import { requireRoomForPods } from '../../../../../src/rollout/stages/drain/room.ts'
import { requireDrained } from '../../../../../src/rollout/stages/draining.ts'
import {
  aBudget,
  actions,
  aNode,
  answers,
  aPlan,
  aRecord,
  NOW,
} from '../../../../support/rollout/build.ts'
import {
  askGuard,
  claimed,
  justRead,
  PROTECT,
  runStage,
  type Setup,
  TIME,
} from '../../one-reconcile.ts'
import {
  aReplica,
  asListed,
  aWorkload,
  beingDrained,
  DB,
  FAILING,
  podReads,
  STARTING,
  UNSCHEDULABLE,
  WEB,
  workloadReads,
} from '../../workloads/build.ts'

interface Given extends Setup {
  readonly web: PresentWorkload
  readonly db?: PresentWorkload
  readonly budgets?: readonly PodDisruptionBudget[]
}

const [a, b, c] = [aReplica('a1'), aReplica('b1'), aReplica('c1')]
const RECREATE = { surgeObstacle: 'its strategy is Recreate' }
const ENDS = {
  evicts: [],
  events: ['DrainIncomplete'],
  written: { work: { drainEnded: { suspects: [] } } },
}
const plan = aPlan('p', { drain: {} })

function drain({ web, db = aWorkload([]), budgets, ...setup }: Given) {
  const own = Object.entries({ web, db }).flatMap(([app, { pods }]) =>
    pods.filter(({ node }) => node === 'a').map((pod) => asListed(pod, app)),
  )
  const { decision, report, ...rest } = runStage(requireDrained, {
    plan,
    policy: PROTECT,
    nodes: [beingDrained('a', { [WEB]: web.desired, [DB]: db.desired }), aNode('b'), aNode('c')],
    ...setup,
    answers: new Map([
      ...workloadReads({ [WEB]: web, [DB]: db }),
      ...podReads('a', own, budgets),
      ...(setup.answers ?? []),
    ]),
  })
  const evicts = actions(decision, 'evict').map(({ pod }) => pod.name)
  const rereadsBudgets = decision.questions.some(
    ({ kind, maxAgeMs }) => kind === 'budgets' && maxAgeMs === 0,
  )
  return { ...rest, evicts, rereadsBudgets, timers: decision.timers, blocker: report?.blockers[0] }
}

describe('before the first eviction', () => {
  const web = aWorkload([a, b])

  test('the workload is read after the cordon', () => {
    expect(drain({ web }).evicts).toEqual(['a1'])
    expect(drain({ web, answers: workloadReads({ [WEB]: web }, 1) })).toMatchObject({
      does: [],
      waitsFor: 'WaitingForWorkload',
    })
  })

  test('the pods that work are counted in the node record', () => {
    const crashing = aReplica('b3', { condition: { is: 'Ready', since: 0, recentCrashes: 2 } })
    const { evicts, written } = drain({
      web: aWorkload([a, b, aReplica('b2', STARTING), crashing, c]),
      nodes: [aNode('a', claimed('a')), aNode('b'), aNode('c', { ready: 'Unknown' })],
    })
    expect(evicts).toEqual([])
    expect(written?.work?.moved?.ready).toEqual({ [WEB]: 2 })
  })

  test.each<[WorkloadView, string[]]>([
    [{ is: 'Gone' }, []],
    [{ is: 'Forbidden', why: 'no role' }, ['WorkloadNotProtected']],
  ])('a workload that is %j holds no pod, with the warnings %j', (view, events) => {
    expect(drain({ web, answers: workloadReads({ [WEB]: view }) })).toMatchObject({
      evicts: ['a1'],
      events,
    })
  })
})

describe('the pace', () => {
  const web = aWorkload([a, aReplica('a2'), b, c])
  const budgets = [aBudget('web', 2)]

  test('is a quarter of the pods, unless a budget sets it', () => {
    expect(drain({ web }).evicts).toEqual(['a1'])
    expect(drain({ web, budgets }).evicts).toEqual(['a1', 'a2'])
  })

  test('keeps one pod Ready without a warning, even if all are on the node', () => {
    expect(drain({ web: aWorkload([a, aReplica('a2')]) })).toMatchObject({
      evicts: ['a1'],
      events: [],
    })
  })

  test('counts on no pod of a node whose drain is still being recorded', () => {
    const nodes = [aNode('a', claimed('a')), aNode('b'), aNode('c')]
    expect(drain({ web, nodes }).timers).toContain('recordingMoves a')
    expect(drain({ web, timers: new Map([['recordingMoves b', NOW]]) }).evicts).toEqual([])
  })

  test('measures how long a drain is blocked only while a budget is exhausted', () => {
    expect(drain({ web, budgets: [aBudget('web')] }).timers).toContain('evictionsBlocked uid-a')
    expect(drain({ web, budgets }).timers).not.toContain('evictionsBlocked uid-a')
  })

  test('is not left to a budget that the Plan bypasses', () => {
    const deleting = aPlan('p', { drain: { disableEviction: true } })
    expect(drain({ web, budgets, plan: deleting }).does).toEqual(['deletePod'])
  })

  test.each([
    ['earlier', -1, []],
    ['later', 1, ['a1']],
  ])('lets the first drain go first: another began %s', (_when, offsetMs, evicts) => {
    const nodes = [
      beingDrained('a', { [WEB]: 2 }),
      beingDrained('b', { [WEB]: 2 }, NOW.wall + offsetMs),
    ]
    expect(drain({ web: aWorkload([a, b]), nodes }).evicts).toEqual(evicts)
  })

  test.each([
    [[], ['a2']],
    [['data'], []],
  ])(
    'while another workload moves, a pod with the claims %j gives the evictions %j',
    (claims, evicts) => {
      const db = aWorkload([aReplica('a2', { claims }), c])
      expect(drain({ web: aWorkload([a, aReplica('b1', STARTING)]), db }).evicts).toEqual(evicts)
    },
  )
})

describe('the only pod of a workload', () => {
  test('is listed in the node record, and then detached', () => {
    const web = aWorkload([a])
    const { written, evicts } = drain({ web })
    expect(written?.detached).toEqual([WEB])
    expect(evicts).toEqual([])
    expect(drain({ web, nodes: [aNode('a', { record: aRecord('a', written!) })] }).does).toEqual([
      'detachPod',
    ])
  })

  test('is left alone while the budgets cannot be read', () => {
    const unread = answers('budgets', [['all', { at: NOW.mono, is: 'Failed', error: 'timeout' }]])
    expect(drain({ web: aWorkload([a]), answers: unread })).toMatchObject({
      does: [],
      waitsFor: 'WaitingForWorkload',
    })
  })

  test.each([
    ['is created for two minutes', undefined, 120_000],
    ['is admitted', 'exceeded quota', 0],
  ])('ends the drain of a patch if no replacement %s', (_what, replicaFailure, lastedMs) => {
    const pods = [{ ...a, isDetached: true }]
    expect(drain({ web: aWorkload(pods), lastedMs: 119_999 }).does).toEqual([])
    expect(drain({ web: aWorkload(pods, { replicaFailure }), lastedMs })).toMatchObject(ENDS)
  })

  test('is evicted with one warning if it must not run twice', () => {
    const web = aWorkload([a], RECREATE)
    expect(drain({ web })).toMatchObject({ evicts: ['a1'], events: ['WorkloadInterrupted'] })
    expect(drain({ web, lastedMs: 1 }).events).toEqual([])
  })

  test('waits for a new pod only if that is on another node', () => {
    const updating = aWorkload([a, aReplica('b1', STARTING)], { ...RECREATE, desired: 1 })
    expect(drain({ web: updating }).evicts).toEqual([])
    expect(drain({ web: aWorkload([{ ...a, createdAt: NOW.wall }], RECREATE) }).evicts).toEqual([
      'a1',
    ])
  })

  test.each([
    ['is Ready', {}, 'cluster', /now$/],
    ['has no place', UNSCHEDULABLE, 'person', /, and pod b1 cannot be scheduled/],
  ])(
    'is detached and blocked by a budget, and its replacement %s',
    (_state, replacement, endedBy, message) => {
      const web = aWorkload([{ ...a, isDetached: true }, aReplica('b1', replacement)], {
        desired: 1,
      })
      expect(drain({ web, budgets: [aBudget('web')], lastedMs: 60_000 }).blocker).toMatchObject({
        reason: 'DrainBlocked',
        endedBy,
        message: expect.stringMatching(message),
      })
    },
  )
})

describe('the last Ready pod, whose replacement', () => {
  const starting = aWorkload([a, aReplica('b1', STARTING)])
  const unplaced = aWorkload([a, aReplica('b1', UNSCHEDULABLE)])

  test('is starting, stays', () => {
    expect(drain({ web: starting, lastedMs: 120_000 })).toMatchObject({
      evicts: [],
      waitsFor: 'WaitingForWorkload',
    })
  })

  test('is starting, stays on a node whose upgrade proceeds after the timeout', () => {
    const policy = { ...PROTECT, drain: { timeout: '1m', onTimeout: 'Proceed' } }
    expect(drain({ web: starting, policy, lastedMs: 60_000 })).toMatchObject({
      evicts: [],
      waitsFor: undefined,
    })
  })

  test('has no place, goes unless an earlier node may bring one back', () => {
    const nodes = [beingDrained('a', { [WEB]: 2 }), beingDrained('b', { [WEB]: 2 }, NOW.wall - 1)]
    expect(drain({ web: unplaced, lastedMs: 10_000 }).evicts).toEqual(['a1'])
    expect(drain({ web: unplaced, lastedMs: 10_000, nodes }).evicts).toEqual([])
  })

  const claims = ['data']
  const creating = aReplica('b1', { ...STARTING, condition: { is: 'Creating' }, claims })

  test('needs its volume, goes after two minutes', () => {
    const web = aWorkload([{ ...a, claims }, creating])
    expect(drain({ web, lastedMs: 119_999 }).evicts).toEqual([])
    expect(drain({ web, lastedMs: 120_000 }).evicts).toEqual(['a1'])
  })

  test.each([
    ["an operator's pod", {}, 120_000],
    ['a pod from before the drain', { createdAt: 0 }, 600_000],
    ['another pod of its own', { owner: WEB }, 600_000],
    ['a pod of a Deployment that has another', { owner: DB }, 600_000],
    ['a pod that no drain has displaced', { owner: 'Pod/default/other' }, 600_000],
  ])('is starting while %s is Pending, ends the drain in time', (_pod, pending, lastedMs) => {
    const given = { web: starting, db: aWorkload([c]), ...besidePendingPod(pending) }
    expect(drain({ ...given, lastedMs: lastedMs - 1 }).does).toEqual([])
    expect(drain({ ...given, lastedMs })).toMatchObject(ENDS)
  })
})

describe('the end of a wait', () => {
  const web = aWorkload([a, aReplica('b1', STARTING)])

  test('does not end the drain before a minor version', () => {
    const minor = aPlan('p', { drain: {}, version: 'v1.34.1+rke2r1' })
    expect(drain({ web, plan: minor, lastedMs: 600_000 }).does).toEqual([])
  })

  test('comes at once when the policy turns to patches in place', () => {
    const policy = { ...PROTECT, drain: { patches: 'InPlace' } }
    expect(drain({ web, policy })).toMatchObject({ does: [], waitsFor: undefined })
  })

  test('is not early for a replacement that is Ready and settling', () => {
    const condition = { is: 'Ready', since: NOW.wall, recentCrashes: 0 } as const
    const settling = aWorkload([a, aReplica('b1', { condition })], { minReadyMs: 300_000 })
    expect(drain({ web: settling, ...besidePendingPod({}), lastedMs: 120_000 }).does).toEqual([])
  })

  test('is not delayed by a pod that would be interrupted last', () => {
    const refused = aWorkload([{ ...a, isDetached: true }], { replicaFailure: 'exceeded quota' })
    expect(drain({ web: refused, db: aWorkload([aReplica('a2')], RECREATE) })).toMatchObject(ENDS)
  })

  test.each([
    ['fails', FAILING, ['DrainIncomplete']],
    ['has been starting for long', { ...STARTING, createdAt: 0 }, ['DrainIncomplete']],
    ['has just started', STARTING, []],
  ])("may come at once if a StatefulSet's earlier pod %s", (_what, state, events) => {
    const ordered = aWorkload([aReplica('b-0', state), aReplica('a-1')], { isOrdered: true })
    const nodes = [beingDrained('a', { [WEB]: 1 }), aNode('b')]
    expect(drain({ web: ordered, nodes }).events).toEqual(events)
  })
})

function besidePendingPod(more: object): Setup {
  const owner = 'Database/default/main'
  const pod = { namespace: 'default', name: 'x', createdAt: NOW.wall, owner, ...more }
  const moved = { at: NOW.wall, ready: { [WEB]: 2, [DB]: 1 }, unprotected: [owner] }
  const record = claimed('a', { moved }, { cordon: { plan: plan.key, at: TIME } })
  const node = aNode('a', { unschedulable: true, cordonOwner: 'drover', ...record })
  return {
    nodes: [node, aNode('b'), aNode('c')],
    answers: answers('unschedulablePods', [['', justRead([pod])]]),
  }
}

describe('a node waits for a place for its pods', () => {
  const nodes = [aNode('a'), aNode('b', claimed('b'))]

  test.each<[boolean, string, Setup]>([
    [true, 'the only other node is claimed', {}],
    [false, 'a third node is free', { nodes: [...nodes, aNode('c')] }],
    [false, 'the Plan does not drain', { plan: aPlan('p') }],
    [false, 'workloads are only reported', { policy: {} }],
  ])('%s if %s', (waits, _when, setup) => {
    const found = askGuard(requireRoomForPods, { plan, policy: PROTECT, nodes, ...setup })
    expect(found?.reason).toBe(waits ? 'ConcurrencyReached' : undefined)
  })
})

describe.each([
  ['a last pod', aWorkload([a])],
  ['one of several pods', aWorkload([a, b])],
])('the eviction of %s that a budget blocks', (_, web) => {
  const askFirst = { ...aBudget('web'), spec: { ...aBudget('web').spec, minAvailable: '100%' } }
  const budgetsRead = (ageMs: number) => answers('budgets', [['all', justRead([askFirst], ageMs)]])
  const refusal = { at: NOW.mono - 62_000, sent: false, message: 'no' }

  test.each([
    ['waits for budgets that were read since it became due', 1, [], true],
    ['is sent once such a read still shows the budget', 0, ['a1'], false],
  ])('%s', (_, ageMs, evicts, rereadsBudgets) => {
    const { timers: running } = drain({ web })
    const begun = { wall: NOW.wall - 30_000, mono: NOW.mono - 30_000 }
    const timers = new Map([...running].map((key) => [key, begun]))
    expect(drain({ web, timers, answers: budgetsRead(ageMs) })).toMatchObject({
      evicts,
      rereadsBudgets,
      blocker: { reason: 'DrainBlocked' },
    })
  })

  test.each([
    ['waits for budgets that were read since its retry became due', 2001, []],
    ['is retried once such a read still shows the budget', 2000, ['a1']],
  ])('%s', (_, ageMs, evicts) => {
    const observed = { evictions: new Map([[a.uid, refusal]]) }
    const given = { web, observed, answers: budgetsRead(ageMs), lastedMs: 2000 }
    expect(drain(given).evicts).toEqual(evicts)
  })

  test('waits for no read under Report', () => {
    const policy = { workloads: 'Report' }
    expect(drain({ web, policy, answers: budgetsRead(1) }).evicts).toEqual(['a1'])
  })
})

describe.each([
  ['blocks', 0],
  ['allows', 1],
])('an eviction that its budget %s', (_, allowed) => {
  const web = aWorkload([a, b])
  const read = (ageMs: number, tookMs: number) =>
    answers('budgets', [['all', { ...justRead([aBudget('web', allowed)], ageMs), tookMs }]])

  test.each([
    ['follows a read that is two seconds old', 2000, 0, ['a1']],
    ['does not follow an older one, as after an outage', 2001, 0, []],
    ['follows a slow read until the next is late', 10_000, 4000, ['a1']],
    ['does not follow a slow read after that', 10_001, 4000, []],
  ])('%s', (_, ageMs, tookMs, evicts) => {
    expect(drain({ web, answers: read(ageMs, tookMs), lastedMs: 11_000 })).toMatchObject({
      evicts,
      rereadsBudgets: evicts.length === 0,
    })
  })
})

test.each([
  ['has no budget', aBudget('other', 1), {}],
  ['is deleted, not evicted', aBudget('web', 1), { disableEviction: true }],
])('a pod that %s does not wait for a late read', (_, budget, options) => {
  const read = answers('budgets', [['all', justRead([budget], 5000)]])
  const given = { web: aWorkload([a, b]), plan: aPlan('p', { drain: options }), answers: read }
  expect(drain(given).rereadsBudgets).toBe(false)
})

test('an eviction that its budget allows waits for no read', () => {
  const read = answers('budgets', [['all', justRead([aBudget('web', 1)], 1)]])
  expect(drain({ web: aWorkload([a, b]), answers: read }).evicts).toEqual(['a1'])
})

test.each([
  [2, ['a1']],
  [1, []],
  ['50%', []],
])(
  'a last pod with minAvailable: %s, and a status that still requires 2',
  (minAvailable, evicts) => {
    const { metadata, spec, status } = aBudget('web')
    const budget = {
      metadata: { ...metadata, generation: 2 },
      spec: { ...spec, minAvailable },
      status: { ...status!, desiredHealthy: 2, expectedPods: 1 },
    }
    expect(drain({ web: aWorkload([a]), budgets: [budget] }).evicts).toEqual(evicts)
  },
)
