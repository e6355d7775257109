/**
 * Sends notifications to webhooks in the background, in order for each webhook. A notification is
 * retried until it is accepted, rejected, too old, or no longer needed.
 */
import pLimit from 'p-limit'
import { destinationName, webhookKey } from '../../api/policy/notify.ts'
import { type Backoff, createBackoff } from '../../kube/client/backoff.ts'
import type { EventRecorder } from '../../kube/client/events.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type { Notification, WebhookTarget } from '../../rollout/reconcile/decision.ts'
import { postNotification, type Sender } from './post-notification.ts'

/** Maximum number of concurrent requests to all webhooks together. */
const MAX_CONCURRENT_REQUESTS = 4

const BASE_MS = 2_000

/** Longest wait between two attempts, also when Retry-After asks for more. */
const MAX_WAIT_MS = 300_000

/** A message that has waited for this long gets one more attempt. */
const GIVE_UP_MS = 1_800_000

/** Maximum number of queued messages per webhook. The next reconcile offers the rest again. */
const MAX_QUEUE = 200

export interface Notifier {
  /**
   * Called in each reconcile with all unsent messages. Queued messages that are not among them are
   * dropped.
   */
  offer(notifications: readonly Notification[]): void
}

export interface NotifierOptions extends Sender {
  readonly events: EventRecorder
  readonly metrics: Metrics
  /**
   * The notifier adds the ID of a message when every webhook has accepted or rejected it, or its
   * retries have run out.
   */
  readonly notified: Set<string>
  /** Called when an ID was added. */
  readonly closed: () => void
}

interface Delivery {
  readonly key: string
  readonly notice: Notification
  readonly target: WebhookTarget
  readonly since: number
  attempts: number
  /** `sending`: the request is in progress and cannot be canceled. */
  state: 'waiting' | 'sending' | 'ended'
}

interface Webhook {
  readonly queue: Delivery[]
  readonly backoff: Backoff
}

export function createNotifier(options: NotifierOptions): Notifier {
  const { process, metrics, notified, closed, signal } = options
  const { clock, log, random } = process
  const limit = pLimit(MAX_CONCURRENT_REQUESTS)
  const deliveries = new Map<string, Delivery>()
  const webhooks = new Map<string, Webhook>()
  let offered: readonly Notification[] = []

  /** Sends the messages of a webhook one after the other, until none is left. */
  async function sendQueued(name: string, { queue, backoff }: Webhook): Promise<void> {
    for (let head = queue[0]; head !== undefined && !signal.aborted; head = queue[0]) {
      if (deliveries.get(head.key) !== head) {
        queue.shift()
        continue
      }
      head.state = 'sending'
      head.attempts += 1
      const result = await limit(postNotification, options, head.notice, head.target)
      if (signal.aborted) return
      if (result.is === 'failed' && clock.mono() - head.since < GIVE_UP_MS) {
        head.state = 'waiting'
        metrics.notified('retried')
        reportFailure(options, head, result.why, true)
        const wait = Math.min(MAX_WAIT_MS, Math.max(backoff.next(), result.afterMs ?? 0))
        await clock.sleep(wait, signal).catch(() => undefined)
        continue
      }
      queue.shift()
      metrics.notified(result.is)
      if (result.is === 'failed') reportFailure(options, head, result.why, false)
      else backoff.reset()
      if (result.is === 'refused') reportFailure(options, head, result.why, false)
      if (result.is === 'sent')
        log.info('webhook notification sent', {
          about: head.notice.message.id,
          field: head.target.field,
        })
      head.state = 'ended'
      markIfFinished(head.notice)
    }
    webhooks.delete(name)
  }

  /** Adds a message to `notified` when all of its webhooks are finished with it. */
  function markIfFinished({ message, to }: Notification): void {
    if (to.some((target) => deliveries.get(keyOf(message.id, target))?.state !== 'ended')) return
    notified.add(message.id)
    closed()
  }

  return {
    offer(notifications) {
      if (notifications.length === 0 && offered.length === 0) return
      offered = notifications
      const wanted = new Set<string>()
      for (const notice of notifications)
        for (const target of notice.to) wanted.add(keyOf(notice.message.id, target))
      for (const [key, { state }] of deliveries)
        if (!wanted.has(key) && state !== 'sending') deliveries.delete(key)
      const ids = new Set(notifications.map(({ message }) => message.id))
      for (const id of notified) if (!ids.has(id)) notified.delete(id)
      for (const notice of notifications) {
        for (const target of notice.to) {
          const key = keyOf(notice.message.id, target)
          if (deliveries.has(key)) continue
          const name = webhookKey(notice.policy.uid, target)
          let webhook = webhooks.get(name)
          const idle = webhook === undefined
          if (webhook === undefined) {
            webhook = {
              queue: [],
              backoff: createBackoff({ baseMs: BASE_MS, maxMs: MAX_WAIT_MS, random }),
            }
            webhooks.set(name, webhook)
          }
          if (webhook.queue.length >= MAX_QUEUE) continue
          const delivery: Delivery = {
            key,
            notice,
            target,
            since: clock.mono(),
            attempts: 0,
            state: 'waiting',
          }
          deliveries.set(key, delivery)
          webhook.queue.push(delivery)
          if (idle) void sendQueued(name, webhook)
        }
        // A webhook may have been removed from the policy in the meantime.
        if (!notified.has(notice.message.id)) markIfFinished(notice)
      }
    },
  }
}

function reportFailure(
  { process, events }: NotifierOptions,
  { notice, target, attempts }: Delivery,
  why: string,
  again: boolean,
): void {
  const { message, policy } = notice
  process.log.warn('cannot send the webhook notification', {
    about: message.id,
    policy: policy.name,
    field: target.field,
    attempts,
    why,
    again,
  })
  // The event recorder drops duplicates.
  events.record({
    on: { apiVersion: 'drover.io/v1alpha1', kind: 'RolloutPolicy', ...policy },
    type: 'Warning',
    reason: 'NotifyFailed',
    message:
      `cannot send the ${message.event} notification for Plan ${message.plan.name} ` +
      `to the webhook in ${target.field} (${again ? 'will retry' : 'giving up'}): ${why}`,
  })
}

/** With the format, so that a corrected format applies to messages that are still being retried. */
const keyOf = (id: string, to: WebhookTarget): string => `${id} ${to.format} ${destinationName(to)}`
