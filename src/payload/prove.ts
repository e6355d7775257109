/**
 * Waits until the restarted service is healthy and stable, or until it is clear that it will not
 * be.
 */
import { messageOf } from '../base/errors.ts'
import type { Host } from './host.ts'
import { replacementDetector } from './intervention.ts'
import { type Expected, type Observation, observe } from './observe.ts'
import type { PayloadOptions } from './options.ts'
import { progressDetector } from './progress.ts'
import { causeOf } from './static-pods.ts'

export interface ProofOptions
  extends Expected,
    Pick<PayloadOptions, 'stableMs' | 'timeoutMs' | 'maxWaitMs' | 'maxCrashes' | 'downMs'> {
  /** Checksum of the binary that has to run. */
  readonly sha256: string
}

export interface Proof {
  readonly ok: boolean
  /** What was missing at the end. */
  readonly missing: string
  /**
   * When the old process was seen to be gone, in milliseconds since the epoch. Everything written
   * later was written by the new program.
   */
  readonly goneAt: number | undefined
}

/** Short enough to see most processes that exit at once. */
const POLL_MS = 200
/**
 * Used while nothing is missing, because each question to the API server starts a program. A
 * restarted process has another identity.
 */
const STABLE_POLL_MS = 1000

/**
 * Rejects only when the signal aborts. An observation that fails is repeated: only `maxWaitMs`
 * limits that.
 */
export async function prove(
  host: Host,
  options: ProofOptions,
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<Proof> {
  const { clock } = host
  const startedAt = clock.mono()
  const isReplaced = replacementDetector(host.machine, options.binary, options.sha256)
  const hasProgressed = progressDetector(host, options.dataDir)
  const known = new Map<string, boolean>()
  const verdictOn = healthJudge(host, options, known)
  const said = new Set([''])
  let progressAt = startedAt
  let lookedAt = startedAt
  let goneAt: number | undefined
  for (;;) {
    let missing: string
    let seen: Observation | undefined
    try {
      if (await isReplaced())
        return { ok: false, missing: `${options.binary} was replaced`, goneAt }
      seen = await observe(host, options, known)
      missing = seen.missing
      goneAt = seen.old ? undefined : (goneAt ?? clock.wall())
      const verdict = verdictOn(seen)
      if (verdict !== undefined) return { ...verdict, goneAt }
      if (hasProgressed(seen)) progressAt = clock.mono()
    } catch (error) {
      missing = `the machine cannot be inspected: ${messageOf(error)}`
      // Meanwhile the new program may be running, and making progress.
      goneAt ??= clock.wall()
      progressAt += clock.mono() - lookedAt
    }
    lookedAt = clock.mono()
    if (!said.has(missing)) say(missing)
    said.add(missing)
    const overdue = overdueBy(options, clock.mono() - startedAt, clock.mono() - progressAt)
    if (overdue !== undefined) {
      const cause =
        seen?.pod === undefined ? '' : `: ${causeOf(host.machine, options.dataDir, seen.pod)}`
      return {
        ok: false,
        missing: `${missing || `it was not stable for ${options.stableMs / 1000} s`}${cause}, ${overdue}`,
        goneAt,
      }
    }
    await clock.sleep(missing === '' ? STABLE_POLL_MS : POLL_MS, signal)
  }
}

function overdueBy(
  { timeoutMs, maxWaitMs }: ProofOptions,
  waitedMs: number,
  stalledMs: number,
): string | undefined {
  if (stalledMs >= timeoutMs) return `after ${timeoutMs / 1000} s without progress`
  const limitMs = Math.max(timeoutMs, maxWaitMs)
  return waitedMs >= limitMs ? `${limitMs / 1000} s after the restart (--max-wait)` : undefined
}

/**
 * Returns a function that is given each observation, and returns a verdict once the service is
 * stable, keeps exiting or stays down.
 */
function healthJudge(
  { clock }: Host,
  { stableMs, maxCrashes, downMs }: ProofOptions,
  known: ReadonlyMap<string, boolean>,
): (seen: Observation) => Omit<Proof, 'goneAt'> | undefined {
  let downSince: number | undefined
  let firstAt: number | undefined
  let crashes = 0
  let stable: { readonly who: string; readonly since: number } | undefined
  return ({ who, missing }) => {
    const now = clock.mono()
    // Service and kubelet together: a service that keeps restarting its kubelet is not stable.
    if (missing !== '') stable = undefined
    else if (stable?.who !== who) stable = { who, since: now }
    if (stable !== undefined && now - stable.since >= stableMs) return { ok: true, missing: '' }
    const ended = known.size - (known.has(who.split(' ')[0] ?? '') ? 1 : 0)
    if (known.size > 0) firstAt ??= now
    // Count only when a process has ended, because the current one may still become stable.
    if (
      ended > crashes &&
      maxCrashes > 0 &&
      ended >= maxCrashes &&
      now - (firstAt ?? 0) >= downMs
    ) {
      return { ok: false, missing: `it ended ${ended} times soon after its start` }
    }
    crashes = ended
    downSince = who === '' ? (downSince ?? now) : undefined
    if (downSince === undefined || now - downSince < downMs) return undefined
    return { ok: false, missing: `no process of the service was seen for ${downMs / 1000} s` }
  }
}
