/**
 * Notifications to a policy's webhooks about a Plan. They are derived in every reconcile. The
 * Plan's state lists those that were delivered, so that a new leader does not send them again.
 * The rollout does not wait for them.
 */
import {
  clusterLabel,
  failureCause,
  type FailureFacts,
  failureLine,
} from '../../api/messages/failure-line.ts'
import { slackText } from '../../api/messages/notify-formats.ts'
import { MAX_TEXT, summaryOf } from '../../api/messages/notify-summary.ts'
import {
  type Operation,
  operationOnNode,
  OPERATIONS,
  usualOperationOf,
} from '../../api/plan/operations.ts'
import type { NotifyEvent, NotifyMessage } from '../../api/policy/notify.ts'
import { adviceFor } from '../../api/reasons/advice.ts'
import { type Blocker, hasCause } from '../../api/reasons/reasons.ts'
import { runsExactly } from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { canUndo } from '../../api/state/rollback-request.ts'
import { formatTime } from '../../base/clock.ts'
import { createTextMask } from '../../base/mask-text.ts'
import { wavesDone, waveToApprove } from '../guards/waves.ts'
import type { Notification } from '../reconcile/decision.ts'
import { recordOf, wasHarmedByRelease } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { VerdictState } from '../verdict/verdict.ts'
import { currentVerdict } from './conditions.ts'
import type { Progress } from './progress.ts'
import { clusterInMessage, webhookOf } from './webhooks.ts'

export type Delivered = NonNullable<PlanState['told']>

/** A stall, or the end of one, is reported once it has lasted this long. */
const STALL_MS = 60_000

/** Failures of one hash that are reported one by one. Annotations of an object share 256 KiB. */
const MAX_FAILURES = 100

/** What is sent when a rollout comes to rest. announcements.ts adds the events about damage. */
const EVENTS: Readonly<Record<VerdictState, NotifyEvent | undefined>> = {
  Failed: 'RolloutStalled',
  Unreadable: 'RolloutStalled',
  Aborted: 'RolloutStalled',
  Stalled: 'RolloutStalled',
  NodeLost: 'RolloutStalled',
  Held: 'RolloutStalled',
  Unreported: undefined,
  Paused: 'RolloutStalled',
  NamespaceHeld: 'RolloutStalled',
  AwaitingApproval: 'ApprovalNeeded',
  Running: undefined,
  Waiting: undefined,
  Starting: undefined,
  Degraded: 'RolloutComplete',
  Complete: 'RolloutComplete',
  Abandoned: 'RolloutStalled',
}

const eventOf = (progress: Progress, reconcile: Reconcile): NotifyEvent | undefined =>
  EVENTS[currentVerdict(progress, reconcile).is]

export interface Occurrence {
  /** Unique within the scope; ends up in the message's id. */
  readonly key: string
  /** Default: the hash. */
  readonly scope?: 'plan'
  readonly event: NotifyEvent
  /** Follows the Plan's name. */
  readonly text: string
  readonly about?: Pick<
    NotifyMessage,
    'node' | 'wave' | 'reason' | 'message' | 'release' | 'startsAt' | 'rollback'
  >
  /** The node whose failure is the first line. */
  readonly failedNode?: string | undefined
  /** What to give advice on. */
  readonly blocker?: (Blocker & { readonly node?: string | undefined }) | undefined
}

/**
 * Adds the pending notifications to the decision. Returns the new record of deliveries for the
 * Plan's state, or undefined when it does not change.
 */
export function notify(progress: Progress, reconcile: Reconcile): Delivered | undefined {
  const { rollout } = progress
  const { rules, state } = rollout
  if (rules.subscribers.length === 0 || rollout.stateError !== undefined) return undefined
  // With conflicting policies the rollout's hash is unknown, so only a stall is reported, for any
  // hash.
  const contested = rules.policy === undefined
  const delivered = contested || state.told?.hash === rollout.hash ? state.told : undefined
  const stall = lastingStall(progress, reconcile)
  // Nothing is sent about a Plan that is complete when it is first seen.
  if (delivered === undefined)
    return isInProgress(progress) || stall !== undefined
      ? {
          hash: rollout.hash,
          keys: [],
          stalls: 0,
          ...(rollout.operation.repairs && { rollback: true }),
        }
      : undefined
  const notes = notificationsOf(progress, delivered, stall, reconcile).filter(
    ({ event }) => !contested || event === 'RolloutStalled',
  )
  const ended = notes.filter(
    (occurrence) =>
      !delivered.keys.includes(occurrence.key) && send(occurrence, progress, reconcile),
  )
  const recovered = delivered.stall !== undefined && hasRecovered(progress, reconcile)
  if (ended.length === 0 && !recovered) return undefined
  return withDeliveries(
    delivered,
    ended,
    (key) => contested || notes.some((occurrence) => occurrence.key === key),
    recovered,
  )
}

/**
 * Sends the notification to all webhooks that subscribe to its event. Returns true when every
 * delivery has succeeded or been abandoned.
 */
export function send(occurrence: Occurrence, progress: Progress, reconcile: Reconcile): boolean {
  const { rules, ref } = progress.rollout
  const messages = rules.subscribers.flatMap(({ policy, notify }) => {
    const to = notify.flatMap((webhook, index) =>
      webhook.events.includes(occurrence.event) ? [webhookOf(webhook, index)] : [],
    )
    if (to.length === 0) return []
    const key = rules.policy === undefined ? `${occurrence.key}/${policy.name}` : occurrence.key
    const content = contentOf({ ...occurrence, key }, progress, policy.name, reconcile)
    reconcile.notify({ ...content, policy: { namespace: ref.namespace, ...policy }, to })
    return [content.message]
  })
  return (
    messages.length > 0 && messages.every(({ id }) => reconcile.cluster.observed.notified.has(id))
  )
}

function withDeliveries(
  delivered: Delivered,
  ended: readonly Occurrence[],
  isCurrent: (key: string) => boolean,
  recovered: boolean,
): Delivered {
  // A failure's key includes its time, so the key of a cleared failure never recurs.
  const kept = delivered.keys.filter((key) => !key.startsWith('NodeFailed/') || isCurrent(key))
  const { stall: before, ...rest } = delivered
  const stalled = ended.find(({ event }) => event === 'RolloutStalled')
  const stall = stalled?.about?.reason ?? (recovered ? undefined : before)
  return {
    ...rest,
    keys: [...kept, ...ended.filter((occurrence) => occurrence !== stalled).map(({ key }) => key)],
    stalls: delivered.stalls + (stalled === undefined ? 0 : 1),
    ...(stall === undefined ? {} : { stall }),
  }
}

function notificationsOf(
  progress: Progress,
  delivered: Delivered,
  stall: Progress['stalled'],
  reconcile: Reconcile,
): readonly Occurrence[] {
  const { rollout } = progress
  // The request may count as served before the last notification is delivered.
  const operation = delivered.rollback === true ? OPERATIONS.rollback : rollout.operation
  const wording = wordingOf(operation, progress, reconcile)
  const found = [
    startOf(progress, wording),
    ...wavesDone(rollout).map((wave) => endOfWave(wave, wording)),
    approvalNeeded(rollout, reconcile),
    ...failuresOf(rollout, wording, reconcile),
    unreportedStall(stall, delivered, wording),
    completionOf(progress, wording, reconcile),
  ].filter((occurrence) => occurrence !== undefined)
  if (!operation.repairs) return found
  return found.map((occurrence) => ({
    ...occurrence,
    about: { ...occurrence.about, rollback: true },
  }))
}

interface Wording {
  readonly noun: 'rollout' | 'rollback'
  readonly subject: string
  readonly tally: string
}

function wordingOf(
  { repairs, words }: Operation,
  { rollout, counts }: Progress,
  reconcile: Reconcile,
): Wording {
  const totals = clusterTotals(rollout, reconcile)
  const nodes = `${counts.done} of ${counts.selected} nodes`
  return repairs
    ? {
        noun: 'rollback',
        subject: `rollback to ${rollout.version}`,
        tally: `${nodes} done${totals}`,
      }
    : {
        noun: 'rollout',
        subject: `rollout of ${rollout.version}`,
        tally: `${nodes} ${words.done}${totals}`,
      }
}

/** A complete Plan of servers must not read like a complete cluster. */
function clusterTotals(
  { kubernetesUpgrade, version, selected }: Rollout,
  { cluster: { nodes } }: Reconcile,
): string {
  if (!kubernetesUpgrade || version === '' || selected.size === nodes.length) return ''
  const running = nodes.filter(({ kubeletVersion }) => runsExactly(kubeletVersion, version))
  return ` (whole cluster: ${running.length} of ${nodes.length} on ${version})`
}

function startOf(
  { rollout: { stepping }, counts }: Progress,
  { subject, tally }: Wording,
): Occurrence | undefined {
  if (counts.done + counts.inFlight + counts.failed === 0) return undefined
  const step = stepping === undefined ? '' : ` (an intermediate version, target ${stepping.target})`
  return {
    key: 'RolloutStarted',
    event: 'RolloutStarted',
    text: `${subject}${step} started, ${tally}`,
  }
}

const endOfWave = (wave: string, { tally }: Wording): Occurrence => ({
  key: `WaveDone/${wave}`,
  event: 'WaveDone',
  text: `wave "${wave}" is complete, ${tally}`,
  about: { wave },
})

function approvalNeeded(rollout: Rollout, reconcile: Reconcile): Occurrence | undefined {
  const approval = waveToApprove(rollout, reconcile)
  if (approval === undefined) return undefined
  const { wave, found } = approval
  return {
    key: `ApprovalNeeded/${wave}`,
    event: 'ApprovalNeeded',
    text: found.message,
    about: { wave, message: found.message },
    blocker: found,
  }
}

function unreportedStall(
  stall: Progress['stalled'],
  delivered: Delivered,
  { noun, tally }: Wording,
): Occurrence | undefined {
  if (stall === undefined || stall.reason === delivered.stall) return undefined
  // The blocker of a stalled rollout may change with each drain. After the first notification,
  // report only blockers that need manual action.
  if (delivered.stall !== undefined && stall.endedBy !== 'person') return undefined
  const { reason, message } = stall
  const failedNode = failedNodeBehind(stall)
  const repeatsFirstLine = reason === 'PreviousFailure' && failedNode !== undefined
  return {
    key: `RolloutStalled/${delivered.stalls + 1}`,
    event: 'RolloutStalled',
    text: `${noun} is stalled with ${tally}: ${reason}${repeatsFirstLine ? '' : `: ${message}`}`,
    about: { reason, message },
    failedNode,
    blocker: stall,
  }
}

function completionOf(
  progress: Progress,
  { subject, tally }: Wording,
  reconcile: Reconcile,
): Occurrence | undefined {
  if (progress.counts.selected === 0 || eventOf(progress, reconcile) !== 'RolloutComplete')
    return undefined
  return {
    key: 'RolloutComplete',
    event: 'RolloutComplete',
    text: `${subject} is complete, ${tally}`,
  }
}

function failedNodeBehind(stall: NonNullable<Progress['stalled']>): string | undefined {
  if (stall.reason === 'MaxFailuresExceeded') return stall.blockedBy?.replace('Node//', '')
  return stall.reason === 'PreviousFailure' ? stall.node : undefined
}

function failureOn(
  name: string,
  { key, plan }: Rollout,
  reconcile: Reconcile,
): FailureFacts | undefined {
  const node = reconcile.nodeNamed(name)
  const past = node && recordOf(node).past?.[key]
  if (node === undefined || past === undefined) return undefined
  // The log may have been stored before the setting was turned off.
  const hidesLog = past.log !== undefined && !reconcile.cluster.settings.failureLog
  const failure = hidesLog ? { ...past, log: undefined, cause: undefined } : past
  // The cause can be a line of any script's log, and it leaves the cluster.
  const cause = createTextMask([])(failureCause(failure))
  return { node, failure: { ...failure, cause }, operation: operationOnNode(plan, past).name }
}

function failuresOf(
  { key, hash }: Rollout,
  { tally }: Wording,
  reconcile: Reconcile,
): readonly Occurrence[] {
  const found: Occurrence[] = []
  const report = reconcile.report(key)
  for (const node of reconcile.recorded) {
    const past = recordOf(node).past?.[key]
    if (past?.hash !== hash || found.length === MAX_FAILURES) continue
    const { reason, message, at, attempts } = past
    const cause = report.nodes
      .get(node.name)
      ?.blockers.find((blocker) => hasCause(blocker.reason, 'FailedAttempt'))
    found.push({
      key: `NodeFailed/${node.name}/${at}`,
      event: 'NodeFailed',
      text: `attempt ${attempts} ended with ${reason}, ${tally}`,
      about: { node: node.name, reason, message },
      failedNode: node.name,
      blocker: cause && { ...cause, node: node.name },
    })
  }
  return found
}

const isInProgress = ({ rollout, counts }: Progress): boolean =>
  rollout.hash !== '' && counts.done < counts.selected

const stallOf = (progress: Progress, reconcile: Reconcile): Progress['stalled'] =>
  eventOf(progress, reconcile) === 'RolloutStalled' ? progress.stalled : undefined

/** A stall that has lasted STALL_MS. A wave that waits for approval has its own event. */
function lastingStall(progress: Progress, reconcile: Reconcile): Progress['stalled'] {
  const { rollout } = progress
  const stall = stallOf(progress, reconcile)
  if (stall === undefined || stall.reason === 'AwaitingApproval') return undefined
  return reconcile.timers.keepAndCheckElapsed(
    'stalled',
    `${rollout.key} ${rollout.hash} ${stall.reason}`,
    STALL_MS,
  )
    ? stall
    : undefined
}

const hasRecovered = (progress: Progress, reconcile: Reconcile): boolean =>
  stallOf(progress, reconcile) === undefined &&
  reconcile.timers.keepAndCheckElapsed('notStalled', progress.rollout.key, STALL_MS)

function contentOf(
  { key, scope, event, text, about, failedNode, blocker: cause }: Occurrence,
  { rollout, counts }: Progress,
  policy: string,
  reconcile: Reconcile,
): Pick<Notification, 'message' | 'summary'> {
  const { namespace, name, uid } = rollout.ref
  const retryAt = cause?.retryAt === undefined ? undefined : formatTime(cause.retryAt)
  const forward = usualOperationOf(rollout.plan).name
  const advice =
    cause &&
    adviceFor(
      { ...cause, retryAt },
      {
        namespace,
        plan: name,
        node: cause.node,
        operation: about?.rollback === true ? 'rollback' : forward,
        canUndo: canUndo(rollout.plan),
        wasHarmed: reconcile
          .nodesInSlots(rollout.key)
          .some((node) => wasHarmedByRelease(node, rollout.key)),
      },
    )
  const what = `Plan ${namespace}/${name}: ${text}`
  const failed = failedNode === undefined ? undefined : failureOn(failedNode, rollout, reconcile)
  const summary = summaryOf(
    clusterLabel(reconcile.cluster.clusterName, reconcile.servers),
    what,
    failed === undefined ? advice : { ...advice, text: failureLine({ ...failed, retryAt }) },
  )
  // A rollback returns to the hash of an earlier rollout, and must not pass for its duplicate.
  const suffix = about?.rollback === true ? '/rollback' : ''
  const message: NotifyMessage = {
    id: `${uid}/${scope ?? rollout.hash.slice(0, 8)}/${key}${suffix}`,
    event,
    text: slackText(summary),
    at: formatTime(reconcile.now.wall),
    cluster: clusterInMessage(reconcile),
    plan: { namespace, name, uid },
    policy,
    version: rollout.version,
    hash: rollout.hash,
    nodes: counts,
    ...(forward === 'restart' && { restart: true }),
    ...about,
    ...(failed && { cause: failureCause(failed.failure) }),
    ...(about?.message === undefined ? {} : { message: about.message.slice(0, MAX_TEXT) }),
    ...(advice?.text === undefined && advice?.run === undefined ? {} : { advice }),
  }
  return { message, summary }
}
