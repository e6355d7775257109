/** The check that all nodes have the images of a release. */
import { expect, test } from '@jest/globals'
import { formatImageList, imageListId } from '../../../../src/api/state/image-list.ts'
import { attemptsOn } from '../../../../src/rollout/images/attempts.ts'
import { checkImagesInCluster } from '../../../../src/rollout/images/check-cluster.ts'
import { imagesToStore, keepImagePods } from '../../../../src/rollout/images/keep.ts'
import { imageCheckPod } from '../../../../src/rollout/images/pod.ts'
import type { NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { actions, aNode, aPlan, aPulled, NEW, settings } from '../../../support/rollout/build.ts'
import { DROVER_IMAGE, inReconcile, rollbackPlan, type Setup } from '../one-reconcile.ts'

const list = { version: NEW, images: ['rancher/pause:3.6'] }
const check = { is: 'Valid', id: imageListId(list), ...list } as const
const plan = aPlan('p', {}, { annotations: { 'drover.io/images': formatImageList(list) } })
const labels = { 'drover.io/role': 'image-check', 'drover.io/image-list': check.id }
const PASSED = {
  payloadResult: { drover: 1, result: 'Prepared', message: '', final: true },
} as const

const podOn = (node: string, more: Partial<PodView> = {}) =>
  aPulled(`images-${node}`, node, { labels, phase: 'Running', ...more })

function checkCluster(setup: Setup) {
  const { result, decision } = inReconcile({ plan, ...setup }, (waiting, reconcile) =>
    checkImagesInCluster({ check, waiting }, reconcile),
  )
  return { result, created: actions(decision, 'createPod').map(({ pod }) => pod) }
}

test.each([
  ['Present', {}],
  ['Pending', { namespace: 'tenant' }],
  ['Pending', { labels: { ...labels, 'drover.io/role': 'pull' } }],
  ['Pending', { deleting: true }],
])('the images are %s after a pod with %j has passed', (state, pod) => {
  expect(checkCluster({ pods: [podOn('a', { ...PASSED, ...pod })] }).result.is).toBe(state)
})

test.each<Partial<NodeView>>([{ ready: 'False' }, { deleting: true }, { hold: 'true' }])(
  'a node with %j is checked later',
  (node) => {
    expect(checkCluster({ nodes: [aNode('a', node)] })).toMatchObject({
      result: { is: 'Present', postponed: ['a'] },
      created: [],
    })
  },
)

test.each<[string, number, Partial<NodeView>, Partial<PodView>]>([
  ['is running', 19, {}, {}],
  ['has passed', 20, {}, PASSED],
  ['is on a node that is off', 20, { ready: 'Unknown' }, {}],
])('20 pods run at once: beside one that %s, %i start', (_state, count, node, pod) => {
  const waiting = Array.from({ length: 21 }, (_, index) => aNode(`n${index}`))
  expect(
    checkCluster({ nodes: [aNode('a', node), ...waiting], pods: [podOn('a', pod)] }).created,
  ).toHaveLength(count)
})

test.each([
  ['/nodejs/bin/node', undefined],
  ['node', { checksum: 'abc', configMaps: ['part'] }],
])('the pod runs %s with the bundle %j', (program, bundle) => {
  const runtime = { image: DROVER_IMAGE, pullSecrets: [], bundle }
  const { result } = inReconcile({ plan }, (rollout, _, node) =>
    imageCheckPod({ rollout, node, check, attempt: 1, waitingPlan: 'p', runtime, settings }),
  )
  expect(result.spec?.containers[0]?.command).toEqual([program, '/drover/dist/main.js'])
})

const state = { images: { id: check.id } }

test('the pods are kept until the Plan has stored the result', () => {
  const kept = (setup: Setup) =>
    inReconcile({ plan, pods: [podOn('a', PASSED)], ...setup }, (_, reconcile) => {
      keepImagePods(reconcile)
      return [...reconcile.wantedPods]
    }).result
  expect(kept({})).toEqual(['images-a'])
  expect(kept({ state })).toEqual([])
})

test('the result is forgotten when the list no longer applies', () => {
  expect(inReconcile({ plan, state }, imagesToStore).result).toBeUndefined()
  expect(inReconcile({ plan: rollbackPlan(), state }, imagesToStore).result).toEqual({ id: '' })
})

test.each([
  ['Running', 0],
  ['Failed', 300_000],
])('an attempt is %s after %i ms of pull errors', (state, lastedMs) => {
  const pods = [podOn('a', { phase: 'Pending', cannotPull: true })]
  const { result } = inReconcile({ plan, pods, lastedMs }, (_, reconcile, node) =>
    attemptsOn(node, check, reconcile),
  )
  expect(result).toMatchObject([{ is: state }])
})
