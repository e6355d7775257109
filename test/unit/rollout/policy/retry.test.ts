/**
 * The Job of an earlier attempt has the same name and may still exist. Its result must not count
 * for this attempt.
 */
import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import { applyJobName } from '../../../../src/suc/names.ts'
import type { JobView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  holdsOn,
  type KnownPlan,
  withPlanState,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const ACK = 'example.com/ready'
const hooks = { before: [{ name: 'cmdb', ackAnnotation: ACK }] }
const status = { applying: ['a'] }

function again(view: KnownPlan, job: Partial<JobView>) {
  const record = aRecord('a', { work: aWork(view, { attempt: 2 }) })
  const left = aJob('apply', 'a', { name: applyJobName('p', 'a', hashOf(view)), ...job })
  return { record, left }
}

test.each([
  ['of the earlier attempt', 'uid-p/1/', ['HookPending']],
  ['of this attempt', 'uid-p/2/', []],
])(
  'a Job of an earlier attempt does not skip the hooks before the cordon, but one of this attempt does: a Job %s',
  (_, attempt, holds) => {
    const view = withPlanState(aPlan('p', {}, { status }))
    const { record, left } = again(view, { attempt, parallelism: 0 })
    const decision = decide(
      aWorld({
        plans: [view],
        policies: [aPolicy({ hooks })],
        nodes: [aNode('a', { record })],
        jobs: [left],
      }),
    )
    expect(holdsOn(decision, PLAN, 'a')).toEqual(holds)
    expect(actions(decision, 'patchNode').some(({ unschedulable }) => unschedulable === true)).toBe(
      holds.length === 0,
    )
  },
)

test('prepare runs before the cordon although there is a Job of the earlier attempt', () => {
  const view = aPlan(
    'p',
    { prepare: { image: 'rancher/rke2-upgrade', args: ['check'] } as never },
    { status },
  )
  const { record, left } = again(view, { attempt: 'uid-p/1/', suspend: true })
  const decision = decide(aWorld({ plans: [view], nodes: [aNode('a', { record })], jobs: [left] }))
  expect(actions(decision, 'patchNode')).toEqual([])
  expect(actions(decision, 'createJob').map(({ job }) => job.metadata?.name)).toEqual([
    expect.stringMatching(/^prepare-p-on-a-/),
  ])
})
