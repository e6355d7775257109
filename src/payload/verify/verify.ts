/**
 * Waits until the restarted service is healthy and stable, or until it is clear that it will not
 * be.
 */
import { runsExactly } from '../../api/releases/version.ts'
import { messageOf } from '../../base/errors.ts'
import { failureCauseOf } from '../find/static-pods.ts'
import type { Host } from '../machine/host.ts'
import type { PayloadOptions } from '../options.ts'
import { crashLoopDetector } from './crash-loops.ts'
import { replacementDetector } from './intervention.ts'
import { type Expected, type Observation, observe, SERVICE_CHECKS } from './observe.ts'
import { progressDetector } from './progress.ts'
import { isUnitActive } from './unit-state.ts'

export interface VerifyOptions
  extends Expected,
    Pick<
      PayloadOptions,
      'stableMs' | 'timeoutMs' | 'maxWaitMs' | 'maxCrashes' | 'downMs' | 'rollbackFrom'
    > {
  /** Checksum of the binary that has to run. */
  readonly sha256: string
  /** When the service was restarted, if it was. */
  readonly restartAt?: string | undefined
  /** Called before each observation. */
  readonly onPoll?: (() => void) | undefined
}

export interface Verification {
  readonly ok: boolean
  /** Why the verification failed. Empty on success. */
  readonly problem: string
  /**
   * When the old process was seen to be gone, in milliseconds since the epoch. Everything written
   * later was written by the new program.
   */
  readonly goneAt: number | undefined
}

/** Short enough to see most processes that exit at once. */
const POLL_MS = 200
/**
 * Used once the kubelet responds, because each further check costs a program or a connection. A
 * restart between two polls is still noticed, because the new process has a different identity.
 */
const SLOW_POLL_MS = 1000
/** RKE2 idles for half a minute before it notices its API server, and replaces more pods then. */
const IDLE_POLL_MS = 3000
/**
 * How long an otherwise healthy RKE2 gets to write a manifest, before the configuration counts as
 * the reason. It has needed up to 75 s after the API server was ready. The configuration itself
 * cannot tell: agents learn it from the servers, and scripts can add arguments. The API
 * server gets as long to confirm that the node is Ready.
 */
export const SETTLE_MS = 120_000

const settleMsOf = ({ unsettled = [], readyUnknown }: Observation): number =>
  unsettled.length === 0 && readyUnknown === undefined ? 0 : SETTLE_MS

/**
 * Rejects only when the signal aborts. An observation that fails is repeated: only `maxWaitMs`
 * limits that.
 */
export async function verifyService(
  host: Host,
  options: VerifyOptions,
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<Verification> {
  const { clock } = host
  const limits = timeLimits(host, options)
  const isReplaced = replacementDetector(host.machine, options.binary, options.sha256)
  const hasProgressed = progressDetector(host, options.dataDir)
  const findCrashLoop = crashLoopsFor(host, options)
  const known = new Map<string, boolean>()
  const { verdictOn, stableInMs } = healthTracker(host, options, known)
  const withLastAnswer = lastAnswerTracker(options.version)
  const logged = new Set([''])
  let goneAt: number | undefined
  for (;;) {
    let problem: string
    let seen: Observation | undefined
    try {
      if (await isReplaced())
        return { ok: false, problem: `${options.binary} was replaced`, goneAt }
      options.onPoll?.()
      seen = withLastAnswer(await observe(host, options, known))
      problem = seen.problem
      goneAt = seen.old ? undefined : (goneAt ?? clock.wall())
      const verdict = verdictOn(seen)
      if (verdict?.ok === true) logAssumptions(seen, say)
      if (verdict !== undefined) return { ...verdict, goneAt }
      const crashLoop = findCrashLoop(seen)
      if (crashLoop !== undefined) return { ok: false, problem: crashLoop, goneAt }
      // Waiting for a manifest or an answer must not use up the time that the start has.
      if (settleMsOf(seen) > 0) limits.excludePoll()
      if (hasProgressed(seen)) limits.recordProgress()
    } catch (error) {
      problem = `cannot inspect the machine: ${messageOf(error)}`
      // Meanwhile the new program may be running, and making progress.
      goneAt ??= clock.wall()
      limits.excludePoll()
    }
    limits.endPoll()
    if (!logged.has(problem)) say(problem)
    logged.add(problem)
    const overdue = limits.overdue()
    if (overdue !== undefined)
      return {
        ok: false,
        problem: `${withCause(host, options, problem, seen)}, ${overdue}`,
        goneAt,
      }
    await pauseAfter(host, seen, stableInMs(seen), signal)
  }
}

/** Says what was still wrong when the time ran out. */
function withCause(
  { machine }: Host,
  { dataDir, stableMs }: VerifyOptions,
  problem: string,
  seen: Observation | undefined,
): string {
  const summary = problem || `the service did not stay healthy for ${stableMs / 1000} s`
  const cause = seen?.pod === undefined ? seen?.cause : failureCauseOf(machine, dataDir, seen.pod)
  return cause === undefined ? summary : `${summary}: ${cause}`
}

async function pauseAfter(
  host: Host,
  seen: Observation | undefined,
  limitMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = host
  if (seen?.activating === undefined) {
    const isKubeletUp = seen !== undefined && seen.checksPassed >= SERVICE_CHECKS
    return await clock.sleep(Math.min(isKubeletUp ? SLOW_POLL_MS : POLL_MS, limitMs), signal)
  }
  if (!seen.activating.isLast) return await clock.sleep(IDLE_POLL_MS, signal)
  // The stable time begins as soon as the unit is seen to be active.
  const { service } = seen.activating
  const end = clock.mono() + SLOW_POLL_MS
  // After an error, the next observation reports it.
  const isWorthObserving = (): Promise<boolean> => isUnitActive(host, service).catch(() => true)
  do await clock.sleep(POLL_MS, signal)
  while (clock.mono() < end && !(await isWorthObserving()))
}

/** The release that a rollback installs is the last resort, so it gets its whole time. */
function crashLoopsFor(
  host: Host,
  options: VerifyOptions,
): (seen: Observation) => string | undefined {
  const { phase, rollbackFrom, restartAt, maxCrashes } = options
  const isRollback = phase === 'roll-back' || rollbackFrom !== undefined
  if (isRollback || restartAt === undefined || maxCrashes === 0) return () => undefined
  return crashLoopDetector(host, { ...options, restartAt: Date.parse(restartAt) })
}

/** A node that was not Ready with this release stays so until the API server says otherwise. */
function lastAnswerTracker(version: string): (seen: Observation) => Observation {
  let cause: string | undefined
  return (seen) => {
    const { readiness } = seen
    if (readiness?.is === 'Ready') cause = undefined
    if (readiness?.is === 'NotReady' && runsExactly(readiness.kubeletVersion, version))
      cause = readiness.cause
    if (seen.problem !== '' || cause === undefined) return seen
    return { ...seen, problem: 'the node was not Ready when the API server last answered', cause }
  }
}

function logAssumptions(
  { unsettled = [], readyUnknown }: Observation,
  say: (text: string) => void,
): void {
  for (const pod of unsettled)
    say(
      `RKE2 has not updated the ${pod} pod; assuming that the configuration disables it or sets its image`,
    )
  if (readyUnknown !== undefined)
    say(
      `cannot verify that the node is Ready, because ${readyUnknown}; leaving that to the controller`,
    )
}

/** `timeoutMs` limits the time without progress, and `maxWaitMs` the whole wait. */
interface TimeLimits {
  readonly recordProgress: () => void
  /** The time since the last poll ended does not count as time without progress. */
  readonly excludePoll: () => void
  readonly endPoll: () => void
  /** Names the limit that has been reached, if any. */
  readonly overdue: () => string | undefined
}

function timeLimits({ clock }: Host, { timeoutMs, maxWaitMs }: VerifyOptions): TimeLimits {
  const limitMs = Math.max(timeoutMs, maxWaitMs)
  const startedAt = clock.mono()
  let progressAt = startedAt
  let polledAt = startedAt
  return {
    recordProgress() {
      progressAt = clock.mono()
    },
    excludePoll() {
      progressAt += clock.mono() - polledAt
    },
    endPoll() {
      polledAt = clock.mono()
    },
    overdue() {
      const waitedMs = clock.mono() - startedAt
      const stalledMs = clock.mono() - progressAt
      if (stalledMs >= timeoutMs) return `after ${timeoutMs / 1000} s without progress`
      if (waitedMs >= limitMs) return `${limitMs / 1000} s after the restart (--max-wait)`
      return undefined
    },
  }
}

type Verdict = Omit<Verification, 'goneAt'>

interface HealthTracker {
  /** Returns a verdict once the service is stable, keeps exiting or stays down. */
  readonly verdictOn: (seen: Observation) => Verdict | undefined
  /** What is left of the stable time; infinite unless the service was seen to be healthy. */
  readonly stableInMs: (seen: Observation | undefined) => number
}

function healthTracker(
  { clock }: Host,
  options: VerifyOptions,
  known: ReadonlyMap<string, boolean>,
): HealthTracker {
  const keepsExiting = exitDetector(options, known)
  const staysDown = downtimeDetector(options)
  let stable: { readonly identities: string; readonly since: number } | undefined
  const stableInMs: HealthTracker['stableInMs'] = (seen) => {
    if (stable === undefined || seen === undefined) return Number.POSITIVE_INFINITY
    const endsAt = stable.since + Math.max(options.stableMs, settleMsOf(seen))
    return Math.max(0, Math.ceil(endsAt - clock.mono()))
  }
  const verdictOn: HealthTracker['verdictOn'] = (seen) => {
    const { identities, problem } = seen
    const now = clock.mono()
    // Service and kubelet together: a service that keeps restarting its kubelet is not stable.
    if (problem !== '') stable = undefined
    else if (stable?.identities !== identities) stable = { identities, since: now }
    if (stableInMs(seen) === 0) return { ok: true, problem: '' }
    return keepsExiting(seen, now) ?? staysDown(seen, now)
  }
  return { verdictOn, stableInMs }
}

type FailureDetector = (seen: Observation, now: number) => Verdict | undefined

function exitDetector(
  { maxCrashes, downMs }: VerifyOptions,
  known: ReadonlyMap<string, boolean>,
): FailureDetector {
  if (maxCrashes === 0) return () => undefined
  let firstStartAt: number | undefined
  let counted = 0
  return ({ identities }, now) => {
    if (known.size === 0) return undefined
    firstStartAt ??= now
    const [current] = identities.split(' ')
    const exits = [...known.keys()].filter((identity) => identity !== current).length
    // Decide only when a process has ended, because the current one may still become stable.
    const hasJustExited = exits > counted
    counted = exits
    if (hasJustExited && exits >= maxCrashes && now - firstStartAt >= downMs)
      return { ok: false, problem: `the service exited ${exits} times shortly after starting` }
    return undefined
  }
}

function downtimeDetector({ downMs }: VerifyOptions): FailureDetector {
  let downSince: number | undefined
  return ({ identities }, now) => {
    if (identities !== '') {
      downSince = undefined
      return undefined
    }
    downSince ??= now
    if (now - downSince < downMs) return undefined
    return { ok: false, problem: `the service has been down for ${downMs / 1000} s` }
  }
}
