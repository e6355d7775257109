/**
 * A Plan's queue, with the blocker that would make the Plan skip each node. Shared by the
 * rehearsal, the view and `drover explain`.
 */
import { type Blocker, traitsOf } from '../../api/reasons/reasons.ts'
import {
  queueOf,
  type Retries,
  skipAlreadyDone,
  VIEW_GUARDS,
  VIEW_GUARDS_WITHOUT_POLICY,
} from '../../rollout/public/decisions.ts'
import type { NodeView, Reconcile, Rollout } from '../../rollout/public/state.ts'

/**
 * Blockers of a single node that only a full reconcile finds, because they depend on pods or Jobs.
 */
export const isFoundByReconcile = ({ reason }: { readonly reason: string }): boolean =>
  traitsOf(reason)?.recheck === 'NeedsReconcile'

export interface Waiting {
  readonly node: NodeView
  /**
   * Why the Plan skips the node. Of several blockers, one that needs manual action is preferred.
   */
  readonly blocker: Blocker | undefined
  /**
   * Set for an agent that is waiting for the servers. This delays the node, but does not skip it.
   */
  readonly servers: Blocker | undefined
}

const NO_RETRIES: Retries = { again: [], retry: [] }

/**
 * The nodes that the Plan still has to upgrade, the next one first. Nodes that only need their
 * label are left out.
 */
export const waitingNodes = (
  rollout: Rollout,
  reconcile: Reconcile,
  retries = NO_RETRIES,
): Waiting[] =>
  skipAlreadyDone(rollout, queueOf(rollout, retries, reconcile), reconcile).map((node) =>
    checkWaiting(rollout, node, reconcile),
  )

export function checkWaiting(rollout: Rollout, node: NodeView, reconcile: Reconcile): Waiting {
  let blocker: Blocker | undefined
  let servers: Blocker | undefined
  for (const guard of rollout.rules.problem === undefined
    ? VIEW_GUARDS
    : VIEW_GUARDS_WITHOUT_POLICY) {
    const found = guard(rollout, node, reconcile)
    if (found?.endedBy === 'person') return { node, blocker: found, servers }
    if (found?.reason === 'AheadOfServers') servers = found
    else blocker ??= found
  }
  return { node, blocker, servers }
}
