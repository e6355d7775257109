/** Says which webhooks miss their notifications. A URL may be a secret, so none is shown. */
import { failingWebhookType } from '../../api/policy/notify.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import { shellCommand } from '../../base/shell.ts'
import type { Notice } from './view.ts'

export const deliveryNotices = (policies: readonly PolicyView[], command: string): Notice[] =>
  policies.flatMap((view) => noticesOfPolicy(view, command))

function noticesOfPolicy(view: PolicyView, command: string): Notice[] {
  if (view.is === 'Failed') return []
  const { metadata, spec } = view.policy
  return spec.notify.flatMap((_webhook, index): Notice[] => {
    const failure = view.status.conditions.find(({ type }) => type === failingWebhookType(index))
    if (failure === undefined) return []
    const webhook = spec.notify.length === 1 ? 'the webhook' : `spec.notify[${index}]`
    return [
      {
        topic: 'NotifyFailed',
        since: failure.lastTransitionTime,
        text: `Notifications to ${webhook} of RolloutPolicy ${metadata.name} fail: ${failure.message}`,
        run: [['Fix it, then test it', shellCommand(command, ['test-notify', metadata.name])]],
      },
    ]
  })
}
