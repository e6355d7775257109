/**
 * How long the last upgrades took. The node record is removed when a node is done, so the Plan's
 * status keeps these times.
 */
import type { NodeUpgrade } from '../../api/plan/plan.ts'
import { formatTime } from '../../base/clock.ts'
import { recordOf, slotName, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone } from '../reconcile/rollout.ts'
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
  const { key, plan, selected, hash, version } = rollout
  const now = formatTime(reconcile.now.wall)
  const before = plan.status.history ?? []
  const slots = new Set(applying)
  const claimed =
    slots.size === 0 ? [] : [...selected.values()].filter((node) => slots.has(slotName(node)))
  const inFlight = claimed.flatMap((node): NodeUpgrade[] => {
    const work = workOn(node, key)
    const failed = work === undefined && recordOf(node).past?.[key] !== undefined
    if (work?.adopted === true || failed) return []
    const known = before.find((entry) => entry.node === node.name && entry.doneAt === undefined)
    const claimedAt = work === undefined ? (known?.claimedAt ?? now) : normalized(work.claimedAt)
    const started = work?.startedAt === undefined ? {} : { startedAt: normalized(work.startedAt) }
    const from = (work?.from ?? node.kubeletVersion).slice(0, MAX_VERSION_LENGTH)
    return [
      {
        node: node.name,
        ...(from === '' ? {} : { from }),
        // A running Job keeps its target when the Plan changes.
        version: work === undefined || work.hash === hash ? version : (known?.version ?? version),
        claimedAt,
        ...started,
        ...(work?.drainSkipped === true ? { drainSkipped: true } : {}),
      },
    ]
  })
  const ended = before.flatMap((entry): NodeUpgrade[] => {
    if (entry.doneAt !== undefined) return [entry]
    const node = selected.get(entry.node)
    if (node === undefined || inFlight.some(({ node: name }) => name === entry.node)) return []
    // A failed node that is done without another attempt was repaired by hand, at an unknown time.
    const repaired =
      plan.status.nodeStatuses?.some(
        ({ name, phase }) => name === entry.node && phase === 'Failed',
      ) === true
    if (isDone(rollout, node)) return repaired ? [] : [{ ...entry, doneAt: now }]
    // Keep the entry of a failed node, which shows how long it took to fail.
    return recordOf(node).past?.[key]?.hash === hash ? [entry] : []
  })
  return [...ended, ...inFlight]
    .toSorted((a, b) => a.claimedAt.localeCompare(b.claimedAt))
    .slice(-MAX_UPGRADES)
}

/** A kubelet can write valid but very long timestamps into its node's record. */
const normalized = (time: string): string => formatTime(Date.parse(time))
