/**
 * Lists the pods of a node, with a verdict for each. The precheck and the drain itself use the same
 * verdicts.
 */
import type { DrainSpec } from '../../../api/plan/plan.ts'
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { CORDON_TAINT, untoleratedTaints } from '../../../kube/objects/taints.ts'
import type { PodDisruptionBudget, Taint } from '../../../kube/objects/types.ts'
import type { Moment, NodeView } from '../../reconcile/cluster-state.ts'
import type { Answer, DrainPod, DrainView } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { repairsUnready } from '../../reconcile/unready.ts'
import { controllerOf, filterPods, refusals } from './filters.ts'
import { applyRules, type RuledVerdict } from './rules.ts'

export const VIEW_POLL_MS = 2000

/** Budgets that are older than the pods by more than this are read again first. */
const BUDGETS_MAX_LAG_MS = 60_000

export type PodListing = ListedPods | UnlistedPods

export interface ListedPods {
  readonly is: 'Ok'
  readonly verdicts: readonly RuledVerdict[]
  /** Why the drain is impossible; empty when it is possible. */
  readonly refused: readonly string[]
  readonly budgets: readonly PodDisruptionBudget[]
  /** Why `budgets` is empty, if they could not be read. */
  readonly budgetsUnread?: string | undefined
}

/**
 * The pods are unknown, or known only from before `since`, and have been requested. `failed` is
 * set when they could not be read.
 */
export interface UnlistedPods {
  readonly is: 'Failed'
  readonly blocker: Blocker
  readonly failed: boolean
}

/** A drain in progress. */
export interface ActiveDrain {
  /** Lists from before this monotonic time are ignored. */
  readonly since: number
  /** Wall-clock time from which its timeouts count. */
  readonly startedAtMs: number
  readonly over: boolean
}

/** How long after its grace period a rollback waits for a pod on a node that is not Ready. */
const UNREADY_WAIT_SECONDS = 60

/** Without a network plugin, the kubelet stops a pod's containers, but cannot confirm its end. */
export function drainOptionsOf(rollout: Rollout, node: NodeView): DrainSpec {
  const { drain = {} } = rollout.plan.spec
  if (!repairsUnready(rollout, node) || (drain.skipWaitForDeleteTimeout ?? 0) > 0) return drain
  return { ...drain, skipWaitForDeleteTimeout: UNREADY_WAIT_SECONDS }
}

/** Requests the pods of a node, and the budgets that could prevent their eviction. */
export function askForPods(node: NodeView, maxAgeMs: number, reconcile: Reconcile): void {
  reconcile.ask('drain', node.name, maxAgeMs)
  reconcile.ask('budgets', 'all', maxAgeMs)
}

/** Before the cordon, `drain` is undefined and a list of any age will do. */
export function listDrainPods(
  rollout: Rollout,
  node: NodeView,
  drain: ActiveDrain | undefined,
  reconcile: Reconcile,
): PodListing {
  const read = readPodsAndBudgets(node, drain, reconcile)
  if (read.is === 'Failed') return read
  const { pods, daemonSets } = read.view
  // There may be too many budgets to read, or they may be too large. The Eviction API checks them
  // in any case.
  const budgets = read.budgets.is === 'Ok' ? read.budgets.value : []
  const found = filterPods({
    pods:
      drain === undefined ? pods : withoutReturned(pods, `${rollout.key} ${node.uid}`, reconcile),
    drain: drainOptionsOf(rollout, node),
    daemonSetExists: (namespace, name) => daemonSets.has(`${namespace}/${name}`),
    terminatingMs: (pod) => reconcile.now.mono - terminatingSince(pod, reconcile).mono,
  })
  if (found.is === 'Failed') return { is: 'Ok', verdicts: [], refused: [found.error], budgets }
  const clock = drain === undefined ? undefined : { ...drain, nowMs: reconcile.now.wall }
  const verdicts = applyRules(found.verdicts, rollout.rules.drain.rules, clock)
  return {
    is: 'Ok',
    verdicts,
    refused: refusals(verdicts.filter((verdict) => verdict.is !== 'complete')),
    budgets,
    budgetsUnread: read.budgets.is === 'Ok' ? undefined : read.budgets.error,
  }
}

interface PodsAndBudgets {
  readonly is: 'Ok'
  readonly view: DrainView
  readonly budgets: Answer<'budgets'>
}

/** Requests both again unless the last answers can be used. */
function readPodsAndBudgets(
  node: NodeView,
  drain: ActiveDrain | undefined,
  reconcile: Reconcile,
): PodsAndBudgets | UnlistedPods {
  const pods = reconcile.answer('drain', node.name)
  const budgets = reconcile.answer('budgets', 'all')
  const isStale = pods === undefined || isFromBefore(drain, pods)
  const askAgain = (failure?: Blocker): UnlistedPods => {
    askForPods(node, isStale ? 0 : VIEW_POLL_MS, reconcile)
    if (failure !== undefined) return { is: 'Failed', failed: true, blocker: failure }
    return {
      is: 'Failed',
      failed: false,
      blocker: blocker('Draining', `listing the pods on node ${node.name}`),
    }
  }
  if (pods?.is === 'Failed') {
    const reason = pods.refused === true ? 'Refused' : 'Draining'
    return askAgain(blocker(reason, `cannot list the pods on node ${node.name}: ${pods.error}`))
  }
  if (isStale || budgets === undefined) return askAgain()
  if (budgets.is === 'Ok' && budgets.at < pods.at - BUDGETS_MAX_LAG_MS) return askAgain()
  // An operator has to grant a missing permission. It must not silently turn the precheck off.
  if (budgets.is === 'Failed' && budgets.refused === true)
    return askAgain(blocker('Refused', `cannot read the PodDisruptionBudgets: ${budgets.error}`))
  return { is: 'Ok', view: pods.value, budgets }
}

/**
 * A list from the cache may lack pods that arrived after the last consistent list, so that one must
 * be from after the cordon.
 */
function isFromBefore(drain: ActiveDrain | undefined, pods: Answer<'drain'>): boolean {
  if (drain === undefined) return false
  const consistentAt = pods.is === 'Ok' ? pods.value.consistentAt : undefined
  return (consistentAt ?? pods.at) < drain.since
}

/** The taint that keeps pods off a cordoned node. */
export const CORDON_TAINTS: readonly Taint[] = [{ key: CORDON_TAINT, effect: 'NoSchedule' }]

/** When this controller first saw the pod's deletion timestamp. */
export const terminatingSince = (pod: DrainPod, reconcile: Reconcile): Moment =>
  reconcile.timers.keepAndGetStart('podTerminating', pod.metadata?.uid ?? '')

/** A scheduler that has not seen the cordon yet may still place pods on the node for this long. */
const SCHEDULER_LAG_MS = 10_000

/**
 * Leaves out pods that arrived after the drain `drain` began and would come back after each
 * eviction: those that tolerate the cordon, and replacements that bypass the scheduler with
 * `spec.nodeName`. kubectl, too, evicts only the pods that it found at the start. A new leader
 * counts the pods that it finds first, which costs at most one more round of evictions.
 */
function withoutReturned(
  pods: readonly DrainPod[],
  drain: string,
  reconcile: Reconcile,
): readonly DrainPod[] {
  const begun = reconcile.timers.keepAndGetStart('podsListed', drain).mono
  return pods.filter((pod) => {
    const arrived = reconcile.timers.keepAndGetStart(
      'podSeen',
      `${drain} ${pod.metadata?.uid ?? ''}`,
    ).mono
    if (untoleratedTaints(CORDON_TAINTS, pod.spec?.tolerations).length === 0)
      return arrived <= begun
    const owner = controllerOf(pod)
    if (owner === undefined) return true
    const ownerSeen = reconcile.timers.keepAndGetStart(
      'podSeen',
      `${drain} ${owner.kind}/${pod.metadata?.namespace ?? ''}/${owner.name}`,
    ).mono
    return arrived <= Math.max(ownerSeen, begun + SCHEDULER_LAG_MS)
  })
}
