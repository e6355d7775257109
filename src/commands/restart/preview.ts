/** Rehearses the Plan that `drover restart` would write, which runs the controller's guards. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { RESTART_PLAN } from '../../api/state/restart.ts'
import { messageOf } from '../../base/errors.ts'
import { shellCommand } from '../../base/shell.ts'
import type { Session } from '../../cli/connect.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { type ClusterState, isIntended, keyOfPlan } from '../../rollout/public/state.ts'
import { needsManualAction } from '../../operate/execution/blocked.ts'
import { isIncomplete, type Rehearsal, rehearse } from '../../inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../inspect/rehearsal/snapshot.ts'
import { rehearsalSummary } from '../../inspect/rehearsal/text.ts'
import { withManifests } from '../../inspect/rehearsal/unapplied-manifests.ts'
import { forecastConcerns, forecastRows } from '../upgrade/forecast.ts'
import type { Preview } from '../upgrade/preview.ts'
import type { RestartFlag } from './definition.ts'
import { restartManifest, type RestartProposal } from './propose.ts'

export interface RestartPreview extends Pick<Preview, 'details' | 'rows' | 'concerns'> {
  readonly verdict: 'Passed' | 'Failed'
}

/** Stricter than for an upgrade: a node that is down now would be restarted whenever it returns. */
const leavesNodesBehind = (rehearsal: Rehearsal): boolean =>
  isIncomplete(rehearsal) &&
  rehearsal.blockers.some(({ reason }) => !isIntended(reason) && reason !== 'AheadOfServers')

export async function previewRestart(
  { process, settings, command }: Session<RestartFlag>,
  proposal: RestartProposal,
  signal: AbortSignal,
): Promise<RestartPreview> {
  const amend = (cluster: ClusterState) => withManifests(cluster, [restartManifest(proposal)])
  try {
    const snapshot = await readSnapshot(process, settings, amend, signal)
    const rehearsal = await withDefaultSignals(() => rehearse(snapshot, [keyOfPlan(proposal.plan)]))
    return {
      verdict: needsManualAction(rehearsal) || leavesNodesBehind(rehearsal) ? 'Failed' : 'Passed',
      details: [...rehearsalSummary(rehearsal, 'restart'), ''],
      rows: forecastRows(rehearsal, shellCommand(command, ['start', RESTART_PLAN])),
      concerns: forecastConcerns(rehearsal, OPERATIONS.restart),
    }
  } catch (error) {
    signal.throwIfAborted()
    const text = `Cannot rehearse the restart: ${messageOf(error)}`
    return { verdict: 'Failed', details: [], rows: [], concerns: [{ kind: 'Error', text }] }
  }
}
