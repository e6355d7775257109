/**
 * Guards for one node under one Plan. They run for each candidate, and again right before the
 * upgrade Job starts.
 */
import { LABEL_NODE } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { type TaintOutlook, taintOutlook, untoleratedTaints } from '../../kube/objects/taints.ts'
import type { Taint } from '../../kube/objects/types.ts'
import { applyJobName, nodePart } from '../../suc/names.ts'
import { tolerationsOf } from '../../suc/pod.ts'
import type { ClusterState, JobView, NodeView } from '../reconcile/cluster-state.ts'
import {
  DISK_PRESSURE_TAINT,
  diskPressureNote,
  hasCriticalPods,
  hasDiskPressure,
} from '../reconcile/disk-pressure.ts'
import { isNodeOnHold, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { releaseToUndo, type Rollout } from '../reconcile/rollout.ts'
import { planOfPods, repairsUnready } from '../reconcile/unready.ts'
import { needsManualRetry } from './failures.ts'
import { type NodeGuard, reasonGiven } from './guard.ts'
import { overtakes } from './queue.ts'

export const requireReadableRecord: NodeGuard = (_rollout, node) =>
  node.record === undefined || node.record.is === 'Ok'
    ? undefined
    : blocker(
        'RecordUnreadable',
        `cannot parse annotation drover.io/node-upgrade on node ${node.name} ` +
          `(${node.record.error}); correct or remove it`,
      )

export const requireNodeNotOnHold: NodeGuard = (_rollout, node) =>
  isNodeOnHold(node)
    ? blocker(
        'NodeHeld',
        `upgrades of node ${node.name} are on hold${reasonGiven(node.hold ?? '')}; ` +
          'to resume, remove annotation drover.io/hold from the node',
      )
    : undefined

export const requireNotDeleting: NodeGuard = (_rollout, node) =>
  node.deleting ? blocker('NodeDeleting', `node ${node.name} is being deleted`) : undefined

export const requireHostname: NodeGuard = (_rollout, node) => {
  if (node.hostnameOwner !== undefined)
    return blocker(
      'HostnameDuplicate',
      `node ${node.name} has the same kubernetes.io/hostname label as node ` +
        `${node.hostnameOwner}; give it a unique hostname`,
    )
  if (node.hostname === undefined || node.hostname === '')
    return blocker(
      'HostnameMissing',
      `node ${node.name} has no kubernetes.io/hostname label, so no Job can be scheduled on it`,
    )
  return undefined
}

/**
 * SUC's Job names contain a node's name only up to the first dot, so `w1.example` and `w1.test`
 * need the same Job name. Such nodes are upgraded one after the other.
 */
export const requireJobNameFree: NodeGuard = (rollout, node, reconcile) => {
  const shared = reconcile.once('shared names of Jobs', () => sharedParts(reconcile.cluster))
  if (shared.size === 0 || !shared.has(nodePart(node.name))) return undefined
  const { key, ref, plan, hash } = rollout
  const job = reconcile.jobNamed(ref.namespace, applyJobName(plan.metadata.name, node.name, hash))
  const owner = job?.labels[LABEL_NODE]
  const conflict =
    job !== undefined && owner !== undefined && owner !== node.name
      ? jobNameConflict(node, job, owner, key, reconcile)
      : undefined
  // If both nodes are claimed, the one that already has a Job goes first.
  if (recordOf(node).work?.plan === key) return conflict
  const other = reconcile
    .nodesInSlots(key)
    .find(
      (candidate) =>
        candidate.name !== node.name &&
        nodePart(candidate.name) === nodePart(node.name) &&
        !overtakes(rollout, node, candidate, reconcile),
    )
  if (other === undefined) return conflict
  if (!reconcile.isFailed(other, key) || !needsManualRetry(other, key, reconcile))
    return sharedJobName(node.name, other.name)
  return blocker(
    'JobNameConflict',
    `the Job for node ${node.name} would have the same name as the Job for node ${other.name}, ` +
      'whose upgrade failed; fix the failed node, then set annotation drover.io/retry on the Plan',
  )
}

/**
 * Blocks a node whose Job name is used by `owner`. That Job is deleted early once `owner` is done.
 */
export function jobNameConflict(
  node: NodeView,
  job: JobView,
  owner: string,
  plan: PlanKey,
  reconcile: Reconcile,
): Blocker {
  const other = reconcile.nodeNamed(owner)
  if (other === undefined || !reconcile.isFailed(other, plan)) reconcile.unwantedJobs.add(job.uid)
  return sharedJobName(node.name, owner)
}

/**
 * The shortened node names that several nodes share. Deleted nodes count while their Jobs exist.
 */
function sharedParts({ nodes, jobs }: ClusterState): ReadonlySet<string> {
  const names = [
    ...nodes.map(({ name }) => name),
    ...jobs.map(({ labels }) => labels[LABEL_NODE] ?? ''),
  ]
  const shared = new Set<string>()
  if (!names.some((name) => name.includes('.'))) return shared
  const first = new Map<string, string>()
  for (const name of names) {
    const part = nodePart(name)
    if ((first.get(part) ?? name) !== name) shared.add(part)
    first.set(part, name)
  }
  return shared
}

export const sharedJobName = (node: string, owner: string): Blocker =>
  blocker(
    'JobNameConflict',
    `the Job for node ${node} would have the same name as the Job for node ${owner}; ` +
      'waiting for the existing Job to be removed',
    {
      endedBy: 'cluster',
    },
  )

export const requireReady: NodeGuard = (rollout, node) => {
  if (!rollout.disruptive || node.ready === 'True' || repairsUnready(rollout, node))
    return undefined
  return notReadyBlocker(rollout, node)
}

/** @param detail continues the sentence about the node */
export function notReadyBlocker(rollout: Rollout, node: NodeView, detail = ''): Blocker {
  const bad = rollout.rollingBack && releaseToUndo(node, rollout.key, rollout.rollingBack)
  const remedy =
    bad === undefined
      ? ''
      : `, and may have the binary of ${bad.text}; if it does not recover, put the old one back as docs/reference/manual-rollback.md shows`
  return blocker(
    'NodeNotReady',
    `node ${node.name} is not Ready (Ready=${node.ready})${detail}${remedy}`,
    {
      blockedBy: `Node//${node.name}`,
    },
  )
}

export const requireTaintsTolerated: NodeGuard = (rollout, node) => {
  const { rules } = rollout
  const taints = untoleratedTaints(node.taints, tolerationsOf(planOfPods(rollout)))
  const withOutlook = (outlook: TaintOutlook): Taint | undefined =>
    taints.find((taint) => taintOutlook(taint, rules.temporaryTaints) === outlook)
  // The other taints of a node that is being removed do not matter.
  const taint = withOutlook('NodeLeaves') ?? withOutlook('Stays') ?? taints[0]
  if (taint === undefined) return requireAdmittedByKubelet(rollout, node)
  const isTemporary = taint !== withOutlook('Stays')
  return blocker(
    'UntoleratedTaint',
    `node ${node.name} has ${isTemporary ? 'the temporary ' : ''}taint ${taint.key}` +
      `${taint.value ? `=${taint.value}` : ''}:${taint.effect}, which the Plan does not tolerate` +
      diskPressureNote(node),
    isTemporary ? { endedBy: 'cluster' } : {},
  )
}

function requireAdmittedByKubelet({ plan }: Rollout, node: NodeView): Blocker | undefined {
  if (!hasDiskPressure(node) || hasCriticalPods(plan)) return undefined
  return blocker(
    'UntoleratedTaint',
    `the Plan tolerates the taint ${DISK_PRESSURE_TAINT}, but the kubelet would reject its pods` +
      diskPressureNote(node),
    { endedBy: 'cluster' },
  )
}
