/**
 * Resolves `spec.channel` to a version. A new version is accepted once the channel has returned it
 * for long enough.
 */
import semverCompare from 'semver/functions/compare.js'
import semverValid from 'semver/functions/valid.js'
import type { PlanState } from '../../api/memory.ts'
import type { Plan } from '../../api/plan.ts'
import { compareVersionTexts, isKubernetesVersion } from '../../api/version.ts'
import { withoutPassword } from '../../suc/go-url.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve, stillResolving } from '../reconcile/rollout.ts'
import type { Goal } from './stepping.ts'

/** What is stored about a channel. Versions are munged; times are milliseconds since the epoch. */
export interface ChannelState {
  /** The accepted version. */
  readonly version: string
  /** A different answer, and since when the channel has given only this one. */
  readonly pending?: { readonly version: string; readonly sinceMs: number }
}

/**
 * Returns the new state after the channel answered `version` at `nowMs`. The first answer counts at
 * once. A change counts only after the channel has given the same answer for `agreementMs` (default
 * 60 s). A change to a lower version never counts, if the two can be compared.
 */
export function considerSighting(
  state: ChannelState | undefined,
  version: string,
  nowMs: number,
  agreementMs: number,
): ChannelState {
  if (state === undefined) return { version }
  const inForce = { version: state.version }
  if (version === state.version || isLower(version, state.version)) return inForce
  const { pending } = state
  // Start again when the clock was set back; otherwise the wait would get longer, or never end.
  if (pending?.version !== version || pending.sinceMs > nowMs)
    return { ...inForce, pending: { version, sinceMs: nowMs } }
  return nowMs - pending.sinceMs >= agreementMs ? { version } : state
}

function isLower(version: string, than: string): boolean {
  const order = compareVersionTexts(version, than)
  if (order !== undefined) return order < 0
  // As semver, versions of RKE2 and K3s would be pre-releases of each other.
  if (isKubernetesVersion(version) || isKubernetesVersion(than)) return false
  const [a, b] = [semverValid(version), semverValid(than)]
  return a !== null && b !== null && semverCompare(a, b) < 0
}

/** @param writable whether the persisted state can be written */
export function resolveChannel(
  { spec, status }: Plan,
  state: PlanState,
  writable: boolean,
  reconcile: Reconcile,
): Goal {
  const url = spec.channel
  if (url === undefined || url === '')
    return { version: '', problem: cannotResolve('plan', 'missing channel and version') }
  const remembered = state.channel?.url === url ? state.channel : undefined
  // A version that SUC resolved is kept until the channel has returned another one for long enough.
  const inherited =
    state.channel === undefined &&
    status.conditions.some(
      (c) => c.type === 'LatestResolved' && c.status === 'True' && c.reason === 'Channel',
    )
      ? status.latestVersion
      : undefined
  const accepted = remembered?.version ?? inherited
  const { settings, now } = reconcile.cluster
  const maxAgeMs =
    remembered?.candidate === undefined
      ? settings.planPollingIntervalMs
      : Math.max(1000, settings.channelAgreementMs / 4)
  const seen = reconcile.ask('channel', url, maxAgeMs, { latestVersion: accepted ?? '' })
  if (seen === undefined)
    return accepted === undefined
      ? { version: '', problem: stillResolving('waiting for the channel server to respond') }
      : { version: accepted }
  if (!seen.ok)
    return {
      version: accepted ?? '',
      problem: cannotResolve(`channel ${withoutPassword(url)}`, seen.error),
    }
  const before =
    accepted === undefined
      ? undefined
      : remembered?.candidate === undefined
        ? { version: accepted }
        : {
            version: accepted,
            pending: { version: remembered.candidate, sinceMs: remembered.candidateSince ?? 0 },
          }
  // Use the time of the response, not of this reconcile.
  const after = considerSighting(
    before,
    seen.value,
    now.wall - (now.mono - seen.at),
    settings.channelAgreementMs,
  )
  const channel = {
    ...remembered,
    url,
    version: after.version,
    candidate: after.pending?.version,
    candidateSince: after.pending?.sinceMs,
  }
  const unchanged =
    remembered !== undefined &&
    remembered.version === channel.version &&
    remembered.candidate === channel.candidate &&
    remembered.candidateSince === channel.candidateSince
  if (unchanged || !writable) return { version: after.version }
  return { version: after.version, state: { ...state, channel } }
}
