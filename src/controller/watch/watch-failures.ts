/**
 * Tracks failed watches. Their events are missing from the caches, so for a while the controller
 * skips reconciles or claims no nodes.
 */
import { getOrSet } from '../../base/cached.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf, TransportError } from '../../base/errors.ts'
import { type ApiError, isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { ReadRefusal } from '../../rollout/reconcile/cluster-state.ts'

/** A watch that has never been accepted is reported when it has been denied for this long. */
const REFUSED_MS = 5_000

/**
 * A watch is reported as broken when it fails again this long after its first failure. Until then,
 * an API server may only be restarting.
 */
const BROKEN_MS = 20_000

/** A longer outage of the API server is reported, even if it is over by then. */
const UNREACHABLE_MS = 300_000

/** After a watch is accepted, the missed events arrive within this time. */
const CATCH_UP_MS = 500

/** Codes of a TransportError. */
const NO_ANSWER = 'Timeout'

const NO_CONNECTION = 'ConnectionFailed'

/** The kinds that every decision needs. */
const ESSENTIAL_RESOURCES: ReadonlySet<string> = new Set(['plans', 'nodes', 'jobs', 'pods'])

export interface WatchFailures {
  /**
   * Records that a watch or list of the resource failed. Returns true when that counts as a missing
   * permission, which has to be reported.
   */
  failed(resource: string, error: unknown): boolean
  /** Records that a watch was accepted. Returns true when it was refused before. */
  accepted(resource: string): boolean
  /**
   * Returns why no node may be claimed: the API server has denied a watch for a while, or a watch
   * keeps failing. Undefined otherwise.
   */
  refusal(): ReadRefusal | undefined
  /**
   * Returns true when no decision may be made: a watch that every decision needs is down, or any
   * watch has just failed or is still catching up. A watch without any response stops decisions
   * only briefly: a proxy may buffer the start of a response until there is an event, and there may
   * be no event while the controller is idle.
   */
  interrupted(): boolean
  /**
   * Returns true when the last attempt to watch could not reach the API server, for less than five
   * minutes. Such a restart is not reported. Nothing can be written during it, and the watches
   * resume soon after it.
   */
  unreachable(): boolean
}

interface Interruption {
  readonly since: number
  /** A server that is back after an outage gets BROKEN_MS from this time to finish its start. */
  readonly answeringSince: number | undefined
  readonly message: string
  /** Code of the TransportError; undefined when the API server answered. */
  readonly code: string | undefined
  /**
   * False while only one attempt is taking long, such as a connection to a server that restarts.
   */
  readonly broken: boolean
  /** When the watch has caught up. */
  readonly until: number
}

export function createWatchFailures(clock: Clock): WatchFailures {
  const refusals = new Map<string, { readonly since: number; readonly message: string }>()
  const interruptions = new Map<string, Interruption>()
  const everAccepted = new Set<string>()
  /** When the first of the latest denials in a row came. */
  const deniedSince = new Map<string, number>()
  /**
   * The API server responds to an interrupted watch again. The other watches may still be waiting
   * for their next attempt, so they count as broken only if that fails too.
   */
  function responded(resource: string): void {
    if (interruptions.get(resource)?.until !== Number.POSITIVE_INFINITY) return
    for (const [name, interruption] of interruptions)
      if (interruption.code !== NO_ANSWER && clock.mono() - interruption.since < UNREACHABLE_MS)
        interruptions.set(name, { ...interruption, broken: false })
  }
  function interrupt(resource: string, error: unknown): void {
    // Only Plans that name a Secret need it, and they read it separately.
    if (resource === 'secrets') return
    const now = clock.mono()
    const before = interruptions.get(resource)
    const since = before?.since ?? now
    const code = error instanceof TransportError ? error.code : undefined
    const answeringSince = code === undefined ? (before?.answeringSince ?? now) : undefined
    interruptions.set(resource, {
      since,
      answeringSince,
      message: messageOf(error),
      code,
      broken: now - (answeringSince ?? since) >= BROKEN_MS || now - since >= UNREACHABLE_MS,
      until: Number.POSITIVE_INFINITY,
    })
  }
  function denied(resource: string, error: ApiError): boolean {
    const now = clock.mono()
    const since = refusals.get(resource)?.since ?? getOrSet(deniedSince, resource, () => now)
    responded(resource)
    // A starting API server denies all requests until it has loaded its RBAC roles.
    if (everAccepted.has(resource) && now - since < BROKEN_MS) {
      interrupt(resource, error)
      return false
    }
    // Upgrades in progress continue, but no further node is claimed.
    interruptions.delete(resource)
    refusals.set(resource, { since, message: error.message })
    return true
  }
  return {
    failed(resource, error) {
      if (isForbidden(error)) return denied(resource, error)
      deniedSince.delete(resource)
      if (isNotFound(error)) {
        responded(resource)
        interruptions.delete(resource)
      } else {
        interrupt(resource, error)
      }
      return false
    },
    accepted(resource) {
      everAccepted.add(resource)
      deniedSince.delete(resource)
      responded(resource)
      const interruption = interruptions.get(resource)
      if (interruption !== undefined)
        interruptions.set(resource, { ...interruption, until: clock.mono() + CATCH_UP_MS })
      return refusals.delete(resource)
    },
    refusal() {
      const now = clock.mono()
      const refused = [...refusals.values()].find(({ since }) => now - since >= REFUSED_MS)
      if (refused !== undefined) return { message: refused.message, endedBy: 'person' }
      const found = [...interruptions].find(
        ([, { broken, until, code }]) => broken && code !== NO_ANSWER && until > now,
      )
      return (
        found && {
          message: `the watch on ${found[0]} keeps failing: ${found[1].message}`,
          endedBy: 'cluster',
        }
      )
    },
    interrupted() {
      const now = clock.mono()
      for (const [resource, { until }] of interruptions)
        if (until <= now) interruptions.delete(resource)
      return [...interruptions].some(
        ([resource, { broken, code }]) =>
          !broken || (ESSENTIAL_RESOURCES.has(resource) && code !== NO_ANSWER),
      )
    },
    unreachable() {
      const now = clock.mono()
      return [...interruptions.values()].some(
        ({ since, until, code }) =>
          code === NO_CONNECTION && until > now && now - since < UNREACHABLE_MS,
      )
    },
  }
}
