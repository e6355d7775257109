import { describe, expect, test } from '@jest/globals'
import { createReconcile } from '../../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView } from '../../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../../src/rollout/plans/read.ts'
import { skipsDrain } from '../../../../../src/rollout/stages/drain/skip.ts'
import {
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWorld,
  NEW,
  OLD,
} from '../../../../support/rollout/build.ts'

const taint = (key: string, effect = 'NoSchedule') => ({ key, effect })
const POOL = taint('pool')
const CORDON = { at: '2026-03-02T11:59:00Z', plan: 'system-upgrade/p' }

describe('a node is drained for a Kubernetes upgrade', () => {
  test.each<readonly [boolean, string, Partial<NodeView> | undefined, Partial<NodeView>?]>([
    [false, 'no: there is no other node', undefined],
    [true, 'another node is there', {}],
    [
      true,
      'the other one is not Ready',
      { ready: 'Unknown', taints: [taint('node.kubernetes.io/unreachable', 'NoExecute')] },
    ],
    [
      true,
      'the other one is cordoned by Drover',
      { unschedulable: true, cordonOwner: 'drover', record: aRecord('b', { cordon: CORDON }) },
    ],
    [
      false,
      'no: the other one is cordoned by an operator',
      { unschedulable: true, cordonOwner: 'kubectl-cordon' },
    ],
    [false, 'no: the other one has a taint', { taints: [POOL] }],
    [
      false,
      'no: the other one is out of service',
      { taints: [taint('node.kubernetes.io/out-of-service', 'NoExecute')] },
    ],
    [true, 'the other one is only avoided', { taints: [taint('pool', 'PreferNoSchedule')] }],
    [true, 'both have the same taint', { taints: [POOL] }, { taints: [POOL] }],
    [false, 'no: the other one runs Windows', { windows: true }],
  ])('%s: %s', (drained, _when, other, own = {}) => {
    const node = aNode('a', own)
    const pass = createReconcile(
      aWorld({
        plans: [aPlan('p', { drain: {} })],
        nodes: [node, ...(other === undefined ? [] : [aNode('b', other)])],
      }),
    )
    readPlans(pass)
    expect(skipsDrain(pass.rollouts.get('system-upgrade/p')!, node, pass)).toBe(!drained)
  })
})

const PROTECTS = { workloads: 'Protect' }
const NEXT_MINOR = 'v1.34.1+rke2r1'

test.each([
  [true, 'another node has the bad release', PROTECTS, NEW, NEW],
  [false, 'the others are back', PROTECTS, NEW, OLD],
  [false, 'workloads are only reported', {}, NEW, NEW],
  [false, 'the minor version changes', PROTECTS, NEXT_MINOR, NEXT_MINOR],
  [false, 'the node reboots', { ...PROTECTS, verify: { reboot: 'Required' } }, NEW, NEW],
])('%s: a rollback only cordons if %s', (skips, _when, policy, bad, ofOther) => {
  const node = aNode('a', { kubeletVersion: bad })
  const annotations = { 'drover.io/rollback': `${bad}>${OLD}` }
  const pass = createReconcile(
    aWorld({
      plans: [aPlan('p', { drain: {}, version: OLD }, { annotations })],
      policies: [aPolicy(policy)],
      nodes: [node, aNode('b', { kubeletVersion: ofOther })],
    }),
  )
  readPlans(pass)
  expect(skipsDrain(pass.rollouts.get('system-upgrade/p')!, node, pass)).toBe(skips)
})
