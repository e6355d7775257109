import { expect, test } from '@jest/globals'
import { delayAfterReconcile } from '../../../src/controller/reconcile-delay.ts'

test.each([
  ['a short pass is followed by a short wait', 0, 20],
  ['a slower one by a longer wait', 5, 150],
  ['nothing waits long, however large the cluster', 1000, 200],
])('%s', (_what, passMs, waits) => {
  expect(delayAfterReconcile(passMs, 11, 'Calm')).toBe(waits)
})

test.each([
  [10, 20],
  [50, 50],
])('in a small cluster, a reconcile of %d ms is followed by a wait of %d ms', (ms, waits) => {
  expect(delayAfterReconcile(ms, 10, 'Calm')).toBe(waits)
})

test('the wait is shorter while a node waits for a step', () => {
  expect(delayAfterReconcile(20, 11, 'Urgent')).toBe(100)
})
