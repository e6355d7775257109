/**
 * What was really wrong with the cluster, and when, by what the simulated kubelets and Kubernetes
 * controllers have reported of their machines and pods.
 */
import type { HistoryWrite } from './fact.ts'
import { isReady, isServer, jobEnd, kubeletOf, type SeenJob, type SeenNode } from './seen.ts'

export interface Trouble {
  /**
   * `damage`: a workload was given pods that cannot run, or none.
   * `shortage`: a workload lacks pods for another reason, such as a node that is away.
   * `chart`: the Job of a bundled chart has not succeeded, which is normal while servers differ.
   * `lateChart`: the same while they do not.
   */
  readonly kind: 'damage' | 'shortage' | 'chart' | 'lateChart' | 'node' | 'staticPod' | 'gate'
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

const STATIC_POD = /^(?:etcd|kube-(?:apiserver|scheduler|proxy)|\w+-controller-manager)-(.*)/

export const lasts = ({ to }: Trouble): boolean => to === Number.POSITIVE_INFINITY

/** The name of the node that the trouble is on, if any. */
export const nodeOf = ({ kind, name }: Trouble): string | undefined =>
  kind === 'node' ? name : STATIC_POD.exec(name)?.[1]

/** Returns true when the trouble has come a third time, with recoveries shorter than `pauseMs`. */
export function hasKeptReturning(
  trouble: Trouble,
  all: readonly Trouble[],
  pauseMs: number,
): boolean {
  const previous = (later: Trouble | undefined) =>
    later &&
    all.findLast(
      ({ kind, name, from, to }) =>
        kind === later.kind &&
        name === later.name &&
        from < later.from &&
        later.from - to < pauseMs,
    )
  return previous(previous(trouble)) !== undefined
}

/** A workload that has never been available is no trouble: it was broken before, or is a user's. */
export function troublePast(): {
  readonly all: readonly Trouble[]
  take(write: HistoryWrite): void
} {
  const all: Trouble[] = []
  const open = new Map<string, Trouble>()
  const everWell = new Set<string>()
  const nodes = new Map<string, SeenNode>()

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

  function setChart(name: string, isWrong: boolean, mono: number): void {
    const servers = [...nodes.values()].filter((node) => isServer(node) && isReady(node))
    set('chart', name, isWrong, mono)
    set('lateChart', name, isWrong && new Set(servers.map(kubeletOf)).size <= 1, mono)
  }

  function takeNode(name: string, node: SeenNode | undefined, mono: number): void {
    if (node === undefined) nodes.delete(name)
    else nodes.set(name, node)
    set('node', name, node !== undefined && !isReady(node), mono)
    for (const trouble of open.values()) {
      if (trouble.kind === 'chart') setChart(trouble.name, true, mono)
      if (node === undefined && nodeOf(trouble) === name)
        set(trouble.kind, trouble.name, false, mono)
    }
  }

  function takeWorkload(name: string, { spec, status = {} }: SeenWorkload, mono: number): void {
    const available = status['numberAvailable'] ?? status['availableReplicas'] ?? 0
    const isShort = available < (status['desiredNumberScheduled'] ?? spec?.replicas ?? 0)
    if (available > 0) everWell.add(name)
    if (!everWell.has(name)) return
    const cannotRun = isShort && spec?.template?.spec?.nodeSelector !== undefined
    set('shortage', name, isShort, mono)
    set('damage', name, cannotRun || spec?.replicas === 0, mono)
  }

  function take({ ref: { resource, namespace, name: given }, before, after, mono }: HistoryWrite) {
    const name = given ?? ((after ?? before) as SeenNode | undefined)?.metadata?.name ?? ''
    if (resource === 'nodes') return takeNode(name, after as SeenNode | undefined, mono)
    if (resource === 'configmaps') {
      const { data } = (after ?? {}) as { readonly data?: { readonly state?: string } }
      return set('gate', name, data?.state === 'red', mono)
    }
    if (namespace !== 'kube-system' && namespace !== 'calico-system') return
    if (resource === 'jobs' && name.startsWith('helm-install-rke2-'))
      return setChart(name, after !== undefined && jobEnd(after as SeenJob) !== 'Complete', mono)
    // Pods and nodes have the same condition.
    if (resource === 'pods' && nodes.has(STATIC_POD.exec(name)?.[1] ?? ''))
      return set('staticPod', name, after === undefined || !isReady(after as SeenNode), mono)
    if (resource === 'deployments' || resource === 'daemonsets')
      takeWorkload(name, after ?? {}, mono)
  }

  return { all, take }
}
