/**
 * `drover start` sets the annotation drover.io/start to a version. That version skips its waits,
 * once: when its rollout is over, the Plan's state records the request as served.
 */
import { isDeepStrictEqual } from 'node:util'
import { ANNOTATION_START } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import {
  hasWithdrawn,
  isSameVersion,
  parseStartRequest,
  type StartRequest,
} from '../../api/policy/release.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasCompleteCondition } from '../reconcile/rollout.ts'
import { correctedStamp, isReached, stampNow } from '../reconcile/stamps.ts'

/** How long a request skips the windows. One that was stuck for days would be a surprise. */
export const URGENT_MS = 24 * 3_600_000

/** Longer than any version. */
const MAX_LENGTH = 128

const valueOf = ({ metadata }: Plan): string | undefined =>
  metadata.annotations[ANNOTATION_START]?.trim().slice(0, MAX_LENGTH)

export function openRequest(plan: Plan, { served, start }: PlanState): StartRequest | undefined {
  const value = valueOf(plan)
  if (value === undefined || value === served) return undefined
  const request = parseStartRequest(value)
  return start?.value === value && start.lapsed ? { ...request, inWindow: true } : request
}

/** Returns the state with the progress of the request, or undefined when nothing changes. */
export function withRequestTracked(
  plan: Plan,
  state: PlanState,
  reconcile: Reconcile,
): PlanState | undefined {
  const { start: before, ...rest } = state
  const value = valueOf(plan)
  const request = openRequest(plan, state)
  if (request !== undefined && isOver(request, plan, state)) return { ...rest, served: value }
  if (value === undefined || request === undefined || parseStartRequest(value).inWindow)
    return before === undefined ? undefined : rest
  const known = before?.value === value ? before : undefined
  if (known?.lapsed === true) return undefined
  const at = known === undefined ? stampNow(reconcile) : correctedStamp(known.at, reconcile)
  const start = { value, at, lapsed: isReached(at + URGENT_MS, reconcile) }
  return isDeepStrictEqual(start, before) ? undefined : { ...rest, start }
}

const isOver = ({ version }: StartRequest, { status }: Plan, { channel }: PlanState): boolean =>
  (hasCompleteCondition(status.conditions) && isSameVersion(status.latestVersion, version)) ||
  hasWithdrawn(channel, version)
