import { describe, expect, test } from '@jest/globals'
import {
  isIncomplete,
  type Rehearsal,
  rehearse,
} from '../../../../src/inspect/rehearsal/rehearse.ts'
import type { Snapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { rehearsalText } from '../../../../src/inspect/rehearsal/text.ts'
import type { Pod, PodDisruptionBudget } from '../../../../src/kube/objects/types.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aBudget,
  aJob,
  aNode,
  answers,
  anUnreadablePlan,
  aPlan,
  aPod,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NOW,
} from '../../../support/rollout/build.ts'
import { DAY, MINUTE } from '../../../support/time.ts'

const nodes = ['a', 'b', 'c'].map((name) => aNode(name))

function snapshotOf(
  world: Partial<ClusterState>,
  pods: readonly Pod[] = [],
  budgets: readonly PodDisruptionBudget[] = [],
): Snapshot {
  const on = new Map(
    nodes.map(({ name }) => [name, pods.filter(({ spec }) => spec?.nodeName === name)]),
  )
  return {
    state: aWorld({ nodes, ...world }),
    pods: on,
    budgets,
    daemonSets: new Set(),
    readyMs: [],
  }
}

test('foretells each node once, one after the other, and when the last is done', () => {
  const { upgrades, end, left, assumed } = rehearse(snapshotOf({ plans: [aPlan('p')] }))

  expect(upgrades.map(({ node }) => node).toSorted()).toEqual(['a', 'b', 'c'])
  for (const [index, { takenAt }] of upgrades.entries())
    expect(takenAt).toBeGreaterThanOrEqual(upgrades[index - 1]?.endedAt ?? NOW.wall)
  expect(end?.atMs).toBe(upgrades.at(-1)?.endedAt)
  // Three agents of which nothing is known take a minute each, and are watched for ten seconds.
  expect((end?.atMs ?? 0) - NOW.wall).toBeGreaterThan(3 * MINUTE)
  expect((end?.atMs ?? 0) - NOW.wall).toBeLessThan(5 * MINUTE)
  expect([left, assumed]).toEqual([[], ['system-upgrade/p']])
})

test('takes upgrades to last as long as those that the Plan stores', () => {
  const planState = {
    v: 1,
    adopt: [],
    upgrades: { hash: 'old', took: [[1, 600]], earlier: [[1, 600]] },
  }
  const { end, assumed } = rehearse(
    snapshotOf({
      plans: [aPlan('p', {}, { annotations: { 'drover.io/rollout': JSON.stringify(planState) } })],
    }),
  )

  expect(assumed).toEqual([])
  expect(Math.round(((end?.atMs ?? 0) - NOW.wall) / (10 * MINUTE))).toBe(3)
})

test('names the PodDisruptionBudget that refuses a drain, and what it stops', () => {
  const plan = aPlan('p', { drain: { force: true } })
  const found = rehearse(snapshotOf({ plans: [plan] }, [aPod('db', 'a')], [aBudget('db')]))

  expect(found.refused).toEqual([
    expect.objectContaining({ node: 'a', blockedBy: 'PodDisruptionBudget/default/db' }),
  ])
  expect(found.refused[0]).not.toHaveProperty('untilMs')
  expect(found.left).toEqual([expect.objectContaining({ plan: plan.key, why: expect.anything() })])
})

test('a budget that has room again when the evicted pod is back only delays the drain', () => {
  const pods = [aPod('web-1', 'a'), aPod('web-2', 'a')].map((pod) => ({
    ...pod,
    metadata: { ...pod.metadata, labels: { app: 'web' } },
  }))
  const { refused, left } = rehearse(
    snapshotOf({ plans: [aPlan('p', { drain: { force: true } })] }, pods, [aBudget('web', 1)]),
  )

  expect([refused, left]).toEqual([[], []])
})

test('waits for the window to open', () => {
  const opens = Date.parse('2026-03-02T22:00:00Z')
  const window = { days: ['monday'], startTime: '22:00', endTime: '23:59', timeZone: 'UTC' }
  const { upgrades, stops } = rehearse(snapshotOf({ plans: [aPlan('p', { window })] }))

  expect(upgrades[0]?.takenAt).toBeGreaterThanOrEqual(opens)
  expect(stops[0]).toMatchObject({ reason: 'OutsideWindow', fromMs: NOW.wall, untilMs: opens })
})

test('names the approval that a wave needs, and goes on as if it were given', () => {
  const policies = [aPolicy({ waves: [{ name: 'canary', size: 1, approval: 'Manual' }] })]
  const { upgrades, stops } = rehearse(snapshotOf({ plans: [aPlan('p')], policies }))

  expect(stops).toEqual([
    expect.objectContaining({
      reason: 'AwaitingApproval',
      message: expect.stringContaining('canary'),
    }),
  ])
  expect(upgrades).toHaveLength(3)
})

test.each([
  [1, 2],
  [2, 0],
])(
  'says how many nodes wait when the first fails and the policy stops at %i',
  (maxFailures, holds) => {
    const policies = [aPolicy({ failure: { maxFailures } })]
    const { failure, upgrades } = rehearse(snapshotOf({ plans: [aPlan('p')], policies }))

    expect(failure).toEqual({ plan: 'system-upgrade/p', node: upgrades[0]?.node, holds })
  },
)

test('a node comes back whose upgrade Job has ended', () => {
  const plan = aPlan('p', {}, { status: { applying: ['a'] } })
  const work = aWork(plan, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' })
  const away = aNode('a', { ready: 'Unknown', unschedulable: true, record: aRecord('a', { work }) })
  const { left, upgrades } = rehearse(
    snapshotOf({ plans: [plan], nodes: [away], jobs: [aJob('job', 'a', { complete: true })] }),
  )

  expect(left).toEqual([])
  expect(upgrades).toEqual([expect.objectContaining({ node: 'a', endedAt: expect.any(Number) })])
})

test('has nothing to foretell when all nodes are done', () => {
  const plan = aPlan('p')
  const done = nodes.map((node) => ({
    ...node,
    labels: { ...node.labels, 'plan.upgrade.cattle.io/p': hashOf(plan) },
  }))

  expect(rehearse(snapshotOf({ plans: [plan], nodes: done }))).toMatchObject({
    upgrades: [],
    left: [],
  })
})

describe('the outcome', () => {
  const textOf = (found: Rehearsal): string[] =>
    rehearsalText(found).slice(2).join('\n').replaceAll('\n  ', ' ').split('\n')
  const pool = (name: string, ...names: string[]) =>
    aPlan(name, {
      nodeSelector: {
        matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: names }],
      },
    })

  test('names the nodes that are left and each cause, before the estimate', () => {
    const mixed = [
      aNode('a', { hold: 'disk' }),
      aNode('b', { kubeletVersion: 'v1.34.1+rke2r1' }),
      aNode('c'),
    ]
    const found = rehearse(snapshotOf({ plans: [aPlan('p')], nodes: mixed }))

    expect(isIncomplete(found)).toBe(true)
    expect(found.left).toMatchObject([{ nodes: 2, names: ['a', 'b'] }])
    const [first, one = '', two = '', , estimate] = textOf(found)
    expect([first, ...[one, two].toSorted(), estimate]).toEqual([
      'Blocked: 2 nodes will not be upgraded.',
      expect.stringMatching(/^- Plan p \(a\): NodeHeld: .*disk/),
      expect.stringMatching(/^- Plan p \(b\): Downgrade: /),
      expect.stringMatching(/^The other upgrades are estimated to finish at /),
    ])
  })

  test('blames the budget, not the queue, and foretells no failure of a node that never starts', () => {
    const pods = nodes.map(({ name }) => aPod(name, name))
    const budgets = nodes.map(({ name }) => aBudget(name))
    const found = rehearse(
      snapshotOf({ plans: [aPlan('p', { drain: { force: true } })] }, pods, budgets),
    )

    expect(found.left[0]?.why?.reason).toMatch(/^Drain(Forecast)?Blocked$/)
    expect(found.failure).toBeUndefined()
    expect(textOf(found)[0]).toBe('Blocked: 3 nodes will not be upgraded.')
  })

  test.each([
    ['PlanUnreadable', anUnreadablePlan('p')],
    [
      'PlanInvalid',
      aPlan('p', { nodeSelector: { matchExpressions: [{ key: 'a', operator: 'Inn' }] } }),
    ],
  ])('is blocked by %s, although the Plan selects no node', (reason, plan) => {
    const found = rehearse(snapshotOf({ plans: [plan] }))

    expect(isIncomplete(found)).toBe(true)
    expect(textOf(found).slice(0, 2)).toEqual([
      'Blocked: a Plan is invalid.',
      expect.stringContaining(`- Plan p: ${reason}: `),
    ])
  })

  test.each(['12:00', '22:00'])(
    'blames a hold, not the window that opens weekly at %s',
    (startTime) => {
      const window = { days: ['monday'], startTime, endTime: '23:59', timeZone: 'UTC' }
      const found = rehearse(
        snapshotOf({
          plans: [aPlan('p', { window })],
          nodes: [aNode('a', { hold: 'disk' }), aNode('b')],
        }),
      )

      expect(found.blockers).toEqual([expect.objectContaining({ node: 'a', reason: 'NodeHeld' })])
      expect(found.blockers[0]).not.toHaveProperty('untilMs')
      expect(found.stops.filter(({ fromMs }) => fromMs > NOW.wall)).toEqual([])
    },
  )

  test('of a Plan with nothing to do has neither the end nor the failure of another Plan', () => {
    const found = rehearse(snapshotOf({ plans: [aPlan('p'), pool('idle', 'none')] }), [
      'system-upgrade/idle',
    ])

    expect(isIncomplete(found)).toBe(false)
    expect(textOf(found)).toEqual(['Nothing to do: no node needs an upgrade.'])
  })

  test("ignores another controller's unfinished Plan", () => {
    const nodeCounts = { selected: 3, done: 1, inFlight: 0, failed: 0, held: 0 }
    const view = aPlan('p', {}, { status: { nodeCounts } })
    const plan = { ...view.plan, metadata: { ...view.plan.metadata, namespace: 'other' } }
    const found = rehearse(
      snapshotOf({ plans: [{ ...view, plan, key: 'other/p', namespace: 'other' }] }),
    )

    expect([found.left, found.blockers]).toEqual([[], []])
  })

  test('of a failure counts the nodes that it blocks, although another Plan continues', () => {
    const six = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => aNode(name))
    const plans = [pool('p', 'a', 'b', 'c'), pool('q', 'd', 'e', 'f')]

    expect(rehearse(snapshotOf({ plans, nodes: six })).failure?.holds).toBe(2)
  })

  test.each([6, 120])('of a failure in a wave counts the later waves of %i nodes', (count) => {
    const many = Array.from({ length: count }, (_, index) => aNode(`n${index}`))
    const policies = [
      aPolicy({ failure: { maxFailures: 2 }, waves: [{ name: 'canary', size: 2 }] }),
    ]
    const plans = [aPlan('p', { concurrency: count > 100 ? 20 : 1 })]

    expect(rehearse(snapshotOf({ plans, nodes: many, policies })).failure?.holds).toBe(count - 2)
  })
})

test("a release's age goes by the API server's clock, and the result by this machine's", () => {
  const url = 'https://channels.test/stable'
  const { upgrades, releases } = rehearse(
    snapshotOf({
      now: { ...NOW, skew: 3 * DAY },
      plans: [aPlan('p', { version: '', channel: url })],
      policies: [aPolicy({ release: { minAge: '168h', soak: '24h' } })],
      answers: new Map(answers('channel', [[url, { at: 0, is: 'Ok', value: 'v1.33.4-rke2r1' }]])),
    }),
  )

  const daysTo = (ms = Number.NaN): number => Math.round((ms - NOW.wall) / DAY)
  expect([daysTo(upgrades[0]?.takenAt), daysTo(releases?.[0]?.qualifiedAt)]).toEqual([7, 8])
})

test('a rollout that a degraded cluster has stopped continues only if the fault is gone', () => {
  const health = {
    target: 'v1.33.4-rke2r1',
    activeAt: NOW.wall,
    baseline: {},
    state: 'Degraded',
    since: NOW.wall,
    problems: ['DaemonSet/ingress'],
    retrySeen: '',
  }
  const annotations = { 'drover.io/rollout': JSON.stringify({ v: 1, adopt: [], health }) }
  const whyLeft = (name: string) => {
    const faults = [{ kind: 'DaemonSet', name, message: 'down', missing: 3, available: 0 } as const]
    const { left } = rehearse(
      snapshotOf({
        plans: [aPlan('p', {}, { annotations })],
        policies: [aPolicy({ health: { onDegraded: 'Stop' } })],
        answers: new Map(answers('addOns', [['', { at: NOW.mono, is: 'Ok', value: { faults } }]])),
      }),
    )
    return left.map(({ why }) => why?.reason)
  }

  expect([whyLeft('ingress'), whyLeft('restarting')]).toEqual([['ClusterDegraded'], []])
})
