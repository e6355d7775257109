/** Sums up a view in one word, for exit codes. docs/reference/cli.md lists the states that count. */
import { traitsOf } from '../../../api/reasons/reasons.ts'
import { mainRolloutNotice } from './headline.ts'
import type { Notice, PlanRow, View } from './view.ts'

/**
 * - `complete`: every Plan is complete, or there is none.
 * - `progressing`: nodes are being upgraded, or are about to be.
 * - `waiting`: for time, for the cluster, or for an operator's own pause, hold or approval.
 * - `failed`: the upgrade of a node has failed, and will not be retried automatically.
 * - `stalled`: anything else needs manual action, or has waited too long. Other nodes may still be
 *   in progress.
 */
export type Outcome = 'complete' | 'progressing' | 'waiting' | 'failed' | 'stalled'

/** Waits that an operator has asked for. */
export const isIntended = (reason: string): boolean => traitsOf(reason)?.wait === 'Requested'

export const isTrouble = (outcome: Outcome): boolean =>
  outcome === 'failed' || outcome === 'stalled'

/** This can be so whatever the outcome is, because by default the rollouts continue. */
export const isDegraded = ({ say }: View): boolean => say.some(({ topic }) => topic === 'Degraded')

interface OutcomeInput extends Pick<View, 'say' | 'skipped'> {
  readonly plans: readonly Pick<PlanRow, 'name' | 'complete' | 'outdated'>[]
}

export function outcomeOf({ say, plans, skipped = [] }: OutcomeInput): Outcome {
  if (say.some(({ situation }) => situation === 'Unreachable')) return 'waiting'
  // A Plan that cannot be parsed is not in `plans`.
  const unreadable = say.some(({ reason }) => reason === 'PlanUnreadable')
  if (!unreadable && plans.every(({ complete }) => complete === true)) return 'complete'
  // A change that the controller has not seen yet may be the remedy.
  const outdated = new Set(plans.flatMap(({ name, outdated }) => (outdated === true ? [name] : [])))
  const isCurrent = ({ plan = '' }: Pick<Notice, 'plan'>): boolean => !outdated.has(plan)
  const notices = say.filter(isCurrent)
  if (notices.some(isFailure)) return 'failed'
  if (notices.some(isStall) || skipped.filter(isCurrent).some(isStall)) return 'stalled'
  return mainRolloutNotice(say).endedBy === undefined ? 'progressing' : 'waiting'
}

const isFailure = ({ failed, endedBy, reason }: Notice): boolean =>
  (failed === true && endedBy === 'person') || reason === 'MaxFailuresExceeded'

const isStall = ({ stalled, endedBy, reason = '' }: Omit<Notice, 'text'>): boolean =>
  stalled === true || (endedBy === 'person' && !isIntended(reason))

export const hasTrouble = (view: View): boolean => isTrouble(outcomeOf(view)) || isDegraded(view)
