/** The payload can give up on a release whose kubelet already reports the new version. */
import { expect, test } from '@jest/globals'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { StartedUpgrade } from '../../../../src/rollout/stages/stage.ts'
import { requireVerified } from '../../../../src/rollout/stages/verifying.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aWork,
  aWorld,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'

function reportWith(result: string, final: boolean) {
  const node = aNode('a', { kubeletVersion: NEW })
  const pods = { 'kube-proxy': { manifest: 'old', startedAt: '', followsKubelet: true } }
  const work = aWork(aPlan('p'), {
    startedAt: new Date(NOW.wall).toISOString(),
    staticPods: { version: OLD, bootID: '', pods },
  })
  const pod = aPulled('pod', 'a', {
    exit: { code: 23, reason: 'Error', message: '' },
    payloadResult: { drover: 1, result, message: 'unknown flag', final },
  })
  const started = { node, work, job: aJob('job', 'a'), pods: [pod], key: 'k', since: NOW.mono }
  return JSON.stringify(
    requireVerified(
      started as unknown as StartedUpgrade,
      createReconcile(aWorld({ nodes: [node] })),
    ),
  )
}

test('its verdict is shown at once, while the controller still waits for the static pod', () => {
  expect(reportWith('NotProven', true)).toMatch(/PodsFailing.*reported NotProven: unknown flag/)
})

test('an earlier pod that could be retried does not hide what the controller waits for', () => {
  expect(reportWith('EtcdQuorum', false)).toContain('pod kube-proxy-a is missing')
})
