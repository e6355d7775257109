/** How `coordinate.kured` of a RolloutPolicy affects the decision. */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import type { KuredView } from '../../../../src/rollout/reconcile/questions.ts'
import type {
  Fresh,
  NodeView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  answers,
  actions,
  aFailed,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  holdsOn,
  type KnownPlan,
  NOW,
  pulledAndTried,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const US = 'drover/system-upgrade/system-upgrade-controller'
const HOUR_NS = 3_600_000_000_000

const plan = (spec: Parameters<typeof aPlan>[1] = {}, more: Parameters<typeof aPlan>[2] = {}) =>
  withPlanState(aPlan('p', spec, more))

const minutesAgo = (minutes: number) => new Date(NOW.wall - minutes * 60_000).toISOString()
const entry = (nodeID: string, minutes = 1, TTL = 0) => ({
  nodeID,
  metadata: { unschedulable: false },
  created: minutesAgo(minutes),
  TTL,
})
const locked = (value: unknown, owners = 1): Fresh<KuredView | null> => ({
  at: NOW.mono,
  is: 'Ok',
  value: {
    uid: 'uid-kured',
    resourceVersion: '7',
    lock:
      value === undefined ? undefined : typeof value === 'string' ? value : JSON.stringify(value),
    owners,
  },
})

interface Scene {
  readonly view?: KnownPlan
  readonly nodes?: readonly NodeView[]
  readonly spec?: object
  readonly more?: Parameters<typeof aWorld>[0]
}

/** Only kured can prevent the claim of node `a`. */
function world(lock: Fresh<KuredView | null> | undefined, scene: Scene = {}): ClusterState {
  const view = scene.view ?? plan()
  const nodes = scene.nodes ?? [aNode('a')]
  const { pods, answers: dryRuns } = pulledAndTried([view], nodes)
  return aWorld({
    plans: [view],
    policies: [aPolicy(scene.spec ?? { coordinate: { kured: true } })],
    nodes: [...nodes],
    pods,
    ...scene.more,
    answers: new Map([...dryRuns, ...answers('kured', lock === undefined ? [] : [['lock', lock]])]),
  })
}

const claimed = (decision: Decision) =>
  actions(decision, 'writeStatus').flatMap((action) => action.confirm)
const writes = (decision: Decision) => actions(decision, 'lockKured')
const taken = (decision: Decision) =>
  writes(decision).map(({ value }) => (value === null ? null : (JSON.parse(value) as object)))
const asks = (decision: Decision) =>
  decision.questions.flatMap(({ kind, maxAgeMs }) => (kind === 'kured' ? [maxAgeMs] : []))
const message = (decision: Decision) => decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]

/** Node `a` has been taken and not started. */
const inFlight = (): Scene => {
  const view = plan({}, { status: { applying: ['a'] } })
  const record = aRecord('a', {
    work: aWork(view),
    cordon: { at: '2026-03-02T11:59:00Z', plan: view.key },
  })
  return { view, nodes: [aNode('a', { unschedulable: true, cordonOwner: 'drover', record })] }
}

describe('coordinate.kured', () => {
  test('false, the default: the lock is neither read nor respected', () => {
    for (const spec of [{}, { coordinate: { kured: false } }]) {
      const decision = decide(world(locked(entry('node-9')), { spec }))
      expect([claimed(decision), asks(decision), writes(decision)]).toEqual([['a'], [], []])
    }
  })

  test('while kured holds its lock for a node, no node is taken and that node is named', () => {
    const decision = decide(world(locked(entry('node-9'))))
    expect([claimed(decision), holdsOn(decision, PLAN, 'a'), writes(decision)]).toEqual([
      [],
      ['KuredLocked'],
      [],
    ])
    expect(message(decision)).toMatchObject({
      message: 'waiting for kured to reboot node node-9 and release the reboot lock',
      blockedBy: 'DaemonSet/kube-system/kured',
    })
  })

  test('with several locks, one that kured holds is enough to wait', () => {
    const several = { maxOwners: 3, locks: [entry('node-8', 90, HOUR_NS), entry('node-9')] }
    expect(message(decide(world(locked(several, 3))))?.message).toContain('node-9')
    expect(taken(decide(world(locked({ maxOwners: 3, locks: [] }, 3))))).toHaveLength(1)
    expect(taken(decide(world(locked({ maxOwners: 3, locks: null }, 3))))).toHaveLength(1)
  })

  test('a lock without a TTL does not expire, one with a TTL does', () => {
    expect(claimed(decide(world(locked(entry('node-9', 100_000)))))).toEqual([])
    expect(taken(decide(world(locked(entry('node-9', 59, HOUR_NS)))))).toEqual([])
    expect(taken(decide(world(locked(entry('node-9', 60, HOUR_NS)))))).toHaveLength(1)
  })

  test("a free lock is taken before the claim, with Drover's own name and a TTL", () => {
    const decision = decide(world(locked(undefined)))
    expect([claimed(decision), holdsOn(decision, PLAN, 'a')]).toEqual([[], ['KuredLocked']])
    expect(writes(decision)).toMatchObject([{ uid: 'uid-kured', resourceVersion: '7' }])
    expect(taken(decision)).toEqual([
      {
        nodeID: US,
        metadata: { unschedulable: false },
        created: '2026-03-02T12:00:00.000Z',
        TTL: HOUR_NS,
      },
    ])
    expect(claimed(decide(world(locked(entry(US, 1, HOUR_NS)))))).toEqual(['a'])
  })

  test('with several locks, Drover takes all of them', () => {
    const [value] = taken(decide(world(locked(undefined, 2))))
    expect(value).toMatchObject({
      nodeID: US,
      maxOwners: 2,
      locks: [{ nodeID: `${US}/1` }, { nodeID: `${US}/2` }],
    })
    expect(claimed(decide(world(locked(value, 2))))).toEqual(['a'])
  })

  test('a lock of another Drover is respected', () => {
    expect(
      message(decide(world(locked(entry('drover/other/system-upgrade-controller')))))?.message,
    ).toContain('drover/other')
  })

  test('the lock is not taken for a node that is held, or without a free slot', () => {
    const held = decide(world(locked(undefined), { nodes: [aNode('a', { hold: 'me' })] }))
    expect([holdsOn(held, PLAN, 'a'), writes(held)]).toEqual([['NodeHeld'], []])
    const full = inFlight()
    const two = decide(
      world(locked(entry(US, 1, HOUR_NS)), { ...full, nodes: [...(full.nodes ?? []), aNode('b')] }),
    )
    expect([holdsOn(two, PLAN, 'b'), writes(two)]).toEqual([['ConcurrencyReached'], []])
  })

  test('an unreadable lock holds the node: not read yet, no answer, refused, no DaemonSet, invalid JSON', () => {
    const error = (refused: boolean) =>
      ({ at: NOW.mono, is: 'Failed', error: 'no', refused }) as const
    const found = [
      undefined,
      error(false),
      error(true),
      { at: NOW.mono, is: 'Ok', value: null } as const,
      locked('{'),
      locked('7'),
      locked({ locks: 'x' }),
    ].map((lock) => {
      const decision = decide(world(lock))
      return [
        claimed(decision).length + writes(decision).length,
        holdsOn(decision, PLAN, 'a')[0],
        message(decision)?.endedBy,
      ]
    })
    expect(found).toEqual([
      [0, 'KuredLocked', 'cluster'],
      [0, 'KuredLocked', 'cluster'],
      [0, 'Refused', 'person'],
      [0, 'KuredLocked', 'person'],
      [0, 'KuredLocked', 'person'],
      [0, 'KuredLocked', 'person'],
      [0, 'KuredLocked', 'person'],
    ])
  })

  test('a taken node is started only with the lock: a lost one is taken again, and one held by kured is waited for', () => {
    const starts = (decision: Decision) => actions(decision, 'createJob').length
    const ours = decide(world(locked(entry(US, 1, HOUR_NS)), inFlight()))
    expect([starts(ours), writes(ours)]).toEqual([1, []])
    const lost = decide(world(locked(undefined), inFlight()))
    expect([starts(lost), taken(lost).length, holdsOn(lost, PLAN, 'a')]).toEqual([
      0,
      1,
      ['KuredLocked'],
    ])
    const other = decide(world(locked(entry('node-9')), inFlight()))
    expect([starts(other), writes(other)]).toEqual([0, []])
  })

  test('the lock is renewed while nodes are in progress', () => {
    expect(taken(decide(world(locked(entry(US, 19, HOUR_NS)), inFlight())))).toEqual([])
    expect(taken(decide(world(locked(entry(US, 20, HOUR_NS)), inFlight())))).toMatchObject([
      { created: '2026-03-02T12:00:00.000Z' },
    ])
    expect(asks(decide(world(locked(entry(US, 1, HOUR_NS)), inFlight())))).toEqual([10_000])
  })

  test('the lock is released when no node is in progress, also after a failure', () => {
    const done = aPlan('p')
    const finished = aNode('a', { labels: { [`plan.upgrade.cattle.io/p`]: hashOf(done) } })
    expect(taken(decide(world(locked(entry(US, 1, HOUR_NS)), { nodes: [finished] })))).toEqual([
      null,
    ])
    // A claim of another leader whose record is not visible yet.
    const claim = plan({}, { status: { applying: ['a'] } })
    expect(writes(decide(world(locked(entry(US, 1, HOUR_NS)), { view: claim })))).toEqual([])
    const view = plan({}, { status: { applying: ['a'] } })
    const failed = aFailed(view, 'a')
    expect(taken(decide(world(locked(entry(US, 1, HOUR_NS)), { view, nodes: [failed] })))).toEqual([
      null,
    ])
    // The node is claimed again in this pass.
    const asked = plan({}, { status: { applying: ['a'] }, annotations: { 'drover.io/retry': '1' } })
    const again = decide(world(locked(entry(US, 1, HOUR_NS)), { view: asked, nodes: [failed] }))
    expect([claimed(again), writes(again)]).toEqual([['a'], []])
    // A node of a Plan that was deleted is still being upgraded.
    const started = { startedAt: '2026-03-02T11:59:30Z', jobUID: 'x' }
    const orphan = aNode('b', {
      record: aRecord('b', { work: aWork({ ...done, key: 'system-upgrade/gone' }, started) }),
    })
    expect(
      writes(decide(world(locked(entry(US, 1, HOUR_NS)), { nodes: [finished, orphan] }))),
    ).toEqual([])
    // The Plan was made again meanwhile, and has neither a slot nor a Job for the node.
    const anew = aNode('b', {
      record: aRecord('b', { work: aWork(done, { ...started, planUID: 'uid-before' }) }),
    })
    expect(
      writes(decide(world(locked(entry(US, 1, HOUR_NS)), { nodes: [finished, anew] }))),
    ).toEqual([])
    // A node of another Drover, which works in another namespace, is not ours to wait for.
    const foreign = aNode('b', {
      record: aRecord('b', { work: aWork({ ...done, key: 'other/gone' }, started) }),
    })
    expect(
      taken(decide(world(locked(entry(US, 1, HOUR_NS)), { nodes: [finished, foreign] }))),
    ).toEqual([null])
    // With many slots the claim is delayed to be written together with others.
    const annotations = { 'drover.io/retry': '1' }
    const wide = (status: object) =>
      plan({ concurrency: 20 }, { status: { applying: ['a'], ...status }, annotations })
    const gathering = (status: object) =>
      decide(
        world(locked(entry(US, 1, HOUR_NS)), {
          view: wide(status),
          nodes: [aFailed(wide({}), 'a')],
        }),
      )
    const written = actions(gathering({}), 'writeStatus')[0]?.status
    const later = gathering({ ...written })
    expect([claimed(later), writes(later)]).toEqual([[], []])
    // Without work the lock is read rarely, and a lock held by kured is not changed.
    const idle = decide(world(locked(entry('node-9')), { nodes: [finished] }))
    expect([writes(idle), asks(idle)]).toEqual([[], [600_000]])
  })

  test('the lock is kept for a node in flight while it is not known whether its Plan uses it, or since it disrupts nothing', () => {
    const idle = plan({ nodeSelector: { matchLabels: { no: 'node' } } })
    const other = { ...aPlan('q', idle.plan.spec), state: idle.state }
    const kured = (...planNames: string[]) =>
      aPolicy({ planNames, coordinate: { kured: true } }, 'careful')
    const rival = aPolicy({ planNames: ['p'], soak: '1m' }, 'rival')
    const of = (policies: ClusterState['policies'], spec = {}, annotations = {}) => {
      const view = plan(spec, { status: { applying: ['a'] }, annotations })
      return taken(
        decide(
          world(locked(entry(US, 1, HOUR_NS)), {
            ...inFlight(),
            more: { plans: [view, other], policies },
          }),
        ),
      )
    }
    const kept = {
      conflict: of([kured('p', 'q'), rival]),
      gone: of([kured('q')]),
      edited: of([kured('p', 'q')], { cordon: false, upgrade: { image: 'busybox' } }),
    }
    expect(kept).toEqual({ conflict: [], gone: [], edited: [] })
    expect([of([kured('q'), rival]), of([kured('q')], {}, { 'drover.io/policy': 'none' })]).toEqual(
      [[null], [null]],
    )
  })

  test('a Plan that disrupts nothing ignores the lock', () => {
    const mild = plan({ cordon: false, upgrade: { image: 'busybox' } })
    const decision = decide(world(locked(entry('node-9')), { view: mild }))
    expect([claimed(decision), writes(decision)]).toEqual([['a'], []])
  })

  test('an invalid value or an unknown field makes the policy unreadable', () => {
    const error = (spec: object) => {
      const view = aPolicy(spec)
      return view.is === 'Ok' ? undefined : view.error
    }
    expect(error({ coordinate: { kured: 'yes' } })).toMatch(/^spec\.coordinate\.kured: /)
    expect(error({ coordinate: { karpenter: true } })).toMatch(/^spec\.coordinate: .*karpenter/)
  })
})
