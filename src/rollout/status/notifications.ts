/**
 * Notifications of a policy's webhooks about a Plan. They are derived anew in every pass. The
 * Plan's memory has those that were delivered, so that a new leader does not send them again. The
 * rollout does not wait for them.
 */
import { adviceOn } from '../../api/advice.ts'
import type { PlanState } from '../../api/memory.ts'
import type { NotifyEvent, NotifyMessage } from '../../api/notify.ts'
import type { Blocker } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { wavesDone, waveToApprove } from '../guards/waves.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { Progress } from './progress.ts'

export type Delivered = NonNullable<PlanState['told']>

/** A stall, or the end of one, is reported when it has lasted so long. */
const STALL_MS = 60_000

/** Failures of one hash that are reported one by one. Annotations of an object share 256 KiB. */
const MAX_FAILURES = 100

/**
 * Of messages. Advice is never cut, because half a command may be another one; only names make it
 * long.
 */
const MAX_TEXT = 1_000

interface Notification {
  /** Unique within the hash; ends up in the message's id. */
  readonly key: string
  readonly event: NotifyEvent
  /** Follows the Plan's name. */
  readonly text: string
  readonly about?: Pick<NotifyMessage, 'node' | 'wave' | 'reason' | 'message'>
  /** What to give advice on. */
  readonly held?: (Blocker & { readonly node?: string | undefined }) | undefined
}

/**
 * Adds what is to be sent to the decision. Returns what the Plan's memory is to have, or undefined
 * when it has that.
 */
export function notify(progress: Progress, reconcile: Reconcile): Delivered | undefined {
  const { rollout } = progress
  const { rules, state } = rollout
  if (rules.subscribers.length === 0 || rollout.stateError !== undefined) return undefined
  // Two policies apply, so it is not known which hash the rollout will have. Only that the Plan is
  // stalled is sent, whatever its hash.
  const contested = rules.policy === undefined
  const delivered = contested || state.told?.hash === rollout.hash ? state.told : undefined
  const stall = lastingStall(progress, reconcile)
  // Nothing is sent about a Plan that is complete when it is first seen.
  if (delivered === undefined)
    return isUnderWay(progress) || stall !== undefined
      ? { hash: rollout.hash, keys: [], stalls: 0 }
      : undefined
  const notes = notificationsOf(progress, delivered, stall, reconcile).filter(
    ({ event }) => !contested || event === 'RolloutStalled',
  )
  const ended = notes.filter(
    (one) => !delivered.keys.includes(one.key) && isEnded(one, progress, reconcile),
  )
  const calm = delivered.stall !== undefined && isCalm(progress, reconcile)
  if (ended.length === 0 && !calm) return undefined
  return afterwards(
    delivered,
    ended,
    (key) => contested || notes.some((one) => one.key === key),
    calm,
  )
}

/**
 * Sends it to all webhooks that ask for the event. Returns true when it was delivered to all, or
 * given up.
 */
function isEnded(one: Notification, progress: Progress, reconcile: Reconcile): boolean {
  const { rules, ref } = progress.rollout
  const messages = rules.subscribers.flatMap(({ policy, notify }) => {
    const to = notify.flatMap(({ to: destination, events }, index) =>
      events.includes(one.event) ? [{ ...destination, field: `spec.notify[${index}]` }] : [],
    )
    if (to.length === 0) return []
    const key = rules.policy === undefined ? `${one.key}/${policy.name}` : one.key
    const message = messageOf({ ...one, key }, progress, policy.name, reconcile)
    reconcile.notice({ message, policy: { namespace: ref.namespace, ...policy }, to })
    return [message]
  })
  return (
    messages.length > 0 && messages.every(({ id }) => reconcile.cluster.observed.notified.has(id))
  )
}

function afterwards(
  delivered: Delivered,
  ended: readonly Notification[],
  isThere: (key: string) => boolean,
  calm: boolean,
): Delivered {
  // The key of a failure has its time, so a failure that is gone never comes back under it.
  const kept = delivered.keys.filter((key) => !key.startsWith('NodeFailed/') || isThere(key))
  const { stall: before, ...rest } = delivered
  const stalled = ended.find(({ event }) => event === 'RolloutStalled')
  const stall = stalled?.about?.reason ?? (calm ? undefined : before)
  return {
    ...rest,
    keys: [...kept, ...ended.filter((one) => one !== stalled).map(({ key }) => key)],
    stalls: delivered.stalls + (stalled === undefined ? 0 : 1),
    ...(stall === undefined ? {} : { stall }),
  }
}

function notificationsOf(
  progress: Progress,
  delivered: Delivered,
  stall: Progress['stalled'],
  reconcile: Reconcile,
): readonly Notification[] {
  const { rollout, counts } = progress
  const found: Notification[] = []
  const { done, selected, inFlight, failed } = counts
  const { version, stepping } = rollout
  if (done + inFlight + failed > 0)
    found.push({
      key: 'RolloutStarted',
      event: 'RolloutStarted',
      text: `the rollout of ${version}${stepping === undefined ? '' : `, a step on the way to ${stepping.target},`} has begun, ${done} of ${selected} nodes done`,
    })
  for (const wave of wavesDone(rollout))
    found.push({
      key: `WaveDone/${wave}`,
      event: 'WaveDone',
      text: `wave ${wave} is done, ${done} of ${selected} nodes`,
      about: { wave },
    })
  const approval = waveToApprove(rollout, reconcile)
  if (approval !== undefined) {
    const { wave, found: held } = approval
    const { message } = held
    found.push({
      key: `ApprovalNeeded/${wave}`,
      event: 'ApprovalNeeded',
      text: message,
      about: { wave, message },
      held,
    })
  }
  found.push(...failuresOf(rollout, reconcile))
  // What a rollout without progress waits for may change with each drain. After the first message
  // only what a person has to end is sent.
  const isSent =
    delivered.stall !== undefined &&
    (stall?.reason === delivered.stall || stall?.endedBy !== 'person')
  if (stall !== undefined && !isSent) {
    const { reason, message } = stall
    found.push({
      key: `RolloutStalled/${delivered.stalls + 1}`,
      event: 'RolloutStalled',
      text: `stalled at ${done} of ${selected} nodes: ${reason}: ${message}`,
      about: { reason, message },
      held: stall,
    })
  }
  // The last step is still to come.
  if (selected > 0 && done === selected && stepping === undefined)
    found.push({
      key: 'RolloutComplete',
      event: 'RolloutComplete',
      text: `complete at ${version}, ${done} of ${selected} nodes done`,
    })
  return found
}

function failuresOf({ key, hash }: Rollout, reconcile: Reconcile): readonly Notification[] {
  const found: Notification[] = []
  const report = reconcile.report(key)
  for (const node of reconcile.recorded) {
    const past = recordOf(node).past?.[key]
    if (past?.hash !== hash || found.length === MAX_FAILURES) continue
    const { reason, message, at, attempts } = past
    const held = report.nodes
      .get(node.name)
      ?.blockers.find(
        (blocker) => blocker.reason === 'PreviousFailure' || blocker.reason === 'BackingOff',
      )
    found.push({
      key: `NodeFailed/${node.name}/${at}`,
      event: 'NodeFailed',
      text: `node ${node.name} failed in attempt ${attempts}: ${reason}: ${message}`,
      about: { node: node.name, reason, message },
      held: held && { ...held, node: node.name },
    })
  }
  return found
}

const isUnderWay = ({ rollout, counts }: Progress): boolean =>
  rollout.hash !== '' && counts.done < counts.selected

/** What has the Plan stalled, unless all nodes are done. */
const stallOf = ({ stalled, counts }: Progress): Progress['stalled'] =>
  counts.done === counts.selected ? undefined : stalled

/** What has had it stalled for a while. A wave that waits for approval has an event of its own. */
function lastingStall(progress: Progress, reconcile: Reconcile): Progress['stalled'] {
  const { rollout } = progress
  const stall = stallOf(progress)
  if (stall === undefined || stall.reason === 'AwaitingApproval') return undefined
  return reconcile.timers.elapsed(
    'stalled',
    `${rollout.key} ${rollout.hash} ${stall.reason}`,
    STALL_MS,
  )
    ? stall
    : undefined
}

const isCalm = (progress: Progress, reconcile: Reconcile): boolean =>
  stallOf(progress) === undefined &&
  reconcile.timers.elapsed('notStalled', progress.rollout.key, STALL_MS)

function messageOf(
  { key, event, text, about, held }: Notification,
  { rollout, counts }: Progress,
  policy: string,
  { now }: Reconcile,
): NotifyMessage {
  const { namespace, name, uid } = rollout.ref
  const retryAt = held?.retryAt === undefined ? undefined : formatTime(held.retryAt)
  const advice = held && adviceOn({ ...held, retryAt }, { namespace, plan: name, node: held.node })
  const lines = [
    advice?.text ?? '',
    `Plan ${namespace}/${name}: ${text}`.slice(0, MAX_TEXT),
    advice?.run === undefined ? '' : `${advice.run[0]}: \`${advice.run[1]}\``,
  ]
  return {
    id: `${uid}/${rollout.hash.slice(0, 8)}/${key}`,
    event,
    text: forSlack(lines.filter((line) => line !== '').join('\n')),
    at: formatTime(now.wall),
    plan: { namespace, name, uid },
    policy,
    version: rollout.version,
    hash: rollout.hash,
    nodes: counts,
    ...about,
    ...(about?.message === undefined ? {} : { message: about.message.slice(0, MAX_TEXT) }),
    ...(advice?.text === undefined && advice?.run === undefined ? {} : { advice }),
  }
}

/** Slack reads these characters as links, and as mentions of everybody (`<!channel>`). */
function forSlack(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
