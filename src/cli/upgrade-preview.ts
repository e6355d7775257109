/** Checks and rehearses the Plans that `drover upgrade` or `drover rollback` would write. */
import { messageOf } from '../base/errors.ts'
import { checkCluster } from '../commands/check/check.ts'
import { checkText, concernsText, rollbackSentences, verdictText } from '../commands/check/text.ts'
import { rehearse } from '../commands/rehearsal/rehearse.ts'
import { readSnapshot } from '../commands/rehearsal/snapshot.ts'
import { withManifests } from '../commands/rehearsal/unapplied-manifests.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { needsManualAction } from '../commands/upgrade/blocked.ts'
import { refusalFor } from '../commands/upgrade/error.ts'
import { manifestOf } from '../commands/upgrade/manifests.ts'
import { nodesInProgress, type UpgradeProposal } from '../commands/upgrade/propose.ts'
import type { Session } from './connect.ts'
import { withDefaultSignals } from './default-signals.ts'
import { rehearsalSummary, rehearsalText } from './rehearsal-text.ts'
import { bullets } from './terminal.ts'

export interface Preview {
  /** The whole check and rehearsal, for a dry run or a refusal. */
  readonly details: readonly string[]
  /** The end of the confirmation. The check's verdict comes last, where it stays on the screen. */
  readonly summary: readonly string[]
  /** Why the upgrade must not start. */
  readonly refusal: string | undefined
}

export async function previewUpgrade(
  { process, settings, flags }: Session,
  { changes, target }: UpgradeProposal,
  signal: AbortSignal,
): Promise<Preview> {
  const isForced = flags['ignore-check-errors'] === true
  const isDryRun = flags['dry-run'] === true
  const isRollback = target.rollback !== undefined
  const [what, verb] = isRollback ? ['rollback', 'roll back'] : ['upgrade', 'upgrade']
  const refuse = (problem: string): string | undefined =>
    isForced
      ? undefined
      : `${problem}, so nothing was changed. Fix that, or add --ignore-check-errors to ${verb} anyway.`
  const manifests = changes.map((change) => manifestOf(change, target))
  const amend = (cluster: ClusterState): ClusterState => withManifests(cluster, manifests)
  const checked = await checkCluster(
    process,
    settings,
    { to: target.version, amend, isRollback },
    signal,
  )
  const failure = checked.verdict === 'Ready' ? undefined : refuse('The check did not pass')
  const previewWith = (whole: readonly string[], brief: readonly string[]): Preview => ({
    details: [...checkText(checked, [], what), '', ...(whole.length === 0 ? [] : [...whole, ''])],
    summary: [
      ...bullets(rollbackSentences(checked)),
      '',
      ...brief,
      '',
      ...concernsText(checked),
      verdictText(checked, what),
    ],
    refusal: failure,
  })
  if (failure !== undefined && !isDryRun) return previewWith([], [])
  const snapshot = await readSnapshot(process, settings, amend, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    return `cannot rehearse the ${what}: ${messageOf(error)}`
  })
  if (typeof snapshot === 'string') {
    if (isForced || failure !== undefined)
      return previewWith([`Warning: ${snapshot}`], [`Warning: ${snapshot}`])
    throw refusalFor(target)(
      snapshot,
      `Nothing was changed. Fix that, or add --ignore-check-errors to ${verb} without a rehearsal`,
    )
  }
  const keys = changes.map(({ plan }) => `${settings.namespace}/${plan.metadata.name}`)
  const rehearsal = await withDefaultSignals(() => rehearse(snapshot, keys))
  // A rehearsal assumes that a running Job succeeds, and the request must stop the next ones anyway.
  const isUncertain = isRollback && nodesInProgress(changes).length > 0
  const blocked =
    needsManualAction(rehearsal) && !isUncertain
      ? refuse('The rehearsal leaves nodes blocked')
      : undefined
  return {
    ...previewWith(rehearsalText(rehearsal), rehearsalSummary(rehearsal)),
    refusal: failure ?? blocked,
  }
}
