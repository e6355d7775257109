/**
 * Hooks of a RolloutPolicy: external programs that must acknowledge each node. The request is a
 * node annotation with a token that is unique to the attempt. A hook acknowledges it by writing the
 * same token to its own annotation.
 */
import type { HookSpec } from '../../api/policy/gates-and-hooks.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import { requireUsablePolicy } from '../guards/plan-eligibility.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { hasCordonOfClaim, patchNode, patchWork, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type ClaimedNode, hasJobOfClaim, inPhase, type Stage } from './stage.ts'

/** Waits until all `before` hooks have acknowledged the node. */
export const requireBeforeHooks: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  const { hooks } = rollout.rules
  const token = hookToken('before', work)
  if (isPastHooks(visit, token)) return undefined
  // The hooks were requested, but the policy has since been deleted or become unreadable.
  const problem = node.hook?.request === token ? requireUsablePolicy(rollout, reconcile) : undefined
  if (problem !== undefined) return inPhase('Preflight', problem)
  if (hooks.before.length === 0) return undefined
  const blockers = hookBlockers(hooks.before, node, token, reconcile)
  if (blockers.length > 0) requestHooks(node, token, reconcile)
  // Recorded, so that the node does not wait again when an annotation is removed later.
  else
    reconcile.step(node.name, [
      patchWork(node, { ...work, hookedAt: formatTime(reconcile.now.wall) }),
    ])
  return inPhase('Preflight', ...blockers)
}

/**
 * The hooks have acknowledged the node, or there were none when this attempt passed this stage. An
 * edit of the policy applies from the next node on.
 */
function isPastHooks(visit: ClaimedNode, token: string): boolean {
  const { node, work } = visit
  // An upgrade whose Job was deleted had already started, whatever the policy required at that
  // time.
  if (work.hookedAt !== undefined || work.preparedAt !== undefined || work.deletions !== undefined)
    return true
  return node.hook?.request !== token && (hasJobOfClaim(visit) || hasCordonOfClaim(node, work))
}

/** Such as `before/1f2e3d4c/1/20260302T120000Z/9c0b7a61d2e4f358`. */
export const hookToken = (
  when: 'before' | 'after',
  { hash, attempt, claimedAt, claim }: Pick<Work, 'hash' | 'attempt' | 'claimedAt' | 'claim'>,
): string =>
  [
    when,
    hash.slice(0, 8),
    attempt,
    claimedAt.replaceAll(/[-:]/g, ''),
    ...(claim === undefined ? [] : [claim]),
  ].join('/')

/** Returns a blocker for each hook that has not acknowledged the token. */
export function hookBlockers(
  hooks: readonly HookSpec[],
  node: NodeView,
  token: string,
  reconcile: Reconcile,
): readonly Blocker[] {
  const acks = node.hook?.request === token ? node.hook.acks : []
  const missing = hooks.filter(({ ackAnnotation }) => !acks.includes(ackAnnotation))
  return missing.map(({ name, ackAnnotation, timeoutMs }) => {
    const wanted = `annotation ${ackAnnotation}=${token} on node ${node.name}`
    return reconcile.timers.keepAndCheckElapsed(
      'hookRequested',
      `${node.uid} ${token}`,
      timeoutMs ?? Number.POSITIVE_INFINITY,
    )
      ? blocker(
          'HookOverdue',
          `hook ${name} did not set ${wanted} within ${formatMs(timeoutMs ?? 0)}`,
        )
      : blocker('HookPending', `waiting for hook ${name} to set ${wanted}`)
  })
}

/** Writes the request to the node, unless it is already there. */
export function requestHooks(node: NodeView, token: string, reconcile: Reconcile): void {
  if (node.hook?.request !== token)
    reconcile.step(node.name, [{ ...patchNode(node, recordOf(node)), hook: token }])
}
