/** What all writes to the API server share: their dependencies, options and error handling. */
import { FIELD_MANAGER } from '../../api/names.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { ApiError, isConflict, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { EventRecorder } from '../../kube/client/events.ts'
import type { Store } from '../../kube/client/store.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type { Action } from '../../rollout/reconcile/decision.ts'
import type { LeaderCache } from '../gather/leader-cache.ts'
import { isRefusal } from '../gather/reader.ts'
import type { Caches } from '../watch/caches.ts'
import type { Confirm } from './confirm-claims.ts'

export interface WriteContext {
  readonly process: Process
  readonly client: Client
  readonly caches: Caches
  readonly leaderCache: LeaderCache
  readonly events: EventRecorder
  readonly metrics: Metrics
  readonly confirm: Confirm
  readonly leading: () => boolean
  /**
   * Called when the API server did not store all fields of a Plan's status. It calls `repaired` when
   * the CRDs are up to date again.
   */
  readonly pruned: (repaired: () => void) => void
}

export type ActionOf<Kind extends Action['is']> = Extract<Action, { is: Kind }>

/**
 * Shorter than the time between the renew deadline and the Lease's expiry, so that a write is
 * unlikely to outlive the leadership.
 */
export const WRITE_TIMEOUT_MS = 15_000

export const PATCH_OPTIONS = { fieldManager: FIELD_MANAGER, timeoutMs: WRITE_TIMEOUT_MS }

/** Puts the response to a write into the cache at once, before the watch delivers it. */
export async function writeThrough<T>(
  cache: Store<T>,
  write: () => Promise<JsonObject>,
): Promise<void> {
  const { lists } = cache
  cache.wrote(await write(), lists)
}

export async function ignoreNotFound(request: () => Promise<unknown>): Promise<void> {
  try {
    await request()
  } catch (error) {
    if (!isNotFound(error)) throw error
  }
}

/**
 * For requests whose only precondition is the UID: a conflict means that the object was replaced.
 */
export async function ignoreGone(request: () => Promise<unknown>): Promise<void> {
  try {
    await request()
  } catch (error) {
    if (!(error instanceof ApiError && (isNotFound(error) || isConflict(error)))) throw error
  }
}

/**
 * Returns true for an error that recurs until an operator changes something. A conflict, or an
 * object that is gone, does not.
 */
export const isPermanentError = (error: unknown): error is ApiError =>
  isRefusal(error) && error.status !== 404 && error.status !== 409 && !isConflict(error)
