/**
 * Cordons and uncordons a node. A node is cordoned at its claim (claim.ts), or after hooks and
 * `prepare` (preflight.ts). It is uncordoned when its soak starts (soaking.ts), or when it is
 * finished, failed or released (outcomes.ts).
 */
import type { NodeRecord, Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Action, NodeReport } from '../reconcile/decision.ts'
import { nodeEvent } from '../reconcile/events.ts'
import {
  cordonIsOurs,
  type NodePatch,
  patchNode,
  recordOf,
  withoutCordon,
} from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type ClaimedNode, inPhase } from './stage.ts'

/** Cordons the node, and notes in the same PATCH that the cordon is Drover's. */
export function cordon(
  { rollout, node, work }: Pick<ClaimedNode, 'rollout' | 'node' | 'work'>,
  reconcile: Reconcile,
): NodeReport {
  // Pods may have arrived since an earlier drain.
  const { drainedAt: _before, ...undrained } = work
  const record = recordOf(node)
  const again = record.cordon !== undefined
  // For a claim without an ID, only the time shows that the cordon came after it.
  const cordonedAt = formatTime(Math.max(reconcile.now.wall, Date.parse(work.claimedAt)))
  reconcile.step(node.name, [
    {
      ...patchNode(node, {
        ...record,
        work: undrained,
        cordon: { at: cordonedAt, plan: rollout.key, claim: work.claim },
      }),
      unschedulable: true,
    },
    ...(again
      ? [
          nodeEvent(
            node,
            rollout.key,
            'Warning',
            'CordonedAgain',
            'cordoned the node again because it was uncordoned before its upgrade started',
          ),
        ]
      : []),
  ])
  return inPhase('Preflight')
}

/**
 * Returns a PATCH that writes the record and the labels, and uncordons the node if the cordon is
 * Drover's.
 */
export function uncordon(
  node: NodeView,
  record: NodeRecord,
  labels?: Readonly<Record<string, string>>,
): NodePatch {
  // A non-disruptive Plan has not cordoned the node: it may be repairing one where another Plan
  // failed.
  const keepsCordon = recordOf(node).work?.disruptive === false
  return {
    ...patchNode(node, keepsCordon ? record : withoutCordon(record)),
    ...(!keepsCordon && cordonIsOurs(node) ? { unschedulable: false } : {}),
    ...(labels === undefined ? {} : { labels }),
  }
}

/** Returns a PATCH that writes the record, and keeps the cordon unless `condition` is true. */
export const uncordonIf = (condition: boolean, node: NodeView, record: NodeRecord): Action =>
  condition ? uncordon(node, record) : patchNode(node, record)

/**
 * Stops expecting a cordon from the Job's kubectl, so that an operator's later cordon is not
 * mistaken for it. The key stays, because the first release needs it to uncordon the node after a
 * rollback.
 */
export const withoutKubectlCordon = (work: Work): Work =>
  work.kubectl === undefined
    ? work
    : { ...work, kubectl: { ...work.kubectl, cordonedBefore: true } }
