/**
 * Guards for nodes whose drain has timed out. With `drain.onTimeout: Release`, Drover uncordons
 * such a node and retries it after all others. With `Quarantine`, the node stays cordoned until an
 * operator sets drover.io/retry.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { DrainTimeoutRecord } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { limitOf } from '../../kube/objects/int-or-percent.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { nodeCount, upToThree } from '../reconcile/events.ts'
import { hasCordonOfSuc, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import {
  backoffMs,
  drainTimeoutOf,
  isNodeRetryRequested,
  isQuarantined,
  occupiesSlotAfterFailure,
  requireFailedNodesWithinLimit,
} from './failures.ts'
import type { NodeGuard } from './guard.ts'
import { requireNodeNotOnHold, requireTaintsTolerated } from './node-eligibility.ts'
import { requireNotBusy, requireNotCordonedByOthers } from './node-in-use.ts'
import { requireVersionAllowed, waitsForServers } from './versions.ts'
import { requireEarlierWavesDone } from './waves.ts'

/**
 * Wall-clock time of the next drain attempt. Undefined when an operator has to set drover.io/retry.
 */
function nextDrainAttempt(
  rollout: Rollout,
  node: NodeView,
  entry: DrainTimeoutRecord,
): number | undefined {
  if (isNodeRetryRequested(rollout, node, entry)) return 0
  return entry.how === 'Quarantine'
    ? undefined
    : Date.parse(entry.at) + backoffMs(rollout, entry.attempts)
}

/** Blocks a node whose drain has timed out until its next attempt is due. */
export const requireDrainRetryDue: NodeGuard = (rollout, node, { cluster }) => {
  const { cordon, blocked } = recordOf(node)
  if (blocked === undefined) return undefined
  // For other Plans, the quarantine ends when an operator uncordons the node; this Plan may have
  // cordoned it again since. A non-disruptive Plan may run on a quarantined node, as on a failed
  // one.
  const lasts = rollout.disruptive && node.unschedulable && cordon?.plan !== rollout.key
  const [other] =
    Object.entries(blocked).find(
      ([plan, { how }]) => lasts && plan !== rollout.key && how === 'Quarantine',
    ) ?? []
  if (other !== undefined)
    return blocker(
      'Quarantined',
      `node ${node.name} stays cordoned because Plan ${other} could not drain it; ` +
        'to drain it again, set annotation drover.io/retry on that Plan to a new value',
      {
        blockedBy: `Plan/${other}`,
      },
    )
  const entry = drainTimeoutOf(rollout, node)
  if (entry === undefined) return undefined
  const next = nextDrainAttempt(rollout, node, entry)
  if (next === undefined)
    return blocker(
      'Quarantined',
      `node ${node.name} could not be drained and stays cordoned ` +
        `(attempt ${entry.attempts} at ${entry.at}): ${entry.message}; ` +
        'fix the cause, then set annotation drover.io/retry on the Plan to a new value',
    )
  if (cluster.now.wall >= next) return undefined
  return blocker(
    'DrainPutOff',
    `node ${node.name} could not be drained (attempt ${entry.attempts} at ${entry.at}): ` +
      `${entry.message}; retrying at ${formatTime(next)}`,
    {
      retryAt: next,
    },
  )
}

/**
 * Returns true when the node needs manual action before it can be claimed: it is on hold, cordoned
 * or tainted, another Plan has failed on it or could not drain it, or this Plan cannot upgrade from
 * its version.
 */
const needsManualAction = (...of: Parameters<NodeGuard>): boolean =>
  [
    requireNodeNotOnHold,
    requireNotBusy,
    requireDrainRetryDue,
    requireVersionAllowed,
    requireNotCordonedByOthers,
    requireTaintsTolerated,
  ].some((guard) => guard(...of)?.endedBy === 'person')

/**
 * After too many failed upgrades or drains, the Plan continues only with the affected nodes and
 * those that it has already claimed.
 */
export const requireFailuresWithinLimits: NodeGuard = (rollout, node, reconcile) => {
  if (
    occupiesSlotAfterFailure(rollout, node, reconcile) ||
    workOn(node, rollout.key) !== undefined ||
    hasCordonOfSuc(node, rollout)
  )
    return undefined
  const [failures, blocked] = failureLimitBlockers(rollout, reconcile)
  return failures ?? (drainTimeoutOf(rollout, node) === undefined ? blocked : undefined)
}

export const failureLimitBlockers = (
  rollout: Rollout,
  reconcile: Reconcile,
): readonly (Blocker | undefined)[] =>
  reconcile.once(`problems ${rollout.key}`, () => [
    requireFailedNodesWithinLimit(rollout, reconcile),
    requireDrainTimeoutsWithinLimit(rollout, reconcile),
  ])

/**
 * When more than `drain.maxBlockedNodes` nodes could not be drained, the Plan claims only those
 * nodes. Released nodes of later waves and agents that wait for a server do not count, because they
 * are not retried before the other nodes are done.
 */
function requireDrainTimeoutsWithinLimit(
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker | undefined {
  const { policy, drain } = rollout.rules
  const counts = (node: NodeView): boolean =>
    isQuarantined(rollout, node) ||
    (requireEarlierWavesDone(rollout, node, reconcile) === undefined &&
      !waitsForServers(rollout, node, reconcile))
  const blocked = [...rollout.selected.values()].filter(
    (node) => drainTimeoutOf(rollout, node) !== undefined && counts(node),
  )
  const limit = limitOf(drain.maxBlockedNodes, rollout.selected.size)
  if (blocked.length <= limit) return undefined
  // Drover does not retry these automatically.
  const needingAction = blocked.filter(
    (node) => isQuarantined(rollout, node) || needsManualAction(rollout, node, reconcile),
  )
  const first = needingAction[0] ?? blocked[0]
  return blocker(
    'TooManyBlockedNodes',
    `the rollout has stopped because ${nodeCount(blocked.length)} could not be drained in time ` +
      `(${upToThree(blocked.map(({ name }) => name))}); ` +
      `${policy === undefined ? 'the default limit' : `the limit in RolloutPolicy ${policy.name}`} is ${limit}`,
    {
      blockedBy: `Node//${first?.name}`,
      endedBy: needingAction.length > limit ? 'person' : 'cluster',
    },
  )
}
