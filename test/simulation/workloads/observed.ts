/** The cluster as the API server's history shows it. Reads none of Drover's records. */
import type { Deployment, Node, Pod, PodDisruptionBudget } from '../../../src/kube/objects/types.ts'
import { controllingOwner, isTrue, type Stored } from '../../../src/sandbox/kinds.ts'
import type { Write } from '../../../src/sandbox/server/types.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'

/** By name. Applications are in the namespace `default`. */
export class ObservedObjects {
  readonly nodes = new Map<string, Stored<Node>>()
  readonly pods = new Map<string, Stored<Pod>>()
  /** Also StatefulSets, of which only the common fields are read. */
  readonly workloads = new Map<string, Stored<Deployment>>()
  readonly budgets = new Map<string, Stored<PodDisruptionBudget>>()
  /** Applications that have had a Ready pod. */
  private readonly started = new Set<string>()
  private readonly deleted = new Set<string>()

  apply(write: Write): void {
    const tables: Record<string, Map<string, unknown>> = {
      nodes: this.nodes,
      pods: this.pods,
      deployments: this.workloads,
      statefulsets: this.workloads,
      poddisruptionbudgets: this.budgets,
    }
    const { ref, before, after } = write
    if (after !== undefined) tables[ref.resource]?.set(after.metadata.name, after)
    else if (before !== undefined) tables[ref.resource]?.delete(before.metadata.name)
    const pod = podChangeOf(write).after
    if (isServingPod(pod)) this.started.add(applicationOf(pod))
    const isWorkload = tables[ref.resource] === this.workloads
    if (isWorkload && before !== undefined && after === undefined)
      this.deleted.add(before.metadata.name)
  }

  /** It has served, its owner still wants it, and none of its pods is Ready. */
  isDown(application: string): boolean {
    if (!this.started.has(application) || this.deleted.has(application)) return false
    if (this.workloads.get(application)?.spec?.replicas === 0) return false
    return !this.podsOf(application).some(isServingPod)
  }

  podsOf(application: string): Stored<Pod>[] {
    return [...this.pods.values()].filter(
      (pod) => applicationOf(pod) === application && pod.metadata.deletionTimestamp === undefined,
    )
  }
}

export const concernsApplications = ({ ref, status, dryRun }: Write): boolean =>
  status < 300 && !dryRun && (ref.resource === 'nodes' || ref.namespace === 'default')

export const applicationOf = (pod: Pod | undefined): string => pod?.metadata?.labels?.['app'] ?? ''

const isAlive = (pod: Pod | undefined): pod is Pod =>
  pod !== undefined && pod.metadata?.deletionTimestamp === undefined

export const isServingPod = (pod: Pod | undefined): boolean =>
  isAlive(pod) && isTrue(pod.status?.conditions, 'Ready')

export const isStrayPod = (pod: Pod | undefined): boolean =>
  isAlive(pod) &&
  (controllingOwner(pod) === undefined || 'drover.io/detached' in (pod.metadata?.labels ?? {}))

export const podChangeOf = ({ ref, before, after }: Write) =>
  (ref.resource === 'pods' ? { before, after } : {}) as {
    before?: Stored<Pod>
    after?: Stored<Pod>
  }

export type DrainWrite = 'cordon' | 'uncordon' | 'detach' | 'reattach' | 'eviction'

/** A deletion counts as an eviction. */
export function drainWriteOf(write: Write): DrainWrite | undefined {
  if (write.user !== CONTROLLER || !concernsApplications(write)) return undefined
  if (write.ref.resource === 'nodes') {
    const [was, is] = [write.before, write.after].map(
      (node) => (node as Node | undefined)?.spec?.unschedulable === true,
    )
    if (was === is) return undefined
    return is ? 'cordon' : 'uncordon'
  }
  const { before, after } = podChangeOf(write)
  if (!isAlive(before)) return undefined
  if (!isAlive(after)) return 'eviction'
  if (isStrayPod(before) === isStrayPod(after)) return undefined
  return isStrayPod(after) ? 'detach' : 'reattach'
}
