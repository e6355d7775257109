/**
 * Sends notifications to webhooks in the background, in order for each webhook. A notification is
 * retried until it is accepted, rejected, too old, or no longer needed. URLs and responses are
 * never shown: the URL may be a secret, and an error may quote it.
 */
import pLimit from 'p-limit'
import { type Destination, isWebURL } from '../../api/notify.ts'
import { codeOf, TransportError } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import { type Backoff, createBackoff } from '../../kube/client/backoff.ts'
import type { Client } from '../../kube/client/client.ts'
import type { EventRecorder } from '../../kube/client/events.ts'
import { parseRetryAfter } from '../../kube/client/retry-after.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type { Notification } from '../../rollout/reconcile/decision.ts'
import { readSecretKey, UnusableSecret } from '../gather/secret.ts'

/** Maximum number of concurrent requests to all webhooks together. */
const MAX_CONCURRENT_REQUESTS = 4

const TIMEOUT_MS = 10_000

const BASE_MS = 2_000

/** Longest wait between two attempts, also when Retry-After asks for more. */
const MAX_WAIT_MS = 300_000

/** A message that has waited for this long gets one more attempt. */
const GIVE_UP_MS = 1_800_000

/** Maximum number of queued messages per webhook. The next reconcile offers the rest again. */
const MAX_QUEUE = 200

/** Status codes below 500 that are worth a retry. */
const RETRIED_STATUS: ReadonlySet<number> = new Set([408, 425, 429])

export interface Notifier {
  /**
   * Called in each reconcile with all unsent messages. Queued messages that are not among them are
   * dropped.
   */
  offer(notifications: readonly Notification[]): void
}

export interface NotifierOptions {
  readonly process: Process
  readonly client: Client
  readonly events: EventRecorder
  readonly metrics: Metrics
  /**
   * The notifier adds the ID of a message when every webhook has accepted or rejected it, or its
   * retries have run out.
   */
  readonly notified: Set<string>
  /** Called when an ID was added. */
  readonly closed: () => void
  readonly signal: AbortSignal
}

type Target = Notification['to'][number]

interface Delivery {
  readonly key: string
  readonly notice: Notification
  readonly target: Target
  readonly since: number
  attempts: number
  /** `sending`: the request is in progress and cannot be canceled. */
  state: 'waiting' | 'sending' | 'ended'
}

interface Webhook {
  readonly queue: Delivery[]
  readonly backoff: Backoff
}

type Result =
  | { readonly kind: 'sent' }
  | {
      readonly kind: 'refused' | 'failed'
      readonly why: string
      readonly afterMs?: number | undefined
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
      const current = head
      const result = await limit(() => send(options, current))
      if (signal.aborted) return
      if (result.kind === 'failed' && clock.mono() - head.since < GIVE_UP_MS) {
        head.state = 'waiting'
        metrics.notified('retried')
        reportFailure(options, head, result.why, true)
        const wait = Math.min(MAX_WAIT_MS, Math.max(backoff.next(), result.afterMs ?? 0))
        await clock.sleep(wait, signal).catch(() => undefined)
        continue
      }
      queue.shift()
      metrics.notified(result.kind)
      if (result.kind === 'failed') reportFailure(options, head, result.why, false)
      else backoff.reset()
      if (result.kind === 'refused') reportFailure(options, head, result.why, false)
      if (result.kind === 'sent')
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
          const name = `${notice.policy.uid} ${nameOf(target)}`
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

async function urlOf(
  { client, signal }: NotifierOptions,
  to: Destination,
  namespace: string,
): Promise<string> {
  if (to.kind === 'url') return to.url
  const url = (
    await readSecretKey(client, namespace, to, { retries: 0, timeoutMs: TIMEOUT_MS, signal })
  ).trim()
  if (!isWebURL(url))
    throw new UnusableSecret(`key ${to.key} of Secret ${to.name} must contain an http or https URL`)
  return url
}

async function send(options: NotifierOptions, { notice, target }: Delivery): Promise<Result> {
  const { clock, outside } = options.process
  try {
    const url = await urlOf(options, target, notice.policy.namespace)
    const { status, headers } = await outside.post(url, notice.message, TIMEOUT_MS, options.signal)
    if (status >= 200 && status < 300) return { kind: 'sent' }
    const again = status >= 500 || RETRIED_STATUS.has(status)
    const afterMs = parseRetryAfter(headers['retry-after'], clock.wall())
    return { kind: again ? 'failed' : 'refused', why: `HTTP status ${status}`, afterMs }
  } catch (error) {
    return { kind: 'failed', why: reasonFor(error, target) }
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

const nameOf = (to: Destination): string =>
  to.kind === 'url' ? `url ${to.url}` : `secret ${to.name} ${to.key}`

const keyOf = (id: string, to: Destination): string => `${id} ${nameOf(to)}`

/** Returns why nothing was sent, without the URL. */
function reasonFor(error: unknown, to: Destination): string {
  if (error instanceof UnusableSecret) return error.message
  if (error instanceof ApiError && to.kind === 'secret')
    return `cannot read Secret ${to.name}: HTTP status ${error.status}`
  if (!(error instanceof TransportError)) return 'the request failed'
  const cause = codeOf(error.cause)
  // Only a system error code such as ECONNREFUSED is shown, never free text.
  return /^[A-Z0-9_]+$/.test(cause) ? `${error.code} (${cause})` : error.code
}
