/** Finds the release for a policy's step in the channel of its minor version. */
import type { Plan } from '../../api/plan/plan.ts'
import { isFromLaterMonth, notLaterThan } from '../../api/releases/step-choice.ts'
import {
  compareVersionTexts,
  minorName,
  parseVersion,
  type Version,
} from '../../api/releases/version.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout, VersionProblem } from '../reconcile/rollout.ts'
import { askStep } from './ask-channel.ts'
import { isUsable } from './choose-release.ts'

interface Destination {
  readonly plan: Plan
  readonly goal: Pick<Rollout, 'version' | 'channel'>
  readonly target: Version
}

type StepRelease =
  | { readonly ok: true; readonly version: Version }
  | { readonly ok: false; readonly error: VersionProblem }

export function releaseOfMinor(minor: Version, to: Destination, reconcile: Reconcile): StepRelease {
  const { plan, goal, target } = to
  const newest = newestOf(minor, to, reconcile)
  if (!newest.ok || !isFromLaterMonth(newest.version, target)) return newest
  const earlier = { ...newest, version: notLaterThan(newest.version, target) }
  if (target.distribution === 'k3s') return earlier
  // RKE2 accepts the step, so it gets a release that no channel names only for an outdated target.
  if (!plan.spec.version) return newest
  const latest = askStep(target, { plan, latestVersion: goal.version }, reconcile)
  if (!latest.ok) return latest.problem.failed ? newest : { ok: false, error: latest.problem }
  return compareVersionTexts(latest.version, target.text) === 1 ? earlier : newest
}

/**
 * The newest release of a minor, from its channel. A Plan that follows a channel itself takes the
 * newest one that is old enough, or else waits for the oldest.
 */
function newestOf(minor: Version, { goal, plan }: Destination, reconcile: Reconcile): StepRelease {
  const name = minorName(minor)
  const seen = (goal.channel?.steps ?? []).filter(({ version }) => version.startsWith(`${name}.`))
  const usable = seen.filter(isUsable)
  const chosen =
    usable.findLast(({ dueAt }) => dueAt === undefined) ??
    usable[0] ??
    seen.findLast(({ withdrawnAt }) => withdrawnAt === undefined)
  const asked =
    chosen === undefined
      ? askStep(minor, { plan, latestVersion: goal.version }, reconcile)
      : { ok: true as const, ...chosen }
  // `askStep` has checked the version.
  return asked.ok
    ? { ok: true, version: parseVersion(asked.version) ?? minor }
    : { ok: false, error: asked.problem }
}
