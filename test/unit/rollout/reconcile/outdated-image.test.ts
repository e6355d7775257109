import { expect, test } from '@jest/globals'
import type { StaticPodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { outdatedImage } from '../../../../src/rollout/reconcile/control-plane.ts'
import { aServer } from '../../../support/rollout/build.ts'

test.each([
  ['kube-apiserver', 'pod p still runs v1.33.4-rke2r1'],
  ['kube-scheduler', undefined],
])('an earlier revision is outdated only for the API server: %s', (component, problem) => {
  const image = 'rancher/hardened-kubernetes:v1.33.4-rke2r1-build20250819'
  const pod = { name: 'p', component, image } as StaticPodView
  expect(outdatedImage(pod, aServer('s', { kubeletVersion: 'v1.33.4+rke2r2' }))).toBe(problem)
})
