/**
 * Between the claim and the drain: why a node is given back untouched, and what becomes of its
 * prepare Job.
 */
import { describe, expect, test } from '@jest/globals'
import type { Work } from '../../../../src/api/state/record.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type {
  JobView,
  NodeView,
  PodView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import {
  requireCordoned,
  requireClaimNotRestored,
  requirePrepared,
  requireClaimWanted,
} from '../../../../src/rollout/stages/preflight.ts'
import type { Stage, ClaimedNode } from '../../../../src/rollout/stages/stage.ts'
import { prepareJobName } from '../../../../src/suc/names.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NOW,
} from '../../../support/rollout/build.ts'

const taken = (spec: Parameters<typeof aPlan>[1] = {}, more: Parameters<typeof aPlan>[2] = {}) =>
  aPlan('p', spec, { status: { applying: ['a'] }, ...more })

interface Given {
  readonly view?: KnownPlan
  readonly node?: Partial<NodeView>
  readonly work?: Partial<Work>
  readonly jobs?: readonly JobView[]
  readonly pods?: readonly PodView[]
  readonly seen?: number
  readonly others?: readonly NodeView[]
  readonly since?: ClusterState['timers']
}

function visited(stage: Stage<ClaimedNode>, all: Given) {
  const {
    view = taken(),
    node: more = {},
    work: given = {},
    jobs = [],
    pods = [],
    seen = NOW.wall,
    others = [],
  } = all
  const work = aWork(view, given)
  const node = aNode('a', { ...more, record: aRecord('a', { work }) })
  const pass = createReconcile(
    aWorld({ plans: [view], nodes: [node, ...others], jobs, pods, timers: all.since ?? new Map() }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  const visit: ClaimedNode = {
    rollout,
    node,
    work,
    job: undefined,
    claimSeenAt: { wall: seen, mono: 0 },
  }
  const standing = stage(visit, pass)
  const done = pass.decision().steps.flatMap(({ actions }) => actions)
  return {
    work: visit.work,
    stands: standing && [standing.phase, ...standing.blockers.map(({ message }) => message)],
    done,
  }
}

test.each<[string, Given]>([
  ['the Plan was deleted and recreated', { work: { planUID: 'older' } }],
  [
    'the Plan no longer selects the node',
    { node: { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } } },
  ],
  ['the Plan has changed', { work: { hash: 'older' } }],
  [
    'upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node',
    { node: { hold: 'true' } },
  ],
  ["the node is no longer listed in the Plan's status.applying", { view: aPlan('p') }],
  [
    'the Plan is no longer valid: "Odd" is not a valid label selector operator',
    {
      view: taken({
        drain: { podSelector: { matchExpressions: [{ key: 'a', operator: 'Odd' }] } },
      }),
    },
  ],
])('a node is given back when %s', (why, given) => {
  const { stands, done } = visited(requireClaimWanted, given)
  expect(stands).toEqual(['Pending'])
  expect(done.map((action) => action.is)).toEqual(['patchNode', 'event'])
  expect(done[1]).toMatchObject({
    reason: 'BackedOut',
    message: `Plan system-upgrade/p: node released before its upgrade started: ${why}`,
  })
})

test('a node is kept while the Plan wants it, also while its next version is unknown', () => {
  expect(visited(requireClaimWanted, {}).stands).toBeUndefined()
  expect(visited(requireClaimWanted, { node: { hold: 'false' } }).stands).toBeUndefined()
  const waiting = taken({ version: '', channel: 'https://c.example' })
  expect(
    visited(requireClaimWanted, { view: waiting, work: { hash: 'older' } }).stands,
  ).toBeUndefined()
})

test('a claim that was over a day old when it was first seen waits for a person', () => {
  const claimedAt = '2026-03-01T12:00:00Z'
  const says = (seen: number, work: Partial<Work> = {}) =>
    visited(requireClaimNotRestored, { seen, work: { claimedAt, ...work } }).stands?.[0]
  expect([says(NOW.wall), says(NOW.wall + 1)]).toEqual([undefined, 'Preflight'])
  expect(says(NOW.wall + 1, { retry: 'removed since' })).toBe('Preflight')
  const view = taken({}, { annotations: { 'drover.io/retry': 'new' } })
  const retried = { view, seen: NOW.wall + 1, work: { claimedAt, retry: 'before' } }
  expect(visited(requireClaimNotRestored, retried).stands).toBeUndefined()
})

test('the guards are asked again before the cordon: an etcd member may have gone down while a hook was waited for', () => {
  const server = { controlPlane: true, etcd: true }
  const cordons = (ready: NodeView['ready']) => {
    const { stands, done } = visited(requireCordoned, {
      node: server,
      others: [aNode('b', { ...server, ready })],
    })
    return [stands?.[1], done.map((action) => action.is)]
  }
  expect(cordons('True')).toEqual([undefined, ['patchNode']])
  expect(cordons('Unknown')).toEqual([
    'upgrading a would break etcd quorum: 0 of 2 members would remain healthy (1 required); unhealthy: b',
    [],
  ])
})

describe('the prepare Job', () => {
  const view = taken({ prepare: { image: 'x' } })
  const NAME = prepareJobName('p', 'a', hashOf(view))
  const labels = { 'drover.io/node': 'a', 'drover.io/role': 'prepare' }
  const run = (
    job?: Partial<JobView>,
    pods: readonly Partial<PodView>[] = [],
    work: Partial<Work> = {},
    more: Given = {},
  ) =>
    visited(requirePrepared, {
      ...more,
      view,
      work,
      jobs:
        job === undefined
          ? []
          : [aJob(NAME, 'a', { uid: 'uid', labels, attempt: 'uid-p/1/', ...job })],
      pods: pods.map((pod, index) =>
        aPulled(`pod-${index}`, 'a', { jobUID: 'uid', labels: {}, ...pod }),
      ),
    })
  const does = ({ done, stands }: ReturnType<typeof run>) => [
    ...done.map((action) => action.is),
    stands?.[1],
  ]

  test('is made, unless the Plan has none or the node is prepared', () => {
    expect(does(run())).toEqual(['createJob', 'creating the prepare Job'])
    expect(run(undefined, [], { preparedAt: '2026-03-02T11:59:00Z' })).toMatchObject({
      stands: undefined,
      done: [],
    })
    expect(visited(requirePrepared, {})).toMatchObject({ stands: undefined, done: [] })
  })

  test('is waited for, and says what it waits for itself', () => {
    expect(does(run({}))).toEqual([`the prepare Job ${NAME} is running`])
    expect(
      does(
        run({}, [{ phase: 'Pending', waiting: { reason: 'ErrImagePull', message: 'not found' } }]),
      ),
    ).toEqual([`the prepare Job ${NAME} is running: ErrImagePull not found`])
  })

  test('of an earlier attempt is removed, and one of another node is waited for', () => {
    const gone = `waiting for prepare Job ${NAME} of an earlier attempt to be deleted`
    expect(does(run({ attempt: 'uid-p/2/' }))).toEqual(['deleteJob', gone])
    expect(does(run({ deleting: true }))).toEqual([gone])
    expect(does(run({ labels: { ...labels, 'drover.io/node': 'b' } }))).toEqual([
      'the Job for node a would have the same name as the Job for node b; waiting for the existing Job to be removed',
    ])
  })

  describe('whose pod is terminating', () => {
    const failed = { reason: 'DeadlineExceeded', message: 'too long' }
    const pods = [{ phase: 'Running', deleting: true, labels: { 'job-name': NAME } }]
    const dead = { node: { ready: 'Unknown' } } as const
    const hasFailed = 'has failed (DeadlineExceeded: too long)'

    test.each<[string, Partial<JobView>, string]>([
      ['FailureTarget', { ending: { complete: false, failed } }, hasFailed],
      ['Failed, before Kubernetes 1.31', { failed }, hasFailed],
      ['SuccessCriteriaMet', { ending: { complete: true, failed: undefined } }, 'has succeeded'],
    ])('is waited for on a live node until verify.timeout: %s', (_what, job, result) => {
      const message = `the prepare Job ${NAME} ${result}, but its pod pod-0 is still terminating`
      const after = (ms: number) =>
        run(
          job,
          pods,
          {},
          { since: new Map([['prepareEnding uid', { wall: 0, mono: NOW.mono - ms }]]) },
        )
      expect(after(899_999)).toMatchObject({ stands: ['Preflight', message], done: [] })
      expect(after(900_000).done).toContainEqual(
        expect.objectContaining({ is: 'event', reason: 'PrepareFailed' }),
      )
    })

    test('has its result at once on a dead node', () => {
      expect(run({ ending: { complete: false, failed } }, pods, {}, dead).stands).toEqual([
        'Failed',
      ])
      expect(
        run({ ending: { complete: true, failed: undefined } }, pods, {}, dead).work.preparedAt,
      ).toBe('2026-03-02T12:00:00Z')
      expect(does(run({}, pods, {}, dead))).toEqual([
        `the prepare Job ${NAME} has not finished, and node a has stopped reporting its status`,
      ])
    })

    test('is not created again beside that pod, unless the node is dead', () => {
      expect(does(run(undefined, pods))).toEqual([
        'waiting for pod pod-0 of an earlier prepare Job to finish',
      ])
      expect(does(run(undefined, pods, {}, dead))).toEqual([
        'createJob',
        'creating the prepare Job',
      ])
    })
  })

  test('lets the node go on when it is complete, and fails it when it has failed, which leaves the machine as it was', () => {
    expect(run({ complete: true })).toMatchObject({
      stands: undefined,
      work: { preparedAt: '2026-03-02T12:00:00Z' },
    })
    const failure = (given: ReturnType<typeof run>) =>
      given.done.flatMap((action) =>
        action.is === 'patchNode' ? [action.record.past?.[view.key]] : [],
      )
    const text = `Job system-upgrade/${NAME} failed`
    expect(
      failure(run({ failed: { reason: 'BackoffLimitExceeded', message: 'no more tries' } })),
    ).toMatchObject([
      { reason: 'PrepareFailed', message: `${text}: BackoffLimitExceeded: no more tries` },
    ])
    const said = {
      drover: 1,
      result: 'Refused',
      message: 'disk is full',
      final: true,
      log: 'df',
    } as never
    expect(failure(run({}, [{ payloadResult: said }]))).toMatchObject([
      {
        reason: 'PrepareFailed',
        message: `${text}: the upgrade image reported Refused: disk is full`,
        log: 'df',
      },
    ])
  })
})
