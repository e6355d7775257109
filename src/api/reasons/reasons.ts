/**
 * Reasons why a Plan or a node does not proceed. Each has one entry in table/, with the traits that
 * traits.ts explains. The list in docs/runbook.md is generated from them.
 */
import { bounded } from '../../base/plain-text.ts'
import { DRAIN_REASONS } from './table/drain.ts'
import { HEALTH_REASONS } from './table/health.ts'
import { NODE_REASONS } from './table/node.ts'
import { PLAN_REASONS } from './table/plan.ts'
import { RELEASE_REASONS } from './table/release.ts'
import { SCHEDULE_REASONS } from './table/schedule.ts'
import { UPGRADE_REASONS } from './table/upgrade.ts'
import type { EndedBy, Traits } from './traits.ts'

export type { EndedBy }

const TABLE = {
  ...PLAN_REASONS,
  ...RELEASE_REASONS,
  ...SCHEDULE_REASONS,
  ...NODE_REASONS,
  ...HEALTH_REASONS,
  ...DRAIN_REASONS,
  ...UPGRADE_REASONS,
}

export type BlockerReason = keyof typeof TABLE

const TRAITS: ReadonlyMap<string | undefined, Traits> = new Map(Object.entries(TABLE))

/** Undefined for other reasons, such as those that a later release has written into a status. */
export const traitsOf = (reason: string | undefined): Traits | undefined => TRAITS.get(reason)

/** All reasons, each with what resolves it by default. */
export const BLOCKER_REASONS = Object.fromEntries(
  Object.entries(TABLE).map(([reason, { endedBy }]) => [reason, endedBy]),
) as Readonly<Record<BlockerReason, EndedBy>>

export const defaultEndedBy = (reason: string): EndedBy | undefined => traitsOf(reason)?.endedBy

export const isRoutine = (reason: string): boolean => traitsOf(reason)?.wait === 'Routine'

export const refusesRelease = (reason: string): boolean => traitsOf(reason)?.release === 'Refused'

/** Returns true if the reason has one of these causes. */
export function hasCause(
  reason: string | undefined,
  ...causes: readonly Traits['cause'][]
): boolean {
  const traits = traitsOf(reason)
  return traits !== undefined && causes.includes(traits.cause)
}

export const obstructsDrain = (reason: string): boolean =>
  hasCause(reason, 'DrainPrecheck', 'Eviction') && !isRoutine(reason)

/**
 * Why an attempt failed; stored in the node record. `Unavailable` only means that the machine was
 * away for too long, so the upgrade itself may have worked.
 */
const FAILURES = {
  JobFailed: 'Fault',
  PrepareFailed: 'Fault',
  DrainTimeout: 'Fault',
  NodeLost: 'Unavailable',
  NodeNotReady: 'Unavailable',
  VersionMismatch: 'Fault',
  ControlPlaneAway: 'Unavailable',
  NotRebooted: 'Fault',
  GateFailed: 'Fault',
  JobDeleted: 'Fault',
  NetworkBroken: 'Fault',
} satisfies Record<string, 'Unavailable' | 'Fault'>

export type FailureReason = keyof typeof FAILURES

export const FAILURE_REASONS = Object.keys(FAILURES) as readonly FailureReason[]

export const isFailureReason = (reason: string): reason is FailureReason =>
  Object.hasOwn(FAILURES, reason)

export const wasOnlyUnavailable = (reason: string): boolean =>
  isFailureReason(reason) && FAILURES[reason] === 'Unavailable'

/** A reason for waiting, with the details that an operator needs. */
export interface Blocker {
  readonly reason: BlockerReason
  readonly message: string
  readonly endedBy: EndedBy
  /** When this controller first saw the blocker, in wall-clock milliseconds. */
  readonly since?: number
  /** When it is checked again, in wall-clock milliseconds, if that is known. */
  readonly retryAt?: number
  /** When the upgrade of the node fails if nothing changes, in wall-clock milliseconds. */
  readonly failsAt?: number
  /** The blocking object, as `kind/namespace/name`. */
  readonly blockedBy?: string
}

/** Blockers go into the Plan's status, and Kubernetes does not limit the name of a budget. */
const MAX_MESSAGE_LENGTH = 2_000
const MAX_OBJECT_LENGTH = 400

/** By default, `endedBy` comes from BLOCKER_REASONS. */
export function blocker(
  reason: BlockerReason,
  message: string,
  more: { retryAt?: number; blockedBy?: string; endedBy?: EndedBy } = {},
): Blocker {
  const text = message.length > MAX_MESSAGE_LENGTH ? bounded(message, MAX_MESSAGE_LENGTH) : message
  const whole = { reason, message: text, endedBy: BLOCKER_REASONS[reason], ...more }
  if ((more.blockedBy?.length ?? 0) <= MAX_OBJECT_LENGTH) return whole
  // A name that was cut would be that of another object.
  const { blockedBy: _tooLong, ...rest } = whole
  return rest
}
