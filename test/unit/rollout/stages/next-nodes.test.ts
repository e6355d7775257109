import { expect, test } from '@jest/globals'
import { willBePreparedAhead } from '../../../../src/rollout/stages/ahead/next-nodes.ts'
import { aNode, OBJECT_CHECK } from '../../../support/rollout/build.ts'
import { claimed, inReconcile } from '../one-reconcile.ts'
import { SUPERVISE, WITH_SUPERVISION } from './preflight-jobs.ts'

test.each([
  [true, 'nothing', {}],
  [false, 'a gate', { gates: [{ name: 'g', at: ['NodeStart'], object: OBJECT_CHECK }] }],
])('%s: the next node is prepared ahead if %s has to come first', (isPrepared, _what, policy) => {
  const nodes = [aNode('next'), aNode('a', claimed('a', WITH_SUPERVISION))]
  const { result } = inReconcile(
    { nodes, policy: { ...SUPERVISE, ...policy } },
    (rollout, reconcile, node) => willBePreparedAhead(rollout, node, reconcile),
  )
  expect(result).toBe(isPrepared)
})
