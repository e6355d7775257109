/**
 * A drain has waited in vain for replacements. They may depend on its own cordon, so Drover never
 * keeps that: it upgrades the node with the remaining pods on it, or it stalls the Plan, which
 * releases the node.
 */
import { ANNOTATION_REPLACE_FIRST } from '../../../api/policy/workloads.ts'
import { requireNotPaused } from '../../guards/plan-eligibility.ts'
import { warnings } from '../../reconcile/events.ts'
import { patchWork } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { failingOnUpgradedNodes, failingText, suspectedWorkloads } from '../../workloads/failing.ts'
import { lacksPodOfFailedNode } from '../../workloads/moves.ts'
import { uidOfPod } from '../../workloads/pace.ts'
import { keepDetached } from '../../workloads/reattach.ts'
import { noteFailing, noteHeldPod, noteStall, workloadStateText } from '../../workloads/stalls.ts'
import { isReadingStrandedPods } from '../../workloads/stranded.ts'
import { detachedPodOf, tallyOf } from '../../workloads/tally.ts'
import type { ClaimedNode, StartedUpgrade } from '../stage.ts'
import { type EndedWait, mayEndDrain } from './waits.ts'

export interface FruitlessDrain {
  readonly waits: readonly EndedWait[]
  /** Other pods are still leaving, or a user's budget or rule holds the drain for them. */
  readonly awaitsOtherPods: boolean
}

export function giveUpWaiting(
  visit: ClaimedNode,
  { waits, awaitsOtherPods }: FruitlessDrain,
  reconcile: Reconcile,
): void {
  const { rollout } = visit
  const overdue = waits.map(({ id }) => id)
  const failing = failingOnUpgradedNodes(rollout, overdue, reconcile)
  if (failing.some(({ id }) => overdue.includes(id))) {
    if (!isReadingStrandedPods(reconcile))
      noteFailing(failing, failingText(failing), rollout, reconcile)
    return
  }
  // What has happened to that node could happen to this one, and to the workload's last pods.
  const followsFailure = overdue.some((id) => lacksPodOfFailedNode(id, reconcile))
  if (followsFailure || !mayEndDrain(visit)) {
    for (const wait of waits) stallFor(wait, visit, reconcile)
    return
  }
  if (!awaitsOtherPods) endDrain(visit, waits, reconcile)
}

function endDrain(
  { rollout, node, work }: ClaimedNode,
  waits: readonly EndedWait[],
  reconcile: Reconcile,
): void {
  const causes = waits.slice(0, 3).map((wait) => endedWaitText(wait, reconcile))
  const message = `the drain ends, and the remaining pods keep running on the node: ${causes.join('; ')}`
  const overdue = waits.map(({ id }) => id)
  const suspects = suspectedWorkloads(rollout, overdue, reconcile)
    .map(({ id }) => id)
    .filter((id) => overdue.includes(id))
  reconcile.step(node.name, [
    patchWork(node, { ...work, drainEnded: { suspects } }),
    ...warnings(node, rollout, 'DrainIncomplete', message),
  ])
}

/** Returning their old pods would delete the replacements, which get another chance after the uncordon. */
export function keepSuspects(
  { rollout, work }: ClaimedNode | StartedUpgrade,
  reconcile: Reconcile,
): undefined {
  if (work.drainEnded === undefined || rollout === undefined) return
  if (requireNotPaused(rollout, reconcile) !== undefined) return
  for (const id of work.drainEnded.suspects)
    if (tallyOf(id, reconcile)?.replacements.is !== 'NotNeeded') keepDetached(id, reconcile)
}

function stallFor(wait: EndedWait, { rollout, node }: ClaimedNode, reconcile: Reconcile): void {
  const { id, pods, stranded } = wait
  const tally = tallyOf(id, reconcile)
  const wasDetached = tally !== undefined && detachedPodOf(tally) !== undefined
  const [pod] = pods
  if (pod === undefined || (!wasDetached && stranded === undefined)) {
    noteStall(id, rollout, reconcile)
    return
  }
  const cause = `cannot drain node ${node.name}, because ${endedWaitText(wait, reconcile)}`
  const optOut = `to let the old pod stop first, annotate it with ${ANNOTATION_REPLACE_FIRST}=false`
  const message = wasDetached ? `${cause}; ${optOut}` : cause
  const held = { pod: uidOfPod(pod), node: node.name, wasDetached, isFailing: false, message }
  noteHeldPod(id, held, rollout, reconcile)
}

function endedWaitText({ id, stranded }: EndedWait, reconcile: Reconcile): string {
  const state = workloadStateText(id, reconcile)
  if (stranded === undefined) return state
  return `${state}, and may need pod ${stranded.namespace}/${stranded.name}, which the cordon keeps Pending`
}
