/** No further node is claimed while the workloads that earlier drains have moved do not work. */
import { FAILING_WORKLOADS, WORKLOADS_FAILING_MS } from '../../api/policy/workloads.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { kubernetesPlansOf } from '../health/watch.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import { isBetweenSteps, isUpgradedByRequest } from '../reconcile/steps.ts'
import { allMoves, isOnProbation } from '../workloads/moves.ts'
import {
  ACCEPT_ADVICE,
  isAcceptedWorkload,
  noteStall,
  stallBlocker,
  stalledWorkloads,
} from '../workloads/stalls.ts'
import { isDownUntilUncordon, shortageText, type Tally, tallyOf } from '../workloads/tally.ts'
import type { PlanGuard } from './guard.ts'

export const requireWorkloadsWorking: PlanGuard = (rollout, reconcile) => {
  if (rollout.rules.workloads !== 'Protect' || unfinishedOf(rollout).length === 0) return undefined
  const stalled = stalledWorkloads(rollout, reconcile)
  const failing = failingOnUpgradedNodes(rollout, reconcile)
  if (failing.length < FAILING_WORKLOADS && !failing.some(({ isAddOn }) => isAddOn)) {
    const [first] = stalled
    return first && stallBlocker(first[0], reconcile, first[1])
  }
  const examples = failing.slice(0, 3).map((tally) => shortageText(tally))
  const message = `new pods do not work on upgraded nodes: ${examples.join('; ')}`
  if (
    !reconcile.timers.elapsed('workloadsFailing', rollout.key, WORKLOADS_FAILING_MS) &&
    stalled.size === 0
  )
    return blocker('WaitingForWorkload', message)
  for (const { id } of failing) noteStall(id, rollout, reconcile)
  return blocker('WorkloadsFailing', `${message}; ${ACCEPT_ADVICE}`)
}

function failingOnUpgradedNodes(rollout: Rollout, reconcile: Reconcile): readonly Tally[] {
  if (!rollout.kubernetesUpgrade || rollout.operation.repairs) return []
  // Another Plan has drained the last node of the step before.
  const plans = isBetweenSteps(rollout, reconcile) ? kubernetesPlansOf(reconcile) : [rollout]
  const ids = new Set([
    ...allMoves(reconcile).keys(),
    ...plans.flatMap(({ state }) => Object.keys(state.shortfalls ?? {})),
  ])
  const tallies = [...ids].flatMap((id) => tallyOf(id, reconcile) ?? [])
  const moving = tallies.filter(({ id }) => allMoves(reconcile).has(id))
  if (moving.some(isDownUntilUncordon)) return []
  return tallies.filter(({ id, replacements }) => {
    if (replacements.are === 'NotNeeded' || replacements.are === 'Unplaced') return false
    if (isOnProbation(id, reconcile)) return !isAcceptedWorkload(id, rollout, reconcile)
    const hasFailed = replacements.are === 'Failing' || stalledWorkloads(rollout, reconcile).has(id)
    return (
      hasFailed &&
      replacements.pods.some(({ node }) =>
        isUpgradedByRequest(rollout, reconcile.nodeNamed(node)),
      ) &&
      !isAcceptedWorkload(id, rollout, reconcile)
    )
  })
}
