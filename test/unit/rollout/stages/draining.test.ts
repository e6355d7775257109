import { describe, expect, test } from '@jest/globals'
import { drainTimeoutOf } from '../../../../src/rollout/guards/failures.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { claimOf } from '../../../../src/rollout/reconcile/node.ts'
import { reconsiderSkippedDrain, requireDrained } from '../../../../src/rollout/stages/draining.ts'
import {
  aBlocked,
  aNode,
  answers,
  aPlan,
  aPod,
  aRecord,
  aWork,
  NOW,
} from '../../../support/rollout/build.ts'
import { claimed, inReconcile, justRead, runStage, type Setup } from '../one-reconcile.ts'
import { podReads } from '../workloads/build.ts'

const plan = aPlan('p', { drain: {} })
const nodes = [aNode('a', claimed('a'))]
const reads = podReads('a', [aPod('web', 'a')])
const refusal = { at: NOW.mono, sent: false, message: 'no' }
const refused = {
  plan,
  nodes,
  answers: reads,
  observed: { evictions: new Map([['uid-web', refusal]]) },
}

describe('a skipped drain', () => {
  const skipped = { plan, nodes: [aNode('a', claimed('a', { drainSkipped: true }))] }

  test('is announced once', () => {
    expect(runStage(requireDrained, skipped)).toMatchObject({
      report: undefined,
      events: ['DrainSkipped'],
    })
    expect(runStage(requireDrained, { ...skipped, lastedMs: 1 }).events).toEqual([])
  })

  test('stays skipped while the Plan only restarts the service', () => {
    expect(runStage(reconsiderSkippedDrain, skipped).work.drainSkipped).toBe(true)
  })

  test.each<[string, Setup]>([
    [
      'announces a reboot',
      { plan: aPlan('p', { drain: {} }, { annotations: { 'drover.io/reboots': 'true' } }) },
    ],
    ['must reboot', { policy: { verify: { reboot: 'Required' } } }],
    [
      'runs a script',
      { plan: aPlan('p', { drain: {}, upgrade: { image: 'script' }, version: 'v2' }) },
    ],
  ])('takes place after all if the Plan %s', (_what, edit) => {
    expect(
      runStage(reconsiderSkippedDrain, { ...skipped, ...edit }).work.drainSkipped,
    ).toBeUndefined()
  })
})

test('a refused eviction is tried again in five seconds', () => {
  const { does, decision } = runStage(requireDrained, refused)
  expect(does).toEqual([])
  expect(decision.wakeAt).toBe(NOW.mono + 5000)
})

test('a drain that proceeds after its timeout warns once', () => {
  const setup = { ...refused, policy: { drain: { timeout: '1m', onTimeout: 'Proceed' } } }
  const begun = `draining ${claimOf(aNode('a'), aWork(plan))}`
  const timers = new Map([[begun, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }]])
  expect(runStage(requireDrained, { ...setup, timers })).toMatchObject({
    report: undefined,
    events: ['DrainIncomplete'],
  })
  expect(runStage(requireDrained, { ...setup, lastedMs: 60_000 })).toMatchObject({
    report: undefined,
    events: [],
  })
})

test.each([
  [60_000, ['evict']],
  [60_001, []],
])('with budgets that were read %i ms before the pods, a drain does %j', (ageMs, does) => {
  const lagging = new Map([...reads, ...answers('budgets', [['all', justRead([], ageMs)]])])
  expect(runStage(requireDrained, { plan, nodes, answers: lagging }).does).toEqual(does)
})

test('the timeout of an earlier drain counts only until the node is claimed again', () => {
  const blocked = { [plan.key]: aBlocked(plan) }
  const timeoutOn = (node: NodeView) =>
    inReconcile({ plan, nodes: [node] }, (rollout) => drainTimeoutOf(rollout, node)).result
  expect(timeoutOn(aNode('a', { record: aRecord('a', { blocked }) }))).toEqual(aBlocked(plan))
  expect(timeoutOn(aNode('a', claimed('a', {}, { blocked })))).toBeUndefined()
})
