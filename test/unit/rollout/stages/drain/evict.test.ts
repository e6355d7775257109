/** Which pods a pass evicts, what it says of those that are left, and when the drain is over. */
import { describe, expect, test } from '@jest/globals'
import { adviceFor } from '../../../../../src/api/reasons/advice.ts'
import { formatTime } from '../../../../../src/base/clock.ts'
import type { Pod, PodDisruptionBudget } from '../../../../../src/kube/objects/types.ts'
import { createReconcile } from '../../../../../src/rollout/reconcile/reconcile.ts'
import type {
  EvictionAnswer,
  NodeView,
} from '../../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../../src/rollout/plans/read.ts'
import { drainNode } from '../../../../../src/rollout/stages/drain/evict.ts'
import {
  aBudget,
  aNode,
  answers,
  aPlan,
  aPod,
  aPolicy,
  aWork,
  aWorld,
  NOW,
} from '../../../../support/rollout/build.ts'

interface Given {
  readonly pods: readonly Pod[]
  readonly drain?: object
  readonly policy?: object
  readonly evictions?: Readonly<Record<string, Partial<EvictionAnswer>>>
  readonly budgets?: readonly PodDisruptionBudget[]
  /** How long the drain has lasted, in milliseconds. */
  readonly lasts?: number
  /** How long the pods have been as they are, in milliseconds. */
  readonly unchanged?: number
  readonly ready?: NodeView['ready']
  readonly consistentAt?: number
  readonly applying?: readonly string[]
}

function drains(given: Given) {
  const { unchanged = 0 } = given
  const then = { mono: NOW.mono - unchanged, wall: NOW.wall - unchanged }
  const backdated = (timers: ReadonlySet<string>) =>
    reconcile(given, new Map([...timers].map((key) => [key, then])))
  // Some timers start only when another has run out.
  return backdated(backdated(backdated(new Set()).facts).facts)
}

function reconcile(given: Given, since: ReadonlyMap<string, typeof NOW>) {
  const {
    pods,
    drain = {},
    policy,
    evictions = {},
    budgets = [],
    lasts = 1000,
    ready = 'True',
    consistentAt,
  } = given
  const listed = {
    pods,
    daemonSets: new Set<string>(),
    ...(consistentAt === undefined ? {} : { consistentAt }),
  }
  const view = aPlan('p', { drain }, { status: { applying: given.applying ?? [] } })
  const node = aNode('a', { unschedulable: true, ready })
  const world = aWorld({
    plans: [view],
    nodes: [node],
    timers: since,
    policies: policy === undefined ? [] : [aPolicy({ drain: policy })],
    answers: new Map([
      ...answers('drain', [['a', { at: NOW.mono, is: 'Ok', value: listed }]]),
      ...answers('budgets', [['all', { at: NOW.mono, is: 'Ok', value: budgets }]]),
    ]),
    observed: {
      evictions: new Map(
        Object.entries(evictions).map(([pod, answer]) => [
          `uid-${pod}`,
          { at: NOW.mono, sent: false, message: 'no', ...answer },
        ]),
      ),
    },
  })
  const pass = createReconcile(world)
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  const found = drainNode(
    { rollout, node, work: aWork(view), since: NOW.mono - lasts, startedAtMs: NOW.wall - lasts },
    pass,
  )
  const done = pass.decision().steps.flatMap(({ actions }) => actions)
  const polls = pass
    .decision()
    .questions.flatMap(({ kind, maxAgeMs }) => (kind === 'drain' ? [maxAgeMs] : []))
  return {
    found,
    facts: pass.decision().timers,
    done,
    does: done.map((action) => action.is),
    says: 'blockers' in found ? found.blockers.map(({ message }) => message) : found,
    polls,
  }
}

const web = aPod('web', 'a')

describe('a drain', () => {
  test('evicts the pods, and is done when none is left', () => {
    expect(drains({ pods: [] })).toMatchObject({ does: [], says: { is: 'done' } })
    expect(drains({ pods: [web] })).toMatchObject({
      does: ['evict'],
      says: ['1 pod left on node a: default/web'],
    })
    const many = Array.from({ length: 25 }, (_, index) => aPod(`web-${index}`, 'a'))
    expect(drains({ pods: many }).does).toHaveLength(20)
  })

  test('deletes them if the Plan says so, with its grace period, and then no budget counts', () => {
    expect(
      drains({
        pods: [web],
        drain: { disableEviction: true, gracePeriod: 7 },
        budgets: [aBudget('web')],
      }).done,
    ).toMatchObject([{ is: 'deletePod', graceSeconds: 7 }])
    expect(drains({ pods: [web] }).done[0]).not.toHaveProperty('graceSeconds')
  })

  test('does not evict a pod again that is on its way', () => {
    const leaving = {
      ...web,
      metadata: { ...web.metadata, deletionTimestamp: '2026-03-02T12:00:00Z' },
    }
    expect(drains({ pods: [leaving] })).toMatchObject({
      does: [],
      says: ['1 pod left on node a: default/web'],
    })
    const sent = (ms: number) =>
      drains({ pods: [web], evictions: { web: { sent: true, at: NOW.mono - ms } } }).does
    expect([sent(4999), sent(5000)]).toEqual([[], ['evict']])
  })

  test('tries a refused eviction again after five seconds, and after a minute while the budget allows none', () => {
    const after = (ms: number, budgets: readonly PodDisruptionBudget[] = []) =>
      drains({ pods: [web], budgets, evictions: { web: { at: NOW.mono - ms } } }).does
    expect([after(4999), after(5000)]).toEqual([[], ['evict']])
    expect([after(59_999, [aBudget('web')]), after(60_000, [aBudget('web')])]).toEqual([
      [],
      ['evict'],
    ])
    expect(drains({ pods: [web], evictions: { web: {} } })).toMatchObject({
      says: [
        'on node a, the eviction of pod default/web was refused (no)',
        '1 pod left on node a: default/web',
      ],
      found: { blockers: [{ reason: 'DrainBlocked', retryAt: NOW.wall + 5000 }, {}] },
    })
    expect(drains({ pods: [web], evictions: { web: { forbidden: true } } }).found).toMatchObject({
      blockers: [{ reason: 'Refused' }, {}],
    })
  })

  test('reads the pods less often once a budget has allowed no eviction for five minutes', () => {
    const polls = (lasts: number, budgets: readonly PodDisruptionBudget[]) =>
      drains({ pods: [web], budgets, evictions: { web: {} }, lasts }).polls
    expect([
      polls(300_000, [aBudget('web')]),
      polls(300_001, [aBudget('web')]),
      polls(300_001, []),
    ]).toEqual([[5000], [15_000], [5000]])
  })

  test('says how many pods are left, however long a budget has been in the way', () => {
    const says = (lasts: number) => drains({ pods: [web], budgets: [aBudget('web')], lasts }).says
    expect(says(300_000)).toHaveLength(2)
    expect(says(300_001)).toEqual(says(300_000))
  })
})

test('a list from the cache counts only if it follows a consistent list from after the cordon', () => {
  expect(drains({ pods: [], consistentAt: NOW.mono - 1001 })).toMatchObject({
    says: ['listing the pods on node a'],
    polls: [0],
  })
  expect(drains({ pods: [], consistentAt: NOW.mono - 1000 }).says).toEqual({ is: 'done' })
})

test('Proceed does not skip a pod that was refused because its namespace is terminating', () => {
  const evictions = { web: { undecided: true, namespaceTerminating: true } }
  const { found } = drains({
    pods: [web],
    drain: { timeout: '60s' },
    lasts: 60_000,
    policy: { onTimeout: 'Proceed' },
    evictions,
  })
  expect(found).toMatchObject({
    is: 'inProgress',
    blockers: [{ reason: 'Draining', blockedBy: 'Pod/default/web' }],
  })
})

describe('a terminating pod', () => {
  /** `endsInMs`: when its grace period ends, from now. */
  const terminating = (
    graceSeconds: number,
    endsInMs: number,
    finalizers: string[] = [],
    name = 'web',
  ) =>
    aPod(name, 'a', {
      metadata: {
        deletionTimestamp: formatTime(NOW.wall + endsInMs),
        deletionGracePeriodSeconds: graceSeconds,
        finalizers,
      },
    })
  const first = (given: Given) => {
    const { found } = drains(given)
    return found.is === 'inProgress' ? found.blockers[0] : undefined
  }
  const usual = {
    reason: 'Draining',
    endedBy: 'cluster',
    message: '1 pod left on node a: default/web',
  }
  const stuck = (endedBy: string, why: string) => ({
    reason: 'DrainBlocked',
    endedBy,
    blockedBy: 'Pod/default/web',
    message: `pod default/web on node a is stuck terminating: ${why}`,
  })

  test('with a finalizer is reported after 30 seconds, and needs an operator after five minutes', () => {
    const after = (unchanged: number) =>
      first({ pods: [terminating(0, -unchanged, ['ci.example/report'])], unchanged })
    const why = 'finalizer ci.example/report has not been removed'
    const waiting = stuck('cluster', `${why}; waiting for the controller that owns the finalizer`)
    expect([after(29_999), after(30_000), after(299_999), after(300_000)]).toEqual([
      usual,
      waiting,
      waiting,
      stuck(
        'person',
        `${why}; repair the controller that owns the finalizer, remove the finalizer manually, or set drain.skipWaitForDeleteTimeout in the Plan`,
      ),
    ])
  })

  test('with many long finalizers gets a short message', () => {
    const pods = [
      terminating(0, 0, ['x'.repeat(317), 'b', 'c', 'd']),
      terminating(0, 0, ['e'], 'db'),
    ]
    expect(first({ pods, unchanged: 30_000 })?.message).toContain(
      `default/web (and 1 more) on node a is stuck terminating: finalizers ${'x'.repeat(100)}…, b, c, … have not been removed`,
    )
  })

  test('within a long grace period is reported with its end, whatever its finalizers', () => {
    const pods = [
      terminating(600, 60_000, [], 'db'),
      terminating(3600, 1_800_000, ['ci.example/report']),
    ]
    const retryAt = NOW.wall + 1_800_000
    expect(first({ pods, unchanged: 400_000 })).toEqual({
      ...usual,
      blockedBy: 'Pod/default/web',
      retryAt,
      message: `pod default/web (and 1 more) is shutting down; its grace period ends at ${formatTime(retryAt)}; 2 pods left on node a: default/db, default/web`,
    })
    expect(first({ pods: [terminating(60, 10_000)], unchanged: 50_000 })).toEqual(usual)
  })

  test("past its grace period waits for the kubelet, also when the API server's clock is ahead", () => {
    const why = "the pod's grace period is over, but the kubelet has not confirmed the deletion"
    for (const endsInMs of [-30_000, 86_400_000])
      expect(
        first({ pods: [terminating(30, endsInMs, ['ci.example/report'])], unchanged: 60_000 }),
      ).toEqual(
        stuck(
          'cluster',
          `${why}; waiting for the kubelet to stop the pod's containers and unmount the pod's volumes`,
        ),
      )
  })

  test('on a node that is not Ready waits for the node, unless its kubelet still runs and has time left', () => {
    const on = (ready: NodeView['ready'], endsInMs: number) =>
      first({ pods: [terminating(60, endsInMs)], ready, unchanged: 40_000 })
    const away = stuck(
      'cluster',
      'the node is not Ready, and its kubelet has not confirmed the deletion; waiting for the node to recover',
    )
    expect([on('Unknown', 20_000), on('False', -1000), on('False', 20_000)]).toEqual([
      away,
      away,
      usual,
    ])
  })

  test('needs no operator when skipWaitForDeleteTimeout ends the wait', () => {
    const given = {
      pods: [terminating(30, -370_000)],
      drain: { skipWaitForDeleteTimeout: 600 },
      unchanged: 400_000,
    }
    expect(first(given)).toMatchObject({
      reason: 'DrainBlocked',
      endedBy: 'time',
      retryAt: NOW.wall + 230_000,
    })
  })

  test('is read more often while it is the last of a short drain', () => {
    const last = terminating(3600, 60_000)
    const pollMs = (given: Partial<Given>) => Math.min(...drains({ pods: [last], ...given }).polls)
    expect(pollMs({ lasts: 60_000, applying: ['a'] })).toBe(500)
    expect(pollMs({ lasts: 60_001 })).toBe(2000)
    expect(pollMs({ applying: ['a', 'b'] })).toBe(2000)
    expect(pollMs({ pods: [last, aPod('db', 'a')] })).toBe(2000)
    expect(pollMs({ pods: [last, aPod('db', 'a')], evictions: { db: { sent: true } } })).toBe(500)
  })

  test('is read less often after five minutes', () => {
    const polls = (lasts: number) => drains({ pods: [terminating(3600, 60_000)], lasts }).polls
    expect([polls(300_000), polls(300_001)]).toEqual([[2000], [15_000]])
  })

  test('gets no advice about PodDisruptionBudgets', () => {
    const advice = (endedBy: 'cluster' | 'person') =>
      adviceFor(
        { reason: 'DrainBlocked', endedBy, blockedBy: 'Pod/default/web' },
        { namespace: 'system-upgrade', plan: 'p', node: 'a' },
      )
    expect([advice('cluster'), advice('person')]).toEqual([
      {},
      { run: ['Inspect the pod', 'kubectl -n default describe pod web'] },
    ])
  })
})

describe('when the time of a drain is over', () => {
  const drain = { timeout: '60s' }
  const over = { pods: [web], drain, lasts: 60_000 }

  test('the pods that are left are named', () => {
    const once = { ...over, policy: { onTimeout: 'Fail' } }
    expect(drains({ ...once, lasts: 59_999 }).does).toEqual(['evict'])
    expect(drains(once).says).toEqual({
      is: 'overdue',
      message: 'the drain timed out with pods remaining: default/web',
    })
  })

  test("the policy's time counts before the Plan's, and 0s means no end", () => {
    expect(drains({ ...over, policy: { timeout: '2m' } }).does).toEqual(['evict'])
    expect(drains({ ...over, policy: { timeout: '0s' } }).does).toEqual(['evict'])
    expect(drains({ ...over, policy: { timeout: '30s' }, drain: {} }).says).toMatchObject({
      is: 'overdue',
    })
  })

  test('with Proceed the node goes on once a budget or a webhook has refused every pod that is left', () => {
    const proceeds = (answer?: Partial<EvictionAnswer>) =>
      drains({
        ...over,
        policy: { onTimeout: 'Proceed' },
        evictions: answer === undefined ? {} : { web: answer },
      }).found
    expect(proceeds({})).toEqual({ is: 'done', left: 'default/web' })
    const earlier = { at: NOW.mono - over.lasts - 1 }
    for (const answer of [
      undefined,
      { sent: true },
      { forbidden: true },
      { undecided: true },
      earlier,
    ])
      expect(proceeds(answer).is).toBe('inProgress')
  })
})
