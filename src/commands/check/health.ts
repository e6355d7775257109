/** Checks the workloads and static pods that count for the cluster's health. */
import { plural } from '../../base/text.ts'
import {
  ADD_ON_NAMESPACE,
  listWorkloads,
  WORKLOAD_KINDS,
  workloadFault,
} from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { isInScope, staticPodsDown } from '../../rollout/public/decisions.ts'
import { type ClusterState, componentDown, createReconcile } from '../../rollout/public/state.ts'
import { attempt, failureOf } from '../../inspect/cluster/attempt.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

export async function checkHealth(client: Client, cluster: ClusterState): Promise<CheckOutcome> {
  const added = (cluster.policies ?? []).flatMap((view) =>
    view.is === 'Ok' ? view.policy.spec.health.namespaces : [],
  )
  const reads = await Promise.all(
    WORKLOAD_KINDS.map((kind) =>
      attempt(`${kind}s in ${ADD_ON_NAMESPACE}`, listWorkloads(client, kind, added)),
    ),
  )
  const lists = reads.flatMap((read) => (read.is === 'Ok' ? read.value : []))
  const workloads = lists
    .flatMap((list) => list.workloads)
    .filter((workload) => isInScope(workload, added))
  const unavailable = workloads.flatMap(workloadFault).map(
    ({ kind, namespace = ADD_ON_NAMESPACE, name, message }): CheckProblem => ({
      code: 'WorkloadUnavailable',
      severity: 'warning',
      object: `${kind}/${namespace}/${name}`,
      message,
      fix: 'Repair the workload first. The upgrade may restart its remaining pods.',
    }),
  )
  const [gap] = lists.flatMap((list) => list.unread ?? [])
  return {
    problems: [...degradation(cluster), ...staticPodProblems(cluster), ...unavailable],
    passed: `${plural(workloads.length, 'system workload')}, none with unavailable pods`,
    notChecked:
      failureOf(...reads) ??
      (gap && `cannot read workloads outside ${gap.except.join(', ')}: ${gap.why}`),
  }
}

/** The controller also knows what has vanished, and what keeps failing. */
function degradation({ plans }: ClusterState): readonly CheckProblem[] {
  const health = plans
    .map(({ plan }) => plan?.status.health)
    .find((found) => found?.state === 'Degraded')
  if (health === undefined) return []
  const message = `the cluster has been degraded since ${health.since}: ${health.message}`
  const fix = 'Repair that first, unless this upgrade is the fix.'
  return [{ code: 'ClusterDegraded', severity: 'warning', message, fix }]
}

/** Other checks report a node that is not Ready, and one whose etcd or API server is down. */
function staticPodProblems(cluster: ClusterState): readonly CheckProblem[] {
  const reconcile = createReconcile(cluster)
  return staticPodsDown(reconcile)
    .filter(({ node }) => node.ready === 'True' && componentDown(node, reconcile) === undefined)
    .map(({ name, message }) => ({
      code: 'StaticPodDown',
      severity: 'warning',
      object: `Pod/${ADD_ON_NAMESPACE}/${name}`,
      message,
      fix: "Read the pod's log, and repair it first. An upgrade does not verify a pod that was already down.",
    }))
}
