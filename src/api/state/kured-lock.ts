import * as z from 'zod'
import type { Settings } from '../../base/settings.ts'
import { parseStoredJson } from './stored-json.ts'

/**
 * The DaemonSet in kured's own manifests. kured's Helm chart names it after the release instead,
 * and can install it in any namespace.
 */
export const DEFAULT_KURED_DAEMONSET: Settings['kured'] = {
  namespace: 'kube-system',
  name: 'kured',
}

/** Drover renews the lock while it needs it. Otherwise the lock expires after this time. */
export const KURED_TTL_MS = 3_600_000

export interface LockEntry {
  readonly nodeID?: unknown
  readonly created?: unknown
  readonly TTL?: unknown
}

/** Drover's ID in the lock. */
export const ownLockID = ({ namespace, name }: Pick<Settings, 'namespace' | 'name'>): string =>
  `drover/${namespace}/${name}`

/**
 * Reads a single lock, or several as written with kured's `--concurrency`; undefined for anything
 * else. An entry without a node is an empty lock and is left out.
 */
export function parseLockEntries(text: string): readonly LockEntry[] | undefined {
  const parsed = parseStoredJson(text, z.unknown())
  const value = parsed.is === 'Ok' ? parsed.value : undefined
  if (typeof value !== 'object' || value === null) return undefined
  const { locks, ...single } = value as LockEntry & { readonly locks?: unknown }
  if (locks !== undefined && locks !== null && !Array.isArray(locks)) return undefined
  const entries = [single, ...((locks ?? []) as unknown[])].filter(
    (entry): entry is LockEntry => typeof entry === 'object' && entry !== null,
  )
  return entries.filter(({ nodeID }) => typeof nodeID === 'string' && nodeID !== '')
}

export function isOwnLockEntry(
  { nodeID }: LockEntry,
  settings: Pick<Settings, 'namespace' | 'name'>,
): boolean {
  const id = ownLockID(settings)
  return nodeID === id || String(nodeID).startsWith(`${id}/`)
}

/**
 * Returns the owners of the lock, including expired entries. Drover never writes a lock that cannot
 * be parsed, so such a lock is not ours.
 */
export function lockOwners(
  lock: string | undefined,
  settings: Pick<Settings, 'namespace' | 'name'>,
): { readonly ours: boolean; readonly others: readonly string[] } {
  const entries = lock === undefined ? [] : (parseLockEntries(lock) ?? [])
  const others = entries.filter((entry) => !isOwnLockEntry(entry, settings))
  return {
    ours: others.length < entries.length,
    others: [...new Set(others.map(({ nodeID }) => String(nodeID)))],
  }
}
