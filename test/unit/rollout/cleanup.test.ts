/** What is cleaned up when nothing needs it any more, and what has to stay. */
import { describe, expect, test } from '@jest/globals'
import type { NodeRecord } from '../../../src/api/state/record.ts'
import { createReconcile } from '../../../src/rollout/reconcile/reconcile.ts'
import type {
  JobView,
  NodeView,
  PlanView,
  PodView,
  ClusterState,
} from '../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../src/rollout/plans/read.ts'
import { cleanUp } from '../../../src/rollout/cleanup.ts'
import { applyJobName, prepareJobName } from '../../../src/suc/names.ts'
import {
  aBlocked,
  aFailure,
  aJob,
  aNode,
  anUnreadablePlan,
  aPlan,
  aPulled,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NOW,
  settings,
} from '../../support/rollout/build.ts'

const P = 'system-upgrade/p'
const plan = aPlan('p')
const HASH = hashOf(plan)
const DONE = { 'plan.upgrade.cattle.io/p': HASH }
const a = aNode('a')

function tidied(more: Parameters<typeof aWorld>[0], wantedPods: readonly string[] = []) {
  const pass = createReconcile(aWorld({ plans: [plan], nodes: [a], ...more }))
  readPlans(pass)
  for (const name of wantedPods) pass.wantedPods.add(name)
  cleanUp(pass)
  return pass.decision()
}
const actionsFor = (more: Parameters<typeof aWorld>[0]) =>
  tidied(more).steps.flatMap(({ actions }) => actions)

describe('a Job that Drover made', () => {
  const role = (value: string) => ({ 'upgrade.cattle.io/node': 'a', 'drover.io/role': value })
  const done = (job: Partial<JobView>, more: Parameters<typeof aWorld>[0] = {}) =>
    actionsFor({ jobs: [aJob('job', 'a', { attempt: 'uid-p/1/', ...job })], ...more }).map(
      (action) => action.is,
    )

  test.each<[string, Partial<JobView>, readonly string[]]>([
    ['has ended: it gets a time to live', { complete: true }, ['expireJob']],
    ['has failed: likewise', { failed: { reason: 'x', message: '' } }, ['expireJob']],
    ['has ended and has a time to live', { complete: true, ttlSeconds: 1 }, []],
    ['has prepared the node', { complete: true, labels: role('prepare') }, ['deleteJob']],
    [
      'has failed to prepare it: its log is of use',
      { failed: { reason: 'x', message: '' }, labels: role('prepare') },
      ['expireJob'],
    ],
    ['prepares a node that nobody works on', { labels: role('prepare') }, ['deleteJob']],
    ['was never started', { parallelism: 0 }, ['deleteJob']],
    [
      'runs on a node that is gone',
      { labels: { 'upgrade.cattle.io/node': 'gone' } },
      ['deleteJob'],
    ],
    ['is older than the machine, which has an old name', { createdAt: -1 }, ['deleteJob']],
    ['is as old as the machine', { createdAt: 0 }, []],
    ['may be upgrading the node', {}, []],
    ['is being deleted', { parallelism: 0, deleting: true }, []],
    ['is in another namespace', { parallelism: 0, namespace: 'other' }, []],
    ['was in truth made by somebody else', { parallelism: 0, attempt: undefined }, []],
  ])('%s', (_what, job, expected) => {
    expect(done(job)).toEqual(expected)
  })

  test('that waits for a terminating pod counts as ended only on a dead node', () => {
    const job = { ending: { complete: false, failed: { reason: 'DeadlineExceeded', message: '' } } }
    const pods = [
      aPulled('pod', 'a', { jobUID: 'uid-job', labels: {}, phase: 'Running', deleting: true }),
    ]
    expect(done(job, { pods })).toEqual([])
    expect(done(job, { pods, nodes: [aNode('a', { ready: 'Unknown' })] })).toEqual(['expireJob'])
  })

  test('that was never started is removed only as it is now: its node may be about to start it', () => {
    const removed = (job: Partial<JobView>) =>
      actionsFor({ jobs: [aJob('job', 'a', { attempt: 'uid-p/1/', ...job })] })[0]
    expect(removed({ parallelism: 0 })).toMatchObject({ is: 'deleteJob', resourceVersion: '1' })
    expect(removed({ createdAt: -1 })).not.toHaveProperty('resourceVersion')
  })

  test('that was suspended is removed once its node is done, or after the time to live', () => {
    const suspended = {
      suspend: true,
      labels: { ...DONE, 'upgrade.cattle.io/node': 'a', 'upgrade.cattle.io/plan': 'p' },
    }
    expect(done(suspended, { nodes: [aNode('a', { labels: DONE })] })).toEqual(['deleteJob'])
    expect(
      done(suspended, { nodes: [aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'older' } })] }),
    ).toEqual([])
    expect(
      done({
        ...suspended,
        labels: { 'upgrade.cattle.io/node': 'a', 'upgrade.cattle.io/plan': 'p' },
      }),
    ).toEqual([])
    const ttlMs = settings.job.ttlSecondsAfterFinish * 1000
    const after = (ms: number) => {
      const since = new Map([
        ['jobSuspended uid-job', { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      const decision = tidied({
        jobs: [aJob('job', 'a', { attempt: 'uid-p/1/', ...suspended })],
        timers: since,
      })
      return decision.steps.length === 0 ? decision.wakeAt : 'removed'
    }
    expect([after(ttlMs - 1), after(ttlMs)]).toEqual([NOW.mono + 1, 'removed'])
  })

  test('stays while its node needs it: by its name until it is started, then by its UID', () => {
    const jobs = [applyJobName, prepareJobName].map((nameOf) =>
      aJob(nameOf('p', 'a', HASH), 'a', { attempt: 'uid-p/1/', parallelism: 0 }),
    )
    const removed = (record: Partial<NodeRecord>) =>
      actionsFor({ jobs, nodes: [aNode('a', { record: aRecord('a', record) })] }).flatMap(
        (action) => (action.is === 'deleteJob' ? [action.job.name] : []),
      )
    const [apply = '', prepare = ''] = jobs.map(({ name }) => name)
    expect(removed({})).toEqual([apply, prepare])
    expect(removed({ work: aWork(plan) })).toEqual([])
    expect(removed({ work: aWork(plan, { jobUID: `uid-${apply}` }) })).toEqual([prepare])
  })
})

test('pods that pull an image for nobody are removed, and no others', () => {
  const removed = (more: Partial<PodView>) =>
    actionsFor({ pods: [aPulled('pull', 'a', more)] }).map((action) => action.is)
  expect(removed({})).toEqual(['deletePod'])
  expect(tidied({ pods: [aPulled('pull', 'a')] }, ['pull']).steps).toEqual([])
  expect([
    removed({ deleting: true }),
    removed({ namespace: 'other' }),
    removed({ labels: {} }),
  ]).toEqual([[], [], []])
})

describe('on a node that nobody works on', () => {
  const cordon = { at: '2026-03-02T11:00:00Z', plan: P }
  const ours: Partial<NodeView> = { unschedulable: true, cordonOwner: 'drover' }
  const patched = (
    record: Partial<NodeRecord>,
    node: Partial<NodeView> = {},
    world: Partial<ClusterState> = {},
  ) =>
    actionsFor({
      ...world,
      nodes: [aNode('a', { ...node, record: aRecord('a', record) })],
      observed: {},
    }).flatMap((action) =>
      action.is === 'patchNode'
        ? [{ record: action.record, unschedulable: action.unschedulable }]
        : [],
    )
  const empty = { v: 1, nodeUID: 'uid-a' }

  test("Drover's cordon is lifted when the node is Ready, unless the Plan still has a slot for it or keeps it in quarantine", () => {
    expect(patched({ cordon }, ours)).toEqual([
      { record: { ...empty, past: {}, blocked: {} }, unschedulable: false },
    ])
    expect(patched({ cordon }, { ...ours, ready: 'Unknown' })).toEqual([])
    expect(
      patched({ cordon }, ours, { plans: [aPlan('p', {}, { status: { applying: ['a'] } })] }),
    ).toEqual([])
    expect(
      patched({ cordon, blocked: { [P]: aBlocked(plan, { how: 'Quarantine' }) } }, ours),
    ).toEqual([])
  })

  test('a cordon that somebody else has changed is forgotten, and stays', () => {
    const left = [{ record: { ...empty, past: {}, blocked: {} }, unschedulable: undefined }]
    expect(patched({ cordon }, { unschedulable: true, cordonOwner: 'kubectl' })).toEqual(left)
    expect(patched({ cordon }, {})).toEqual(left)
    expect(patched({ cordon }, { ready: 'Unknown' })).toEqual(left)
  })

  test('failures of Plans that are gone are forgotten', () => {
    const past = { [P]: aFailure(plan) }
    expect(patched({ past })).toEqual([])
    expect(patched({ past: { ...past, 'system-upgrade/gone': aFailure(plan) } })).toEqual([
      { record: { ...empty, past, blocked: {} }, unschedulable: undefined },
    ])
  })

  test('a drain that did not end in time is stored while the Plan may try it again', () => {
    const forgotten = (
      plans: readonly PlanView[],
      node: Partial<NodeView> = {},
      more: Partial<Parameters<typeof aBlocked>[1]> = {},
    ) => patched({ blocked: { [P]: aBlocked(plan, more) } }, node, { plans }).length === 1
    const aborted = aPlan('p', {}, { annotations: { 'drover.io/abort': HASH.slice(0, 8) } })
    const waiting = aPlan('p', { version: '', channel: 'https://example.com/stable' })
    expect([forgotten([plan]), forgotten([anUnreadablePlan('p')]), forgotten([waiting])]).toEqual([
      false,
      false,
      false,
    ])
    expect([forgotten([]), forgotten([aborted]), forgotten([plan], {}, { hash: 'older' })]).toEqual(
      [true, true, true],
    )
    expect(forgotten([plan], { labels: DONE })).toBe(true)
    expect(forgotten([plan], { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })).toBe(true)
  })

  test('a request to a hook goes with the record, and with the slot of a node that has failed', () => {
    const hook = { request: 'x', acks: [] }
    expect(actionsFor({ nodes: [aNode('a', { hook })] })).toMatchObject([
      { is: 'patchNode', hook: null },
    ])
    const nodes = [aNode('a', { hook, record: aRecord('a', { past: { [P]: aFailure(plan) } }) })]
    expect(actionsFor({ nodes })).toMatchObject([
      { is: 'patchNode', hook: null, record: { past: { [P]: {} } } },
    ])
    expect(actionsFor({ nodes, plans: [aPlan('p', {}, { status: { applying: ['a'] } })] })).toEqual(
      [],
    )
  })
})

test.each([
  [DONE, true],
  [{}, false],
])("with the node's labels %j, the expiry of its Job can wait: %s", (labels, expected) => {
  const ofJob = { 'upgrade.cattle.io/node': 'a', 'upgrade.cattle.io/plan': 'p', ...DONE }
  const jobs = [aJob('job', 'a', { attempt: 'uid-p/1/', complete: true, labels: ofJob })]
  const { steps } = tidied({ jobs, nodes: [aNode('a', { labels })] })
  expect(steps.map(({ canWait }) => canWait)).toEqual([expected])
})
