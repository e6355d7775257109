/**
 * Things that must not wait for each other: somebody would have to find out why a rollout stands
 * still at night.
 */
import { describe, expect, test } from '@jest/globals'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { candidateOrder } from '../../../../src/suc/order.ts'
import {
  aBlocked,
  aBudget,
  actions,
  aFailure,
  aNode,
  answers,
  aPlan,
  aPod,
  aPolicy,
  aReadyWorld,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
  planHolds,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'

/** Carries out what is written, one pass an hour, until nodes are claimed. Returns their names. */
function claimed(world: ClusterState): readonly string[] {
  let { plans, nodes, timers: since } = world
  for (let hour = 0; hour < 6; hour++) {
    const now = { wall: NOW.wall + hour * HOUR, mono: NOW.mono + hour * HOUR }
    const fresh = new Map(
      [...world.answers].map(([key, answer]) => [key, { ...answer, at: now.mono }]),
    )
    const decision = decide({ ...world, plans, nodes, timers: since, now, answers: fresh })
    const claims = actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)
    if (claims.length > 0)
      return claims.map(
        (claim) => nodes.find(({ uid }) => claim.endsWith(`/${uid}`))?.name ?? claim,
      )
    const before = since
    since = new Map([...decision.timers].map((fact) => [fact, before.get(fact) ?? now] as const))
    for (const { plan, status } of actions(decision, 'writeStatus'))
      plans = plans.map((view) =>
        view.uid === plan.uid && view.plan !== undefined
          ? {
              ...view,
              plan: { ...view.plan, status: { ...view.plan.status, ...(status as object) } },
            }
          : view,
      )
    for (const { plan, state: planState } of actions(decision, 'annotatePlan'))
      plans = plans.map((view) =>
        view.uid === plan.uid && view.plan !== undefined
          ? { ...view, state: { is: 'Ok', value: planState } }
          : view,
      )
    for (const { node, record, unschedulable } of actions(decision, 'patchNode'))
      nodes = nodes.map((one) =>
        one.name === node
          ? {
              ...one,
              record: { is: 'Ok', record },
              ...(unschedulable === undefined ? {} : { unschedulable, cordonOwner: undefined }),
            }
          : one,
      )
  }
  return []
}

const role = (value: string) => ({ nodeSelector: { matchLabels: { role: value } } })
const retry = { annotations: { 'drover.io/retry': '1' } }
const OLDER = 'v1.33.2+rke2r1'
const cordon = (plan: string) => ({ at: '2026-03-02T11:50:00Z', plan })
/** The cordon that a failed Job leaves. */
const cordoned = { unschedulable: true, cordonOwner: 'drover' }

describe('agents and the servers for which they wait', () => {
  const after = { prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] } }
  const failedAt = (view: KnownPlan, before: KnownPlan) =>
    aRecord('a1', {
      cordon: cordon(view.key),
      past: { [view.key]: aFailure(before, { target: OLD.replace('+', '-') }) },
    })

  test('an agent failed, and both Plans are raised: it is given back, because it uses up the budget of the servers', () => {
    const agents = aPlan(
      'agents',
      { ...role('agent'), ...after },
      { generation: 2, status: { applying: ['a1'] } },
    )
    const record = failedAt(agents, aPlan('agents', { ...role('agent'), version: OLD }))
    const nodes = [
      aServer('s1', { labels: { role: 'server' } }),
      aServer('s2', { labels: { role: 'server' } }),
      aServer('s3', { labels: { role: 'server' } }),
      aNode('a1', { labels: { role: 'agent' }, kubeletVersion: OLDER, ...cordoned, record }),
    ]
    const plans = [aPlan('servers', role('server')), agents]
    const underPolicy = plans.map((view) => withPlanState(view))
    expect(
      claimed(
        aReadyWorld(underPolicy, nodes, { policies: [aPolicy({ budget: { maxUnavailable: 1 } })] }),
      ),
    ).toHaveLength(1)
    expect(
      claimed(aReadyWorld(plans, nodes, { settings: { ...settings, clusterMaxUnavailable: '1' } })),
    ).toHaveLength(1)
    const stays = { budget: { maxUnavailable: 1 }, failure: { uncordonOnFailure: 'Never' } }
    expect(claimed(aReadyWorld(underPolicy, nodes, { policies: [aPolicy(stays)] }))).toEqual([])
  })

  test('of one Plan for all nodes: a failed agent gives its only slot to the servers', () => {
    const view = aPlan('p', {}, { generation: 2, status: { applying: ['a1'] } })
    const agent = aNode('a1', {
      kubeletVersion: OLDER,
      ...cordoned,
      record: failedAt(view, aPlan('p', { version: OLD })),
    })
    expect(claimed(aReadyWorld([view], [aServer('s1'), agent]))).toEqual(['s1'])
  })

  test('of one Plan for all nodes: the first wave begins with a server, and one of agents only does not hold the servers', () => {
    const nodes = [aServer('s1'), aNode('a1'), aNode('a2'), aNode('a3')]
    const wavesOf = (wave: object) => {
      const policies = [aPolicy({ waves: [{ name: 'canary', ...wave }] })]
      const plain = withPlanState(aPlan('p'))
      const { state: planState } =
        actions(decide(aReadyWorld([plain], nodes, { policies })), 'annotatePlan')[0] ?? {}
      const laidOut = { ...plain, state: { is: 'Ok' as const, value: planState as PlanState } }
      return [
        planState?.waves?.of[0]?.members,
        claimed(aReadyWorld([laidOut], nodes, { policies })),
      ]
    }
    expect(wavesOf({ size: 1 })).toEqual([['s1'], ['s1']])
    const onA1 = { nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'a1' } } }
    expect(wavesOf(onA1)).toEqual([['a1'], ['s1']])
  })

  test('of one Plan for all nodes: a wave whose nodes are done ends after the agents of the one before it, and does not hold the servers', () => {
    const base = aPlan('p')
    const done = { labels: { 'plan.upgrade.cattle.io/p': hashOf(base) }, kubeletVersion: NEW }
    const wavesOf = (...of: string[][]) => ({
      hash: hashOf(base),
      of: of.map((members, index) => ({ name: `w${index}`, members })),
    })
    const ofZones = [0, 1, 2].map((index) => ({
      name: `w${index}`,
      nodeSelector: { matchLabels: { zone: `${index}` } },
    }))
    const next = (server: object, ...of: string[][]) => {
      const nodes = [aServer('s1', done), aNode('a1'), aServer('s2', server), aServer('s3')]
      return claimed(
        aReadyWorld([withPlanState(base, { waves: wavesOf(...of) })], nodes, {
          policies: [aPolicy({ waves: ofZones })],
        }),
      )
    }
    expect(next(done, ['s1', 'a1'], ['s2'], ['s3'])).toEqual(['s3'])
    expect(next(done, ['s1', 'a1'], [], ['s3'])).toEqual(['s3'])
    expect(next({}, ['s1', 'a1'], ['s2'], ['s3'])).toEqual(['s2'])
    // Somebody has upgraded s2 by hand. The Plan is still to run there, after the agents of the
    // first wave, and they wait for s3.
    const byHand = { labels: { 'plan.upgrade.cattle.io/p': 'older' }, kubeletVersion: NEW }
    expect(next(byHand, ['s1', 'a1'], ['s2'], ['s3'])).toEqual(['s3'])
    expect(next(byHand, ['s1'], ['s2'], ['s3'])).toEqual(['s2'])
  })

  test('an old server joins while an agent is in flight: the agent is given back', () => {
    const servers = withPlanState(aPlan('servers', role('server')))
    const agents = withPlanState(aPlan('agents', role('agent'), { status: { applying: ['a1'] } }))
    const done = {
      labels: { role: 'server', 'plan.upgrade.cattle.io/servers': hashOf(servers) },
      kubeletVersion: NEW,
    }
    const record = aRecord('a1', { work: aWork(agents), cordon: cordon(agents.key) })
    const nodes = [
      aServer('s1', done),
      aServer('s2', done),
      aServer('s3', { labels: { role: 'server' } }),
      aNode('a1', { labels: { role: 'agent' }, ...cordoned, record }),
    ]
    expect(
      claimed(
        aReadyWorld([servers, agents], nodes, {
          policies: [aPolicy({ budget: { maxUnavailable: 1 } })],
        }),
      ),
    ).toEqual(['s3'])
  })

  test('an old server joins while agents that could not be drained use up maxBlockedNodes', () => {
    const view = withPlanState(aPlan('p'))
    const nodes = [
      aServer('s1', { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } }),
      aServer('s2'),
      aNode('a1', { record: aRecord('a1', { blocked: { [view.key]: aBlocked(view) } }) }),
    ]
    const policies = [
      aPolicy({
        drain: { maxBlockedNodes: 0, onTimeout: 'Release' },
        failure: { backoff: { base: '1s' } },
      }),
    ]
    expect(claimed(aReadyWorld([view], nodes, { policies }))).toEqual(['s2'])
  })

  test('minor by minor: agents leave a step that the servers have left, and servers do not wait for a Plan that is complete', () => {
    const policies = [aPolicy({ versionPath: { stepThroughMinors: true } })]
    const stepping = (view: KnownPlan, version: string): KnownPlan => ({
      ...view,
      state: { is: 'Ok', value: { v: 1, adopt: [], step: { version } } },
    })
    const nodes = (server: string, agent: string) => [
      aServer('s1', { labels: { role: 'server' }, kubeletVersion: server }),
      aNode('a1', { labels: { role: 'agent' }, kubeletVersion: agent }),
    ]
    const channel = answers('channel', [
      [
        'https://update.rke2.io/v1-release/channels/v1.32',
        { at: NOW.mono, is: 'Ok', value: 'v1.32.8+rke2r1' },
      ],
    ])
    const servers = stepping(aPlan('servers', role('server')), 'v1.31.9-rke2r1')
    const late = stepping(aPlan('agents', role('agent')), 'v1.30.5-rke2r1')
    const left = decide(
      aWorld({
        plans: [servers, late],
        policies,
        nodes: nodes('v1.31.9+rke2r1', 'v1.29.5+rke2r1'),
        answers: channel,
      }),
    )
    const steps = Object.fromEntries(
      actions(left, 'annotatePlan').map(({ plan, state: planState }) => [
        plan.name,
        planState.step?.version,
      ]),
    )
    expect(steps['agents']).toBe('v1.31.9-rke2r1')
    const complete = aPlan('agents', { ...role('agent'), version: 'v1.30.5+rke2r1' })
    const alone = decide(
      aWorld({
        plans: [servers, complete],
        policies,
        nodes: nodes('v1.31.9+rke2r1', 'v1.30.5+rke2r1'),
        answers: channel,
      }),
    )
    expect(planHolds(alone, servers.key)).toEqual([])
  })
})

describe('a node that is taken cannot go on until a person acts: it is given back, and the others go on', () => {
  const taken = { status: { applying: ['s1'] } }
  const servers = (view: KnownPlan, kubeletVersion: string) => [
    aServer('s1', {
      kubeletVersion,
      ...cordoned,
      record: aRecord('s1', { work: aWork(view), cordon: cordon(view.key) }),
    }),
    aServer('s2'),
    aServer('s3'),
  ]

  test('somebody has upgraded it beyond the target', () => {
    const view = aPlan('p', {}, taken)
    expect(claimed(aReadyWorld([view], servers(view, 'v1.34.1+rke2r1')))).toHaveLength(1)
  })

  test('it had failed, somebody has upgraded it beyond the target, and it is to be tried again', () => {
    const next = (kubeletVersion: string, more: { annotations?: Record<string, string> }) => {
      const view = aPlan('p', {}, { ...taken, ...more })
      const record = aRecord('s1', {
        cordon: cordon(view.key),
        past: { [view.key]: aFailure(view) },
      })
      return claimed(
        aReadyWorld(
          [view],
          [aServer('s1', { kubeletVersion, ...cordoned, record }), aServer('s2'), aServer('s3')],
        ),
      )
    }
    expect(next('v1.33.5+rke2r1', {})).toEqual([])
    expect(next('v1.33.5+rke2r1', retry)).toHaveLength(1)
    expect(next(OLD, retry)).toEqual(['s1'])
  })

  test('it waits for the budget before its cordon, and another one in quarantine is to be tried again', () => {
    const view = withPlanState(aPlan('p', {}, { status: { applying: ['a'] }, ...retry }))
    const blocked = { [view.key]: aBlocked(view, { how: 'Quarantine' }) }
    const nodes = [
      aNode('a', {
        record: aRecord('a', { work: aWork(view, { hookedAt: '2026-03-02T11:59:30Z' }) }),
      }),
      aNode('b', { ...cordoned, record: aRecord('b', { cordon: cordon(view.key), blocked }) }),
    ]
    expect(
      claimed(
        aReadyWorld([view], nodes, { policies: [aPolicy({ budget: { maxUnavailable: 1 } })] }),
      ),
    ).toEqual(['b'])
  })

  test('somebody has cordoned another node of its zone, which uses up the budget, also when the Plan cordons no nodes', () => {
    for (const cordon of [true, false]) {
      const view = withPlanState(aPlan('p', { cordon }, { status: { applying: ['a'] } }))
      const zone = (name: string) => ({ labels: { zone: name } })
      const done = {
        labels: { zone: 'two', 'plan.upgrade.cattle.io/p': hashOf(view) },
        kubeletVersion: NEW,
      }
      const nodes = [
        aNode('a', { ...zone('one'), record: aRecord('a', { work: aWork(view) }) }),
        aNode('b', { ...zone('one'), unschedulable: true, cordonOwner: 'kubectl' }),
        aNode('c', zone('two')),
        aServer('s', done),
      ]
      const policies = [
        aPolicy({ budget: { spread: [{ topologyKey: 'zone', maxUnavailable: 1 }] } }),
      ]
      expect([cordon, claimed(aReadyWorld([view], nodes, { policies }))]).toEqual([cordon, ['c']])
    }
  })

  test('a pod has come to it during `prepare` that cannot be evicted, and the policy wants to know that before the cordon', () => {
    const spec = { drain: {}, prepare: { image: 'rancher/rke2-upgrade' } }
    const view = withPlanState(aPlan('p', spec, { status: { applying: ['a'] } }))
    const record = aRecord('a', { work: aWork(view, { preparedAt: '2026-03-02T11:59:30Z' }) })
    const web = {
      at: NOW.mono,
      is: 'Ok',
      value: { pods: [aPod('web', 'a')], daemonSets: new Set<string>() },
    } as const
    const seen = [
      ...answers('drain', [['a', web]]),
      ...answers('budgets', [['all', { at: NOW.mono, is: 'Ok', value: [aBudget('web')] }]]),
      ...answers('tries', [
        [
          'b',
          {
            at: NOW.mono,
            is: 'Ok',
            value: { asked: new Set<string>(), refused: new Map<string, string>() },
          },
        ],
      ]),
    ]
    const policies = [aPolicy({ drain: { forecast: 'Enforce' } })]
    expect(
      claimed(
        aReadyWorld([view], [aNode('a', { record }), aNode('b')], {
          policies,
          answers: new Map(seen),
        }),
      ),
    ).toEqual(['b'])
  })

  test('the policy does not allow its step any more', () => {
    const view = withPlanState(aPlan('p', { version: 'v1.34.1+rke2r1' }, taken))
    const patch = withPlanState(aPlan('patch', { version: 'v2', upgrade: { image: 'script' } }))
    const given = (policies: ClusterState['policies']) =>
      aReadyWorld([view, patch], servers(view, OLD), { policies })
    expect(claimed(given([aPolicy({})]))).toHaveLength(1)
    const [back] = actions(decide(given([])), 'patchNode')
    expect(back).toBeUndefined()
  })

  test('SUC has left it half done, and it has a pod that the drain may neither evict nor ignore', () => {
    const left = (ignoreDaemonSets: boolean) => {
      const plan = aPlan('p', { drain: { ignoreDaemonSets } }, { status: { applying: ['a'] } })
      const made: KnownPlan = { ...plan, state: { is: 'Ok', value: { v: 1, adopt: ['a'] } } }
      const done = aServer('s', {
        kubeletVersion: NEW,
        labels: { 'plan.upgrade.cattle.io/p': hashOf(made) },
      })
      const pod = aPod('log', 'a', {
        metadata: {
          ownerReferences: [
            { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'log', uid: 'log', controller: true },
          ],
        },
      })
      const seen = {
        at: NOW.mono,
        is: 'Ok',
        value: { pods: [pod], daemonSets: new Set(['default/log']) },
      } as const
      const nodes = [aNode('a', { unschedulable: true, cordonOwner: 'suc' }), aNode('b'), done]
      return claimed(aReadyWorld([made], nodes, { answers: answers('drain', [['a', seen]]) }))
    }
    expect([left(true), left(false)]).toEqual([['a'], ['b']])
  })

  test('SUC has left it half done, and its Plan waits for a person', () => {
    const left = (image: string) => {
      const plan = aPlan('p', { upgrade: { image } }, { status: { applying: ['s1'] } })
      const made: KnownPlan = { ...plan, state: { is: 'Ok', value: { v: 1, adopt: ['s1'] } } }
      const patch = withPlanState(aPlan('patch', { version: 'v2', upgrade: { image: 'script' } }))
      const nodes = [aServer('s1', { unschedulable: true, cordonOwner: 'suc' }), aServer('s2')]
      return claimed(aReadyWorld([made, patch], nodes, { policies: [aPolicy({})] }))
    }
    expect(left('rancher/rke2-upgrade')).toEqual(['s1'])
    expect(left('rancher/rke2-upgrade:v1.30.0-rke2r1')).toHaveLength(1)
  })

  test('another server failed for a Plan that got its cordon later, and is to be tried again', () => {
    const script = { version: 'v2', upgrade: { image: 'script' } }
    const tried = (generation: number) => {
      const patch = aPlan('patch', script, { generation, status: { applying: ['s2'] } })
      const view = aPlan(
        'p',
        { nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 's1' } } },
        taken,
      )
      const past = {
        [patch.key]: aFailure(patch, {
          disruptive: false,
          kubernetes: false,
          target: 'v2',
          generation: 1,
        }),
      }
      const [s1, , s3] = servers(view, OLD) as [NodeView, NodeView, NodeView]
      return claimed(
        aReadyWorld([patch, view], [s1, aServer('s2', { record: aRecord('s2', { past }) }), s3]),
      )
    }
    expect([tried(1), tried(2)]).toEqual([[], ['s2']])
  })
})

describe('a Plan is to try a node again, and has to wait for others that need the node first', () => {
  const script = { version: 'v2', upgrade: { image: 'script' } }
  const after = { after: ['patch'] }
  /**
   * Both Plans were done on the node or had failed there, and a Secret of `patch` has changed
   * since.
   */
  const plans = (more: Parameters<typeof aPlan>[2]) => [
    withPlanState(aPlan('patch', script)),
    withPlanState(aPlan('reboot', { ...script, upgrade: { image: 'reboot' } }, more)),
  ]

  test('it failed there, and an earlier Plan has to run on the node again', () => {
    const waits = (more: { annotations?: Record<string, string> }) => {
      const [patch, reboot] = plans({ status: { applying: ['a'] }, ...more }) as [
        KnownPlan,
        KnownPlan,
      ]
      const past = { [reboot.key]: aFailure(reboot, { kubernetes: false, target: 'v2' }) }
      const nodes = [
        aNode('a', { ...cordoned, record: aRecord('a', { cordon: cordon(reboot.key), past }) }),
      ]
      return claimed(aReadyWorld([patch, reboot], nodes, { policies: [aPolicy(after)] }))
    }
    expect([waits({}), waits(retry)]).toEqual([[], ['a']])
  })

  test('it could not drain the node, and an earlier Plan has to run there again', () => {
    const waits = (more: { annotations?: Record<string, string> }) => {
      const [patch, reboot] = plans(more) as [KnownPlan, KnownPlan]
      const blocked = { [reboot.key]: aBlocked(reboot, { how: 'Quarantine' }) }
      const nodes = [
        aNode('a', { ...cordoned, record: aRecord('a', { cordon: cordon(reboot.key), blocked }) }),
      ]
      return claimed(aReadyWorld([patch, reboot], nodes, { policies: [aPolicy(after)] }))
    }
    expect([waits({}), waits(retry)]).toEqual([[], ['a']])
  })

  test('it could not drain the node, which uses up the budget, and the policy has had waves since', () => {
    const waits = (more: { annotations?: Record<string, string> }) => {
      const plain = aPlan('p', {}, more)
      const view = withPlanState(plain, {
        waves: { hash: hashOf(plain), of: [{ name: 'canary', members: ['b'] }] },
      })
      const blocked = { [view.key]: aBlocked(view, { how: 'Quarantine' }) }
      const nodes = [
        aNode('a', { ...cordoned, record: aRecord('a', { cordon: cordon(view.key), blocked }) }),
        aNode('b'),
      ]
      const policies = [
        aPolicy({ budget: { maxUnavailable: 1 }, waves: [{ name: 'canary', size: 1 }] }),
      ]
      return claimed(aReadyWorld([view], nodes, { policies }))
    }
    expect([waits({}), waits(retry)]).toEqual([[], ['b']])
  })

  test('it could not drain the node, which uses up the budget, and another node has failed without a cordon and goes first', () => {
    const waits = (
      make: typeof aNode,
      maxFailures: number,
      more: { annotations?: Record<string, string> },
    ) => {
      const view = withPlanState(aPlan('p', {}, { status: { applying: ['b'] }, ...more }))
      const blocked = { [view.key]: aBlocked(view, { how: 'Quarantine' }) }
      const nodes = [
        make('a', { ...cordoned, record: aRecord('a', { cordon: cordon(view.key), blocked }) }),
        make('b', { record: aRecord('b', { past: { [view.key]: aFailure(view) } }) }),
        make('c', { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } }),
      ]
      return claimed(
        aReadyWorld([view], nodes, {
          policies: [aPolicy({ budget: { maxUnavailable: 1 }, failure: { maxFailures } })],
        }),
      )
    }
    for (const [make, maxFailures] of [
      [aNode, 1],
      [aServer, 2],
    ] as const)
      expect([waits(make, maxFailures, {}), waits(make, maxFailures, retry)]).toEqual([[], ['b']])
  })

  test('an agent failed, and an old server has joined that needs its slot', () => {
    const waits = (more: { annotations?: Record<string, string> }) => {
      const view = aPlan('p', {}, { status: { applying: ['a1'] }, ...more })
      const done = { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) }, kubeletVersion: NEW }
      const agent = aNode('a1', {
        ...cordoned,
        record: aRecord('a1', { cordon: cordon(view.key), past: { [view.key]: aFailure(view) } }),
      })
      return claimed(
        aReadyWorld([view], [aServer('s1', done), aServer('s2', done), aServer('s3'), agent]),
      )
    }
    expect([waits({}), waits(retry)]).toEqual([[], ['s3']])
  })
})

describe('of several nodes that have failed, one is tried again first', () => {
  const taken = { status: { applying: ['a', 'b'] } }

  test('two servers, also when they had failed before the Plan got a cordon', () => {
    const servers = (record: (name: string) => Partial<NodeView>) =>
      ['a', 'b', 'c'].map((name) => aServer(name, name === 'c' ? {} : record(name)))
    const view = aPlan('p', { concurrency: 2 }, { ...taken, ...retry })
    const failed = servers((name) => ({
      ...cordoned,
      record: aRecord(name, { cordon: cordon(view.key), past: { [view.key]: aFailure(view) } }),
    }))
    expect(claimed(aReadyWorld([view], failed))).toHaveLength(1)
    const script = aPlan(
      'p',
      { cordon: true, concurrency: 2, upgrade: { image: 'script' }, version: 'v2' },
      { generation: 2, ...taken },
    )
    const past = {
      [script.key]: aFailure(script, {
        disruptive: false,
        kubernetes: false,
        target: 'v2',
        generation: 1,
      }),
    }
    expect(
      claimed(
        aReadyWorld(
          [script],
          servers((name) => ({ record: aRecord(name, { past }) })),
        ),
      ),
    ).toHaveLength(1)
  })

  test('two agents that are in service, when the budget was lowered, or somebody has cordoned a third', () => {
    const view = withPlanState(aPlan('p', { concurrency: 2 }, { ...taken, ...retry }))
    const record = (name: string) =>
      aRecord(name, { past: { [view.key]: aFailure(view, { reason: 'DrainTimeout' }) } })
    const done = { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } }
    for (const [maxUnavailable, unschedulable] of [
      [1, false],
      [2, true],
    ] as const) {
      const others = [
        aNode('c', { ...done, unschedulable, cordonOwner: 'kubectl' }),
        aNode('d', done),
      ]
      const nodes = [...['a', 'b'].map((name) => aNode(name, { record: record(name) })), ...others]
      expect(
        claimed(
          aReadyWorld([view], nodes, { policies: [aPolicy({ budget: { maxUnavailable } })] }),
        ),
      ).toHaveLength(1)
    }
  })

  test('two nodes that share the name of their Jobs, also for a Plan that disrupts nothing', () => {
    const names = ['node.a', 'node.b']
    for (const spec of [{}, { cordon: false, version: 'v2', upgrade: { image: 'script' } }]) {
      const view = aPlan(
        'p',
        { concurrency: 2, ...spec },
        { status: { applying: names }, ...retry },
      )
      const nodes = names.map((name) =>
        aNode(name, { record: aRecord(name, { past: { [view.key]: aFailure(view) } }) }),
      )
      const server = aServer('s', {
        kubeletVersion: NEW,
        labels: { 'plan.upgrade.cattle.io/p': hashOf(view) },
      })
      expect([spec, claimed(aReadyWorld([view], [...nodes, server])).length]).toEqual([spec, 1])
    }
  })

  test('in two domains that have to go one after the other since', () => {
    const view = withPlanState(aPlan('p', { concurrency: 2 }, { ...taken, ...retry }))
    const nodes = ['a', 'b'].map((name) => {
      const record = aRecord(name, {
        cordon: cordon(view.key),
        past: { [view.key]: aFailure(view) },
      })
      return aNode(name, { labels: { zone: name }, ...cordoned, record })
    })
    const policies = [
      aPolicy({ budget: { spread: [{ topologyKey: 'zone', domains: 'Sequential' }] } }),
    ]
    expect(claimed(aReadyWorld([view], nodes, { policies }))).toHaveLength(1)
  })
})

describe('a node was taken by a Plan that disrupted nothing and has been edited to cordon it: it is given back', () => {
  const script = { version: 'v2', upgrade: { image: 'script' } }
  const before = { disruptive: false, kubernetes: false, target: 'v2' }
  const edited = { generation: 2, status: { applying: ['a'] } }

  test('another server had failed', () => {
    const view = aPlan(
      'p',
      { ...script, concurrency: 2 },
      { ...edited, status: { applying: ['a', 'b'] } },
    )
    const nodes = [
      aServer('a', { record: aRecord('a', { work: aWork(view, before) }) }),
      aServer('b', { record: aRecord('b', { past: { [view.key]: aFailure(view, before) } }) }),
    ]
    expect(claimed(aReadyWorld([view], nodes))).toEqual(['b'])
  })

  test('another Plan had failed on the node, or could not drain it, and is to try it again', () => {
    const view = aPlan('p', script, edited)
    const ofOther = (record: (other: KnownPlan) => object, applying: readonly string[]) => {
      const other = aPlan('other', script, { ...retry, status: { applying } })
      const kept = aRecord('a', {
        work: aWork(view, before),
        cordon: cordon(other.key),
        ...record(other),
      })
      return claimed(aReadyWorld([view, other], [aNode('a', { ...cordoned, record: kept })]))
    }
    expect(ofOther((other) => ({ past: { [other.key]: aFailure(other) } }), ['a'])).toEqual(['a'])
    expect(
      ofOther(
        (other) => ({ blocked: { [other.key]: aBlocked(other, { how: 'Quarantine' }) } }),
        [],
      ),
    ).toEqual(['a'])
  })
})

test('SUC left a node to two Plans, and the Job of the first was deleted', () => {
  const taken = { status: { applying: ['a'] } }
  const [one, two] = [aPlan('one', {}, taken), aPlan('two', {}, taken)]
  const left: KnownPlan = { ...two, state: { is: 'Ok', value: { v: 1, adopt: ['a'] } } }
  const record = aRecord('a', { work: aWork(one, { adopted: true, attempt: 2, deletions: 1 }) })
  expect(claimed(aReadyWorld([one, left], [aNode('a', { record })]))).toEqual(['a'])
})

test('nodes that a gate holds because of their own pods do not keep the others from their turn', () => {
  const view = withPlanState(aPlan('p'))
  const nodes = Array.from({ length: 10 }, (_, index) => aNode(`n${index}`))
  const policies = [
    aPolicy({
      gates: [
        {
          name: 'no-long-jobs',
          at: ['NodeStart'],
          podsAbsent: { selector: { matchLabels: { runtime: 'long' } }, onNode: true },
        },
      ],
    }),
  ]
  const busy = candidateOrder(view.uid, hashOf(view), nodes).slice(0, 5)
  const about =
    decide(aReadyWorld([view], nodes, { policies })).questions.find(({ kind }) => kind === 'gate')
      ?.about ?? ''
  const pods = busy.map(({ name }) => ({ namespace: 'default', name: `job-${name}`, node: name }))
  const found = answers('gate', [[about, { at: NOW.mono, is: 'Ok', value: { is: 'pods', pods } }]])
  const [next] = claimed(aReadyWorld([view], nodes, { policies, answers: found }))
  expect(busy.map(({ name }) => name)).not.toContain(next)
  expect(next).toMatch(/^n\d$/)
})
