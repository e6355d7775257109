/** Objects for checks of a cluster that exists only as fixed responses. */
import { gzipSync } from 'node:zlib'
import { afterAll } from '@jest/globals'
import type { Response } from '../../../../src/base/process.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import {
  answering,
  check,
  list,
  type Options,
  PLAIN_INSTALLATION,
} from '../../../support/check/kit.ts'

const sandbox = createSandbox()
afterAll(() => sandbox.stop())

export const minutesAgo = (minutes: number): string =>
  new Date(sandbox.clock.wall() - minutes * 60_000).toISOString()

export const OLD = 'v1.34.3+rke2r1'
export const NEXT_PATCH = 'v1.34.4+rke2r1'

export interface NodeSpec {
  readonly version?: string
  readonly labels?: object
  readonly args?: readonly string[]
  readonly taints?: readonly object[]
  readonly allocatable?: object
}

export const node = (
  name: string,
  { version = OLD, labels, args = [], taints, allocatable }: NodeSpec = {},
) => ({
  metadata: {
    name,
    uid: name,
    labels: { 'kubernetes.io/hostname': name, ...labels },
    annotations: {
      'rke2.io/node-args': JSON.stringify([name.startsWith('s') ? 'server' : 'agent', ...args]),
    },
  },
  spec: { taints },
  status: {
    nodeInfo: { kubeletVersion: version },
    conditions: [{ type: 'Ready', status: 'True' }],
    allocatable,
  },
})

export const server = (name: string, spec: NodeSpec = {}) =>
  node(name, {
    labels: {
      'node-role.kubernetes.io/control-plane': 'true',
      'node-role.kubernetes.io/etcd': 'true',
    },
    taints: [{ key: 'CriticalAddonsOnly', value: 'true', effect: 'NoExecute' }],
    ...spec,
  })

export const owner = (apiVersion: string, kind: string, name: string) => [
  { apiVersion, kind, name, uid: name, controller: true },
]

let pods = 0

export const pod = (
  app: string,
  nodeName: string,
  spec: object = {},
  ownerReferences = owner('apps/v1', 'StatefulSet', app),
) => ({
  metadata: { name: `${app}-${++pods}`, namespace: 'shop', labels: { app }, ownerReferences },
  spec: { nodeName, containers: [], ...spec },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
})

/** All its pods are healthy. */
export const budget = (app: string, expected: number, required: number, metadata: object = {}) => ({
  metadata: { name: app, namespace: 'shop', ...metadata },
  spec: { selector: { matchLabels: { app } } },
  status: {
    expectedPods: expected,
    currentHealthy: expected,
    desiredHealthy: required,
    disruptionsAllowed: expected - required,
  },
})

export const claiming = (claimName: string) => ({
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
})

export const volume = (claim: string, key: string, value: string) => ({
  spec: {
    claimRef: { namespace: 'shop', name: claim },
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }],
      },
    },
  },
})

export const apart = (app: string, topologyKey = 'kubernetes.io/hostname') => ({
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { topologyKey, labelSelector: { matchLabels: { app } } },
      ],
    },
  },
})

export const policy = (spec: object) => ({
  metadata: { name: 'policy', namespace: 'system-upgrade', uid: 'policy' },
  spec: { planSelector: {}, ...spec },
})

export const agentPlan = (spec: object) => ({
  metadata: { name: 'agents', namespace: 'system-upgrade', uid: 'agents' },
  spec: {
    version: OLD,
    concurrency: 1,
    nodeSelector: {},
    drain: { force: true },
    upgrade: { image: 'rancher/rke2-upgrade' },
    ...spec,
  },
})

/** The Secret in which Helm stores a release. */
export function helmRelease(namespace: string, name: string, metadata: object) {
  const release = JSON.stringify({ chart: { metadata }, config: { password: 'hunter2' } })
  const stored = gzipSync(release).toString('base64')
  return {
    metadata: { namespace, labels: { name } },
    data: { release: Buffer.from(stored).toString('base64') },
  }
}

/** A server and two agents, except for `changes`, which are by the end of the path. */
export function checkOf(
  changes: Readonly<Record<string, Response | readonly object[]>>,
  options: Options = {},
) {
  const responses = Object.entries({
    ...PLAIN_INSTALLATION,
    '/nodes': [server('s1'), node('a1'), node('a2')],
    '/helmcharts': [],
    ...changes,
  }).map(([end, given]) => [end, Array.isArray(given) ? list(...given) : given])
  const answer = answering(Object.fromEntries(responses))
  return check({ sandbox }, { to: NEXT_PATCH, ...options, answer })
}
