/** Which servers may be away while another one is upgraded. */
import { describe, expect, test } from '@jest/globals'
import {
  requireEtcdQuorumByHeartbeats,
  requireOneServerAtATime,
} from '../../../../src/rollout/guards/quorum.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView, ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aFailure,
  aNode,
  aPlan,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NOW,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const view = aPlan('p', { nodeSelector: { matchLabels: { upgrade: 'yes' } } })
const labels = { upgrade: 'yes' }
const wanted = aServer('s0', { labels })

/** `down` of the other `count - 1` etcd members are as `how` says. */
const members = (
  count: number,
  down: number,
  how: Partial<NodeView> = { ready: 'Unknown' },
): readonly NodeView[] =>
  Array.from({ length: count - 1 }, (_, index) => aServer(`s${index + 1}`, index < down ? how : {}))

const reasons = (nodes: readonly NodeView[], more: Partial<ClusterState> = {}, plan = view) =>
  allBlockers(
    aWorld({ plans: [plan], nodes, ...more } as Parameters<typeof aWorld>[0]),
    PLAN,
    nodes[0]?.name ?? '',
  )?.map(({ reason }) => reason)

describe('etcd keeps a majority of healthy members while one is upgraded', () => {
  test.each([
    [1, 0],
    [2, 0],
    [3, 0],
    [4, 0],
    [5, 1],
    [6, 1],
    [7, 2],
  ])('of %i members, %i others may be down', (count, allowed) => {
    expect(reasons([wanted, ...members(count, allowed)])).toEqual([])
    if (count > 1) expect(reasons([wanted, ...members(count, allowed + 1)])).toEqual(['EtcdQuorum'])
  })

  test('a server without etcd is no member', () => {
    expect(reasons([{ ...wanted, etcd: false }, ...members(3, 1)])).toEqual([])
    expect(
      reasons([wanted, ...members(3, 0), aServer('api', { etcd: false, ready: 'Unknown' })]),
    ).toEqual([])
  })

  test('a Plan that disrupts nothing does not wait', () => {
    const script = aPlan('p', {
      ...view.plan.spec,
      cordon: false,
      upgrade: { image: 'script' },
      version: 'v2',
    })
    expect(reasons([wanted, ...members(3, 2)], {}, script)).toEqual([])
  })
})

describe('right before the upgrade starts, a member counts while its heartbeat advances', () => {
  /** Ages of the last heartbeats of the other members, in seconds; undefined when none was seen. */
  const seen = (
    ages: readonly (number | undefined)[],
    refused?: string,
    down = 0,
    waitedMs = 60_000,
  ) => {
    const others = members(ages.length + 1, down, { etcdVoter: false })
    const beats = new Map(
      others.map(({ name }, index) => {
        const age = ages[index]
        return [name, { after: age === undefined ? undefined : NOW.mono - age * 1000, refused }]
      }),
    )
    const pass = createReconcile(
      aWorld({
        plans: [view],
        nodes: [wanted, ...others],
        observed: { heartbeats: beats } as never,
        timers: new Map([[`cleared ${wanted.uid}`, { ...NOW, mono: NOW.mono - waitedMs }]]),
      }),
    )
    readPlans(pass)
    const rollout = pass.rollouts.get(PLAN)
    if (rollout === undefined) throw new Error('no rollout')
    return requireEtcdQuorumByHeartbeats(rollout, wanted, pass)
  }

  test.each([
    [[20, 20], undefined],
    [[20, 20.001], 'waiting for a recent heartbeat from s2 to confirm etcd quorum'],
    [[21, undefined], 'waiting for a recent heartbeat from s1, s2 to confirm etcd quorum'],
    [[1, 1, 1, 600], undefined],
  ])('seconds since the last ones: %j', (ages, message) => {
    const found = seen(ages)
    expect(found?.message).toBe(message)
    if (message !== undefined) expect(found?.reason).toBe('HeartbeatMissing')
  })

  test.each([
    [[5, 5], 5000, undefined],
    [[1, 5], 4999, 'ConfirmingQuorum'],
    [[1, undefined], 19_999, 'ConfirmingQuorum'],
    [[1, undefined], 20_000, 'HeartbeatMissing'],
  ])('%j seconds ago, and %i ms since the last wait ended', (ages, waitedMs, reason) => {
    expect(seen(ages, undefined, 0, waitedMs)?.reason).toBe(reason)
  })

  test('and a member that is down anyway is the reason', () => {
    expect(seen([undefined, 1], undefined, 1)).toMatchObject({
      reason: 'EtcdQuorum',
      message:
        'upgrading s0 would break etcd quorum: 1 of 3 members would remain healthy (2 required); unhealthy: s1 (node condition EtcdIsVoter is not True)',
    })
    expect(seen([1, undefined], undefined, 1)?.message).toContain(
      'unhealthy: s1 (node condition EtcdIsVoter is not True), s2',
    )
  })

  test.each([true, false])('are awaited only by a disruptive Plan: %s', (disruptive) => {
    const pass = createReconcile(aWorld({ plans: [view], nodes: [wanted, ...members(3, 0, {})] }))
    readPlans(pass)
    const rollout = pass.rollouts.get(PLAN)
    if (rollout === undefined) throw new Error('no rollout')
    requireEtcdQuorumByHeartbeats({ ...rollout, disruptive }, wanted, pass)
    expect(pass.timers.running().has(`cleared ${wanted.uid}`)).toBe(disruptive)
  })

  test('and a missing permission is named', () => {
    expect(seen([undefined, undefined], 'leases is forbidden')).toMatchObject({
      reason: 'Refused',
      message: 'cannot read the heartbeats (node Leases) of etcd members: leases is forbidden',
    })
  })
})

describe('servers are upgraded one at a time', () => {
  const five = members(5, 0)
  const other = (applying: string[]) =>
    aPlan('q', { nodeSelector: { matchLabels: { none: 'none' } } }, { status: { applying } })
  const script = aPlan('p', {
    ...view.plan.spec,
    cordon: false,
    upgrade: { image: 'script' },
    version: 'v2',
  })
  const firmware = aPlan('p', { ...view.plan.spec, upgrade: { image: 'script' }, version: 'v2' })
  /**
   * What holds a server, an agent, and a server for a Plan that disrupts nothing, while server s1
   * is like this.
   */
  const heldWhile = (s1: Partial<NodeView>, staticPods?: ClusterState['staticPods']) => {
    const others = [{ ...aServer('s1'), ...s1 }, ...five.slice(1)]
    const held = (node: NodeView, plan = firmware) => {
      const base = aWorld({
        nodes: [node, ...others],
        plans: [plan, other(s1.record === undefined ? [] : ['s1'])],
      })
      const world = { ...base, staticPods: staticPods ?? base.staticPods }
      return allBlockers(world, PLAN, node.name)?.map(
        ({ reason, endedBy }) => `${reason} ${endedBy}`,
      )
    }
    return [held(wanted), held(aNode('a', { labels })), held(wanted, script)]
  }

  test('while another Plan works on one, or has failed there', () => {
    expect(heldWhile({ record: aRecord('s1', { work: aWork(other([])) }) })).toEqual([
      ['ControlPlaneBusy cluster'],
      [],
      [],
    ])
    expect(
      heldWhile({ record: aRecord('s1', { past: { 'system-upgrade/q': aFailure(other([])) } }) }),
    ).toEqual([['ControlPlaneBusy person'], [], []])
  })

  test('while etcd or the API server of one is away, unless the whole machine is', () => {
    const without = aWorld({ nodes: [wanted, ...five] }).staticPods.filter(
      ({ name }) => name !== 'kube-apiserver-s1',
    )
    expect(heldWhile({}, without)).toEqual([['ControlPlaneAway cluster'], [], []])
    expect(heldWhile({ ready: 'Unknown' }, without)).toEqual([[], [], []])
    // Its own may be away: the upgrade may be the repair.
    const own = aWorld({ nodes: [wanted, ...five] }).staticPods.filter(({ node }) => node !== 's0')
    expect(heldWhile({}, own)).toEqual([[], [], []])
  })
})

test('two servers that are claimed again after a failure wait until one is released', () => {
  const plan = aPlan('p', { concurrency: 2 }, { status: { applying: ['s0', 's1'] } })
  const past = { [PLAN]: aFailure(plan, { hash: 'earlier' }) }
  const nodes = ['s0', 's1'].map((name) =>
    aServer(name, { record: aRecord(name, { work: aWork(plan), past }) }),
  )
  const reconcile = createReconcile(aWorld({ plans: [plan], nodes }))
  readPlans(reconcile)
  const rollout = reconcile.rollouts.get(PLAN)!
  expect(nodes.map((node) => requireOneServerAtATime(rollout, node, reconcile))).toMatchObject([
    { reason: 'ControlPlaneBusy', blockedBy: 'Node//s1' },
    { reason: 'ControlPlaneBusy', blockedBy: 'Node//s0' },
  ])
})
