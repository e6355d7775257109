/** What stays of a check for images: its pods while they matter, and its result in the Plan. */
import { runsExactly } from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import type { PassedImageCheck } from '../../api/state/image-list.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, wouldInstall } from '../reconcile/rollout.ts'
import { attemptsOn, imagePods, resultOf } from './attempts.ts'
import { type ImageCheck, imageCheckOf, isPostponed, nodesToCheck, passedCheck } from './wanted.ts'

/** The new value of `images` in the Plan's state; undefined when it does not change. */
export function imagesToStore(
  rollout: Rollout,
  reconcile: Reconcile,
): PassedImageCheck | undefined {
  const { images: passed } = reconcile.notes(rollout.key)
  if (passed !== undefined) return passed
  const { id = '' } = rollout.state.images ?? {}
  if (id === '' || rollout.version === '') return undefined
  // After a rollback, a second try of the release needs a new check.
  const check = imageCheckOf(rollout)
  return check?.is === 'Valid' && check.id === id ? undefined : { id: '' }
}

/** The pods also outlast a closed window or a pause. */
export function keepImagePods(reconcile: Reconcile): void {
  if (imagePods(reconcile).length === 0 || reconcile.cluster.uninstalling === true) return
  for (const check of openChecks(reconcile)) {
    const passed = passedCheck(check, reconcile)
    const needsResult = (node: NodeView): boolean =>
      passed === undefined ||
      (isPostponed(node, passed) && !runsExactly(node.kubeletVersion, check.version))
    for (const { node } of nodesToCheck(reconcile)) {
      if (!needsResult(node)) continue
      const attempts = attemptsOn(node, check, reconcile)
      for (const kept of [attempts[0], resultOf(attempts)])
        if (kept) reconcile.wantedPods.add(kept.pod.name)
    }
  }
}

function openChecks({ rollouts }: Reconcile): Iterable<ImageCheck> {
  const checks = new Map<string, ImageCheck>()
  for (const rollout of rollouts.values()) {
    const check = imageCheckOf(rollout)
    const isStopped = isAborted(rollout.plan.metadata.annotations, rollout.hash)
    if (check?.is === 'Valid' && !isStopped && wouldInstall(rollout)) checks.set(check.id, check)
  }
  return checks.values()
}
