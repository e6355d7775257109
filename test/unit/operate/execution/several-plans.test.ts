import { expect, test } from '@jest/globals'
import { OPERATIONS } from '../../../../src/api/plan/operations.ts'
import { nextCommands } from '../../../../src/operate/execution/next-commands.ts'
import type { Notice } from '../../../../src/inspect/view/view.ts'

const stopOf = (plan: string, reason: string): Notice => ({
  plan,
  reason,
  text: 'The rollout has stopped',
  run: [['Continue anyway', `drover retry ${plan}`]],
})

test.each([
  ['RestoredState', 'drover retry server-plan agent-plan'],
  ['ClusterDegraded', 'drover retry agent-plan'],
])('beside %s on another Plan, the advice after a restore is: %s', (reason, expected) => {
  const cause = stopOf('agent-plan', 'RestoredState')
  const facts = {
    session: { command: 'drover' },
    operation: OPERATIONS.upgrade,
    ending: { outcome: 'Stalled' },
    plans: ['server-plan', 'agent-plan'],
    nodes: 'Unreadable',
    view: { say: [stopOf('server-plan', reason), cause], plans: [] },
  }

  expect(nextCommands(facts as never, cause)[0]).toEqual(['Continue anyway', expected])
})
