import { describe, expect, test } from '@jest/globals'
import {
  provisionerOf,
  etcdVoter,
  hostnameOf,
  isReady,
  isWindows,
  kubeletVersion,
  nodeReady,
  nodeRoles,
} from '../../../../src/kube/objects/node.ts'
import type { Node } from '../../../../src/kube/objects/types.ts'

const labelled = (labels: Record<string, string>): Node => ({ metadata: { name: 'n', labels } })
const ready = (status: string): Node => ({
  status: {
    conditions: [
      { type: 'MemoryPressure', status: 'True' },
      { type: 'Ready', status, lastHeartbeatTime: '2026-01-02T03:04:05Z', reason: 'KubeletReady' },
    ],
  },
})

test.each([
  ['True', true],
  ['False', false],
  ['Unknown', false],
])('an etcd member with EtcdIsVoter %s votes: %s, whenever that was said', (status, votes) => {
  for (const lastHeartbeatTime of [undefined, '2026-01-02T02:00:00Z', '2026-01-02T04:00:00Z']) {
    const said = {
      type: 'EtcdIsVoter',
      status,
      ...(lastHeartbeatTime === undefined ? {} : { lastHeartbeatTime }),
    }
    expect(
      etcdVoter({ status: { conditions: [...(ready('True').status?.conditions ?? []), said] } }),
    ).toBe(votes)
  }
})

test('nothing is said of an etcd member without the condition', () => {
  expect(etcdVoter(ready('True'))).toBeUndefined()
})

test('readiness is read from the Ready condition alone', () => {
  expect(
    [ready('True'), ready('False'), ready('Unknown'), ready('Maybe'), {}].map(isReady),
  ).toEqual([true, false, false, false, false])
  expect(nodeReady({})).toBe('Unknown')
  expect(nodeReady(ready('Maybe'))).toBe('Unknown')
})

describe('roles', () => {
  const role = (name: string, value = 'true') =>
    labelled({ [`node-role.kubernetes.io/${name}`]: value })
  test.each([
    [role('control-plane'), true, false],
    [role('master'), true, false],
    [role('etcd'), false, true],
    [role('control-plane', ''), true, false],
    [role('control-plane', 'false'), false, false],
    [role('worker'), false, false],
  ])('%j', (node, controlPlane, etcd) => {
    expect(nodeRoles(node)).toEqual({ controlPlane, etcd })
  })
})

test('other readings have an answer for empty Nodes', () => {
  expect([hostnameOf({}), kubeletVersion({}), isWindows({})]).toEqual([undefined, '', false])
  expect(hostnameOf(labelled({ 'kubernetes.io/hostname': 'h' }))).toBe('h')
  expect(isWindows(labelled({ 'kubernetes.io/os': 'windows' }))).toBe(true)
})

describe('roles that a node reports', () => {
  interface Reported {
    readonly labels?: Record<string, string>
    readonly args?: string
    readonly voter?: string
    readonly annotations?: Record<string, string>
  }
  const [ETCD, API] = ['node-role.kubernetes.io/etcd', 'node-role.kubernetes.io/control-plane']
  const both = { [ETCD]: 'true', [API]: 'true' }
  const member = { etcd: true, unlabeledRoles: ['etcd'] }

  test.each<[Reported, object]>([
    [{ voter: 'MemberNotLearner' }, member],
    [{ voter: 'Unhealthy' }, member],
    [{ annotations: { 'etcd.k3s.cattle.io/node-name': 'n-5f3a9c1e' } }, member],
    [{ voter: 'NotAMember' }, {}],
    [{ voter: 'MemberNotLearner', labels: { [ETCD]: 'false' } }, {}],
    [{ voter: 'MemberNotLearner', args: '["agent"]' }, {}],
    [
      {
        voter: 'MemberNotLearner',
        args: '["server","--disable-etcd","true"]',
        labels: { [API]: 'true' },
      },
      { controlPlane: true },
    ],
    [
      { args: '["server","--disable-apiserver","false"]' },
      { controlPlane: true, unlabeledRoles: ['controlPlane'] },
    ],
    [
      { args: '["server","--disable-apiserver"]', labels: both },
      { controlPlane: true, etcd: true, formerRoles: ['controlPlane'] },
    ],
    [
      { voter: 'NotAMember', labels: both },
      { controlPlane: true, etcd: true, formerRoles: ['etcd'] },
    ],
    [
      {
        annotations: { 'etcd.rke2.cattle.io/removed-node-name': 'n-1' },
        labels: { [ETCD]: 'true' },
      },
      { etcd: true, formerRoles: ['etcd'] },
    ],
    [
      { args: '["agent"]', labels: both },
      { controlPlane: true, etcd: true, formerRoles: ['controlPlane', 'etcd'] },
    ],
    [
      { args: '["agent"', labels: both },
      { controlPlane: true, etcd: true },
    ],
    [{ args: 'null' }, {}],
  ])('%j', ({ labels = {}, args, voter, annotations }, expected) => {
    const conditions =
      voter === undefined
        ? []
        : [
            {
              type: 'EtcdIsVoter',
              status: voter === 'MemberNotLearner' ? 'True' : 'False',
              reason: voter,
            },
          ]
    const metadata = {
      labels,
      annotations: { ...annotations, ...(args === undefined ? {} : { 'rke2.io/node-args': args }) },
    }
    expect(nodeRoles({ metadata, status: { conditions } })).toEqual({
      controlPlane: false,
      etcd: false,
      ...expected,
    })
  })
})

test.each([
  ['v1.32.6', {}, 'RKE1'],
  ['v1.32.6+rke2r1', {}, undefined],
  ['v1.32.6+k3s-1a2b3c4d', {}, undefined],
  ['v1.32.6', { 'rke2.io/node-args': '["agent"]' }, undefined],
  ['v1.32.6+rke2r1', { 'cluster.x-k8s.io/machine': 'm' }, 'Cluster API'],
])(
  "a node with RKE1's annotations, kubelet %s and %j is managed by %s",
  (kubeletVersion, more, expected) => {
    const metadata = { annotations: { 'rke.cattle.io/internal-ip': '192.0.2.1', ...more } }
    expect(
      provisionerOf({ metadata, status: { nodeInfo: { kubeletVersion } } } as unknown as Node),
    ).toBe(expected)
  },
)

test('the operating system that the kubelet reports outranks the label', () => {
  const node = (label: string, operatingSystem: string) =>
    ({
      ...labelled({ 'kubernetes.io/os': label }),
      status: { nodeInfo: { operatingSystem } },
    }) as Node
  expect([isWindows(node('linux', 'windows')), isWindows(node('windows', 'linux'))]).toEqual([
    true,
    false,
  ])
})
