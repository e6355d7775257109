/** Finds the releases that Plans wait for, and what else would delay one that is started. */
import {
  hasWithdrawn,
  isBlocked,
  isSameVersion,
  type StartRequest,
} from '../../api/policy/release.ts'
import { type Blocker, traitsOf } from '../../api/reasons/reasons.ts'
import { toReleaseForm, toTagForm } from '../../api/releases/version.ts'
import { plural } from '../../base/text.ts'
import {
  checkNode,
  checkPlan,
  earlierPlans,
  isVerifiedByKubelet,
  requestedStartGuards,
  requireEtcdUpgradePath,
  requireVersionAllowed,
} from '../../rollout/public/decisions.ts'
import { isRolledBack } from '../../rollout/public/policies.ts'
import {
  hasCompleteCondition,
  isLabeledServer,
  type Reconcile,
  type Rollout,
} from '../../rollout/public/state.ts'
import { missesPolicy } from '../../operate/actions/action.ts'
import { isSet } from '../../operate/actions/holds.ts'

export interface WaitingRelease {
  readonly rollout: Rollout
  /** With `+`, as the release is named. */
  readonly version: string
  /** Why `drover start` cannot start it. */
  readonly barred: string | undefined
  /** Whether `status.upcoming` lists it. Otherwise it is the version of an unfinished Plan. */
  readonly listed: boolean
  readonly startsAt?: string | undefined
}

/** The version that the Plan has taken, which differs from the status during a step toward it. */
const targetOf = ({ plan, state }: Rollout): string =>
  plan.spec.version || state.channel?.version || plan.status.latestVersion

/** Oldest first. */
export function waitingReleasesOf(rollout: Rollout, { cluster }: Reconcile): WaitingRelease[] {
  const { plan, rules, state } = rollout
  const { upcoming = [], conditions, leadingHold } = plan.status
  const barredBy = (version: string, reason?: string): string | undefined => {
    if (isRolledBack(rules, version)) return 'it was rolled back'
    if (cluster.policies ? isBlocked(rules.release, version) : reason === 'ReleaseBlocked')
      return "it is listed in the RolloutPolicy's spec.release.block"
    return hasWithdrawn(state.channel, version) ? 'the channel has withdrawn it' : undefined
  }
  const listed = upcoming.map(({ version, reason, startsAt }) => ({
    rollout,
    version,
    barred: barredBy(version, reason),
    listed: true,
    startsAt,
  }))
  const version = toReleaseForm(targetOf(rollout))
  if (version === '' || hasCompleteCondition(conditions)) return listed
  if (listed.some((release) => isSameVersion(release.version, version))) return listed
  const barred = barredBy(version, leadingHold?.reason)
  const mayWait =
    plan.spec.window !== undefined ||
    (rules.calendar?.windows.length ?? 0) > 0 ||
    cluster.policies === undefined ||
    // An intermediate version may be too young.
    (rules.stepThroughMinors && rules.release.minAgeMs > 0) ||
    leadingHold?.reason === 'ReleasePending'
  return mayWait || barred !== undefined
    ? [{ rollout, version, barred, listed: false }, ...listed]
    : listed
}

/** Returns true when the Plan cannot upgrade its nodes until the other one has. */
export function comesAfter(
  { rollout, version }: WaitingRelease,
  { rollout: other }: WaitingRelease,
  reconcile: Reconcile,
): boolean {
  if (earlierPlans(rollout, reconcile).includes(other.ref.name)) return true
  const upgradesServers = (candidate: Rollout) =>
    [...candidate.selected.values()].some(isLabeledServer)
  return (
    [rollout, other].every(({ plan, rules }) => isVerifiedByKubelet(plan, version, rules)) &&
    upgradesServers(other) &&
    !upgradesServers(rollout)
  )
}

/** The status may report these although they have ended, or the request ends them. */
const isCheckedHere = (reason: string): boolean =>
  traitsOf(reason)?.recheck === 'FromPlan' || reason === 'NodeHeld'

/** What is known now to delay the release on this Plan despite the request, as sentences. */
export function delaysOf(current: Rollout, request: StartRequest, reconcile: Reconcile): string[] {
  const version = toTagForm(request.version)
  const { plan, rules, ref } = current
  const isTarget = isSameVersion(targetOf(current), version)
  const rollout = {
    ...current,
    version,
    kubernetes: isVerifiedByKubelet(plan, version, rules),
    urgent: !request.inWindow,
  }
  const canReadPolicies = reconcile.cluster.policies !== undefined
  const guards = requestedStartGuards({ isTarget, canReadPolicies })
  const blockers: Pick<Blocker, 'message'>[] = [...checkPlan(guards, rollout, reconcile)]
  const { leadingHold } = plan.status
  if (blockers.length === 0 && missesPolicy({ ...plan.metadata, status: plan.status }))
    blockers.push({ message: 'its RolloutPolicy was deleted; restore it, or resume the Plan' })
  else if (
    blockers.length === 0 &&
    isTarget &&
    leadingHold?.endedBy === 'person' &&
    !isCheckedHere(leadingHold.reason)
  )
    blockers.push(leadingHold)
  const nodes = [...rollout.selected.values()]
  if (!rules.stepThroughMinors && !isTarget) {
    const refusal = nodes
      .map((node) =>
        checkNode([requireVersionAllowed, requireEtcdUpgradePath], rollout, node, reconcile),
      )
      .find((found) => found?.endedBy === 'person')
    if (refusal !== undefined) blockers.push(refusal)
  }
  const held = nodes.filter(
    ({ hold, labels }) => isSet(hold) && !(isTarget && labels[rollout.label] === rollout.hash),
  )
  const names = held.slice(0, 5).map(({ name }) => name)
  return [
    ...blockers.map(({ message }) => `Plan ${ref.name} will still be blocked: ${message}.`),
    ...(held.length === 0
      ? []
      : [
          `Plan ${ref.name} will still wait for ${plural(held.length, 'node')} on hold ` +
            `(${names.join(', ')}${held.length > 5 ? ', …' : ''}).`,
        ]),
  ]
}
