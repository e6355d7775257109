/** Which stages of a node in progress keep a pod detached. */
import { expect, test } from '@jest/globals'
import { keepSuspects } from '../../../../src/rollout/stages/drain/give-up.ts'
import { awaitDetachedPods } from '../../../../src/rollout/stages/drain/protect.ts'
import { keepSpareDNS } from '../../../../src/rollout/stages/spare-dns.ts'
import { detachedToStore, returnDetachedPods } from '../../../../src/rollout/workloads/reattach.ts'
import { aNode, NOW } from '../../../support/rollout/build.ts'
import { claimed, inReconcile, PROTECT, startedOn, TIME } from '../one-reconcile.ts'
import { aReplica, aWorkload, FAILING, UNSCHEDULABLE, workloadReads } from './build.ts'

const DNS = 'Deployment/kube-system/coredns'
const SUSPECTED = { drainEnded: { suspects: [DNS] } }

const DEFAULTS = { work: {}, replacement: FAILING, desired: 1, policy: PROTECT }

test.each([
  ['stays during a drain', awaitDetachedPods, {}, []],
  ['returns at zero replicas', awaitDetachedPods, { desired: 0 }, ['reattachPod']],
  ['returns without protection', awaitDetachedPods, { policy: {} }, ['reattachPod']],
  ['stays as a spare', keepSpareDNS, {}, []],
  ['is no spare after the uncordon', keepSpareDNS, { work: { provenAt: TIME } }, ['reattachPod']],
  ['stays beside a suspect', keepSuspects, { work: SUSPECTED }, []],
  ['returns when that works', keepSuspects, { work: SUSPECTED, replacement: {} }, ['reattachPod']],
])('a detached pod %s', (_what, stage, given, expected) => {
  const { work, replacement, desired, policy } = { ...DEFAULTS, ...given }
  const moved = { at: NOW.wall, ready: { [DNS]: 1 } }
  const nodes = [aNode('a', claimed('a', { moved, ...work }, { detached: [DNS] })), aNode('b')]
  const pods = [aReplica('a1', { isDetached: true }), aReplica('b1', replacement)]
  const answers = workloadReads({ [DNS]: aWorkload(pods, { desired }) })

  const { does } = inReconcile(
    { policy, nodes, answers, lastedMs: 10_000 },
    (rollout, reconcile, node) => {
      stage({ ...startedOn(node, rollout), rollout }, reconcile)
      returnDetachedPods(reconcile)
    },
  )

  expect(does).toEqual(expected)
})

test.each([
  ["didn't match pod topology spread constraints", ['reattachPod']],
  ['Insufficient cpu', []],
])("an add-on's only working pod returns only if it keeps the new one out: %s", (why, expected) => {
  const ofNewTemplate = aReplica('new', {
    ...UNSCHEDULABLE,
    condition: { is: 'Unschedulable', why },
    replicaSet: { name: 'web-def', uid: 'new-rs', hash: 'def' },
  })
  const pods = [aReplica('a1', { isDetached: true }), ofNewTemplate]
  const answers = workloadReads({ [DNS]: aWorkload(pods, { desired: 1, isAddOn: true }) })

  const { does } = inReconcile(
    { policy: PROTECT, state: { detached: { [DNS]: {} } }, answers, lastedMs: 60_000 },
    (_, reconcile) => returnDetachedPods(reconcile),
  )

  expect(does).toEqual(expected)
})

test('the Plan stores a workload of its node in progress before any pod is read', () => {
  const nodes = [aNode('a', claimed('a', {}, { detached: [DNS] }))]
  expect(inReconcile({ policy: PROTECT, nodes }, detachedToStore).result).toEqual({ [DNS]: {} })
})
