/**
 * Finds the pods that cannot be evicted, and decides whether that resolves by itself. The controller,
 * `drover check` and the rehearsal all ask here.
 */
import {
  allowsEviction,
  anotherReplicaHelps,
  budgetsFor,
  ignoresBudgets,
  neverAllowsDisruption,
  syncFailure,
} from '../../../kube/objects/pod-disruption-budget.ts'
import type { PodDisruptionBudget } from '../../../kube/objects/types.ts'
import type { Rules } from '../../policy/rules.ts'
import { upToThree } from '../../reconcile/events.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { controllerOf, podName } from './filters.ts'
import { selectsPod } from './rules.ts'

export type ObstacleCause =
  /** Ends when other pods are healthy. */
  | 'Exhausted'
  /** An operator program manages the budget, and lifts it when its data is safe. */
  | 'Managed'
  /** The budget requires all its pods. This cause and the next two need manual action. */
  | 'NeverAllows'
  | 'Overlap'
  /** Kubernetes cannot count the budget's pods. */
  | 'SyncFailed'

/** A pod whose eviction the API server would refuse now. */
export interface EvictionObstacle {
  readonly pod: DrainPod
  readonly cause: ObstacleCause
  /** The PodDisruptionBudgets that block the eviction. */
  readonly budgets: readonly PodDisruptionBudget[]
  readonly message: string
}

/** The policy's `drain.freedByOperator`. */
export type FreedPods = Rules['drain']['freedByOperator']

export const isLasting = ({ cause }: EvictionObstacle): boolean =>
  cause !== 'Exhausted' && cause !== 'Managed'

const isNamed = (pod: DrainPod, freed: FreedPods): boolean =>
  freed.some((selector) => selectsPod(selector, pod))

/**
 * An operator program runs the pod itself, and may move it only after the cordon or the first
 * eviction, as Longhorn, KubeVirt, CloudNativePG and Strimzi do. Built-in API groups have no dot.
 */
export const isRunByOperator = (pod: DrainPod, freed: FreedPods): boolean =>
  controllerOf(pod)?.apiVersion.includes('.') === true || isNamed(pod, freed)

/** Owner references can form a cycle. */
const MAX_OWNING_PODS = 4

/**
 * Like `isRunByOperator`, but follows owners through the node's other pods. KubeVirt's pod for a
 * hot-plugged disk belongs to the virtual machine's pod, and leaves with it
 * (`RenderHotplugAttachmentPodTemplate`).
 */
export function leavesWithOperator(
  pod: DrainPod,
  podsOnNode: readonly DrainPod[],
  freed: FreedPods,
): boolean {
  let current: DrainPod | undefined = pod
  for (let depth = 0; current !== undefined && depth <= MAX_OWNING_PODS; depth++) {
    if (isRunByOperator(current, freed)) return true
    current = owningPod(current, podsOnNode)
  }
  return false
}

function owningPod(pod: DrainPod, candidates: readonly DrainPod[]): DrainPod | undefined {
  const owner = controllerOf(pod)
  if (owner?.kind !== 'Pod') return undefined
  return candidates.find(
    ({ metadata }) =>
      metadata?.name === owner.name && metadata.namespace === pod.metadata?.namespace,
  )
}

/** Longhorn's budgets have no owner. Neither did those of early KubeVirt versions. */
const GUARDED_WITHOUT_OWNER =
  /^(longhorn\.io\/\w+ InstanceManager|kubevirt\.io\/\w+ VirtualMachineInstance)$/

/** Who will change the budget, in words. Undefined if only a person does. */
export function managerOf(
  budget: PodDisruptionBudget,
  pod: DrainPod,
  freed: FreedPods,
): string | undefined {
  const controller = controllerOf(pod)
  const isGuarded = GUARDED_WITHOUT_OWNER.test(`${controller?.apiVersion} ${controller?.kind}`)
  const owner = budget.metadata?.ownerReferences?.[0] ?? (isGuarded ? controller : undefined)
  if (owner !== undefined) return `the operator of ${short(owner.kind)} ${short(owner.name)}`
  return isNamed(pod, freed) ? "the pod's operator" : undefined
}

/**
 * Returns the pods that cannot be evicted now, with the PodDisruptionBudgets that block them. Each
 * pod is checked separately: of two pods under a budget with room for one, neither is an obstacle,
 * because the second can go once the first is running elsewhere. Do not call this with
 * `disableEviction`, which bypasses budgets.
 */
export function findEvictionObstacles(
  pods: readonly DrainPod[],
  budgets: readonly PodDisruptionBudget[],
  freed: FreedPods,
): EvictionObstacle[] {
  return pods.flatMap((pod) => {
    const inForce = ignoresBudgets(pod) ? [] : budgetsFor(pod, budgets)
    const found = refusalBy(inForce, pod, freed)
    return found === undefined ? [] : { pod, budgets: inForce, ...found }
  })
}

function refusalBy(
  budgets: readonly PodDisruptionBudget[],
  pod: DrainPod,
  freed: FreedPods,
): Pick<EvictionObstacle, 'cause' | 'message'> | undefined {
  const [budget, another] = budgets
  if (budget === undefined) return undefined
  const subject = `pod ${podName(pod)}`
  if (another !== undefined)
    return {
      cause: 'Overlap',
      message:
        `${subject} has more than one PodDisruptionBudget (${upToThree(budgets.map(budgetName))}), ` +
        'which the Eviction API does not support',
    }
  if (allowsEviction(pod, budget)) return undefined
  const name = `PodDisruptionBudget ${budgetName(budget)}`
  const failure = syncFailure(budget)
  if (failure !== undefined)
    return {
      cause: 'SyncFailed',
      message: `Kubernetes cannot evaluate ${name}, which covers ${subject} (${short(failure)})`,
    }
  const { currentHealthy = 0, desiredHealthy = 0, expectedPods = 0 } = budget.status ?? {}
  if (!neverAllowsDisruption(budget))
    return {
      cause: 'Exhausted',
      message:
        `${name} (${currentHealthy} healthy, ${desiredHealthy} required) ` +
        `does not allow the eviction of ${subject} now`,
    }
  const manager = managerOf(budget, pod, freed)
  const remedy = anotherReplicaHelps(budget) ? '; another replica would allow it' : ''
  return manager === undefined
    ? {
        cause: 'NeverAllows',
        message:
          `${name} never allows the eviction of ${subject}, ` +
          `because it requires ${desiredHealthy} of ${expectedPods} pods to be healthy${remedy}`,
      }
    : { cause: 'Managed', message: `${subject} cannot be evicted until ${manager} lifts ${name}` }
}

/**
 * While a pod is being recreated, its budget does not count it and seems to require all pods. Rook
 * creates its next budgets before it deletes the last. So manual action is requested only if the
 * obstacle lasts.
 */
const LASTING_MS = 60_000

export function endedBy(obstacle: EvictionObstacle, { timers }: Reconcile): 'cluster' | 'person' {
  const uid = obstacle.pod.metadata?.uid ?? ''
  return isLasting(obstacle) && timers.keepAndCheckElapsed('neverEvictable', uid, LASTING_MS)
    ? 'person'
    : 'cluster'
}

export const budgetName = ({ metadata }: PodDisruptionBudget): string =>
  `${metadata?.namespace ?? ''}/${metadata?.name ?? ''}`

/** A tenant can put any text into an owner reference, and Kubernetes quotes it in its reason. */
const short = (text: string): string => text.slice(0, 253)
