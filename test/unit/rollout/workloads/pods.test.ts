import { expect, test } from '@jest/globals'
import { workloadPod } from '../../../../src/controller/gather/workload-pod.ts'
import type { PodStatus } from '../../../../src/kube/objects/types.ts'

const UNSCHEDULED = { conditions: [{ type: 'PodScheduled', status: 'False' }] }

const container = (more: object) => ({
  containerStatuses: [
    { name: 'c', image: '', imageID: '', ready: false, restartCount: 0, ...more },
  ],
})

test.each<[PodStatus, string | undefined]>([
  [UNSCHEDULED, 'Unschedulable'],
  [{ ...UNSCHEDULED, nominatedNodeName: 'a' }, 'Creating'],
  [container({ state: { waiting: { reason: 'ContainerCreating' } } }), 'Creating'],
  [container({ state: { waiting: { reason: 'ImagePullBackOff' } } }), 'Failing'],
  [container({ state: { running: {} } }), 'Starting'],
  [container({ state: { running: {} }, restartCount: 1 }), 'Failing'],
  [{ phase: 'Failed' }, undefined],
])('a pod with the status %j is %s', (status, condition) => {
  expect(workloadPod({ status }, 0)?.condition.is).toBe(condition)
})

test('a detached pod that has failed is still found', () => {
  const pod = { metadata: { labels: { 'drover.io/detached': 'abc' } }, status: { phase: 'Failed' } }
  expect(workloadPod(pod, 0)?.isDetached).toBe(true)
})
