/** What a Plan's status reports as keeping it from finishing. */
import type { Plan } from '../../api/plan/plan.ts'
import { traitsOf } from '../../api/reasons/reasons.ts'

export interface VerdictCause {
  readonly reason: string
  readonly message?: string | undefined
  readonly endedBy?: string | undefined
  readonly blockedBy?: string | undefined
}

/** Waits that an operator has asked for. */
export const isIntended = (reason: string | undefined): boolean =>
  traitsOf(reason)?.wait === 'Requested'

/** Waits that an operator is expected to end. A node may stay on hold for weeks. */
export const isAwaited = (reason: string | undefined): boolean =>
  isIntended(reason) && traitsOf(reason)?.scope !== 'Node'

export const waitsOnPurpose = ({ status: { leadingHold } }: Plan): boolean =>
  leadingHold?.endedBy === 'time' || isAwaited(leadingHold?.reason)

/** Why the whole Plan cannot continue. A wait that has lasted too long needs an operator too. */
export function haltOf({ status: { conditions, leadingHold } }: Plan): VerdictCause | undefined {
  const stalled = conditions.find(({ type }) => type === 'Stalled')
  // The condition is missing if it is turned off.
  if (stalled === undefined) return leadingHold?.endedBy === 'person' ? leadingHold : undefined
  if (stalled.status !== 'True') return undefined
  return { reason: stalled.reason ?? '', message: stalled.message, endedBy: 'person' }
}

export function reportedCauses(plan: Plan): readonly VerdictCause[] {
  const { leadingHold, nodeStatuses = [] } = plan.status
  const ofPlan = [haltOf(plan), leadingHold].filter((cause) => cause !== undefined)
  const ofNodes = nodeStatuses.flatMap(({ reason, message, endedBy, blockedBy }) =>
    reason === undefined ? [] : { reason, message, endedBy, blockedBy },
  )
  return [...ofPlan, ...ofNodes]
}
