/** Rehearses the Plan that `drover restart` would write, which runs the controller's guards. */
import { messageOf } from '../../base/errors.ts'
import type { Session } from '../../cli/connect.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { type ClusterState, isIntended, keyOfPlan } from '../../rollout/public/state.ts'
import { needsManualAction } from '../shared/execution/blocked.ts'
import { isIncomplete, type Rehearsal, rehearse } from '../shared/rehearsal/rehearse.ts'
import { readSnapshot } from '../shared/rehearsal/snapshot.ts'
import { rehearsalSummary } from '../shared/rehearsal/text.ts'
import { withManifests } from '../shared/rehearsal/unapplied-manifests.ts'
import type { RestartFlag } from './definition.ts'
import { restartManifest, type RestartProposal } from './propose.ts'

interface RestartPreview {
  readonly verdict: 'Passed' | 'Failed'
  readonly lines: readonly string[]
}

/** Stricter than for an upgrade: a node that is down now would be restarted whenever it returns. */
const leavesNodesBehind = (rehearsal: Rehearsal): boolean =>
  isIncomplete(rehearsal) &&
  rehearsal.blockers.some(({ reason }) => !isIntended(reason) && reason !== 'AheadOfServers')

export async function previewRestart(
  { process, settings }: Session<RestartFlag>,
  proposal: RestartProposal,
  signal: AbortSignal,
): Promise<RestartPreview> {
  const amend = (cluster: ClusterState) => withManifests(cluster, [restartManifest(proposal)])
  try {
    const snapshot = await readSnapshot(process, settings, amend, signal)
    const rehearsal = await withDefaultSignals(() => rehearse(snapshot, [keyOfPlan(proposal.plan)]))
    return {
      verdict: needsManualAction(rehearsal) || leavesNodesBehind(rehearsal) ? 'Failed' : 'Passed',
      lines: rehearsalSummary(rehearsal, 'restart'),
    }
  } catch (error) {
    signal.throwIfAborted()
    return { verdict: 'Failed', lines: [`Cannot rehearse the restart: ${messageOf(error)}`] }
  }
}
