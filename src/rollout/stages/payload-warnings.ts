/** What an operator should know although a node continues. The condition Supervised repeats it. */
import { PAYLOAD_WARNINGS, type WarningReason } from '../../api/policy/supervision.ts'
import type { PodView } from '../reconcile/cluster-state.ts'
import { warnings } from '../reconcile/events.ts'
import { claimOf, patchWork } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type ClaimedNode, inPhase, type Stage, type StartedUpgrade } from './stage.ts'

const MAX_MESSAGE = 512

/** Records an event, and adds the warning to `visit.work`. */
export function addWarning(
  visit: ClaimedNode,
  reason: WarningReason,
  message: string,
  reconcile: Reconcile,
): void {
  const { rollout, node, work } = visit
  visit.work = { ...work, warnings: { ...work.warnings, [reason]: message.slice(0, MAX_MESSAGE) } }
  if (reconcile.timers.keepAndCheckNew('warned', `${reason} ${claimOf(node, work)}`))
    reconcile.step(`${reason} ${node.name}`, warnings(node, rollout, reason, message))
}

export function addPayloadWarnings(
  visit: ClaimedNode,
  pods: readonly PodView[],
  reconcile: Reconcile,
): void {
  for (const { reason, field } of PAYLOAD_WARNINGS) {
    const message = pods.flatMap(({ payloadResult }) => payloadResult?.[field] ?? []).at(-1)
    if (message !== undefined) addWarning(visit, reason, message, reconcile)
  }
}

/** The only warning that comes from the upgrade Job. The node is upgraded all the same. */
export const recordPackageWarning: Stage<StartedUpgrade> = (started, reconcile) => {
  const { rollout, node, work, pods } = started
  const reason: WarningReason = 'PackagesNotSynced'
  const message = pods.flatMap(({ payloadResult }) => payloadResult?.packageWarning ?? []).at(-1)
  if (rollout === undefined || message === undefined || work.warnings?.[reason] !== undefined)
    return undefined
  reconcile.step(node.name, [
    patchWork(node, { ...work, warnings: { ...work.warnings, [reason]: message } }),
    ...warnings(node, rollout, reason, message),
  ])
  return inPhase('Verifying')
}
