import { expect, test } from '@jest/globals'
import { drainPod } from '../../../../src/controller/gather/drain-pod.ts'
import type { Pod, Volume } from '../../../../src/kube/objects/types.ts'
import { workloadOfPod } from '../../../../src/rollout/workloads/identity.ts'
import {
  obstacleToReplacing,
  strategyObstacle,
} from '../../../../src/rollout/workloads/replace-first.ts'
import { aBudget, aPod } from '../../../support/rollout/build.ts'

const ownedBy = (kind: string, name: string, apiVersion = 'apps/v1') => ({
  ownerReferences: [{ apiVersion, kind, name, uid: 'u', controller: true }],
})

const web = (metadata: Pod['metadata'] = {}, volumes: Volume[] = []) =>
  drainPod(
    aPod('web', 'a', {
      metadata: {
        labels: { app: 'web', 'pod-template-hash': 'abc' },
        ...ownedBy('ReplicaSet', 'web-abc'),
        ...metadata,
      },
      spec: { containers: [], volumes },
    }),
  )

test.each([
  [{}, 'Deployment/default/web'],
  [ownedBy('ReplicaSet', 'other'), 'ReplicaSet/default/other'],
  [ownedBy('StatefulSet', 'db'), 'StatefulSet/default/db'],
  [ownedBy('StatefulSet', 'db', 'apps.kruise.io/v1beta1'), undefined],
  [ownedBy('DaemonSet', 'agent'), undefined],
  [ownedBy('StatefulSet', '../secrets'), undefined],
  [
    {
      ownerReferences: [],
      labels: { 'drover.io/detached': 'abc' },
      annotations: { 'drover.io/detached-from': 'web-abc/u' },
    },
    'Deployment/default/web',
  ],
])('a pod with %j belongs to %s', (metadata, id) => {
  expect(workloadOfPod(web(metadata))).toBe(id)
})

test.each([
  [{ configMap: {} }, true],
  [{ emptyDir: {} }, true],
  [{ csi: { driver: 'secrets', readOnly: true } }, true],
  [{ persistentVolumeClaim: { claimName: 'data' } }, false],
  [{ hostPath: { path: '/data' } }, false],
  [{ nfs: { server: 'files', path: '/' } }, false],
])('with the volume %j, a pod may run twice: %s', (source, may) => {
  expect(
    obstacleToReplacing(web({}, [{ name: 'v', ...source }]), undefined, []) === undefined,
  ).toBe(may)
})

test.each(['false', 'False', 'no', ''])('the annotation value "%s" opts out', (value) => {
  const pod = web({ annotations: { 'drover.io/start-replacement-first': value } })
  expect(obstacleToReplacing(pod, undefined, [])).toContain('annotation')
})

test.each([
  [{ minAvailable: 1 }, 1, true],
  [{ minAvailable: '50%' }, 1, true],
  [{ maxUnavailable: 1 }, 0, true],
  [{ minAvailable: 2 }, 2, false],
  [{ minAvailable: '100%' }, 1, false],
  [{ maxUnavailable: 0 }, 1, false],
  [{ maxUnavailable: '0%' }, 1, false],
  [{ minAvailable: 1, selector: { matchLabels: { 'pod-template-hash': 'abc' } } }, 1, false],
])(
  'under the budget %j, which requires %i, a pod may run twice: %s',
  (spec, desiredHealthy, may) => {
    const status = { ...aBudget('web').status!, desiredHealthy, expectedPods: 1 }
    const budget = { ...aBudget('web'), spec: { selector: {}, ...spec }, status }
    expect(obstacleToReplacing(web(), undefined, [budget]) === undefined).toBe(may)
  },
)

test.each([
  [{ type: 'Recreate' }, 'its strategy is Recreate'],
  [{ rollingUpdate: { maxSurge: 0 } }, 'its maxSurge is 0'],
  [{ rollingUpdate: { maxSurge: '0%' } }, 'its maxSurge is 0'],
  [{ rollingUpdate: { maxSurge: '10%' } }, undefined],
])('the strategy %j gives %s', (strategy, obstacle) => {
  expect(strategyObstacle(strategy)).toBe(obstacle)
})
