/**
 * Guards that follow from drains that did not end in time. After such a drain,
 * `drain.onTimeout: Release` uncordons the node and retries it later, after all others; Quarantine
 * keeps it cordoned until an operator sets drover.io/retry.
 */
import { type Blocker, blocker } from '../../api/reasons.ts'
import type { Blocked } from '../../api/record.ts'
import { formatTime } from '../../base/clock.ts'
import { limitOf } from '../../kube/objects/int-or-percent.ts'
import { upToThree } from '../reconcile/events.ts'
import { hasCordonOfSuc, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import {
  backoffMs,
  blockedOn,
  isArmed,
  isQuarantined,
  keepsFailure,
  tooManyFailures,
} from './failures.ts'
import type { NodeGuard } from './guard.ts'
import { nodeHeld, tolerated } from './node.ts'
import { notBusy, notCordonedByOthers } from './others.ts'
import { versionAllowed, waitsForServers } from './versions.ts'
import { inWave } from './waves.ts'

/**
 * Wall-clock time of the next drain attempt. Undefined when an operator has to set drover.io/retry.
 */
function nextTry(rollout: Rollout, entry: Blocked): number | undefined {
  if (isArmed(rollout, entry)) return 0
  return entry.how === 'Quarantine'
    ? undefined
    : Date.parse(entry.at) + backoffMs(rollout, entry.attempts)
}

/**
 * Holds a node that was released or quarantined because of its drain, until its next attempt is
 * due.
 */
export const notBlocked: NodeGuard = (rollout, node, { cluster }) => {
  const { cordon, blocked } = recordOf(node)
  if (blocked === undefined) return undefined
  // The quarantine ends for other Plans when somebody uncordons the node. This one may have
  // cordoned it since. A Plan that disrupts nothing may run there all the same, as where another
  // one has failed.
  const lasts = rollout.disruptive && node.unschedulable && cordon?.plan !== rollout.key
  const [other] =
    Object.entries(blocked).find(
      ([plan, { how }]) => lasts && plan !== rollout.key && how === 'Quarantine',
    ) ?? []
  if (other !== undefined)
    return blocker(
      'Quarantined',
      `Plan ${other} could not drain node ${node.name} and keeps it cordoned; set drover.io/retry on that Plan`,
      {
        blockedBy: `Plan/${other}`,
      },
    )
  const entry = blockedOn(rollout, node)
  if (entry === undefined) return undefined
  const next = nextTry(rollout, entry)
  if (next === undefined)
    return blocker(
      'Quarantined',
      `node ${node.name} could not be drained (try ${entry.attempts}, ${entry.at}) and stays cordoned: ${entry.message}; fix the cause, then set drover.io/retry on the Plan to a new value`,
    )
  if (cluster.now.wall >= next) return undefined
  return blocker(
    'DrainPutOff',
    `node ${node.name} could not be drained (try ${entry.attempts}, ${entry.at}): ${entry.message}; the next begins at ${formatTime(next)}`,
    {
      retryAt: next,
    },
  )
}

/**
 * The node is not taken until a person acts: somebody has held, cordoned or tainted it, another
 * Plan has failed there or could not drain it, or it has a version from which this Plan does not
 * upgrade.
 */
const isLeftToPeople = (...of: Parameters<NodeGuard>): boolean =>
  [nodeHeld, notBusy, notBlocked, versionAllowed, notCordonedByOthers, tolerated].some(
    (guard) => guard(...of)?.endedBy === 'person',
  )

/**
 * After too many failed upgrades or drains, the Plan takes only the nodes concerned, and those that
 * it has taken before.
 */
export const notTooManyProblems: NodeGuard = (rollout, node, reconcile) => {
  if (
    keepsFailure(rollout, node, reconcile) ||
    workOn(node, rollout.key) !== undefined ||
    hasCordonOfSuc(node, rollout)
  )
    return undefined
  const [failures, blocked] = problemsOf(rollout, reconcile)
  return failures ?? (blockedOn(rollout, node) === undefined ? blocked : undefined)
}

export const problemsOf = (
  rollout: Rollout,
  reconcile: Reconcile,
): readonly (Blocker | undefined)[] =>
  reconcile.once(`problems ${rollout.key}`, () => [
    tooManyFailures(rollout, reconcile),
    tooManyBlocked(rollout, reconcile),
  ])

/**
 * When more than `drain.maxBlockedNodes` nodes could not be drained, the Plan takes only those
 * nodes. Released nodes of later waves, and agents that wait for a server, do not count: they are
 * not tried again before the others are done.
 */
function tooManyBlocked(rollout: Rollout, reconcile: Reconcile): Blocker | undefined {
  const { policy, drain } = rollout.rules
  const counts = (node: NodeView): boolean =>
    isQuarantined(rollout, node) ||
    (inWave(rollout, node, reconcile) === undefined && !waitsForServers(rollout, node, reconcile))
  const blocked = [...rollout.selected.values()].filter(
    (node) => blockedOn(rollout, node) !== undefined && counts(node),
  )
  const limit = limitOf(drain.maxBlockedNodes, rollout.selected.size)
  if (blocked.length <= limit) return undefined
  // These are not tried again by themselves.
  const forPeople = blocked.filter(
    (node) => isQuarantined(rollout, node) || isLeftToPeople(rollout, node, reconcile),
  )
  const first = forPeople[0] ?? blocked[0]
  return blocker(
    'TooManyBlockedNodes',
    `${blocked.length} node${blocked.length === 1 ? '' : 's'} could not be drained in time (${upToThree(blocked.map(({ name }) => name))}); ${policy === undefined ? 'the default' : `RolloutPolicy ${policy.name}`} allows ${limit}`,
    { blockedBy: `Node//${first?.name}`, endedBy: forPeople.length > limit ? 'person' : 'cluster' },
  )
}
