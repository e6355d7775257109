/**
 * A request is what an operator or a channel has asked for: the Plan's final target. Its steps
 * change the Plan's hash, but not the request. Stops are stored with a hash, so a stopped Plan stays
 * at the release that has that hash.
 */
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { parseVersion, toTagForm, type Version } from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import { storedHistoryOf } from '../../api/state/history.ts'
import type { PlanState } from '../../api/state/memory.ts'
import { canFollow } from '../../api/state/upgrade-path.ts'
import { isSameWhenStored } from '../health/record.ts'
import type { Rules } from '../policy/rules.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type RequestedRelease, targetOf } from '../reconcile/rollout.ts'
import { findEtcdReset } from './etcd-reset.ts'
import { listedReleases } from './listed-steps.ts'
import { revisionFacts } from './revision-facts.ts'
import { isOvertaken } from './step-barrier.ts'
import type { Goal } from './stepping.ts'

interface Requester {
  readonly plan: Plan
  readonly rules: Rules
  readonly state: PlanState
  readonly hashFor: (version: string) => string
}

/** See `Rollout.releases`. */
export function releasesOfRequest(
  goal: Goal,
  requester: Requester,
  reconcile: Reconcile,
): readonly RequestedRelease[] {
  const target = parseVersion(targetOf(goal))
  if (target === undefined) return []
  const { plan, hashFor } = requester
  const listed = listedReleases(plan, target, reconcile)
  const steps = listed.length > 0 ? listed : unlistedSteps(target, requester)
  if (steps.length === 0 && goal.stepping === undefined) return []
  const before = steps.filter((step) => canFollow(step, target)).map(({ text }) => toTagForm(text))
  const versions = new Set([...before, goal.version, targetOf(goal)])
  return [...versions].map((version) => ({ version, hash: hashFor(version) }))
}

/** Those that a policy has chosen, or that were taken before the Plan lost its path. */
function unlistedSteps(target: Version, requester: Requester): Version[] {
  const versions = [...recordedSteps(target, requester), requester.state.step?.version ?? '']
  return versions.flatMap((version) => parseVersion(version) ?? [])
}

function recordedSteps(target: Version, { plan, rules }: Requester): string[] {
  const stored = storedHistoryOf(plan)
  const records = stored.ok ? stored.history.rollouts : []
  const last = records.at(-1)
  if (last?.request === undefined) return []
  const { request } = last
  // A channel that moves before the last step only changes where the steps end.
  const isExtended = rules.stepThroughMinors && !plan.spec.version && last.target !== request.target
  if (!isExtended && !isSameVersion(request.target, target.text)) return []
  return records.filter((record) => record.request?.id === request.id).map((step) => step.target)
}

/** The goal, unless an abort or a restore has stopped the Plan at another release of its request. */
export function heldByStop(
  goal: Goal,
  releases: readonly RequestedRelease[],
  { plan, state }: Requester,
  reconcile: Reconcile,
): Goal {
  const isStopped = ({ hash }: RequestedRelease): boolean =>
    isAborted(plan.metadata.annotations, hash) ||
    findEtcdReset({ plan, state, hash }, reconcile) !== undefined
  const version = releases
    .filter(isStopped)
    .find((release) => canStayAt(release, plan, reconcile))?.version
  if (version === undefined || version === goal.version) return goal
  const target = targetOf(goal)
  return {
    ...goal,
    version,
    chosen: undefined,
    stepping: version === target ? undefined : { target, waits: undefined },
    state: withStepKept(goal.state, state),
  }
}

/** An abort may arrive just after the Plan has left its step, but it calls no server back. */
function canStayAt({ version }: RequestedRelease, plan: Plan, reconcile: Reconcile): boolean {
  if (version === plan.status.latestVersion) return true
  const release = parseVersion(version)
  return release !== undefined && !isOvertaken(release, revisionFacts(reconcile).running)
}

/** Undefined if only the step would have changed. */
function withStepKept(changed: PlanState | undefined, stored: PlanState): PlanState | undefined {
  const kept = { ...(changed ?? stored), step: stored.step }
  return isSameWhenStored(kept, stored) ? undefined : kept
}
