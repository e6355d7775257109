import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import { aNode, aPlan, aWorld } from '../../../support/rollout/build.ts'

test('of 60 nodes that wait for their image, 50 are reported by name', () => {
  const plan = aPlan('p', { concurrency: 60 })
  const nodes = Array.from({ length: 60 }, (_, index) => aNode(`n${index}`))

  const reported = decide(aWorld({ plans: [plan], nodes })).reports.get(plan.key)?.nodes

  expect(reported?.size).toBe(50)
})
