/**
 * Lists the pods of a node, with a verdict for each. The precheck and the drain itself use the same
 * verdicts.
 */
import type { DrainSpec } from '../../../api/plan/plan.ts'
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { CORDON_TAINT, untoleratedTaints } from '../../../kube/objects/taints.ts'
import type { PodDisruptionBudget, Taint } from '../../../kube/objects/types.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { repairsUnready } from '../../reconcile/unready.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Moment, NodeView } from '../../reconcile/cluster-state.ts'
import { controllerOf, filterPods, refusals } from './filters.ts'
import { applyRules, type RuledVerdict } from './rules.ts'

const VIEW_POLL_MS = 2000

/** Budgets that are older than the pods by more than this are read again first. */
const BUDGETS_MAX_LAG_MS = 60_000

export type PodListing =
  | {
      readonly ok: true
      readonly verdicts: readonly RuledVerdict[]
      /** Why the drain is impossible; empty when it is possible. */
      readonly refused: readonly string[]
      readonly budgets: readonly PodDisruptionBudget[]
      /** Why `budgets` is empty, if they could not be read. */
      readonly budgetsUnread?: string
    }
  /**
   * The pods are unknown, or known only from before `since`, and have been requested. `failed` is
   * set when they could not be read.
   */
  | { readonly ok: false; readonly blocker: Blocker; readonly failed: boolean }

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
  const view = reconcile.answer('drain', node.name)
  const limits = reconcile.answer('budgets', 'all')
  // A list from the cache may lack pods that arrived after the last consistent list, so that one
  // must be from after the cordon.
  const consistentAt = view?.ok === true ? view.value.consistentAt : undefined
  const stale =
    view === undefined || (drain !== undefined && (consistentAt ?? view.at) < drain.since)
  if (
    stale ||
    !view.ok ||
    limits === undefined ||
    (limits.ok && limits.at < view.at - BUDGETS_MAX_LAG_MS)
  ) {
    askForPods(node, stale ? 0 : VIEW_POLL_MS, reconcile)
    if (view?.ok !== false)
      return {
        ok: false,
        failed: false,
        blocker: blocker('Draining', `listing the pods on node ${node.name}`),
      }
    const reason = view.refused === true ? 'Refused' : 'Draining'
    return {
      ok: false,
      failed: true,
      blocker: blocker(reason, `cannot list the pods on node ${node.name}: ${view.error}`),
    }
  }
  // An operator has to grant a missing permission. It must not silently turn the precheck off.
  if (!limits.ok && limits.refused === true) {
    askForPods(node, VIEW_POLL_MS, reconcile)
    return {
      ok: false,
      failed: true,
      blocker: blocker('Refused', `cannot read the PodDisruptionBudgets: ${limits.error}`),
    }
  }
  const { pods, daemonSets } = view.value
  // There may be too many budgets to read, or they may be too large. The Eviction API checks them
  // in any case.
  const budgets = limits.ok ? limits.value : []
  const found = filterPods({
    pods:
      drain === undefined ? pods : withoutReturned(pods, `${rollout.key} ${node.uid}`, reconcile),
    drain: drainOptionsOf(rollout, node),
    daemonSetExists: (namespace, name) => daemonSets.has(`${namespace}/${name}`),
    terminatingMs: (pod) => reconcile.now.mono - terminatingSince(pod, reconcile).mono,
  })
  if (!found.ok) return { ok: true, verdicts: [], refused: [found.error], budgets }
  const clock = drain === undefined ? undefined : { ...drain, nowMs: reconcile.now.wall }
  const verdicts = applyRules(found.verdicts, rollout.rules.drain.rules, clock)
  const refused = refusals(
    verdicts.flatMap((verdict) => (verdict.action === 'complete' ? [] : [verdict])),
  )
  return {
    ok: true,
    verdicts,
    refused,
    budgets,
    ...(limits.ok ? {} : { budgetsUnread: limits.error }),
  }
}

/** The taint that keeps pods off a cordoned node. */
export const CORDON_TAINTS: readonly Taint[] = [{ key: CORDON_TAINT, effect: 'NoSchedule' }]

/** When this controller first saw the pod's deletion timestamp. */
export const terminatingSince = (pod: DrainPod, reconcile: Reconcile): Moment =>
  reconcile.timers.since('podTerminating', pod.metadata?.uid ?? '')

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
  const begun = reconcile.timers.since('podsListed', drain).mono
  return pods.filter((pod) => {
    const arrived = reconcile.timers.since('podSeen', `${drain} ${pod.metadata?.uid ?? ''}`).mono
    if (untoleratedTaints(CORDON_TAINTS, pod.spec?.tolerations).length === 0)
      return arrived <= begun
    const owner = controllerOf(pod)
    if (owner === undefined) return true
    const ownerSeen = reconcile.timers.since(
      'podSeen',
      `${drain} ${owner.kind}/${pod.metadata?.namespace ?? ''}/${owner.name}`,
    ).mono
    return arrived <= Math.max(ownerSeen, begun + SCHEDULER_LAG_MS)
  })
}
