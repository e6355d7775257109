/**
 * What the conditions of a Plan say in each of its states, to people and to tools that read those
 * of kstatus.
 */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { dated, leadingBlocker } from '../../../../src/rollout/status/conditions.ts'
import {
  aBlocked,
  actions,
  aFailed,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'

const plan = aPlan('p')
const done = (name: string, more: Partial<NodeView> = {}) =>
  aNode(name, {
    kubeletVersion: NEW,
    labels: { 'plan.upgrade.cattle.io/p': hashOf(plan) },
    ...more,
  })

const statusOf = (
  view: KnownPlan,
  nodes: readonly NodeView[],
  more: Parameters<typeof aWorld>[0] = {},
) => actions(decide(aWorld({ plans: [view], nodes, ...more })), 'writeStatus')[0]?.status
/** The conditions by type, without those that only say that the Plan is valid and has a version. */
const said = (
  view: KnownPlan,
  nodes: readonly NodeView[],
  more: Parameters<typeof aWorld>[0] = {},
) =>
  Object.fromEntries(
    (statusOf(view, nodes, more)?.conditions ?? [])
      .filter(({ reason }) => reason !== 'PlanIsValid' && reason !== 'Version')
      .map(({ type, status, reason, message }) => [type, `${status} ${reason}: ${message}`]),
  )

describe('the conditions of a Plan', () => {
  test('that is complete', () => {
    expect(said(plan, [done('a')])).toEqual({
      Complete: 'True Complete: ',
      Ready: 'True Complete: 1 of 1 nodes upgraded',
      Reconciling: 'False Complete: 1 of 1 nodes upgraded',
      Stalled: 'False Complete: ',
    })
  })

  test('that has no nodes', () => {
    expect(said(plan, [])).toEqual({
      Complete: 'True Complete: spec.nodeSelector matches no nodes',
      Ready: 'True NoMatchingNodes: 0 of 0 nodes upgraded',
      Reconciling: 'False NoMatchingNodes: 0 of 0 nodes upgraded',
      Stalled: 'False NoMatchingNodes: ',
    })
  })

  test('that leaves out nodes with Windows', () => {
    const [w1, w2] = [aNode('w1', { windows: true }), aNode('w2', { windows: true })]
    expect(said(plan, [done('a'), w1])).toMatchObject({
      Complete: 'True Complete: 1 Windows node skipped',
      Ready: 'True Complete: 1 of 1 nodes upgraded, 1 Windows node skipped',
    })
    expect(said(plan, [w1, w2])['Complete']).toBe('True Complete: 2 Windows nodes skipped')
  })

  test('at work', () => {
    const busy = aPlan('p', { concurrency: 2 }, { status: { applying: ['b', 'a'] } })
    const nodes = ['a', 'b'].map((name) =>
      aNode(name, { record: aRecord(name, { work: aWork(busy) }) }),
    )
    expect(said(busy, [...nodes, done('c')])).toEqual({
      Complete: 'False SyncJob: 1 of 3 nodes upgraded; in progress: a, b',
      Ready: 'False SyncJob: 1 of 3 nodes upgraded; in progress: a, b',
      Reconciling: 'True Progressing: 1 of 3 nodes upgraded',
      Stalled: 'False Progressing: ',
    })
  })

  test('that waits for a person', () => {
    const paused = aPlan('p', {}, { annotations: { 'drover.io/paused': 'true' } })
    const why = 'Paused: the Plan is paused; remove annotation drover.io/paused to resume'
    expect(said(paused, [aNode('a')])).toEqual({
      Complete: `False ${why}`,
      Ready: `False ${why}`,
      Reconciling: 'False Paused: 0 of 1 nodes upgraded',
      Stalled: `True ${why}`,
    })
  })

  test('whose window is closed: without those of kstatus, or Flux would wait until it opens', () => {
    const closed = aPlan('p', {
      window: { days: ['tuesday'], startTime: '01:00', endTime: '02:00' },
    })
    expect(said(closed, [aNode('a')])).toEqual({
      Complete:
        'False Waiting: the maintenance window is closed and opens at 2026-03-03T01:00:00.000Z',
    })
    const busy = aPlan('p', closed.plan.spec, { status: { applying: ['a'] } })
    const started = aWork(busy, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' })
    expect(
      Object.keys(said(busy, [aNode('a', { record: aRecord('a', { work: started }) })])),
    ).toContain('Ready')
  })

  test('that has failed on a node', () => {
    const stopped = aPlan('p', {}, { status: { applying: ['a'] } })
    expect(said(stopped, [aFailed(stopped, 'a')])).toEqual({
      Complete: 'False JobFailed: exit 1',
      Ready: 'False NodeFailed: exit 1',
      Reconciling: 'False NodeFailed: 0 of 1 nodes upgraded',
      Stalled: 'True NodeFailed: exit 1',
    })
    expect(
      said(stopped, [aFailed(stopped, 'a', { reason: 'NodeLost', message: 'silent' })])['Complete'],
    ).toBe('False JobFailed: Node a: NodeLost: silent')
  })

  test('that its policy has stopped after too many failures', () => {
    const policies = [aPolicy({ failure: { maxFailures: 1 } })]
    const stopped = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
    expect(said(stopped, [aFailed(stopped, 'a'), aNode('b')], { policies })['Ready']).toMatch(
      /^False MaxFailuresExceeded: the rollout has stopped because 1 node failed \(a\)/,
    )
    const more = withPlanState(aPlan('p', { concurrency: 2 }, { status: { applying: ['a', 'b'] } }))
    expect(
      said(more, [aFailed(more, 'a'), aFailed(more, 'b'), aNode('c')], { policies })['Ready'],
    ).toMatch(/because 2 nodes failed \(a, …\)/)
  })

  test('that is not valid, or has no version', () => {
    const invalid = aPlan('p', {
      drain: { podSelector: { matchExpressions: [{ key: 'a', operator: 'Odd' }] } },
    })
    expect(said(invalid, [aNode('a')])).toMatchObject({
      Complete: 'False NotReady: plan is not valid and resolved',
      Validated: expect.stringMatching(/^False Error: .*Odd/),
    })
    const url = 'https://c.example'
    const waiting = (conditions: KnownPlan['plan']['status']['conditions'] = []) =>
      aPlan(
        'p',
        { version: '', channel: url },
        { status: { conditions, latestVersion: 'v1', latestHash: 'x' } },
      )
    expect(said(waiting(), [aNode('a')])['LatestResolved']).toBeUndefined()
    expect(
      said(waiting([{ type: 'LatestResolved', status: 'False' }]), [aNode('a')])['LatestResolved'],
    ).toBe('Unknown Resolving: waiting for the channel server to respond')
    const answer = (found: { is: 'Ok'; value: string } | { is: 'Failed'; error: string }) => ({
      answers: answers('channel', [[url, { at: NOW.mono, ...found }]]),
    })
    expect(
      said(waiting(), [aNode('a')], answer({ is: 'Failed', error: '502' }))['LatestResolved'],
    ).toBe(`False Error: cannot resolve channel ${url}: 502`)
    // What was resolved before stays in the status.
    expect(statusOf(waiting(), [aNode('a')])).toMatchObject({
      latestVersion: 'v1',
      latestHash: 'x',
    })
  })
})

test('a condition keeps the time of its last change, and that of its last transition', () => {
  const old = {
    type: 'Complete',
    status: 'False',
    reason: 'Paused',
    message: 'x',
    lastUpdateTime: 'u',
    lastTransitionTime: 't',
  } as const
  const other = { ...old, type: 'Other' }
  const now = '2026-03-02T12:00:00Z'
  const times = (more: object) => {
    const { lastUpdateTime, lastTransitionTime } = dated({ ...old, ...more }, [other, old], NOW)
    return [lastUpdateTime, lastTransitionTime]
  }
  expect([
    times({}),
    times({ message: 'y' }),
    times({ reason: 'y' }),
    times({ status: 'True' }),
    times({ type: 'New' }),
  ]).toEqual([
    ['u', 't'],
    [now, 't'],
    [now, 't'],
    [now, now],
    [now, now],
  ])
})

test('the leading hold is as old as the status says, because a new leader has seen it for a moment only', () => {
  const found = { reason: 'Paused', message: 'x', endedBy: 'person', since: NOW.wall } as const
  const since = (more: object) => {
    const before = {
      reason: 'Paused',
      message: '',
      since: '2026-03-01T00:00:00Z',
      endedBy: 'person',
      ...more,
    } as const
    return leadingBlocker(found, 'a', before, NOW).since
  }
  expect([
    since({ node: 'a' }),
    since({ node: 'b' }),
    since({ node: 'a', reason: 'Aborted' }),
    since({ node: 'a', since: '2027-01-01T00:00:00Z' }),
  ]).toEqual([
    '2026-03-01T00:00:00Z',
    '2026-03-02T12:00:00Z',
    '2026-03-02T12:00:00Z',
    '2026-03-02T12:00:00Z',
  ])
  expect(leadingBlocker({ ...found, retryAt: NOW.wall }, undefined, undefined, NOW)).toEqual({
    reason: 'Paused',
    message: 'x',
    since: '2026-03-02T12:00:00Z',
    endedBy: 'person',
  })
  expect(
    leadingBlocker(
      { ...found, endedBy: 'time', retryAt: NOW.wall, blockedBy: 'Node//a' },
      undefined,
      undefined,
      NOW,
    ),
  ).toMatchObject({
    retryAt: '2026-03-02T12:00:00Z',
    blockedBy: 'Node//a',
  })
})

test('of many nodes, those are listed that a person can put right, before those that only wait for them', () => {
  const others = Array.from({ length: 60 }, (_, index) => aNode(`b${index}`))
  const view = withPlanState(aPlan('p', { drain: {} }))
  const quarantined = aRecord('a', {
    blocked: { [view.key]: aBlocked(view, { how: 'Quarantine' }) },
    cordon: { at: '2026-03-02T11:50:00Z', plan: view.key },
  })
  const a = aNode('a', { unschedulable: true, cordonOwner: 'drover', record: quarantined })
  for (const spec of [{ drain: { maxBlockedNodes: 0 } }, { budget: { maxUnavailable: 1 } }]) {
    const nodeStatuses =
      statusOf(view, [a, ...others], { policies: [aPolicy(spec)] })?.nodeStatuses ?? []
    expect([nodeStatuses.length, nodeStatuses[0]?.name, nodeStatuses[1]?.name.slice(0, 1)]).toEqual(
      [20, 'a', 'b'],
    )
    expect(nodeStatuses[0]?.message).toContain('default/web')
  }
})

test('of many nodes, one that is tried again later is listed before those whose wave comes after it', () => {
  const others = Array.from({ length: 60 }, (_, index) => aNode(`b${index}`))
  const plan = aPlan('p', { drain: {} })
  const view = withPlanState(plan, {
    waves: { hash: hashOf(plan), of: [{ name: 'canary', members: ['a'] }] },
  })
  const a = aNode('a', {
    record: aRecord('a', { blocked: { [view.key]: aBlocked(view, { how: 'Release' }) } }),
  })
  const policies = [
    aPolicy({
      waves: [{ name: 'canary', size: 1 }],
      drain: { timeout: '30m', onTimeout: 'Release' },
    }),
  ]
  const [first] = statusOf(view, [a, ...others], { policies })?.nodeStatuses ?? []
  expect(first).toMatchObject({ name: 'a', reason: 'DrainPutOff' })
})
