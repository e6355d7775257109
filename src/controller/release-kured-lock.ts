/**
 * Releases kured's lock for `drover uninstall`. Otherwise kured could not reboot nodes until the
 * lock expires.
 */
import { KURED_TTL_MS, lockOwners } from '../api/state/kured-lock.ts'
import { messageOf } from '../base/errors.ts'
import type { Settings } from '../base/settings.ts'
import { isConflict } from '../kube/client/api-error.ts'
import type { Client } from '../kube/client/client.ts'
import { readKured, writeKured } from './gather/kured.ts'

/** One line about what was done, or why the lock was kept. Empty when Drover did not hold it. */
export type ReleasedLock = { readonly done?: string; readonly left?: string }

const TTL_MINUTES = KURED_TTL_MS / 60_000
const TIMEOUT_MS = 15_000

/**
 * Releases the lock only if Drover is its only holder and the DaemonSet has not changed since it
 * was read. `busy`: names of nodes that are or may be upgrading. kured must not reboot them, so the
 * lock is kept.
 */
export async function releaseKuredLock(
  client: Client,
  settings: Pick<Settings, 'namespace' | 'name' | 'kured'>,
  upgrading: readonly string[],
  maxAttempts: number,
): Promise<ReleasedLock> {
  try {
    for (let attempt = 1; ; attempt++) {
      const seen = await readKured(client, settings.kured)
      if (seen === null) return {}
      const { ours, others } = lockOwners(seen.lock, settings)
      if (!ours) return {}
      if (others.length > 0)
        return {
          left:
            `kured's reboot lock is also held by ${others.join(', ')}; run the command again, ` +
            `or wait up to ${TTL_MINUTES} minutes for the lock to expire`,
        }
      if (upgrading.length > 0)
        return {
          left:
            `kured's reboot lock is still needed for the upgrade of ${upgrading.join(', ')}; ` +
            'run the command again when the upgrade has finished, or wait up to ' +
            `${TTL_MINUTES} minutes for the lock to expire`,
        }
      try {
        await writeKured(client, settings.kured, { ...seen, value: null }, TIMEOUT_MS)
        return { done: "kured's reboot lock: released" }
      } catch (error) {
        if (!isConflict(error) || attempt >= maxAttempts) throw error
      }
    }
  } catch (error) {
    return {
      left:
        `cannot release kured's reboot lock: ${messageOf(error)}; run the command again, or wait up to ` +
        `${TTL_MINUTES} minutes for the lock to expire`,
    }
  }
}
