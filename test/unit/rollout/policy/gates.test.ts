/**
 * How gates affect the decision: when they are evaluated, what their results mean, and how long
 * they can hold.
 */
import { describe, expect, test } from '@jest/globals'
import type { NodeRecord } from '../../../../src/api/state/record.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type {
  ClusterState,
  Fresh,
  JobView,
  Moment,
  NodeView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import { type GateSeen, questionKey } from '../../../../src/rollout/reconcile/questions.ts'
import {
  actions,
  aFailure,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  holdsOn,
  type KnownPlan,
  NEW,
  NOW,
  OBJECT_CHECK as object,
  OLD,
  planHolds,
  pulledAndTried,
  withPlanState,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'

const PLAN = 'system-upgrade/p'

const gate = (at: readonly string[], more: object = {}) => ({ name: 'g', at, object, ...more })

function ready(
  view: KnownPlan,
  spec: object,
  nodes: readonly NodeView[],
  more: Partial<Omit<ClusterState, 'observed'>> = {},
): ClusterState {
  const { pods, answers } = pulledAndTried([view], nodes)
  return aWorld({
    plans: [view],
    policies: [aPolicy(spec)],
    nodes: [...nodes],
    pods,
    answers,
    ...more,
  })
}

const met: GateSeen = { is: 'verdict', met: true, message: '' }
const unmet: GateSeen = {
  is: 'verdict',
  met: false,
  message: 'ConfigMap x/y: .data.ok is no, not yes',
}

/** The gates that the decision asks to evaluate. */
const asked = (decision: Decision) =>
  decision.questions.filter((question) => question.kind === 'gate')

/**
 * Decides several times as time passes. Facts are kept as in the controller, and every gate gets
 * the result `seen`.
 */
function run(
  world: ClusterState,
  steps: readonly { readonly after: number; readonly seen?: GateSeen | { error: string } }[],
): Decision {
  let now: Moment = NOW
  let since = new Map<string, Moment>()
  const gates = new Map(world.answers)
  let decision = decide({ ...world, now, timers: since })
  for (const { after, seen } of steps) {
    since = new Map([...decision.timers].map((fact) => [fact, since.get(fact) ?? now]))
    now = { wall: now.wall + after, mono: now.mono + after }
    for (const question of asked(decision)) {
      if (seen === undefined) continue
      const answer: Fresh<GateSeen> =
        'error' in seen
          ? { at: now.mono, is: 'Failed', ...seen }
          : { at: now.mono, is: 'Ok', value: seen }
      gates.set(questionKey(question), answer)
    }
    decision = decide({ ...world, now, timers: since, answers: new Map(gates) })
  }
  return decision
}

const claims = (decision: Decision) =>
  actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)
const first = (decision: Decision, node = 'a') =>
  decision.reports.get(PLAN)?.nodes.get(node)?.blockers[0]

test('without gates in the policy none is evaluated', () => {
  const decision = decide(ready(withPlanState(aPlan('p')), {}, [aNode('a')]))
  expect([asked(decision), claims(decision)]).toEqual([[], ['a']])
})

test('no gate is evaluated for a complete Plan', () => {
  const view = withPlanState(aPlan('p'))
  const done = aNode('a', { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } })
  const spec = {
    gates: [gate(['PlanStart', 'NodeStart', 'NodeEnd', 'WaveEnd'])],
    waves: [{ name: 'w', size: 1 }],
  }
  expect(asked(decide(ready(view, spec, [done])))).toEqual([])
})

describe('NodeStart', () => {
  const world = (more: object = {}) =>
    ready(withPlanState(aPlan('p')), { gates: [gate(['NodeStart'], more)] }, [
      aNode('a'),
      aNode('b'),
    ])

  test('is evaluated once, for the candidates that nothing else holds', () => {
    const decision = decide(world())
    expect(new Set(asked(decision).map(({ about }) => about)).size).toBe(1)
    expect(asked(decision)[0]).toMatchObject({
      namespace: 'system-upgrade',
      maxAgeMs: 10_000,
      check: { of: 'ConfigMap', name: 'y' },
    })
    expect(first(decision)).toMatchObject({
      reason: 'GatePending',
      message: 'waiting for gate "g" of RolloutPolicy default: not evaluated yet',
    })
    expect(claims(decision)).toEqual([])
    const held = decide(
      ready(withPlanState(aPlan('p')), { gates: [gate(['NodeStart'])] }, [
        aNode('a', { hold: '' }),
      ]),
    )
    expect([holdsOn(held, PLAN, 'a'), asked(held)]).toEqual([['NodeHeld'], []])
  })

  test('holds the node while it is not met, and reports the object and field', () => {
    const decision = run(world(), [{ after: 1000, seen: unmet }])
    expect(first(decision)).toMatchObject({
      reason: 'GatePending',
      endedBy: 'cluster',
      message:
        'waiting for gate "g" of RolloutPolicy default: ConfigMap x/y: .data.ok is no, not yes',
      blockedBy: 'ConfigMap/x/y',
    })
    expect(claims(decision)).toEqual([])
  })

  test('holds the node with the error if cannot evaluate it', () => {
    const decision = run(world(), [
      { after: 1000, seen: met },
      { after: 1000, seen: { error: 'GET /x: 403 forbidden' } },
    ])
    expect(first(decision)?.message).toBe(
      'waiting for gate "g" of RolloutPolicy default: cannot evaluate the check: GET /x: 403 forbidden',
    )
    expect(claims(decision)).toEqual([])
  })

  test('allows the claim when it is met', () => {
    expect(claims(run(world(), [{ after: 1000, seen: met }]))).toEqual(['b'])
  })

  test('ignores a result that is 30 s old', () => {
    const decision = run(world(), [{ after: 1000, seen: unmet }, { after: 30_000 }, { after: 1 }])
    expect(first(decision)?.message).toBe(
      'waiting for gate "g" of RolloutPolicy default: the last result of the check is too old to use (30s)',
    )
    const stale = run(world({ stableFor: '31s' }), [{ after: 1000, seen: met }, { after: 31_000 }])
    expect(claims(stale)).toEqual([])
  })

  test('stableFor counts from the first result that was met without interruption', () => {
    const steady = [0, 1, 2, 3, 4, 5].map(() => ({ after: 20_000, seen: met }))
    const before = run(world({ stableFor: '2m' }), steady)
    expect(first(before)).toMatchObject({
      reason: 'GatePending',
      retryAt: NOW.wall + 20_000 + 2 * MINUTE,
    })
    expect(before.wakeAt).toBe(NOW.mono + 20_000 + 2 * MINUTE)
    expect(claims(before)).toEqual([])
    expect(
      claims(run(world({ stableFor: '2m' }), [...steady, { after: 20_000, seen: met }])),
    ).toEqual(['b'])
    expect(
      claims(
        run(world({ stableFor: '2m' }), [
          ...steady.slice(1),
          { after: 1, seen: unmet },
          { after: 20_000, seen: met },
        ]),
      ),
    ).toEqual([])
  })

  test('timeout with Pause needs an operator, and the node is taken if the gate is met later', () => {
    const wait = [
      { after: 1000, seen: unmet },
      { after: 5 * MINUTE - 1001, seen: unmet },
    ]
    expect(holdsOn(run(world({ timeout: '5m' }), wait), PLAN, 'a')).toEqual(['GatePending'])
    const late = run(world({ timeout: '5m' }), [...wait, { after: 1, seen: unmet }])
    expect(first(late)).toMatchObject({
      reason: 'GateFailed',
      endedBy: 'person',
      message:
        'gate "g" of RolloutPolicy default was not met within 5m: ConfigMap x/y: .data.ok is no, not yes',
    })
    const status = actions(late, 'writeStatus')[0]?.status.conditions?.find(
      ({ type }) => type === 'Stalled',
    )
    expect(status).toMatchObject({ status: 'True', reason: 'GateFailed' })
    expect(
      claims(
        run(world({ timeout: '5m' }), [
          ...wait,
          { after: 1, seen: unmet },
          { after: 1000, seen: met },
        ]),
      ),
    ).toEqual(['b'])
  })

  test('timeout starts again if the gate was met in between', () => {
    const steps = [
      { after: 1000, seen: unmet },
      { after: 4 * MINUTE, seen: unmet },
      { after: 1000, seen: met },
      { after: 1000, seen: unmet },
    ]
    expect(
      holdsOn(
        run(world({ timeout: '5m' }), [...steps, { after: 4 * MINUTE, seen: unmet }]),
        PLAN,
        'a',
      ),
    ).toEqual(['GatePending'])
  })

  test('timeout with Continue ignores the gate, with one event', () => {
    const late = run(world({ timeout: '5m', onTimeout: 'Continue' }), [
      { after: 1000, seen: unmet },
      { after: 5 * MINUTE, seen: unmet },
    ])
    expect(claims(late)).toEqual(['b'])
    expect(
      actions(late, 'event')
        .filter(({ reason }) => reason === 'GatePassedOver')
        .map(({ message }) => message),
    ).toEqual([
      'Node b: gate "g" of RolloutPolicy default was not met within 5m: ConfigMap x/y: .data.ok is no, not yes; the rollout continues because the gate sets onTimeout: Continue',
    ])
    const again = run(world({ timeout: '5m', onTimeout: 'Continue' }), [
      { after: 1000, seen: unmet },
      { after: 5 * MINUTE, seen: unmet },
      { after: 1000, seen: unmet },
    ])
    expect(actions(again, 'event').filter(({ reason }) => reason === 'GatePassedOver')).toEqual([])
  })

  test('timeout 0s with Continue waits for the first result', () => {
    expect(
      claims(run(world({ timeout: '0s', onTimeout: 'Continue' }), [{ after: MINUTE }])),
    ).toEqual([])
    expect(
      claims(run(world({ timeout: '0s', onTimeout: 'Continue' }), [{ after: 1, seen: unmet }])),
    ).toEqual(['b'])
  })

  test('timeout with Fail stops the Plan at this hash until it is retried or edited', () => {
    const late = run(world({ timeout: '5m', onTimeout: 'Fail' }), [
      { after: 1000, seen: unmet },
      { after: 5 * MINUTE, seen: unmet },
    ])
    expect(claims(late)).toEqual([])
    const planState = actions(late, 'annotatePlan')[0]?.state
    expect(planState?.gate).toMatchObject({
      name: 'g',
      hash: hashOf(aPlan('p')),
      retrySeen: '',
      generation: 1,
    })
    const spec = { gates: [gate(['NodeStart'], { timeout: '5m', onTimeout: 'Fail' })] }
    const stopped = (view: KnownPlan, policy: object = spec) =>
      decide(ready(withPlanState(view, { gate: planState?.gate }), policy, [aNode('a')]))
    expect(planHolds(stopped(aPlan('p')), PLAN)).toEqual(['GateFailed'])
    expect(asked(stopped(aPlan('p')))).toEqual([])
    // With another value of retry, another hash, an edited Plan, or a policy without the gate, the
    // failure does not count.
    expect(
      planHolds(stopped(aPlan('p', {}, { annotations: { 'drover.io/retry': '1' } })), PLAN),
    ).toEqual([])
    expect(planHolds(stopped(aPlan('p', { version: 'v1.33.5+rke2r1' })), PLAN)).toEqual([])
    expect(planHolds(stopped(aPlan('p', {}, { generation: 2 })), PLAN)).toEqual([])
    expect(claims(stopped(aPlan('p'), {}))).toEqual(['a'])
  })

  test('is not evaluated for a node that has been taken', () => {
    const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
    const taken = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', {
        work: aWork(view),
        cordon: { at: '2026-03-02T11:59:00Z', plan: PLAN },
      }),
    })
    const decision = decide(ready(view, { gates: [gate(['NodeStart'])] }, [taken]))
    expect([asked(decision), actions(decision, 'createJob').length]).toEqual([[], 1])
  })
})

describe('podsAbsent', () => {
  const pods = (...where: readonly string[]): GateSeen => ({
    is: 'pods',
    pods: where.map((node, index) => ({ namespace: 'batch', name: `long-${index}`, node })),
  })
  const world = (onNode: boolean, stableFor = '0s') =>
    ready(
      withPlanState(aPlan('p', { concurrency: 2 })),
      {
        gates: [
          {
            name: 'g',
            at: ['NodeStart'],
            podsAbsent: { selector: { matchLabels: { a: 'b' } }, onNode },
            stableFor,
          },
        ],
      },
      [aNode('a'), aNode('b')],
    )

  test('with onNode holds only the nodes with such a pod', () => {
    const decision = run(world(true), [{ after: 1000, seen: pods('a', 'a') }])
    expect(claims(decision)).toEqual(['b'])
    expect(first(decision)?.message).toBe(
      'waiting for gate "g" of RolloutPolicy default: pod batch/long-0 and 1 more still present on node a',
    )
  })

  test('with onNode lets only one other node pull in place of a held node', () => {
    const nodes = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((name) => aNode(name))
    const start = world(true)
    // Node b is first in the queue, and only it has the image.
    const pulled = start.pods.slice(1)
    const step = { after: 1000, seen: pods('b') }
    const decision = run({ ...start, nodes, pods: pulled }, [step, step])
    // Two nodes pull for the free slots, and two pull ahead.
    expect(actions(decision, 'createPod')).toHaveLength(4)
  })

  test('with onNode counts stableFor for each node separately', () => {
    const start = world(true, '1m')
    const steps = [pods('a'), pods('a'), pods('a'), pods('a'), pods('a')].map((seen) => ({
      after: 15_000,
      seen,
    }))
    expect(claims(run(start, steps))).toEqual(['b'])
    expect(claims(run(start, [...steps, { after: 1000, seen: pods() }]))).toEqual(['b'])
  })

  test('without onNode holds all nodes, even for a pod without a node', () => {
    const decision = run(world(false), [{ after: 1000, seen: pods('') }])
    expect(claims(decision)).toEqual([])
    expect(first(decision)?.message).toBe(
      'waiting for gate "g" of RolloutPolicy default: pod batch/long-0 still present',
    )
    expect(claims(run(world(false), [{ after: 1000, seen: pods() }])).toSorted()).toEqual([
      'a',
      'b',
    ])
  })
})

describe('PlanStart', () => {
  const spec = { gates: [gate(['PlanStart'])] }

  test('holds the Plan before anything is changed, including image pulls', () => {
    const world = { ...ready(withPlanState(aPlan('p')), spec, [aNode('a')]), pods: [] }
    const decision = run(world, [{ after: 1000, seen: unmet }])
    expect([planHolds(decision, PLAN), actions(decision, 'createPod')]).toEqual([
      ['GatePending'],
      [],
    ])
    expect(
      claims(
        run(ready(withPlanState(aPlan('p')), spec, [aNode('a')]), [{ after: 1000, seen: met }]),
      ),
    ).toEqual(['a'])
  })

  test('is not evaluated if something else holds the Plan, or after the rollout has begun', () => {
    expect(
      asked(
        decide(
          ready(withPlanState(aPlan('p', {}, { annotations: { 'drover.io/paused': 'x' } })), spec, [
            aNode('a'),
          ]),
        ),
      ),
    ).toEqual([])
    const view = withPlanState(aPlan('p'))
    const done = aNode('a', { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } })
    const begun = decide(ready(view, spec, [done, aNode('b')]))
    expect([asked(begun), claims(begun)]).toEqual([[], ['b']])
    const first = withPlanState(aPlan('p', { concurrency: 2 }, { status: { applying: ['a'] } }))
    const taken = aNode('a', { record: aRecord('a', { work: aWork(first) }) })
    const second = decide(ready(first, spec, [taken, aNode('b')]))
    expect([asked(second), claims(second)]).toEqual([[], ['b']])
  })

  test('is evaluated while a node stands in a slot that was given back when the Plan was edited', () => {
    const view = withPlanState(aPlan('p', { concurrency: 2 }, { status: { applying: ['a'] } }), {
      adopt: [],
    })
    const waits = run(ready(view, spec, [aNode('a'), aNode('b')]), [{ after: 20_000, seen: unmet }])
    expect([planHolds(waits, PLAN), claims(waits)]).toEqual([['GatePending'], []])
    // A node that was claimed for this hash, or that SUC is at work on, has begun it.
    const confirmed = new Set([`uid-p/${hashOf(view)}/uid-a`])
    expect(asked(decide(ready(view, spec, [aNode('a'), aNode('b')], { confirmed })))).toEqual([])
    expect(
      asked(decide(ready(withPlanState(view, { adopt: ['a'] }), spec, [aNode('a'), aNode('b')]))),
    ).toEqual([])
  })

  test('is evaluated again for another hash', () => {
    const view = withPlanState(aPlan('p'))
    const old = aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'old' } })
    expect(asked(decide(ready(view, spec, [old])))).toHaveLength(1)
  })
})

describe('WaveEnd', () => {
  const spec = { waves: [{ name: 'canary', size: 1, soak: '1m' }], gates: [gate(['WaveEnd'])] }
  const base = aPlan('p')
  const done = (name: string) =>
    aNode(name, { labels: { 'plan.upgrade.cattle.io/p': hashOf(base) } })
  const waves = (more: object = {}) => ({
    hash: hashOf(base),
    of: [{ name: 'canary', members: ['a'], ...more }],
  })
  const soaked = { doneAt: '2026-03-02T11:00:00Z' }

  test('holds the next wave, and is evaluated only after the soak time', () => {
    const soaking = decide(
      ready(withPlanState(base, { waves: waves({ doneAt: '2026-03-02T11:59:30Z' }) }), spec, [
        done('a'),
        aNode('b'),
      ]),
    )
    expect([holdsOn(soaking, PLAN, 'b'), asked(soaking)]).toEqual([['WaveSoaking'], []])
    const decision = run(
      ready(withPlanState(base, { waves: waves(soaked) }), spec, [done('a'), aNode('b')]),
      [{ after: 1000, seen: unmet }],
    )
    expect([holdsOn(decision, PLAN, 'b'), claims(decision)]).toEqual([['GatePending'], []])
  })

  test('is recorded when it is met, and not evaluated again', () => {
    const world = ready(withPlanState(base, { waves: waves(soaked) }), spec, [
      done('a'),
      aNode('b'),
    ])
    const decision = run(world, [{ after: 1000, seen: met }])
    expect(actions(decision, 'annotatePlan')[0]?.state.waves?.of[0]).toMatchObject({
      name: 'canary',
      gatedAt: '2026-03-02T12:00:01Z',
    })
    const after = decide(
      ready(
        withPlanState(base, { waves: waves({ ...soaked, gatedAt: '2026-03-02T12:00:01Z' }) }),
        spec,
        [done('a'), aNode('b')],
      ),
    )
    expect([asked(after), claims(after)]).toEqual([[], ['b']])
  })

  test('must be met before approval is requested', () => {
    const manual = { ...spec, waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }
    const world = ready(withPlanState(base, { waves: waves(soaked) }), manual, [
      done('a'),
      aNode('b'),
    ])
    expect(holdsOn(run(world, [{ after: 1000, seen: unmet }]), PLAN, 'b')).toEqual(['GatePending'])
    expect(holdsOn(run(world, [{ after: 1000, seen: met }]), PLAN, 'b')).toEqual([
      'AwaitingApproval',
    ])
  })

  test('is not evaluated after the last node, even with webhooks', () => {
    const notifying = {
      ...spec,
      waves: [{ name: 'canary', size: 1, approval: 'Manual' }],
      notify: [{ url: 'https://hooks.example.com/x' }],
    }
    const behind = decide(
      ready(withPlanState(base, { waves: waves(soaked) }), notifying, [done('a')]),
    )
    expect(asked(behind)).toEqual([])
    expect(
      asked(
        decide(
          ready(withPlanState(base, { waves: waves(soaked) }), notifying, [done('a'), aNode('b')]),
        ),
      ),
    ).toHaveLength(1)
  })

  test('without waves makes the policy unreadable', () => {
    const decision = decide(
      ready(withPlanState(base), { gates: [gate(['WaveEnd'])] }, [aNode('a')]),
    )
    expect(decision.reports.get(PLAN)?.blockers[0]).toMatchObject({
      reason: 'PolicyUnreadable',
      message:
        'RolloutPolicy default is invalid: spec.gates[0].at: WaveEnd can be used only if spec.waves is set',
    })
  })
})

describe('NodeEnd', () => {
  const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
  const job: JobView = aJob('apply', 'a', { uid: 'job', complete: true })
  const work = aWork(view, { startedAt: '2026-03-02T11:59:10Z', jobUID: 'job', gated: true })
  const proven = (more: Partial<NodeView> = {}, record: Partial<NodeRecord> = {}) =>
    aNode('a', {
      kubeletVersion: NEW,
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', { work, cordon: { at: '2026-03-02T11:59:00Z', plan: PLAN }, ...record }),
      ...more,
    })
  const world = (more: object = {}, node = proven()) =>
    ready(view, { gates: [gate(['NodeEnd'], more)], verify: { minReadySeconds: 0 } }, [node], {
      jobs: [job],
    })

  test('keeps an upgraded node cordoned until it is met', () => {
    const held = run(world(), [{ after: 1000, seen: unmet }])
    expect([holdsOn(held, PLAN, 'a'), actions(held, 'patchNode')]).toEqual([['GatePending'], []])
    expect(held.reports.get(PLAN)?.nodes.get('a')?.phase).toBe('Verifying')
    const done = run(world(), [{ after: 1000, seen: met }])
    expect(actions(done, 'patchNode')[0]).toMatchObject({
      unschedulable: false,
      labels: { 'plan.upgrade.cattle.io/p': hashOf(view) },
    })
  })

  test('does not keep a node at a release that its Plan is rolling back', () => {
    const annotations = { 'drover.io/rollback': `${NEW}>${OLD}` }
    const back = withPlanState(
      aPlan('p', { version: OLD }, { status: { applying: ['a'] }, annotations }),
    )
    const decision = run({ ...world(), plans: [back] }, [{ after: 1000, seen: unmet }])
    expect(holdsOn(decision, PLAN, 'a')).not.toContain('GatePending')
    expect(actions(decision, 'patchNode')).not.toEqual([])
  })

  test('is not evaluated before the node is Ready at the target', () => {
    expect(asked(decide(world({}, proven({ ready: 'False' }))))).toEqual([])
    expect(asked(decide(world({}, proven({ kubeletVersion: 'v1.33.3+rke2r1' }))))).toEqual([])
  })

  test('with Fail makes the node fail and leaves it cordoned', () => {
    const late = run(world({ timeout: '5m', onTimeout: 'Fail' }), [
      { after: 1000, seen: unmet },
      { after: 5 * MINUTE, seen: unmet },
    ])
    const [patch] = actions(late, 'patchNode')
    expect(patch).not.toHaveProperty('unschedulable')
    expect(patch?.record).toMatchObject({
      cordon: { plan: PLAN },
      past: { [PLAN]: { reason: 'GateFailed', attempts: 1 } },
    })
  })

  test('is evaluated again for a node that failed by it, and the node is done without another run when it is met', () => {
    const past = aFailure(view, {
      reason: 'GateFailed',
      message: 'm',
      at: '2026-03-02T11:59:30Z',
      target: work.target,
    })
    const failed = proven({}, { work: undefined, past: { [PLAN]: past } })
    const held = run(world({}, failed), [{ after: 1000, seen: unmet }])
    expect(holdsOn(held, PLAN, 'a')).toEqual(['PreviousFailure', 'GatePending'])
    expect(held.reports.get(PLAN)?.nodes.get('a')?.phase).toBe('Failed')
    const well = run(world({}, failed), [{ after: 1000, seen: met }])
    expect(holdsOn(well, PLAN, 'a')).toEqual(['Verifying'])
    const unread = run(ready(view, { gates: [gate(['WaveEnd'])] }, [failed]), [{ after: 1000 }])
    expect(holdsOn(unread, PLAN, 'a')).toEqual(['PreviousFailure', 'PolicyUnreadable'])
  })

  test('holds the node while the policy is unreadable', () => {
    const broken = ready(
      view,
      { gates: [gate(['WaveEnd'])], verify: { minReadySeconds: 0 } },
      [proven()],
      { jobs: [job] },
    )
    const decision = run(broken, [{ after: 1000 }, { after: 20_000 }])
    expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
      ['PolicyUnreadable'],
      [],
    ])
  })

  test('does not hold a node in an unreadable policy if there was no such gate at the claim', () => {
    const { gated: _gated, ...plain } = work
    const broken = ready(view, { gates: [gate(['WaveEnd'])] }, [proven({}, { work: plain })], {
      jobs: [job],
    })
    expect(
      actions(run(broken, [{ after: 1000 }, { after: 20_000 }]), 'patchNode')[0],
    ).toMatchObject({ unschedulable: false })
  })

  test('added by an edit does not apply to a node that has been taken', () => {
    const { gated: _gated, ...plain } = work
    const decision = decide(world({}, proven({}, { work: plain })))
    expect([asked(decision), actions(decision, 'patchNode')[0]?.unschedulable]).toEqual([[], false])
  })

  test('of a deleted policy does not hold a node that has been started', () => {
    const gone = { ...world(), policies: [] }
    expect(actions(run(gone, [{ after: 1000 }, { after: 20_000 }]), 'patchNode')[0]).toMatchObject({
      unschedulable: false,
    })
  })

  test('does not make a node fail that is not Ready for a moment while it waits', () => {
    const waited = [
      { after: 1000, seen: unmet },
      { after: 20_000, seen: unmet },
    ]
    const away = (ms: number) => {
      let decision = run(world(), waited)
      const mono = NOW.mono + 21_000
      let since = new Map(
        [...decision.timers].map((fact) => [fact, { wall: NOW.wall, mono: NOW.mono }]),
      )
      // Long after the end of the Job and its deadline.
      for (const at of [mono + 3 * 3600_000, mono + 3 * 3600_000 + ms]) {
        const now = { wall: NOW.wall + at - NOW.mono, mono: at }
        decision = decide({ ...world({}, proven({ ready: 'False' })), now, timers: since })
        since = new Map([...decision.timers].map((fact) => [fact, since.get(fact) ?? now]))
      }
      return decision
    }
    expect(actions(away(60_000), 'patchNode')).toEqual([])
    expect(actions(away(16 * MINUTE), 'patchNode')[0]?.record.past?.[PLAN]).toMatchObject({
      reason: 'NodeNotReady',
    })
  })
})
