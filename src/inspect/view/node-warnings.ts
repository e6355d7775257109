/** What an operator should know about nodes that continue all the same. */
import { rollbackOfPlan } from '../../api/messages/rollback.ts'
import { upToFive } from '../../base/text.ts'
import { supervisionNoteText } from '../../rollout/public/decisions.ts'
import { isComplete, type NodeView, workOn } from '../../rollout/public/state.ts'
import type { ReadPlan } from './node-rows.ts'
import { capitalize } from './notices.ts'
import type { Notice } from './view.ts'

export const nodeWarnings = (plans: readonly ReadPlan[], nodes: readonly NodeView[]): Notice[] =>
  plans.flatMap((view) =>
    [...incompleteDrains(view, nodes), ...payloadWarnings(view)].map(
      (text): Notice => ({ topic: 'Warning', plans: [view.name], text: capitalize(text) }),
    ),
  )

function incompleteDrains({ key }: ReadPlan, nodes: readonly NodeView[]): string[] {
  const undrained = nodes.filter((node) => {
    const work = workOn(node, key)
    return work?.drainEnded !== undefined || work?.warnings?.['DrainIncomplete'] !== undefined
  })
  if (undrained.length === 0) return []
  const names = upToFive(undrained.map(({ name }) => name))
  return [`some pods keep running on ${names}: the drain could not move them in time`]
}

function payloadWarnings(view: ReadPlan): string[] {
  const { plan, state } = view
  const stored = state.is === 'Ok' ? state.value?.supervision : undefined
  // The notice about a missing rollback already quotes all notes.
  if (stored?.hash !== plan.status.latestHash || rollbackOfPlan(plan)?.automatic === false)
    return []
  // Changed files matter until the service has started with them.
  return stored.notes
    .filter(({ reason }) => reason !== 'ConfigurationChanged' || !isComplete(view))
    .map(supervisionNoteText)
}
