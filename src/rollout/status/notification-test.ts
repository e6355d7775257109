/**
 * A test notification, which an operator requests with an annotation on a RolloutPolicy. Each value
 * of the annotation is one request, and the policy's status has the result of the last one.
 */
import { clusterLabel } from '../../api/messages/failure-line.ts'
import { slackText } from '../../api/messages/notify-formats.ts'
import { summaryOf } from '../../api/messages/notify-summary.ts'
import { type NotificationTest, TEST_EVENT } from '../../api/policy/notify.ts'
import type { PolicyView, RolloutPolicy } from '../../api/policy/policy.ts'
import { formatTime } from '../../base/clock.ts'
import type { Notification } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { clusterInMessage, webhookOf } from './webhooks.ts'

/** Adds a requested test to the decision. Returns the latest result, for the status. */
export function testWebhooks(view: PolicyView, reconcile: Reconcile): NotificationTest | undefined {
  const recorded = view.status.notificationTest
  if (
    view.is === 'Failed' ||
    view.testRequest === undefined ||
    view.testRequest === recorded?.request
  )
    return recorded
  const notification = testNotification(view.policy, view.testRequest, reconcile)
  reconcile.notify(notification)
  const webhooks = reconcile.cluster.observed.tested?.get(notification.message.id)
  return webhooks === undefined ? recorded : { request: view.testRequest, webhooks }
}

/** A policy need not have a Plan yet, so the fields about a Plan are empty. */
function testNotification(
  { metadata: { namespace, name, uid }, spec }: RolloutPolicy,
  request: string,
  reconcile: Reconcile,
): Notification {
  const summary = summaryOf(
    clusterLabel(reconcile.cluster.clusterName, reconcile.servers),
    `Test notification from Drover for RolloutPolicy ${namespace}/${name}. No action is needed.`,
  )
  return {
    message: {
      id: `${uid}/${TEST_EVENT}/${request}`,
      event: TEST_EVENT,
      text: slackText(summary),
      at: formatTime(reconcile.now.wall),
      cluster: clusterInMessage(reconcile),
      plan: { namespace, name: '', uid: '' },
      policy: name,
      version: '',
      hash: '',
      nodes: { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0 },
    },
    summary,
    policy: { namespace, name, uid },
    to: spec.notify.map(webhookOf),
  }
}
