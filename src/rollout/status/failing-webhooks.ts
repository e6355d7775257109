/** A condition for each webhook of a policy that did not accept its latest notification. */
import { failingWebhookType, webhookKey } from '../../api/policy/notify.ts'
import type { PolicyCondition, PolicyView } from '../../api/policy/policy.ts'
import { formatTime } from '../../base/clock.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { webhookOf } from './webhooks.ts'

export function failingWebhooks(view: PolicyView, { cluster, now }: Reconcile): PolicyCondition[] {
  if (view.is === 'Failed') return []
  const { metadata, spec } = view.policy
  const isUnchanged = view.status.observedGeneration === metadata.generation
  return spec.notify.map(webhookOf).flatMap((webhook, index) => {
    const type = failingWebhookType(index)
    const before = view.status.conditions.filter((condition) => condition.type === type)
    const attempt = cluster.observed.lastPosts?.get(webhookKey(metadata.uid, webhook))
    // A new leader keeps what the last one saw, unless this may be another webhook by now.
    if (attempt === undefined) return isUnchanged ? before : []
    if (attempt.is === 'sent') return []
    return {
      type,
      status: 'True',
      reason: 'NotifyFailed',
      message: attempt.why,
      lastTransitionTime: before[0]?.lastTransitionTime ?? formatTime(now.wall),
    }
  })
}
