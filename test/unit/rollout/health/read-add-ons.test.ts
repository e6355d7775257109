import { expect, test } from '@jest/globals'
import { readAddOns } from '../../../../src/rollout/health/read-add-ons.ts'
import { answers } from '../../../support/rollout/build.ts'
import { inReconcile, justRead } from '../one-reconcile.ts'

test.each([
  ['Starting', 0],
  ['Active', 30_000],
])('in phase %s, a report without pods is read again after %i ms', (phase, maxAgeMs) => {
  const report = justRead({ faults: [], crashLoops: 'NotRead' } as const)
  const { decision } = inReconcile({ answers: answers('addOns', [['', report]]) }, (_, reconcile) =>
    readAddOns(30_000, { phase }, reconcile),
  )
  expect(decision.questions).toMatchObject([{ kind: 'addOns', maxAgeMs }])
})
