/**
 * One attempt to send a notification to a webhook. URLs and responses are never shown: the URL may
 * be a secret, and an error may quote it.
 */
import { bodyOf } from '../../api/messages/notify-formats.ts'
import { type Destination, isWebURL, type PostResult, webhookKey } from '../../api/policy/notify.ts'
import { codeOf, TransportError } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { parseRetryAfter } from '../../kube/client/retry-after.ts'
import type { Notification, WebhookTarget } from '../../rollout/reconcile/decision.ts'
import { readSecretKey, UnusableSecret } from '../gather/secret.ts'

const TIMEOUT_MS = 10_000

/** Status codes below 500 that are worth a retry. */
const RETRIED_STATUS: ReadonlySet<number> = new Set([408, 425, 429])

export interface Sender {
  readonly process: Process
  readonly client: Client
  readonly signal: AbortSignal
  /** Called after each attempt, with the `webhookKey`. */
  readonly posted?: (webhook: string, result: PostResult) => void
}

/** Never rejects. */
export async function postNotification(
  sender: Sender,
  notification: Notification,
  target: WebhookTarget,
): Promise<PostResult> {
  const result = await post(sender, notification, target)
  sender.posted?.(webhookKey(notification.policy.uid, target), result)
  return result
}

async function post(
  sender: Sender,
  { message, summary, policy }: Notification,
  target: WebhookTarget,
): Promise<PostResult> {
  const { clock, outside } = sender.process
  try {
    const url = await urlOf(sender, target, policy.namespace)
    const body = bodyOf(target.format, message, summary)
    const { status, headers } = await outside.post(url, body, TIMEOUT_MS, sender.signal)
    if (status >= 200 && status < 300) return { is: 'sent' }
    const again = status >= 500 || RETRIED_STATUS.has(status)
    const afterMs = parseRetryAfter(headers['retry-after'], clock.wall())
    return { is: again ? 'failed' : 'refused', why: `HTTP status ${status}`, afterMs }
  } catch (error) {
    return { is: 'failed', why: reasonFor(error, target) }
  }
}

async function urlOf(
  { client, signal }: Sender,
  to: Destination,
  namespace: string,
): Promise<string> {
  if (to.is === 'url') return to.url
  const url = (
    await readSecretKey(client, namespace, to, { retries: 0, timeoutMs: TIMEOUT_MS, signal })
  ).trim()
  if (!isWebURL(url))
    throw new UnusableSecret(`key ${to.key} of Secret ${to.name} must contain an http or https URL`)
  return url
}

/** Returns why nothing was sent, without the URL. */
function reasonFor(error: unknown, to: Destination): string {
  if (error instanceof UnusableSecret) return error.message
  if (error instanceof ApiError && to.is === 'secret')
    return `cannot read Secret ${to.name}: HTTP status ${error.status}`
  if (!(error instanceof TransportError)) return 'the request failed'
  const cause = codeOf(error.cause)
  // Only a system error code such as ECONNREFUSED is shown, never free text.
  return /^[A-Z0-9_]+$/.test(cause) ? `${error.code} (${cause})` : error.code
}
