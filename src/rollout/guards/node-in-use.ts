/**
 * Blocks a node that is in use by something else: another Plan, another controller, a provisioner,
 * or an operator who cordoned it.
 */
import { LABEL_NODE } from '../../api/names.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import type { JobView, NodeView } from '../reconcile/cluster-state.ts'
import { isActive, isOver } from '../reconcile/job.ts'
import { isListedForAdoption, isServer, recordOf } from '../reconcile/node.ts'
import { orphanWait } from '../reconcile/orphan.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'

/**
 * A non-disruptive Plan may run on a node where another Plan has failed, because it may be meant to
 * repair the node. Work in the node record always blocks, even if the kubelet may have forged it
 * and it occupies no slot.
 */
export const requireNotBusy: NodeGuard = (rollout, node, reconcile) => {
  const { work } = recordOf(node)
  const plan = work?.plan ?? rollout.key
  const others =
    plan === rollout.key ? reconcile.othersOn(node, rollout.key) : [{ plan, failed: false }]
  const other = others.find(({ failed }) => !failed || rollout.disruptive)
  if (other === undefined) return undefined
  const wait = work?.plan === other.plan ? orphanWait(node, work, reconcile) : undefined
  if (wait !== undefined)
    return blocker(
      'NodeBusy',
      `Plan ${other.plan} was deleted while it was upgrading node ${node.name}; ${wait}`,
      {
        blockedBy: `Node//${node.name}`,
      },
    )
  const blockedBy = `Plan/${other.plan}`
  return other.failed
    ? blocker(
        'NodeBusy',
        `node ${node.name} stays cordoned because Plan ${other.plan} failed to upgrade it; ` +
          'fix the node, then set annotation drover.io/retry on that Plan',
        { blockedBy, endedBy: 'person' },
      )
    : blocker('NodeBusy', `node ${node.name} is being upgraded by Plan ${other.plan}`, {
        blockedBy,
      })
}

/** Returns true when the node is cordoned, but not by Drover. */
export const isCordonedByOthers = (node: NodeView): boolean =>
  node.unschedulable && recordOf(node).cordon === undefined

/**
 * What to do with a node that was cordoned outside Drover. By default servers are skipped, because
 * each one is an etcd member, and other nodes are upgraded last and stay cordoned.
 */
export function whenCordoned({ rules }: Rollout, node: NodeView): 'Skip' | 'Last' | 'Include' {
  return rules.budget.alreadyUnavailable ?? (isServer(node) ? 'Skip' : 'Last')
}

export const requireNotCordonedByOthers: NodeGuard = (rollout, node) =>
  rollout.disruptive && isCordonedByOthers(node) && whenCordoned(rollout, node) === 'Skip'
    ? blocker(
        'CordonedByOthers',
        `${isServer(node) ? 'server' : 'node'} ${node.name} was cordoned outside Drover` +
          `${node.cordonOwner === undefined ? '' : ` (by ${node.cordonOwner})`}; ` +
          'uncordon it to allow its upgrade',
      )
    : undefined

/**
 * Blocks nodes whose cluster is provisioned and upgraded by another tool. Plans that upgrade
 * something other than Kubernetes, such as Rancher's system-agent-upgrader, still run there.
 */
export const requireNotManagedElsewhere: NodeGuard = (
  { kubernetes, rules },
  { name, provisioner },
) => {
  if (!kubernetes || provisioner === undefined || rules.managedElsewhere === 'Ignore')
    return undefined
  if (provisioner === 'RKE1')
    return blocker(
      'UnsupportedDistribution',
      `node ${name} appears to run RKE1, which this Plan cannot upgrade; ` +
        'migrate it to RKE2, or set managedElsewhere: Ignore in your RolloutPolicy',
    )
  return blocker(
    'ManagedElsewhere',
    `node ${name} is provisioned and upgraded by ${provisioner}; ` +
      'to upgrade it with Drover anyway, set managedElsewhere: Ignore in your RolloutPolicy',
  )
}

/**
 * Blocks the Plan while another controller (such as a second SUC) or an operator runs a Job of this
 * Plan, so that two Jobs never work on one machine.
 */
export const requireNoForeignJob: PlanGuard = (rollout, reconcile) => {
  const jobs = reconcile.jobsOf(rollout.key)
  const other = jobs.find(
    (job) =>
      isForeignAndActive(job) && !isOver(job, reconcile) && !isAdopted(job, rollout, reconcile),
  )
  if (other === undefined) return undefined
  return blocker(
    'AnotherController',
    `Job ${other.namespace}/${other.name} is running for this Plan but was not created by ` +
      'Drover; stop the other controller or delete the Job',
    {
      blockedBy: `Job/${other.namespace}/${other.name}`,
    },
  )
}

/** Returns true for an unfinished Job that Drover did not create. */
export const isForeignAndActive = (job: JobView): boolean =>
  job.attempt === undefined &&
  isActive(job) &&
  !job.deleting &&
  (job.parallelism > 0 || job.active > 0)

function isAdopted(job: JobView, rollout: Rollout, reconcile: Reconcile): boolean {
  const node = reconcile.nodeNamed(job.labels[LABEL_NODE] ?? '')
  return (
    node === undefined ||
    isListedForAdoption(rollout, node) ||
    recordOf(node).work?.jobUID === job.uid
  )
}
