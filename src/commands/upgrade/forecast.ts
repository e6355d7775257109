/** What a confirmation says about the rehearsal: the start, the duration, waits and blockers. */
import type { Operation } from '../../api/plan/operations.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { formatSpan, replaceTimes, timeFormatAt } from '../../cli/terminal/time-format.ts'
import type { Concern } from '../check/draw-concerns.ts'
import { needsManualAction } from '../../operate/execution/blocked.ts'
import type { Halt } from '../../inspect/rehearsal/recorder.ts'
import { isIncomplete, type Rehearsal } from '../../inspect/rehearsal/rehearse.ts'
import { blockedCauses, blockedHeadline, unreadChannels } from '../../inspect/rehearsal/text.ts'

/** A shorter delay is the controller's own preparation. */
const MIN_DELAY_MS = 60_000
const MAX_WAITS = 3
const HOUR_MS = 3_600_000

const SKIPPED_BY_START: ReadonlySet<string> = new Set([
  'OutsideWindow',
  'WindowTooShort',
  'ReleasePending',
  'ReleaseSoaking',
])

/** @param startCommand skips the wait for the start. Undefined if it is not to be offered. */
export function forecastRows(rehearsal: Rehearsal, startCommand: string | undefined): LabeledRow[] {
  const { fromMs, end, upgrades, stops } = rehearsal
  if (end === undefined) return waitRows(stops, rehearsal)
  const firstClaimMs = upgrades[0]?.takenAt ?? fromMs
  const delays = stops.filter((stop) => stop.fromMs + MIN_DELAY_MS <= firstClaimMs)
  const startMs = delays.length > 0 ? firstClaimMs : fromMs
  const endsAtStart = ({ untilMs = Infinity }: Halt): boolean =>
    Math.abs(untilMs - startMs) <= MIN_DELAY_MS
  const windows = delays.filter((stop) => stop.reason === 'OutsideWindow' && endsAtStart(stop))
  const otherStops = stops.filter((stop) => !windows.includes(stop))

  const rows: LabeledRow[] = []
  if (delays.length > 0) {
    const why = windows.length > 0 ? ', when the maintenance window opens' : ''
    rows.push(['Starts', `${timeText(startMs, rehearsal)}${why}`])
    if (startCommand !== undefined && delays.every(({ reason }) => SKIPPED_BY_START.has(reason)))
      rows.push(['Sooner', `confirm, then run: ${startCommand}`])
  }
  const scope = isIncomplete(rehearsal) ? ', without the blocked nodes' : ''
  rows.push(['Takes', `about ${estimatedSpan(end.atMs - startMs)}${scope}`])
  return [...rows, ...waitRows(otherStops, rehearsal)]
}

/** After a few hours, minutes would suggest a precision that no estimate has. */
export const estimatedSpan = (ms: number): string =>
  formatSpan(ms < 3 * HOUR_MS ? ms : Math.round(ms / HOUR_MS) * HOUR_MS)

function timeText(at: number, { fromMs }: Rehearsal): string {
  const format = timeFormatAt(fromMs)
  return `${format.clock(at)}${format.zone}`
}

/** Plans that wait for the same thing share a row. */
function waitRows(stops: readonly Halt[], rehearsal: Rehearsal): LabeledRow[] {
  // Drains that never end are among the blockers.
  const drains = rehearsal.refused.flatMap(({ node = 'a node', message, fromMs, untilMs }) =>
    untilMs === undefined ? [] : `${formatSpan(untilMs - fromMs)} to drain ${node}: ${message}`,
  )
  const waits = [...new Set(stops.map(({ message }) => message)), ...drains]
  const shown = waits.slice(0, MAX_WAITS)
  if (waits.length > MAX_WAITS)
    shown.push(`and ${waits.length - MAX_WAITS} more, which --dry-run lists`)
  return shown.map((wait, index) => [index === 0 ? 'Waits' : '', withTimes(wait, rehearsal)])
}

const withTimes = (text: string, rehearsal: Rehearsal): string =>
  replaceTimes(text, (at) => timeText(at, rehearsal))

/** @param shown what the check has found, which is not repeated */
export function forecastConcerns(
  rehearsal: Rehearsal,
  { name }: Operation,
  shown: readonly Concern[] = [],
): Concern[] {
  const passedOver = new Set(rehearsal.releases?.flatMap(({ message }) => message ?? []))
  const concerns = [
    ...[...passedOver].map((text): Concern => ({ kind: 'Note', text: withTimes(text, rehearsal) })),
    ...unreadChannels(rehearsal).map((text): Concern => ({ kind: 'Unchecked', text })),
  ]
  if (!isIncomplete(rehearsal)) return concerns
  const never = rehearsal.end === undefined ? ` The ${name} cannot start while it is blocked.` : ''
  const text = `${blockedHeadline(rehearsal, name)}${never}`
  const isNew = (cause: string): boolean => !shown.some((concern) => cause.endsWith(concern.text))
  const kind = needsManualAction(rehearsal) ? 'Error' : 'Risk'
  return [...concerns, { kind, text, details: blockedCauses(rehearsal).filter(isNew) }]
}
