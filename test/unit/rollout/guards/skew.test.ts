/** Kubernetes' version skew policy, checked against the other nodes of the cluster. */
import { describe, expect, test } from '@jest/globals'
import { nodeView } from '../../../../src/controller/watch/views.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import {
  outdatedServer,
  requireSupportedSkew,
  warnAboutOfflineNodes,
} from '../../../../src/rollout/guards/skew.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Rollout } from '../../../../src/rollout/reconcile/rollout.ts'
import {
  actions,
  aNode,
  aPlan,
  aPolicy,
  aServer,
  aWorld,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'
import { DAY } from '../../../support/time.ts'

const release = (minor: number): string => `v1.${minor}.5+rke2r1`
const server = (name: string, minor: number, more: Partial<NodeView> = {}) =>
  aServer(name, { kubeletVersion: release(minor), etcd: false, ...more })
const agent = (name: string, minor: number, more: Partial<NodeView> = {}) =>
  aNode(name, { kubeletVersion: release(minor), ...more })
const offline = (days: number): Partial<NodeView> => ({
  ready: 'Unknown',
  silentSince: NOW.wall - days * DAY,
})
const planFor = (minor: number) => aPlan('p', { version: `v1.${minor}.9+rke2r1` })

/** What blocks the first node on its way to the minor version. */
const blockers = (
  minor: number,
  nodes: readonly NodeView[],
  more: Parameters<typeof aWorld>[0] = {},
) =>
  allBlockers(
    aWorld({ plans: [planFor(minor)], nodes, ...more }),
    'system-upgrade/p',
    nodes[0]?.name ?? '',
  ) ?? []
const reasons = (...given: Parameters<typeof blockers>) =>
  blockers(...given).map(({ reason }) => reason)

test.each<[string, number, readonly number[], readonly number[], boolean]>([
  ['two minors above another server', 32, [31, 30, 30], [], true],
  ['two minors above another server, although a third one is already', 32, [31, 32, 30], [], true],
  ['one minor above the others', 32, [31, 31, 31], [29], false],
  ['the oldest server, towards the newest', 31, [30, 32, 30], [27], false],
  ['a patch release in a cluster that violates the policy', 32, [32, 30], [27], false],
  ['four minors above a kubelet', 32, [31], [31, 28], true],
  ['four minors above a kubelet, like another server already', 32, [31, 32], [28], false],
  ['three minors above a kubelet before v1.25', 27, [26], [24], true],
  ['three minors above a kubelet of v1.25', 28, [27], [25], false],
])('a server that would go %s', (_what, target, servers, agents, blocked) => {
  const nodes = [
    ...servers.map((minor, i) => server(`s${i}`, minor)),
    ...agents.map((minor, i) => agent(`a${i}`, minor)),
  ]
  expect(reasons(target, nodes)).toEqual(blocked ? ['VersionSkew'] : [])
})

test('a virtual kubelet does not count, because its version is that of a library', () => {
  const virtual = agent('a', 19, {
    kubeletVersion: 'v1.19.10-vk-azure-aci-1.6.1',
    labels: { type: 'virtual-kubelet' },
  })
  expect(reasons(32, [server('s', 31), virtual])).toEqual([])
})

test('the blocker names the older node and the override, which ends it', () => {
  const nodes = [server('s', 31), agent('a', 28, { kubeletVersion: 'v1.28.5-eks-1' })]
  expect(blockers(32, nodes)).toEqual([
    {
      reason: 'VersionSkew',
      endedBy: 'person',
      blockedBy: 'Node//a',
      message:
        'cannot upgrade server s to v1.32.9+rke2r1 while node a runs v1.28.5-eks-1: a kubelet may be at most 3 minor versions older than an API server; upgrade a first, or add "v1.31.5+rke2r1>v1.32.9+rke2r1" to versionPath.allow in your RolloutPolicy',
    },
  ])
  const policies = [aPolicy({ versionPath: { allow: ['v1.31.5+rke2r1>v1.32.9-rke2r1'] } })]
  expect(reasons(32, nodes, { plans: [withPlanState(planFor(32))], policies })).toEqual([])
})

test('a worker that claims to be a newer server does not lift the blocker', () => {
  const claimant = server('w', 32, { unlabeledRoles: ['controlPlane'] })
  expect(reasons(32, [server('s', 31), claimant, agent('a', 28)])).toEqual(['VersionSkew'])
})

test('a Plan that brings the older agents up to the servers goes first, although its prepare names the blocked Plan', () => {
  const agents = aPlan('agents', {
    version: release(31),
    nodeSelector: { matchLabels: { role: 'agent' } },
    prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'p'] },
  })
  const plans = [planFor(32), agents]
  const nodes = (minor: number) => [
    server('s', 31),
    agent('a', minor, { labels: { role: 'agent' } }),
  ]
  const ofAgent = (minor: number) =>
    allBlockers(aWorld({ plans, nodes: nodes(minor) }), agents.key, 'a')?.map(
      ({ reason }) => reason,
    )
  expect(blockers(32, nodes(28), { plans })).toMatchObject([
    { reason: 'VersionSkew', endedBy: 'cluster' },
  ])
  expect([ofAgent(28), ofAgent(29)]).toEqual([[], ['WaitingForPlan']])
})

describe('a node that has been offline for seven days blocks nothing and causes a warning', () => {
  const warnings = (nodes: readonly NodeView[]) =>
    actions(decide(aWorld({ plans: [planFor(32)], nodes })), 'event').filter(
      ({ reason }) => reason === 'OfflineNodesIgnored',
    )

  test.each<[string, (more: Partial<NodeView>) => readonly NodeView[], string]>([
    [
      'an agent behind a server',
      (more) => [server('s', 31), agent('off', 28, more)],
      'VersionSkew',
    ],
    [
      'a server behind a server',
      (more) => [server('s', 31), server('off', 30, more)],
      'VersionSkew',
    ],
    [
      'a server behind an agent',
      (more) => [
        agent('a', 31),
        server('s', 32, { kubeletVersion: 'v1.32.9+rke2r1' }),
        server('off', 31, more),
      ],
      'AheadOfServers',
    ],
  ])('%s', (_what, nodes, reason) => {
    expect(reasons(32, nodes(offline(6.9)))).toEqual([reason])
    expect(warnings(nodes(offline(6.9)))).toEqual([])
    expect(reasons(32, nodes(offline(7)))).toEqual([])
    expect(warnings(nodes(offline(7)))).toMatchObject([
      { type: 'Warning', message: expect.stringContaining('7 days: off (v1.') },
    ])
  })

  test('unless its version is supported', () => {
    expect(warnings([server('s', 31), agent('off', 29, offline(30))])).toEqual([])
  })

  test('and a reconcile is requested for that time', () => {
    const wakeAt = (days: number) =>
      decide(
        aWorld({ plans: [planFor(32)], nodes: [server('s', 31), agent('off', 28, offline(days))] }),
      ).wakeAt
    expect(wakeAt(7 - 1 / 86_400)).toBe(NOW.mono + 1000)
  })

  test.each([
    ['Unknown', '2026-02-01T00:00:00Z', Date.parse('2026-02-01T00:00:00Z')],
    ['Unknown', 'long ago', undefined],
    ['False', '2026-02-01T00:00:00Z', undefined],
  ])('Ready %s since %s is silent since %s', (status, lastTransitionTime, expected) => {
    const node = {
      metadata: { name: 'n', uid: 'u' },
      status: { conditions: [{ type: 'Ready', status, lastTransitionTime }] },
    }
    expect(nodeView(node)?.silentSince).toBe(expected)
  })
})

/** A rollout to v1.32, for calls that no other guard precedes. */
function rolloutOn(nodes: readonly NodeView[], more: Parameters<typeof aWorld>[0] = {}) {
  const reconcile = createReconcile(aWorld({ plans: [planFor(32)], nodes, ...more }))
  readPlans(reconcile)
  return { reconcile, rollout: reconcile.rollouts.get('system-upgrade/p')! }
}

test.each<[string, readonly NodeView[], Partial<Rollout>]>([
  ['a server and itself', [server('s', 28)], {}],
  [
    'a server of unknown version and an agent',
    [server('s', 31, { kubeletVersion: '' }), agent('a', 28)],
    {},
  ],
  [
    'a server and an agent of unknown version',
    [server('s', 31), agent('a', 28, { kubeletVersion: '' })],
    {},
  ],
  [
    'an agent and a target that is no version',
    [server('s', 31), agent('a', 28)],
    { version: 'latest' },
  ],
])('there is no skew between %s', (_what, nodes, changes) => {
  const { reconcile, rollout } = rolloutOn(nodes)
  expect(requireSupportedSkew({ ...rollout, ...changes }, nodes[0]!, reconcile)).toBeUndefined()
})

test.each<[string, Partial<Rollout>, string]>([
  ['closes the gap', {}, 'wait until Plan agents has upgraded a'],
  ['does not upgrade Kubernetes', { kubernetes: false }, 'upgrade a first'],
  ['does not select the node', { selected: new Map() }, 'upgrade a first'],
  ['has no version yet', { version: '' }, 'upgrade a first'],
  ["stays at the node's minor version", { version: release(28) }, 'upgrade a first'],
])('the remedy when another Plan %s', (_what, changes, remedy) => {
  const agents = aPlan('agents', { version: release(31) })
  const nodes = [server('s', 31), agent('a', 28)]
  const { reconcile, rollout } = rolloutOn(nodes, { plans: [planFor(32), agents] })
  reconcile.rollouts.set(agents.key, { ...reconcile.rollouts.get(agents.key)!, ...changes })
  expect(requireSupportedSkew(rollout, nodes[0]!, reconcile)?.message).toContain(remedy)
})

test('an outdated server without a role label is found only among all servers', () => {
  const { reconcile } = rolloutOn([server('w', 31, { unlabeledRoles: ['controlPlane'] })])
  expect(outdatedServer(release(32), reconcile, 'all')?.name).toBe('w')
  expect(outdatedServer(release(32), reconcile, 'labeled')).toBeUndefined()
})

describe('the warning about offline nodes', () => {
  const behind = [server('s', 31), agent('off', 28, offline(30))]
  const warn = (
    { reconcile, rollout }: ReturnType<typeof rolloutOn>,
    changes: Partial<Rollout> = {},
  ) => {
    warnAboutOfflineNodes({ ...rollout, ...changes }, reconcile)
    return reconcile.decision()
  }

  test('is not repeated in the next reconcile', () => {
    const first = warn(rolloutOn(behind))
    const timers = new Map([...first.timers].map((key) => [key, NOW]))
    expect(actions(first, 'event')).toMatchObject([{ reason: 'OfflineNodesIgnored' }])
    expect(actions(warn(rolloutOn(behind, { timers })), 'event')).toEqual([])
  })

  test.each<[string, readonly NodeView[], Partial<Rollout>]>([
    ['a Plan that does not upgrade Kubernetes', behind, { kubernetes: false }],
    ['a target that is no version', behind, { version: 'latest' }],
    ['a Plan without a hash', behind, { hash: '' }],
    ['an old agent when only agents are left', [agent('a', 31), agent('off', 28, offline(30))], {}],
    [
      'a server one minor behind when only servers are left',
      [server('s', 31), server('off', 31, offline(30))],
      {},
    ],
  ])('is not given for %s', (_what, nodes, changes) => {
    expect(actions(warn(rolloutOn(nodes), changes), 'event')).toEqual([])
  })
})

test("old agents do not go before the servers' Plan when both Plans have the same version", () => {
  const servers = aPlan('p', {
    version: release(32),
    nodeSelector: { matchLabels: { role: 'server' } },
  })
  const agents = aPlan('agents', {
    version: release(32),
    nodeSelector: { matchLabels: { role: 'agent' } },
    prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'p'] },
  })
  const nodes = [
    server('s', 32, { labels: { role: 'server' } }),
    server('etcd', 31, { labels: { role: 'server' }, controlPlane: false, etcd: true }),
    agent('a', 28, { labels: { role: 'agent' } }),
  ]
  expect(allBlockers(aWorld({ plans: [servers, agents], nodes }), agents.key, 'a')).toMatchObject([
    { reason: 'WaitingForPlan' },
  ])
})
