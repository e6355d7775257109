/** The API objects of the cluster model. Each update gives the object a new resourceVersion. */
import type { JsonObject } from '../../base/json.ts'
import type { ControlPlaneComponent } from '../../kube/objects/node-config.ts'
import type {
  ClusterState,
  JobView,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
} from '../../rollout/public/state.ts'

export class ModelObjects {
  /** By `namespace/name`. */
  readonly plans: Map<string, PlanView>
  /** By name. */
  readonly nodes: Map<string, NodeView>
  readonly staticPods: Map<string, StaticPodView>
  /** By UID. */
  readonly jobs: Map<string, JobView>
  readonly pods: Map<string, PodView>
  private lastId = 0

  constructor({ plans, nodes, staticPods, jobs, pods }: ClusterState) {
    this.plans = new Map(plans.map((view) => [view.key, view]))
    this.nodes = new Map(nodes.map((node) => [node.name, node]))
    this.staticPods = new Map(staticPods.map((pod) => [pod.name, pod]))
    this.jobs = new Map(jobs.map((job) => [job.uid, job]))
    this.pods = new Map(pods.map((pod) => [pod.uid, pod]))
  }

  /** A unique value for a UID, a resourceVersion or a boot ID. */
  newId(): string {
    return `rehearsed-${++this.lastId}`
  }

  /** Adds a static pod that is new and Ready, in place of any earlier one. */
  startStaticPod(node: string, component: ControlPlaneComponent, image: string): void {
    const name = `${component}-${node}`
    const id = this.newId()
    this.staticPods.set(name, {
      name,
      node,
      component,
      image,
      revision: id,
      manifest: id,
      startedAt: id,
      ready: true,
      waiting: undefined,
    })
  }

  /** Adds the metadata that the API server sets on a new object. */
  asCreated(object: object, nowMs: number): JsonObject {
    const { metadata } = object as { readonly metadata?: object }
    const uid = this.newId()
    const creationTimestamp = new Date(nowMs).toISOString()
    return {
      ...object,
      metadata: { ...metadata, uid, resourceVersion: uid, creationTimestamp },
    } as JsonObject
  }

  updateNode(name: string, fields: Partial<NodeView>): void {
    const node = this.nodes.get(name)
    if (node === undefined) return
    this.nodes.set(name, { ...node, ...fields, resourceVersion: this.newId() })
  }

  /** Returns false if the Plan is missing or unreadable. */
  updatePlan(
    key: string,
    fieldsOf: (view: PlanView & { readonly plan: object }) => object,
  ): boolean {
    const view = this.plans.get(key)
    if (view?.plan === undefined) return false
    this.plans.set(key, { ...view, ...fieldsOf(view), resourceVersion: this.newId() } as PlanView)
    return true
  }

  /** Returns false if the Job is missing. */
  updateJob(uid: string, fields: Partial<JobView>): boolean {
    const job = this.jobs.get(uid)
    if (job === undefined) return false
    this.jobs.set(uid, { ...job, ...fields, resourceVersion: this.newId() })
    return true
  }

  deletePodsOfJob(uid: string): void {
    for (const pod of this.pods.values()) if (pod.jobUID === uid) this.pods.delete(pod.uid)
  }
}
