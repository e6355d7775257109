import { planChanges } from '../../../src/operate/actions/apply-changes.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { settingsFor } from '../controller/harness.ts'
import type { Story } from '../controller/story-kit.ts'
import { type ActionName, ACTIONS } from './actions.ts'

/** Returns what the action would do to the Plan now. */
export async function planAction(s: Story, action: ActionName, plan: string, wave?: string) {
  const client = createClient(s.sandbox.process('cli', 'admin'))
  const input = { command: 'drover', now: s.sandbox.clock.wall(), wave }
  const planned = planChanges(client, settingsFor(), ACTIONS[action], { names: [plan] }, input)
  return (await s.sandbox.finish(planned))[0]!
}
