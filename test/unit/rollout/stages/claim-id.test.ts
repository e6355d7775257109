/**
 * What belongs to a claim is told by its ID, whatever the clocks say. Records of older releases
 * have no ID.
 */
import { expect, test } from '@jest/globals'
import type { NodeRecord } from '../../../../src/api/state/record.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { JobView, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { applyJobName } from '../../../../src/suc/names.ts'
import {
  actions,
  aFailure,
  aJob,
  aNode,
  aPlan,
  aReadyWorld,
  aRecord,
  aWork,
  hashOf,
  NOW,
} from '../../../support/rollout/build.ts'

const taken = { status: { applying: ['a'] } }
const view = aPlan('p', {}, taken)
const cordoned = { unschedulable: true, cordonOwner: 'drover' }
const [EARLIER, LATER] = ['2026-03-02T11:00:00Z', '2026-03-02T13:00:00Z']

test('each claim has its own ID, also within one second, and the cordon carries it', () => {
  const [first, second] = ['1', '2'].map((resourceVersion) => {
    const world = aReadyWorld([view], [aNode('a', { resourceVersion })], {
      confirmed: new Set([`uid-p/${hashOf(view)}/uid-a`]),
    })
    return actions(decide(world), 'patchNode')[0]?.record
  })
  expect(first?.work?.claim).toMatch(/^[0-9a-f]{16}$/)
  expect(first?.cordon?.claim).toBe(first?.work?.claim)
  expect(second?.work?.claim).not.toBe(first?.work?.claim)
})

const claimed = (
  claim: string | undefined,
  more: Partial<NodeRecord> = {},
  node: Partial<NodeView> = {},
) =>
  aNode('a', {
    ...cordoned,
    ...node,
    record: aRecord('a', {
      work: aWork(view, { claim }),
      cordon: { at: LATER, plan: view.key },
      ...more,
    }),
  })

test('the upgrade Job and the prepare Job carry the ID', () => {
  for (const plan of [view, aPlan('p', { prepare: { image: 'x' } }, taken)]) {
    const [made] = actions(decide(aReadyWorld([plan], [claimed('one')])), 'createJob')
    expect(made?.job.metadata?.annotations?.['drover.io/claim']).toBe('one')
  }
})

test('a running Job is kept if it is of the claim, and deleted if it is of an earlier one', () => {
  const deletes = (claim: string | undefined, job: Partial<JobView>) => {
    const jobs = [
      aJob(applyJobName('p', 'a', hashOf(view)), 'a', {
        attempt: 'uid-p/1/',
        parallelism: 1,
        active: 0,
        ...job,
      }),
    ]
    return (
      actions(decide(aReadyWorld([view], [claimed(claim)], { jobs })), 'deleteJob').length === 1
    )
  }
  const [before, after] = [NOW.wall - 3_600_000, NOW.wall + 3_600_000]
  expect([
    deletes('one', { claim: 'one', createdAt: before }),
    deletes('one', { claim: 'other', createdAt: after }),
  ]).toEqual([false, true])
  expect([
    deletes(undefined, { createdAt: after }),
    deletes(undefined, { createdAt: before }),
  ]).toEqual([false, true])
})

test("a released node loses the claim's cordon, and keeps that of an earlier failure", () => {
  const uncordons = (claim: string | undefined, cordon: { at: string; claim?: string }) => {
    const record = {
      past: { [view.key]: aFailure(view, { hash: 'older' }) },
      cordon: { ...cordon, plan: view.key },
    }
    return (
      actions(
        decide(aReadyWorld([view], [claimed(claim, record, { hold: 'true' })])),
        'patchNode',
      )[0]?.unschedulable === false
    )
  }
  expect([
    uncordons('one', { at: EARLIER, claim: 'one' }),
    uncordons('one', { at: LATER, claim: 'other' }),
  ]).toEqual([true, false])
  expect([uncordons(undefined, { at: LATER }), uncordons(undefined, { at: EARLIER })]).toEqual([
    true,
    false,
  ])
})
