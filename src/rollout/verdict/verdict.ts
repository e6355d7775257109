/**
 * How the rollout of some Plans is going, or has gone. Nothing else decides that: each command, the
 * record and the notifications map the verdict to their own words with a table.
 */
import { usualOperationOf } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { defaultEndedBy, hasCause, isRoutine } from '../../api/reasons/reasons.ts'
import { ascending } from '../../base/order.ts'
import { hasCompleteCondition } from '../reconcile/rollout.ts'
import {
  type VerdictCause,
  haltOf,
  isAwaited,
  isIntended,
  reportedCauses,
  waitsOnPurpose,
} from './causes.ts'
import { type Damage, damageOf } from './damage.ts'
import { observationMs } from './observation.ts'

/** The first state that applies to one of the Plans is that of all. */
const STATES = [
  /** A node has failed, and will not be retried automatically. */
  'Failed',
  'Unreadable',
  'Aborted',
  /** Something else needs manual action, or has waited too long. */
  'Stalled',
  /** A node was lost during its upgrade, which is retried when it returns. */
  'NodeLost',
  /** Only nodes on hold are left. */
  'Held',
  /** The controller has not seen the current spec, which may be the remedy for earlier trouble. */
  'Unreported',
  'Paused',
  'NamespaceHeld',
  'AwaitingApproval',
  /** Nodes are in progress. */
  'Running',
  /** For time, or for the cluster. */
  'Waiting',
  /** Nothing unusual keeps the next node from starting. */
  'Starting',
  /** All nodes are done, but there is damage. */
  'Degraded',
  'Complete',
  /** The controller has closed an aborted restart. Beside other Plans, it is only history. */
  'Abandoned',
] as const

export type VerdictState = (typeof STATES)[number]

type PlanCause = VerdictCause & { readonly plan: string }

export interface Verdict {
  readonly is: VerdictState
  readonly why: PlanCause | undefined
  /** No node is in progress, and none will start. Trouble can also affect only some nodes. */
  readonly isHalted: boolean
  /** Possible in every state, because by default a rollout continues despite it. */
  readonly damage: readonly Damage[]
  /** A Plan has `workloads: Protect`. */
  readonly isProtected: boolean
  /** How long after the last node the verdict is final, as things are. */
  readonly finalAfterMs: number
}

type Finding = Pick<Verdict, 'is' | 'why'>

/**
 * @param all undefined stands for a Plan that cannot be parsed
 * @param causesOf for a reader that knows more than the status, such as a pause that has just ended
 */
export function verdictOfPlans(
  all: readonly (Plan | undefined)[],
  causesOf: (plan: Plan) => readonly VerdictCause[] = reportedCauses,
): Verdict {
  const plans = all.filter((plan) => plan !== undefined)
  const damage = damageOf(plans)
  const findings = all.flatMap((plan) =>
    plan === undefined ? found('Unreadable') : findingsOn(plan, causesOf),
  )
  if (damage.length > 0) findings.push(found('Degraded'))
  const [first = found('Complete')] = findings.toSorted(ascending(({ is }) => STATES.indexOf(is)))
  return {
    ...first,
    isHalted: first.is === 'Abandoned' || areHalted(plans),
    damage,
    isProtected: plans.some(({ status }) => status.workloads === 'Protect'),
    finalAfterMs: observationMs(plans),
  }
}

const found = (is: VerdictState, why?: PlanCause): Finding => ({ is, why })

function findingsOn(plan: Plan, causesOf: (plan: Plan) => readonly VerdictCause[]): Finding[] {
  const { name, generation } = plan.metadata
  const { conditions, nodeCounts, observedGeneration = generation } = plan.status
  if (observedGeneration !== generation) return [found('Unreported')]
  const { reason, message } = conditions.find(({ type }) => type === 'Complete') ?? {}
  if (reason === 'Aborted' && endsWithAbort(plan))
    return [found('Abandoned', { reason, message, plan: name })]
  if (hasCompleteCondition(conditions)) return [found('Complete')]
  const causes = causesOf(plan)
  if (conditions.length + causes.length === 0) return [found('Unreported')]
  return [
    ...causes.map((cause) => found(stateFor(cause, plan), { ...cause, plan: name })),
    found((nodeCounts?.inFlight ?? 0) > 0 ? 'Running' : 'Starting'),
  ]
}

/** No node is left behind on other software, so the abort leaves nothing to finish or to undo. */
export const endsWithAbort = (plan: Plan): boolean => !usualOperationOf(plan).changesSoftware

function stateFor(
  { reason, endedBy = defaultEndedBy(reason) }: VerdictCause,
  plan: Plan,
): VerdictState {
  switch (reason) {
    case 'MaxFailuresExceeded':
      return 'Failed'
    case 'PreviousFailure':
      return endedBy === 'person' ? 'Failed' : 'NodeLost'
    // The reason of the condition Stalled. The node's own blocker says if the failure is final.
    case 'NodeFailed':
      return 'NodeLost'
    case 'Aborted':
    case 'NamespaceHeld':
    case 'AwaitingApproval':
      return reason
  }
  if (isAwaited(reason)) return 'Paused'
  if (isIntended(reason)) return haltOf(plan)?.reason === reason ? 'Held' : 'Waiting'
  if (endedBy === 'person') return 'Stalled'
  return isRoutine(reason) ? 'Starting' : 'Waiting'
}

function isStuck(plan: Plan): boolean {
  const halt = haltOf(plan)
  return (
    halt !== undefined && !isAwaited(halt.reason) && !hasCompleteCondition(plan.status.conditions)
  )
}

export const isWorking = (plan: Plan): boolean =>
  !isStuck(plan) && (plan.status.nodeCounts?.inFlight ?? 0) > 0

function areHalted(plans: readonly Plan[]): boolean {
  // Agents report a stall after hours behind the servers, even if those wait on purpose.
  const isExcused = (plan: Plan): boolean =>
    hasCause(haltOf(plan)?.reason, 'EarlierPlan') && plans.some(waitsOnPurpose)
  return !plans.some(isWorking) && plans.some((plan) => isStuck(plan) && !isExcused(plan))
}

export const areNodesDone = ({ is }: Verdict): boolean => is === 'Complete' || is === 'Degraded'

/** The Plans that keep the verdict from being `Complete` or `Degraded`. */
export function unfinishedPlans<T extends { readonly plan: Plan | undefined }>(
  views: readonly T[],
): T[] {
  return views.filter(({ plan }) => {
    const verdict = verdictOfPlans([plan])
    return verdict.is === 'Abandoned' ? views.length === 1 : !areNodesDone(verdict)
  })
}
