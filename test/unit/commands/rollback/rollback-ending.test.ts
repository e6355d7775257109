/** When `drover rollback` stops watching Plans that cannot complete. */
import { expect, test } from '@jest/globals'
import { nodesBeyondRollback } from '../../../../src/operate/execution/rollback-ending.ts'
import type { Target } from '../../../../src/operate/planning/target.ts'
import { inventoryOf, planFor, proposalFor } from './kit.ts'

test.each<[string, string | undefined, Partial<Target>]>([
  ['is skipped', 'Incomplete', { skipped: [{ name: 'agent-1', why: 'reports another version' }] }],
  ['has been down since its upgrade', 'Stalled', { unverified: ['agent-1'] }],
  ['is down for another reason', undefined, {}],
])('if the last node %s, the outcome is %s', (_, outcome, facts) => {
  const { plan } = planFor('agent', {
    status: {
      nodeCounts: { selected: 2, done: 1, inFlight: 0, failed: 0, held: 1 },
      nodeStatuses: [{ name: 'agent-1', phase: 'Pending', reason: 'NodeNotReady' }],
    },
  })
  const target = { ...proposalFor(inventoryOf()).target, ...facts }

  expect(nodesBeyondRollback([plan], target)?.outcome).toBe(outcome)
})
