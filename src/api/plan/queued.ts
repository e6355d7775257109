/**
 * Encodes the node that is next in line in a Plan's status. Rancher, SUSE Edge and the upstream
 * images interpret an empty `status.applying` as "finished", so a Plan that has unfinished nodes
 * but no occupied slot lists its next node there. The condition `Queued` marks that entry as not
 * occupying a slot. The marker is a condition because SUC's CRD prunes other fields, and because it
 * must change in the same write as the list.
 */
import type { PlanCondition, PlanStatus } from './status.ts'

export const QUEUED = 'Queued'

type Slots = Pick<PlanStatus, 'applying' | 'conditions' | 'queued'>

/**
 * Moves the node that is next in line from `applying` to `queued`, and removes the marker. SUC and
 * older releases keep a condition that they do not know while they write real slots, so the marker
 * counts only if the rest of the status agrees with it.
 */
export function decodeQueued<T extends Slots>(stored: T, failedNodes: number): T & Slots {
  const marker = stored.conditions.find(({ type }) => type === QUEUED)
  if (marker === undefined) return stored
  const conditions = stored.conditions.filter(({ type }) => type !== QUEUED)
  const [first, ...more] = stored.applying
  const isQueued =
    marker.status === 'True' &&
    first !== undefined &&
    first === marker.message &&
    more.length === 0 &&
    failedNodes === 0
  return isQueued
    ? { ...stored, conditions, applying: [], queued: first }
    : { ...stored, conditions }
}

type SlotsPatch = { readonly [field in keyof Slots]?: Slots[field] | null | undefined }

/**
 * The reverse, for a merge patch. A patch without conditions leaves the stored entry and its marker
 * as they are.
 */
export function encodeQueued<T extends SlotsPatch>({ queued, ...patch }: T): Omit<T, 'queued'> {
  const { applying, conditions } = patch
  if (typeof queued !== 'string' || !conditions || (applying ?? []).length > 0) return patch
  const marker: PlanCondition = {
    type: QUEUED,
    status: 'True',
    reason: 'NextInLine',
    message: queued,
  }
  // Last, because `kubectl get plans` shows the first condition that has a message.
  return { ...patch, applying: [queued], conditions: [...conditions, marker] }
}
