/**
 * Before the cordon: whether the node may be drained at all, and which pods could not be evicted
 * now (policy `drain.forecast`).
 */
import type { PodDisruptionBudget } from 'kubernetes-types/policy/v1.d.ts'
import { type Blocker, blocker } from '../../../api/reasons.ts'
import {
  allowsEviction,
  budgetsFor,
  ignoresBudgets,
  neverAllows,
} from '../../../kube/objects/pod-disruption-budget.ts'
import { evictionGraceSeconds } from '../../../suc/drain.ts'
import { planWarning, upToThree } from '../../reconcile/events.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { podName } from './filters.ts'
import { askForPods, type Looked, lookAtPods } from './look.ts'
import { skipsDrain } from './needed.ts'

/** What was seen may be so old. */
const MAX_AGE_MS = 60_000

/** While a pod holds the node, perhaps for hours. */
const HELD_MAX_AGE_MS = 20_000

export type Foreseen =
  /** `warning`: a pod would be refused now, and the policy only warns of it. */
  | { readonly drains: 'yes'; readonly warning?: Blocker }
  /** `unknown`: the pods are being read, or their evictions tried. */
  | { readonly drains: 'no' | 'unknown'; readonly blocker: Blocker }

/**
 * For a node that was passed over, `slowdown` multiplies the time between two reads, and no new
 * evictions are tried.
 */
export function precheckDrain(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  slowdown?: number,
): Foreseen {
  if (rollout.plan.spec.drain === undefined || skipsDrain(rollout, node, reconcile))
    return { drains: 'yes' }
  const looked = lookAtPods(rollout, node, undefined, reconcile)
  if (!looked.ok) return { drains: 'unknown', blocker: looked.blocker }
  const foreseen = judge(rollout, node, looked, slowdown, reconcile)
  askForPods(
    node,
    (slowdown ?? 1) * (foreseen.drains === 'no' ? HELD_MAX_AGE_MS : MAX_AGE_MS),
    reconcile,
  )
  return foreseen
}

function judge(
  rollout: Rollout,
  node: NodeView,
  looked: Looked & { ok: true },
  slowdown: number | undefined,
  reconcile: Reconcile,
): Foreseen {
  if (looked.refused.length > 0)
    return { drains: 'no', blocker: blocker('DrainImpossible', looked.refused.join('; ')) }
  const mode = rollout.rules.drain.forecast
  // Deletions ask no budget.
  if (mode === 'Off' || rollout.plan.spec.drain?.disableEviction === true) return { drains: 'yes' }
  const evict = looked.verdicts.flatMap(({ pod, action }) =>
    action === 'evict' && !leavesLater(pod) ? [pod] : [],
  )
  const [first, ...more] = forecast(evict, looked.budgets)
  if (first !== undefined) {
    const others = more.length === 0 ? '' : `; and ${more.length} more`
    const budget = first.budgets[0]?.metadata
    return obstacle(rollout, node, `${first.message}${others}`, reconcile, {
      blockedBy: `PodDisruptionBudget/${budget?.namespace ?? ''}/${budget?.name ?? ''}`,
      endedBy: endedBy(first, reconcile),
    })
  }
  return mode === 'Warn' ? { drains: 'yes' } : tryOut(rollout, node, evict, slowdown, reconcile)
}

/**
 * Pods whose budget allows nothing until the drain has begun. Longhorn removes the budget of an
 * instance manager when the node is cordoned and its volumes are detached; KubeVirt migrates a
 * virtual machine when the eviction of its pod is tried.
 */
const LEAVES_LATER =
  /^(longhorn\.io\/\w+ InstanceManager|kubevirt\.io\/\w+ VirtualMachineInstance)$/

const leavesLater = ({ metadata }: DrainPod): boolean =>
  metadata?.ownerReferences?.some(
    ({ apiVersion, kind, controller }) =>
      controller === true && LEAVES_LATER.test(`${apiVersion} ${kind}`),
  ) === true

function obstacle(
  rollout: Rollout,
  node: NodeView,
  message: string,
  reconcile: Reconcile,
  more: Partial<Blocker> = {},
): Foreseen {
  if (reconcile.timers.isNew('warned', `${rollout.key} ${node.name} ${message}`))
    reconcile.step(`forecast ${node.name}`, [
      planWarning(rollout.ref, node, 'DrainForecast', message),
    ])
  if (rollout.rules.drain.forecast !== 'Enforce')
    return {
      drains: 'yes',
      warning: blocker('DrainBlocked', `node ${node.name}: ${message}`, more),
    }
  return {
    drains: 'no',
    blocker: blocker('DrainForecastBlocked', `node ${node.name} is not cordoned: ${message}`, more),
  }
}

/** Budgets are not all that may refuse an eviction, so each is tried as a dry run. */
function tryOut(
  rollout: Rollout,
  node: NodeView,
  evict: readonly DrainPod[],
  slowdown: number | undefined,
  reconcile: Reconcile,
): Foreseen {
  if (evict.length === 0) return { drains: 'yes' }
  const tried = reconcile.answer('tries', node.name)
  const pods = evict.map(({ metadata }) => ({
    namespace: metadata?.namespace ?? '',
    name: metadata?.name ?? '',
    uid: metadata?.uid ?? '',
  }))
  const asked = tried?.ok === true && pods.every(({ uid }) => tried.value.asked.has(uid))
  if (!asked && slowdown !== undefined) return { drains: 'yes' }
  const grace = evictionGraceSeconds(rollout.plan.spec.drain ?? {})
  const details = { pods, ...(grace === undefined ? {} : { graceSeconds: grace }) }
  reconcile.ask(
    'tries',
    node.name,
    asked || tried?.ok === false ? (slowdown ?? 1) * HELD_MAX_AGE_MS : 0,
    details,
  )
  const unknown = (message: string): Foreseen => ({
    drains: 'unknown',
    blocker: blocker('DrainForecastBlocked', message),
  })
  if (tried?.ok === false)
    return unknown(`the evictions on node ${node.name} could not be tried: ${tried.error}`)
  if (!asked) return unknown(`the evictions on node ${node.name} are being tried`)
  const refused = evict.find((pod) => tried.value.refused.has(pod.metadata?.uid ?? ''))
  if (refused === undefined) return { drains: 'yes' }
  const why = tried.value.refused.get(refused.metadata?.uid ?? '')
  return obstacle(rollout, node, `pod ${podName(refused)} could not be evicted: ${why}`, reconcile)
}

/** A pod that the Eviction API would not let go now. */
export interface Obstacle {
  readonly pod: DrainPod
  /**
   * Only a change of a budget, or of the number of replicas, can end it. Otherwise it ends when
   * other pods are healthy.
   */
  readonly forever: boolean
  /** The PodDisruptionBudgets in the way. */
  readonly budgets: readonly PodDisruptionBudget[]
  readonly message: string
}

/**
 * Which of the pods to be evicted cannot go now, and which PodDisruptionBudget stands in the way.
 * Each pod is looked at alone: of two pods under a budget with room for one, neither is an
 * obstacle, since the second may go once the first is back elsewhere. Not to be asked with
 * `disableEviction`, which asks no budget.
 */
export function forecast(
  pods: readonly DrainPod[],
  budgets: readonly PodDisruptionBudget[],
): Obstacle[] {
  const obstacles: Obstacle[] = []
  for (const pod of pods) {
    if (ignoresBudgets(pod)) continue
    const inForce = budgetsFor(pod, budgets)
    const [budget, another] = inForce
    if (budget === undefined) continue
    if (another !== undefined) {
      const names = upToThree(inForce.map(budgetName))
      const message = `pod ${podName(pod)} is under several PodDisruptionBudgets (${names}); the Eviction API refuses such pods`
      obstacles.push({ pod, forever: true, budgets: inForce, message })
    } else if (!allowsEviction(pod, budget)) {
      const forever = neverAllows(budget) && !leavesLater(pod)
      obstacles.push({ pod, forever, budgets: inForce, message: blocked(pod, budget, forever) })
    }
  }
  return obstacles
}

/**
 * While a pod is made anew, it is missing in what its budget counts, and the budget seems to
 * require all pods. So a person is called only if that lasts.
 */
const FOREVER_MS = 60_000

export function endedBy({ pod, forever }: Obstacle, reconcile: Reconcile): 'cluster' | 'person' {
  return forever && reconcile.timers.elapsed('neverEvictable', pod.metadata?.uid ?? '', FOREVER_MS)
    ? 'person'
    : 'cluster'
}

function blocked(pod: DrainPod, budget: PodDisruptionBudget, forever: boolean): string {
  const { currentHealthy = 0, desiredHealthy = 0, expectedPods = 0 } = budget.status ?? {}
  const name = `PodDisruptionBudget ${budgetName(budget)}`
  return forever
    ? `pod ${podName(pod)} cannot be evicted: ${name} never allows it, because it requires ${desiredHealthy} of ${expectedPods} pods`
    : `pod ${podName(pod)} cannot be evicted now: ${name} allows no disruption (${currentHealthy} healthy, ${desiredHealthy} required)`
}

function budgetName(budget: PodDisruptionBudget): string {
  return `${budget.metadata?.namespace ?? ''}/${budget.metadata?.name ?? ''}`
}
