/**
 * Hooks: what is requested on a node, which acknowledgements count, and that no annotation is left.
 */
import { describe, expect, test } from '@jest/globals'
import type { NodeRecord, Work } from '../../../../src/api/state/record.ts'
import { nodeView, sameNode } from '../../../../src/controller/watch/views.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { applyJobName } from '../../../../src/suc/names.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import type {
  JobView,
  Moment,
  NodeView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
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
  NEW,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const ACK = 'example.com/ready'
const hooks = {
  before: [{ name: 'cmdb', ackAnnotation: ACK, timeout: '1h' }],
  after: [{ name: 'smoke', ackAnnotation: 'example.com/ok' }],
}

const base = aPlan('p', {}, { status: { applying: ['a'] } })
const view = withPlanState(base)
const short = hashOf(base).slice(0, 8)
const BEFORE = `before/${short}/1/20260302T115900Z`
const AFTER = `after/${short}/1/20260302T115900Z`

const world = (
  spec: object,
  node: NodeView,
  more: Partial<Omit<ClusterState, 'observed'>> = {},
): ClusterState => aWorld({ plans: [view], policies: [aPolicy(spec)], nodes: [node], ...more })

const taken = (
  work: Partial<Work> = {},
  more: Partial<NodeView> = {},
  record: Partial<NodeRecord> = {},
) => aNode('a', { record: aRecord('a', { work: aWork(view, work), ...record }), ...more })

const asking = (request: string, ...acks: string[]) => ({ hook: { request, acks } })

/** Decides on the same world several times as time passes. */
function later(start: ClusterState, ...after: number[]): Decision {
  let since = new Map<string, Moment>()
  let now: Moment = NOW
  let decision = decide({ ...start, now, timers: since })
  for (const ms of after) {
    since = new Map([...decision.timers].map((fact) => [fact, since.get(fact) ?? now]))
    now = { wall: now.wall + ms, mono: now.mono + ms }
    decision = decide({ ...start, now, timers: since })
  }
  return decision
}

describe('before', () => {
  const spec = { hooks: { before: hooks.before } }

  test('a claimed node gets its record and the request in one patch, and is not cordoned', () => {
    const decision = decide({
      ...world(spec, aNode('a')),
      confirmed: new Set([`uid-p/${hashOf(base)}/uid-a`]),
    })
    const [patch] = actions(decision, 'patchNode')
    expect(patch).toMatchObject({
      hook: `before/${short}/1/20260302T120000Z/${patch?.record.work?.claim}`,
      record: { work: { attempt: 1 } },
    })
    expect(patch).not.toHaveProperty('unschedulable')
  })

  test('a node without hooks is cordoned at once', () => {
    const decision = decide({
      ...world({}, aNode('a')),
      confirmed: new Set([`uid-p/${hashOf(base)}/uid-a`]),
    })
    expect(actions(decision, 'patchNode')[0]).toMatchObject({ unschedulable: true })
    expect(actions(decision, 'patchNode')[0]).not.toHaveProperty('hook')
  })

  test('a node waits until the hook has written the token of this attempt', () => {
    for (const node of [
      taken({}, asking(BEFORE)),
      taken({}, asking(BEFORE, 'example.com/other')),
    ]) {
      const decision = decide(world(spec, node))
      expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
        ['HookPending'],
        [],
      ])
      expect(decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message).toBe(
        `waiting for hook cmdb to set annotation ${ACK}=${BEFORE} on node a`,
      )
    }
  })

  test('while the policy is gone, a node that was to wait for its hooks is not prepared either', () => {
    const prepares = withPlanState(
      aPlan('p', { prepare: { image: 'x' } }, { status: { applying: ['a'] } }),
      {
        policy: {
          name: 'default',
          uid: 'uid-default',
          hash: hashOf(aPlan('p', { prepare: { image: 'x' } })),
        },
      },
    )
    const request = `before/${hashOf(prepares).slice(0, 8)}/1/20260302T115900Z`
    const node = aNode('a', { record: aRecord('a', { work: aWork(prepares) }), ...asking(request) })
    const gone = decide(aWorld({ plans: [prepares], policies: [], nodes: [node] }))
    expect([actions(gone, 'createJob'), holdsOn(gone, PLAN, 'a')]).toEqual([[], ['PolicyGone']])
  })

  test('a missing request or one of an earlier attempt is replaced, and its acknowledgement does not count', () => {
    const old = `before/${short}/1/20260301T000000Z`
    for (const more of [
      {},
      asking(old, ACK),
      asking(AFTER, ACK),
      asking(`before/${short}/2/20260302T115900Z`, ACK),
    ]) {
      const decision = decide(world(spec, taken({}, more)))
      expect(
        actions(decision, 'patchNode').map(({ hook, unschedulable }) => [hook, unschedulable]),
      ).toEqual([[BEFORE, undefined]])
      expect(holdsOn(decision, PLAN, 'a')).toEqual(['HookPending'])
    }
  })

  test('an acknowledgement is recorded before the cordon, and is not requested again', () => {
    const acked = decide(world(spec, taken({}, asking(BEFORE, ACK))))
    expect(actions(acked, 'patchNode').map(({ record }) => record.work?.hookedAt)).toEqual([
      '2026-03-02T12:00:00Z',
    ])
    const next = decide(world(spec, taken({ hookedAt: '2026-03-02T11:59:30Z' }, asking(BEFORE))))
    expect(actions(next, 'patchNode')[0]).toMatchObject({ unschedulable: true })
    expect(holdsOn(next, PLAN, 'a')).toEqual([])
  })

  test('hooks that the policy got during an upgrade are not asked when the upgrade Job is made again', () => {
    const cordon = { at: '2026-03-02T11:50:00Z', plan: PLAN }
    const node = taken(
      { attempt: 2, deletions: 1 },
      { unschedulable: true, cordonOwner: 'drover' },
      { cordon },
    )
    const decision = decide(world(spec, node))
    expect([actions(decision, 'patchNode').length, actions(decision, 'createJob').length]).toEqual([
      0, 1,
    ])
  })

  test('every hook must acknowledge, and the missing ones are named', () => {
    const both = {
      hooks: { before: [...hooks.before, { name: 'lb', ackAnnotation: 'example.com/lb' }] },
    }
    expect(holdsOn(decide(world(both, taken({}, asking(BEFORE)))), PLAN, 'a')).toEqual([
      'HookPending',
      'HookPending',
    ])
    const one = decide(world(both, taken({}, asking(BEFORE, ACK))))
    expect(
      one.reports
        .get(PLAN)
        ?.nodes.get('a')
        ?.blockers.map(({ message }) => message),
    ).toEqual([`waiting for hook lb to set annotation example.com/lb=${BEFORE} on node a`])
  })

  test('after its timeout a hook needs an operator, and an acknowledgement still counts', () => {
    const waiting = world(spec, taken({}, asking(BEFORE)))
    expect(later(waiting, 3_599_999).wakeAt).toBe(NOW.mono + 3_600_000)
    expect(holdsOn(later(waiting, 3_599_999), PLAN, 'a')).toEqual(['HookPending'])
    const late = later(waiting, 3_600_000)
    expect(late.reports.get(PLAN)?.nodes.get('a')?.blockers[0]).toMatchObject({
      reason: 'HookOverdue',
      endedBy: 'person',
      message: `hook cmdb did not set annotation ${ACK}=${BEFORE} on node a within 1h`,
    })
    expect(
      actions(late, 'writeStatus')[0]?.status.conditions?.find(({ type }) => type === 'Stalled'),
    ).toMatchObject({
      status: 'True',
      reason: 'HookOverdue',
    })
  })

  test('a node is not cordoned without its hooks while the policy is unreadable', () => {
    const broken = {
      hooks: { before: hooks.before },
      windows: [{ start: 'never', duration: '1h' }],
    }
    const decision = decide(world(broken, taken({}, asking(BEFORE))))
    expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
      ['PolicyUnreadable'],
      [],
    ])
  })

  test('hooks added by an edit do not apply to a node that is already cordoned', () => {
    const cordoned = (at: string, more: Partial<Work> = {}) =>
      taken(more, { unschedulable: true, cordonOwner: 'drover' }, { cordon: { at, plan: PLAN } })
    for (const node of [
      cordoned('2026-03-02T11:59:00Z'),
      taken({ preparedAt: '2026-03-02T11:59:30Z' }),
    ]) {
      expect(holdsOn(decide(world(spec, node)), PLAN, 'a')).not.toContain('HookPending')
    }
    const marked = aJob('apply', 'a', {
      name: applyJobName('p', 'a', hashOf(base)),
      attempt: 'uid-p/1/',
      parallelism: 0,
    })
    expect(
      holdsOn(decide(world(spec, cordoned('2026-03-02T11:00:00Z'), { jobs: [marked] })), PLAN, 'a'),
    ).toEqual([])
    // A cordon of an earlier attempt does not count.
    expect(holdsOn(decide(world(spec, cordoned('2026-03-02T11:00:00Z'))), PLAN, 'a')).toEqual([
      'HookPending',
    ])
  })

  test('a node waits for the hooks that it has asked, although what an earlier attempt left seems younger: clocks disagree', () => {
    const old = { unschedulable: true, cordonOwner: 'drover' }
    const cordon = { at: '2026-03-02T12:08:00Z', plan: PLAN }
    // The node was done once, and somebody has taken its label away.
    const job = aJob('apply', 'a', {
      name: applyJobName('p', 'a', hashOf(base)),
      attempt: 'uid-p/1/',
      complete: true,
    })
    for (const [hook, holds] of [
      [asking(BEFORE), ['HookPending']],
      [{}, []],
    ] as const) {
      expect(
        holdsOn(decide(world(spec, taken({}, { ...old, ...hook }, { cordon }))), PLAN, 'a'),
      ).toEqual(holds)
      const [first] = holdsOn(decide(world(spec, taken({}, hook), { jobs: [job] })), PLAN, 'a')
      expect(first === 'HookPending').toBe(holds.length > 0)
    }
  })

  test('a node that is released loses the request', () => {
    const held = decide(world(spec, taken({}, { ...asking(BEFORE), hold: '' })))
    expect(actions(held, 'patchNode')[0]).toMatchObject({
      hook: null,
      record: expect.not.objectContaining({ work: expect.anything() }),
    })
  })
})

describe('after', () => {
  const job: JobView = aJob('apply', 'a', { uid: 'job', complete: true })
  const spec = { hooks: { after: hooks.after }, verify: { minReadySeconds: 0 } }
  const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
  const proven = (more: Partial<NodeView> = {}) =>
    taken(
      { startedAt: '2026-03-02T11:59:10Z', jobUID: 'job', gated: true },
      { kubeletVersion: NEW, unschedulable: true, cordonOwner: 'drover', ...more },
      { cordon },
    )

  test('an upgraded node gets the request and stays cordoned until it is acknowledged', () => {
    const asks = decide(world(spec, proven(), { jobs: [job] }))
    expect(
      actions(asks, 'patchNode').map(({ hook, unschedulable }) => [hook, unschedulable]),
    ).toEqual([[AFTER, undefined]])
    expect([holdsOn(asks, PLAN, 'a'), asks.reports.get(PLAN)?.nodes.get('a')?.phase]).toEqual([
      ['HookPending'],
      'Verifying',
    ])
    const waits = decide(world(spec, proven(asking(AFTER)), { jobs: [job] }))
    expect(actions(waits, 'patchNode')).toEqual([])
  })

  test('an acknowledged node is done and loses the request', () => {
    const done = decide(world(spec, proven(asking(AFTER, 'example.com/ok')), { jobs: [job] }))
    expect(actions(done, 'patchNode')[0]).toMatchObject({
      unschedulable: false,
      hook: null,
      labels: { 'plan.upgrade.cattle.io/p': hashOf(view) },
    })
  })

  test('an acknowledgement of a before hook does not count for an after hook', () => {
    const same = {
      hooks: { after: [{ name: 'smoke', ackAnnotation: ACK }] },
      verify: { minReadySeconds: 0 },
    }
    const decision = decide(world(same, proven(asking(BEFORE, ACK)), { jobs: [job] }))
    expect(actions(decision, 'patchNode').map(({ hook }) => hook)).toEqual([AFTER])
  })

  test('no request is made before the gates at NodeEnd are met', () => {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      namespace: 'x',
      name: 'y',
      expect: [{ path: '.a', operator: 'exists' }],
    }
    const gated = { ...spec, gates: [{ name: 'g', at: ['NodeEnd'], object }] }
    const decision = decide(world(gated, proven(), { jobs: [job] }))
    expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
      ['GatePending'],
      [],
    ])
  })

  test('a node is held while the policy with the hook is unreadable', () => {
    const decision = decide(
      world({ ...spec, windows: [{ start: 'never', duration: '1h' }] }, proven(asking(AFTER)), {
        jobs: [job],
      }),
    )
    expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
      ['PolicyUnreadable'],
      [],
    ])
  })

  test('a failed node that is at the target after all gets a new token, and is done when it is acknowledged', () => {
    const past = aFailure(view, {
      attempts: 2,
      reason: 'NodeLost',
      message: 'm',
      at: '2026-03-02T11:30:00Z',
    })
    const failed = (more: Partial<NodeView>) =>
      aNode('a', {
        kubeletVersion: NEW,
        unschedulable: true,
        cordonOwner: 'drover',
        record: aRecord('a', { cordon, past: { [PLAN]: past } }),
        ...more,
      })
    const token = `after/${short}/2/20260302T113000Z`
    const asks = decide(world(spec, failed({})))
    expect(
      actions(asks, 'patchNode').map(({ hook, unschedulable }) => [hook, unschedulable]),
    ).toEqual([[token, undefined]])
    expect(holdsOn(asks, PLAN, 'a')).toEqual(['PreviousFailure', 'HookPending'])
    expect(actions(decide(world(spec, failed(asking(token)))), 'patchNode')).toEqual([])
    expect(
      holdsOn(decide(world(spec, failed(asking(token, 'example.com/ok')))), PLAN, 'a'),
    ).toEqual(['Verifying'])
  })
})

test('a request without a record is removed', () => {
  const decision = decide({ ...world({}, aNode('a', asking(BEFORE))), plans: [] })
  expect(actions(decision, 'patchNode')).toMatchObject([{ node: 'a', hook: null }])
  expect(actions(decide({ ...world({}, aNode('a')), plans: [] }), 'patchNode')).toEqual([])
})

test('only the annotations of hooks are kept in the cache, and a change of them is noticed', () => {
  const raw = (annotations: Record<string, string>) =>
    nodeView({ metadata: { name: 'a', uid: 'u', annotations } }) as NodeView
  expect(raw({ [ACK]: 'x' }).hook).toBeUndefined()
  const asked = raw({ 'drover.io/hook-request': 'x', [ACK]: 'y', other: 'z' })
  expect(asked.hook).toEqual({ request: 'x', acks: [] })
  const acked = raw({ 'drover.io/hook-request': 'x', [ACK]: 'x', other: 'z' })
  expect(acked.hook).toEqual({ request: 'x', acks: [ACK] })
  expect([
    sameNode(asked, acked),
    sameNode(asked, raw({ 'drover.io/hook-request': 'x', [ACK]: 'q' })),
  ]).toEqual([false, true])
})
