/** Whether the replacements that do not work are evidence against the release. */
import { FAILING_WORKLOADS } from '../../api/policy/workloads.ts'
import { kubernetesPlansOf } from '../health/watch.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { isBetweenSteps, isUpgradedByRequest } from '../reconcile/steps.ts'
import type { WorkloadID } from '../reconcile/workload.ts'
import { allMoves, isOnProbation } from './moves.ts'
import { isAcceptedWorkload } from './stalls.ts'
import { strandedPods } from './stranded.ts'
import { shortageText, type Tally, tallyOf } from './tally.ts'

/** Nothing is evidence while the replacements may be waiting for a stranded pod. */
export function failingOnUpgradedNodes(
  rollout: Rollout,
  overdue: readonly WorkloadID[],
  reconcile: Reconcile,
): readonly Tally[] {
  const suspects = suspectedWorkloads(rollout, overdue, reconcile)
  return suspects.length > 0 && strandedPods(reconcile).length === 0 ? suspects : []
}

/**
 * Empty unless they are enough to stop the rollout.
 * @param overdue the workloads whose deadline has passed
 */
export function suspectedWorkloads(
  rollout: Rollout,
  overdue: readonly WorkloadID[],
  reconcile: Reconcile,
): readonly Tally[] {
  if (!rollout.kubernetesUpgrade || rollout.operation.repairs) return []
  // Another Plan has drained the last node of the step before.
  const plans = isBetweenSteps(rollout, reconcile) ? kubernetesPlansOf(reconcile) : [rollout]
  const ids = new Set([
    ...allMoves(reconcile).keys(),
    ...plans.flatMap(({ state }) => Object.keys(state.shortfalls ?? {})),
  ])
  const failing = [...ids]
    .filter((id) => !isAcceptedWorkload(id, rollout, reconcile))
    .flatMap((id) => tallyOf(id, reconcile) ?? [])
    .filter((tally) => failsOnUpgradedNode(tally, overdue.includes(tally.id), rollout, reconcile))
  return failing.length >= FAILING_WORKLOADS || failing.some(({ isAddOn }) => isAddOn)
    ? failing
    : []
}

function failsOnUpgradedNode(
  { id, pods, replacements }: Tally,
  isOverdue: boolean,
  rollout: Rollout,
  reconcile: Reconcile,
): boolean {
  if (replacements.is === 'NotNeeded' || replacements.is === 'Unplaced') return false
  if (isOnProbation(id, reconcile)) return true
  // One that runs beside the old pod may only be waiting for that pod's lock.
  const mayAwaitOldPod =
    pods.some(({ isDetached }) => isDetached) &&
    replacements.pods.every(({ condition }) => condition.is === 'Starting')
  const hasFailed = replacements.is === 'Failing' || (isOverdue && !mayAwaitOldPod)
  return (
    hasFailed &&
    replacements.pods.some(({ node }) => isUpgradedByRequest(rollout, reconcile.nodeNamed(node)))
  )
}

export function failingText(failing: readonly Tally[]): string {
  const examples = failing.slice(0, 3).map((tally) => shortageText(tally))
  return `new pods do not work on upgraded nodes: ${examples.join('; ')}`
}
