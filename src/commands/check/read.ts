/** Reads for checks: one that fails becomes the reason why a check is incomplete. */
import { messageOf } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'

export type Read<T> =
  | { readonly ok: true; readonly value: T }
  /** `absent`: the API server does not serve the resource. */
  | { readonly ok: false; readonly why: string; readonly absent: boolean }

export async function attempt<T>(what: string, reading: Promise<T>): Promise<Read<T>> {
  try {
    return { ok: true, value: await reading }
  } catch (error) {
    const absent = isNotFound(error)
    const cause = absent
      ? 'not served by the API server'
      : isForbidden(error)
        ? `permission denied (${error.serverMessage})`
        : messageOf(error)
    return { ok: false, why: `cannot read ${what}: ${cause}`, absent }
  }
}

/** Nodes list their images, which makes them several times as large as pods. */
const NODES_PER_PAGE = 250

export const listNodes = <T>(client: Client, reduce: (raw: JsonObject) => T | undefined) =>
  listReduced(client, '/api/v1/nodes', reduce, { pageSize: NODES_PER_PAGE })

export const valuesOf = <T>(read: Read<readonly T[]>): readonly T[] => (read.ok ? read.value : [])

/** Why the reads failed; undefined if none did. */
export const failureOf = (...reads: readonly Read<unknown>[]): string | undefined =>
  reads.flatMap((read) => (read.ok ? [] : [read.why])).join('; ') || undefined
