/** When a failed node counts as upgraded after all. */
import { expect, test } from '@jest/globals'
import type { FailureReason } from '../../../../src/api/reasons/reasons.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { handleFailedNode } from '../../../../src/rollout/stages/failed.ts'
import { aFailure, aNode, aPlan, aRecord, aWorld, NOW } from '../../../support/rollout/build.ts'

const plan = aPlan('p', { upgrade: { image: 'script' }, version: 'v2' })

test.each<[FailureReason, string, string]>([
  ['NodeLost', 'boot-2', 'keep'],
  ['NodeLost', 'boot-1', 'failed'],
  ['NodeLost', '', 'failed'],
  ['JobFailed', 'boot-2', 'failed'],
])(
  'a healthy node that had to reboot, after %s and with boot ID "%s": %s',
  (reason, bootID, slot) => {
    const past = aFailure(plan, { reason, kubernetes: false, jobSucceeded: true, bootID: 'boot-1' })
    const node = aNode('a', { bootID, record: aRecord('a', { past: { [plan.key]: past } }) })
    const heartbeats = new Map([['a', { after: NOW.mono }]])
    const visit = (timerKeys: Iterable<string>) => {
      const timers = new Map(
        [...timerKeys].map((key) => [key, { wall: NOW.wall - NOW.mono, mono: 0 }]),
      )
      const reconcile = createReconcile(
        aWorld({ plans: [plan], nodes: [node], timers, observed: { heartbeats } }),
      )
      readPlans(reconcile)
      const result = handleFailedNode(reconcile.rollouts.get(plan.key)!, node, past, reconcile)
      return { ...result, timers: reconcile.decision().timers }
    }
    expect(visit(visit([]).timers).slot).toBe(slot)
  },
)
