/**
 * Enforces the policy's `etcdSnapshot`: a recent etcd snapshot must exist before a server is
 * claimed. Snapshots are listed only when a policy asks for it.
 */
import { usualOperationOf } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { runsOwnPayload, skipsBackup } from '../../api/policy/supervision.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { runsExactly } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import {
  isServer,
  isTrustedApiServer,
  isTrustedEtcdMember,
  runsRole,
  workOn,
} from '../reconcile/node.ts'
import type { SnapshotView } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { goesBack, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import { expectsSupervision } from '../supervision/obstacles.ts'
import type { NodeGuard } from './guard.ts'
import { isAllowedStep } from './versions.ts'

/** How often the snapshots are listed while a server waits. */
const LIST_MAX_AGE_MS = 60_000

/** An older list is ignored. */
const LIST_VALID_MS = 300_000

/** How far the clocks of servers may be ahead of the controller's. */
const AHEAD_MS = 600_000

/**
 * Requests the list while the Plan still has servers to claim. With `policy: Warn`, reports a
 * missing snapshot once.
 */
export function watchSnapshots(rollout: Rollout, reconcile: Reconcile): void {
  const { rules, hash, ref } = rollout
  const isOff = rules.etcdSnapshot.policy === 'Off' && rollout.rollingBack === undefined
  if (isOff || !endangersEtcd(rollout, reconcile) || hash === '') return
  const isWaiting = (node: NodeView): boolean =>
    isServer(node) && !workOn(node, rollout.key) && !takesSnapshot(rollout, node, reconcile)
  if (!unfinishedOf(rollout).some(isWaiting)) return
  const seen = reconcile.ask('snapshots', 'etcd', LIST_MAX_AGE_MS)
  if (rules.etcdSnapshot.policy !== 'Warn') return
  const found = requireRecentSnapshot(rollout, reconcile)
  if (found === undefined || seen === undefined || reconcile.now.mono - seen.at > LIST_VALID_MS)
    return
  if (reconcile.timers.keepAndCheckNew('warned', `snapshot ${ref.uid} ${hash}`))
    reconcile.step(`snapshot ${rollout.key}`, [
      planEvent(ref, 'Warning', 'NoRecentEtcdSnapshot', found.message),
    ])
}

/** Does not block a claimed server, which would stay cordoned until the next scheduled snapshot. */
export const requireEtcdSnapshot: NodeGuard = (rollout, node, reconcile) =>
  !needsSnapshot(rollout, node, reconcile) ||
  workOn(node, rollout.key) !== undefined ||
  takesSnapshot(rollout, node, reconcile)
    ? undefined
    : requireRecentSnapshot(rollout, reconcile)

/** Nobody promises that a downgrade works, so a rollback always needs one. */
export const needsSnapshot = (rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean =>
  (rollout.rules.etcdSnapshot.policy === 'Require' ||
    (goesBack(rollout, node) && !isAllowedStep(rollout, node))) &&
  isServer(node) &&
  endangersEtcd(rollout, reconcile)

/** Returns true when the payload is expected to take an etcd snapshot before the cordon. */
export const takesSnapshot = (rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean =>
  (node.etcd || needsMemberBackup(rollout, node, reconcile)) &&
  backupContainerOf(rollout.plan, expectsSupervision(rollout, node, reconcile)) !== undefined

/** The container of the Plan in whose place, or in which, the payload takes its snapshot. */
export function backupContainerOf(
  plan: Plan,
  isSupervised: boolean,
): 'prepare' | 'upgrade' | undefined {
  if (!usualOperationOf(plan).changesSoftware) return undefined
  const { prepare, upgrade } = plan.spec
  if (prepare !== undefined && runsOwnPayload(prepare) && !skipsBackup(prepare)) return 'prepare'
  return isSupervised && !skipsBackup(upgrade) ? 'upgrade' : undefined
}

/**
 * Returns true for a server without etcd that is about to be the first API server with the release,
 * or to go back. Later snapshots contain what the new release has written.
 */
export function needsMemberBackup(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  if (!isTrustedApiServer(node) || runsRole(node, 'etcd')) return false
  if (!reconcile.etcdMembers.some(isTrustedEtcdMember)) return false
  const isFirst = !reconcile.servers
    .filter(isTrustedApiServer)
    .some(({ kubeletVersion }) => runsExactly(kubeletVersion, rollout.version))
  return isFirst || goesBack(rollout, node)
}

export const reliesOnOwnSnapshot = (
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): boolean => needsSnapshot(rollout, node, reconcile) && takesSnapshot(rollout, node, reconcile)

/**
 * For a claimed server: why the snapshot that the policy requires is missing. `isFinal` once the
 * snapshots have been listed after the monotonic time `since`.
 */
export function missingSnapshot(
  rollout: Rollout,
  node: NodeView,
  since: number,
  reconcile: Reconcile,
): { readonly blocker: Blocker; readonly isFinal: boolean } | undefined {
  const found = needsSnapshot(rollout, node, reconcile)
    ? requireRecentSnapshot(rollout, reconcile)
    : undefined
  if (found === undefined) return undefined
  const seen = reconcile.ask('snapshots', 'etcd', LIST_MAX_AGE_MS)
  return { blocker: found, isFinal: seen !== undefined && seen.at >= since }
}

/**
 * Only clusters with embedded etcd have these snapshots, and only disruptive Plans put etcd at
 * risk.
 */
function endangersEtcd({ disruptive }: Rollout, { etcdMembers }: Reconcile): boolean {
  return disruptive && etcdMembers.length > 0
}

/** Why there is no recent snapshot; undefined when there is one. */
function requireRecentSnapshot(rollout: Rollout, reconcile: Reconcile): Blocker | undefined {
  const { rules } = rollout
  const { now } = reconcile
  const { maxAgeMs } = rules.etcdSnapshot
  const seen = reconcile.answer('snapshots', 'etcd')
  if (seen === undefined || now.mono - seen.at > LIST_VALID_MS)
    return blocker('NoRecentEtcdSnapshot', 'waiting for the list of etcd snapshots')
  if (seen.is === 'Failed')
    return blocker(
      seen.refused === true ? 'Refused' : 'NoRecentEtcdSnapshot',
      `cannot list etcd snapshots: ${seen.error}`,
    )
  if (seen.value === 'unknown')
    return blocker(
      'NoRecentEtcdSnapshot',
      'cannot check for etcd snapshots: the cluster has no etcdsnapshotfiles.k3s.cattle.io ' +
        `resource; to continue without a snapshot, ${snapshotOverride(rollout)}`,
      { endedBy: 'person' },
    )
  const { newest, isRecent } = newestSnapshot(seen.value, now.wall, maxAgeMs)
  if (isRecent) return undefined
  const what =
    newest === undefined
      ? seen.value.length === 0
        ? 'none found'
        : `${seen.value.length} found, none usable`
      : `the newest snapshot is ${newest.name} on node ${newest.node}, ` +
        `created at ${formatTime(newest.createdAt)}`
  return blocker(
    'NoRecentEtcdSnapshot',
    `no etcd snapshot from the last ${formatMs(maxAgeMs)} (${what}); ` +
      'create one on a server with "rke2 etcd-snapshot save" or "k3s etcd-snapshot save"',
  )
}

export const snapshotOverride = ({ rollingBack, rules }: Rollout): string =>
  rollingBack === undefined || rules.etcdSnapshot.policy === 'Require'
    ? 'set etcdSnapshot.policy in the RolloutPolicy to Warn or Off'
    : `add "${rollingBack.from.text}>${rollingBack.to.text}" to versionPath.allow in your RolloutPolicy`

/** The newest usable snapshot, and whether it is recent enough. */
export function newestSnapshot(
  snapshots: readonly SnapshotView[],
  nowMs: number,
  maxAgeMs: number,
): { readonly newest: SnapshotView | undefined; readonly isRecent: boolean } {
  const [newest] = snapshots
    .filter(({ usable, createdAt }) => usable && createdAt <= nowMs + AHEAD_MS)
    .toSorted((a, b) => b.createdAt - a.createdAt)
  return { newest, isRecent: newest !== undefined && nowMs - newest.createdAt <= maxAgeMs }
}
