/** Whether a pod's tolerations allow it on a tainted node, by the rules of the scheduler. */
import { cachedByObject } from '../../base/cached.ts'
import type { Taint, Toleration } from './types.ts'

/** The key of the taint that Kubernetes gives to a cordoned node. */
export const CORDON_TAINT = 'node.kubernetes.io/unschedulable'

/** An empty key with `Exists` tolerates all taints; an empty effect tolerates all effects. */
export function tolerates(toleration: Toleration, taint: Taint): boolean {
  if (
    toleration.effect !== undefined &&
    toleration.effect !== '' &&
    toleration.effect !== taint.effect
  )
    return false
  if (toleration.key !== undefined && toleration.key !== '' && toleration.key !== taint.key)
    return false
  switch (toleration.operator ?? '') {
    case '':
    case 'Equal':
      return (toleration.value ?? '') === (taint.value ?? '')
    case 'Exists':
      return true
    default:
      return false
  }
}

const KEEP_OUT: ReadonlySet<string> = new Set(['NoSchedule', 'NoExecute'])

/** Returns the taints that keep the pod off the node. `PreferNoSchedule` never does. */
export function untoleratedTaints(
  taints: readonly Taint[] | undefined,
  tolerations: readonly Toleration[] | undefined,
): Taint[] {
  return (taints ?? []).filter(
    (taint) =>
      KEEP_OUT.has(taint.effect) &&
      !(tolerations ?? []).some((toleration) => tolerates(toleration, taint)),
  )
}

/** What becomes of a taint without manual action. */
export type TaintOutlook = 'Passes' | 'NodeLeaves' | 'Stays'

const PASSING = [
  // An operator sets out-of-service.
  /^node\.kubernetes\.io\/(?!out-of-service$)/,
  // Clouds, CNIs and CSI drivers keep pods off a node until they have set it up.
  /[/-](not-ready|uninitialized|unregistered)$/,
  /^(ignore|startup|status)-taint\.cluster-autoscaler\.kubernetes\.io\//,
]

/** Autoscalers and termination handlers set these before they remove a machine. */
const LEAVING = [
  /^ToBeDeletedByClusterAutoscaler$/,
  /^karpenter\.sh\//,
  /^node\.cloudprovider\.kubernetes\.io\//,
  /^aws-node-termination-handler\//,
  /^cloud\.google\.com\/impending-node-termination$/,
]

/** Cached, because each reconcile asks again for every tainted node. */
const outlookByKey = cachedByObject(({ key }: Taint): TaintOutlook => {
  if (PASSING.some((pattern) => pattern.test(key))) return 'Passes'
  return LEAVING.some((pattern) => pattern.test(key)) ? 'NodeLeaves' : 'Stays'
})

/** @param temporary further keys, from a policy */
export function taintOutlook(taint: Taint, temporary: readonly string[] = []): TaintOutlook {
  return temporary.includes(taint.key) ? 'Passes' : outlookByKey(taint)
}
