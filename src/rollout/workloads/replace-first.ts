/** Whether a pod may keep running while its replacement starts. The controller and `check` ask here. */
import { ANNOTATION_REPLACE_FIRST, LABEL_TEMPLATE_HASH } from '../../api/policy/workloads.ts'
import { budgetsFor, syncFailure } from '../../kube/objects/pod-disruption-budget.ts'
import type {
  DeploymentSpec,
  Pod,
  PodDisruptionBudget,
  Service,
  Volume,
} from '../../kube/objects/types.ts'
import { replicaSetOf } from './identity.ts'

/** Two pods cannot corrupt each other's data through these. */
const PRIVATE_VOLUMES: ReadonlySet<string> = new Set<keyof Volume | 'image'>([
  'name',
  'configMap',
  'secret',
  'projected',
  'downwardAPI',
  'emptyDir',
  'image',
])

export const isPrivateVolume = (volume: Volume): boolean =>
  volume.csi?.readOnly === true || Object.keys(volume).every((key) => PRIVATE_VOLUMES.has(key))

const isNone = (value: number | string | undefined): boolean => /^0+%?$/.test(String(value))

export function strategyObstacle(strategy: DeploymentSpec['strategy']): string | undefined {
  if (strategy?.type === 'Recreate') return 'its strategy is Recreate'
  return isNone(strategy?.rollingUpdate?.maxSurge) ? 'its maxSurge is 0' : undefined
}

/** A mistyped value opts out too, so that it does not make a pod run twice. */
export const optOutOf = ({ metadata }: Pick<Pod, 'metadata'>): string | undefined =>
  (metadata?.annotations?.[ANNOTATION_REPLACE_FIRST] ?? 'true') === 'true'
    ? undefined
    : `its pod has annotation ${ANNOTATION_REPLACE_FIRST}`

/** Such a Service would lose a pod that is detached. */
export const hashSelectedBy = ({ spec }: Service): string | undefined =>
  spec?.selector?.[LABEL_TEMPLATE_HASH]

export const SERVICE_OBSTACLE = `a Service selects its ${LABEL_TEMPLATE_HASH}`

/**
 * Returns why the pod has to stop before its replacement starts, as a clause about its workload.
 * @param surgeObstacle what the Deployment's strategy and the Services have against it
 */
export function obstacleToReplacing(
  pod: Pod,
  surgeObstacle: string | undefined,
  budgets: readonly PodDisruptionBudget[],
): string | undefined {
  if (replicaSetOf(pod) === undefined) return 'it is not a Deployment'
  if (pod.spec?.volumes?.every(isPrivateVolume) === false)
    return 'its pod has a volume claim, a host path or another shared volume'
  return optOutOf(pod) ?? surgeObstacle ?? budgetObstacle(budgetsFor(pod, budgets))
}

function budgetObstacle([budget, another]: readonly PodDisruptionBudget[]): string | undefined {
  if (budget === undefined) return undefined
  if (another !== undefined) return 'it has several PodDisruptionBudgets'
  const { minAvailable, maxUnavailable, selector } = budget.spec ?? {}
  const { desiredHealthy = 0, expectedPods = 0 } = budget.status ?? {}
  // The extra pod would let the eviction pass, but such a budget means "ask first".
  const forbids = isNone(maxUnavailable) || minAvailable === '100%'
  // The status lags behind a budget that has just been relaxed.
  const needsMorePods =
    typeof minAvailable === 'number' && Math.min(minAvailable, desiredHealthy) > expectedPods
  if (forbids || needsMorePods || syncFailure(budget) !== undefined)
    return 'its PodDisruptionBudget allows no disruption'
  if ((budget.metadata?.ownerReferences?.length ?? 0) > 0 && desiredHealthy >= expectedPods)
    return 'an operator manages its PodDisruptionBudget'
  const keys = [
    ...Object.keys(selector?.matchLabels ?? {}),
    ...(selector?.matchExpressions ?? []).map(({ key }) => key),
  ]
  return keys.includes(LABEL_TEMPLATE_HASH)
    ? `its PodDisruptionBudget selects its ${LABEL_TEMPLATE_HASH}`
    : undefined
}
