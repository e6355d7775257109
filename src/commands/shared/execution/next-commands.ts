/** The commands at the end of the last screen: those of its cause, then those of its outcome. */
import { abortRestartAdvice, undoAdvice } from '../../../api/reasons/advice.ts'
import { shellCommand } from '../../../base/shell.ts'
import type { LabeledRow } from '../../../cli/terminal/rows.ts'
import { chartLogCommands } from '../view/blocker-facts.ts'
import { listReplicasCommand } from '../view/leader.ts'
import type { NodesInState } from '../view/node-states.ts'
import type { Notice } from '../view/view.ts'
import type { EndingFacts } from './ending-facts.ts'

export function nextCommands(facts: EndingFacts, cause: Notice | undefined): LabeledRow[] {
  const [, undo] = undoAdvice(facts.session.command)
  const all = [...(cause?.run ?? []), ...commandsOfOutcome(facts)]
  return all
    .filter(([, command], index) => all.findIndex(([, other]) => other === command) === index)
    .map((row) => (row[1] === undo ? [effectOfRollback(facts) ?? row[0], undo] : row))
}

/** Reports, and a way back that nothing calls for, are for the screen only. */
export function furtherCommands(facts: EndingFacts, next: readonly LabeledRow[]): LabeledRow[] {
  const { session, ending, view, change, operation } = facts
  const { command } = session
  if (ending.leftOut !== undefined)
    return [['See why', shellCommand(command, ['explain', 'node', ending.leftOut])]]
  if (ending.outcome !== 'Upgraded')
    return next.length === 0 ? [['Details', `${command} status`]] : []
  const flags = view?.rollout === undefined ? {} : { '--rollout': view.rollout }
  const report: LabeledRow = ['Details', shellCommand(command, ['report'], flags)]
  const isReversible = change?.from !== undefined && !change.isOneWay && !operation.repairs
  const [, undo] = undoAdvice(command)
  return isReversible && next.length === 0 ? [report, ['Undo', undo]] : [report]
}

/** Before the first node has begun, `drover rollback` has no record to take the version from. */
function cancellation({ session: { command }, change, view }: EndingFacts): LabeledRow {
  const hasBegun = view?.rollout !== undefined || (view?.path?.step ?? 1) > 1
  if (hasBegun || change?.from === undefined) return undoAdvice(command)
  return ['Cancel it', shellCommand(command, ['rollback'], { '--to': change.from.text })]
}

/** Undefined if it simply undoes the upgrade. */
function effectOfRollback({ nodes, change }: EndingFacts): string | undefined {
  if (nodes === 'Unreadable' || !isUntouched(nodes, change))
    return change?.isOneWay === true ? 'Go back (may need a restore)' : undefined
  const isCordoned = nodes.some(({ cordoned, attempt }) => cordoned && attempt !== 'None')
  return isCordoned ? 'Cancel and uncordon' : 'Cancel the upgrade'
}

const isUntouched = (nodes: readonly NodesInState[], change: EndingFacts['change']): boolean =>
  nodes.length > 0 &&
  nodes.every(({ version, ready }) => version === change?.from?.text && ready === 'True')

function commandsOfOutcome(facts: EndingFacts): readonly LabeledRow[] {
  const { session, ending, operation, plans, change, view } = facts
  const { command, kubectl, settings } = session
  const follow: LabeledRow = ['Follow it', `${command} status --watch`]
  const stop: LabeledRow = operation.changesSoftware
    ? ['Pause it', shellCommand(command, ['pause', ...plans])]
    : abortRestartAdvice(command)
  const undo = operation.changesSoftware && !operation.repairs ? [undoAdvice(command)] : []
  const offers = view?.say.flatMap(({ run = [] }) => run.map(([, offer]) => offer)) ?? []
  const offeredUndo = undo.filter(([, offer]) => offers.includes(offer))
  switch (ending.outcome) {
    case 'Started':
    case 'Interrupted':
    case 'TimedOut':
      return [follow, stop, ...offeredUndo]
    case 'Scheduled': {
      const start = shellCommand(command, ['start'], change && { '--version': change.to.text })
      return [follow, ['Start it now', start]]
    }
    case 'Failed':
      // The Plans may only be waiting behind a restart that has failed.
      return ending.notice?.failure?.operation === 'restart' ? [] : undo
    case 'Stalled':
      if (ending.waitsFor === 'Controller')
        return [['Check its pods', listReplicasCommand(kubectl, settings.namespace)], follow]
      if (ending.waitsFor === 'Image' && undo.length > 0) return [cancellation(facts), follow]
      return [...offeredUndo, follow]
    case 'Upgraded': {
      const { failsProtection, unhealthy = [] } = ending
      if (failsProtection !== true && unhealthy.length === 0) return []
      return [...undo, ...chartLogCommands(unhealthy, session)]
    }
    case 'Aborted':
    case 'Incomplete':
    case 'Superseded':
      return []
  }
}
