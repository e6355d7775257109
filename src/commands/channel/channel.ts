/** Responds to the requests for a ring's release channel, from what it last read of the ring. */
import { isBlocked, isVersionName } from '../../api/policy/release.ts'
import { answerChannel, channelNamedIn, failure } from '../../api/releases/channel-protocol.ts'
import { minorName, parseVersion, toReleaseForm } from '../../api/releases/version.ts'
import type { Reply } from '../../base/http-server.ts'
import type { Log } from '../../base/log.ts'
import { WITHDRAWN_HEADER } from '../../suc/channel.ts'
import { pollClusters } from '../../inspect/fleet/identity.ts'
import { failureText, type Fleet, plansReader } from '../../inspect/fleet/members.ts'
import { isOlder } from '../../inspect/fleet/plan-evidence.ts'
import {
  channelsOf,
  evidenceIn,
  type Ring,
  ringOf,
  withdrawnForHeader,
} from '../../inspect/fleet/ring.ts'

/** The ring is evaluated at this interval, so that a request costs the same for any size. */
const JUDGE_MS = 1_000

export interface RingChannel {
  /** Resolves when every cluster has been tried once. */
  readonly ready: Promise<void>
  ring(): Ring
  /** @param known the version that the client has resolved before, from `X-SUC-Latest-Version` */
  answer(method: string, path: string, known: string): Reply
}

/** Keeps reading the ring until the signal aborts. `onJudged` is called once a second. */
export function ringChannel(
  fleet: Fleet,
  { tolerate, log, onJudged }: { tolerate: number; log: Log; onJudged?: () => void },
  signal: AbortSignal,
): RingChannel {
  const polling = pollClusters(fleet, plansReader(fleet), signal)
  let ring = ringOf(polling.readings(), 0)
  let channels = channelsOf(ring)
  let inHeader: readonly string[] = []
  let isEvaluated = false
  /** The newest version that each channel has had, for as long as a cluster lists it. */
  const highest = new Map<string, string>()

  function evaluateRing(): void {
    const before = ring
    const readings = polling.readings()
    ring = ringOf(readings, tolerate)
    channels = channelsOf(ring)
    inHeader = withdrawnForHeader(readings)
    for (const [name, version] of highest)
      if (!readings.some((cluster) => evidenceIn(cluster).known.includes(version)))
        highest.delete(name)
    for (const [name, version] of channels)
      if (!isOlder(version, highest.get(name))) highest.set(name, version)
    for (const { name: cluster, failure: failed } of readings)
      if (failed !== undefined && !(isEvaluated && before.unreachable.includes(cluster)))
        log.warn('cannot read a cluster', { cluster, error: failureText(failed.error) })
    if (JSON.stringify(ring) !== JSON.stringify(before))
      log.info('the ring has changed', { ...ring, withdrawn: inHeader })
    isEvaluated = true
    onJudged?.()
  }

  /** Why the channel names no version now. */
  function refusalOf(name: string, known: string): string | undefined {
    const version = channels.get(name)
    if (version === undefined) return ring.problem
    if (isBlocked({ block: ring.withdrawn }, version))
      return `the ring has trouble with version ${version}`
    // SUC would downgrade. A client's version also counts, because it outlasts a restart. A client
    // that steps through minor versions sends its final target to their channels.
    const parsed = parseVersion(known)
    const isRelevant = !/^v\d/.test(name) || (parsed !== undefined && minorName(parsed) === name)
    return isOlder(version, highest.get(name)) || (isRelevant && isOlder(version, known))
      ? `the newest version that all clusters have qualified, ${version}, would be a step back`
      : undefined
  }

  /** A list that had to be cut still names the client's version, and the one that was refused. */
  function withdrawnFor(name: string, known: string): readonly string[] {
    if (inHeader.length === ring.withdrawn.length) return inHeader
    const isMissing = (version: string): boolean =>
      isVersionName(version) &&
      isBlocked({ block: ring.withdrawn }, version) &&
      !isBlocked({ block: inHeader }, version)
    const wanted = new Set([toReleaseForm(known), channels.get(name) ?? ''])
    return [...[...wanted].filter(isMissing), ...inHeader]
  }

  const ready = polling.tried.then(evaluateRing)
  const keepJudging = async (): Promise<void> => {
    for (;;) await fleet.clock.sleep(JUDGE_MS, signal).then(evaluateRing)
  }
  ready.then(keepJudging).catch(() => undefined)
  return {
    ready,
    ring: () => ring,
    answer(method, path, known) {
      const name = method === 'GET' ? channelNamedIn(path) : undefined
      const isOurs = name !== undefined && /^(?:stable|latest|v\d+\.\d+)$/.test(name)
      const refusal = isOurs ? refusalOf(name, known) : undefined
      const offered = (name ? [name] : [...channels.keys()]).map(
        (channel) =>
          [
            channel,
            refusalOf(channel, '') === undefined ? (channels.get(channel) ?? '') : '',
          ] as const,
      )
      const answer =
        refusal === undefined
          ? answerChannel(Object.fromEntries(offered), method, path)
          : failure(503, 'ServiceUnavailable', refusal)
      // Also with a redirect, for a client that missed the 503 and still waits for that version.
      const versions = withdrawnFor(name ?? '', known)
      const withdrawn = versions.length > 0 && { [WITHDRAWN_HEADER]: versions.join(', ') }
      return {
        ...answer,
        headers: { ...answer.headers, ...withdrawn, 'cache-control': 'no-store' },
      }
    },
  }
}
