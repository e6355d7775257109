/** Records how long upgrades took, for `lead` and for estimates. */
import type { PlanState } from '../../api/state/plan-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

const MINUTE_MS = 60_000

/**
 * The new value of `durations` in the Plan's state; undefined when it does not change. It is
 * kept only for Plans with a window, and written only when a node took longer than all before it,
 * in whole minutes: writes are rare, and counting a duration twice does no harm. The first duration
 * of a new hash replaces the value of the old one.
 */
export function durationToStore(rollout: Rollout, reconcile: Reconcile): PlanState['durations'] {
  const { rules, plan, hash, state } = rollout
  if (rules.leadMs !== undefined || hash === '') return undefined
  if (plan.spec.window === undefined && rules.calendar === undefined) return undefined
  const longestSeconds = Math.ceil(reconcile.notes(rollout.key).longestMs / MINUTE_MS) * 60
  const known = state.durations?.hash === hash ? state.durations.longestSeconds : 0
  return longestSeconds > known ? { hash, longestSeconds } : undefined
}

/** Only this many upgrades are recorded for each hash, because each one costs a write. */
const STORED_UPGRADES = 5

/** The new value of `upgrades` in the Plan's state; undefined when it does not change. */
export function upgradesToStore(
  { key, hash, state }: Rollout,
  reconcile: Reconcile,
): PlanState['upgrades'] {
  const { upgrades, reboots } = reconcile.notes(key)
  const known = state.upgrades
  const same = known?.hash === hash ? known.took : []
  if (hash === '' || same.length >= STORED_UPGRADES) return undefined
  // Keep the pull timers before the early return, so that they last until the first upgrade ends.
  const [from, to] = (['pullBegun', 'pullEnded'] as const).map(
    (kind) => reconcile.timers.keepOwnerAndPeek(kind, `${key} ${hash}`)?.mono,
  )
  if (upgrades.length === 0) return undefined
  return {
    ...known,
    hash,
    took: [...same, ...upgrades].slice(0, STORED_UPGRADES),
    earlier: (known?.hash === hash ? known.earlier : known?.took) ?? [],
    ...(from === undefined || to === undefined
      ? {}
      : { pullSeconds: Math.round((to - from) / 1000) }),
    ...(reboots === undefined ? {} : { reboots }),
  }
}
