import { expect, test } from '@jest/globals'
import { isRetryDue } from '../../../../src/rollout/guards/failures.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { aFailed, aPlan, aPolicy, aWorld, NOW } from '../../../support/rollout/build.ts'

test.each([
  ['a second before its backoff ends', 1, 59, false],
  ['when its backoff ends', 1, 60, true],
  ['when no retries are left', 0, 60, false],
])('whether a retry is due %s', (_, retries, secondsAgo, isDue) => {
  const plan = aPlan('p')
  const node = aFailed(plan, 'f', { at: new Date(NOW.wall - secondsAgo * 1000).toISOString() })
  const policies = [aPolicy({ failure: { retries, backoff: { base: '1m' } } })]
  const reconcile = createReconcile(aWorld({ plans: [plan], policies, nodes: [node] }))
  readPlans(reconcile)

  expect(isRetryDue(node, plan.key, reconcile)).toBe(isDue)
})
