/**
 * Guard for the policy's `etcdSnapshot`: a recent etcd snapshot exists before a server is taken.
 * Snapshots are listed only when a policy asks for it.
 */
import { type Hold, hold } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import { planEvent } from '../pass/events.ts'
import { isServer, workOn } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import { type Rollout, unfinishedOf } from '../pass/rollout.ts'
import type { NodeGuard } from './guard.ts'

/** How often the snapshots are listed while a server waits. */
const LIST_MAX_AGE_MS = 60_000

/** An older list is ignored. */
const LIST_VALID_MS = 300_000

/** How far the clocks of servers may be ahead of the controller's. */
const AHEAD_MS = 600_000

/**
 * Requests the list while the Plan still has servers to take. With `policy: Warn`, reports a
 * missing snapshot once.
 */
export function watchSnapshots(rollout: Rollout, pass: Pass): void {
  const { rules, hash, ref } = rollout
  if (rules.etcdSnapshot.policy === 'Off' || !endangersEtcd(rollout, pass) || hash === '') return
  if (!unfinishedOf(rollout).some((node) => isServer(node) && !workOn(node, rollout.key))) return
  const seen = pass.ask('snapshots', 'etcd', LIST_MAX_AGE_MS)
  if (rules.etcdSnapshot.policy !== 'Warn') return
  const found = noRecentSnapshot(rollout, pass)
  if (found === undefined || seen === undefined || pass.now.mono - seen.at > LIST_VALID_MS) return
  if (pass.timers.isNew('warned', `snapshot ${ref.uid} ${hash}`))
    pass.step(`snapshot ${rollout.key}`, [
      planEvent(ref, 'Warning', 'NoRecentEtcdSnapshot', found.message),
    ])
}

/**
 * A server that has been taken is not held: it would stay cordoned until the next scheduled
 * snapshot.
 */
export const snapshotTaken: NodeGuard = (rollout, node, pass) => {
  if (
    rollout.rules.etcdSnapshot.policy !== 'Require' ||
    !isServer(node) ||
    !endangersEtcd(rollout, pass) ||
    workOn(node, rollout.key)
  )
    return undefined
  return noRecentSnapshot(rollout, pass)
}

/**
 * Only clusters with embedded etcd have these snapshots, and only disruptive Plans put etcd at
 * risk.
 */
function endangersEtcd({ disruptive }: Rollout, { etcdMembers }: Pass): boolean {
  return disruptive && etcdMembers.length > 0
}

/** Why there is no recent snapshot; undefined when there is one. */
function noRecentSnapshot({ rules }: Rollout, pass: Pass): Hold | undefined {
  const { now } = pass
  const { maxAgeMs } = rules.etcdSnapshot
  const seen = pass.answer('snapshots', 'etcd')
  if (seen === undefined || now.mono - seen.at > LIST_VALID_MS)
    return hold('NoRecentEtcdSnapshot', 'the etcd snapshots have not been listed yet')
  if (!seen.ok)
    return hold(
      seen.refused === true ? 'Refused' : 'NoRecentEtcdSnapshot',
      `the etcd snapshots cannot be listed: ${seen.error}`,
    )
  if (seen.value === 'unknown')
    return hold(
      'NoRecentEtcdSnapshot',
      'the cluster has no etcdsnapshotfiles.k3s.cattle.io, in which RKE2 and K3s list their etcd snapshots; set etcdSnapshot.policy of the RolloutPolicy to Warn or Off to continue without a snapshot',
      { endedBy: 'person' },
    )
  const usable = seen.value.filter(
    ({ usable: can, createdAt }) => can && createdAt <= now.wall + AHEAD_MS,
  )
  if (usable.some(({ createdAt }) => now.wall - createdAt <= maxAgeMs)) return undefined
  const [newest] = usable.toSorted((a, b) => b.createdAt - a.createdAt)
  const what =
    newest === undefined
      ? seen.value.length === 0
        ? 'none found'
        : `${seen.value.length} found, none usable`
      : `the newest, ${newest.name} of node ${newest.node}, is from ${formatTime(newest.createdAt)}`
  return hold(
    'NoRecentEtcdSnapshot',
    `no etcd snapshot is younger than ${formatMs(maxAgeMs)}: ${what}; take one with etcd-snapshot save`,
  )
}
