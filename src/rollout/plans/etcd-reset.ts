/**
 * Detects that etcd was reset during a rollout. A restored snapshot contains the member names that
 * the Plan has recorded, while `--cluster-reset` gives the member a new random name (k3s, `Reset`
 * and `setName` in pkg/etcd/etcd.go; RKE2 uses the same code). The name is otherwise kept in etcd's
 * data directory.
 */
import { isNewRetry } from '../../api/state/retry.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout } from '../reconcile/rollout.ts'

/** Returns the evidence, unless a retry has accepted it. */
export function findEtcdReset(
  rollout: Pick<Rollout, 'plan' | 'state' | 'hash'>,
  { etcdMembers }: Reconcile,
): string | undefined {
  const { etcd } = rollout.state
  if (etcd?.hash !== rollout.hash || isNewRetry(retryOf(rollout), etcd.retrySeen)) return undefined
  for (const { name, uid, etcdMemberName } of etcdMembers) {
    const recorded = etcd.members[uid]
    if (recorded !== undefined && etcdMemberName !== undefined && etcdMemberName !== recorded)
      return `the etcd member name of ${name} changed from ${recorded} to ${etcdMemberName}`
  }
  return undefined
}
