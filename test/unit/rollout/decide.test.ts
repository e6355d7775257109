import { describe, expect, test } from '@jest/globals'
import { fc } from '../../support/fast-check.ts'
import { decide } from '../../../src/rollout/decide.ts'
import { applyJobName } from '../../../src/suc/names.ts'
import { prepareJobName } from '../../../src/suc/names.ts'
import { pullPodName } from '../../../src/rollout/stages/jobs/pull-pod.ts'
import type { NodeView, PlanView, PodView } from '../../../src/rollout/reconcile/cluster-state.ts'
import {
  answers,
  actions,
  aFailure,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aPulled,
  aReadyWorld,
  aRecord,
  aServer,
  aWork,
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
} from '../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'

/**
 * A world in which every node has pulled the image and the dry run has passed, so that only gates
 * can prevent a claim.
 */
function ready(view: KnownPlan, more: Parameters<typeof aWorld>[0] = {}) {
  const { pods, answers: tried } = pulledAndTried([view], more.nodes ?? [])
  return aWorld({
    plans: [view],
    ...more,
    pods: [...pods, ...(more.pods ?? [])],
    answers: more.answers ?? tried,
  })
}

const claimed = (world: ReturnType<typeof aWorld>) =>
  actions(decide(world), 'writeStatus').flatMap((action) => action.confirm)

describe('before the first claim', () => {
  test('nodes found in status.applying are recorded first, and no node is claimed in that pass', () => {
    const view = aPlan('p', {}, { noted: false, status: { applying: ['a'] } })
    const decision = decide(ready(view, { nodes: [aNode('a'), aNode('b')] }))
    expect(actions(decision, 'annotatePlan').map((action) => action.state.adopt)).toEqual([['a']])
    expect(actions(decision, 'writeStatus')).toEqual([])
  })

  test('the image is pulled in advance and no node is cordoned', () => {
    const decision = decide(
      aWorld({ plans: [aPlan('p')], nodes: [aNode('a'), aNode('b'), aNode('c')] }),
    )
    expect(actions(decision, 'createPod').length).toBe(2)
    expect(actions(decision, 'patchNode')).toEqual([])
    expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual([])
  })

  test('the time for which a node was waited for goes on while another server is in flight', () => {
    const view = aPlan('p', { concurrency: 2 }, { status: { applying: ['a'] } })
    const nodes = [
      aServer('a', { record: aRecord('a', { work: aWork(view) }) }),
      aServer('b'),
      aServer('c'),
    ]
    const fact = `awaited ${view.uid}/${hashOf(view)}/uid-b`
    const decision = decide(ready(view, { nodes, timers: new Map([[fact, NOW]]) }))
    expect(decision.reports.get(PLAN)?.nodes.get('b')?.blockers[0]?.reason).toBe('ControlPlaneBusy')
    expect([...decision.timers].filter((one) => one.startsWith('awaited'))).toEqual([fact])
  })

  test('nodes are taken in their order: one whose image is on its way is waited for, but not for long', () => {
    const view = aPlan('p', { concurrency: 2 })
    const world = ready(view, { nodes: [aNode('a'), aNode('b')] })
    const [first = '', second = ''] = claimed(world)
    const name = pullPodName('p', first, hashOf(view))
    const pulling = {
      ...world,
      pods: world.pods.map((pod) =>
        pod.name === name ? { ...pod, phase: 'Pending', pulled: false } : pod,
      ),
    }
    const late = new Map([
      [`awaited ${view.uid}/${hashOf(view)}/uid-${first}`, { wall: 0, mono: NOW.mono - 120_000 }],
    ])

    expect(second).not.toBe('')
    expect(claimed(pulling)).toEqual([])
    expect(holdsOn(decide(pulling), PLAN, second)).toEqual(['Pulling'])
    expect(claimed({ ...pulling, timers: late })).toEqual([second])
  })

  test('no node is claimed until the dry run of the apply pod has passed', () => {
    const view = aPlan('p')
    const world = ready(view, { nodes: [aNode('a')], answers: new Map() })
    const decision = decide(world)
    expect(claimed(world)).toEqual([])
    expect(decision.questions.map(({ kind }) => kind)).toContain('dryRun')
  })

  test('a refused dry run holds the Plan with the error of the API server', () => {
    const view = aPlan('p')
    const refused = {
      at: NOW.mono,
      is: 'Failed',
      error: 'violates PodSecurity "restricted"',
      refused: true,
    } as const
    const tried = answers('dryRun', [[`${view.key}/${hashOf(view)}/1`, refused]])
    const decision = decide(ready(view, { nodes: [aNode('a')], answers: tried }))
    expect(planHolds(decision, PLAN)).toEqual(['PodRejected'])
    expect(decision.reports.get(PLAN)?.blockers[0]?.message).toContain('violates PodSecurity')
  })
})

test('a Plan is not stalled while one of many nodes that wait can be taken without a person', () => {
  const view = aPlan('p', { concurrency: 5 })
  const held = Array.from({ length: 60 }, (_, n) => aNode(`held-${n}`, { hold: 'true' }))
  // Nodes that somebody has cordoned are taken last.
  const free = aNode('free', { unschedulable: true, cordonOwner: 'kubectl-cordon' })
  const stalled = (nodes: readonly NodeView[]) =>
    actions(decide(aWorld({ plans: [view], nodes })), 'writeStatus')[0]?.status.conditions?.find(
      ({ type }) => type === 'Stalled',
    )?.status
  expect([stalled(held), stalled([...held, free])]).toEqual(['True', 'False'])
})

test('nodes that cannot be drained do not keep another one waiting, wherever it stands in the order', () => {
  const view = withPlanState(aPlan('p', { drain: {} }))
  const bare = {
    metadata: { name: 'web', namespace: 'shop', uid: 'uid-web' },
    spec: { containers: [] },
  }
  const isTaken = (free: string, count: number) => {
    const held = Array.from({ length: count }, (_, index) => aNode(`held-${index}`))
    const pods = held.map(
      ({ name }) =>
        [
          name,
          { at: NOW.mono, is: 'Ok', value: { pods: [bare], daemonSets: new Set<string>() } },
        ] as const,
    )
    const decision = decide(
      aReadyWorld([view], [...held, aNode(free)], {
        policies: [aPolicy({})],
        answers: answers('drain', pods),
      }),
    )
    return actions(decision, 'writeStatus').some(({ confirm }) => confirm.includes(free))
  }
  const places = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
  expect(places.every((free) => isTaken(free, 20))).toBe(true)
  expect(places.every((free) => isTaken(free, 200))).toBe(true)
})

test('a claim is given back at once when the pods of the node turn out to forbid a drain', () => {
  const view = aPlan('p', { drain: {} }, { status: { applying: ['a'] } })
  const confirmed = new Set([`${view.uid}/${hashOf(view)}/uid-a`])
  const bare = {
    metadata: { name: 'web', namespace: 'shop', uid: 'uid-web' },
    spec: { containers: [] },
  }
  const seen = answers('drain', [
    ['a', { at: NOW.mono, is: 'Ok', value: { pods: [bare], daemonSets: new Set() } }],
  ])
  const reading = decide(ready(view, { nodes: [aNode('a'), elsewhere], confirmed }))
  expect(holdsOn(reading, PLAN, 'a')).toEqual(['Draining'])
  const since = new Map([...reading.timers].map((fact) => [fact, NOW]))
  const given = decide(
    ready(view, { nodes: [aNode('a'), elsewhere], confirmed, timers: since, answers: seen }),
  )
  expect(holdsOn(given, PLAN, 'a')).toEqual(['DrainImpossible'])
  expect(actions(given, 'writeStatus')[0]?.status.applying).toEqual([])
})

describe('two nodes whose names begin alike, so that their Jobs have the same name', () => {
  const [one, two] = ['w1.a.example', 'w1.b.example'] as const
  const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
  const busy = (view: KnownPlan, name: string, work: object = {}) =>
    aNode(name, {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord(name, { cordon, work: aWork(view, work) }),
    })

  test('are taken one after the other', () => {
    const view = aPlan('p', { concurrency: 2 }, { status: { applying: [one] } })
    const decision = decide(ready(view, { nodes: [busy(view, one), aNode(two)] }))
    expect(actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)).toEqual([])
    expect(decision.reports.get(PLAN)?.nodes.get(two)?.blockers).toMatchObject([
      { reason: 'JobNameConflict', endedBy: 'cluster' },
    ])
    expect(
      claimed(ready(aPlan('p', { concurrency: 2 }), { nodes: [aNode(one), aNode(two)] })),
    ).toHaveLength(1)
  })

  test('wait for a person when the first has failed, and one of them goes first when both have', () => {
    const failedOn = (names: readonly string[], annotations: Record<string, string>) => {
      const view = withPlanState(
        aPlan('p', { concurrency: 2 }, { status: { applying: names }, annotations }),
      )
      const record = (name: string) =>
        names.includes(name) ? aRecord(name, { past: { [PLAN]: aFailure(view) } }) : undefined
      const nodes = [one, two].map((name) => aNode(name, { record: record(name) }))
      return decide(ready(view, { nodes, policies: [aPolicy({ failure: { maxFailures: 3 } })] }))
    }
    const first = failedOn([one], {})
    expect(first.reports.get(PLAN)?.nodes.get(two)?.blockers).toMatchObject([
      {
        reason: 'JobNameConflict',
        endedBy: 'person',
        message: expect.stringMatching(`node ${one}.* failed; .* drover.io/retry`),
      },
    ])
    expect(actions(first, 'writeStatus')[0]?.status.conditions).toContainEqual(
      expect.objectContaining({ type: 'Stalled', status: 'True' }),
    )
    const both = failedOn([one, two], { 'drover.io/retry': '1' })
    expect(actions(both, 'writeStatus').flatMap(({ confirm }) => confirm)).toHaveLength(1)
  })

  test('that are both taken: one that cannot be drained does not stop the upgrade of the other, nor take its Job for its own', () => {
    const view = aPlan(
      'p',
      { concurrency: 2, drain: { timeout: '10s' }, jobActiveDeadlineSecs: 10 },
      { status: { applying: [one, two] } },
    )
    const job = aJob(applyJobName('p', one, hashOf(view)), one, {
      attempt: 'uid-p/1/',
      active: 1,
      parallelism: 1,
    })
    const nodes = [
      busy(view, one, { startedAt: '2026-03-02T11:59:30Z', jobUID: job.uid }),
      busy(view, two),
    ]
    const web = {
      metadata: { name: 'web', namespace: 'shop', uid: 'uid-web' },
      spec: { containers: [] },
    }
    const drain = answers('drain', [
      [two, { at: NOW.mono, is: 'Ok', value: { pods: [web], daemonSets: new Set() } }],
    ])
    const since = new Map([
      [
        `draining uid-${two} 2026-03-02T11:59:00Z 1`,
        { wall: NOW.wall - 10_000, mono: NOW.mono - 10_000 },
      ],
    ])
    const decision = decide(ready(view, { nodes, jobs: [job], answers: drain, timers: since }))
    expect(
      actions(decision, 'patchNode').map(({ node, record }) => [node, record.past?.[PLAN]?.reason]),
    ).toEqual([[two, 'DrainTimeout']])
    expect(actions(decision, 'suspendJob')).toEqual([])
  })

  test('that are both taken: the Job of the one that is done is removed, so that the other can go on', () => {
    const view = aPlan('p', { concurrency: 2 }, { status: { applying: [two] } })
    const job = aJob(applyJobName('p', one, hashOf(view)), one, {
      attempt: 'uid-p/1/',
      complete: true,
      ttlSeconds: undefined,
    })
    const done = aNode(one, { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } })
    const decision = decide(ready(view, { nodes: [done, busy(view, two)], jobs: [job] }))
    expect(actions(decision, 'deleteJob')).toHaveLength(1)
    expect(holdsOn(decision, PLAN, two)).toEqual(['JobNameConflict'])
    const failed = aNode(one, { record: aRecord(one, { past: { [PLAN]: aFailure(view) } }) })
    const kept = decide(ready(view, { nodes: [failed, busy(view, two)], jobs: [job] }))
    expect([actions(kept, 'deleteJob').length, actions(kept, 'expireJob').length]).toEqual([0, 1])
  })
})

describe('a node whose upgrade has not started', () => {
  test.each([
    [undefined, 'node released before its upgrade started'],
    [1, 'node released after its upgrade Job was deleted'],
  ])(
    'is given back when the Plan no longer selects it; Jobs deleted before: %s',
    (deletions, message) => {
      const view = aPlan(
        'p',
        { nodeSelector: { matchLabels: { role: 'other' } } },
        { status: { applying: ['a'] } },
      )
      const work = aWork(view, deletions === undefined ? {} : { deletions })
      const decision = decide(
        ready(view, { nodes: [aNode('a', { record: aRecord('a', { work }) })] }),
      )
      expect(actions(decision, 'event').find(({ reason }) => reason === 'BackedOut')?.message).toBe(
        `Plan ${PLAN}: ${message}: the Plan no longer selects the node`,
      )
    },
  )
})

describe('claims', () => {
  test('wait for a Job of another node that has the same name, and name that node', () => {
    const view = aPlan('p')
    const jobs = [aJob(applyJobName('p', 'a', hashOf(view)), 'a.example')]
    const decision = decide(ready(view, { nodes: [aNode('a')], jobs }))
    expect(decision.reports.get(PLAN)?.nodes.get('a')?.blockers).toMatchObject([
      { reason: 'JobNameConflict', endedBy: 'cluster' },
    ])
    expect(decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message).toContain(
      'as the Job for node a.example',
    )
    expect(claimed(ready(view, { nodes: [aNode('a')] }))).toEqual(['a'])
  })

  test('never exceed concurrency, however many nodes are in progress', () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 6 }),
        fc.integer({ min: 0, max: 5 }),
        fc.integer({ min: 1, max: 12 }),
        (concurrency, taken, size) => {
          const names = Array.from({ length: size }, (_, index) => `n${index}`)
          const applying = names.slice(0, taken)
          const view = aPlan('p', { concurrency }, { status: { applying } })
          const nodes = names.map((name) =>
            aNode(
              name,
              applying.includes(name)
                ? {
                    record: aRecord(name, {
                      work: aWork(view, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'y' }),
                    }),
                  }
                : {},
            ),
          )
          const taking = claimed(ready(view, { nodes }))
          expect(taking.length).toBeLessThanOrEqual(Math.max(0, concurrency - applying.length))
          expect(taking.filter((name) => applying.includes(name))).toEqual([])
          if (concurrency > applying.length && size > applying.length)
            expect(taking.length).toBeGreaterThan(0)
        },
      ),
    )
  })

  test('two Plans never claim the same node in one pass', () => {
    const one = aPlan('p', { concurrency: 3 })
    const two = aPlan('q', { concurrency: 3 })
    const nodes = [aNode('a'), aNode('b'), aNode('c')]
    const world = ready(one, { nodes })
    const both = {
      ...world,
      plans: [one, two],
      pods: [
        ...world.pods,
        ...nodes.map((node) => aPulled(pullPodName('q', node.name, hashOf(two)), node.name)),
      ],
      answers: new Map([...world.answers, ...pulledAndTried([one, two], nodes).answers]),
    }
    const all = claimed(both)
    expect(new Set(all).size).toBe(all.length)
    expect(all.length).toBe(3)
  })

  test('take one server at a time, whatever the concurrency', () => {
    const nodes = ['a', 'b', 'c'].map((name) => aServer(name))
    expect(claimed(ready(aPlan('p', { concurrency: 3 }), { nodes })).length).toBe(1)
  })

  test('take no server while one of three etcd members is down', () => {
    const nodes = [aServer('a'), aServer('b'), aServer('c', { ready: 'Unknown' })]
    const world = ready(aPlan('p'), { nodes })
    expect(claimed(world)).toEqual([])
    expect(holdsOn(decide(world), PLAN, 'a')).toEqual(['EtcdQuorum'])
  })

  test('count an etcd member without a vote as down, but not one whose vote is unknown', () => {
    const with3 = (etcdVoter: boolean | undefined) => {
      const nodes = [aServer('a'), aServer('b', { etcdVoter: true }), aServer('c', { etcdVoter })]
      const world = ready(aPlan('p', { concurrency: 3 }), { nodes })
      const [taken = ''] = claimed(world)
      const others = ['a', 'b', 'c'].filter((name) => name !== taken)
      return { taken, holds: others.map((name) => holdsOn(decide(world), PLAN, name)) }
    }
    for (const votes of [true, undefined])
      expect(with3(votes).holds).toEqual([['ControlPlaneBusy'], ['ControlPlaneBusy']])
    // The upgrade may repair the member without a vote, so only that one is taken.
    expect(with3(false).taken).toBe('c')
    const decision = decide(
      ready(aPlan('p'), {
        nodes: [
          aServer('a'),
          aServer('b', { etcdVoter: false }),
          aServer('c', { etcdVoter: false }),
        ],
      }),
    )
    expect(decision.reports.get(PLAN)?.nodes.get('a')?.blockers[0]?.message).toContain(
      'unhealthy: b (node condition EtcdIsVoter is not True), c (node condition EtcdIsVoter is not True)',
    )
  })

  test('are made for other Plans while one Plan is unreadable', () => {
    const broken = {
      key: 'system-upgrade/x',
      namespace: 'system-upgrade',
      name: 'x',
      uid: 'u',
      resourceVersion: '1',
      plan: undefined,
      error: 'spec.upgrade: required',
      generation: 1,
      applying: [],
      conditions: [],
    } satisfies PlanView
    const world = ready(aPlan('p'), { nodes: [aNode('a')] })
    const decision = decide({ ...world, plans: [broken, ...world.plans] })
    expect(planHolds(decision, 'system-upgrade/x')).toEqual(['PlanUnreadable'])
    expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual(['a'])
  })

  test.each([
    ['a lower version', aNode('a', { kubeletVersion: 'v1.33.5+rke2r1' }), 'Downgrade'],
    ['a hold', aNode('a', { hold: 'disk' }), 'NodeHeld'],
    ['a taint', aNode('a', { taints: [{ key: 'x', effect: 'NoExecute' }] }), 'UntoleratedTaint'],
    ['NotReady', aNode('a', { ready: 'False' }), 'NodeNotReady'],
    ['no hostname', aNode('a', { hostname: undefined }), 'HostnameMissing'],
    ['a server over a minor', aServer('a', { kubeletVersion: 'v1.31.9+rke2r1' }), 'SkippedMinor'],
    [
      'a server cordoned by a person',
      aServer('a', { unschedulable: true, cordonOwner: 'kubectl' }),
      'CordonedByOthers',
    ],
    [
      'an unreadable record',
      aNode('a', { record: { is: 'Failed', error: 'not JSON' } }),
      'RecordUnreadable',
    ],
  ])('are not made, and the reason is reported: %s', (_what, node, reason) => {
    const world = ready(aPlan('p'), { nodes: [node] })
    expect(claimed(world)).toEqual([])
    expect(holdsOn(decide(world), PLAN, 'a')).toEqual([reason])
  })

  describe('on a node above the version', () => {
    const view = aPlan('p')
    const newer = 'v1.33.6+rke2r1'
    const labelled = (value: string) => ({ 'plan.upgrade.cattle.io/p': value })
    const ahead = (more: Partial<NodeView> = {}, other: NodeView = aNode('b')) => {
      const decision = decide(
        ready(view, { nodes: [aNode('a', { kubeletVersion: newer, ...more }), other] }),
      )
      const done = actions(decision, 'labelNode').map(({ node }) => node)
      return [done, holdsOn(decision, PLAN, 'a')]
    }

    test('are not needed if it joined at a newer patch release', () => {
      expect(ahead()).toEqual([['a'], []])
      expect(
        ahead({}, aNode('b', { kubeletVersion: newer, labels: labelled(hashOf(view)) })),
      ).toEqual([['a'], []])
      expect(ahead({ ready: 'False' })).toEqual([[], ['NodeNotReady']])
    })

    test.each([
      ['the Plan has labelled it before', { labels: labelled('older') }, undefined],
      [
        'the Plan has failed on it before',
        { record: aRecord('a', { past: { [PLAN]: aFailure(view, { hash: 'older' }) } }) },
        undefined,
      ],
      ['it is a minor version above', { kubeletVersion: 'v1.34.1+rke2r1' }, undefined],
      ['all nodes are above the version', {}, aNode('b', { kubeletVersion: 'v1.33.5+rke2r1' })],
    ])('would be a downgrade if %s', (_what, more, other) => {
      expect(ahead(more, other)).toEqual([[], ['Downgrade']])
    })
  })

  test.each([
    ['node.kubernetes.io/unreachable', 'cluster'],
    ['node.kubernetes.io/not-ready', 'cluster'],
    ['node.kubernetes.io/out-of-service', 'person'],
    ['gpu', 'person'],
  ])('report who removes taint %s: %s', (key, endedBy) => {
    const world = ready(aPlan('p'), {
      nodes: [aNode('a', { taints: [{ key, effect: 'NoSchedule' }] })],
    })
    expect(decide(world).reports.get(PLAN)?.nodes.get('a')?.blockers[0]).toMatchObject({
      reason: 'UntoleratedTaint',
      endedBy,
    })
  })

  test('do not take an agent that would become newer than the oldest server', () => {
    const nodes = [aServer('s'), aNode('a')]
    const world = ready(
      aPlan('p', {
        nodeSelector: {
          matchExpressions: [
            { key: 'node-role.kubernetes.io/control-plane', operator: 'DoesNotExist' },
          ],
        },
      }),
      { nodes },
    )
    expect(holdsOn(decide(world), PLAN, 'a')).toEqual(['AheadOfServers'])
  })
})

describe('an interrupted claim', () => {
  test('is withdrawn after 15 s by a leader that did not confirm it', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const seenFor = (ms: number) =>
      new Map([[`unknownClaim uid-p/${hashOf(view)}/uid-a`, { wall: 0, mono: NOW.mono - ms }]])
    const after = (ms: number) =>
      decide(ready(view, { nodes: [aNode('a', { hold: 'x' })], timers: seenFor(ms) }))
    expect(actions(after(14_999), 'writeStatus').map((action) => action.status.applying)).toEqual([
      ['a'],
    ])
    expect(actions(after(15_000), 'writeStatus').map((action) => action.status.applying)).toEqual([
      [],
    ])
    expect(actions(after(15_000), 'patchNode')).toEqual([])
  })

  test('is continued by the leader that confirmed it, with record and cordon in one PATCH', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const world = {
      ...ready(view, { nodes: [aNode('a')] }),
      confirmed: new Set([`uid-p/${hashOf(view)}/uid-a`]),
    }
    const [patch] = actions(decide(world), 'patchNode')
    expect(patch?.unschedulable).toBe(true)
    expect(patch?.record.cordon?.plan).toBe(PLAN)
    expect(patch?.record.work?.hash).toBe(hashOf(view))
  })
})

describe('the state of the node decides', () => {
  const view = aPlan('p', {}, { status: { applying: ['a'] } })
  const work = aWork(view, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' })
  const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
  const started = (
    more: Parameters<typeof aNode>[1],
    job: Parameters<typeof aJob>[2],
    mono = NOW.mono,
  ) => {
    const node = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', { work, cordon }),
      ...more,
    })
    const key = 'uid-a uid-job'
    const then = { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }
    return aWorld({
      plans: [view],
      nodes: [node],
      jobs: [aJob('job', 'a', job)],
      now: { wall: NOW.wall, mono },
      timers: new Map([
        [`started ${key}`, then],
        [`verified ${key} boot-1`, then],
      ]),
      observed: { heartbeats: new Map([['a', { after: NOW.mono - 2000 }]]) },
    })
  }

  test('a Ready node at the target with a complete Job is uncordoned and labeled in one PATCH', () => {
    const [patch] = actions(
      decide(started({ kubeletVersion: NEW }, { complete: true })),
      'patchNode',
    )
    expect(patch?.unschedulable).toBe(false)
    expect(patch?.labels).toEqual({ 'plan.upgrade.cattle.io/p': hashOf(view) })
    expect(patch?.record.work).toBeUndefined()
  })

  test('a node with an old kubelet is not done although its Job is complete', () => {
    expect(actions(decide(started({}, { complete: true })), 'patchNode')).toEqual([])
  })

  test('a node that was at the target before needs a heartbeat newer than the start', () => {
    const same = aRecord('a', { work: { ...work, from: NEW }, cordon })
    const world = started({ kubeletVersion: NEW, record: same }, { complete: true })
    expect(
      actions(
        decide({
          ...world,
          observed: {
            ...world.observed,
            heartbeats: new Map([['a', { after: NOW.mono - 61_000 }]]),
          },
        }),
        'patchNode',
      ),
    ).toEqual([])
    expect(actions(decide(world), 'patchNode').length).toBe(1)
  })

  test('a good node does not fail because a new leader, hours later, has not seen its heartbeat yet', () => {
    const patched = aRecord('a', {
      work: { ...work, kubernetes: false, from: NEW, startedAt: '2026-03-02T06:00:00Z' },
      cordon,
    })
    const world = {
      ...started({ kubeletVersion: NEW, record: patched }, { complete: true }),
      timers: new Map(),
    }
    const failures = (seenFor: number, ready: 'True' | 'False') => {
      const { wall, mono } = NOW
      const since = new Map([
        ['started uid-a uid-job', { wall: wall - seenFor, mono: mono - seenFor }],
      ])
      const nodes = world.nodes.map((node) => ({ ...node, ready }))
      const decision = decide({
        ...world,
        nodes,
        timers: since,
        observed: { ...world.observed, heartbeats: new Map() },
      })
      return actions(decision, 'patchNode').map(({ record }) => record.past?.[PLAN]?.reason)
    }
    expect([failures(0, 'True'), failures(0, 'False')]).toEqual([[], []])
    expect(failures(3_600_000, 'False')).toEqual(['NodeNotReady'])
  })

  test('a cordon that another client changed is not removed', () => {
    const [patch] = actions(
      decide(started({ kubeletVersion: NEW, cordonOwner: 'kubectl' }, { complete: true })),
      'patchNode',
    )
    expect(patch?.labels).toBeDefined()
    expect(patch?.unschedulable).toBeUndefined()
  })

  test('a Job with retries left is removed before its upgraded node is marked done', () => {
    const decision = decide(started({ kubeletVersion: NEW }, { failedPods: 1 }))
    expect(actions(decision, 'endJob')).toHaveLength(1)
    expect(actions(decision, 'patchNode')).toEqual([])
  })

  test('a Job with a succeeded pod is left to become complete, and its node is done', () => {
    const pod = aPulled('apply', 'a', {
      jobUID: 'uid-job',
      phase: 'Succeeded',
      labels: {},
      ranContainer: true,
    })
    const decision = decide({ ...started({ kubeletVersion: NEW }, { failedPods: 1 }), pods: [pod] })
    expect([...actions(decision, 'endJob'), ...actions(decision, 'suspendJob')]).toEqual([])
    expect(actions(decision, 'patchNode')).toMatchObject([
      { labels: { 'plan.upgrade.cattle.io/p': expect.any(String) }, unschedulable: false },
    ])
  })

  test('a pod that never started and is being deleted does not keep an upgraded node waiting', () => {
    const withPod = (more: Partial<PodView>) =>
      decide({
        ...started({ kubeletVersion: NEW }, { failedPods: 1, suspend: true, suspended: true }),
        pods: [
          aPulled('apply', 'a', {
            jobUID: 'uid-job',
            labels: {},
            phase: 'Pending',
            pulled: false,
            ...more,
          }),
        ],
      })
    const isDone = (more: Partial<PodView>) =>
      actions(withPod(more), 'patchNode').some(({ labels }) => labels !== undefined)
    expect(isDone({ deleting: true })).toBe(true)
    expect(isDone({})).toBe(false)
    // An init container has run.
    expect(isDone({ deleting: true, ranContainer: true })).toBe(false)
    // The kubelet may not have reported the end of the container, or may have started it and not
    // said so.
    expect(isDone({ deleting: true, phase: 'Running' })).toBe(false)
  })

  test('a node does not fail when the first pod of its Job fails', () => {
    const decision = decide(started({}, { failedPods: 1 }))
    expect(decision.reports.get(PLAN)?.nodes.get('a')?.phase).toBe('Upgrading')
  })

  describe('the termination message of the payload', () => {
    const endedWith = (name: string, result: string, createdAt = NOW.wall, final = true) =>
      aPulled(name, 'a', {
        jobUID: 'uid-job',
        labels: {},
        ranContainer: true,
        createdAt,
        payloadResult: { drover: 1, result, message: `${name} says so`, final, log: 'last lines' },
      })
    const verdict = (pods: readonly ReturnType<typeof aPulled>[], node: Partial<NodeView> = {}) =>
      decide({ ...started(node, { failedPods: 1 }), pods })

    test('RolledBack fails the node at once, after its Job is suspended', () => {
      const decision = verdict([endedWith('one', 'RolledBack')])
      const step = decision.steps.find(({ actions }) =>
        actions.some((action) => action.is === 'patchNode'),
      )
      expect(step?.actions.map((action) => action.is)).toEqual([
        'suspendJob',
        'patchNode',
        'event',
        'event',
      ])
      const [patch] = actions(decision, 'patchNode')
      expect(patch?.record.past?.[PLAN]).toMatchObject({
        reason: 'JobFailed',
        message: 'cannot upgrade node a: the upgrade image reported RolledBack: one says so',
        log: 'last lines',
        machine: 'RolledBack',
      })
      // It is the only node.
      expect(patch?.unschedulable).toBe(false)
    })

    test('the log, which may contain Secrets, is not stored on the Node when that is turned off', () => {
      const world = { ...started({}, { failedPods: 1 }), pods: [endedWith('one', 'RolledBack')] }
      const [patch] = actions(
        decide({ ...world, settings: { ...world.settings, failureLog: false } }),
        'patchNode',
      )
      expect(patch?.record.past?.[PLAN]).toHaveProperty('reason', 'JobFailed')
      expect(patch?.record.past?.[PLAN]).not.toHaveProperty('log')
    })

    test('AlreadyTried of a later pod does not replace the message of the failure', () => {
      const [patch] = actions(
        verdict([
          endedWith('one', 'RolledBack', NOW.wall - 1000),
          endedWith('two', 'AlreadyTried'),
        ]),
        'patchNode',
      )
      expect(patch?.record.past?.[PLAN]?.message).toContain('one says so')
    })

    test('a message that is not final, a success, or a message of a node that is not Ready does not fail the node', () => {
      expect(
        actions(verdict([endedWith('one', 'NotRunning', NOW.wall, false)]), 'patchNode'),
      ).toEqual([])
      expect(actions(verdict([endedWith('one', 'Upgraded')]), 'patchNode')).toEqual([])
      expect(
        actions(verdict([endedWith('one', 'RolledBack')], { ready: 'False' }), 'patchNode'),
      ).toEqual([])
    })

    test('NotProven does not fail a node that is at the target', () => {
      const [patch] = actions(
        verdict([endedWith('one', 'NotProven')], { kubeletVersion: NEW }),
        'patchNode',
      )
      expect(patch?.record.past).toBeUndefined()
    })
  })

  test('the Job of a node that becomes silent after its pod ran is suspended at once', () => {
    const [stop, ...others] = actions(
      decide(started({ ready: 'Unknown' }, { failedPods: 1 })),
      'suspendJob',
    )
    // The shield stays, so that a returning SUC does not install the bad release again.
    expect([stop?.unshield, others]).toEqual([undefined, []])
  })

  test("the Job of a silent node that runs Drover's own payload is suspended only at the deadline", () => {
    const pod = aPulled('apply', 'a', {
      jobUID: 'uid-job',
      phase: 'Running',
      labels: {},
      ranContainer: true,
      payloadImage: 'drover-rke2-upgrade',
    })
    const silent = { ...started({ ready: 'Unknown' }, {}), pods: [pod] }
    expect(actions(decide(silent), 'suspendJob')).toEqual([])
    const long = { wall: 0, mono: NOW.mono - 16 * 60_000 }
    const later = decide({
      ...silent,
      timers: new Map([...silent.timers, ['silent uid-a uid-job', long]]),
    })
    expect(actions(later, 'suspendJob').length).toBe(1)
    expect(actions(later, 'patchNode')[0]?.record.past?.[PLAN]?.reason).toBe('NodeLost')
  })

  test('a node that is silent beyond the timeout fails with NodeLost and stays in status.applying', () => {
    const key = 'uid-a uid-job'
    const world = started({ ready: 'Unknown' }, { suspend: true, suspended: true, failedPods: 1 })
    const long = { wall: 0, mono: NOW.mono - 16 * 60_000 }
    const decision = decide({
      ...world,
      timers: new Map([...world.timers, [`silent ${key}`, long], [`jobEnded ${key}`, long]]),
    })
    const [patch] = actions(decision, 'patchNode')
    expect(patch?.record.past?.[PLAN]?.reason).toBe('NodeLost')
    expect(patch?.unschedulable).toBeUndefined()
    expect(
      actions(decision, 'writeStatus').every((action) => action.status.applying?.includes('a')),
    ).toBe(true)
  })
})

describe('after a failure', () => {
  const view = aPlan('p', {}, { status: { applying: ['a'] } })
  const outcome = aFailure(view, { message: 'm', at: 't', target: NEW })
  const node = aNode('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { cordon: { at: 't', plan: PLAN }, past: { [PLAN]: outcome } }),
  })

  test('the same hash is not run again, and the node keeps its slot and cordon', () => {
    const decision = decide(ready(view, { nodes: [node, aNode('b')] }))
    expect(holdsOn(decision, PLAN, 'a')).toEqual(['PreviousFailure'])
    expect(actions(decision, 'patchNode')).toEqual([])
    expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual([])
  })

  test('a new value of drover.io/retry repeats the upgrade, the value present at the failure does not', () => {
    const again = aPlan(
      'p',
      {},
      { status: { applying: ['a'] }, annotations: { 'drover.io/retry': '1' } },
    )
    expect(claimed(ready(again, { nodes: [node] }))).toEqual(['a'])
    const seen = aNode('a', {
      record: aRecord('a', { past: { [PLAN]: { ...outcome, retrySeen: '1' } } }),
    })
    expect(claimed(ready(again, { nodes: [seen] }))).toEqual([])
  })

  test('a confirmed claim of another hash is carried out', () => {
    const old = aNode('a', {
      record: aRecord('a', { past: { [PLAN]: { ...outcome, hash: 'other' } } }),
    })
    const world = {
      ...ready(view, { nodes: [old] }),
      confirmed: new Set([`uid-p/${hashOf(view)}/uid-a`]),
    }
    expect(actions(decide(world), 'patchNode').map((patch) => patch.record.work?.attempt)).toEqual([
      1,
    ])
  })

  test('an edit of the spec repeats the upgrade', () => {
    expect(
      claimed(
        ready(aPlan('p', {}, { status: { applying: ['a'] }, generation: 2 }), { nodes: [node] }),
      ),
    ).toEqual(['a'])
  })
})

describe('after a Plan is deleted', () => {
  test('its cordon is removed once the node is Ready', () => {
    const record = aRecord('a', { cordon: { at: 't', plan: PLAN } })
    const held = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
    expect(
      actions(decide(aWorld({ nodes: [held] })), 'patchNode').map((patch) => patch.unschedulable),
    ).toEqual([false])
    expect(
      actions(decide(aWorld({ nodes: [{ ...held, ready: 'Unknown' }] })), 'patchNode'),
    ).toEqual([])
    expect(
      actions(decide(aWorld({ nodes: [{ ...held, cordonOwner: 'kubectl' }] })), 'patchNode').map(
        (patch) => patch.unschedulable,
      ),
    ).toEqual([undefined])
  })

  test('a node that has not been started is released and uncordoned', () => {
    const node = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', { work: aWork(aPlan('p')), cordon: { at: 't', plan: PLAN } }),
    })
    const [patch] = actions(decide(aWorld({ nodes: [node] })), 'patchNode')
    expect(patch?.unschedulable).toBe(false)
    expect(patch?.record.work).toBeUndefined()
  })
})

describe('special cases', () => {
  const armed = { 'drover.io/retry': '1' }
  const failed = (hash: string) =>
    aFailure(aPlan('p'), { hash, message: 'm', at: '2026-03-02T11:00:00Z', target: NEW })

  test('a node that is to be retried keeps its slot while a gate holds it', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] }, annotations: armed })
    const node = aNode('a', {
      ready: 'False',
      record: aRecord('a', { past: { [PLAN]: failed(hashOf(view)) } }),
    })
    expect(claimed(ready(view, { nodes: [node, aNode('b')] }))).toEqual([])
  })

  test('a node that failed at an older hash keeps its slot and cordon, and is taken next', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const node = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', {
        cordon: { at: '2026-03-02T11:00:00Z', plan: PLAN },
        past: { [PLAN]: failed('older') },
      }),
    })
    const decision = decide(ready(view, { nodes: [node, aNode('b')] }))
    expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual(['a'])
    expect(actions(decision, 'patchNode')).toEqual([])
  })

  test('a node that SUC left cordoned without a Job is reported while its cordon is taken over', () => {
    const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] } }), { adopt: ['a'] })
    const decision = decide(
      aWorld({
        plans: [view],
        nodes: [aNode('a', { unschedulable: true, cordonOwner: 'kubectl-cordon' })],
      }),
    )
    expect(actions(decision, 'patchNode')).toMatchObject([
      { record: { cordon: { adopted: 'kubectl-cordon' } } },
    ])
    expect(decision.reports.get(PLAN)?.nodes.get('a')?.phase).toBe('Pending')
  })

  test('taking over a node from SUC does not overwrite the running work of another Plan', () => {
    const other = aPlan('q', {}, { status: { applying: ['a'] } })
    const view = aPlan(
      'p',
      {},
      {
        status: { applying: ['a'] },
        annotations: { 'drover.io/rollout': '{"v":1,"adopt":["a"]}' },
      },
    )
    const node = aNode('a', {
      kubeletVersion: NEW,
      record: aRecord('a', {
        work: aWork(other, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' }),
      }),
    })
    const patches = actions(
      decide(
        ready(view, {
          plans: [view, other],
          nodes: [node],
          jobs: [aJob('job', 'a', { active: 1 })],
        }),
      ),
      'patchNode',
    )
    expect(patches.filter((patch) => patch.record.work?.plan === PLAN)).toEqual([])
  })

  test('nodes whose image pull is stuck do not block pulls on other nodes', () => {
    const view = aPlan('p')
    const hash = hashOf(view)
    const nodes = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => aNode(name))
    const stuck = ['a', 'b', 'c'].map((name) =>
      aPulled(pullPodName('p', name, hash), name, {
        phase: 'Pending',
        pulled: false,
        waiting: { reason: 'Unschedulable', message: 'too many pods' },
      }),
    )
    expect(
      actions(decide(aWorld({ plans: [view], nodes, pods: stuck })), 'createPod').length,
    ).toBeGreaterThan(0)
  })

  test('a server without a heartbeat blocks a start among three etcd members, but not among five', () => {
    const start = (size: number) => {
      const names = ['s1', 's2', 's3', 's4', 's5'].slice(0, size)
      const view = aPlan('p', {}, { status: { applying: ['s1'] } })
      const job = applyJobName('p', 's1', hashOf(view))
      const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
      const nodes = names.map((name) =>
        name === 's1'
          ? aServer(name, {
              unschedulable: true,
              cordonOwner: 'drover',
              record: aRecord(name, { work: aWork(view), cordon }),
            })
          : aServer(name),
      )
      const beats = new Map(
        names.filter((name) => name !== names.at(-1)).map((name) => [name, { after: NOW.mono }]),
      )
      const mark = 'uid-p/1/'
      return decide(
        aWorld({
          plans: [view],
          nodes,
          jobs: [aJob(job, 's1', { parallelism: 0, attempt: mark })],
          observed: { heartbeats: beats },
        }),
      )
    }
    expect(actions(start(5), 'startJob').length).toBe(1)
    expect(actions(start(3), 'startJob').length).toBe(0)
    expect(holdsOn(start(3), PLAN, 's1')).toEqual(['ConfirmingQuorum'])
  })

  test('a Job that was paused for more than a minute is replaced, because its deadline has been running', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const name = applyJobName('p', 'a', hashOf(view))
    const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
    const node = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', { work: aWork(view), cordon }),
    })
    const world = aWorld({
      plans: [view],
      nodes: [node],
      jobs: [aJob(name, 'a', { parallelism: 0, attempt: 'uid-p/1/' })],
    })
    expect(actions(decide(world), 'startJob').length).toBe(1)
    const waited = {
      ...world,
      timers: new Map([[`jobCreated uid-${name}`, { wall: 0, mono: NOW.mono - 61_000 }]]),
    }
    expect(actions(decide(waited), 'startJob')).toEqual([])
    expect(actions(decide(waited), 'deleteJob').length).toBe(1)
  })

  test('the etcd snapshot of prepare is recorded with the cordon and with a failure, and named in the event of the start', () => {
    const snapshot = 'drover-1234abcd-a-1795258935'
    const view = aPlan(
      'p',
      { prepare: { image: 'drover-rke2-upgrade', args: ['prepare'] } },
      { status: { applying: ['a'] } },
    )
    const node = (more: Partial<NodeView>, work = {}) => {
      const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
      return aNode('a', {
        record: aRecord('a', {
          work: aWork(view, work),
          ...(more.unschedulable === true ? { cordon } : {}),
        }),
        ...more,
      })
    }
    const labels = { 'drover.io/role': 'prepare', 'drover.io/node': 'a' }
    const prepare = aJob(prepareJobName('p', 'a', hashOf(view)), 'a', {
      attempt: 'uid-p/1/',
      complete: true,
      uid: 'uid-prepare',
      labels,
    })
    const said = { drover: 1, result: 'Prepared', message: 'ready', final: true, snapshot } as const
    const pod = aPulled('prepare', 'a', {
      jobUID: 'uid-prepare',
      labels: {},
      phase: 'Succeeded',
      payloadResult: said,
    })
    const [cordon] = actions(
      decide(ready(view, { nodes: [node({})], jobs: [prepare], pods: [pod] })),
      'patchNode',
    )
    expect(cordon).toMatchObject({
      unschedulable: true,
      record: { work: { snapshot, preparedAt: expect.anything() } },
    })
    // A node that is cordoned already, such as one that failed before.
    const again = decide(
      ready(view, { nodes: [node({ unschedulable: true })], jobs: [prepare], pods: [pod] }),
    )
    expect(actions(again, 'patchNode')).toMatchObject([
      { record: { work: { snapshot, preparedAt: expect.anything() } } },
    ])
    expect(actions(again, 'createJob')).toEqual([])

    const prepared = { preparedAt: '2026-03-02T11:59:20Z', snapshot }
    const cordoned = { unschedulable: true, cordonOwner: 'drover' }
    const apply = aJob(applyJobName('p', 'a', hashOf(view)), 'a', {
      parallelism: 0,
      attempt: 'uid-p/1/',
    })
    const start = decide(ready(view, { nodes: [node(cordoned, prepared)], jobs: [apply] }))
    const event = actions(start, 'event').find(({ reason }) => reason === 'UpgradeStarted')
    expect(event?.message).toMatch(new RegExp(`, etcd snapshot ${snapshot}$`))

    const startedAt = '2026-03-02T11:59:30Z'
    const failed = aJob(apply.name, 'a', { attempt: 'uid-p/1/', failedPods: 1 })
    const refused = aPulled('apply', 'a', {
      jobUID: failed.uid,
      labels: {},
      ranContainer: true,
      payloadResult: { drover: 1, result: 'RolledBack', message: 'it crashed', final: true },
    })
    const over = decide(
      ready(view, {
        nodes: [node(cordoned, { ...prepared, startedAt, jobUID: failed.uid })],
        jobs: [failed],
        pods: [refused],
      }),
    )
    expect(actions(over, 'patchNode')[0]?.record.past?.[PLAN]).toMatchObject({
      reason: 'JobFailed',
      snapshot,
    })
  })

  test('a start that was recorded but not sent is checked again', () => {
    const view = aPlan('p', {}, { status: { applying: ['s1'] } })
    const work = aWork(view, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' })
    const cordon = { at: '2026-03-02T11:59:00Z', plan: PLAN }
    const one = aServer('s1', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('s1', { work, cordon }),
    })
    const world = (ready: 'True' | 'Unknown') => {
      const nodes = [one, aServer('s2'), aServer('s3', { ready })]
      const beats = new Map(['s2', 's3'].map((name) => [name, { after: NOW.mono }]))
      return aWorld({
        plans: [view],
        nodes,
        jobs: [aJob('job', 's1', { parallelism: 0, attempt: 'uid-p/1/' })],
        observed: { heartbeats: beats },
      })
    }
    expect(actions(decide(world('True')), 'startJob').length).toBe(1)
    expect(actions(decide(world('Unknown')), 'startJob')).toEqual([])
    expect(
      actions(decide(world('Unknown')), 'patchNode').map((patch) => patch.record.work?.startedAt),
    ).toEqual([undefined])
    expect(
      actions(decide(world('Unknown')), 'deleteJob').map((action) => action.resourceVersion),
    ).toEqual(['1'])
  })

  test('a failure of a Plan that disrupts nothing does not block servers of another Plan', () => {
    const os = aPlan(
      'os',
      { cordon: false, upgrade: { image: 'registry.example.org/patch:1' }, version: '2026-01' },
      { status: { applying: ['a'] } },
    )
    const view = aPlan('p')
    const nodes = [
      aServer('a', {
        record: aRecord('a', { past: { [os.key]: { ...failed(hashOf(os)), disruptive: false } } }),
      }),
      aServer('b'),
      aServer('c'),
    ]
    expect(claimed(ready(view, { plans: [view, os], nodes })).length).toBe(1)
  })
})

describe('a node that is already at the target', () => {
  test('is marked as done without being claimed', () => {
    const decision = decide(ready(aPlan('p'), { nodes: [aNode('a', { kubeletVersion: NEW })] }))
    expect(actions(decision, 'labelNode').map((action) => action.node)).toEqual(['a'])
    expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual([])
  })

  test('is not marked while another Plan upgrades it: its control plane may go before the Node shows that', () => {
    const [view, other] = [aPlan('p'), aPlan('q')]
    const marked = (work: object) => {
      const node = aServer('a', {
        kubeletVersion: NEW,
        record: aRecord('a', { work: aWork(other, work) }),
      })
      return actions(decide(ready(view, { plans: [view, other], nodes: [node] })), 'labelNode')
        .length
    }
    expect([marked({}), marked({ startedAt: '2026-03-02T11:59:00Z', jobUID: 'j' })]).toEqual([1, 0])
  })

  test.each([OLD, NEW])(
    'is neither done nor claimed while it soaks for a Plan that was deleted and made again, at %s',
    (kubeletVersion) => {
      const view = aPlan('p')
      const soaks = {
        planUID: 'earlier',
        startedAt: '2026-03-02T11:59:00Z',
        jobUID: 'gone',
        provenAt: '2026-03-02T11:59:30Z',
        delaySeconds: 600,
      }
      const record = aRecord('a', { work: aWork(view, soaks) })
      const decision = decide(ready(view, { nodes: [aNode('a', { kubeletVersion, record })] }))
      expect(actions(decision, 'labelNode')).toEqual([])
      expect(actions(decision, 'writeStatus').flatMap((action) => action.confirm)).toEqual([])
    },
  )
})

test('a Plan of another namespace that claims to work on every node holds them, unless only trusted namespaces count', () => {
  const tenant = {
    ...aPlan('q', {}, { status: { applying: ['a'] } }),
    key: 'tenant/q',
    namespace: 'tenant',
  }
  const world = ready(aPlan('p'), { plans: [aPlan('p'), tenant], nodes: [aNode('a')] })
  const trusting = (...trustedNamespaces: readonly string[]) => ({
    ...world,
    settings: { ...world.settings, trustedNamespaces },
  })

  expect([world, trusting('tenant'), trusting('cattle-system')].map(claimed)).toEqual([
    [],
    [],
    ['a'],
  ])
})
