/**
 * How each field below `drain` of a RolloutPolicy affects the decision. Each test is named after
 * its field.
 */
import { describe, expect, test } from '@jest/globals'
import type { PolicyView } from '../../../../src/api/policy/policy.ts'
import type { DrainTimeoutRecord, NodeRecord } from '../../../../src/api/state/record.ts'
import type { Pod, PodDisruptionBudget } from '../../../../src/kube/objects/types.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { recheck } from '../../../../src/rollout/recheck.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import type {
  EvictionAnswer,
  NodeView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  answers,
  aBlocked,
  aBudget,
  actions,
  aFailure,
  aNode,
  aPlan,
  aPod,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  elsewhere,
  hashOf,
  holdsOn,
  type KnownPlan,
  NOW,
  planHolds,
  pulledAndTried,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
/** When the node was cordoned: a minute ago. */
const CORDONED = '2026-03-02T11:59:00Z'

/** Omits the group if no field of it is set. */
const policy = (drain: object, more: object = {}): PolicyView => {
  const says = Object.values(drain).some((value) => value !== undefined)
  return aPolicy({ ...(says ? { drain } : {}), ...more })
}

function error(drain: object): string | undefined {
  const view = policy(drain)
  return view.is === 'Ok' ? undefined : view.error
}

const plan = (
  spec: Parameters<typeof aPlan>[1] = {},
  more: Parameters<typeof aPlan>[2] = {},
): KnownPlan => withPlanState(aPlan('p', { drain: { force: true }, ...spec }, more))

const draining = (view: KnownPlan, name: string, record: Partial<NodeRecord> = {}): NodeView =>
  aNode(name, {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord(name, {
      work: aWork(view),
      cordon: { at: CORDONED, plan: view.key },
      ...record,
    }),
  })

interface Scene {
  readonly view?: KnownPlan
  readonly nodes?: readonly NodeView[]
  readonly pods?: readonly Pod[]
  readonly budgets?: readonly PodDisruptionBudget[]
  readonly evictions?: Readonly<Record<string, Partial<EvictionAnswer>>>
  readonly more?: Parameters<typeof aWorld>[0]
  readonly policy?: object
}

/**
 * By default node `a` is being drained. All nodes have pulled the image, and their pods are known.
 */
function world(drain: object, scene: Scene = {}): ClusterState {
  const view = scene.view ?? plan({}, { status: { applying: ['a'] } })
  const nodes = scene.nodes ?? [draining(view, 'a')]
  const pods = (node: string) => (scene.pods ?? []).filter(({ spec }) => spec?.nodeName === node)
  const { pods: pulled, answers: dryRuns } = pulledAndTried([view], nodes)
  return aWorld({
    plans: [view],
    policies: [policy(drain, scene.policy)],
    nodes: [...nodes, elsewhere],
    pods: pulled,
    timers: new Map([
      [`draining uid-a ${CORDONED} 1`, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }],
    ]),
    ...scene.more,
    answers: new Map([
      ...dryRuns,
      ...answers(
        'drain',
        nodes.map((node) => [
          node.name,
          {
            at: NOW.mono,
            is: 'Ok',
            value: { pods: pods(node.name), daemonSets: new Set<string>() },
          },
        ]),
      ),
      ...answers('budgets', [['all', { at: NOW.mono, is: 'Ok', value: scene.budgets ?? [] }]]),
      ...(scene.more?.answers ?? []),
    ]),
    observed: {
      evictions: new Map(
        Object.entries(scene.evictions ?? {}).map(([pod, answer]) => [
          `uid-${pod}`,
          { at: NOW.mono, sent: false, message: 'no', ...answer },
        ]),
      ),
      ...scene.more?.observed,
    },
  })
}

const claimed = (decision: Decision) =>
  actions(decision, 'writeStatus').flatMap((action) => action.confirm)
const evicted = (decision: Decision) => actions(decision, 'evict').map(({ pod }) => pod.name)
const written = (decision: Decision) => actions(decision, 'patchNode').map(({ record }) => record)
const starts = (decision: Decision) => actions(decision, 'createJob').length > 0
const blockedBy = (view: KnownPlan, more: Partial<DrainTimeoutRecord> = {}): DrainTimeoutRecord =>
  aBlocked(view, { at: CORDONED, ...more })
const blocked = (view: KnownPlan, name: string, more: Partial<DrainTimeoutRecord> = {}): NodeView =>
  aNode(name, {
    ...(more.how === 'Quarantine' ? { unschedulable: true, cordonOwner: 'drover' } : {}),
    record: aRecord(name, {
      blocked: { [view.key]: blockedBy(view, more) },
      ...(more.how === 'Quarantine' ? { cordon: { at: CORDONED, plan: view.key } } : {}),
    }),
  })

test('an eviction that a budget has refused is tried again, and the status says so in plain words', () => {
  const says = (budgets: readonly PodDisruptionBudget[], answer: Partial<EvictionAnswer>) => {
    const decision = decide(
      world({}, { pods: [aPod('web', 'a')], budgets, evictions: { web: answer } }),
    )
    return decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message
  }
  const refused = { byBudget: true, message: 'POST …/eviction: 429 Cannot evict pod' }
  expect(says([aBudget('web')], refused)).toMatch(
    /^on node a, PodDisruptionBudget default\/web \(.*\) does not allow the eviction of pod default\/web now$/,
  )
  expect(says([aBudget('web', 1)], refused)).toBe(
    'on node a, a PodDisruptionBudget refused the eviction of pod default/web; retrying',
  )
  expect(says([], { message: '400 denied' })).toBe(
    'on node a, the eviction of pod default/web was refused (400 denied)',
  )
})

describe('drain.timeout', () => {
  const web = { pods: [aPod('web', 'a')] }
  const failed = (drain: object, spec?: Parameters<typeof aPlan>[1]) => {
    const scene =
      spec === undefined ? web : { ...web, view: plan(spec, { status: { applying: ['a'] } }) }
    return written(decide(world(drain, scene))).some(
      ({ past }) => past?.[PLAN]?.reason === 'DrainTimeout',
    )
  }

  test('replaces the timeout of the Plan, and starts with the cordon', () => {
    expect(failed({ timeout: '61s' })).toBe(false)
    expect(failed({ timeout: '60s' })).toBe(true)
    expect(failed({ timeout: '10m' }, { drain: { force: true, timeout: 30_000_000_000 } })).toBe(
      false,
    )
    expect(failed({ timeout: '10s' }, { drain: { force: true, timeout: 3_600_000_000_000 } })).toBe(
      true,
    )
  })

  test.each(['hookedAt', 'preparedAt'])(
    'starts after hooks and prepare, on a node that is cordoned since it failed (%s)',
    (field) => {
      const view = plan({}, { status: { applying: ['a'] } })
      const after = (at: string) => {
        const nodes = [draining(view, 'a', { work: aWork(view, { [field]: at }) })]
        return written(decide(world({ timeout: '30s' }, { ...web, view, nodes }))).some(
          ({ past }) => past?.[PLAN] !== undefined,
        )
      }
      expect([after('2026-03-02T11:59:31Z'), after('2026-03-02T11:59:30Z')]).toEqual([false, true])
    },
  )

  test('missing: the timeout of the Plan applies; 0: there is none', () => {
    // The drain began 60 seconds ago. Three attempts of 10 seconds, with pauses of 10 and 20
    // seconds, are just over.
    expect(failed({}, { drain: { force: true, timeout: 10_000_000_000 } })).toBe(true)
    expect(failed({}, { drain: { force: true, timeout: '11s' } })).toBe(false)
    expect(failed({}, { drain: { force: true, timeout: '30s' }, jobActiveDeadlineSecs: 60 })).toBe(
      true,
    )
    expect(failed({}, { drain: { force: true, timeout: '61s' }, jobActiveDeadlineSecs: 30 })).toBe(
      false,
    )
    expect(failed({ timeout: '0s' }, { drain: { force: true, timeout: 30_000_000_000 } })).toBe(
      false,
    )
    expect(failed({})).toBe(false)
  })

  test('schedules a pass for its end', () => {
    expect(decide(world({ timeout: '90s' }, web)).wakeAt).toBeLessThanOrEqual(NOW.mono + 30_000)
  })

  test('also ends a drain that a pod makes impossible', () => {
    const bare = aPod('bare', 'a', { metadata: { ownerReferences: [] } })
    const view = plan({ drain: { force: false } }, { status: { applying: ['a'] } })
    const decision = decide(world({ timeout: '30s' }, { view, pods: [bare] }))
    expect(written(decision)[0]?.past?.[PLAN]?.message).toMatch(
      /^the drain timed out; cannot delete Pods that declare no controller/,
    )
    expect(holdsOn(decide(world({}, { view, pods: [bare] })), PLAN, 'a')).toEqual([
      'DrainImpossible',
    ])
  })

  test('also ends a drain whose pods have not been readable for a minute', () => {
    const unreadable = {
      at: NOW.mono,
      is: 'Failed',
      error: 'HTTP status 500',
      refused: false,
    } as const
    const after = (seconds: number, timeout: string) => {
      const first = { wall: NOW.wall - seconds * 1000, mono: NOW.mono - seconds * 1000 }
      const { timers: since, ...rest } = world({ timeout })
      const answered = new Map([...rest.answers, ...answers('drain', [['a', unreadable]])])
      return decide({
        ...rest,
        answers: answered,
        timers: new Map([...since, ['podsUnreadable system-upgrade/p uid-a', first]]),
      })
    }
    expect(written(after(60, '30s'))[0]?.past?.[PLAN]?.message).toBe(
      'the drain timed out; cannot list the pods on node a: HTTP status 500',
    )
    for (const decision of [after(59, '30s'), after(60, '10m')]) {
      expect(written(decision)).toEqual([])
      expect(holdsOn(decision, PLAN, 'a')).toEqual(['Draining'])
    }
  })

  test.each([
    [true, ['Refused']],
    [false, []],
  ])(
    'without the budgets, a drain goes on, unless Drover may not read them (%s)',
    (refused, holds) => {
      const { answers: known, ...rest } = world({ timeout: '10m' })
      const unread = { at: NOW.mono, is: 'Failed', error: 'why', refused } as const
      const decision = decide({
        ...rest,
        answers: new Map([...known, ...answers('budgets', [['all', unread]])]),
      })
      expect(holdsOn(decision, PLAN, 'a')).toEqual(holds)
      expect(actions(decision, 'createJob')).toHaveLength(refused ? 0 : 1)
    },
  )

  test('with an invalid duration makes the policy unreadable', () => {
    expect(error({ timeout: 'soon' })).toMatch(/^spec\.drain\.timeout: /)
    expect(error({ timeout: '-1s' })).toMatch(/^spec\.drain\.timeout: /)
    expect(error({ timeouts: '1s' })).toMatch(/^spec\.drain: .*timeouts/)
  })
})

describe('drain.onTimeout', () => {
  const over = { timeout: '30s' }
  const web = { pods: [aPod('web', 'a')] }

  test('Fail, the default: the node fails and is uncordoned, as without a policy', () => {
    for (const drain of [over, { ...over, onTimeout: 'Fail' }]) {
      const [record] = written(decide(world(drain, web)))
      expect(record?.past?.[PLAN]).toMatchObject({
        reason: 'DrainTimeout',
        message: 'the drain timed out with pods remaining: default/web',
      })
      expect([record?.cordon, record?.blocked]).toEqual([undefined, {}])
    }
  })

  test('Release: the node is uncordoned without a failure, and events are written for node and Plan', () => {
    const decision = decide(world({ ...over, onTimeout: 'Release' }, web))
    expect(actions(decision, 'patchNode')).toMatchObject([{ node: 'a', unschedulable: false }])
    const [record] = written(decision)
    expect([record?.work, record?.cordon, record?.past]).toEqual([undefined, undefined, undefined])
    expect(record?.blocked?.[PLAN]).toMatchObject({
      how: 'Release',
      attempts: 1,
      message: 'the drain timed out with pods remaining: default/web',
    })
    expect(
      actions(decision, 'event').flatMap(({ on, reason }) =>
        reason === 'DrainTimeout' ? [on.kind] : [],
      ),
    ).toEqual(['Node', 'Plan'])
  })

  test('Release counts the attempts at this hash', () => {
    const view = plan({}, { status: { applying: ['a'] } })
    const again = (entry: DrainTimeoutRecord) =>
      written(
        decide(
          world(
            { ...over, onTimeout: 'Release' },
            { ...web, view, nodes: [draining(view, 'a', { blocked: { [PLAN]: entry } })] },
          ),
        ),
      )[0]?.blocked?.[PLAN]?.attempts
    expect(again(blockedBy(view, { attempts: 2 }))).toBe(3)
    expect(again(blockedBy(view, { attempts: 2, hash: 'older' }))).toBe(1)
  })

  test('Release: the slot is free at once, and the node waits for failure.backoff', () => {
    const view = plan({}, { status: { applying: ['a'] } })
    const at = (attempts: number, minutesAgo: number) => {
      const entry = blockedBy(view, {
        attempts,
        at: new Date(NOW.wall - minutesAgo * 60_000).toISOString(),
      })
      const nodes = [aNode('a', { record: aRecord('a', { blocked: { [PLAN]: entry } }) })]
      return decide(
        world(
          { onTimeout: 'Release' },
          { view: plan(), nodes, policy: { failure: { backoff: { base: '10m', cap: '30m' } } } },
        ),
      )
    }
    expect(
      actions(
        decide(world({ onTimeout: 'Release' }, { view, nodes: [blocked(view, 'a')] })),
        'writeStatus',
      )[0]?.status.applying,
    ).toEqual([])
    expect([holdsOn(at(1, 9), PLAN, 'a'), claimed(at(1, 9))]).toEqual([['DrainPutOff'], []])
    expect(claimed(at(1, 10))).toEqual(['a'])
    expect(claimed(at(2, 19))).toEqual([])
    expect(claimed(at(2, 20))).toEqual(['a'])
    expect(claimed(at(9, 30))).toEqual(['a'])
  })

  test('Release: the node is tried after all others, or at once with a new drover.io/retry or spec', () => {
    const view = plan()
    const others = [aNode('b'), aNode('c'), aNode('d')]
    const due = blocked(view, 'a', { at: '2026-03-02T10:00:00Z' })
    expect(claimed(decide(world({}, { view, nodes: [due, ...others] })))).not.toContain('a')
    expect(claimed(decide(world({}, { view, nodes: [blocked(view, 'a')] })))).toEqual([])
    const asked = plan({}, { annotations: { 'drover.io/retry': '1' } })
    expect(claimed(decide(world({}, { view: asked, nodes: [blocked(asked, 'a')] })))).toEqual(['a'])
    const edited = plan({}, { generation: 2 })
    expect(claimed(decide(world({}, { view: edited, nodes: [blocked(edited, 'a')] })))).toEqual([
      'a',
    ])
  })

  test('Quarantine: the node stays cordoned without a slot until an operator acts', () => {
    const decision = decide(world({ ...over, onTimeout: 'Quarantine' }, web))
    expect(actions(decision, 'patchNode')[0]?.unschedulable).toBeUndefined()
    expect(written(decision)[0]).toMatchObject({
      cordon: { plan: PLAN },
      blocked: { [PLAN]: { how: 'Quarantine', planUID: 'uid-p' } },
    })
    const view = plan({}, { status: { applying: ['a'] } })
    const later = decide(
      world(
        {},
        {
          view,
          nodes: [
            blocked(view, 'a', { how: 'Quarantine', at: '2026-03-01T00:00:00Z' }),
            aNode('b'),
          ],
        },
      ),
    )
    expect(holdsOn(later, PLAN, 'a')).toEqual(['Quarantined'])
    expect(later.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.endedBy).toBe('person')
    expect(actions(later, 'patchNode')).toEqual([])
    expect(actions(later, 'writeStatus')[0]?.status.applying).toEqual(['b'])
    const asked = plan({}, { annotations: { 'drover.io/retry': '1' } })
    expect(
      claimed(
        decide(world({}, { view: asked, nodes: [blocked(asked, 'a', { how: 'Quarantine' })] })),
      ),
    ).toEqual(['a'])
  })

  test('Quarantine counts as unavailable and blocks other Plans on the node', () => {
    const view = plan()
    const scene = {
      view,
      nodes: [blocked(view, 'a', { how: 'Quarantine' }), aNode('b')],
      policy: { budget: { maxUnavailable: 1 } },
    }
    expect(holdsOn(decide(world({}, scene)), PLAN, 'b')).toEqual(['BudgetReached'])
    const other = aPlan('q', {}, { noted: true })
    const under = (node: Partial<NodeView>) => {
      const worldOfTwo = world(
        {},
        { view, nodes: [{ ...blocked(view, 'a', { how: 'Quarantine' }), ...node }] },
      )
      return decide({ ...worldOfTwo, plans: [view, other], policies: [] })
        .reports.get(other.key)
        ?.nodes.get('a')?.blockers[0]
    }
    expect(under({})).toMatchObject({ reason: 'Quarantined', blockedBy: `Plan/${PLAN}` })
    // Somebody had cordoned it before.
    const record = aRecord('a', { blocked: { [PLAN]: blockedBy(view, { how: 'Quarantine' }) } })
    expect(under({ record, cordonOwner: 'somebody' })?.reason).toBe('Quarantined')
    expect(under({ record, unschedulable: false })?.reason).not.toBe('Quarantined')
    // Somebody has uncordoned it, and the other Plan has cordoned it since.
    const own = aRecord('a', { ...record.record, cordon: { at: CORDONED, plan: other.key } })
    expect(under({ record: own })?.reason).not.toBe('Quarantined')
  })

  test('Quarantine does not keep a Plan from the node that disrupts nothing', () => {
    const view = plan()
    for (const cordon of [false, true]) {
      const script = aPlan(
        'q',
        { version: 'x', cordon, upgrade: { image: 'os-patch' } },
        { noted: true },
      )
      const worldOfTwo = world({}, { view, nodes: [blocked(view, 'a', { how: 'Quarantine' })] })
      const decision = decide({ ...worldOfTwo, plans: [view, script], policies: [] })
      expect([cordon, holdsOn(decision, script.key, 'a').includes('Quarantined')]).toEqual([
        cordon,
        cordon,
      ])
    }
  })

  test('a wave does not wait for a quarantined member, but for a released one', () => {
    const doneAt = (how: DrainTimeoutRecord['how']) => {
      const view = plan()
      const planState = view.state.is === 'Ok' ? view.state.value : undefined
      const waves = { hash: hashOf(view), of: [{ name: 'first', members: ['a'] }] }
      const known: KnownPlan = {
        ...view,
        state: { is: 'Ok', value: { v: 1, ...planState, waves } },
      }
      const scene = {
        view: known,
        nodes: [blocked(known, 'a', { how }), aNode('b')],
        policy: { waves: [{ name: 'first', size: 1 }] },
      }
      return actions(decide(world({}, scene)), 'annotatePlan')[0]?.state.waves?.of[0]?.doneAt
    }
    expect([doneAt('Quarantine'), doneAt('Release')]).toEqual(['2026-03-02T12:00:00Z', undefined])
  })

  test('Quarantine ends and uncordons the node when the Plan is deleted, aborted, has another hash, or no longer selects the node', () => {
    const view = plan()
    const node = blocked(view, 'a', { how: 'Quarantine' })
    const lifted = (decision: Decision) =>
      actions(decision, 'patchNode').map(({ unschedulable, record }) => [
        unschedulable,
        record.blocked,
      ])
    expect(lifted(decide({ ...world({}, { view, nodes: [node] }), plans: [] }))).toEqual([
      [false, {}],
    ])
    const aborted = plan({}, { annotations: { 'drover.io/abort': hashOf(view).slice(0, 8) } })
    expect(lifted(decide(world({}, { view: aborted, nodes: [node] })))).toEqual([[false, {}]])
    expect(
      lifted(
        decide(
          world(
            {},
            {
              view: plan(
                { version: 'v1.33.5+rke2r1' },
                { annotations: { 'drover.io/paused': '' } },
              ),
              nodes: [node],
            },
          ),
        ),
      ),
    ).toEqual([[false, {}]])
    const narrow = plan({ nodeSelector: { matchLabels: { role: 'db' } } })
    const there = blocked(narrow, 'a', { how: 'Quarantine' })
    expect(lifted(decide(world({}, { view: narrow, nodes: [there] })))).toEqual([[false, {}]])
    // The Plan was deleted and made again while no controller ran.
    const before = blocked(view, 'a', { how: 'Quarantine', planUID: 'uid-before' })
    const paused = plan({}, { annotations: { 'drover.io/paused': '' } })
    expect(lifted(decide(world({}, { view: paused, nodes: [before] })))).toEqual([[false, {}]])
    expect(lifted(decide(world({}, { view, nodes: [node] })))).toEqual([])
  })

  test('Proceed: the upgrade starts once the eviction of every remaining pod was refused, and the pods are named', () => {
    const pods = [aPod('web', 'a'), aPod('db', 'a')]
    const proceeds = (evictions: Scene['evictions'] & object) =>
      decide(world({ ...over, onTimeout: 'Proceed' }, { pods, evictions }))
    const refused = proceeds({ web: {}, db: {} })
    expect(starts(refused)).toBe(true)
    expect(
      actions(refused, 'event').map(({ reason, message }) => [reason, message]),
    ).toContainEqual([
      'DrainIncomplete',
      'Node a: the drain timed out; continuing the upgrade even though these pods could not be evicted: default/web, default/db',
    ])
    // The eviction of db was not requested, was accepted, or failed for lack of permission or
    // because the API server failed.
    for (const db of [undefined, { sent: true }, { forbidden: true }, { undecided: true }])
      expect(starts(proceeds({ web: {}, ...(db === undefined ? {} : { db }) }))).toBe(false)
  })

  test('Proceed: does not start the upgrade before the timeout, nor after an impossible drain', () => {
    const scene = { ...web, evictions: { web: {} } }
    expect(starts(decide(world({ timeout: '2m', onTimeout: 'Proceed' }, scene)))).toBe(false)
    const bare = aPod('bare', 'a', { metadata: { ownerReferences: [] } })
    const view = plan({ drain: { force: false } }, { status: { applying: ['a'] } })
    const decision = decide(
      world({ ...over, onTimeout: 'Proceed' }, { view, pods: [bare], evictions: { bare: {} } }),
    )
    expect([starts(decision), holdsOn(decision, PLAN, 'a')]).toEqual([false, ['DrainImpossible']])
  })

  test('with an unknown value makes the policy unreadable', () => {
    expect(error({ onTimeout: 'Ignore' })).toMatch(/^spec\.drain\.onTimeout: /)
  })
})

describe('drain.maxBlockedNodes', () => {
  const scene = (count: number, more: Partial<DrainTimeoutRecord> = {}): Scene => {
    const view = plan()
    const nodes = Array.from({ length: count }, (_, index) => blocked(view, `a${index}`, more))
    return { view, nodes: [...nodes, aNode('b')] }
  }
  const takes = (drain: object, count: number) =>
    claimed(decide(world(drain, scene(count)))).includes('b')

  test('with more blocked nodes, no other node is taken; the default is 1, and 0 allows none', () => {
    expect([takes({}, 1), takes({}, 2)]).toEqual([true, false])
    expect([takes({ maxBlockedNodes: 0 }, 0), takes({ maxBlockedNodes: 0 }, 1)]).toEqual([
      true,
      false,
    ])
    expect([takes({ maxBlockedNodes: 3 }, 3), takes({ maxBlockedNodes: 3 }, 4)]).toEqual([
      true,
      false,
    ])
  })

  test('a blocked node counts also while another Plan works on it', () => {
    const view = plan()
    const script = aPlan(
      'q',
      { version: 'x', upgrade: { image: 'os-patch' } },
      { noted: true, status: { applying: ['a'] } },
    )
    const work = aWork(script, { disruptive: false })
    const record = aRecord('a', {
      cordon: { at: CORDONED, plan: PLAN },
      blocked: { [PLAN]: blockedBy(view, { how: 'Quarantine' }) },
      work,
    })
    const worked = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
    const worldOfTwo = world({ maxBlockedNodes: 0 }, { view, nodes: [worked, aNode('b')] })
    expect(holdsOn(decide({ ...worldOfTwo, plans: [view, script] }), PLAN, 'b')).toEqual([
      'TooManyBlockedNodes',
    ])
  })

  test('the blocked node is tried again, however many other nodes are held before it', () => {
    const view = plan({ concurrency: 1 })
    const nodes = [
      blocked(view, 'a0', { at: '2026-03-01T12:00:00Z' }),
      ...['b', 'c', 'd', 'e', 'f'].map((name) => aNode(name)),
    ]
    expect(claimed(decide(world({ maxBlockedNodes: 0 }, { view, nodes })))).toEqual(['a0'])
  })

  test('a percentage applies to the nodes of the Plan, rounded down and at least 1; 0% allows none, 100% all', () => {
    expect([takes({ maxBlockedNodes: '50%' }, 2), takes({ maxBlockedNodes: '50%' }, 4)]).toEqual([
      false,
      false,
    ])
    expect(takes({ maxBlockedNodes: '70%' }, 2)).toBe(true)
    expect([takes({ maxBlockedNodes: '0%' }, 1), takes({ maxBlockedNodes: '1%' }, 1)]).toEqual([
      false,
      true,
    ])
    expect(takes({ maxBlockedNodes: '100%' }, 9)).toBe(true)
  })

  test('is reported for the Plan, and needs an operator if a node is quarantined', () => {
    const released = decide(world({}, scene(2)))
    expect(released.reports.get(PLAN)?.blockers).toMatchObject([
      {
        reason: 'TooManyBlockedNodes',
        endedBy: 'cluster',
        message:
          'the rollout has stopped because 2 nodes could not be drained in time (a0, a1); the limit in RolloutPolicy default is 1',
      },
    ])
    expect(holdsOn(released, PLAN, 'b')).toEqual(['TooManyBlockedNodes'])
    const quarantined = decide(world({}, scene(2, { how: 'Quarantine' })))
    expect(quarantined.reports.get(PLAN)?.blockers).toMatchObject([
      { reason: 'TooManyBlockedNodes', endedBy: 'person' },
    ])
  })

  test('needs an operator, too, if somebody else has cordoned the servers that are blocked', () => {
    const view = plan()
    const endedBy = (controlPlane: boolean, unschedulable: boolean) => {
      const server = { ...blocked(view, 'a0'), controlPlane, unschedulable }
      return decide(
        world({ maxBlockedNodes: 0 }, { view, nodes: [server, aNode('b')] }),
      ).reports.get(PLAN)?.blockers[0]?.endedBy
    }
    expect([endedBy(true, true), endedBy(true, false), endedBy(false, true)]).toEqual([
      'person',
      'cluster',
      'cluster',
    ])
  })

  test('needs an operator, too, if somebody holds or has tainted the nodes that are blocked', () => {
    const view = plan()
    const taint = (key: string) => ({ taints: [{ key, effect: 'NoSchedule' }] })
    const endedBy = (more: Partial<NodeView>) =>
      decide(
        world(
          { maxBlockedNodes: 0 },
          { view, nodes: [{ ...blocked(view, 'a0'), ...more }, aNode('b')] },
        ),
      ).reports.get(PLAN)?.blockers[0]?.endedBy
    expect([endedBy({ hold: 'true' }), endedBy(taint('maintenance'))]).toEqual(['person', 'person'])
    expect([endedBy({}), endedBy(taint('node.kubernetes.io/disk-pressure'))]).toEqual([
      'cluster',
      'cluster',
    ])
  })

  test('needs an operator, too, if another Plan has failed on the nodes that are blocked, or they are above the target', () => {
    const view = plan()
    const other = aPlan(
      'other',
      { version: 'x', upgrade: { image: 'os-patch' } },
      { status: { applying: ['a0'] } },
    )
    const endedBy = (node: Partial<NodeView>, record: Partial<NodeRecord> = {}) => {
      const cordon = { at: CORDONED, plan: other.key }
      const a0 = {
        ...aNode('a0', node),
        record: aRecord('a0', { blocked: { [PLAN]: blockedBy(view) }, cordon, ...record }),
      }
      const given = world({ maxBlockedNodes: 0 }, { view, nodes: [a0, aNode('b')] })
      return decide({ ...given, plans: [view, other] }).reports.get(PLAN)?.blockers[0]?.endedBy
    }
    const cordoned = { unschedulable: true, cordonOwner: 'drover' }
    expect(endedBy(cordoned, { past: { [other.key]: aFailure(other) } })).toBe('person')
    expect(endedBy(cordoned, { work: aWork(other) })).toBe('cluster')
    expect(endedBy({ kubeletVersion: 'v1.34.1+rke2r1' })).toBe('person')
  })

  test('does not count released nodes of a later wave: they are not tried again before this one is done', () => {
    const view = plan()
    const planState = view.state.is === 'Ok' ? view.state.value : undefined
    const holds = (members: string[], how: DrainTimeoutRecord['how'] = 'Release') => {
      const waves = { hash: hashOf(view), of: [{ name: 'first', members }] }
      const known: KnownPlan = {
        ...view,
        state: { is: 'Ok', value: { v: 1, ...planState, waves } },
      }
      const nodes = [blocked(known, 'a0', { how }), aNode('b')]
      return planHolds(
        decide(
          world(
            { maxBlockedNodes: 0 },
            { view: known, nodes, policy: { waves: [{ name: 'first', size: 1 }] } },
          ),
        ),
        PLAN,
      )
    }
    expect([holds(['b']), holds(['a0', 'b']), holds(['b'], 'Quarantine')]).toEqual([
      [],
      ['TooManyBlockedNodes'],
      ['TooManyBlockedNodes'],
    ])
  })

  test('released nodes are tried again even above the limit', () => {
    expect(claimed(decide(world({}, scene(2, { at: '2026-03-02T10:00:00Z' }))))).toHaveLength(1)
    expect(claimed(decide(world({}, scene(2, { at: '2026-03-02T10:00:00Z' }))))).not.toContain('b')
  })

  test('is checked again when a claim is confirmed', () => {
    const view = plan({ concurrency: 5 }, { status: { applying: ['b', 'a0'] } })
    const nodes = [
      blocked(view, 'a0', { at: '2026-03-02T10:00:00Z' }),
      blocked(view, 'a1'),
      aNode('b'),
    ]
    const found = recheck(world({}, { view, nodes }), PLAN, ['b', 'a0'], hashOf(view))
    expect([...found].map(([name, { reason }]) => [name, reason])).toEqual([
      ['b', 'TooManyBlockedNodes'],
    ])
  })

  test('does not count nodes that are done, in progress, or blocked at another hash', () => {
    const view = plan()
    const done = {
      ...blocked(view, 'a0'),
      labels: { 'kubernetes.io/hostname': 'a0', 'plan.upgrade.cattle.io/p': hashOf(view) },
    }
    const nodes = [done, blocked(view, 'a1', { hash: 'older' }), blocked(view, 'a2'), aNode('b')]
    expect(planHolds(decide(world({ maxBlockedNodes: 1 }, { view, nodes })), PLAN)).toEqual([])
  })

  test('with an invalid value makes the policy unreadable', () => {
    expect(error({ maxBlockedNodes: '101%' })).toMatch(/^spec\.drain\.maxBlockedNodes: /)
    expect(error({ maxBlockedNodes: -1 })).toMatch(/^spec\.drain\.maxBlockedNodes: /)
  })
})

describe('drain.forecast', () => {
  const view = plan()
  const before = (drain: object, more: Scene = {}) =>
    decide(world(drain, { view, nodes: [aNode('a')], pods: [aPod('web', 'a')], ...more }))
  const forecasts = (decision: Decision) =>
    actions(decision, 'event').flatMap(({ reason, message }) =>
      reason === 'DrainForecast' ? [message] : [],
    )
  const needed = (decision: Decision) => decision.questions.filter(({ kind }) => kind === 'tries')
  /** The answers of the eviction dry runs. */
  const tried = (
    refused: Readonly<Record<string, string>>,
    asked: readonly string[] = ['web'],
  ): Scene['more'] => ({
    answers: answers('tries', [
      [
        'a',
        {
          at: NOW.mono,
          is: 'Ok',
          value: {
            asked: new Set(asked.map((pod) => `uid-${pod}`)),
            refused: new Map(Object.entries(refused).map(([pod, why]) => [`uid-${pod}`, why])),
          },
        },
      ],
    ]),
  })
  const zero = { budgets: [aBudget('web')] }
  const several = { budgets: [aBudget('web', 1), aBudget('web', 1, 'other')] }

  test('Warn, the default: an event is written, the node is taken, and no eviction is tried', () => {
    for (const drain of [{}, { forecast: 'Warn' }]) {
      const decision = before(drain, zero)
      expect([claimed(decision), needed(decision)]).toEqual([['a'], []])
      expect(forecasts(decision)).toEqual([
        'Node a: PodDisruptionBudget default/web (1 healthy, 1 required) does not allow the eviction of pod default/web now',
      ])
      expect(forecasts(before(drain, several))[0]).toMatch(
        /has more than one PodDisruptionBudget \(default\/web, default\/other\)/,
      )
    }
  })

  test('Warn: the event is written once, and the status reports it when the node is taken', () => {
    const message =
      'PodDisruptionBudget default/web (1 healthy, 1 required) does not allow the eviction of pod default/web now'
    const since = new Map([[`warned ${PLAN} a ${message}`, NOW]])
    expect(forecasts(before({}, { ...zero, more: { timers: since } }))).toEqual([])
    const taken = plan({}, { status: { applying: ['a'] } })
    const confirmed = new Set([`${taken.uid}/${hashOf(taken)}/uid-a`])
    const decision = before({}, { ...zero, view: taken, more: { confirmed } })
    expect(actions(decision, 'patchNode')).toMatchObject([{ unschedulable: true }])
    expect(decision.reports.get(PLAN)?.nodes.get('a')).toMatchObject({
      phase: 'Preflight',
      blockers: [
        {
          reason: 'DrainBlocked',
          message: `the drain of node a may be blocked because ${message}`,
        },
      ],
    })
  })

  test('Enforce: a node with a pod that no budget lets go, or that has several, is not taken, but others are', () => {
    for (const scene of [zero, several]) {
      const decision = before({ forecast: 'Enforce' }, scene)
      expect([claimed(decision), holdsOn(decision, PLAN, 'a')]).toEqual([
        [],
        ['DrainForecastBlocked'],
      ])
      expect(decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.blockedBy).toBe(
        'PodDisruptionBudget/default/web',
      )
      expect(forecasts(decision)).toHaveLength(1)
      const two = { ...scene, nodes: [aNode('a'), aNode('b')] }
      expect(claimed(before({ forecast: 'Enforce' }, two))).toEqual(['b'])
    }
  })

  test('Enforce: many blocked nodes do not keep other nodes from being taken', () => {
    const nodes = [...Array.from({ length: 15 }, (_, index) => `n${index}`), 'free'].map((name) =>
      aNode(name),
    )
    const pods = nodes.flatMap(({ name }) =>
      name === 'free'
        ? []
        : [aPod('web', name, { metadata: { labels: { app: 'web' }, uid: `uid-${name}` } })],
    )
    expect(claimed(before({ forecast: 'Enforce' }, { nodes, pods, ...zero }))).toEqual(['free'])
  })

  test('Enforce: each eviction is first sent as a dry run, and a refused one holds the node', () => {
    const asking = before({ forecast: 'Enforce' })
    expect([claimed(asking), holdsOn(asking, PLAN, 'a')]).toEqual([[], ['DrainForecastBlocked']])
    expect(needed(asking)).toEqual([
      {
        kind: 'tries',
        about: 'a',
        pods: [{ namespace: 'default', name: 'web', uid: 'uid-web' }],
        maxAgeMs: 0,
      },
    ])
    expect(claimed(before({ forecast: 'Enforce' }, { more: tried({}) }))).toEqual(['a'])
    const refused = before(
      { forecast: 'Enforce' },
      { more: tried({ web: 'admission webhook "db" denied the request' }) },
    )
    expect([claimed(refused), forecasts(refused)]).toEqual([
      [],
      ['Node a: pod default/web could not be evicted: admission webhook "db" denied the request'],
    ])
    // A pod that was created since then has not been tried.
    const more = { pods: [aPod('web', 'a'), aPod('new', 'a')], more: tried({}) }
    expect([
      claimed(before({ forecast: 'Enforce' }, more)),
      needed(before({ forecast: 'Enforce' }, more)),
    ]).toMatchObject([[], [{ maxAgeMs: 0 }]])
  })

  test('Enforce: a failed dry run holds the node; an empty node and disableEviction need none', () => {
    const failing = {
      answers: answers('tries', [['a', { at: NOW.mono, is: 'Failed', error: 'timeout' }]]),
    }
    const decision = before({ forecast: 'Enforce' }, { more: failing })
    expect([
      claimed(decision),
      decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message,
    ]).toEqual([[], 'cannot check the evictions on node a with a dry run: timeout'])
    expect(claimed(before({ forecast: 'Enforce' }, { pods: [] }))).toEqual(['a'])
    const deleting = plan({ drain: { force: true, disableEviction: true } })
    expect(claimed(before({ forecast: 'Enforce' }, { ...zero, view: deleting }))).toEqual(['a'])
  })

  test('Enforce is checked again between prepare and the cordon', () => {
    const taken = plan({ prepare: { image: 'busybox' } }, { status: { applying: ['a'] } })
    const work = aWork(taken, { preparedAt: CORDONED })
    const cordons = (record: Partial<NodeRecord>, drain: object) => {
      const node = aNode('a', { record: aRecord('a', { work, ...record }) })
      return actions(before(drain, { ...zero, view: taken, nodes: [node] }), 'patchNode').some(
        ({ unschedulable }) => unschedulable === true,
      )
    }
    expect([cordons({}, { forecast: 'Enforce' }), cordons({}, {})]).toEqual([false, true])
    // The node was cordoned before, and another client has uncordoned it, so it is cordoned again.
    expect(cordons({ cordon: { at: CORDONED, plan: PLAN } }, { forecast: 'Enforce' })).toBe(true)
  })

  test('Off: no event is written, and an impossible drain still holds the node', () => {
    expect([
      claimed(before({ forecast: 'Off' }, zero)),
      forecasts(before({ forecast: 'Off' }, zero)),
    ]).toEqual([['a'], []])
    const bare = [aPod('bare', 'a', { metadata: { ownerReferences: [] } })]
    const decision = before(
      { forecast: 'Off' },
      { view: plan({ drain: { force: false } }), pods: bare },
    )
    expect([claimed(decision), holdsOn(decision, PLAN, 'a')]).toEqual([[], ['DrainImpossible']])
  })

  test('with an unknown value makes the policy unreadable', () => {
    expect(error({ forecast: 'Strict' })).toMatch(/^spec\.drain\.forecast: /)
  })
})

describe('drain.rules', () => {
  const view = plan({}, { status: { applying: ['a'] } })
  const app = (
    name: string,
    labels: Readonly<Record<string, string>> = {},
    more: Partial<Pod> = {},
  ) =>
    aPod(name, 'a', { ...more, metadata: { ...more.metadata, labels: { app: name, ...labels } } })
  const drain = (
    rules: readonly object[],
    pods: readonly Pod[],
    more: Scene = {},
    fields: object = {},
  ) => decide(world({ rules, ...fields }, { view, pods, ...more }))
  const select = (name: string) => ({ podSelector: { matchLabels: { app: name } } })

  describe('podSelector', () => {
    test('the first rule that selects a pod applies; {} selects all pods', () => {
      const pods = [app('web'), app('db')]
      expect(evicted(drain([], pods))).toEqual(['web', 'db'])
      expect(evicted(drain([{ ...select('web'), behavior: 'Skip' }], pods))).toEqual(['db'])
      expect(evicted(drain([select('web'), { podSelector: {}, behavior: 'Skip' }], pods))).toEqual([
        'web',
      ])
      expect(evicted(drain([{ podSelector: {}, behavior: 'Skip' }, select('web')], pods))).toEqual(
        [],
      )
    })

    test('is required, and an invalid one makes the policy unreadable', () => {
      expect(error({ rules: [{ behavior: 'Skip' }] })).toMatch(
        /^spec\.drain\.rules\[0\]\.podSelector: /,
      )
      const bad = { podSelector: { matchExpressions: [{ key: 'app', operator: 'Near' }] } }
      const decision = drain([bad], [app('web')])
      expect(decision.reports.get(PLAN)?.blockers[0]).toMatchObject({
        reason: 'PolicyUnreadable',
        message: expect.stringContaining('spec.drain.rules[0].podSelector: '),
      })
    })
  })

  describe('behavior', () => {
    test('Skip: the pod stays, and the upgrade starts even if the pod would make the drain impossible', () => {
      const bare = app('web', {}, { metadata: { ownerReferences: [] } })
      const strict = plan({ drain: { force: false } }, { status: { applying: ['a'] } })
      expect(
        starts(drain([{ ...select('web'), behavior: 'Skip' }], [bare], { view: strict })),
      ).toBe(true)
      expect(holdsOn(drain([], [bare], { view: strict }), PLAN, 'a')).toEqual(['DrainImpossible'])
    })

    test('WaitCompleted: the pod is evicted only after it has finished, other pods at once', () => {
      const rules = [{ ...select('batch'), behavior: 'WaitCompleted' }]
      const running = drain(rules, [app('batch'), app('web')])
      expect([evicted(running), holdsOn(running, PLAN, 'a')]).toEqual([
        ['web'],
        ['WaitingForCompletion', 'Draining'],
      ])
      const ended = drain(rules, [app('batch', {}, { status: { phase: 'Succeeded' } })])
      expect(evicted(ended)).toEqual(['batch'])
      expect(starts(drain(rules, []))).toBe(true)
    })

    test('no pod is evicted while the policy is gone, or in conflict with another one', () => {
      const rival = (name: string) => aPolicy({ planNames: ['p'] }, name)
      for (const [policies, reasons, pods] of [
        [[], ['PolicyGone'], []],
        [[rival('one'), rival('two')], ['PolicyConflict'], []],
        [[rival('one')], ['Draining'], ['batch']],
      ] as const) {
        const decision = drain([], [app('batch')], { more: { policies } })
        expect([holdsOn(decision, PLAN, 'a'), evicted(decision)]).toEqual([reasons, pods])
      }
    })

    test('WaitCompleted: also waits for a pod that the drain options do not allow to evict', () => {
      const bare = app('batch', {}, { metadata: { ownerReferences: [] } })
      const strict = plan({ drain: { force: false } }, { status: { applying: ['a'] } })
      const rules = [{ ...select('batch'), behavior: 'WaitCompleted', timeout: '5m' }]
      expect(holdsOn(drain(rules, [bare], { view: strict }), PLAN, 'a')).toEqual([
        'WaitingForCompletion',
      ])
      expect(
        holdsOn(drain([{ ...rules[0], timeout: '30s' }], [bare], { view: strict }), PLAN, 'a'),
      ).toEqual(['DrainImpossible'])
    })

    test('Evict, the default, does not evict mirror pods', () => {
      const mirror = app(
        'web',
        {},
        { metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } },
      )
      expect(starts(drain([{ ...select('web'), behavior: 'Evict' }], [mirror]))).toBe(true)
      expect(starts(drain([{ ...select('web'), behavior: 'WaitCompleted' }], [mirror]))).toBe(true)
    })

    test('with an unknown value makes the policy unreadable', () => {
      expect(error({ rules: [{ ...select('web'), behavior: 'Delete' }] })).toMatch(
        /^spec\.drain\.rules\[0\]\.behavior: /,
      )
    })
  })

  describe('order', () => {
    const rules = [
      { ...select('db'), order: 100 },
      { ...select('cache'), order: -1 },
    ]

    test('lower orders are evicted first, the next ones when those pods are gone; pods without a rule have 0', () => {
      const [cache, web, db] = [app('cache'), app('web'), app('db')]
      expect(evicted(drain(rules, [db, web, cache]))).toEqual(['cache'])
      const going = app('cache', {}, { metadata: { deletionTimestamp: '2026-03-02T12:00:30Z' } })
      expect(evicted(drain(rules, [db, web, going]))).toEqual([])
      expect(evicted(drain(rules, [db, web]))).toEqual(['web'])
      expect(evicted(drain(rules, [db]))).toEqual(['db'])
    })

    test('a skipped pod does not delay higher orders, a pod that runs to completion does', () => {
      expect(
        evicted(
          drain(
            [{ ...select('cache'), order: -1, behavior: 'Skip' }, ...rules],
            [app('db'), app('cache')],
          ),
        ),
      ).toEqual(['db'])
      const waiting = drain(
        [{ ...select('batch'), behavior: 'WaitCompleted', order: -5 }, ...rules],
        [app('batch'), app('web')],
      )
      expect(evicted(waiting)).toEqual([])
    })

    test('with onTimeout Proceed, the evictions of all orders are requested before the upgrade starts', () => {
      const fields = { timeout: '30s', onTimeout: 'Proceed' }
      const pods = [app('cache'), app('db')]
      const decision = drain(rules, pods, { evictions: { cache: { at: NOW.mono } } }, fields)
      expect([starts(decision), evicted(decision)]).toEqual([false, ['db']])
      expect(starts(drain(rules, pods, { evictions: { cache: {}, db: {} } }, fields))).toBe(true)
    })

    test('outside its range makes the policy unreadable', () => {
      expect(error({ rules: [{ ...select('web'), order: 1001 }] })).toMatch(
        /^spec\.drain\.rules\[0\]\.order: /,
      )
      expect(error({ rules: [{ ...select('web'), order: 0.5 }] })).toMatch(
        /^spec\.drain\.rules\[0\]\.order: /,
      )
    })
  })

  describe('timeout', () => {
    const waits = (timeout: string | undefined, fields: object = {}, more: Scene = {}) =>
      drain(
        [
          {
            ...select('batch'),
            behavior: 'WaitCompleted',
            ...(timeout === undefined ? {} : { timeout }),
          },
        ],
        [app('batch')],
        more,
        fields,
      )

    test('starts with the cordon, and the pod is evicted after it', () => {
      expect([evicted(waits('61s')), evicted(waits('60s'))]).toEqual([[], ['batch']])
      expect(waits('61s').wakeAt).toBeLessThanOrEqual(NOW.mono + 1000)
      expect(waits('61s').reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message).toBe(
        'waiting for pod default/batch on node a to complete, until 2026-03-02T12:00:01Z at the latest',
      )
    })

    test('missing or 0: the pod may run until drain.timeout', () => {
      for (const timeout of [undefined, '0s']) {
        expect(evicted(waits(timeout))).toEqual([])
        expect(holdsOn(waits(timeout), PLAN, 'a')).toEqual(['WaitingForCompletion', 'Draining'])
        expect(written(waits(timeout, { timeout: '30s' }))[0]?.past?.[PLAN]?.reason).toBe(
          'DrainTimeout',
        )
        expect(evicted(waits(timeout, { timeout: '30s', onTimeout: 'Proceed' }))).toEqual(['batch'])
      }
    })

    test('is allowed only with WaitCompleted, and must not be longer than drain.timeout', () => {
      expect(error({ rules: [{ ...select('web'), timeout: '5m' }] })).toMatch(
        /^spec\.drain\.rules\[0\]: .*WaitCompleted/,
      )
      const rules = [{ ...select('web'), behavior: 'WaitCompleted', timeout: '5m' }]
      expect(error({ timeout: '4m', rules })).toMatch(/^spec\.drain: .*longer than drain\.timeout/)
      expect([
        error({ timeout: '5m', rules }),
        error({ timeout: '0s', rules }),
        error({ rules }),
      ]).toEqual([undefined, undefined, undefined])
    })
  })
})

describe('drain.volumeDetachTimeout', () => {
  const DRAINED = '2026-03-02T11:59:30Z'
  const view = plan({}, { status: { applying: ['a'] } })
  const drained = draining(view, 'a', { work: aWork(view, { drainedAt: DRAINED }) })
  const about = `uid-a ${CORDONED} 1`
  const since = new Map([
    [`draining ${about}`, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }],
    [`drained ${about}`, { wall: NOW.wall - 30_000, mono: NOW.mono - 30_000 }],
  ])
  const wait = (
    volumeDetachTimeout: string | undefined,
    attached: readonly string[] | undefined,
    more: Scene = {},
    at = NOW.mono,
  ) =>
    decide(
      world(volumeDetachTimeout === undefined ? {} : { volumeDetachTimeout }, {
        view,
        nodes: [drained],
        ...more,
        more: {
          timers: since,
          answers: answers(
            'attachments',
            attached === undefined ? [] : [['a', { at, is: 'Ok', value: attached }]],
          ),
          ...more.more,
        },
      }),
    )
  const asks = (decision: Decision) =>
    decision.questions.filter(({ kind }) => kind === 'attachments')

  test('0, the default: attachments are not read, and nothing is recorded', () => {
    for (const timeout of [undefined, '0s']) {
      const decision = wait(timeout, ['pv-1'], { nodes: [draining(view, 'a')] })
      expect([starts(decision), asks(decision), written(decision)]).toEqual([true, [], []])
    }
  })

  test('counts from the end of the drain, which is recorded first', () => {
    const first = wait('2m', undefined, { nodes: [draining(view, 'a')] })
    expect([starts(first), written(first)[0]?.work?.drainedAt]).toEqual([
      false,
      '2026-03-02T12:00:00Z',
    ])
    expect(asks(first)).toEqual([{ kind: 'attachments', about: 'a', maxAgeMs: 0 }])
    const waiting = wait('2m', ['pv-1', 'pv-2'])
    expect([starts(waiting), holdsOn(waiting, PLAN, 'a')]).toEqual([false, ['VolumesAttached']])
    expect(waiting.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message).toBe(
      'waiting for volumes to detach from node a: pv-1, pv-2; the upgrade continues at 2026-03-02T12:01:30Z at the latest',
    )
    expect(waiting.wakeAt).toBeLessThanOrEqual(NOW.mono + 90_000)
    expect(starts(wait('2m', []))).toBe(true)
  })

  test('after it the upgrade starts, with one event that names the volumes', () => {
    const over = wait('30s', ['pv-1'])
    expect(starts(over)).toBe(true)
    expect(
      actions(over, 'event').flatMap(({ reason, message }) =>
        reason === 'VolumesAttached' ? [message] : [],
      ),
    ).toEqual([
      `Plan ${PLAN}: drain.volumeDetachTimeout has expired; continuing the upgrade even though these volumes are still attached: pv-1`,
      'Node a: drain.volumeDetachTimeout has expired; continuing the upgrade even though these volumes are still attached: pv-1',
    ])
    const again = wait('30s', ['pv-1'], {
      more: {
        timers: new Map([...since, [`volumesLeft ${about}`, NOW]]),
        answers: answers('attachments', [['a', { at: NOW.mono, is: 'Ok', value: ['pv-1'] }]]),
      },
    })
    expect([
      starts(again),
      actions(again, 'event').filter(({ reason }) => reason === 'VolumesAttached'),
    ]).toEqual([true, []])
  })

  test('an answer from before the end of the drain does not count, and an error holds the node without a limit', () => {
    expect([starts(wait('2m', [], {}, NOW.mono - 30_001)), starts(wait('2m', undefined))]).toEqual([
      false,
      false,
    ])
    for (const [refused, reason] of [
      [true, 'Refused'],
      [false, 'VolumesAttached'],
    ] as const) {
      const answer = { at: NOW.mono, is: 'Failed', error: 'forbidden', refused } as const
      const decision = wait('1s', undefined, {
        more: { timers: since, answers: answers('attachments', [['a', answer]]) },
      })
      expect([starts(decision), holdsOn(decision, PLAN, 'a')]).toEqual([false, [reason]])
    }
  })

  test('starts again if the node was uncordoned in the meantime', () => {
    const open = aNode('a', { record: drained.record })
    expect(written(wait('2m', [], { nodes: [open] }))[0]?.work).toMatchObject({ attempt: 1 })
    expect(written(wait('2m', [], { nodes: [open] }))[0]?.work?.drainedAt).toBeUndefined()
  })

  test('with an invalid duration makes the policy unreadable', () => {
    expect(error({ volumeDetachTimeout: '2 minutes' })).toMatch(
      /^spec\.drain\.volumeDetachTimeout: /,
    )
  })
})
