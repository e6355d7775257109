/** Watches a restart until it has ended, or cannot continue without manual action. */
import type { Plan } from '../../api/plan/plan.ts'
import type { Process } from '../../base/process.ts'
import { plural } from '../../base/text.ts'
import { createClient } from '../../kube/client/client.ts'
import { aftermathOf } from '../../operate/execution/aftermath.ts'
import {
  type Ending,
  NO_CONTROLLER_MS,
  type PendingEnding,
} from '../../operate/execution/ending.ts'
import { troubleOf } from '../../operate/execution/trouble.ts'
import {
  isRolloutOver,
  isUnseen,
  readWatchedPlans,
  type RolloutObserver,
  startFollowing,
  type WatchOptions,
  watchRollout,
} from '../../operate/execution/watch.ts'
import type { ClusterFollower } from '../../inspect/view/follow.ts'
import type { RestartProposal } from './propose.ts'

interface RestartWatch extends Omit<WatchOptions, 'target'> {
  readonly proposal: RestartProposal
}

const REPLACED: PendingEnding = {
  outcome: 'Superseded',
  message: 'The Plan of this restart was deleted or replaced',
  afterMs: 0,
}

const UNREAD: PendingEnding = {
  outcome: 'Stalled',
  message: `The controller did not read the Plan within ${NO_CONTROLLER_MS / 60_000} minutes`,
  waitsFor: 'Controller',
  afterMs: NO_CONTROLLER_MS,
}

/** The outcome `Upgraded` means that the restart is complete. */
export const watchRestart = (
  process: Process,
  options: RestartWatch,
  signal: AbortSignal,
): Promise<Ending> =>
  watchRollout(process, options, (until) => observeRestart(process, options, until), signal)

function observeRestart(
  process: Process,
  options: RestartWatch,
  signal: AbortSignal,
): RolloutObserver {
  const { settings, plans, proposal, onProgress } = options
  const client = createClient(process, { signal })
  let follower: ClusterFollower | undefined
  async function look(): Promise<PendingEnding | undefined> {
    const [plan] = await readWatchedPlans(client, settings, plans, follower)
    if (plan === undefined || plan.spec.version !== proposal.plan.spec.version) return REPLACED
    if (isUnseen(plan)) {
      onProgress(undefined, ['Waiting for the controller to read the Plan'])
      return UNREAD
    }
    follower ??= await startFollowing(process, options, signal)
    const view = follower.view()
    onProgress(view, [])
    return isRolloutOver([plan], view)
      ? completion(plan, proposal)
      : troubleOf([plan], view, 'restart')
  }
  return { look, follower: () => follower }
}

/** A complete Plan says nothing about the nodes that it no longer selects. */
function completion(plan: Plan, { nodes }: RestartProposal): PendingEnding {
  const done = plan.status.nodeCounts?.done ?? 0
  if (done < nodes.length) {
    const message = `Only ${done} of ${plural(nodes.length, 'node')} are known to have restarted. The others were deleted, replaced or excluded, or an older controller has taken over`
    return { outcome: 'Incomplete', message, afterMs: 0 }
  }
  const message = `Restarted and verified ${plural(done, 'node')}`
  return { outcome: 'Upgraded', message, ...aftermathOf([plan]) }
}
