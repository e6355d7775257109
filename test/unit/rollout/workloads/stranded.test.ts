import { expect, test } from '@jest/globals'
import { FIELD_MANAGER } from '../../../../src/api/names.ts'
import { isReadingStrandedPods } from '../../../../src/rollout/workloads/stranded.ts'
import { aNode, answers, aPlan, NOW } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { claimed, inReconcile, justRead, type Setup, TIME } from '../one-reconcile.ts'

const drained = aNode('a', {
  unschedulable: true,
  cordonOwner: FIELD_MANAGER,
  ...claimed(
    'a',
    { moved: { at: NOW.wall, ready: {} } },
    { cordon: { plan: aPlan('p').key, at: TIME } },
  ),
})

test.each<[string, boolean, Setup]>([
  ['for less than five minutes', true, { lastedMs: 5 * MINUTE - 1 }],
  ['after five minutes', false, { lastedMs: 5 * MINUTE }],
  ['once they are read', false, { answers: answers('unschedulablePods', [['', justRead([])]]) }],
  ['without a drain', false, { nodes: [aNode('a')] }],
])('the unschedulable pods are awaited %s: %s', (_name, isAwaited, setup) => {
  const { result } = inReconcile({ nodes: [drained], ...setup }, (_, reconcile) =>
    isReadingStrandedPods(reconcile),
  )
  expect(result).toBe(isAwaited)
})
