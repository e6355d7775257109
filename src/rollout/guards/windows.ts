/** Nodes are claimed only while a maintenance window is open and enough of it is left (`lead`). */
import { blocker } from '../../api/reasons/reasons.ts'
import { cachedByObject } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import { isInside, nextOpening, parseWindow } from '../../suc/window.ts'
import { type Calendar, opening } from '../policy/calendar.ts'
import {
  firstLongEnoughOpening,
  openingFrom,
  type Openings,
  openingsOf,
} from '../policy/openings.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { PlanGuard } from './guard.ts'

/** An urgent release ignores the windows, but not the exclusions. */
const calendarFor = ({ rules: { calendar }, urgent }: Rollout): Calendar | undefined =>
  urgent === true && calendar !== undefined ? withoutWindows(calendar) : calendar

const withoutWindows = cachedByObject(
  (calendar: Calendar): Calendar => ({ ...calendar, windows: [] }),
)

/** When the Plan's upgrades may start; undefined for any time. */
export const openingsFor = (rollout: Rollout): Openings | undefined =>
  openingsOf(rollout.urgent === true ? undefined : rollout.plan.spec.window, calendarFor(rollout))

export const requireWindowOpen: PlanGuard = (rollout, { cluster }) => {
  const { plan } = rollout
  if (plan.spec.window === undefined || rollout.urgent === true) return undefined
  const parsed = parseWindow(plan.spec.window)
  if (parsed.is === 'Failed' || isInside(parsed.window, cluster.now.wall)) return undefined
  const opens = nextOpening(parsed.window, cluster.now.wall)
  if (opens === undefined) {
    const why = (plan.spec.window.days ?? []).length === 0 ? ': spec.window.days is empty' : ''
    return blocker(
      'OutsideWindow',
      `the Plan's maintenance window (spec.window) never opens${why}`,
      { endedBy: 'person' },
    )
  }
  const more = firstUsableOpening(rollout, opens, cluster.now.wall)
  return blocker(
    'OutsideWindow',
    `the maintenance window is closed and opens at ${new Date(opens).toISOString()}${more.text}`,
    {
      retryAt: more.at,
    },
  )
}

/**
 * When upgrades really start: the Plan's window and the policy's calendar may open at different
 * times, or too briefly.
 */
function firstUsableOpening(
  rollout: Rollout,
  opens: number,
  nowMs: number,
): { readonly text: string; readonly at: number } {
  const openings = openingsFor(rollout)
  const next = openings && firstLongEnoughOpening(openings, nowMs, leadOf(rollout))
  return next === undefined || next.at <= opens
    ? { text: '', at: opens }
    : { text: `; upgrades can start at ${new Date(next.at).toISOString()}`, at: next.at }
}

/** Blocks outside the policy's windows and during its exclusions. */
export const requireCalendarOpen: PlanGuard = (rollout, { cluster }) => {
  const { rules } = rollout
  const calendar = calendarFor(rollout)
  if (calendar === undefined) return undefined
  const now = opening(calendar, cluster.now.wall)
  if (now.is === 'Open') return undefined
  const next =
    now.opensAt === undefined
      ? undefined
      : firstUsableOpening(rollout, now.opensAt, cluster.now.wall)
  const until =
    now.opensAt === undefined || next === undefined
      ? 'no future maintenance window was found'
      : `the next window opens at ${new Date(now.opensAt).toISOString()}${next.text}`
  const more = next === undefined ? ({ endedBy: 'person' } as const) : { retryAt: next.at }
  if (now.exclusion === undefined)
    return blocker(
      'OutsideWindow',
      `the current time is outside the maintenance windows of ` +
        `RolloutPolicy ${rules.policy?.name}; ${until}`,
      more,
    )
  const { reason, toMs } = now.exclusion
  const why = reason === '' ? '' : ` (${reason})`
  return blocker(
    'Excluded',
    `RolloutPolicy ${rules.policy?.name} does not allow upgrades until ` +
      `${new Date(toMs).toISOString()}${why}; ${until}`,
    more,
  )
}

/**
 * How much of a window must be left to claim a node, in milliseconds; 0 when any time is enough.
 */
export function leadOf({ rules, state }: Pick<Rollout, 'rules' | 'state'>): number {
  return rules.leadMs ?? (state.durations?.longestSeconds ?? 0) * 1000
}

export const requireEnoughWindowLeft: PlanGuard = (rollout, { cluster }) => {
  const leadMs = leadOf(rollout)
  const { rules } = rollout
  const openings = leadMs === 0 ? undefined : openingsFor(rollout)
  if (openings === undefined) return undefined
  const now = cluster.now.wall
  const open = openingFrom(openings, now)
  // A closed window is reported by `requireWindowOpen` and `requireCalendarOpen`.
  if (open === undefined || open.at > now || open.until === undefined || open.until - now >= leadMs)
    return undefined
  // Give the closing time, not the time left, which would cause a status write in every reconcile.
  const left =
    `the maintenance window closes at ${formatTime(open.until)}, too soon to upgrade ` +
    `another node (${leadText(rollout, leadMs)})`
  const next = firstLongEnoughOpening(openings, open.until, leadMs)
  if (next !== undefined)
    return blocker('WindowTooShort', `${left}; the next window opens at ${formatTime(next.at)}`, {
      retryAt: next.at,
    })
  // Without a policy, a window that was always too short keeps working as with SUC.
  if (rules.policy === undefined) return undefined
  return blocker(
    'WindowTooShort',
    `${left}; no later window is long enough, so lengthen the windows or reduce ` +
      `the time required per node (spec.lead) in RolloutPolicy ${rules.policy.name}`,
    { endedBy: 'person' },
  )
}

const leadText = ({ rules }: Rollout, leadMs: number): string =>
  rules.leadMs === undefined
    ? `the slowest node upgrade so far took ${duration(leadMs)}`
    : `RolloutPolicy ${rules.policy?.name} requires ${duration(leadMs)} to remain`

/** Formats whole seconds. */
const duration = (ms: number): string => formatMs(Math.floor(ms / 1000) * 1000)
