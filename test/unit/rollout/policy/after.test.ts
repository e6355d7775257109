/** Plans that wait for each other in a circle, which only an operator can resolve. */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aNode, aPlan, aPolicy, NOW, withPlanState } from '../../../support/rollout/build.ts'
import { ready } from '../reasons/run.ts'

const [p, two, three] = ['p', 'two', 'three'].map((name) =>
  withPlanState(aPlan(name), {}, name),
) as [
  ReturnType<typeof withPlanState>,
  ReturnType<typeof withPlanState>,
  ReturnType<typeof withPlanState>,
]

/** Pairs of a Plan and the one that must be complete first. */
const waiting = (before: Readonly<Record<string, string>>): ClusterState => ({
  ...ready(p, [aNode('a')], { plans: [two, three] })(NOW),
  policies: Object.entries(before).map(([name, other]) =>
    aPolicy({ planNames: [name], after: [other] }, name),
  ),
})
const endedBy = (world: ClusterState, key = p.key) => {
  const [first] = decide(world).reports.get(key)?.blockers ?? []
  return `${first?.reason} ${first?.endedBy}`
}

describe('after', () => {
  test('in a circle each Plan needs an operator and names the Plan that waits for it', () => {
    const circle = waiting({ p: 'two', two: 'three', three: 'p' })
    expect([p, two, three].map(({ key }) => endedBy(circle, key))).toEqual(
      Array(3).fill('WaitingForPlan person'),
    )
    expect(decide(circle).reports.get(p.key)?.blockers[0]?.message).toBe(
      'this Plan and Plan two wait for each other; remove one of the two dependencies from spec.after of the RolloutPolicy',
    )
  })

  test('a Plan outside the circle waits for the cluster, even if it waits for a Plan in the circle', () => {
    expect(endedBy(waiting({ p: 'two', two: 'three' }))).toBe('WaitingForPlan cluster')
    expect(endedBy(waiting({ p: 'two', two: 'three', three: 'two' }))).toBe(
      'WaitingForPlan cluster',
    )
  })

  test('the Plan in the arguments of prepare counts as well', () => {
    const prepares = aPlan('p', { prepare: { image: 'x', args: ['prepare', 'two'] } })
    const world = {
      ...ready(prepares, [aNode('a')], { plans: [two] })(NOW),
      policies: [aPolicy({ planNames: ['two'], after: ['p'] }, 'two')],
    }
    expect(endedBy(world)).toBe('WaitingForPlan person')
  })
})
