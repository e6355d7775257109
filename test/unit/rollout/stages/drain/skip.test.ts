import { describe, expect, test } from '@jest/globals'
import { RESTART_IMAGE } from '../../../../../src/api/state/restart.ts'
import { createReconcile } from '../../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView } from '../../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../../src/rollout/plans/read.ts'
import { patchesInPlace } from '../../../../../src/rollout/reconcile/service-start.ts'
import {
  mayKeepPods,
  skippedDrainText,
  skipsDrain,
} from '../../../../../src/rollout/stages/drain/skip.ts'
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

describe('patches in place', () => {
  const LATER = 'v1.33.5+rke2r1'
  const IN_PLACE = { drain: { patches: 'InPlace' } }
  const SCRIPT = { upgrade: { image: 'registry.example/script' } }
  const RESTART = { version: '1', upgrade: { image: RESTART_IMAGE } }
  const back = (from: string) => ({ runs: from, spec: { version: OLD }, undo: `${from}>${OLD}` })

  interface Situation {
    readonly named?: string
    readonly undo?: string
    readonly runs?: string
    readonly spec?: object
    readonly policy?: object
  }

  function read({ named, undo, runs = OLD, spec, policy = {} }: Situation) {
    const node = aNode('a', { kubeletVersion: runs })
    const annotations = {
      ...(named && { 'upgrade.drover.io/in-place': named }),
      ...(undo && { 'drover.io/rollback': undo }),
    }
    const pass = createReconcile(
      aWorld({
        plans: [aPlan('p', { drain: {}, ...spec }, { annotations })],
        policies: [aPolicy(policy)],
        nodes: [node, aNode('b')],
      }),
    )
    readPlans(pass)
    const rollout = pass.rollouts.get('system-upgrade/p')!
    return { rollout, node, pass, skips: skipsDrain(rollout, node, pass) }
  }

  test.each<readonly [boolean, string, Situation]>([
    [true, 'the request asks for it', { named: NEW }],
    [true, 'the policy asks for it', { policy: IN_PLACE }],
    [true, 'the release is rolled back', { named: NEW, ...back(NEW) }],
    [false, 'a later release is rolled back', { named: NEW, ...back(LATER) }],
    [false, 'the version was raised', { named: NEW, spec: { version: LATER } }],
    [false, 'the version was lowered', { named: LATER }],
    [false, 'the node lags a minor version', { named: NEW, runs: 'v1.32.9+rke2r1' }],
    [false, "the node's version is unknown", { named: NEW, runs: '' }],
    [false, 'the node reboots', { named: NEW, policy: { verify: { reboot: 'Required' } } }],
    [false, 'the Plan runs a script', { policy: IN_PLACE, spec: SCRIPT }],
    [false, 'a restart asks for a drain', { policy: IN_PLACE, spec: RESTART }],
  ])('%s: %s', (skips, _when, situation) => {
    expect(read(situation).skips).toBe(skips)
  })

  test.each<readonly [string, Situation, boolean, boolean]>([
    ['a patch', {}, true, true],
    ['a minor version', { runs: 'v1.32.9+rke2r1' }, false, true],
    ['a restart', { spec: RESTART }, true, false],
    ['a script', { spec: SCRIPT }, false, false],
    ['a reboot', { policy: { ...IN_PLACE, verify: { reboot: 'Required' } } }, false, false],
  ])('what the node and the Plan allow for %s', (_what, situation, onNode, inPlan) => {
    const { rollout, node } = read({ policy: IN_PLACE, ...situation })
    expect(mayKeepPods(rollout, node)).toBe(onNode)
    expect(patchesInPlace(rollout, rollout.version)).toBe(inPlan)
  })

  test('the status says why the node is not drained', () => {
    const { rollout, node, pass } = read({ named: NEW })
    expect(skippedDrainText(rollout, node, pass)).toContain('patched in place')
  })

  test('the request keeps the hash, and a mistyped one makes the Plan invalid', () => {
    expect(read({ named: NEW }).rollout.hash).toBe(read({}).rollout.hash)
    expect(read({ named: 'true' }).rollout.invalid).toContain('must name the release')
  })
})
