/** Answers the question `workload` from the pods of the cluster model. */
import { getOrSet } from '../../base/cached.ts'
import { workloadPod } from '../../controller/public/reads.ts'
import { podReady } from '../../kube/objects/pod-disruption-budget.ts'
import { isDetachedPod, workloadOfPod } from '../../rollout/public/drains.ts'
import type { DrainPod, WorkloadID, WorkloadPod, WorkloadView } from '../../rollout/public/state.ts'
import { type ProtectionFacts, surgeObstacleOf } from '../cluster/protection-facts.ts'
import type { Snapshot } from './snapshot.ts'

/** A node hardly ever runs a quarter of a larger workload, so pacing it would only cost CPU time. */
const MAX_PACED_PODS = 200

interface TrackedWorkload {
  /** By UID. */
  readonly pods: Map<string, WorkloadPod>
  readonly surgeObstacle: string | undefined
  /** The pods that were Ready in the snapshot. The model does not wait for the others. */
  desired: number
  /** Until a pod changes. */
  view?: WorkloadView | undefined
}

export class WorkloadViews {
  /** The detached pods of the snapshot whose replacement is assumed to be starting. */
  readonly awaitingReplacement: readonly DrainPod[]
  private readonly workloads = new Map<WorkloadID, TrackedWorkload>()
  private readonly facts: ProtectionFacts

  constructor({ pods, state }: Snapshot, facts: ProtectionFacts) {
    this.facts = facts
    const detached: DrainPod[] = []
    for (const [node, onNode] of pods)
      for (const pod of onNode) {
        this.update(pod, node)
        const workload = this.workloadOf(pod)
        if (isDetachedPod(pod)) detached.push(pod)
        else if (workload !== undefined && podReady(pod)) workload.desired++
      }
    // What has stalled a Plan stays broken.
    const stalled = state.plans.flatMap((view) =>
      view.plan !== undefined && view.state.is === 'Ok'
        ? Object.entries(view.state.value?.workloads?.stalled ?? {})
        : [],
    )
    for (const [id, expected] of stalled) expectPods(this.workloads.get(id), expected)
    this.awaitingReplacement = detached.filter((pod) => this.workloadOf(pod)?.desired === 0)
    for (const pod of detached) expectPods(this.workloadOf(pod), 1)
  }

  /** @param node undefined for a pod that fits nowhere */
  update(pod: DrainPod, node: string | undefined): void {
    const workload = this.workloadOf(pod)
    const seen = workload && workloadPod(pod, 0)
    if (workload === undefined || seen === undefined) return
    workload.view = undefined
    workload.pods.set(seen.uid, {
      ...seen,
      node: node ?? '',
      // It matters only whether a pod is newer than the drain.
      createdAt: pod.status?.phase === 'Pending' ? Number.MAX_SAFE_INTEGER : 0,
      condition:
        node === undefined ? { is: 'Unschedulable', why: 'no node accepts it' } : seen.condition,
    })
  }

  delete(pod: DrainPod): void {
    const workload = this.workloadOf(pod)
    if (workload === undefined) return
    workload.view = undefined
    workload.pods.delete(pod.metadata?.uid ?? '')
  }

  minReadyMsOf(pod: DrainPod): number {
    return this.facts.deployments.get(workloadOfPod(pod) ?? '')?.minReadyMs ?? 0
  }

  viewOf(id: WorkloadID): WorkloadView {
    const workload = this.workloads.get(id)
    if (workload === undefined || workload.desired > MAX_PACED_PODS) return { is: 'Gone' }
    const [, namespace = '', name = ''] = id.split('/')
    workload.view ??= {
      is: 'Present',
      ref: { namespace, name, uid: id },
      desired: workload.desired,
      isAddOn: false,
      isOrdered: false,
      selectedLabels: [],
      minReadyMs: 0,
      startMs: 0,
      surgeObstacle: workload.surgeObstacle,
      pods: [...workload.pods.values()],
    }
    return workload.view
  }

  private workloadOf(pod: DrainPod): TrackedWorkload | undefined {
    const id = workloadOfPod(pod)
    if (id === undefined) return undefined
    return getOrSet(this.workloads, id, () => ({
      pods: new Map(),
      surgeObstacle: surgeObstacleOf(id, pod, this.facts),
      desired: 0,
    }))
  }
}

function expectPods(workload: TrackedWorkload | undefined, atLeast: number): void {
  if (workload !== undefined) workload.desired = Math.max(workload.desired, atLeast)
}
