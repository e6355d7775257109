/**
 * Which versions a node may get: none that is older, none that skips a minor or is newer than a
 * server.
 */
import { describe, expect, test } from '@jest/globals'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aFailure,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWorld,
  hashOf,
  NEW,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const plan = aPlan('p')
/** Why the first node does not get v1.33.4+rke2r1. */
const held = (nodes: readonly NodeView[], view = plan, more: Parameters<typeof aWorld>[0] = {}) =>
  allBlockers(aWorld({ plans: [view], nodes, ...more }), PLAN, nodes[0]?.name ?? '')?.map(
    ({ reason, message }) => `${reason}: ${message}`,
  )
const at = (kubeletVersion: string, more: Partial<NodeView> = {}) =>
  aNode('a', { kubeletVersion, ...more })
const server = (kubeletVersion: string, more: Partial<NodeView> = {}) =>
  aServer('s', { kubeletVersion, ...more })

test.each<[string, NodeView, readonly string[]]>([
  ['an older patch', at('v1.33.3+rke2r1'), []],
  ['an agent that is minors behind', at('v1.29.1+rke2r1'), []],
  ['the version itself', at(NEW), []],
  [
    'a newer one',
    at('v1.34.0+rke2r1'),
    [
      'Downgrade: refusing to downgrade node a from v1.34.0+rke2r1 to v1.33.4+rke2r1; correct the Plan\'s version, or run "drover rollback" to undo an upgrade; to downgrade anyway, add "v1.34.0+rke2r1>v1.33.4+rke2r1" to versionPath.allow in your RolloutPolicy',
    ],
  ],
  [
    'none',
    at(''),
    ['VersionUnknown: cannot compare the version of node a (not reported) with v1.33.4+rke2r1'],
  ],
  [
    'one of K3s',
    at('v1.33.3+k3s1'),
    ['VersionUnknown: cannot compare the version of node a (v1.33.3+k3s1) with v1.33.4+rke2r1'],
  ],
  ['a server one minor behind', server('v1.32.9+rke2r1'), []],
  [
    'a server two minors behind',
    server('v1.31.9+rke2r1'),
    [
      'SkippedMinor: upgrading server s from v1.31.9+rke2r1 to v1.33.4+rke2r1 would skip 1 minor version; upgrade one minor version at a time, set versionPath.stepThroughMinors, or add "v1.31.9+rke2r1>v1.33.4+rke2r1" to versionPath.allow in your RolloutPolicy',
    ],
  ],
  [
    'a server three minors behind',
    server('v1.30.9+rke2r1'),
    [
      'SkippedMinor: upgrading server s from v1.30.9+rke2r1 to v1.33.4+rke2r1 would skip 2 minor versions; upgrade one minor version at a time, set versionPath.stepThroughMinors, or add "v1.30.9+rke2r1>v1.33.4+rke2r1" to versionPath.allow in your RolloutPolicy',
    ],
  ],
])('%s', (_what, node, expected) => {
  expect(held([node])).toEqual(expected)
  const script = aPlan('p', { upgrade: { image: 'script' }, version: 'v2' })
  expect(held([node], script)).toEqual([])
})

test('agents wait for servers, and not for nodes that only run etcd', () => {
  const agent = at('v1.33.3+rke2r1')
  expect(held([agent, server(NEW)])).toEqual([])
  expect(held([agent, server('v1.33.3+rke2r1')])).toEqual([
    'AheadOfServers: waiting for the servers to be upgraded to v1.33.4+rke2r1 first; s runs v1.33.3+rke2r1',
  ])
  expect(held([agent, server('v1.33.3+rke2r1', { controlPlane: false })])).toEqual([])
  expect(held([agent, server('')])).toEqual([
    'VersionUnknown: cannot compare the version of server s (not reported) with v1.33.4+rke2r1',
  ])
  expect(held([agent, server('v1.33.4+k3s1')])).toEqual([
    'VersionUnknown: cannot compare the version of server s (v1.33.4+k3s1) with v1.33.4+rke2r1',
  ])
})

describe('a node that is not Ready and joined at a newer patch release needs no upgrade', () => {
  const other = aNode('b', { kubeletVersion: NEW })
  const reason = (
    more: Partial<NodeView>,
    nodes: readonly NodeView[] = [other],
    kubeletVersion = 'v1.33.5+rke2r1',
  ) => held([at(kubeletVersion, { ready: 'Unknown', ...more }), ...nodes])?.[0]?.split(':')[0]

  test('while another node has the version, or is to get it', () => {
    expect(reason({})).toBe('NodeNotReady')
    expect(reason({}, [aNode('b')])).toBe('NodeNotReady')
    expect(
      reason({}, [
        aNode('b', {
          kubeletVersion: 'v1.33.6+rke2r1',
          labels: { 'plan.upgrade.cattle.io/p': hashOf(plan) },
        }),
      ]),
    ).toBe('NodeNotReady')
    expect(reason({}, [])).toBe('Downgrade')
  })

  test('unless it is a minor ahead, or the Plan has worked on it', () => {
    expect(reason({ ready: 'True' })).toBe('Downgrade')
    expect(reason({}, [other], 'v1.34.1+rke2r1')).toBe('Downgrade')
    expect(reason({ labels: { 'plan.upgrade.cattle.io/p': 'older' } })).toBe('Downgrade')
    expect(reason({ record: aRecord('a', { past: { [PLAN]: aFailure(plan) } }) })).toBe('Downgrade')
  })
})

test('versionPath.allow allows exactly the steps that it names', () => {
  const policies = [aPolicy({ versionPath: { allow: ['v1.34.0+rke2r1>v1.33.4+rke2r1'] } })]
  expect(held([at('v1.34.0+rke2r1')], withPlanState(plan), { policies })).toEqual([])
  expect(held([at('v1.34.1+rke2r1')], withPlanState(plan), { policies })).toHaveLength(1)
  const another = aPlan('p', { version: 'v1.33.5+rke2r1' })
  expect(held([at('v1.34.0+rke2r1')], withPlanState(another), { policies })).toHaveLength(1)
})

describe('the step to etcd 3.6', () => {
  const next = aPlan('p', { version: 'v1.34.1+rke2r1' })
  const tooOld = [expect.stringMatching(/^EtcdTooOld: .* but s runs/)]

  test('is allowed on a single member that is at most an hour younger than other nodes', () => {
    expect(held([server(NEW, { createdAt: 3_600_000 }), at(NEW)], next)).toEqual([])
    expect(held([server(NEW, { createdAt: 3_600_001 }), at(NEW)], next)).toEqual(tooOld)
  })

  test('is blocked by an old member, also after one of unknown version', () => {
    const ready = aServer('a', { kubeletVersion: 'v1.33.99+rke2r1' })
    expect(held([ready, aServer('b', { kubeletVersion: '' }), server(NEW)], next)).toEqual(tooOld)
  })
})

test.each([
  ['v1.33.5+rke2r1', 'v1.33.4+rke2r1', ['drover rollback', 'versionPath.allow']],
  ['v1.28.9+rke2r1', 'v1.26.7+rke2r1', ['needs a restore']],
  ['v1.33.11+rke2r1', 'v1.33.10+rke2r1', ['needs a restore']],
  ['v1.34.6+rke2r1', 'v1.34.5+rke2r1', ['drover rollback']],
])('the refusal to take a server from %s to %s names %j', (runs, version, remedies) => {
  const [message] = held([server(runs)], aPlan('p', { version })) ?? []

  expect(message).toContain("correct the Plan's version")
  expect(message?.match(/drover rollback|versionPath.allow|needs a restore/g)).toEqual(remedies)
})
