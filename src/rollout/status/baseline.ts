/**
 * Begins a Plan's watch over the cluster's health, with a baseline of what was broken before. The
 * first upgraded server changes the add-ons of the whole cluster, so a Plan inherits what it and
 * other Plans already know: earlier damage never becomes part of a baseline.
 */
import type { HealthState } from '../../api/memory.ts'
import { runsExactly } from '../../api/version.ts'
import { idOf, isAddOn, isWorse, shortfallOf } from '../guards/findings.ts'
import { type AddOns, isWatching, retryOf, upgradesOf } from '../guards/health.ts'
import { wouldInstall } from '../guards/release.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'

/** Longest list of objects in the persisted state. */
export const MAX_LISTED = 40

/** @param from what the first node runs, if this Plan upgrades it */
export function beginWatch(
  rollout: Rollout,
  addOns: AddOns,
  from: string | undefined,
  reconcile: Reconcile,
): HealthState {
  const target = targetOf(rollout)
  const now = stampNow(reconcile)
  const own = rollout.state.health
  const known = upgradesOf(rollout, reconcile).flatMap(({ state }) => state.health ?? [])
  const alike = [own, ...known].find((one) => one?.target === target)
  const origin = own?.target === target ? own.from : from
  const { baseline, late } = takeBaseline(rollout, addOns, origin, reconcile)
  const faults = addOns.is === 'read' ? addOns.faults : undefined
  const worse = faults?.filter((one) => isWorse(one, baseline ?? {}, reconcile)).map(idOf)
  const isLeft = (id: string): boolean => isAddOn(id) && worse?.includes(id) !== false
  const ongoing = isWatching(rollout, reconcile) ? own : undefined
  const degraded =
    ongoing?.state === 'Degraded' ? ongoing : known.find(({ problems }) => problems?.some(isLeft))
  const {
    state = 'Healthy',
    since = now,
    message,
    problems,
    degradedAt,
  } = degraded ?? ongoing ?? {}
  return {
    target,
    from: origin,
    activeAt: now,
    baseline,
    late,
    state,
    since,
    message,
    problems: degraded === ongoing ? problems : problems?.filter(isAddOn),
    degradedAt,
    excused: alike === undefined ? fixable(worse ?? problems, rollout, reconcile) : alike.excused,
    retrySeen: retryOf(rollout),
    refused: own?.refused,
  }
}

/**
 * The damage that the target may fix, and that therefore does not stop it. A version that a node
 * already runs can fix only what the previous target has broken on other nodes.
 */
function fixable(
  damage: readonly string[] | undefined,
  rollout: Rollout,
  { cluster }: Reconcile,
): string[] | undefined {
  const isRunning = (version: string): boolean =>
    cluster.nodes.some(({ kubeletVersion }) => runsExactly(kubeletVersion, version))
  if (!isRunning(targetOf(rollout))) return damage?.slice(0, MAX_LISTED)
  const previous = rollout.state.health
  if (previous === undefined || !isRunning(previous.target)) return undefined
  return damage?.filter((id) => previous.excused?.includes(id) !== true).slice(0, MAX_LISTED)
}

/** Has no baseline while there is none to inherit and the add-ons are not read. */
export function takeBaseline(
  rollout: Rollout,
  addOns: AddOns,
  from: string | undefined,
  reconcile: Reconcile,
): Pick<HealthState, 'baseline' | 'late'> {
  const target = targetOf(rollout)
  const upgrades = upgradesOf(rollout, reconcile)
  const known = upgrades.flatMap(({ state }) => (state.health?.baseline ? [state.health] : []))
  const ongoing = upgrades.flatMap((one) =>
    one.state.health?.baseline && isWatching(one, reconcile) ? [one.state.health] : [],
  )
  const shared = ongoing.find((one) => one.target === target)
  if (shared !== undefined || addOns.is !== 'read') {
    const { baseline, late } = shared ?? ongoing[0] ?? {}
    return { baseline, late }
  }
  const entries = addOns.faults.flatMap((fault) => {
    const id = idOf(fault)
    const isDamage =
      known.some(({ problems }) => problems?.includes(id)) ||
      ongoing.some(({ baseline = {} }) => isWorse(fault, baseline, reconcile))
    const missing = fault.available === 0 ? ('all' as const) : shortfallOf(fault, reconcile)
    return isDamage || missing === 0 ? [] : [[id, missing] as const]
  })
  const hasUpgradedServer = ({ version, selected }: Rollout): boolean =>
    version === rollout.version &&
    reconcile.servers.some(
      (one) => selected.has(one.name) && runsExactly(one.kubeletVersion, version),
    )
  const isLate =
    entries.length > 0 &&
    (ongoing.some(({ late }) => late) ||
      (ongoing.length === 0 &&
        !known.some((one) => one.target === target) &&
        (from !== undefined || wouldInstall(rollout)) &&
        upgrades.some(hasUpgradedServer)))
  return { baseline: Object.fromEntries(entries.slice(0, MAX_LISTED)), late: isLate || undefined }
}
