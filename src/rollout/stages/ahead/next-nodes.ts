/**
 * While supervised upgrades are in progress, the next nodes pull their images and run their checks.
 * That only saves time: a node without a usable result gets a check Job after its claim.
 */
import { AHEAD_ROLE } from '../../../api/names.ts'
import { entrypointArgs } from '../../../api/plan/classify.ts'
import type { Blocker } from '../../../api/reasons/reasons.ts'
import { runsExactly } from '../../../api/releases/version.ts'
import { checkJobName } from '../../../suc/names.ts'
import { AHEAD_GUARDS } from '../../guards/all-guards.ts'
import { earlierPlans } from '../../guards/earlier-plans.ts'
import { hasGates } from '../../guards/gates.ts'
import { everyBlocker } from '../../guards/guard.ts'
import { createHelperPod, creationErrorOf } from '../../helper-pods/runner.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../../reconcile/rollout.ts'
import { expectsSupervision, wantsSupervision } from '../../supervision/obstacles.ts'
import { aheadProbeName, probeAhead } from './baseline.ts'
import { aheadPod, aheadPodName, findAheadPod } from './pod.ts'
import { hasPassed, isRecent, replacesCheckJob, RESULT_LASTS_MS } from './result.ts'

/** As many nodes are prepared ahead as can finish at once, up to this limit. */
export const MAX_AHEAD = 50

/** Limits the work of a reconcile when guards block most of the queue. */
const MAX_CANDIDATES = 200

/** These are part of every rollout, so they end no pod that is running. */
const ROUTINE_WAITS: ReadonlySet<Blocker['reason']> = new Set(['WaitingForPlan', 'ClusterSettling'])

/** Gates, hooks and the user's own `prepare` may have to come before anything else on the node. */
function allowsAhead(rollout: Rollout): boolean {
  const { prepare } = rollout.plan.spec
  return (
    wantsSupervision(rollout) &&
    rollout.operation.changesSoftware &&
    rollout.hash !== '' &&
    !rollout.operation.repairs &&
    !hasGates(rollout.rules, 'NodeStart') &&
    rollout.rules.hooks.before.length === 0 &&
    (prepare === undefined || entrypointArgs(prepare)?.[0] === 'prepare')
  )
}

function isCandidate(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  return (
    expectsSupervision(rollout, node, reconcile) &&
    !runsExactly(node.kubeletVersion, rollout.version) &&
    recordOf(node).past?.[rollout.key] === undefined &&
    reconcile.timers.keepOwnerAndPeek('passedOver', `${rollout.key} ${node.uid}`) === undefined &&
    everyBlocker(AHEAD_GUARDS, rollout, node, reconcile).every(
      ({ reason }) => reason === 'AheadOfServers',
    )
  )
}

/** For each node in progress: whether it is supervised; undefined until that is decided. */
const supervisionOf = ({ key }: Rollout, reconcile: Reconcile) =>
  reconcile
    .nodesInSlots(key)
    .filter((node) => !reconcile.isFailed(node, key))
    .map((node) => workOn(node, key)?.supervision?.state)

function haveAllFallenBack(rollout: Rollout, reconcile: Reconcile): boolean {
  const states = supervisionOf(rollout, reconcile)
  return states.length > 0 && states.every((state) => state === 'Unsupervised')
}

/** Then the node needs no pull pod while it waits for a slot. */
export const willBePreparedAhead = (
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): boolean =>
  allowsAhead(rollout) &&
  !haveAllFallenBack(rollout, reconcile) &&
  isCandidate(rollout, node, reconcile) &&
  creationErrorOf(AHEAD_ROLE, aheadPodName(rollout, node, reconcile), reconcile) === undefined

/**
 * Call it after `admit`, which may block the Plan too.
 * @param line the nodes that wait for their claim, the next one first
 */
export function prepareAhead(
  rollout: Rollout,
  line: readonly NodeView[],
  reconcile: Reconcile,
): void {
  if (!allowsAhead(rollout)) return
  const keep = (node: NodeView): void => {
    reconcile.wantedPods.add(aheadPodName(rollout, node, reconcile))
    reconcile.wantedPods.add(aheadProbeName(rollout, node, reconcile))
  }
  for (const node of reconcile.nodesInSlots(rollout.key))
    if (awaitsChecks(rollout, node, reconcile)) keep(node)
  const { blockers } = reconcile.report(rollout.key)
  const isOpen = blockers.every(({ reason }) => reason === 'WaitingForPlan')
  const mayFinish = blockers.every(({ reason }) => ROUTINE_WAITS.has(reason))
  const isDue = isOpen && isTurnNear(rollout, blockers, reconcile)
  for (const node of nextNodes(rollout, line, reconcile)) {
    const pod = findAheadPod(rollout, node, reconcile)
    if (isDue) {
      // An outdated pod is kept too, or a long upgrade would cause a new one every few minutes.
      keep(node)
      if (pod === undefined) create(rollout, node, reconcile)
      else if (replacesCheckJob(pod, rollout, node, reconcile)) probeAhead(rollout, node, reconcile)
    } else if (pod !== undefined && isRecent(pod, reconcile) && (mayFinish || hasPassed(pod))) {
      // The wait may be short, such as that for the charts after the last server.
      keep(node)
      reconcile.wakeAtWall(pod.createdAt + RESULT_LASTS_MS)
    }
  }
}

/** A check Job takes over from the pod, because both would export the same image. */
function awaitsChecks({ key, ref, hash }: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  return (
    workOn(node, key)?.supervision === undefined &&
    !reconcile.isFailed(node, key) &&
    reconcile.jobNamed(ref.namespace, checkJobName(ref.name, node.name, hash)) === undefined
  )
}

function nextNodes(
  rollout: Rollout,
  line: readonly NodeView[],
  reconcile: Reconcile,
): readonly NodeView[] {
  const limit = Math.min(MAX_AHEAD, rollout.plan.spec.concurrency ?? 0)
  const next: NodeView[] = []
  for (const node of line.slice(0, MAX_CANDIDATES)) {
    if (next.length >= limit) break
    if (isCandidate(rollout, node, reconcile)) next.push(node)
  }
  return next
}

/** A node has passed the checks for this release, and the Plan's next nodes follow it directly. */
function isTurnNear(
  rollout: Rollout,
  planBlockers: readonly Blocker[],
  reconcile: Reconcile,
): boolean {
  if (planBlockers.length === 0) return supervisionOf(rollout, reconcile).includes('Supervised')
  // These gates are not evaluated during the wait for another Plan.
  if (hasGates(rollout.rules, 'PlanStart')) return false
  const earlier = earlierPlans(rollout, reconcile).map((name) =>
    reconcile.rollouts.get(`${rollout.ref.namespace}/${name}`),
  )
  if (!earlier.every((other) => other?.version === rollout.version)) return false
  const remaining = earlier.flatMap((other) =>
    other === undefined ? [] : unfinishedOf(other).map((node) => workOn(node, other.key)),
  )
  return (
    remaining.length > 0 && remaining.every((work) => work?.supervision?.state === 'Supervised')
  )
}

function create(rollout: Rollout, node: NodeView, reconcile: Reconcile): void {
  const pod = aheadPod(rollout, node, reconcile)
  if (pod !== undefined) createHelperPod(pod, reconcile)
}
