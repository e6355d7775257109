/**
 * What was seen or remembered before an edit, a retry, or for another machine must not count as
 * evidence for what happens now.
 */
import { describe, expect, test } from '@jest/globals'
import {
  createLeaderCache,
  updateLeaderCache,
} from '../../../src/controller/gather/leader-cache.ts'
import { decide } from '../../../src/rollout/decide.ts'
import type { Decision } from '../../../src/rollout/reconcile/decision.ts'
import { type GateSeen, questionKey } from '../../../src/rollout/reconcile/questions.ts'
import type {
  Moment,
  NodeView,
  ClusterState,
} from '../../../src/rollout/reconcile/cluster-state.ts'
import { applyJobName, prepareJobName } from '../../../src/suc/names.ts'
import {
  aBudget,
  actions,
  aFailure,
  aJob,
  aNode,
  answers,
  aPlan,
  aPod,
  aPolicy,
  aReadyWorld,
  aRecord,
  aWork,
  aServer,
  aWorld,
  elsewhere,
  hashOf,
  holdsOn,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
  planHolds,
  pulledAndTried,
  withPlanState,
  OBJECT_CHECK as object,
} from '../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const gate = (at: readonly string[], more: object = {}) => ({ name: 'g', at, object, ...more })
const ready = (
  view: KnownPlan,
  spec: object,
  nodes: readonly NodeView[],
  more: Parameters<typeof aReadyWorld>[2] = {},
): ClusterState => aReadyWorld([view], nodes, { policies: [aPolicy(spec)], ...more })
const asked = (decision: Decision) =>
  decision.questions.filter((question) => question.kind === 'gate')
const claims = (decision: Decision) =>
  actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)
const unmet: GateSeen = { is: 'verdict', met: false, message: 'no' }

describe('PlanStart', () => {
  test('is asked for a new hash although a node that failed at the old one still stands in status.applying', () => {
    const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] }, generation: 2 }))
    const failed = aNode('a', {
      record: aRecord('a', { past: { [PLAN]: aFailure(view, { hash: 'older' }) } }),
    })
    const decision = decide(ready(view, { gates: [gate(['PlanStart'])] }, [failed, aNode('b')]))
    expect([asked(decision).length, claims(decision)]).toEqual([1, []])
  })
  test('is asked for a new hash although a node is being upgraded to the old one', () => {
    const view = withPlanState(
      aPlan('p', { concurrency: 2 }, { status: { applying: ['a'] }, generation: 2 }),
    )
    const work = aWork(view, { hash: 'older', startedAt: '2026-03-02T11:59:10Z', jobUID: 'job' })
    const decision = decide(
      ready(
        view,
        { gates: [gate(['PlanStart'])] },
        [aNode('a', { record: aRecord('a', { work }) }), aNode('b')],
        {
          jobs: [aJob('j', 'a', { uid: 'job', active: 1 })],
        },
      ),
    )
    expect([asked(decision).length, claims(decision)]).toEqual([1, []])
  })
})

test('WaveEnd with onTimeout Fail and webhooks: the failure is written once, and the status after it', () => {
  const base = aPlan('p')
  const done = aNode('a', { labels: { 'plan.upgrade.cattle.io/p': hashOf(base) } })
  const spec = {
    waves: [{ name: 'canary', size: 1 }],
    gates: [gate(['WaveEnd'], { timeout: '5m', onTimeout: 'Fail' })],
    notify: [{ url: 'https://hooks.example.com/x' }],
  }
  let view = withPlanState(base, {
    waves: {
      hash: hashOf(base),
      of: [{ name: 'canary', members: ['a'], doneAt: '2026-03-02T11:00:00Z' }],
    },
    told: { hash: hashOf(base), keys: ['RolloutStarted', 'WaveDone/canary'], stalls: 0 },
  })
  let now: Moment = NOW
  let since = new Map<string, Moment>()
  const answers = new Map(ready(view, spec, [done, aNode('b')]).answers)
  const seen: unknown[] = []
  const steps = (retry?: string) => {
    const plan =
      retry === undefined
        ? view
        : {
            ...view,
            plan: {
              ...view.plan,
              metadata: {
                ...view.plan.metadata,
                annotations: { ...view.plan.metadata.annotations, 'drover.io/retry': retry },
              },
            },
          }
    view = plan
    const decision = decide({
      ...ready(plan, spec, [done, aNode('b')]),
      answers: new Map(answers),
      now,
      timers: since,
    })
    for (const question of asked(decision))
      answers.set(questionKey(question), { at: now.mono + 10_000, is: 'Ok', value: unmet })
    since = new Map([...decision.timers].map((fact) => [fact, since.get(fact) ?? now]))
    now = { wall: now.wall + 10_000, mono: now.mono + 10_000 }
    const [write] = actions(decision, 'annotatePlan')
    if (write !== undefined) view = { ...view, state: { is: 'Ok', value: write.state } }
    seen.push([
      write?.state.gate?.at,
      actions(decision, 'writeStatus').length,
      planHolds(decision, PLAN),
    ])
    return decision
  }
  for (let pass = 0; pass < 40; pass++) steps()
  const late = seen.slice(-5)
  // After drover.io/retry the gate has its time again.
  const again = [steps('1'), steps(), steps()].map((decision) => [
    planHolds(decision, PLAN),
    holdsOn(decision, PLAN, 'b'),
  ])
  expect({ late, again }).toEqual({
    late: Array.from({ length: 5 }, () => [undefined, 1, ['GateFailed']]),
    again: [
      [[], ['GatePending']],
      [[], ['GatePending']],
      [[], ['GatePending']],
    ],
  })
})

test('NodeEnd does not count a result from before the node was upgraded', () => {
  const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
  const work = aWork(view, {
    claimedAt: '2026-03-02T11:59:36Z',
    startedAt: '2026-03-02T11:59:40Z',
    jobUID: 'job',
    gated: true,
  })
  const node = aNode('a', {
    kubeletVersion: NEW,
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { work, cordon: { at: '2026-03-02T11:59:36Z', plan: PLAN } }),
  })
  const spec = { gates: [gate(['NodeStart', 'NodeEnd'])] }
  const key = 'uid-a job'
  const ago = (ms: number) => ({ wall: NOW.wall - ms, mono: NOW.mono - ms })
  const world = ready(view, spec, [node], {
    jobs: [aJob('apply', 'a', { uid: 'job', complete: true })],
    timers: new Map([
      [`started ${key}`, ago(20_000)],
      [`verified ${key} boot-1`, ago(10_000)],
    ]),
  })
  const [question] = asked(decide(world))
  // Evaluated 25 s ago, when the node was to be claimed.
  const decision = decide({
    ...world,
    answers: new Map([
      ...world.answers,
      [
        questionKey(question!),
        { at: NOW.mono - 25_000, is: 'Ok', value: { is: 'verdict', met: true, message: '' } },
      ],
    ]),
  })
  expect([holdsOn(decision, PLAN, 'a'), actions(decision, 'patchNode')]).toEqual([
    ['GatePending'],
    [],
  ])
})

describe('Jobs of an earlier run at the same hash', () => {
  const base = aPlan('p', { prepare: { image: 'x' } }, { status: { applying: ['a'] } })
  const view = withPlanState(base)
  const hash = hashOf(base)
  /**
   * Complete since ten minutes; kept for its TTL of 15 minutes. The node was taken a minute ago.
   */
  const old = { attempt: 'uid-p/1/', createdAt: NOW.wall - 600_000, ttlSeconds: 900 }
  const node = aNode('a', { record: aRecord('a', { work: aWork(view) }) })

  describe('a node that is taken again at a hash that it had before, while the old apply Job is still there', () => {
    const apply = aJob(applyJobName('p', 'a', hash), 'a', { ...old, complete: true })

    test('is not cordoned before its hooks have agreed', () => {
      const hooks = { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ready' }] }
      const decision = decide(
        aWorld({ plans: [view], policies: [aPolicy({ hooks })], nodes: [node], jobs: [apply] }),
      )
      expect(holdsOn(decision, PLAN, 'a')).toEqual(['HookPending'])
      expect(
        actions(decision, 'patchNode').map(({ unschedulable }) => unschedulable),
      ).not.toContain(true)
    })

    test('is prepared', () => {
      const decision = decide(
        aWorld({ plans: [view], policies: [aPolicy({})], nodes: [node], jobs: [apply] }),
      )
      expect(holdsOn(decision, PLAN, 'a')).toEqual(['Preparing'])
      expect(actions(decision, 'createJob')).toHaveLength(1)
    })
  })

  describe('a prepare Job that has failed before', () => {
    const labels = { 'drover.io/node': 'a', 'drover.io/role': 'prepare' }
    const failed = { reason: 'BackoffLimitExceeded', message: 'x' }
    const prepare = aJob(prepareJobName('p', 'a', hash), 'a', { ...old, labels, failed })

    test('on another machine of that name does not fail the new one', () => {
      const fresh = { ...node, createdAt: NOW.wall - 120_000 }
      const decision = decide(
        aWorld({ plans: [view], policies: [aPolicy({})], nodes: [fresh], jobs: [prepare] }),
      )
      expect(
        actions(decision, 'patchNode').map(({ record }) => record.past?.[PLAN]?.reason),
      ).toEqual([])
    })
  })
})

test('a dry run of the apply pod from before an edit of the Plan does not count: the hash is the same', () => {
  const before = aPlan('p')
  const after = aPlan('p', { priorityClassName: 'typo' }, { generation: 2 })
  expect(hashOf(after)).toBe(hashOf(before))
  // The controller keeps the answer to the question of the Plan before its edit.
  const { pods } = pulledAndTried([before], [aNode('a')])
  const [asked] = decide(aWorld({ plans: [before], nodes: [aNode('a')], pods })).questions.filter(
    ({ kind }) => kind === 'dryRun',
  )
  const tried = answers('dryRun', [[asked!.about, { at: NOW.mono, is: 'Ok', value: true }]])
  expect(
    claims(decide(aWorld({ plans: [before], nodes: [aNode('a')], pods, answers: tried }))),
  ).toEqual(['a'])
  expect(
    claims(decide(aWorld({ plans: [after], nodes: [aNode('a')], pods, answers: tried }))),
  ).toEqual([])
})

test('the version that a channel had before the Plan was pinned does not come into force when the pin is removed', () => {
  const url = 'https://c.example/stable'
  const channel = { url, version: 'v1.33.4-rke2r1' }
  const versions = (spec: object, planState: object, seen?: string) => {
    const plan = aPlan('p', spec)
    const view = {
      ...plan,
      state: { is: 'Ok' as const, value: { v: 1 as const, adopt: [], ...planState } },
    }
    const given =
      seen === undefined
        ? new Map()
        : answers('channel', [[url, { at: NOW.mono, is: 'Ok', value: seen }]])
    const decision = decide(
      aWorld({
        plans: [view],
        nodes: [aNode('a', { kubeletVersion: 'v1.33.3+rke2r1' })],
        answers: given,
      }),
    )
    return [
      actions(decision, 'annotatePlan')[0]?.state ?? view.state.value,
      actions(decision, 'createPod').map(({ pod }) => pod.spec?.containers[0]?.image),
    ] as const
  }
  // Pinned below a bad release. The Plan's state after that pass is what the next one finds.
  const [planState] = versions({ version: 'v1.33.3+rke2r1', channel: url }, { channel })
  expect(versions({ version: '', channel: url }, planState, 'v1.33.6-rke2r1')[1]).toEqual([
    'rancher/rke2-upgrade:v1.33.6-rke2r1',
  ])
  const [, pulls] = versions({ version: '', channel: url }, planState)
  expect(pulls).toEqual([])
})

test('a pause does not use up drain.timeout', () => {
  const view = withPlanState(
    aPlan('p', { drain: { timeout: '10m' } as never }, { status: { applying: ['a'] } }),
  )
  const paused = withPlanState(
    aPlan(
      'p',
      { drain: { timeout: '10m' } as never },
      { status: { applying: ['a'] }, annotations: { 'drover.io/paused': 'lunch' } },
    ),
  )
  const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
  const node = aNode('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { work: aWork(view), cordon }),
  })
  let since = new Map<string, Moment>()
  let now: Moment = NOW
  const pass = (plan: typeof view, after: number) => {
    now = { wall: now.wall + after, mono: now.mono + after }
    const seen = new Map([
      ...answers('drain', [
        [
          'a',
          {
            at: now.mono,
            is: 'Ok',
            value: { pods: [aPod('web', 'a')], daemonSets: new Set<string>() },
          },
        ],
      ]),
      ...answers('budgets', [['all', { at: now.mono, is: 'Ok', value: [aBudget('web')] }]]),
    ])
    const decision = decide(
      aWorld({
        plans: [plan],
        policies: [aPolicy({})],
        nodes: [node, elsewhere],
        now,
        timers: since,
        answers: seen,
      }),
    )
    since = new Map([...decision.timers].map((fact) => [fact, since.get(fact) ?? now]))
    return [
      holdsOn(decision, PLAN, 'a')[0],
      actions(decision, 'patchNode').map(({ record }) => record.past?.[PLAN]?.reason),
    ]
  }
  expect(pass(view, 0)[0]).toBe('DrainBlocked')
  expect(pass(paused, 60_000)).toEqual(['Paused', []])
  expect(pass(paused, 3_600_000)).toEqual(['Paused', []])
  expect(pass(view, 1000)).toEqual(['DrainBlocked', []])
})

test('the deadline of a Job runs during a pause, so one that has waited for long is made anew', () => {
  const status = { applying: ['a'] }
  const view = withPlanState(aPlan('p', { cordon: true }, { status }))
  const paused = withPlanState(
    aPlan('p', { cordon: true }, { status, annotations: { 'drover.io/paused': 'lunch' } }),
  )
  const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
  const node = aNode('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { work: aWork(view), cordon }),
  })
  const job = aJob('apply', 'a', {
    name: applyJobName('p', 'a', hashOf(view)),
    attempt: 'uid-p/1/',
    parallelism: 0,
  })
  const after = (ms: number) => {
    const world = (plan: typeof view) =>
      aWorld({ plans: [plan], policies: [aPolicy({})], nodes: [node], jobs: [job] })
    const since = new Map([...decide(world(paused)).timers].map((fact) => [fact, NOW]))
    const now = { wall: NOW.wall + ms, mono: NOW.mono + ms }
    const decision = decide({ ...world(view), now, timers: since })
    return [actions(decision, 'startJob').length, actions(decision, 'deleteJob').length]
  }
  expect([after(30_000), after(600_000)]).toEqual([
    [1, 0],
    [0, 1],
  ])
})

test('a drain does not fail at once when no controller ran for longer than drain.timeout', () => {
  const view = withPlanState(
    aPlan('p', { drain: { timeout: '5m' } as never }, { status: { applying: ['a'] } }),
  )
  const claimedAt = '2026-03-02T11:54:00Z'
  const record = aRecord('a', {
    work: aWork(view, { claimedAt }),
    cordon: { at: claimedAt, plan: PLAN },
  })
  const node = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
  const world = (now: Moment, since: ClusterState['timers']) =>
    aWorld({
      plans: [view],
      policies: [aPolicy({})],
      nodes: [node, elsewhere],
      now,
      timers: since,
      answers: answers('drain', [
        [
          'a',
          {
            at: now.mono,
            is: 'Ok',
            value: { pods: [aPod('web', 'a')], daemonSets: new Set<string>() },
          },
        ],
      ]),
    })
  const first = decide(world(NOW, new Map()))
  expect([actions(first, 'evict').length, actions(first, 'patchNode')]).toEqual([1, []])
})

describe('verify.reboot: Required', () => {
  const policy = aPolicy({ verify: { reboot: 'Required', minReadySeconds: 0 } })

  test('a boot before the upgrade began does not count', () => {
    const view = withPlanState(
      aPlan(
        'p',
        { upgrade: { image: 'os-patch' }, version: 'v7' },
        { status: { applying: ['a'] } },
      ),
    )
    const work = aWork(view, { kubernetes: false, target: 'v7', bootID: 'boot-1' })
    const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
    // It booted while hooks, prepare or the drain were waited for.
    const node = aNode('a', {
      bootID: 'boot-2',
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', { work, cordon }),
    })
    const job = aJob(applyJobName('p', 'a', hashOf(view)), 'a', {
      attempt: 'uid-p/1/',
      parallelism: 0,
    })
    const starts = decide(aWorld({ plans: [view], policies: [policy], nodes: [node], jobs: [job] }))
    const [patch] = actions(starts, 'patchNode')
    expect(patch?.record.work?.startedAt).toBeDefined()
    // The script has ended, and the machine has not booted since.
    const started = { ...node, record: aRecord('a', patch?.record ?? {}) }
    const now = { wall: NOW.wall + 60_000, mono: NOW.mono + 60_000 }
    const beats = new Map([['a', { after: now.mono }]])
    const ended = aWorld({
      plans: [view],
      policies: [policy],
      nodes: [started],
      jobs: [{ ...job, parallelism: 1, complete: true }],
      now,
      observed: { heartbeats: beats },
    })
    expect(actions(decide(ended), 'patchNode').map(({ labels }) => labels)).toEqual([])
  })

  test('a node that failed because it had not booted is not done without a boot', () => {
    const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
    const past = { [PLAN]: aFailure(view, { reason: 'NotRebooted', message: 'm' }) }
    const node = aNode('a', { kubeletVersion: NEW, record: aRecord('a', { past }) })
    const beats = new Map([['a', { after: NOW.mono }]])
    const since = new Map([
      [`recovered uid-a ${hashOf(view)}`, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }],
    ])
    expect(
      actions(
        decide(
          aWorld({
            plans: [view],
            policies: [policy],
            nodes: [node],
            observed: { heartbeats: beats },
            timers: since,
          }),
        ),
        'patchNode',
      ).map(({ labels }) => labels),
    ).toEqual([])
  })
})

test('a claim that was confirmed before another node took the slot is not carried out later', () => {
  const applying = { status: { applying: ['a'] }, annotations: { 'drover.io/retry': '1' } }
  const view = withPlanState(aPlan('p', {}, applying))
  const failed = aNode('a', { record: aRecord('a', { past: { [PLAN]: aFailure(view) } }) })
  const leaderCache = createLeaderCache()
  leaderCache.confirmed.add(`uid-p/${hashOf(view)}/uid-a`)
  const policies = [aPolicy({ failure: { maxFailures: 3 } })]
  const { pods, answers: tried } = pulledAndTried([view], [failed, aNode('b')])
  // The claim on `a` is confirmed, and the node is not Ready for a while.
  const away = aWorld({
    plans: [view],
    policies,
    nodes: [{ ...failed, ready: 'Unknown' }, aNode('b')],
    pods,
    answers: tried,
    confirmed: leaderCache.confirmed,
  })
  const decision = decide(away)
  expect(actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)).toEqual(['b'])
  updateLeaderCache(leaderCache, decision, away)
  // `b` has been taken, and `a` is back.
  const next = withPlanState(aPlan('p', {}, { ...applying, status: { applying: ['a', 'b'] } }))
  const busy = aNode('b', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('b', { work: aWork(next, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'j' }) }),
  })
  const back = decide(
    aWorld({
      plans: [next],
      policies,
      nodes: [failed, busy],
      jobs: [aJob('j', 'b', { uid: 'j', active: 1 })],
      pods,
      answers: tried,
      confirmed: leaderCache.confirmed,
    }),
  )
  expect(
    actions(back, 'patchNode').map(({ node, unschedulable }) => [node, unschedulable]),
  ).toEqual([])
})

test('a failure under an earlier Plan of the same name does not stop the new one', () => {
  const made = aPlan('p', {}, { status: { applying: ['a'] } })
  const view = {
    ...made,
    uid: 'uid-2',
    plan: {
      ...made.plan,
      metadata: { ...made.plan.metadata, uid: 'uid-2', creationTimestamp: '2026-03-02T11:59:00Z' },
    },
  }
  const node = aNode('a', {
    record: aRecord('a', { past: { [PLAN]: aFailure(made, { planUID: 'uid-p' }) } }),
  })
  const confirmed = new Set([`uid-2/${hashOf(view)}/uid-a`])
  const decision = decide(aWorld({ plans: [view], nodes: [node], confirmed }))
  expect(holdsOn(decision, PLAN, 'a')).toEqual([])
  expect(actions(decision, 'patchNode')).toHaveLength(1)
})

const cordon = (plan: string) => ({ at: '2026-03-02T11:50:00Z', plan })
const cordoned = { unschedulable: true, cordonOwner: 'drover' }

test('a node that SUC had brought to the version, and that was lost and is back, is done', () => {
  const view = aPlan('p', {}, { status: { applying: ['a'] } })
  const work = aWork(view, {
    adopted: true,
    from: NEW,
    startedAt: '2026-03-02T11:00:00Z',
    jobUID: 'none',
  })
  const key = 'uid-a none'
  const ago = (ms: number) => ({ wall: NOW.wall - ms, mono: NOW.mono - ms })
  const since = new Map(
    [`started ${key}`, `jobEnded ${key}`, `silent ${key}`].map(
      (fact) => [fact, ago(16 * 60_000)] as const,
    ),
  )
  const lostNode = aNode('a', {
    kubeletVersion: NEW,
    ready: 'Unknown',
    ...cordoned,
    record: aRecord('a', { work, cordon: cordon(view.key) }),
  })
  const [failure] = actions(
    decide(aWorld({ plans: [view], nodes: [lostNode], timers: since })),
    'patchNode',
  )
  expect(failure?.record.past?.[view.key]?.reason).toBe('NodeLost')
  const back = { ...lostNode, ready: 'True' as const, record: aRecord('a', failure?.record ?? {}) }
  const beats = new Map([['a', { after: NOW.mono }]])
  const later = new Map([[`recovered uid-a ${hashOf(view)}`, ago(60_000)]])
  const decision = decide(
    aWorld({ plans: [view], nodes: [back], observed: { heartbeats: beats }, timers: later }),
  )
  expect([
    holdsOn(decision, view.key, 'a'),
    actions(decision, 'patchNode').map(({ labels }) => labels?.['plan.upgrade.cattle.io/p']),
  ]).toEqual([[], [hashOf(view)]])
})

test('uncordonOnFailure: Never counts while policies conflict, cannot be read or are gone', () => {
  const servers = aPlan('servers', { nodeSelector: { matchLabels: { role: 'server' } } })
  const base = aPlan(
    'agents',
    { nodeSelector: { matchLabels: { role: 'agent' } } },
    { generation: 2, status: { applying: ['a1'] } },
  )
  const past = { [base.key]: aFailure(base, { hash: 'older', target: OLD.replace('+', '-') }) }
  const nodes = [
    aServer('s1', { labels: { role: 'server' } }),
    aNode('a1', {
      labels: { role: 'agent' },
      kubeletVersion: 'v1.33.2+rke2r1',
      ...cordoned,
      record: aRecord('a1', { cordon: cordon(base.key), past }),
    }),
  ]
  const uncordons = (world: ClusterState) =>
    actions(decide(world), 'patchNode').map(({ node, unschedulable }) => [node, unschedulable])
  const never = { failure: { uncordonOnFailure: 'Never' } }
  const views = [withPlanState(servers), withPlanState(base)]
  expect(uncordons(aReadyWorld(views, nodes, { policies: [aPolicy(never)] }))).toEqual([])
  // Somebody adds a second policy with the same precedence.
  const two = ['one', 'two'].map((name) => aPolicy({ ...never, planNames: ['agents'] }, name))
  expect(uncordons(aReadyWorld(views, nodes, { policies: two }))).toEqual([])
  // Not listed yet.
  expect(uncordons(aReadyWorld(views, nodes, { policies: undefined as never }))).toEqual([])
  // Deleted, until a person says that the Plan is to go on without.
  expect(uncordons(aReadyWorld(views, nodes))).toEqual([])
})

test('a node that failed because it had not booted is done once it has', () => {
  const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }))
  const policies = [aPolicy({ verify: { reboot: 'Required', minReadySeconds: 0 } })]
  const ago = (ms: number) => ({ wall: NOW.wall - ms, mono: NOW.mono - ms })
  const work = aWork(view, { bootID: 'boot-1', startedAt: '2026-03-02T11:00:00Z', jobUID: 'job' })
  const node = aNode('a', {
    kubeletVersion: NEW,
    ...cordoned,
    record: aRecord('a', { work, cordon: cordon(view.key) }),
  })
  const key = 'uid-a job'
  const beats = new Map([['a', { after: NOW.mono }]])
  const since = new Map(
    [`started ${key}`, `jobEnded ${key}`].map((fact) => [fact, ago(16 * 60_000)] as const),
  )
  const [failure] = actions(
    decide(
      aWorld({
        plans: [view],
        policies,
        nodes: [node],
        jobs: [aJob('j', 'a', { uid: 'job', complete: true })],
        timers: since,
        observed: { heartbeats: beats },
      }),
    ),
    'patchNode',
  )
  expect(failure?.record.past?.[view.key]?.reason).toBe('NotRebooted')
  const later = new Map([[`recovered uid-a ${hashOf(view)}`, ago(60_000)]])
  const booted = { ...node, bootID: 'boot-2', record: aRecord('a', failure?.record ?? {}) }
  const decision = decide(
    aWorld({
      plans: [view],
      policies,
      nodes: [booted],
      observed: { heartbeats: beats },
      timers: later,
    }),
  )
  expect([
    holdsOn(decision, view.key, 'a'),
    actions(decision, 'patchNode').map(({ labels }) => labels?.['plan.upgrade.cattle.io/p']),
  ]).toEqual([[], [hashOf(view)]])
})

test.each([
  ['ahead', 'stays', '2026-03-02T12:05:00Z'],
  ['right', 'stays', '2026-03-02T11:55:00Z'],
  ['behind', 'is lifted', undefined],
])(
  'a node that failed before is given back, and clocks were %s: its cordon %s',
  (_clock, _fate, left) => {
    const view = aPlan(
      'p',
      {},
      { status: { applying: ['a'] }, annotations: { 'drover.io/retry': '1' } },
    )
    const past = { [PLAN]: aFailure(view) }
    const failed = aNode('a', {
      ...(left === undefined ? {} : { unschedulable: true, cordonOwner: 'drover' }),
      record: aRecord('a', {
        past,
        ...(left === undefined ? {} : { cordon: { at: left, plan: PLAN } }),
      }),
    })
    const patched = (
      node: NodeView,
      plan: KnownPlan,
      more: Parameters<typeof aReadyWorld>[2] = {},
    ) => {
      const [patch] = actions(decide(aReadyWorld([plan], [node], more)), 'patchNode')
      if (patch === undefined) throw new Error('not patched')
      const { record, unschedulable = node.unschedulable } = patch
      return {
        ...node,
        record: { is: 'Ok', record },
        unschedulable,
        cordonOwner: unschedulable ? 'drover' : undefined,
      } as const
    }
    const taken = patched(failed, view, { confirmed: new Set([`uid-p/${hashOf(view)}/uid-a`]) })
    // Another leader, five minutes behind, cordons the node if it is not.
    const work = aWork(view, { attempt: 2 })
    const behind = { wall: Date.parse(work.claimedAt) - 300_000, mono: NOW.mono }
    const cordoned =
      left === undefined
        ? patched(aNode('a', { record: aRecord('a', { past, work }) }), view, { now: behind })
        : taken
    expect([taken, cordoned].map(({ unschedulable }) => unschedulable)).toEqual([true, true])
    const unwanted = aPlan(
      'p',
      { nodeSelector: { matchLabels: { none: 'none' } } },
      { status: { applying: ['a'] } },
    )
    expect(patched(cordoned, unwanted).unschedulable).toBe(left !== undefined)
  },
)

test('a cordon that another Plan has left on the node belongs to the one that takes it, unless that disrupts nothing', () => {
  const ownerFor = (spec: Parameters<typeof aPlan>[1]) => {
    const view = aPlan('p', spec, { status: { applying: ['a'] } })
    const record = aRecord('a', {
      cordon: { at: '2026-03-02T11:55:00Z', plan: 'system-upgrade/q' },
    })
    const node = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
    const world = aReadyWorld([view], [node], {
      confirmed: new Set([`uid-p/${hashOf(view)}/uid-a`]),
    })
    return actions(decide(world), 'patchNode')[0]?.record.cordon?.plan
  }
  expect([ownerFor({}), ownerFor({ cordon: false, upgrade: { image: 'busybox' } })]).toEqual([
    PLAN,
    'system-upgrade/q',
  ])
})
