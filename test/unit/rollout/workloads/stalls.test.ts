import { expect, test } from '@jest/globals'
import { noteHeldPod, stalledWorkloads } from '../../../../src/rollout/workloads/stalls.ts'
import { inReconcile, PROTECT } from '../one-reconcile.ts'
import { WEB } from './build.ts'

test('only the first four held pods keep their message', () => {
  const { result } = inReconcile({ policy: PROTECT }, (rollout, reconcile) => {
    for (const name of ['a', 'b', 'c', 'd', 'e']) {
      const pod = { pod: name, node: 'a', wasDetached: true, isFailing: true, message: name }
      noteHeldPod(`${WEB}-${name}`, pod, rollout, reconcile)
    }
    return [...stalledWorkloads(rollout, reconcile).values()]
  })
  expect(result.map(({ held }) => held?.message)).toEqual(['a', 'b', 'c', 'd', ''])
})
