/** Finds maintenance windows that do not open when their author probably expects. */
import type { Plan, TimeWindowSpec } from '../../api/plan/plan.ts'
import type { RolloutPolicy } from '../../api/policy/policy.ts'
import { faultAt } from '../../api/schema/fault.ts'
import { formatTime } from '../../base/clock.ts'
import { nextOccurrence } from '../../kube/objects/cron.ts'
import { cronName, WEEKDAYS } from '../../kube/objects/cron-names.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import {
  type Calendar,
  calendarOf,
  firstLongEnoughOpening,
  nextOpen,
  openingsOf,
} from '../../rollout/public/policies.ts'
import { overnightWarning, parseWindow } from '../../suc/window.ts'
import { type ValidationFinding, withCode } from './finding.ts'

/** Every exclusion ends, so one that leaves no opening for this long counts as forever. */
const HORIZON_MS = 366 * 86_400_000

export function policyWindowProblems(
  policy: RolloutPolicy,
  nowMs: number,
): readonly ValidationFinding[] {
  const read = calendarOf(policy)
  if (read.is === 'Failed') return []
  const { calendar } = read
  const never = calendar.windows.flatMap(({ cron, zone }, index) =>
    nextOccurrence(cron, zone, nowMs) === undefined
      ? [
          faultAt(
            ['spec', 'windows', index, 'start'],
            'matches no date',
            'Check the day and the month',
          ),
        ]
      : [],
  )
  return [
    ...withCode('WindowNeverOpens', never),
    ...policy.spec.windows.flatMap(({ start }, index) => eitherDay(start, index)),
    ...alwaysExcluded(calendar, nowMs),
  ]
}

/** `0 22 1-7 * SAT` looks like the first Saturday of a month. */
function eitherDay(start: string, index: number): readonly ValidationFinding[] {
  const [minute, hour, days = '', month, weekday = ''] = start.trim().split(/\s+/)
  const [first = 0, last = 0] = days.split('-').map(Number)
  if (last - first !== 6 || !/^(?:[a-z]+|\d)$/i.test(weekday)) return []
  const name = cronName(WEEKDAYS[Number(weekday) % 7] ?? weekday)
  return withCode('WindowOnEitherDay', [
    faultAt(
      ['spec', 'windows', index, 'start'],
      `opens on each of the days ${days}, and also on every ${name}`,
      `For one day a month, use "${minute} ${hour} * ${month} ${name}#${Math.ceil(first / 7)}"`,
    ),
  ])
}

function alwaysExcluded(calendar: Calendar, nowMs: number): readonly ValidationFinding[] {
  const usual = nextOpen({ ...calendar, exclusions: [] }, nowMs)
  if (usual === undefined) return []
  const next = nextOpen(calendar, nowMs)
  if (next !== undefined && next - usual <= HORIZON_MS) return []
  const until = next === undefined ? '' : `, until ${formatTime(next)}`
  return withCode('WindowNeverOpens', [
    faultAt(
      ['spec', 'exclusions'],
      `no upgrade can start for more than a year${until}`,
      'Check the dates. To stop upgrades indefinitely, set spec.paused',
    ),
  ])
}

export function planWindowProblems(
  { spec: { window } }: Plan,
  policy: RolloutPolicy | undefined,
  nowMs: number,
): readonly ValidationFinding[] {
  const parsed = window && parseWindow(window)
  if (window === undefined || parsed?.is !== 'Ok') return []
  const path = ['spec', 'window']
  if (parsed.window.days.size === 0)
    return withCode('WindowNeverOpens', [
      faultAt(path, 'never opens, because it has no days', 'List them in spec.window.days'),
    ])
  if (parsed.window.start === parsed.window.end)
    return withCode('WindowTooShort', [
      faultAt(path, 'is open for only one second', 'For whole days, use "00:00" and "23:59:59"'),
    ])
  const overnight = overnightWarning(window)
  return [
    ...(overnight === undefined
      ? []
      : [{ code: 'OvernightWindow', path, message: overnight, fix: OVERNIGHT_FIX } as const]),
    ...(policy === undefined ? [] : withoutOverlap(window, policy, nowMs)),
  ]
}

const OVERNIGHT_FIX =
  "For one window through the night, use spec.windows in the Plan's RolloutPolicy"

function withoutOverlap(
  window: TimeWindowSpec,
  policy: RolloutPolicy,
  nowMs: number,
): readonly ValidationFinding[] {
  const read = calendarOf(policy)
  if (read.is === 'Failed') return []
  const calendar = { ...read.calendar, exclusions: [] }
  const openings = openingsOf(window, calendar)
  // A policy that never opens is reported by itself.
  if (openings === undefined || nextOpen(calendar, nowMs) === undefined) return []
  const [path, { leadMs = 0 }] = [['spec', 'window'], policy.spec]
  const name = `RolloutPolicy ${policy.metadata.name}`
  // Windows that only touch share the last second of the Plan's.
  if (firstLongEnoughOpening(openings, nowMs, 2000) === undefined)
    return withCode('WindowNeverOpens', [
      faultAt(path, `never overlaps with the windows of ${name}`, 'Remove or change one of them'),
    ])
  if (firstLongEnoughOpening(openings, nowMs, leadMs) !== undefined) return []
  return withCode('WindowTooShort', [
    faultAt(
      path,
      `never leaves the ${formatMs(leadMs)} that ${name} requires`,
      "Lengthen the window, or reduce the policy's spec.lead",
    ),
  ])
}
