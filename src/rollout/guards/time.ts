/**
 * Guards: a node is taken only while a window is open, and only when enough of it is left (`lead`).
 */
import type { PlanState } from '../../api/memory.ts'
import { blocker } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import { isInside, nextOpening, parseWindow } from '../../suc/window.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { opening } from '../policy/calendar.ts'
import { openingFrom, openingsOf, roomyOpening } from '../policy/openings.ts'
import type { PlanGuard } from './guard.ts'

export const inWindow: PlanGuard = (rollout, { cluster }) => {
  const { plan } = rollout
  if (plan.spec.window === undefined) return undefined
  const parsed = parseWindow(plan.spec.window)
  if (!parsed.ok || isInside(parsed.window, cluster.now.wall)) return undefined
  const opens = nextOpening(parsed.window, cluster.now.wall)
  if (opens === undefined) {
    const why = (plan.spec.window.days ?? []).length === 0 ? ': it has no days' : ''
    return blocker('OutsideWindow', `spec.window never opens${why}`, { endedBy: 'person' })
  }
  const more = startsAt(rollout, opens, cluster.now.wall)
  return blocker(
    'OutsideWindow',
    `the window opens at ${new Date(opens).toISOString()}${more.text}`,
    {
      retryAt: more.at,
    },
  )
}

/**
 * When nodes are really taken: the Plan's window and the policy's calendar may open at different
 * times, or for too short a time.
 */
function startsAt(
  rollout: Rollout,
  opens: number,
  nowMs: number,
): { readonly text: string; readonly at: number } {
  const openings = openingsOf(rollout.plan.spec.window, rollout.rules.calendar)
  const next = openings && roomyOpening(openings, nowMs, leadOf(rollout))
  return next === undefined || next.at <= opens
    ? { text: '', at: opens }
    : { text: `; nodes are taken from ${new Date(next.at).toISOString()} on`, at: next.at }
}

/** Holds outside the policy's windows and during its exclusions. */
export const inCalendar: PlanGuard = (rollout, { cluster }) => {
  const { rules } = rollout
  if (rules.calendar === undefined) return undefined
  const now = opening(rules.calendar, cluster.now.wall)
  if (now.open) return undefined
  const next =
    now.opensAt === undefined ? undefined : startsAt(rollout, now.opensAt, cluster.now.wall)
  const until =
    now.opensAt === undefined || next === undefined
      ? 'and nothing opens after it'
      : `the next opening is at ${new Date(now.opensAt).toISOString()}${next.text}`
  const more = next === undefined ? ({ endedBy: 'person' } as const) : { retryAt: next.at }
  if (now.exclusion === undefined)
    return blocker(
      'OutsideWindow',
      `no window of RolloutPolicy ${rules.policy?.name} is open; ${until}`,
      more,
    )
  const { reason, toMs } = now.exclusion
  const why = reason === '' ? '' : ` (${reason})`
  return blocker(
    'Excluded',
    `RolloutPolicy ${rules.policy?.name} excludes work until ${new Date(toMs).toISOString()}${why}; ${until}`,
    more,
  )
}

const MINUTE_MS = 60_000

/** How much of a window must be left to take a node, in milliseconds; 0 when any time is enough. */
export function leadOf({ rules, state }: Pick<Rollout, 'rules' | 'state'>): number {
  return rules.leadMs ?? (state.durations?.longestSeconds ?? 0) * 1000
}

/**
 * The new value of `durations` in the Plan's memory; undefined when it does not change. It is kept
 * only for Plans with a window, and written only when a node took longer than all before it, in
 * whole minutes: writes are rare, and counting a duration twice does no harm. The value of an old
 * hash is replaced by the first duration of the new one.
 */
export function rememberDuration(rollout: Rollout, reconcile: Reconcile): PlanState['durations'] {
  const { rules, plan, hash, state } = rollout
  if (rules.leadMs !== undefined || hash === '') return undefined
  if (plan.spec.window === undefined && rules.calendar === undefined) return undefined
  const longestSeconds = Math.ceil(reconcile.notes(rollout.key).longestMs / MINUTE_MS) * 60
  const known = state.durations?.hash === hash ? state.durations.longestSeconds : 0
  return longestSeconds > known ? { hash, longestSeconds } : undefined
}

/** Of each hash so many upgrades are remembered, because each costs a write. */
const REMEMBERED_UPGRADES = 5

/** The new value of `upgrades` in the Plan's memory; undefined when it does not change. */
export function rememberUpgrades(
  { key, hash, state }: Rollout,
  reconcile: Reconcile,
): PlanState['upgrades'] {
  const { upgrades, reboots } = reconcile.notes(key)
  const known = state.upgrades
  const same = known?.hash === hash ? known.took : []
  if (hash === '' || same.length >= REMEMBERED_UPGRADES) return undefined
  // They are needed when the first upgrade has ended.
  const [from, to] = (['pullBegun', 'pullEnded'] as const).map(
    (kind) => reconcile.timers.peek(kind, `${key} ${hash}`)?.mono,
  )
  if (upgrades.length === 0) return undefined
  return {
    ...known,
    hash,
    took: [...same, ...upgrades].slice(0, REMEMBERED_UPGRADES),
    earlier: (known?.hash === hash ? known.earlier : known?.took) ?? [],
    ...(from === undefined || to === undefined
      ? {}
      : { pullSeconds: Math.round((to - from) / 1000) }),
    ...(reboots === undefined ? {} : { reboots }),
  }
}

export const leadFits: PlanGuard = (rollout, { cluster }) => {
  const leadMs = leadOf(rollout)
  const { plan, rules } = rollout
  const openings = leadMs === 0 ? undefined : openingsOf(plan.spec.window, rules.calendar)
  if (openings === undefined) return undefined
  const now = cluster.now.wall
  const open = openingFrom(openings, now)
  // While closed, `inWindow` and `inCalendar` hold.
  if (open === undefined || open.at > now || open.until === undefined || open.until - now >= leadMs)
    return undefined
  // Give the closing time, not the time left: a message that changes in every pass would be written
  // to the status in every pass.
  const left = `open until ${formatTime(open.until)} only, and ${leadText(rollout, leadMs)}`
  const next = roomyOpening(openings, open.until, leadMs)
  if (next !== undefined)
    return blocker('WindowTooShort', `${left}; the next opening is at ${formatTime(next.at)}`, {
      retryAt: next.at,
    })
  // Without a policy, a window that was always too short keeps working as with SUC.
  if (rules.policy === undefined) return undefined
  return blocker(
    'WindowTooShort',
    `${left}; no opening to come is long enough: make the windows longer, or set spec.lead of RolloutPolicy ${rules.policy.name} to a shorter duration`,
    { endedBy: 'person' },
  )
}

const leadText = ({ rules }: Rollout, leadMs: number): string =>
  rules.leadMs === undefined
    ? `a node took ${duration(leadMs)}`
    : `RolloutPolicy ${rules.policy?.name} asks for ${duration(leadMs)}`

/** Formats whole seconds. */
const duration = (ms: number): string => formatMs(Math.floor(ms / 1000) * 1000)
