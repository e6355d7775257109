import { expect, test } from '@jest/globals'
import { exceeded } from '../../../bench/figure.ts'
import { manyPlans, worldOf } from '../../../bench/many-plans.ts'
import { growth } from '../../../bench/scale.ts'
import { decide } from '../../../src/rollout/decide.ts'
import { isComplete } from '../../../src/rollout/reconcile/rollout.ts'
import { NOW, planHolds } from '../../support/rollout/build.ts'

test.each([20, 200])(
  'of %d Plans, 60% are complete, 20% upgrade a node, and 20% wait for another Plan',
  (plans) => {
    const world = worldOf(manyPlans({ nodes: 100, plans }, NOW.wall), NOW.wall)
    const decision = decide(world)
    const upgrading = [...decision.reports.values()].filter(({ nodes }) =>
      [...nodes.values()].some(({ phase }) => phase === 'Upgrading'),
    )
    const waiting = world.plans.filter(({ key }) =>
      planHolds(decision, key).includes('WaitingForPlan'),
    )
    expect(
      [world.plans.filter(isComplete), upgrading, waiting].map(({ length }) => length / plans),
    ).toEqual([0.6, 0.2, 0.2])
  },
)

test('growth above 12 times exceeds the limit, along either axis', () => {
  const failures = (cpuMs: readonly number[]) =>
    growth('work', cpuMs)
      .filter(exceeded)
      .map(({ name }) => name)
  expect(failures([1, 12, 12, 144])).toEqual([])
  expect(failures([1, 13, 10, 100])).toEqual(['work, 10 times the nodes with 20 Plans'])
  expect(failures([1, 10, 12, 130])).toEqual(['work, 10 times the Plans with 1000 nodes'])
})
