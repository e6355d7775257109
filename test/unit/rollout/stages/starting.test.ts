/** The point of no return: what is done with the apply Job, and when it may run. */
import { describe, expect, test } from '@jest/globals'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { JobView, NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { recheckStart } from '../../../../src/rollout/recheck.ts'
import type { StartedUpgrade } from '../../../../src/rollout/stages/stage.ts'
import { startUpgrade, revertInterruptedStart } from '../../../../src/rollout/stages/starting.ts'
import { applyJobName } from '../../../../src/suc/names.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
} from '../../../support/rollout/build.ts'

const plan = aPlan('p', {}, { status: { applying: ['a'] } })
const NAME = applyJobName('p', 'a', hashOf(plan))
/** As it is made: paused, and without pods. */
const made: Partial<JobView> = { parallelism: 0, attempt: 'uid-p/1/' }

interface Given {
  readonly view?: KnownPlan
  readonly node?: NodeView
  readonly others?: readonly NodeView[]
  readonly work?: Partial<Work>
  readonly job?: Partial<JobView>
  readonly pods?: readonly PodView[]
  readonly world?: Parameters<typeof aWorld>[0]
}

function scene({
  view = plan,
  node: of = aNode('a'),
  others = [],
  work: more = {},
  job: given,
  pods = [],
  world = {},
}: Given) {
  const work = aWork(view, more)
  const node = { ...of, record: aRecord('a', { work }) }
  const job = given === undefined ? undefined : aJob(NAME, 'a', given)
  const beats = new Map(others.map(({ name }) => [name, { after: NOW.mono }]))
  const pass = createReconcile(
    aWorld({
      plans: [view],
      nodes: [node, ...others],
      pods,
      observed: { heartbeats: beats },
      ...world,
    }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  return { rollout, node, work, job, pass }
}

function starts(given: Given) {
  const { pass, ...visit } = scene(given)
  const standing = startUpgrade({ ...visit, claimSeenAt: NOW }, pass)
  const done = pass.decision().steps.flatMap(({ actions }) => actions)
  return {
    done,
    does: done.map((action) => action.is),
    says: standing?.blockers.map(({ message }) => message),
  }
}

describe('the heartbeats of the other etcd members', () => {
  const node = aServer('a')
  const others = [aServer('b')]
  const TIMER = `cleared ${node.uid}`
  const afterWaiting = (ageMs: number): Given => ({
    node,
    others,
    job: made,
    world: {
      timers: new Map([[TIMER, { wall: NOW.wall - 30_000, mono: NOW.mono - 30_000 }]]),
      observed: { heartbeats: new Map([['b', { after: NOW.mono - ageMs }]]) },
    },
  })

  test.each([
    ['a member that nothing else blocks', node, ['b 1000']],
    ['a member that a guard blocks', { ...node, hold: 'true' }, []],
    ['a server without etcd', { ...node, etcd: false }, []],
  ])('are read and timed only when they are due: %s', (_, of, asked) => {
    const { pass, ...visit } = scene({ ...afterWaiting(0), node: of })
    startUpgrade({ ...visit, claimSeenAt: NOW }, pass)
    const { questions, timers } = pass.decision()
    const reads = questions.filter(({ kind }) => kind === 'heartbeat')
    expect(reads.map(({ about, maxAgeMs }) => `${about} ${maxAgeMs}`)).toEqual(asked)
    expect(timers.has(TIMER)).toBe(asked.length > 0)
  })

  test('may expire during the last reads before the start', () => {
    const reason = (ageMs: number) =>
      recheckStart(scene(afterWaiting(ageMs)).pass.cluster, plan.key, 'a', hashOf(plan))?.reason
    expect([reason(20_000), reason(20_001)]).toEqual([undefined, 'HeartbeatMissing'])
  })

  test('the record says when the wait for them began', () => {
    const patch = starts(afterWaiting(0)).done.find((action) => action.is === 'patchNode')
    expect(Date.parse(patch?.record.work?.clearedAt ?? '')).toBe(NOW.wall - 30_000)
  })
})

describe('without an apply Job', () => {
  test('one is made, paused, if no guard holds the node', () => {
    expect(starts({})).toMatchObject({ does: ['createJob'], says: [] })
    expect(starts({ node: aNode('a', { hold: 'true' }) })).toMatchObject({
      does: [],
      says: [
        'upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node',
      ],
    })
  })

  test('what is left of an earlier one has to go first', () => {
    const left = (more: Partial<PodView>) =>
      starts({ pods: [aPulled('left', 'a', { labels: { 'job-name': NAME }, ...more })] })
    expect(left({})).toMatchObject({
      does: [],
      says: ['waiting for pod left of an earlier upgrade Job to be deleted'],
    })
    expect([
      left({ namespace: 'other' }).does,
      left({ labels: { 'job-name': 'other' } }).does,
    ]).toEqual([['createJob'], ['createJob']])
  })

  test('the reason why the last start was refused is shown meanwhile', () => {
    const observed = {
      rechecks: new Map([['a', blocker('NodeBusy', 'node a is being upgraded by Plan q')]]),
    }
    expect(starts({ world: { observed } }).says).toEqual(['node a is being upgraded by Plan q'])
    expect(starts({ world: { observed }, job: made }).says).toEqual([
      'node a is being upgraded by Plan q',
    ])
  })
})

describe('an apply Job', () => {
  test('that is as it was made starts, after the guards have been asked once more', () => {
    const { done, does } = starts({ job: made })
    expect(does).toEqual(['recheck', 'patchNode', 'startJob', 'event'])
    expect(done[0]).toMatchObject({ quorum: false })
    expect(done[1]).toMatchObject({
      record: { work: { startedAt: '2026-03-02T12:00:00Z', jobUID: `uid-${NAME}` } },
    })
    expect(done[3]).toMatchObject({
      message: expect.stringMatching(
        /^Plan system-upgrade\/p: started Job .* to upgrade from .*, deadline 600 s$/,
      ),
    })
  })

  test('begins from the version that the node has now: an earlier attempt may have upgraded it since the claim', () => {
    const { done } = starts({ node: aNode('a', { kubeletVersion: NEW }), job: made })
    expect(done[1]).toMatchObject({ record: { work: { from: NEW } } })
  })

  test('disrupts the node when the Plan does by now, whatever it did at the claim', () => {
    const { done } = starts({ work: { disruptive: false }, job: made })
    expect(done[1]).toMatchObject({ record: { work: { disruptive: true } } })
  })

  test('of a server remembers the boot and the static pods, and warns if etcd has no majority meanwhile', () => {
    const server = (...others: string[]) =>
      starts({ node: aServer('a'), others: others.map((name) => aServer(name)), job: made })
    expect(server('b', 'c').done.slice(0, 2)).toMatchObject([
      { quorum: true },
      { record: { work: { server: { bootID: 'boot-1' } } } },
    ])
    const warned = (...others: string[]) =>
      server(...others).done.flatMap((action) => (action.is === 'event' ? [action.reason] : []))
    expect([warned(), warned('b'), warned('b', 'c')]).toEqual([
      ['EtcdNotRedundant', 'UpgradeStarted'],
      ['EtcdNotRedundant', 'UpgradeStarted'],
      ['UpgradeStarted'],
    ])
  })

  test('that waits for a guard is removed, because its deadline runs, and so is one that has waited for a minute', () => {
    expect(starts({ node: aNode('a', { hold: 'true' }), job: made }).done).toEqual([
      { is: 'deleteJob', job: expect.anything(), resourceVersion: '1' },
    ])
    const after = (ms: number) => {
      const since = new Map([
        [`jobCreated uid-${NAME}`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      return starts({ job: made, world: { timers: since } }).does[0]
    }
    expect([after(60_000), after(60_001)]).toEqual(['recheck', 'deleteJob'])
  })

  test.each<[string, Partial<JobView>]>([
    ['is of an earlier attempt', { ...made, attempt: 'uid-p/2/' }],
    ['was made for an older machine of that name', { ...made, createdAt: -1 }],
    [
      'was started before the node was taken',
      { ...made, parallelism: 1, createdAt: Date.parse('2026-03-02T11:58:59Z') },
    ],
    ['has had a pod', { ...made, failedPods: 1 }],
    ['has ended', { ...made, complete: true }],
  ])('that %s is removed, once it has no pods', (_what, job) => {
    expect(starts({ job })).toMatchObject({
      does: ['deleteJob'],
      says: [`waiting for Job ${NAME} of an earlier attempt to be deleted`],
    })
    expect(starts({ job: { ...job, active: 1 } })).toMatchObject({
      does: [],
      says: [`Job ${NAME} of an earlier attempt still has pods`],
    })
    expect(starts({ job: { ...job, deleting: true } })).toMatchObject({
      does: [],
      says: [`waiting for Job ${NAME} of an earlier attempt to be deleted`],
    })
  })

  test('that another leader has started stays while the watch of nodes may be late', () => {
    const after = (ms: number) => {
      const since = new Map([
        [`jobStartedElsewhere uid-${NAME}`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      return starts({ job: { ...made, parallelism: 1 }, world: { timers: since } })
    }
    expect(after(179_999)).toMatchObject({
      does: [],
      says: [
        `Job ${NAME} has already started; waiting for the controller's cached copy of node a to catch up`,
      ],
    })
    expect(after(180_000).does).toEqual(['deleteJob'])
  })

  test('of another node stays', () => {
    const of = (node: string) => ({ ...made, labels: { 'upgrade.cattle.io/node': node } })
    expect(starts({ job: of('b'), others: [aNode('b')] })).toMatchObject({
      does: [],
      says: [
        'the Job for node a would have the same name as the Job for node b; waiting for the existing Job to be removed',
      ],
    })
    const strange = (node: string) => [
      `cannot create the upgrade Job: Job system-upgrade/${NAME} already exists for node ${node}; delete it to continue`,
    ]
    expect(starts({ job: of('gone') })).toMatchObject({ does: [], says: strange('gone') })
    expect(starts({ job: { ...made, labels: {} } })).toMatchObject({
      does: [],
      says: strange('(none)'),
    })
  })
})

test('a start that was recorded, but not carried out, is taken back when a guard holds the node', () => {
  const back = (given: Given) => {
    const { pass, work, ...rest } = scene({
      work: { startedAt: '2026-03-02T11:59:30Z', jobUID: `uid-${NAME}` },
      job: made,
      ...given,
    })
    const started = work as StartedUpgrade['work']
    revertInterruptedStart(
      { ...rest, work: started, pods: given.pods ?? [], key: 'k', since: 0 },
      pass,
    )
    return pass.decision().steps.flatMap(({ actions }) => actions.map((action) => action.is))
  }
  const node = aNode('a', { hold: 'true' })
  expect([back({ node }), back({})]).toEqual([['deleteJob', 'patchNode'], []])
  expect(back({ node, job: { ...made, parallelism: 1 } })).toEqual([])
  expect(back({ node, job: { ...made, deleting: true } })).toEqual([])
  expect(back({ node, pods: [aPulled('pod', 'a')] })).toEqual([])
  // The Plan was deleted meanwhile, and made again, or asks for another version.
  for (const older of [{ planUID: 'older' }, { hash: 'older' }])
    expect(
      back({ work: { startedAt: '2026-03-02T11:59:30Z', jobUID: `uid-${NAME}`, ...older } }),
    ).toEqual(['deleteJob', 'patchNode'])
})

describe('the work of an upgrade that starts', () => {
  const workAfter = (given: Given) =>
    starts({ job: made, ...given }).done.flatMap((action) =>
      action.is === 'patchNode' ? (action.record.work ?? []) : [],
    )

  test('has the current boot ID only if the claim required a reboot', () => {
    expect(workAfter({ work: { bootID: 'boot-0' } })).toMatchObject([{ bootID: 'boot-1' }])
    expect(workAfter({}).map(({ bootID }) => bootID)).toEqual([undefined])
  })

  test('stays disruptive if the Plan has stopped cordoning since the claim', () => {
    const spec = { cordon: false, upgrade: { image: 'script' }, version: 'v2' }
    const view = aPlan('p', spec, { status: { applying: ['a'] } })
    expect(workAfter({ view })).toMatchObject([{ disruptive: true }])
  })
})
