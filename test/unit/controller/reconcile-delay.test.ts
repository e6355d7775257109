import { expect, test } from '@jest/globals'
import { delayAfterReconcile } from '../../../src/controller/reconcile-delay.ts'

test.each([
  ['a short pass is followed by a short wait', 0, 20],
  ['passes take a tenth of the time', 10, 90],
  ['nothing waits long, however large the cluster', 1000, 200],
])('%s', (_what, passMs, waits) => {
  expect(delayAfterReconcile(passMs, 11)).toBe(waits)
})

test.each([
  [10, 20],
  [50, 50],
])('in a small cluster, a reconcile of %d ms is followed by a wait of %d ms', (ms, waits) => {
  expect(delayAfterReconcile(ms, 10)).toBe(waits)
})
