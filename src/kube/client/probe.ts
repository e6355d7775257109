/**
 * Tests whether the API server at the other end of a connection reaches etcd. A watch cannot show
 * that: it is served from the server's cache, which without etcd looks like the cache of a quiet
 * cluster. A GET without a resourceVersion is read from etcd with a quorum (`Get` in
 * k8s.io/apiserver, pkg/storage/cacher/delegator.go).
 */
import type { Clock } from '../../base/clock.ts'
import { ApiError } from './api-error.ts'
import type { Client } from './client.ts'

const MIN_TIMEOUT_MS = 2_000
const MAX_TIMEOUT_MS = 30_000
/**
 * The server may only be slow, so each attempt has more time. The growth is small, because several
 * attempts may reach the same dead server.
 */
const GROWTH = 1.25

export interface ProbeOptions {
  readonly clock: Clock
  readonly client: Client
  /** Path of the object to read. */
  readonly path: string
  readonly connection: object
  readonly signal: AbortSignal
}

/**
 * Returns a function that makes one attempt, and rejects when the server fails the test. `restored`
 * is true when the object is older than at the previous attempt, which means that etcd was restored
 * from a snapshot.
 */
export function createProbe({
  clock,
  client,
  path,
  connection,
  signal,
}: ProbeOptions): () => Promise<{ readonly restored: boolean }> {
  let timeoutMs = MIN_TIMEOUT_MS
  let lastVersion = 0

  async function readVersion(): Promise<number> {
    try {
      const options = { connection, probe: true, timeoutMs, retries: 0, signal }
      return Number(
        (await client.get<{ metadata?: { resourceVersion?: string } }>(path, options)).metadata
          ?.resourceVersion,
      )
    } catch (error) {
      // A 404 comes from etcd too. A user who may not read the object can still watch, without the
      // test.
      if (error instanceof ApiError && error.status < 500 && error.status !== 429) return Number.NaN
      timeoutMs = clampTimeout(timeoutMs * GROWTH)
      throw error
    }
  }

  return async () => {
    const began = clock.mono()
    const version = await readVersion()
    timeoutMs = clampTimeout(2 * (clock.mono() - began))
    const restored = version < lastVersion
    if (!Number.isNaN(version)) lastVersion = version
    return { restored }
  }
}

const clampTimeout = (ms: number): number =>
  Math.round(Math.min(Math.max(ms, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS))
