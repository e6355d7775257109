/** Reads and sets the fields of a raw Lease that leader election uses. */
import type { JsonObject } from '../../base/json.ts'

/**
 * After a takeover, names the previous holder, which removes the annotation once it has stopped.
 */
export const TAKEN_FROM = 'drover.io/taken-from'

export function holderOf(spec: JsonObject): string {
  return typeof spec['holderIdentity'] === 'string' ? spec['holderIdentity'] : ''
}

export const annotationsOf = (lease: JsonObject | undefined): Readonly<Record<string, string>> =>
  ((lease?.['metadata'] as JsonObject | undefined)?.['annotations'] ?? {}) as Readonly<
    Record<string, string>
  >

export const withMetadata = (lease: JsonObject, more: JsonObject): JsonObject => ({
  ...lease,
  metadata: { ...(lease['metadata'] as JsonObject), ...more },
})

export function changedAnnotations(
  lease: JsonObject,
  changes: Readonly<Record<string, string | undefined>>,
): JsonObject {
  const entries = Object.entries({ ...annotationsOf(lease), ...changes })
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

export const takenFrom = (holder: string, lease: JsonObject): JsonObject =>
  withMetadata(lease, { annotations: { ...annotationsOf(lease), [TAKEN_FROM]: holder } })

/**
 * How long the Lease is valid without a renewal: the duration that the holder wrote, or our own if
 * there is none.
 */
export function validityMs(spec: JsonObject, ownDurationMs: number): number {
  const seconds = Number(spec['leaseDurationSeconds'] ?? 0)
  return seconds > 0 ? seconds * 1000 : ownDurationMs
}
