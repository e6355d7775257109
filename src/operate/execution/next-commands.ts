/** The commands at the end of the last screen: those of its cause, then those of its outcome. */
import { abortRestartAdvice, undoAdvice } from '../../api/reasons/advice.ts'
import { shellCommand } from '../../base/shell.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { chartLogCommands } from '../../inspect/view/blocker-facts.ts'
import { GO_BACK_LABEL, withStepCancellation } from '../../inspect/view/cancel-step.ts'
import { continuesAfterFailure } from '../../inspect/view/failure-summary.ts'
import { listReplicasCommand } from '../../inspect/view/leader.ts'
import { areAllAtRestOn } from '../../inspect/view/node-states.ts'
import { isStop } from '../../inspect/view/stops.ts'
import type { Notice } from '../../inspect/view/view.ts'
import { type EndingFacts, isRolloutPaused } from './ending-facts.ts'

export function nextCommands(facts: EndingFacts, cause: Notice | undefined): readonly LabeledRow[] {
  const { session, nodes, view } = facts
  const [, undo] = undoAdvice(session.command)
  const all = [...commandsOfCause(facts, cause), ...commandsOfOutcome(facts)]
  const distinct = all
    .filter(([, command], index) => all.findIndex(([, other]) => other === command) === index)
    .map((row): LabeledRow => (row[1] === undo ? [effectOfRollback(facts) ?? row[0], undo] : row))
  if (view === undefined || nodes === 'Unreadable') return distinct
  return withStepCancellation(distinct, nodes, view)
}

/** Each stopped Plan has its own notice, but the rollout needs all of them to continue. */
function commandsOfCause(
  { session, view }: EndingFacts,
  cause: Notice | undefined,
): readonly LabeledRow[] {
  const { run = [], plan = '', reason, failed } = cause ?? {}
  // Nodes of other Plans may have failed for other causes.
  if (failed === true) return run
  const commandFor = (...plans: string[]): string =>
    isStop(reason)
      ? shellCommand(session.command, ['resume', ...plans])
      : shellCommand(session.command, ['retry', ...plans])
  const stopped = (view?.say ?? [])
    .filter((notice) => (isStop(reason) ? isStop(notice.reason) : notice.reason === reason))
    .flatMap(({ plan: other = '', run: offers = [] }) =>
      offers.some(([, command]) => command === commandFor(other)) ? other : [],
    )
  return run.map(([label, command]) => [
    label,
    command === commandFor(plan) ? commandFor(...new Set([...stopped, plan])) : command,
  ])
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
  if (nodes === 'Unreadable' || !areAllAtRestOn(nodes, change?.from?.text))
    return change?.isOneWay === true ? GO_BACK_LABEL : undefined
  const isCordoned = nodes.some(({ cordoned, attempt }) => cordoned && attempt !== 'None')
  return isCordoned ? 'Cancel and uncordon' : 'Cancel the upgrade'
}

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
      return [
        follow,
        ...(isRolloutPaused(view) && operation.changesSoftware ? [] : [stop]),
        ...offeredUndo,
      ]
    case 'Scheduled': {
      const start = shellCommand(command, ['start'], change && { '--version': change.to.text })
      return [follow, ['Start it now', start]]
    }
    case 'Failed': {
      const { notice } = ending
      const continues = notice && view && continuesAfterFailure(notice, view)
      const control = continues === true ? [follow, stop] : []
      // The Plans may only be waiting behind a restart that has failed.
      return notice?.failure?.operation === 'restart' ? control : [...undo, ...control]
    }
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
