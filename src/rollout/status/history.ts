/**
 * How long the last upgrades took. The node record is removed when a node is done, so the Plan's
 * status keeps these times.
 */
import type { NodeUpgrade } from '../../api/plan/status.ts'
import { formatTime } from '../../base/clock.ts'
import { ascending } from '../../base/order.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, slotName, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout } from '../reconcile/rollout.ts'
import type { Progress } from './progress.ts'

/** Longest list in the status. */
export const MAX_UPGRADES = 40

/** A kubelet can report any text as its version. */
const MAX_VERSION_LENGTH = 64

/**
 * Nodes in flight, failed nodes, and the last finished ones, ordered by the time of their claim. A
 * node that was in flight at the last status write and is done now finished in between.
 *
 * @param applying hostnames that occupy a slot after this reconcile
 */
export function historyOf(
  { rollout, applying }: Pick<Progress, 'rollout' | 'applying'>,
  reconcile: Reconcile,
): NodeUpgrade[] {
  const now = formatTime(reconcile.now.wall)
  const inFlight = claimedNodes(rollout, applying).flatMap(
    (node) => entryInFlight(rollout, node, now) ?? [],
  )
  const ended = (rollout.plan.status.history ?? []).flatMap((entry) => {
    if (entry.doneAt !== undefined) return entry
    if (inFlight.some(({ node }) => node === entry.node)) return []
    return endedEntry(rollout, entry, now) ?? []
  })
  return [...ended, ...inFlight]
    .toSorted(ascending(({ claimedAt }) => claimedAt))
    .slice(-MAX_UPGRADES)
}

function claimedNodes({ selected }: Rollout, applying: readonly string[]): NodeView[] {
  if (applying.length === 0) return []
  const slots = new Set(applying)
  return [...selected.values()].filter((node) => slots.has(slotName(node)))
}

function entryInFlight(
  { key, plan, hash, version }: Rollout,
  node: NodeView,
  now: string,
): NodeUpgrade | undefined {
  const work = workOn(node, key)
  const known = plan.status.history?.find(
    (entry) => entry.node === node.name && entry.doneAt === undefined,
  )
  if (work === undefined) {
    const hasFailed = recordOf(node).past?.[key] !== undefined
    if (hasFailed) return undefined
    // The slot is claimed before the node record is written.
    return {
      node: node.name,
      ...fromField(node.kubeletVersion),
      version,
      claimedAt: known?.claimedAt ?? now,
    }
  }
  // Another controller started it, at an unknown time.
  if (work.adopted === true) return undefined
  return {
    node: node.name,
    ...fromField(work.from),
    // A running Job keeps its target when the Plan changes.
    version: work.hash === hash ? version : (known?.version ?? version),
    claimedAt: normalized(work.claimedAt),
    ...(work.startedAt === undefined ? {} : { startedAt: normalized(work.startedAt) }),
    ...(work.drainSkipped === true ? { drainSkipped: true } : {}),
  }
}

const fromField = (version: string): Pick<NodeUpgrade, 'from'> =>
  version === '' ? {} : { from: version.slice(0, MAX_VERSION_LENGTH) }

/** What becomes of the open entry of a node that is no longer in flight. */
export function endedEntry(
  rollout: Rollout,
  entry: NodeUpgrade,
  now: string,
): NodeUpgrade | undefined {
  const node = rollout.selected.get(entry.node)
  if (node === undefined) return undefined
  if (isDone(rollout, node)) {
    // A failed node that is done without another attempt was repaired by hand, at an unknown time.
    const wasRepaired = rollout.plan.status.nodeStatuses?.some(
      ({ name, phase }) => name === entry.node && phase === 'Failed',
    )
    return wasRepaired === true ? undefined : { ...entry, doneAt: now }
  }
  // Keep the entry of a failed node, which shows how long it took to fail.
  return recordOf(node).past?.[rollout.key]?.hash === rollout.hash ? entry : undefined
}

/** A kubelet can write valid but very long timestamps into its node's record. */
const normalized = (time: string): string => formatTime(Date.parse(time))
