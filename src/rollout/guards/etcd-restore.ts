/**
 * Stops a rollout during which etcd was reset. A restored snapshot contains the active Plan and no
 * trace of the failed upgrade, so the Plan would install the release that an operator has just
 * rolled back.
 *
 * The snapshot also contains the member names that the Plan has recorded, while `--cluster-reset`
 * gives the member a new random name (k3s, `Reset` and `setName` in pkg/etcd/etcd.go; RKE2 uses the
 * same code). The name is otherwise kept in etcd's data directory.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/memory.ts'
import { isNewRetry, lastRetry } from '../../api/state/retry.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { PlanGuard } from './guard.ts'

export const requireNoEtcdReset: PlanGuard = (rollout, reconcile) => {
  const { etcd } = rollout.state
  if (
    !rollout.kubernetes ||
    etcd?.hash !== rollout.hash ||
    isNewRetry(retryOf(rollout), etcd.retrySeen)
  )
    return undefined
  for (const { name, uid, etcdMemberName } of reconcile.etcdMembers) {
    const recorded = etcd.members[uid]
    if (recorded === undefined || etcdMemberName === undefined || etcdMemberName === recorded)
      continue
    if (unfinishedOf(rollout).length === 0) return undefined
    const evidence = `the etcd member name of ${name} changed from ${recorded} to ${etcdMemberName}`
    return blocker(
      'RestoredState',
      'the rollout has stopped because etcd was restored or reset, or a server rejoined ' +
        `the cluster (${evidence}); ` +
        'set the Plan back ("drover rollback"), or set annotation drover.io/retry on the Plan to ' +
        `install ${toReleaseForm(rollout.version)} anyway`,
    )
  }
  return undefined
}

/**
 * Returns the member names to record. Undefined keeps the record, as it must while it stops the
 * Plan.
 */
export function rememberEtcdMembers(rollout: Rollout, reconcile: Reconcile): PlanState['etcd'] {
  const { kubernetes, hash, state } = rollout
  if (!kubernetes || hash === '' || requireNoEtcdReset(rollout, reconcile) !== undefined)
    return undefined
  const names = reconcile.etcdMembers.flatMap(({ uid, etcdMemberName }) =>
    etcdMemberName === undefined ? [] : [[uid, etcdMemberName] as const],
  )
  const retrySeen = lastRetry(retryOf(rollout), state.etcd?.retrySeen)
  const recorded =
    state.etcd?.hash === hash && state.etcd.retrySeen === retrySeen ? state.etcd.members : {}
  return names.every(([uid, name]) => recorded[uid] === name)
    ? undefined
    : { hash, retrySeen, members: Object.fromEntries(names) }
}
