/** Finds the recorded rollout that a Plan's status is about, and the times that belong to it. */
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeUpgrade } from '../../api/plan/status.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import {
  type ClusterRollout,
  clusterRolloutsOf,
  type NodeView,
  type PlanView,
  unfinishedPlans,
} from '../../rollout/public/state.ts'
import type { RolloutSummary } from './view.ts'

/** Oldest first. */
export type Rollouts = readonly ClusterRollout[]

/** The status may report the end of a rollout this much later than the record. */
const STATUS_LAG_MS = 60_000

const readablePlans = (views: readonly PlanView[]): Plan[] =>
  views.flatMap(({ plan }) => plan ?? [])

export const recordedRollouts = (
  views: readonly PlanView[],
  nodes: readonly NodeView[],
): Rollouts => clusterRolloutsOf(readablePlans(views), nodes)

export const recordOfPlan = ({ parts }: ClusterRollout, name: string) =>
  parts.findLast(({ plan }) => plan.metadata.name === name)?.record

export const involvesAny = (rollout: ClusterRollout, views: readonly PlanView[]): boolean =>
  views.some(({ name }) => recordOfPlan(rollout, name) !== undefined)

const hasTarget = ({ status }: Plan, { target }: ClusterRollout): boolean =>
  toReleaseForm(status.latestVersion) === toReleaseForm(target)

/** A Plan whose nodes already run the release has no record of that rollout, but belongs to it. */
function latestRolloutOf(plan: Plan, all: Rollouts): ClusterRollout | undefined {
  const own = all.findLast((rollout) => recordOfPlan(rollout, plan.metadata.name) !== undefined)
  if (own?.kubernetes === false) return own
  if (own?.outcome === 'InProgress' && hasTarget(plan, own)) return own
  return all.findLast(
    (rollout) => rollout === own || (rollout.kubernetes && hasTarget(plan, rollout)),
  )
}

/** Undefined while the rollout of the Plan's version has not begun. */
export function currentRolloutOf(plan: Plan, all: Rollouts): ClusterRollout | undefined {
  const rollout = latestRolloutOf(plan, all)
  if (rollout === undefined || !hasTarget(plan, rollout)) return undefined
  const record = recordOfPlan(rollout, plan.metadata.name)
  const runsAgain = record?.outcome === 'Complete' && record.hash !== plan.status.latestHash
  return record?.closed === true || runsAgain ? undefined : rollout
}

export function currentRolloutsOf(views: readonly PlanView[], all: Rollouts): Rollouts {
  const current = new Set(readablePlans(views).map((plan) => currentRolloutOf(plan, all)))
  return all.filter((rollout) => current.has(rollout))
}

/** The newest rollout of the unfinished Plans, or of all Plans if they are complete. */
export function mainRolloutOf(
  views: readonly PlanView[],
  all: Rollouts,
  now: number,
): ClusterRollout | undefined {
  const open = unfinishedPlans(views)
  if (open.length === 0) return currentRolloutsOf(views, all).at(-1)
  // A node that joins after a rollback is not being rolled back.
  const isOver = ({ outcome, endedAt = '' }: ClusterRollout): boolean =>
    outcome === 'Complete' && now - Date.parse(endedAt) > STATUS_LAG_MS
  return currentRolloutsOf(open, all).findLast((rollout) => !isOver(rollout))
}

/** A rollback reuses a version, so `status.history` may list an earlier rollout to the same one. */
export function currentUpgradesOf(plan: Plan, all: Rollouts): NodeUpgrade[] {
  const { history = [], latestVersion } = plan.status
  const began = latestRolloutOf(plan, all)?.startedAt ?? ''
  return history.filter(
    ({ version, doneAt }) => version === latestVersion && (doneAt === undefined || doneAt >= began),
  )
}

/** The rollout, after the steps through minor versions that have led to it. */
export function withEarlierSteps(rollout: ClusterRollout, all: Rollouts): Rollouts {
  const { request } = rollout
  if (request === undefined) return [rollout]
  return all
    .slice(0, all.indexOf(rollout) + 1)
    .filter((step) => step.request?.id === request.id && step.request.target === request.target)
}

export const isReconstructed = ({ parts }: ClusterRollout): boolean =>
  parts.some(({ record }) => record.reconstructed === true)

/** Whether a node that was claimed at this time joined after the rollout was complete. */
export const isAfterCompletion = (
  claimedAt: string,
  rollout: ClusterRollout | undefined,
): boolean =>
  rollout?.outcome === 'Complete' && rollout.endedAt !== undefined && claimedAt > rollout.endedAt

export function summarizeRollout(rollout: ClusterRollout): RolloutSummary {
  const { id, kind, from, target, outcome, startedAt, endedAt, requestedBy, parts } = rollout
  return {
    id,
    kind,
    from,
    target,
    outcome,
    startedAt,
    endedAt,
    requestedBy,
    plans: [...new Set(parts.map(({ plan }) => plan.metadata.name))],
    failed: parts.reduce((sum, { record }) => sum + record.failed, 0),
    moreFailed: parts.some(({ record }) => record.moreFailed === true) || undefined,
    reconstructed: isReconstructed(rollout) || undefined,
  }
}
