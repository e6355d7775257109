/** Finds the release for a policy's step in the channel of its minor version. */
import type { Plan } from '../../api/plan/plan.ts'
import { isBlocked, type ReleaseSpec } from '../../api/policy/release.ts'
import { firstRelease } from '../../api/releases/known-releases.ts'
import { reasonsAgainst, reversibilityOf } from '../../api/releases/reversibility.ts'
import { isFromLaterMonth, notLaterThan } from '../../api/releases/step-choice.ts'
import { minorName, parseVersion, type Version } from '../../api/releases/version.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout, VersionProblem } from '../reconcile/rollout.ts'
import { askStep } from './ask-channel.ts'
import { isUsable } from './choose-release.ts'

interface Destination {
  readonly plan: Plan
  readonly goal: Pick<Rollout, 'version' | 'channel'>
  readonly target: Version
  readonly release: ReleaseSpec
}

type StepRelease =
  | { readonly is: 'Ok'; readonly version: Version }
  | { readonly is: 'Failed'; readonly error: VersionProblem }

export function releaseOfMinor(minor: Version, to: Destination, reconcile: Reconcile): StepRelease {
  const { target, release } = to
  const newest = newestOf(minor, to, reconcile)
  if (newest.is === 'Failed' || !isFromLaterMonth(newest.version, target)) return newest
  const earlier = notBlocked(notLaterThan(newest.version, target), release)
  // A mirror may have only the releases that the channels name, so it takes known harm to leave them.
  const wouldLoseCrds = reasonsAgainst(reversibilityOf({ from: earlier, to: newest.version })).some(
    (reason) => reason.kind === 'BundledCrd' && reason.effect === 'Reinstalls',
  )
  return target.distribution === 'k3s' || wouldLoseCrds ? { is: 'Ok', version: earlier } : newest
}

function notBlocked(version: Version, release: ReleaseSpec): Version {
  if (version.patch === 0 || !isBlocked(release, version.text)) return version
  return notBlocked(firstRelease(version, version.patch - 1), release)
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
      : { is: 'Ok' as const, ...chosen }
  // `askStep` has checked the version.
  return asked.is === 'Ok'
    ? { is: 'Ok', version: parseVersion(asked.version) ?? minor }
    : { is: 'Failed', error: asked.problem }
}
