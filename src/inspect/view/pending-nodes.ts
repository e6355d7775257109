/**
 * What each pending node waits for. The Plan's status names 20 nodes at most, and none while the
 * Plan itself is blocked, so the guards that need only Plans, Nodes and RolloutPolicies run here.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeStatus, PlanStatus } from '../../api/plan/status.ts'
import { SUPERVISED } from '../../api/policy/supervision.ts'
import {
  blocker,
  type Blocker,
  defaultEndedBy,
  type EndedBy,
  traitsOf,
} from '../../api/reasons/reasons.ts'
import { reconcileWithPlans, requireEarlierWavesDone } from '../../rollout/public/decisions.ts'
import {
  isOrphaned,
  type NodeView,
  type Reconcile,
  recordOf,
  type Rollout,
  slotName,
  workOn,
} from '../../rollout/public/state.ts'
import { clusterStateOf } from '../cluster/state.ts'
import {
  checkWaiting,
  isFoundByReconcile,
  type Waiting,
  waitingNodes,
} from '../rehearsal/waiting-nodes.ts'
import type { HealthInput } from './health.ts'
import { type Stops, stopsOf } from './stops.ts'
import type { NodeRow } from './view.ts'

export type Wait = Pick<NodeRow, 'reason' | 'endedBy' | 'message' | 'since' | 'skipped'>

/**
 * The view reads neither Secrets nor channels, so each Plan gets the version and the hash that its
 * status reports.
 */
export function reconcileOf({
  settings,
  plans,
  nodes,
  policies,
  staticPods = [],
  now,
}: HealthInput): Reconcile {
  const reconcile = reconcileWithPlans(
    clusterStateOf({ settings, now: { wall: now, mono: 0 }, plans, policies, nodes, staticPods }),
  )
  for (const [key, rollout] of reconcile.rollouts) {
    const { latestHash: hash, latestVersion: version } = rollout.plan.status
    if (hash !== '' && version !== '')
      reconcile.rollouts.set(key, { ...rollout, hash, version, rules: reportedRules(rollout) })
  }
  return reconcile
}

/** The controller's default for `supervise` is not among a command's settings. */
function reportedRules({ rules, plan }: Rollout): Rollout['rules'] {
  const isSupervised = plan.status.conditions.some(({ type }) => type === SUPERVISED)
  return isSupervised && rules.supervise === 'Off' ? { ...rules, supervise: 'Auto' } : rules
}

/**
 * By node name, in the order of the queue: nodes that already have a slot, then the others.
 */
export function waitsOf(rollout: Rollout, reconcile: Reconcile): ReadonlyMap<string, Wait> {
  const { key, plan, selected } = rollout
  const statuses = new Map(plan.status.nodeStatuses?.map((entry) => [entry.name, entry]))
  const slots = reconcile.slots(key)
  const stops = stopsOf(rollout, reconcile)
  const claimed = [...selected.values()].filter(
    (node) => slots.has(slotName(node)) && workOn(node, key) === undefined,
  )
  const all = [
    ...claimed.map((node) => checkWaiting(rollout, node, reconcile)),
    ...waitingNodes(rollout, reconcile),
  ]
  return new Map(
    all.map((waiting) => [
      waiting.node.name,
      waitOf(rollout, waiting, statuses.get(waiting.node.name), stops, reconcile),
    ]),
  )
}

interface ReportedBlocker {
  readonly reason: string
  readonly message?: string
  readonly endedBy?: string
  readonly blockedBy?: string
  readonly since?: string | number
}

/** What holds back the whole Plan, as opposed to one of its nodes. */
export const ownHoldOf = ({ status: { leadingHold } }: Plan): PlanStatus['leadingHold'] =>
  leadingHold?.node === undefined ? leadingHold : undefined

function waitOf(
  rollout: Rollout,
  { node, blocker: found, servers }: Waiting,
  entry: NodeStatus | undefined,
  stops: Stops,
  reconcile: Reconcile,
): Wait {
  const reported =
    entry?.reason === undefined || hasEnded(entry.reason, node) || stops.hasEnded(entry)
      ? undefined
      : { ...entry, reason: entry.reason }
  if (found !== undefined) {
    const since = entry?.reason === found.reason ? entry.since : undefined
    return {
      ...fieldsOf(withoutPods(found, node, reconcile)),
      ...(since === undefined ? {} : { since }),
      skipped: true,
    }
  }
  if (reported !== undefined && (isFoundByReconcile(reported) || reported.reason === 'NodeBusy'))
    return { ...fieldsOf(reported), skipped: true }
  const hold = ownHoldOf(rollout.plan)
  const ofPlan = hold !== undefined && !stops.hasEnded(hold) ? hold : stops.current[0]
  const turn = reported ?? waveBlocker(rollout, node, reconcile) ?? ofPlan ?? servers
  if (turn === undefined) return {}
  const { since, ...fields } = fieldsOf(turn)
  const message = isOwnPull(turn) ? undefined : turnMessage(turn.reason)
  return {
    ...fields,
    ...(message === undefined ? {} : { message }),
    ...(turn === reported && since !== undefined ? { since } : {}),
  }
}

function fieldsOf({ reason, message, endedBy, since }: ReportedBlocker): Wait {
  const who = (endedBy as EndedBy | undefined) ?? defaultEndedBy(reason)
  return {
    reason,
    ...(who === undefined ? {} : { endedBy: who }),
    ...(message === undefined ? {} : { message }),
    ...(typeof since === 'string' ? { since } : {}),
  }
}

/**
 * The status lags behind the Node, by a long time if no controller is running. The guards have just
 * run and found none of these blockers.
 */
function hasEnded(reason: string, node: NodeView): boolean {
  if (reason === 'NodeNotReady') return node.ready === 'True'
  if (reason === 'CordonedByOthers') return !node.unschedulable
  return traitsOf(reason)?.recheck === 'FromNode'
}

/** The blocker of a deleted Plan's node depends on pods, which the view does not read. */
function withoutPods(found: Blocker, node: NodeView, reconcile: Reconcile): Blocker {
  const { work } = recordOf(node)
  if (found.reason !== 'NodeBusy' || work === undefined || !isOrphaned(work, reconcile))
    return found
  return blocker(
    'NodeBusy',
    `node ${node.name} has an unfinished upgrade from Plan ${work.plan}, ` +
      'which was deleted or cannot be read',
  )
}

/** The view cannot evaluate the gates at the end of a wave. */
function waveBlocker(rollout: Rollout, node: NodeView, reconcile: Reconcile): Blocker | undefined {
  const found = requireEarlierWavesDone(rollout, node, reconcile)
  return found?.reason === 'GatePending' ? blocker('WavePending', '') : found
}

/**
 * `Pulling` is also reported for a node that waits while the image is pulled on the one before it.
 * Only a node's own pull names its pod in `blockedBy`.
 */
const isOwnPull = ({ reason, blockedBy }: ReportedBlocker): boolean =>
  reason === 'Pulling' && blockedBy?.startsWith('Pod/') === true

/** Replaces a message of the controller that names other nodes. */
function turnMessage(reason: string): string | undefined {
  const message = traitsOf(reason)?.message
  return typeof message === 'object' ? message.forPendingNode : undefined
}
