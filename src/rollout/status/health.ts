/** Keeps a Plan's watch over the cluster's health, for the Plan's state and `status.health`. */
import type { ClusterHealth, ComponentHealth, PlanStatus } from '../../api/plan/status.ts'
import type { HealthState, PlanState } from '../../api/state/plan-state.ts'
import { formatTime } from '../../base/clock.ts'
import { ascending } from '../../base/order.ts'
import { clusterHealth, healthFor } from '../guards/health.ts'
import { beginWatch, readAddOnsToBegin } from '../health/begin-watch.ts'
import { componentsSummary } from '../health/cluster-health.ts'
import { isAddOn, isIgnored, NEW_CHARTS } from '../health/ids.ts'
import { isPending } from '../health/read-add-ons.ts'
import { isSameWhenStored } from '../health/record.ts'
import type { Component } from '../health/states.ts'
import { advanceWatch, UNREADABLE_TEXT, unreadableVerdict } from '../health/verdict.ts'
import { dependsOnHealth, kubernetesPlansOf, watchEnd, watchOf } from '../health/watch.ts'
import { canChannelMove } from '../plans/request.ts'
import { planEvent } from '../reconcile/events.ts'
import { isLabeledServer, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout, targetOf } from '../reconcile/rollout.ts'
import { correctedStamp, isReached, stampNow } from '../reconcile/stamps.ts'
import { isUpgradedByRequest } from '../reconcile/steps.ts'
import type { Progress } from './progress.ts'
import { advanceSoak, isFinished, soakEnd } from './soak.ts'

/** Longest time that the first claim waits for the baseline without a blocker that says so. */
const BASELINE_WAIT_MS = 5_000

/** How often `activeAt` is renewed while nodes are in progress. */
const ACTIVE_MS = 600_000

const MAX_SHOWN = 10

export interface Assessment {
  /** The parts of the Plan's state that change. */
  readonly changed: Pick<PlanState, 'health' | 'soak' | 'qualified'>
  /** The first claim has to wait for the baseline. */
  readonly waits?: boolean
}

export function assessHealth(progress: Progress, reconcile: Reconcile): Assessment {
  const { rollout, counts } = progress
  const { state, rules } = rollout
  if (isUndecided(rollout)) return { changed: {} }
  const soaks = rules.release.soakMs !== undefined
  if (!soaks && state.soak !== undefined) return { changed: { soak: undefined } }
  if (state.health !== undefined && hasChannelMovedDuringSteps(rollout, state.health, reconcile))
    return { changed: { health: { ...state.health, target: targetOf(rollout) } } }
  const isActive =
    counts.inFlight > 0 &&
    (soaks || rollout.kubernetesUpgrade) &&
    (state.health?.target !== targetOf(rollout) || isMoving(progress, reconcile))
  const before = watchOf(rollout, reconcile)
  const isDue = isActive || (soaks && isFinished(progress)) || followsOthers(rollout, reconcile)
  if (isDue && before?.target !== targetOf(rollout)) return begin(progress, reconcile)
  if (before === undefined) return { changed: {} }
  isReached(watchEnd(before), reconcile)
  const health = healthFor(rollout, reconcile)
  const activeAt = correctedStamp(before.activeAt, reconcile)
  const now = stampNow(reconcile)
  const watch = {
    ...advanceWatch(before, health, retryOf(rollout), now),
    activeAt: isActive && now - activeAt >= ACTIVE_MS ? now : activeAt,
  }
  const refusal = unreadableVerdict(health.addOns)
  if (refusal !== undefined && !before.refused) warn(rollout, refusal.message, reconcile)
  const parts = Object.entries({
    health: watch,
    ...advanceSoak(progress, watch, health, reconcile),
  })
  return {
    changed: Object.fromEntries(
      parts.filter(([name, part]) => !isSameWhenStored(part, state[name])),
    ),
  }
}

/** A new watch would excuse what the steps have broken, although they only end elsewhere now. */
function hasChannelMovedDuringSteps(
  rollout: Rollout,
  { target }: HealthState,
  reconcile: Reconcile,
): boolean {
  const { plan, releases } = rollout
  if (releases.length === 0 || target === targetOf(rollout)) return false
  const servers = reconcile.servers.filter(isLabeledServer)
  return (
    canChannelMove(plan, target, reconcile) &&
    servers.some((server) => isUpgradedByRequest(rollout, server))
  )
}

function warn({ key, ref }: Rollout, message: string, reconcile: Reconcile): void {
  if (reconcile.timers.keepAndCheckNew('warned', `health ${key}`))
    reconcile.step(`health ${key}`, [planEvent(ref, 'Warning', 'HealthNotChecked', message)])
}

/** A node can wait in its slot for days, for a drain, a hook or a retry. That changes no add-on. */
const isMoving = ({ rollout: { key, plan }, applying }: Progress, reconcile: Reconcile): boolean =>
  applying.some((hostname) => {
    const node = reconcile.nodeAt(hostname)
    const isNewClaim = !plan.status.applying.includes(hostname)
    return isNewClaim || (node !== undefined && workOn(node, key)?.startedAt !== undefined)
  })

/** Nothing changes while the Plan's version or rules are unknown, as when a controller starts. */
const isUndecided = ({ hash, stateError, rules }: Rollout): boolean =>
  hash === '' || stateError !== undefined || rules.problem !== undefined

/** A Plan that stops has to know what the Plans before it have done to the cluster. */
const followsOthers = (rollout: Rollout, reconcile: Reconcile): boolean =>
  rollout.rules.health.onDegraded === 'Stop' &&
  rollout.state.health?.target !== targetOf(rollout) &&
  kubernetesPlansOf(reconcile).some(({ state }) => state.health?.target === targetOf(rollout)) &&
  dependsOnHealth(rollout)

function begin({ rollout, counts }: Progress, reconcile: Reconcile): Assessment {
  const health = clusterHealth(reconcile)
  const addOns = readAddOnsToBegin(rollout, health.record, reconcile)
  if (
    addOns.is === 'Awaited' &&
    !reconcile.timers.keepAndCheckElapsed('baseline', rollout.key, BASELINE_WAIT_MS)
  )
    return { changed: {}, waits: counts.inFlight > 0 }
  // A Plan that only reports begins with the first result.
  const onlyReports = rollout.rules.release.soakMs === undefined && !dependsOnHealth(rollout)
  if (onlyReports && (isPending(addOns) || addOns.is === 'Unreadable')) {
    if (addOns.is === 'Unreadable') warn(rollout, UNREADABLE_TEXT, reconcile)
    return { changed: {} }
  }
  return { changed: { health: beginWatch(rollout, health, addOns, reconcile) } }
}

const withoutEnd = ({ qualifiesAt: _end, ...rest }: ClusterHealth): ClusterHealth => rest

export function healthStatus(rollout: Rollout, reconcile: Reconcile): ClusterHealth | undefined {
  const old = rollout.plan.status.health
  // An invalid policy stops the soak's clock.
  if (old && rollout.rules.problem?.endedBy === 'person') return withoutEnd(old)
  if (isUndecided(rollout)) return old
  const watch = watchOf(rollout, reconcile)
  if (watch === undefined) return undefined
  const all = shownComponents(rollout, reconcile)
  const settling = watch.state === 'Healthy' ? all.filter(({ state }) => state === 'Settling') : []
  const message =
    settling.length > 0 ? `not settled yet: ${componentsSummary(settling)}` : watch.message
  const end = soakEnd(rollout)
  return {
    state: watch.state,
    since: formatTime(watch.since),
    ...(message === undefined ? {} : { message }),
    ...(end === undefined ? {} : { qualifiesAt: formatTime(end) }),
    ...(all.length === 0 ? {} : { components: all.slice(0, MAX_SHOWN) }),
  }
}

const MAX_NOT_RETURNED = 20

export function workloadStatus(
  rollout: Rollout,
  reconcile: Reconcile,
): Pick<PlanStatus, 'workloads' | 'workloadsNotReturned'> {
  const { plan, rules } = rollout
  const mode = isUndecided(rollout) ? plan.status.workloads : rules.workloads
  const notReturned = shownNotReturned(rollout, reconcile) ?? []
  return {
    ...(mode === 'Protect' ? { workloads: mode } : {}),
    ...(notReturned.length === 0 ? {} : { workloadsNotReturned: notReturned }),
  }
}

/** What the status says stays while the workloads cannot be read. */
function shownNotReturned(
  rollout: Rollout,
  reconcile: Reconcile,
): PlanStatus['workloadsNotReturned'] {
  const old = rollout.plan.status.workloadsNotReturned
  if (isUndecided(rollout)) return old
  if (!rollout.kubernetesUpgrade || watchOf(rollout, reconcile) === undefined) return undefined
  return (clusterHealth(reconcile).notReturned ?? old)
    ?.filter(({ name }) => !isIgnored(name, rollout.rules.health.ignore))
    .slice(0, MAX_NOT_RETURNED)
}

/** The worst first. While a read is awaited, what the status says of the add-ons stays. */
function shownComponents(rollout: Rollout, reconcile: Reconcile): readonly ComponentHealth[] {
  const { components, addOns } = healthFor(rollout, reconcile)
  const isKept = (id: string): boolean => isPending(addOns) && isAddOn(id) && id !== NEW_CHARTS
  const all = [
    ...(rollout.plan.status.health?.components ?? []).filter(({ name }) => isKept(name)),
    ...components
      .filter((component) => !isKept(component.id) && !isRoutine(component))
      .map(statusOf),
  ].toSorted(ascending(({ name }) => name.toLowerCase()))
  return ['Down', 'Settling', 'AlreadyDown'].flatMap((wanted) =>
    all.filter(({ state }) => state === wanted),
  )
}

/** The status of the node in progress already says that it is restarting. */
const isRoutine = (component: Component): boolean =>
  component.is === 'Settling' &&
  component.reason === 'NodeInProgress' &&
  (!isAddOn(component.id) || component.id === NEW_CHARTS)

const statusOf = (component: Component): ComponentHealth => ({
  name: component.id,
  state: component.is,
  ...('reason' in component ? { reason: component.reason } : {}),
  message: component.message,
  ...('deadline' in component ? { deadline: formatTime(component.deadline) } : {}),
})
