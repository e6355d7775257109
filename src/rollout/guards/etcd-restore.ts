/**
 * Stops a rollout during which etcd was reset. A restored snapshot contains the active Plan and no
 * trace of the failed upgrade, so the Plan would install the release that an operator has just
 * rolled back. A restart would likewise forget the node at which it has failed.
 */
import { isSameVersion } from '../../api/policy/release.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { lastRetry } from '../../api/state/retry.ts'
import { findEtcdReset } from '../plans/etcd-reset.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout, targetOf } from '../reconcile/rollout.ts'
import { hasNodesAhead } from '../reconcile/steps.ts'
import type { PlanGuard } from './guard.ts'

const stopsAfterReset = ({ kubernetes, operation }: Rollout): boolean =>
  kubernetes || operation.stopsAtFirstFailure

const remedyFor = (rollout: Rollout): string =>
  rollout.operation.changesSoftware
    ? 'set the Plan back ("drover rollback"), or set annotation drover.io/retry on the Plan to ' +
      `install ${toReleaseForm(targetOf(rollout))} anyway`
    : 'check the configuration of the nodes, then set annotation drover.io/retry on the Plan'

/** A rollback is a new request, even if it leads to the Plan's step and so keeps the hash. */
const isJustSetBack = ({ rules: { rollback }, state, version }: Rollout): boolean =>
  rollback !== undefined &&
  rollback.value !== state.rollback?.value &&
  isSameVersion(version, rollback.to.text)

export const requireNoEtcdReset: PlanGuard = (rollout, reconcile) => {
  const evidence = stopsAfterReset(rollout) ? findEtcdReset(rollout, reconcile) : undefined
  if (evidence === undefined || !hasNodesAhead(rollout) || isJustSetBack(rollout)) return undefined
  return blocker(
    'RestoredState',
    'the rollout has stopped because etcd was restored or reset, or a server rejoined ' +
      `the cluster (${evidence}); ${remedyFor(rollout)}`,
  )
}

/**
 * Returns the member names to record. Undefined keeps the record, as it must while it stops the
 * Plan.
 */
export function etcdMembersToStore(rollout: Rollout, reconcile: Reconcile): PlanState['etcd'] {
  const { hash, state } = rollout
  if (
    !stopsAfterReset(rollout) ||
    hash === '' ||
    requireNoEtcdReset(rollout, reconcile) !== undefined
  )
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
