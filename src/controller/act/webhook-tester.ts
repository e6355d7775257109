/**
 * Sends test notifications. An operator is waiting for the result, so each webhook gets one attempt,
 * ahead of the notifications that are queued for it.
 */
import pLimit from 'p-limit'
import type { PostResult, WebhookResult } from '../../api/policy/notify.ts'
import type { Notification, WebhookTarget } from '../../rollout/reconcile/decision.ts'
import type { Notifier } from './notifier.ts'
import { postNotification, type Sender } from './post-notification.ts'

/** Enough for all webhooks of one policy. */
const MAX_CONCURRENT_REQUESTS = 10

export interface WebhookTesterOptions extends Sender {
  /** The results by message ID. The tester keeps them for as long as the message is offered. */
  readonly tested: Map<string, readonly WebhookResult[]>
  /** Called when results were added. */
  readonly finished: () => void
}

export function createWebhookTester(options: WebhookTesterOptions): Notifier {
  const { process, tested, finished, signal } = options
  const limit = pLimit(MAX_CONCURRENT_REQUESTS)
  const sending = new Set<string>()

  async function sendToAll(notification: Notification): Promise<void> {
    const { id } = notification.message
    sending.add(id)
    const webhooks = await limit.map(notification.to, async (target) =>
      resultOf(target, await postNotification(options, notification, target)),
    )
    sending.delete(id)
    if (signal.aborted) return
    process.log.info('webhooks tested', { policy: notification.policy.name, webhooks })
    tested.set(id, webhooks)
    finished()
  }

  return {
    offer(notifications) {
      const ids = new Set(notifications.map(({ message }) => message.id))
      for (const id of tested.keys()) if (!ids.has(id)) tested.delete(id)
      for (const notification of notifications) {
        const { id } = notification.message
        if (!sending.has(id) && !tested.has(id)) void sendToAll(notification)
      }
    },
  }
}

const resultOf = ({ field, format }: WebhookTarget, result: PostResult): WebhookResult =>
  result.is === 'sent'
    ? { field, format, result: 'Accepted', message: '' }
    : {
        field,
        format,
        result: result.is === 'refused' ? 'Refused' : 'Failed',
        message: result.why,
      }
