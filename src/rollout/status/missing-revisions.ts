/** Records that a revision which Drover chose has no image, so that the Plans take a lower one. */
import { isBlocked, isSameVersion } from '../../api/policy/release.ts'
import { lowerRevisions, revisionWithImage } from '../../api/releases/revisions.ts'
import { parseVersion, toReleaseForm } from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import { pathOf } from '../../api/state/upgrade-path.ts'
import { withDefaultTag } from '../../kube/objects/image.ts'
import { startedVersion } from '../plans/peers.ts'
import { revisionFacts } from '../plans/revision-facts.ts'
import type { PodView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { findPullPod } from '../stages/image-pull.ts'

/** Several of the kubelet's attempts, because a registry that is a cache can miss the first. */
const NOT_FOUND_MS = 60_000

/** The errors of containerd and of Docker for a tag that the registry does not have. */
const NOT_FOUND = /code = NotFound|: not found$|manifest unknown/

/** The new value of `withoutImage` in the Plan's state; undefined when it does not change. */
export function missingRevisionToStore(
  rollout: Rollout,
  reconcile: Reconcile,
): readonly string[] | undefined {
  const { withoutImage = [] } = rollout.state
  const missing = findMissing(rollout, reconcile)
  if (missing !== undefined) return [...withoutImage, missing]
  const kept = withoutImage.filter((version) => isStillWanted(version, rollout))
  return kept.length === withoutImage.length ? undefined : kept
}

/** A later request tries the revision again. */
function isStillWanted(version: string, { plan, state }: Rollout): boolean {
  const path = pathOf(plan)
  const wanted = (path === undefined ? [] : [...path.steps, path.target])
    .filter(({ revision }) => revision === 'OrLower')
    .map((release) => release.version)
    .concat(parseVersion(state.step?.version ?? '') ?? [])
  const recorded = parseVersion(version)
  return wanted.some(({ minor, patch }) => minor === recorded?.minor && patch === recorded.patch)
}

/** Returns the Plan's version if it is to be passed over, and records the event. */
function findMissing(rollout: Rollout, reconcile: Reconcile): string | undefined {
  const { chosen, version, plan, rules, key, ref } = rollout
  if (chosen === undefined) return undefined
  const { withoutImage, running } = revisionFacts(reconcile)
  if (withoutImage.has(version) || lowerRevisions(chosen, running).length === 0) return undefined
  const image = withDefaultTag(plan.spec.upgrade.image, version)
  const isPinned = image === plan.spec.upgrade.image
  if (isPinned || !isImageMissing(rollout, reconcile)) return undefined
  if (isInUse(rollout, reconcile) || wouldLiftAbort(rollout, reconcile)) return undefined

  const next = revisionWithImage(chosen, {
    withoutImage: new Set([...withoutImage, version]),
    running,
  })
  if (isBlocked(rules.release, next.text)) return undefined
  const consequence =
    next === chosen
      ? `and no lower revision is left, so the Plans wait for ${toReleaseForm(next.text)}`
      : `so the Plans install ${next.text} instead`
  if (reconcile.timers.keepAndCheckNew('warned', `revision ${ref.uid} ${version}`))
    reconcile.step(`revision ${key}`, [
      planEvent(ref, 'Warning', 'RevisionSkipped', `The registry has no ${image}, ${consequence}`),
    ])
  return version
}

/** Only servers count, because a worker writes the status of its own pods. */
function isImageMissing(rollout: Rollout, reconcile: Reconcile): boolean {
  const pods = reconcile.servers.filter(isLabeledServer).flatMap((node) => {
    const pod = findPullPod(rollout, node, reconcile)
    return pod?.node === node.name ? pod : []
  })
  if (pods.some(({ pulled }) => pulled)) return false
  // containerd also says "not found" if a mirror lacks the image and the registry is down. A lower
  // revision gets one attempt, so that the end of such an outage does not let it win.
  if (!isSameVersion(rollout.chosen?.text ?? '', rollout.version)) return pods.some(hasJustNotFound)
  const hasFailedForLong = ({ cannotPull, uid }: PodView): boolean =>
    cannotPull === true && reconcile.timers.keepAndCheckElapsed('pullErrors', uid, NOT_FOUND_MS)
  return pods.filter(hasFailedForLong).some(hasJustNotFound)
}

/** During its back-off, a kubelet shows an earlier attempt's error or, before v1.32, none. */
const hasJustNotFound = ({ waiting }: PodView): boolean =>
  waiting?.reason === 'ErrImagePull' && NOT_FOUND.test(waiting.message)

/** Once a server has begun with a revision, the other nodes need the same. */
function isInUse({ version }: Rollout, reconcile: Reconcile): boolean {
  if (revisionFacts(reconcile).running.some(({ text }) => isSameVersion(text, version))) return true
  return [...reconcile.rollouts.values()].some(
    ({ plan }) => plan.status.applying.length > 0 && startedVersion(plan, reconcile) === version,
  )
}

/** An abort names the hash, which another revision changes. */
const wouldLiftAbort = ({ version }: Rollout, { rollouts }: Reconcile): boolean =>
  [...rollouts.values()].some(
    (other) => other.version === version && isAborted(other.plan.metadata.annotations, other.hash),
  )

/** For the condition LatestResolved. */
export function replacementText({ chosen, version }: Rollout): string | undefined {
  if (chosen === undefined || isSameVersion(chosen.text, version)) return undefined
  return `${toReleaseForm(version)} replaces ${toReleaseForm(chosen.text)}, which has no upgrade image`
}
