/** What notifications about Plans and test notifications have in common. */
import type { NotifySpec } from '../../api/policy/notify.ts'
import type { WebhookTarget } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

export const webhookOf = ({ to, format }: NotifySpec, index: number): WebhookTarget => ({
  ...to,
  format,
  field: `spec.notify[${index}]`,
})

/** The value of `cluster` in a message. */
export const clusterInMessage = ({ cluster, servers }: Reconcile): string =>
  cluster.clusterName ?? servers.map(({ name }) => name).toSorted()[0] ?? ''
