import { expect, test } from '@jest/globals'
import { staticPodsDown } from '../../../../src/rollout/health/static-pods-down.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { aNode, aServer, aWorld, staticPodsOf } from '../../../support/rollout/build.ts'

const server = aServer('s')
const core = staticPodsOf(server)
const late = (['kube-proxy', 'kube-scheduler'] as const).map((component) => ({
  ...core[0]!,
  component,
}))

const messages = (nodes: readonly NodeView[], staticPods = [...core, ...late]) =>
  staticPodsDown(createReconcile(aWorld({ nodes, staticPods }))).map(({ message }) => message)

test('every pod that is not Ready is down', () => {
  const pods = [...core, ...late].map((pod) => ({ ...pod, ready: false }))
  expect(messages([server], pods)).toEqual(
    ['etcd', 'kube-apiserver', 'kube-scheduler', 'kube-proxy'].map(
      (name) => `pod ${name}-s is not Ready`,
    ),
  )
})

test.each<[string, Partial<NodeView>, string[]]>([
  ['is down', {}, ['pod kube-proxy-a is missing']],
  ['may be disabled', { staticPodConfig: { disabled: ['kube-proxy'], pinned: [] } }, []],
  ['is normal on Windows', { windows: true }, []],
  ['is normal without RKE2', { kubeletVersion: 'v1.33.3' }, []],
])('a missing kube-proxy %s', (_name, agent, expected) => {
  expect(messages([server, aNode('a', agent)])).toEqual(expected)
})

test('a pod that no node runs is not expected', () => {
  expect(messages([server, aNode('a')], [...core])).toEqual([])
})
