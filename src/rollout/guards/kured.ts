/**
 * Shares kured's reboot lock, an annotation on its DaemonSet (https://kured.dev). With the policy's
 * `coordinate.kured`, Drover claims no node while kured holds the lock, and kured reboots no node
 * while nodes of the Plan are in progress. Drover's lock names no real node, because kured
 * uncordons a node that it finds in the lock when it starts.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import {
  isOwnLockEntry,
  KURED_TTL_MS,
  type LockEntry,
  ownLockID,
  parseLockEntries,
} from '../../api/state/kured-lock.ts'
import type { ClusterState } from '../reconcile/cluster-state.ts'
import { isClaimed, recordOf } from '../reconcile/node.ts'
import { isOrphaned } from '../reconcile/orphan.ts'
import type { KuredView } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { NodeGuard } from './guard.ts'
import { requireUsablePolicy } from './plan-eligibility.ts'

const daemonSetOf = ({ settings: { kured } }: ClusterState): string =>
  `DaemonSet/${kured.namespace}/${kured.name}`

const RENEW_MS = KURED_TTL_MS / 3

const POLL_MS = 10_000

/**
 * Poll interval while all nodes are done. A new leader may still find a lock that an earlier one
 * acquired.
 */
const IDLE_POLL_MS = 600_000

/** Upper bound for the number of lock entries; above any realistic kured concurrency. */
const MAX_OWNERS = 100

type Lock =
  | { readonly is: 'Free' }
  | { readonly is: 'HeldByDrover'; readonly sinceMs: number }
  | { readonly is: 'HeldByKured'; readonly nodeID: string }
  | { readonly is: 'Unknown'; readonly blocker: Blocker }

function lockOf(reconcile: Reconcile): Lock {
  const { settings, now } = reconcile.cluster
  const blockedBy = daemonSetOf(reconcile.cluster)
  const unknown = (message: string, more: Parameters<typeof blocker>[2] = {}): Lock => ({
    is: 'Unknown',
    blocker: blocker('KuredLocked', message, { blockedBy, ...more }),
  })
  const seen = reconcile.answer('kured', 'lock')
  if (seen === undefined) return unknown("reading kured's reboot lock")
  if (seen.is === 'Failed') {
    if (seen.refused === true)
      return {
        is: 'Unknown',
        blocker: blocker('Refused', `cannot read kured's reboot lock: ${seen.error}`),
      }
    return unknown(`cannot read kured's reboot lock: ${seen.error}`)
  }
  if (seen.value === null)
    return unknown(
      `kured's DaemonSet ${settings.kured.namespace}/${settings.kured.name} was not found, ` +
        'but the RolloutPolicy sets coordinate.kured; ' +
        "set DROVER_KURED to the DaemonSet's namespace and name",
      {
        endedBy: 'person',
      },
    )
  const { lock } = seen.value
  if (lock === undefined) return { is: 'Free' }
  const entries = parseLockEntries(lock)
  if (entries === undefined)
    return unknown(`cannot parse the lock annotation of kured's DaemonSet: ${lock.slice(0, 200)}`, {
      endedBy: 'person',
    })
  const live = entries.filter((entry) => !isExpired(entry, now.wall))
  const own = live.find((entry) => isOwnLockEntry(entry, settings))
  const other = live.find((entry) => !isOwnLockEntry(entry, settings))
  if (other !== undefined) return { is: 'HeldByKured', nodeID: String(other.nodeID) }
  if (own === undefined) return { is: 'Free' }
  return { is: 'HeldByDrover', sinceMs: Date.parse(String(own.created)) }
}

/** `TTL` is in nanoseconds; a lock with a TTL of 0, or without one, never expires. */
function isExpired({ created, TTL }: LockEntry, nowMs: number): boolean {
  if (typeof TTL !== 'number' || TTL <= 0) return false
  const at = Date.parse(String(created))
  return !Number.isNaN(at) && nowMs >= at + TTL / 1e6
}

/** When kured allows several concurrent reboots, Drover occupies all entries of the lock. */
function ourLock({ settings, now }: ClusterState, { owners }: KuredView): string {
  const id = ownLockID(settings)
  const entry = (nodeID: string) => ({
    nodeID,
    metadata: { unschedulable: false },
    created: new Date(now.wall).toISOString(),
    TTL: KURED_TTL_MS * 1e6,
  })
  if (owners <= 1) return JSON.stringify(entry(id))
  const locks = Array.from({ length: Math.min(owners, MAX_OWNERS) }, (_, index) =>
    entry(`${id}/${index + 1}`),
  )
  return JSON.stringify({ ...entry(id), maxOwners: owners, locks })
}

const usesKured = ({ rules, disruptive }: Rollout): boolean => rules.kured && disruptive

/**
 * Blocks a node while kured holds the lock, or the lock's state is unknown. A claimed node starts
 * its upgrade only while Drover holds the lock.
 */
export const requireKuredUnlocked: NodeGuard = (rollout, node, reconcile) => {
  if (!usesKured(rollout)) return undefined
  const lock = lockOf(reconcile)
  if (lock.is === 'HeldByKured')
    return blocker('KuredLocked', holderText(lock.nodeID), {
      blockedBy: daemonSetOf(reconcile.cluster),
    })
  if (lock.is === 'Unknown') return lock.blocker
  if (lock.is === 'Free' && recordOf(node).work?.plan === rollout.key)
    return blocker(
      'KuredLocked',
      "Drover no longer holds kured's reboot lock and is acquiring it again",
      {
        blockedBy: daemonSetOf(reconcile.cluster),
      },
    )
  return undefined
}

const holderText = (holder: string): string =>
  holder.startsWith('drover/')
    ? `waiting for kured's reboot lock, which another Drover instance holds (${holder})`
    : `waiting for kured to reboot node ${holder} and release the reboot lock`

/**
 * The last check before a claim. Returns undefined when Drover holds the lock; otherwise requests
 * the lock and blocks the node.
 */
export function acquireKuredLock(rollout: Rollout, reconcile: Reconcile): Blocker | undefined {
  if (!usesKured(rollout) || lockOf(reconcile).is === 'HeldByDrover') return undefined
  write(rollout, 'acquire', reconcile)
  return blocker('KuredLocked', "acquiring kured's reboot lock", {
    blockedBy: daemonSetOf(reconcile.cluster),
  })
}

function write(rollout: Rollout, what: 'acquire' | 'release', reconcile: Reconcile): void {
  const seen = reconcile.answer('kured', 'lock')
  if (seen?.is !== 'Ok' || seen.value === null) return
  const { uid, resourceVersion } = seen.value
  const value = what === 'acquire' ? ourLock(reconcile.cluster, seen.value) : null
  reconcile.step('kured', [
    {
      is: 'lockKured',
      plan: rollout.key,
      daemonSet: reconcile.cluster.settings.kured,
      uid,
      resourceVersion,
      value,
    },
  ])
}

/**
 * Runs after all Plans are reconciled: renews the lock while nodes are in progress, acquires it
 * again if it was lost, and releases it afterward.
 * A failed node does not keep the lock, because that could block all reboots for days.
 */
export function maintainKuredLock(reconcile: Reconcile): void {
  const rollouts = [...reconcile.rollouts.values()].filter(usesKured)
  const [first] = rollouts
  if (first === undefined) return
  const { cluster } = reconcile
  const lock = lockOf(reconcile)
  const busy = rollouts.find(({ key }) =>
    reconcile
      .nodesInSlots(key)
      .some((node) => isClaimed(node, cluster) || !reconcile.isFailed(node, key)),
  )
  const open = rollouts.some((rollout) => unfinishedOf(rollout).length > 0)
  reconcile.ask('kured', 'lock', open || lock.is === 'HeldByDrover' ? POLL_MS : IDLE_POLL_MS)
  if (busy === undefined) {
    if (lock.is === 'HeldByDrover' && !hasOrphans(reconcile)) write(first, 'release', reconcile)
    return
  }
  if (lock.is === 'Free') return write(busy, 'acquire', reconcile)
  if (lock.is !== 'HeldByDrover') return
  const renew = lock.sinceMs + RENEW_MS
  if (cluster.now.wall >= renew) write(busy, 'acquire', reconcile)
  else reconcile.wakeAtWall(renew)
}

/**
 * Returns true when a node in progress may still need the lock although no Plan asks for it: its
 * Plan or policy was deleted, two policies conflict, the Plan was recreated without a slot for the
 * node, or the Plan was made non-disruptive after the claim.
 */
const hasOrphans = (reconcile: Reconcile): boolean =>
  reconcile.recorded.some((node) => {
    const { work } = recordOf(node)
    if (work?.disruptive !== true) return false
    const rollout = reconcile.rollouts.get(work.plan)
    if (rollout === undefined) return isOrphaned(work, reconcile)
    return (
      rollout.rules.kured ||
      requireUsablePolicy(rollout, reconcile) !== undefined ||
      !reconcile.hasSlot(work.plan, node)
    )
  })
