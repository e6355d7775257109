/**
 * `drover start` sets the annotation drover.io/start to a version. That version skips its waits,
 * once: when its rollout is over, the persisted state records the request as served.
 */
import type { PlanState } from '../../api/memory.ts'
import { ANNOTATION_START } from '../../api/names.ts'
import type { Plan } from '../../api/plan.ts'
import { isSameVersion, parseStartRequest, type StartRequest } from '../../api/release.ts'
import { hasCompleteCondition } from '../reconcile/rollout.ts'

/** Longer than any version. */
const MAX_LENGTH = 128

const valueOf = ({ metadata }: Plan): string | undefined =>
  metadata.annotations[ANNOTATION_START]?.trim().slice(0, MAX_LENGTH)

export function openRequest(plan: Plan, state: PlanState): StartRequest | undefined {
  const value = valueOf(plan)
  return value === undefined || value === state.served ? undefined : parseStartRequest(value)
}

/** Returns the state with the request marked as served, or undefined when nothing changes. */
export function withRequestServed(plan: Plan, state: PlanState): PlanState | undefined {
  const request = openRequest(plan, state)
  if (request === undefined) return undefined
  const { conditions, latestVersion } = plan.status
  const isOver =
    (hasCompleteCondition(conditions) && isSameVersion(latestVersion, request.version)) ||
    state.channel?.seen?.some(
      (one) => one.withdrawnAt !== undefined && isSameVersion(one.version, request.version),
    ) === true
  return isOver ? { ...state, served: valueOf(plan) } : undefined
}
