/** Which faults of charts and workloads count, and what explains them. */
import type { HealthRecord } from '../../api/state/plan-state.ts'
import { untoleratedTaints } from '../../kube/objects/taints.ts'
import type { AddOn, AddOnFault, AddOnReport } from '../reconcile/add-ons.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isAvailable, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { doServersDiffer } from './charts.ts'
import type { ComponentFault } from './evidence.ts'
import { disturbsByFailedRestart } from './failed-restarts.ts'
import { idOf, parseID } from './ids.ts'
import { isBeingUpgraded } from './node-faults.ts'
import { includes } from './read-add-ons.ts'
import type { Explanation } from './states.ts'
import { addedNamespaces } from './watch.ts'

/** As long as Kubernetes gives a Deployment to make progress by default. */
const ADD_ON_GRACE_MS = 600_000

/** RKE2's Calico chart installs an operator, whose workloads do not name the chart. */
export const CALICO_NAMESPACES = ['calico-system', 'tigera-operator']

type Missing = number | 'all'

export const isInScope = ({ origin, namespace }: AddOn, added: readonly string[]): boolean =>
  origin === 'Release' || namespace === undefined || added.includes(namespace)

/**
 * The release is to blame for its own parts. Other workloads count if they existed before the
 * rollout, and those of a user's application only until the version is qualified.
 */
export function counts(addOn: AddOn, record: HealthRecord, reconcile: Reconcile): boolean {
  const { origin, namespace = 'kube-system', createdAt = 0 } = addOn
  const added = addedNamespaces(reconcile)
  if (origin === 'Release') return true
  if (!isInScope(addOn, added) || createdAt > (record.beganAt ?? 0)) return false
  return origin !== 'Application' || record.phase === 'Active' || added.includes(namespace)
}

/** The nodes that any Plan has taken out of service. They are few. */
export const nodesAway = (reconcile: Reconcile): readonly NodeView[] =>
  reconcile.recorded.filter(
    (node) =>
      (isBeingUpgraded(node) || disturbsByFailedRestart(node, reconcile)) && !isAvailable(node),
  )

/**
 * Whether a DaemonSet's status counts the node. It leaves out one that is off unless the pods
 * tolerate its NoSchedule taint (kubernetes/pkg/controller/daemon, NodeShouldRunDaemonPod).
 */
const wantsPodOn = ({ nodeSelector = {}, tolerations }: AddOnFault, node: NodeView): boolean =>
  Object.entries(nodeSelector).every(([key, value]) => node.labels[key] === value) &&
  untoleratedTaints(node.taints, tolerations).every(
    ({ key, effect }) => effect !== 'NoSchedule' || !/\/(not-ready|unreachable)$/.test(key),
  )

/** How many pods are missing, except those of a DaemonSet on nodes that are off or new. */
export function missingPods(fault: AddOnFault, reconcile: Reconcile): Missing {
  const { kind, missing, available, updated } = fault
  const absent = kind === 'DaemonSet' ? absentNodes(reconcile) : []
  // The pod on a new node may well work, so it explains neither an outage nor a stuck update.
  const mayBeStarting = available > 0 && updated === undefined
  const excused = absent.filter(
    (node) => (node.ready !== 'True' || mayBeStarting) && wantsPodOn(fault, node),
  )
  if (missing <= excused.length) return 0
  return available === 0 ? 'all' : missing - excused.length
}

const absentNodes = (reconcile: Reconcile): readonly NodeView[] =>
  reconcile.once('absent nodes', () => {
    const joinedSince = stampNow(reconcile) - ADD_ON_GRACE_MS
    return reconcile.cluster.nodes.filter((node) =>
      node.ready === 'True' ? node.createdAt > joinedSince : !isBeingUpgraded(node),
    )
  })

/** How many more pods are missing than before. */
export function increaseOf(missing: Missing, before: Missing = 0): number {
  if (before === 'all') return 0
  return missing === 'all' ? Number.POSITIVE_INFINITY : missing - before
}

export function addOnFaults(
  report: AddOnReport,
  record: HealthRecord,
  reconcile: Reconcile,
): readonly ComponentFault[] {
  const { baseline = {}, problems = [] } = record
  const faults = report.faults.flatMap((fault): ComponentFault[] => {
    const id = idOf(fault)
    const wasRecreated = problems.includes(id) && isInScope(fault, addedNamespaces(reconcile))
    if (!counts(fault, record, reconcile) && !wasRecreated) return []
    const missing = missingPods(fault, reconcile)
    if (missing === 0 && !(id in baseline)) return []
    const increase = increaseOf(missing, baseline[id])
    return [
      {
        id,
        message: fault.message,
        graceMs: ADD_ON_GRACE_MS,
        extent: increase > 0 ? extentOf(fault) : 'AsBefore',
        explanation: explanationOf(fault, increase, reconcile),
        progress: fault.updated,
      },
    ]
  })
  return [...faults, ...lostServices(report, record, reconcile)]
}

function extentOf({ kind, available, updated }: AddOnFault): ComponentFault['extent'] {
  if (kind === 'Job') return 'Unfinished'
  if (available === 0) return 'Outage'
  return updated === undefined ? 'Partial' : 'Unfinished'
}

function explanationOf(
  fault: AddOnFault,
  increase: number,
  reconcile: Reconcile,
): Explanation | undefined {
  if (fault.kind === 'Job' && doServersDiffer(reconcile)) return 'WaitingForServers'
  if (increase <= 0) return undefined
  const away = nodesAway(reconcile)
  const firstSeen = reconcile.timers.keepAndGetStart(
    'faultStep',
    `${idOf(fault)} ${fault.updated}`,
  ).wall
  // A large rollout always has a node away, so one that left later explains only a missing
  // replica, not an outage or an update that is stuck.
  const isExplained =
    away.some((node) => disturbsByFailedRestart(node, reconcile)) ||
    away.some((node) => Date.parse(recordOf(node).work?.claimedAt ?? '') <= firstSeen) ||
    (fault.updated === undefined && increase <= away.length)
  return isExplained ? 'NodeInProgress' : undefined
}

function lostServices(
  report: AddOnReport,
  { providers = {} }: HealthRecord,
  reconcile: Reconcile,
): readonly ComponentFault[] {
  // Earlier releases also stored a tenant's workload that had the annotation of a bundled chart.
  const namespaces = ['kube-system', ...CALICO_NAMESPACES, ...addedNamespaces(reconcile)]
  return Object.entries(providers)
    .filter(([service]) => report.providers?.every((other) => other.service !== service))
    .filter(([, id]) => includes(report, id) && namespaces.includes(parseID(id).namespace))
    .map(([service, id]) => ({
      id,
      message: `the cluster has lost its ${service}: ${id} was removed or scaled to zero`,
      graceMs: ADD_ON_GRACE_MS,
      extent: 'Outage',
    }))
}

/** Returns the record's `providers`. A service is forgotten when a workload out of scope has it. */
export function trackProviders(
  { providers = [] }: AddOnReport,
  record: HealthRecord,
  reconcile: Reconcile,
): HealthRecord['providers'] {
  const lost = Object.entries(record.providers ?? {}).filter(([service]) =>
    providers.every((other) => other.service !== service),
  )
  const present = providers
    .filter((provider) => counts(provider, record, reconcile))
    .map((provider) => [provider.service, idOf(provider)] as const)
  return Object.fromEntries([...lost, ...present])
}
