/**
 * A detached pod returns as soon as nothing waits for its replacement. Its workload is listed on
 * the node and on the Plan, because either can be deleted, until a read shows no such pod.
 */
import type { PlanState } from '../../api/state/plan-state.ts'
import { isSameWhenStored } from '../health/record.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { patchNode, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { WorkloadID, WorkloadPod } from '../reconcile/workload.ts'
import { isOutOfTraffic, retirePod, stepAboutPod, stopsAbruptly } from './detach.ts'
import { movesOf, trustedWorkOf, workloadPollMs } from './moves.ts'
import { type Tally, tallyOf } from './tally.ts'

/** A new leader reads a few things before it continues a drain. */
const RESUME_MS = 10_000

/** By then, a patch that was on its way has arrived, and the scheduler has seen the uncordon. */
const SETTLED_MS = 20_000

/** The Plan's state has a bounded size. */
const MAX_LISTED = 40

const awaitedWorkloads = (reconcile: Reconcile): Set<WorkloadID> =>
  reconcile.once('awaited replacements', () => new Set())

/** A stage that waits for the workload's replacement calls this in every reconcile. */
export function keepDetached(id: WorkloadID, reconcile: Reconcile): void {
  awaitedWorkloads(reconcile).add(id)
}

/** Runs after the stages of all Plans. */
export function returnDetachedPods(reconcile: Reconcile): void {
  const listed = new Set([
    ...reconcile.recorded.flatMap(listedOnNode),
    ...[...reconcile.rollouts.values()].flatMap(({ state }) => Object.keys(state.detached ?? {})),
  ])
  for (const id of listed) {
    const isWanted = tallyOf(id, reconcile)?.desired !== 0
    if (!isWanted || !awaitedWorkloads(reconcile).has(id)) returnPodsOf(id, reconcile)
  }
  for (const node of reconcile.recorded) forgetOnNode(node, reconcile)
}

const listedOnNode = (node: NodeView): readonly WorkloadID[] => recordOf(node).detached ?? []

function returnPodsOf(id: WorkloadID, reconcile: Reconcile): void {
  const waitedMs = reconcile.now.mono - reconcile.timers.keepAndGetStart('detachEnded', id).mono
  const graceMs = movesOf(id, reconcile).length > 0 ? RESUME_MS : 0
  const pods = detachedAfter(graceMs, id, reconcile)
  const maxAgeMs = pods?.length === 0 ? SETTLED_MS : workloadPollMs(waitedMs)
  reconcile.ask('workload', id, maxAgeMs, { listsAll: true })
  const tally = tallyOf(id, reconcile)
  if (tally === undefined || pods === undefined) return
  for (const pod of pods) returnPod(pod, tally, reconcile)
}

/** Undefined unless the workload was read that long after the last wait for it had ended. */
function detachedAfter(
  ms: number,
  id: WorkloadID,
  reconcile: Reconcile,
): readonly WorkloadPod[] | undefined {
  const ended = reconcile.timers.peek('detachEnded', id) ?? reconcile.now
  const answer = reconcile.answer('workload', id)
  if (answer?.is !== 'Ok' || answer.at < ended.mono + ms) return undefined
  const { pods = [], unlisted } = tallyOf(id, reconcile) ?? {}
  if (unlisted !== undefined) return undefined
  return pods.filter((pod) => pod.isDetached && pod.condition.is !== 'Terminating')
}

function returnPod(pod: WorkloadPod, tally: Tally, reconcile: Reconcile): void {
  if (pod.condition.is === 'Retired' || (stopsAbruptly(tally) && tally.ready >= tally.desired)) {
    retirePod(tally, pod, reconcile)
    const isSent = reconcile.cluster.observed.evictions.get(pod.uid)?.sent === true
    if (isOutOfTraffic(pod, reconcile) && !isSent)
      reconcile.step(stepAboutPod(pod), [{ is: 'deletePod', pod }])
    return
  }
  if (!isLastResort(pod, tally.pods) || takesOnlyPlace(pod, tally, reconcile))
    reconcile.step(stepAboutPod(pod), [{ is: 'reattachPod', workload: tally.id, pod }])
}

/**
 * The Deployment has moved on to a template whose pods do not work yet. Its old ReplicaSet would
 * delete the only pod that does.
 */
export function isLastResort(pod: WorkloadPod, ofDeployment: readonly WorkloadPod[]): boolean {
  const others = ofDeployment.filter(
    ({ isDetached, condition }) => !isDetached && condition.is !== 'Terminating',
  )
  if (pod.condition.is !== 'Ready' || others.length === 0) return false
  return others.every(
    ({ condition, replicaSet }) =>
      condition.is !== 'Ready' && replicaSet?.uid !== pod.replicaSet?.uid,
  )
}

/** CoreDNS's spread counts its spare pod, so the new one may fit nowhere until that is gone. */
function takesOnlyPlace(
  pod: WorkloadPod,
  { id, isAddOn, pods }: Tally,
  reconcile: Reconcile,
): boolean {
  if (!isAddOn || reconcile.nodeNamed(pod.node)?.unschedulable !== false) return false
  if (!pods.some(isKeptOutByPods)) return false
  return detachedAfter(SETTLED_MS, id, reconcile) !== undefined
}

/** The words of the scheduler's filters PodTopologySpread, InterPodAffinity and NodePorts. */
const KEPT_OUT_BY_PODS = /topology spread constraints(?! \(missing)|anti-affinity rules|free ports/

const isKeptOutByPods = ({ condition }: WorkloadPod): boolean =>
  condition.is === 'Unschedulable' && KEPT_OUT_BY_PODS.test(condition.why)

const areAllBack = (id: WorkloadID, reconcile: Reconcile): boolean =>
  detachedAfter(SETTLED_MS, id, reconcile)?.length === 0

/** One write for all workloads. A drain that continues may detach their pods again. */
function forgetOnNode(node: NodeView, reconcile: Reconcile): void {
  const { detached, ...rest } = recordOf(node)
  if (detached === undefined || rest.work !== undefined || reconcile.hasStep(node.name)) return
  if (detached.every((id) => areAllBack(id, reconcile)))
    reconcile.step(node.name, [patchNode(node, rest)])
}

/** Undefined when the Plan's state does not change. */
export function detachedToStore(rollout: Rollout, reconcile: Reconcile): PlanState['detached'] {
  const stored = rollout.state.detached ?? {}
  const nodes = reconcile.recorded.filter(({ name }) => rollout.selected.has(name))
  const inProgress = nodes
    .filter((node) => trustedWorkOf(node, reconcile)?.plan === rollout.key)
    .flatMap(listedOnNode)
  const remainingPod = (id: WorkloadID): string | undefined => {
    const pods = detachedAfter(SETTLED_MS, id, reconcile)
    return pods === undefined ? stored[id]?.pod : pods[0]?.name
  }
  const ids = new Set([
    ...Object.keys(stored).filter((id) => !areAllBack(id, reconcile)),
    ...nodes.flatMap(listedOnNode).filter((id) => remainingPod(id) !== undefined),
    ...inProgress,
  ])
  const entries = [...ids]
    .slice(0, MAX_LISTED)
    .map((id) => [id, { pod: remainingPod(id) }] as const)
  const next = Object.fromEntries(entries)
  return isSameWhenStored(next, stored) ? undefined : next
}
