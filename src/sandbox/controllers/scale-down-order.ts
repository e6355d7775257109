/** Source: Kubernetes, `ActivePodsWithRanks` in pkg/controller/controller_utils.go. */
import type { Pod } from '../../kube/objects/types.ts'
import type { Stored } from '../kinds.ts'
import { hasReadyCondition } from './workloads.ts'

type Comparison = (a: Stored<Pod>, b: Stored<Pod>) => number

const PHASES = ['Pending', 'Unknown', 'Running']
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost'

/** Returns first the pods that a ReplicaSet deletes first. `related` are all of its Deployment. */
export function inScaleDownOrder(
  pods: readonly Stored<Pod>[],
  related: readonly Pod[],
  now: number,
): readonly Stored<Pod>[] {
  const comparisons = [
    lowest(({ spec }) => Number(spec?.nodeName !== undefined)),
    lowest(({ status }) => PHASES.indexOf(status?.phase ?? 'Pending')),
    lowest((pod) => Number(hasReadyCondition(pod))),
    lowest(({ metadata }) => Number(metadata?.annotations?.[DELETION_COST] ?? 0)),
    lowest((pod) => -related.filter(({ spec }) => spec?.nodeName === pod.spec?.nodeName).length),
    latest(now, readySince),
    lowest((pod) => -restartsOf(pod)),
    latest(now, ({ metadata }) => metadata?.creationTimestamp),
  ]
  return pods.toSorted(
    (a, b) => comparisons.map((compare) => compare(a, b)).find((order) => order !== 0) ?? 0,
  )
}

const lowest =
  (valueOf: (pod: Pod) => number): Comparison =>
  (a, b) =>
    valueOf(a) - valueOf(b)

/** Ages within the same power of two of nanoseconds are ordered by UID. */
function latest(now: number, timeOf: (pod: Pod) => string | undefined): Comparison {
  const byAge = lowest((pod) => {
    const ageMs = now - Date.parse(timeOf(pod) ?? '')
    return ageMs > 0 ? Math.floor(Math.log2(ageMs * 1e6)) : -1
  })
  return (a, b) => {
    if (timeOf(a) === timeOf(b)) return 0
    return byAge(a, b) || (a.metadata.uid < b.metadata.uid ? -1 : 1)
  }
}

const readySince = (pod: Pod): string | undefined =>
  pod.status?.conditions?.find(({ type, status }) => type === 'Ready' && status === 'True')
    ?.lastTransitionTime

const restartsOf = ({ status }: Pod): number =>
  Math.max(0, ...(status?.containerStatuses ?? []).map(({ restartCount }) => restartCount))
