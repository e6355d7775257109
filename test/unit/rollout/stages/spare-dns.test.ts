import { expect, test } from '@jest/globals'
import { OPERATIONS } from '../../../../src/api/plan/operations.ts'
import { RESTART_IMAGE } from '../../../../src/api/state/restart.ts'
import type { PresentWorkload } from '../../../../src/rollout/reconcile/workload.ts'
import { requireSpareDNS } from '../../../../src/rollout/stages/spare-dns.ts'
import { aBudget, aPlan, aServer, NOW, OLD } from '../../../support/rollout/build.ts'
import { claimed, PROTECT, runStage } from '../one-reconcile.ts'
import { aReplica, asListed, aWorkload, podReads, workloadReads } from '../workloads/build.ts'

const CORE_DNS = 'Deployment/kube-system/coredns'
const pod = aReplica('a1')
const listed = podReads('a', [asListed(pod)])

function beforeUpgrade(
  reads = listed,
  workload: Partial<PresentWorkload> = {},
  kubeletVersion = 'v1.33.3+k3s1',
) {
  const record = claimed(
    'a',
    { moved: { at: NOW.wall, ready: { [CORE_DNS]: 1 } } },
    { detached: [CORE_DNS] },
  )
  return runStage(requireSpareDNS, {
    plan: aPlan('p', { version: 'v1.33.4+k3s1', upgrade: { image: 'rancher/k3s-upgrade' } }),
    policy: PROTECT,
    nodes: [aServer('a', { kubeletVersion, ...record })],
    answers: new Map([
      ...workloadReads({ [CORE_DNS]: aWorkload([pod], { isAddOn: true, ...workload }) }),
      ...reads,
    ]),
  })
}

const CONTINUES = { does: [], report: undefined }

test('the first K3s server waits until the only CoreDNS pod is detached', () => {
  expect(beforeUpgrade()).toMatchObject({ does: ['detachPod'], waitsFor: 'WaitingForWorkload' })
  expect(
    beforeUpgrade(listed, { pods: [{ ...pod, isDetached: true }, aReplica('a2')] }),
  ).toMatchObject(CONTINUES)
})

test('nothing is detached before the pods and budgets have been read', () => {
  expect(beforeUpgrade(new Map())).toMatchObject({ does: [], waitsFor: 'WaitingForWorkload' })
})

test('a pod that is not in the list of its node is awaited', () => {
  expect(beforeUpgrade(podReads('a', []))).toMatchObject({
    does: [],
    waitsFor: 'WaitingForWorkload',
  })
})

test('a pod with several budgets is left alone', () => {
  const budgets = [aBudget('web', 1), aBudget('web', 1, 'other')]
  expect(beforeUpgrade(podReads('a', [asListed(pod)], budgets))).toMatchObject(CONTINUES)
})

test.each([{ desired: 2 }, { isAddOn: false }, { surgeObstacle: 'its maxSurge is 0' }])(
  'CoreDNS with %j is left alone',
  (workload) => {
    expect(beforeUpgrade(listed, workload)).toMatchObject(CONTINUES)
  },
)

test('RKE2 needs no spare', () => {
  expect(beforeUpgrade(listed, {}, OLD)).toMatchObject(CONTINUES)
})

test.each([
  ['v1.33.4+k3s1', 'WaitingForWorkload'],
  ['v1.33.3+k3s1', undefined],
])('the restart of a v1.33.3 server beside one with %s waits for: %s', (other, reason) => {
  const { waitsFor } = runStage(requireSpareDNS, {
    plan: aPlan('p', { version: 'restart-1', upgrade: { image: RESTART_IMAGE } }),
    policy: PROTECT,
    nodes: [
      aServer('a', { kubeletVersion: 'v1.33.3+k3s1', ...claimed('a') }),
      aServer('b', { kubeletVersion: other }),
    ],
  })
  expect(waitsFor).toBe(reason)
})

test.each([
  ['upgrade', 'v1.33.3+k3s1', undefined],
  ['rollback', 'v1.33.5+k3s1', 'WaitingForWorkload'],
] as const)('the %s from %s beside a server at the target waits for: %s', (name, from, reason) => {
  const { waitsFor } = runStage(requireSpareDNS, {
    plan: aPlan('p', { version: 'v1.33.4+k3s1', upgrade: { image: 'rancher/k3s-upgrade' } }),
    policy: PROTECT,
    rollout: { operation: OPERATIONS[name] },
    nodes: [
      aServer('a', { kubeletVersion: from, ...claimed('a') }),
      aServer('b', { kubeletVersion: 'v1.33.4+k3s1' }),
    ],
  })
  expect(waitsFor).toBe(reason)
})
