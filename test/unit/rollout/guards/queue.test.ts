/**
 * The order of the queue and its release rule. mutual-waits.test.ts has the conflicts that they
 * resolve.
 */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import { queueOf } from '../../../../src/rollout/guards/queue.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView, ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { prepareJobName } from '../../../../src/suc/names.ts'
import { candidateOrder } from '../../../../src/suc/order.ts'
import {
  aBlocked,
  actions,
  aBudget,
  aFailure,
  answers,
  aPod,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aPulled,
  aReadyWorld,
  aRecord,
  aServer,
  aWork,
  hashOf,
  holdsOn,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
  withPlanState,
} from '../../../support/rollout/build.ts'
import { WATCH } from '../health/play.ts'

const SCRIPT = { version: 'v2', upgrade: { image: 'script' } }
const cordoned = { unschedulable: true, cordonOwner: 'drover' }
const cordon = { at: '2026-03-02T11:59:10Z', plan: 'system-upgrade/p' }

describe('the line', () => {
  function line(view: KnownPlan, nodes: readonly NodeView[], policy?: object) {
    const pass = createReconcile(
      aReadyWorld([view], nodes, { policies: policy === undefined ? [] : [aPolicy(policy)] }),
    )
    readPlans(pass)
    const rollout = pass.rollouts.get(view.key)
    if (rollout === undefined) throw new Error('no rollout')
    return queueOf(rollout, { again: [aNode('again')], retry: [aNode('retry')] }, pass).map(
      ({ name }) => name,
    )
  }
  const ofSuc = (view: KnownPlan, nodes: readonly NodeView[]) =>
    candidateOrder(view.uid, hashOf(view), nodes).map(({ name }) => name)
  const agents = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => aNode(name))
  const servers = ['s', 't', 'u'].map((name) => aServer(name))

  test.each(['a', 'b', 'c'])('begins a rollback with the damaged node %s', (name) => {
    const annotations = { 'drover.io/rollback': `${NEW}>${OLD}` }
    const view = aPlan('p', { version: OLD }, { annotations })
    const nodesWith = (damage: Partial<NodeView>) =>
      agents.map((node) => ({ ...node, kubeletVersion: NEW, ...(node.name === name && damage) }))
    const record = aRecord(name, { past: { [view.key]: aFailure(aPlan('p')) } })
    const health = { ...WATCH, round: 1, problems: [`Pod/kube-proxy-${name}`] }

    expect(line(view, nodesWith({ record }))[1]).toBe(name)
    expect(line(withPlanState(view, { health }), nodesWith({}), {})[1]).toBe(name)
  })

  test("has SUC's order, with servers first only where the version requires it", () => {
    const [upgrade, script] = [aPlan('p'), aPlan('p', SCRIPT)]
    const all = [...agents, ...servers]
    expect(line(upgrade, all)).toEqual([
      'again',
      ...ofSuc(upgrade, servers),
      ...ofSuc(upgrade, agents),
      'retry',
    ])
    expect(line(script, all)).toEqual(['again', ...ofSuc(script, all), 'retry'])
  })

  test('goes wave by wave, and within one ends with nodes that are cordoned or could not be drained', () => {
    const plain = aPlan('p', SCRIPT)
    const of = [
      { name: 'one', members: ['undrained', 'cordoned', 'first'] },
      { name: 'two', members: ['second'] },
    ]
    const view = withPlanState(plain, { waves: { hash: hashOf(plain), of } })
    const nodes = [
      aNode('rest'),
      aNode('second'),
      aNode('undrained', {
        record: aRecord('undrained', { blocked: { [view.key]: aBlocked(view) } }),
      }),
      aNode('cordoned', { unschedulable: true, cordonOwner: 'kubectl' }),
      aNode('first'),
    ]
    const policy = { waves: of.map(({ name }) => ({ name, size: 1 })) }
    expect(line(view, nodes, policy)).toEqual([
      'again',
      'first',
      'cordoned',
      'undrained',
      'second',
      'rest',
      'retry',
    ])
  })
})

describe('the release rule', () => {
  const taken = { status: { applying: ['a'] } }
  const view = withPlanState(aPlan('p', {}, taken))
  const claimed = (more: Partial<NodeView>, work = {}, make = aNode) =>
    make('a', { ...cordoned, ...more, record: aRecord('a', { work: aWork(view, work), cordon }) })

  /** What holds node a, and whether it is uncordoned, when nothing has changed for so long. */
  function after(
    ms: number,
    plans: readonly KnownPlan[],
    nodes: readonly NodeView[],
    policy = {},
    more: Partial<ClusterState> = {},
  ) {
    const world = aReadyWorld(plans, nodes, { policies: [aPolicy(policy)], ...more })
    const since = new Map(
      [...decide(world).timers].map((key) => [key, { wall: NOW.wall - ms, mono: NOW.mono - ms }]),
    )
    const decision = decide({ ...world, timers: since })
    const released = actions(decision, 'patchNode').some(
      ({ node, unschedulable }) => node === 'a' && unschedulable === false,
    )
    return released ? 'released' : holdsOn(decision, view.key, 'a')?.[0]
  }

  test.each<[string, readonly NodeView[]]>([
    ['NodeNotReady', [claimed({ ready: 'False' })]],
    ['NodeDeleting', [claimed({ deleting: true })]],
    ['UntoleratedTaint', [claimed({ taints: [{ key: 'repair', effect: 'NoSchedule' }] })]],
    ['EtcdQuorum', [claimed({}, {}, aServer), aServer('b', { ready: 'Unknown' }), aServer('c')]],
  ])('a node that %s holds before its start is released after five minutes', (reason, nodes) => {
    expect([after(299_999, [view], nodes), after(300_000, [view], nodes)]).toEqual([
      reason,
      'released',
    ])
  })

  test('of two servers, the younger claim is released at once, unless the other Plan disrupts nothing', () => {
    const beside = (cordons: boolean, claimedAt: string) => {
      const other = withPlanState(
        aPlan('q', { ...SCRIPT, cordon: cordons }, { status: { applying: ['b'] } }),
      )
      const work = aWork(other, { claimedAt, disruptive: cordons, kubernetes: false })
      const b = aServer('b', {
        ...cordoned,
        record: aRecord('b', { work, cordon: { ...cordon, plan: other.key } }),
      })
      return after(0, [view, other], [claimed({}, {}, aServer), b, aServer('c')])
    }
    const [earlier, later] = ['2026-03-02T11:00:00Z', '2026-03-02T11:59:59Z']
    expect([beside(true, earlier), beside(true, later), beside(false, earlier)]).toEqual([
      'released',
      'ControlPlaneBusy',
      'ControlPlaneBusy',
    ])
  })

  test('a hold that would not keep the node from being taken again does not release it', () => {
    expect(after(3_600_000, [view], [claimed({}, {}, aServer), aServer('b'), aServer('c')])).toBe(
      'HeartbeatMissing',
    )
    const hooks = { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ready' }] }
    const tainted = claimed(
      { taints: [{ key: 'cmdb', effect: 'NoSchedule' }] },
      { hookedAt: '2026-03-02T11:59:05Z' },
    )
    expect(after(3_600_000, [view], [tainted], { hooks })).toBe('UntoleratedTaint')
  })

  test('a node whose prepare waits for a Plan that has got new work is released at once', () => {
    const agents = withPlanState(
      aPlan(
        'p',
        { prepare: { image: 'mirror/rke2-upgrade', args: ['prepare', 'servers'] } },
        taken,
      ),
    )
    const servers = withPlanState(
      aPlan('servers', { nodeSelector: { matchLabels: { role: 'server' } } }),
    )
    const withLabel = (hash: string) => {
      const server = aServer('s', {
        kubeletVersion: NEW,
        labels: { role: 'server', 'plan.upgrade.cattle.io/servers': hash },
      })
      return after(0, [servers, agents], [claimed({}), server])
    }
    expect([withLabel(hashOf(servers)), withLabel('older')]).toEqual(['Preparing', 'released'])
  })

  test('a node whose prepare pod cannot start is released after five minutes, but not one whose pod runs', () => {
    const prepares = withPlanState(aPlan('p', { prepare: { image: 'x' } }, taken))
    const labels = { 'drover.io/node': 'a', 'drover.io/role': 'prepare' }
    const jobs = [
      aJob(prepareJobName('p', 'a', hashOf(prepares)), 'a', {
        uid: 'job',
        labels,
        attempt: 'uid-p/1/',
        active: 1,
      }),
    ]
    const tainted = [claimed({ taints: [{ key: 'repair', effect: 'NoSchedule' }] })]
    const withPod = (ms: number, ranContainer: boolean) =>
      after(
        ms,
        [prepares],
        tainted,
        {},
        {
          jobs,
          pods: [
            aPulled('pod', 'a', {
              jobUID: 'job',
              labels,
              ranContainer,
              phase: ranContainer ? 'Running' : 'Pending',
            }),
          ],
        },
      )
    expect([withPod(299_999, false), withPod(300_000, false), withPod(300_000, true)]).toEqual([
      'Preparing',
      'released',
      'Preparing',
    ])
  })

  test('a node that is down after its upgrade Job was deleted keeps its slot', () => {
    expect(
      after(3_600_000, [view], [claimed({ ready: 'False' }, { attempt: 2, deletions: 1 })]),
    ).toBe('NodeNotReady')
  })

  test('a quarantined node that is retried stays cordoned while it is on hold', () => {
    const retried = withPlanState(aPlan('p', {}, { annotations: { 'drover.io/retry': '1' } }))
    const record = aRecord('a', {
      cordon,
      blocked: { [view.key]: aBlocked(view, { how: 'Quarantine' }) },
    })
    const blockedBy = (more: Partial<NodeView>) =>
      after(300_000, [retried], [aNode('a', { ...cordoned, ...more, record })])
    expect([
      blockedBy({ hold: 'true' }),
      blockedBy({ taints: [{ key: 'repair', effect: 'NoSchedule' }] }),
    ]).toEqual(['NodeHeld', 'released'])
  })

  test('a failed node that is due for a retry keeps its slot however long it is blocked', () => {
    const past = { [view.key]: aFailure(view, { hash: 'older' }) }
    const broken = aNode('a', {
      ...cordoned,
      ready: 'False',
      record: aRecord('a', { past, cordon }),
    })
    expect(after(3_600_000, [view], [broken])).toBe('NodeNotReady')
  })
})

test('status.applying names the first node in line that is neither on hold nor down', () => {
  const view = aPlan('p', SCRIPT, { annotations: { 'drover.io/paused': 'true' } })
  const [first = '', second = '', third = ''] = candidateOrder(
    view.uid,
    hashOf(view),
    ['a', 'b', 'c'].map((name) => aNode(name)),
  ).map(({ name }) => name)
  const queued = (...nodes: NodeView[]) =>
    actions(decide(aReadyWorld([view], nodes)), 'writeStatus')[0]?.status.queued
  expect(
    queued(aNode(first, { hold: 'true' }), aNode(second, { ready: 'Unknown' }), aNode(third)),
  ).toBe(third)
  expect(queued(aNode(first, { hold: 'true' }))).toBe(first)
})

describe('nodes that a PodDisruptionBudget has held', () => {
  const view = withPlanState(aPlan('p', { drain: { force: true } }))
  const nodes = Array.from({ length: 100 }, (_, index) => aNode(`n${index}`))
  const pods = nodes.map(
    ({ name }) =>
      [
        name,
        {
          at: NOW.mono,
          is: 'Ok',
          value: { pods: [aPod('web', name)], daemonSets: new Set<string>() },
        },
      ] as const,
  )
  const world = (allowed: number, all = nodes) =>
    aReadyWorld([view], all, {
      policies: [aPolicy({ drain: { forecast: 'Enforce' } })],
      answers: new Map([
        ...answers('drain', pods),
        ...answers('budgets', [
          ['all', { at: NOW.mono, is: 'Ok', value: [aBudget('web', allowed)] }],
        ]),
      ]),
    })
  const since = new Map([...decide(world(0)).timers].map((key) => [key, NOW]))

  test('do not all have their evictions tried when it opens', () => {
    expect(
      decide({ ...world(1), timers: since }).questions.filter(({ kind }) => kind === 'tries'),
    ).toHaveLength(2)
  })

  test('report a hold that has been set since', () => {
    const held = nodes.map((node) => ({ ...node, hold: 'true' }))
    const reported =
      decide({ ...world(0, held), timers: since })
        .reports.get(view.key)
        ?.nodes.values() ?? []
    expect(new Set([...reported].map(({ blockers: holds }) => holds[0]?.reason))).toEqual(
      new Set(['NodeHeld']),
    )
  })
})
