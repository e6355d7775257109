/** Turns the blockers in a Plan's status into notices. Messages are shown, but never parsed. */
import { adviceFor } from '../api/advice.ts'
import { ANNOTATION_PAUSED } from '../api/names.ts'
import type { Plan } from '../api/plan.ts'
import { type EndedBy, BLOCKER_REASONS, type BlockerReason, isRoutine } from '../api/reasons.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import type { NodeView } from '../rollout/reconcile/cluster-state.ts'
import { endSentence } from './terminal-format.ts'
import type { Notice } from './view.ts'

/** A Plan with 1,000 nodes may have hundreds of blockers. */
const MAX_NOTICES = 6

/** A blocker as `leadingHold` or an entry of `nodeStatuses` reports it. */
interface StatusBlocker {
  readonly reason: string
  readonly message?: string
  readonly endedBy?: string
  readonly since?: string
  readonly node?: string
  /** Missing in `nodeStatuses` that were written by an older controller, or under an older CRD. */
  readonly blockedBy?: string
  readonly retryAt?: string
}

/**
 * Reasons that are specific to one node. With any other reason, such as an approval or a budget,
 * the pending node in `leadingHold` is merely the first of all the nodes that are waiting.
 */
const NODE_REASONS: ReadonlySet<string> = new Set<BlockerReason>([
  'BackingOff',
  'ClaimWithdrawn',
  'CordonedByOthers',
  'Downgrade',
  'DrainBlocked',
  'DrainForecastBlocked',
  'DrainImpossible',
  'DrainPutOff',
  'EtcdQuorum',
  'HookOverdue',
  'HookPending',
  'HostnameDuplicate',
  'HostnameMissing',
  'ImageUnavailable',
  'JobNameConflict',
  'ManagedElsewhere',
  'NodeBusy',
  'NodeDeleting',
  'NodeHeld',
  'NodeNotReady',
  'PreviousFailure',
  'Quarantined',
  'RecordUnreadable',
  'SkippedMinor',
  'UnsupportedDistribution',
  'UntoleratedTaint',
  'VersionSkew',
  'VersionUnknown',
  'VolumesAttached',
  'WaitingForCompletion',
  'WaitingForPods',
])

/** What blocks the Plan or its nodes, the most urgent first. Routine waits are left out. */
export function noticesOf(plan: Plan, nodes: ReadonlyMap<string, NodeView>): Notice[] {
  const found = new Map<string, Notice>()
  for (const blocker of blockersOf(plan)) {
    const { reason, node, blockedBy } = blocker
    if (isRoutine(reason) || !(reason in BLOCKER_REASONS)) continue
    // Nodes that the same PodDisruptionBudget blocks share a notice.
    const key = `${reason} ${blockedBy?.startsWith('PodDisruptionBudget/') ? blockedBy : node}`
    const same = found.get(key)
    if (same === undefined) found.set(key, noticeOf(blocker, plan, nodes))
    else if (node !== undefined)
      found.set(key, { ...same, alsoNodes: [...(same.alsoNodes ?? []), node] })
  }
  return [...found.values()]
    .toSorted((a, b) => urgencyOf(a) - urgencyOf(b))
    .slice(0, MAX_NOTICES)
    .map(withOtherNodes)
}

/** The leading blocker, then those of the claimed nodes. */
function blockersOf(plan: Plan): StatusBlocker[] {
  const { leadingHold } = plan.status
  const blockers: StatusBlocker[] = leadingHold === undefined ? [] : [leadingHold]
  // Without a leader, the status does not report a pause.
  if (isPaused(plan) && leadingHold?.reason !== 'Paused')
    blockers.push({ reason: 'Paused', message: `annotation ${ANNOTATION_PAUSED} is set` })
  for (const { name, phase: _phase, failsAt: _failsAt, reason, ...details } of claimedIn(plan)) {
    const isLeading = name === leadingHold?.node && reason === leadingHold.reason
    if (reason !== undefined && !isLeading) blockers.push({ ...details, reason, node: name })
  }
  return blockers
}

const claimedIn = ({ status }: Plan) =>
  status.nodeStatuses?.filter(({ phase }) => phase !== 'Pending') ?? []

/** False when the blocker applies to all waiting nodes, or to the whole Plan. */
const concernsItsNode = ({ reason, node, blockedBy }: StatusBlocker, plan: Plan): boolean =>
  NODE_REASONS.has(reason) ||
  blockedBy === `Node//${node}` ||
  claimedIn(plan).some(({ name }) => name === node)

function noticeOf(
  blocker: StatusBlocker,
  plan: Plan,
  nodes: ReadonlyMap<string, NodeView>,
): Notice {
  const { namespace, name } = plan.metadata
  const { message = '', node, ...details } = blocker
  const reason = blocker.reason as BlockerReason
  const endedBy = (blocker.endedBy ?? BLOCKER_REASONS[reason].endedBy) as EndedBy
  const advice = adviceFor({ ...details, reason, endedBy }, { namespace, plan: name, node })
  const failed = reason === 'PreviousFailure'
  const failedNode = failed && node !== undefined ? nodes.get(node) : undefined
  const log = failedNode && recordOf(failedNode).past?.[`${namespace}/${name}`]?.log
  return {
    ...details,
    endedBy,
    ...(node !== undefined && concernsItsNode(blocker, plan) ? { node } : {}),
    ...(failed ? { failed } : {}),
    text: advice.text ?? capitalize(message),
    ...(advice.text === undefined ? {} : { more: endSentence(capitalize(message)) }),
    ...(log === undefined ? {} : { log }),
    ...(advice.run === undefined ? {} : { run: [advice.run] }),
  }
}

export const isPaused = ({ metadata, status }: Plan): boolean =>
  (metadata.annotations[ANNOTATION_PAUSED] ?? 'false') !== 'false' ||
  status.leadingHold?.reason === 'Paused'

function withOtherNodes(notice: Notice): Notice {
  const { more = '', alsoNodes: [first, ...others] = [] } = notice
  if (first === undefined) return notice
  const all =
    others.length === 0
      ? first
      : `${first} and ${others.length} more ${others.length === 1 ? 'node' : 'nodes'}`
  return { ...notice, more: `${more} It also blocks ${all}.`.trim() }
}

/** Messages start in lowercase. Names such as `agent-1`, `spec.drain` and etcd keep their case. */
const capitalize = (message: string): string =>
  message.replace(/^(?!etcd\b|kured\b)[a-z](?=[a-z]*(?:[ ,:]|$))/, (first) => first.toUpperCase())

const URGENCY: Readonly<Record<EndedBy, number>> = { person: 1, cluster: 2, time: 3 }

/** Failures first, then what needs manual action, waits for the cluster, or ends with time. */
export const urgencyOf = ({ failed, endedBy }: Notice): number =>
  failed === true ? 0 : ((endedBy && URGENCY[endedBy]) ?? 4)
