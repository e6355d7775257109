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
import type { PlanState } from '../../api/state/plan-state.ts'
import { canFollow } from '../../api/state/upgrade-path.ts'
import { isSameWhenStored } from '../health/record.ts'
import type { Rules } from '../policy/rules.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type RequestedRelease, targetOf } from '../reconcile/rollout.ts'
import { findEtcdReset } from './etcd-reset.ts'
import { listedReleases } from './listed-steps.ts'
import { revisionFacts } from './revision-facts.ts'
import { isBelow, isOvertaken, isRetargeted } from './step-barrier.ts'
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
  const steps = listed.length > 0 ? listed : unlistedSteps(target, requester, reconcile)
  const hasSteps =
    steps.length > 0 || goal.stepping !== undefined || awaitsFirstStep(requester, reconcile)
  if (!hasSteps) return []
  // The stop may name the target from before the channel moved.
  const { latestVersion } = plan.status
  const reported = parseVersion(latestVersion)
  const wasTarget =
    reported !== undefined &&
    steps.every((step) => canFollow(step, reported)) &&
    canChannelMove(plan, latestVersion, reconcile)
  const before = (wasTarget ? [...steps, reported] : steps)
    .filter((step) => canFollow(step, target))
    .map(({ text }) => toTagForm(text))
  const versions = new Set([...before, goal.version, targetOf(goal)])
  return [...versions].map((version) => ({ version, hash: hashFor(version) }))
}

/** Until a server has this target, a channel's next release only changes where the steps end. */
export const canChannelMove = ({ spec }: Plan, target: string, { servers }: Reconcile): boolean =>
  !spec.version && servers.filter(isLabeledServer).every((server) => isBelow(server, target))

/** Under a policy, agents get their first step only when the servers have finished it. */
const awaitsFirstStep = ({ rules }: Requester, { cluster }: Reconcile): boolean =>
  rules.stepThroughMinors &&
  cluster.plans.some(
    (view) => view.plan && view.state.is === 'Ok' && view.state.value?.step !== undefined,
  )

/** Those that a policy has chosen, or that were taken before the Plan lost its path. */
function unlistedSteps(target: Version, requester: Requester, reconcile: Reconcile): Version[] {
  if (isRetargeted(requester.plan)) return []
  const recorded = recordedSteps(target, requester, reconcile)
  const versions = [...recorded, requester.state.step?.version ?? '']
  return versions.flatMap((version) => parseVersion(version) ?? [])
}

function recordedSteps(
  target: Version,
  { plan, rules }: Requester,
  reconcile: Reconcile,
): string[] {
  const stored = storedHistoryOf(plan)
  const records = stored.is === 'Ok' ? stored.history.rollouts : []
  const request = records.at(-1)?.request
  if (request === undefined) return []
  const isSameRequest =
    isSameVersion(request.target, target.text) ||
    (rules.stepThroughMinors && canChannelMove(plan, request.target, reconcile))
  if (!isSameRequest) return []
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
