/** What was really wrong with the cluster, and when, by the API server's history. */
import type { HistoryWrite } from './fact.ts'
import { isReady, jobEnd, type SeenJob, type SeenNode } from './seen.ts'

export interface Trouble {
  /**
   * `damage`: a chart's Job has not succeeded, or a Deployment was given pods that cannot run.
   * `shortage`: a workload lacks pods for another reason, such as a node that is away.
   */
  readonly kind: 'damage' | 'shortage' | 'node' | 'controlPlane' | 'gate'
  readonly name: string
  readonly from: number
  /** Infinity while it lasts. */
  to: number
}

interface SeenWorkload {
  readonly spec?: {
    readonly replicas?: number
    readonly template?: { readonly spec?: { readonly nodeSelector?: unknown } }
  }
  readonly status?: Readonly<Record<string, number | undefined>>
}

export const lasts = ({ to }: Trouble): boolean => to === Number.POSITIVE_INFINITY

/** A workload that has never been available is no trouble: it was broken before. */
export function troublePast(): {
  readonly all: readonly Trouble[]
  take(write: HistoryWrite): void
} {
  const all: Trouble[] = []
  const open = new Map<string, Trouble>()
  const everWell = new Set<string>()

  function set(kind: Trouble['kind'], name: string, isWrong: boolean, mono: number): void {
    const key = `${kind} ${name}`
    const trouble = open.get(key)
    if (isWrong && trouble === undefined) {
      const begun = { kind, name, from: mono, to: Number.POSITIVE_INFINITY }
      all.push(begun)
      open.set(key, begun)
    } else if (!isWrong && trouble !== undefined) {
      trouble.to = mono
      open.delete(key)
    }
  }

  function take({ ref: { resource, namespace, name: given }, before, after, mono }: HistoryWrite) {
    const name = given ?? ((after ?? before) as SeenNode | undefined)?.metadata?.name ?? ''
    if (resource === 'nodes')
      return set('node', name, after !== undefined && !isReady(after as SeenNode), mono)
    if (resource === 'configmaps') {
      const { data } = (after ?? {}) as { readonly data?: { readonly state?: string } }
      return set('gate', name, data?.state === 'red', mono)
    }
    if (namespace !== 'kube-system') return
    if (resource === 'jobs')
      return set(
        'damage',
        name,
        after !== undefined && jobEnd(after as SeenJob) !== 'Complete',
        mono,
      )
    // Pods and nodes have the same condition.
    if (resource === 'pods' && /^(etcd|kube-apiserver)-/.test(name))
      return set('controlPlane', name, after === undefined || !isReady(after as SeenNode), mono)
    if (resource !== 'deployments' && resource !== 'daemonsets') return
    const { spec, status = {} } = (after ?? {}) as SeenWorkload
    const available = status['numberAvailable'] ?? status['availableReplicas'] ?? 0
    const isShort = available < (status['desiredNumberScheduled'] ?? spec?.replicas ?? 0)
    if (available > 0) everWell.add(name)
    if (!everWell.has(name)) return
    set('shortage', name, isShort, mono)
    set('damage', name, isShort && spec?.template?.spec?.nodeSelector !== undefined, mono)
  }

  return { all, take }
}
