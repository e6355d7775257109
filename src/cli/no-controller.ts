/** What commands say, besides their answer, when no controller acts on it. */
import { createClient } from '../kube/client/client.ts'
import { createLeaderCheck } from '../view/leader.ts'
import type { Session } from './connect.ts'

const TAKEOVER_MS = 2_000

/**
 * Silent when a controller runs or is about to take over, and when the caller may not read its
 * Lease.
 */
export async function warnWithoutController(
  { process: own, settings }: Session,
  signal: AbortSignal,
): Promise<void> {
  const client = createClient(own, { signal })
  const checkLeader = createLeaderCheck(client, own.clock, settings, {
    distrustClock: false,
    signal,
  })
  const look = async () => {
    const notice = await checkLeader().catch(() => undefined)
    return notice?.situation === 'NoController' ? notice : undefined
  }
  // Between two leaders, nobody holds the Lease for a moment. A Lease that was never renewed has
  // had no leader.
  if ((await look())?.since !== undefined) await own.clock.sleep(TAKEOVER_MS, signal)
  const missing = await look()
  if (missing === undefined) return
  const [what, command] = missing.run?.[0] ?? []
  process.stderr.write(`${missing.text}. ${what}: ${command}\n`)
}
