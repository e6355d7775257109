/**
 * Judges the cluster's health during and after a Plan's rollout, for the persisted state and
 * `status.health`.
 */
import { isDeepStrictEqual } from 'node:util'
import { asStored, type HealthState, type PlanState } from '../../api/memory.ts'
import type { ClusterHealth } from '../../api/plan.ts'
import { runsExactly } from '../../api/version.ts'
import { formatTime } from '../../base/clock.ts'
import { idOf, isAddOn, isIgnored } from '../guards/findings.ts'
import {
  type AddOns,
  followsOthers,
  isUnreadable,
  isWatching,
  type Look,
  lookAt,
  POLL_MS,
  readAddOns,
  retryOf,
  watchEnd,
} from '../guards/health.ts'
import { planEvent } from '../reconcile/events.ts'
import { workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../reconcile/rollout.ts'
import { hasCome, stampNow, steadied } from '../reconcile/stamps.ts'
import { beginWatch, MAX_LISTED, takeBaseline } from './baseline.ts'
import type { Progress } from './progress.ts'
import { advanceSoak, isFinished, soakEnd, withRevocations } from './soak.ts'

/** Longest time that the first claim waits for the baseline without a blocker that says so. */
const BASELINE_WAIT_MS = 5_000

/** How often `activeAt` is renewed while nodes are in progress. */
const ACTIVE_MS = 600_000

/** How long the cluster must be well to count as recovered: longer each time, in case it flaps. */
const RECOVERY_MS = [1, 4, 16, 64, 256].map((minutes) => minutes * 60_000)

/** After this long in good health, earlier relapses are forgotten. */
const RELAPSE_MS = 24 * 3_600_000

const refusalText = (why: string): string =>
  `charts and workloads are not checked: ${why.slice(0, 300)}; reapply Drover's manifests, or ` +
  'allow the controller to list Jobs, Deployments, DaemonSets and StatefulSets in kube-system'

const UNREADABLE =
  'charts and workloads are not checked, because requests to list them in kube-system keep failing'

export interface Assessment {
  /** The parts of the persisted state that change. */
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
  const isActive =
    counts.inFlight > 0 &&
    (soaks || rollout.kubernetesUpgrade) &&
    (state.health?.target !== targetOf(rollout) || isMoving(progress, reconcile))
  const current = isWatching(rollout, reconcile) ? state.health : undefined
  const isDue = isActive || (soaks && isFinished(progress)) || followsOthers(rollout, reconcile)
  if (isDue && current?.target !== targetOf(rollout)) return begin(progress, reconcile)
  if (current === undefined) return { changed: {} }
  hasCome(watchEnd(current), reconcile)
  const look = lookAt(rollout, current, reconcile)
  const activeAt = steadied(current.activeAt, reconcile)
  const now = stampNow(reconcile)
  const health = {
    ...judge(rollout, current, look, reconcile),
    ...(current.baseline ? {} : takeBaseline(rollout, look.addOns, current.from, reconcile)),
    activeAt: isActive && now - activeAt >= ACTIVE_MS ? now : activeAt,
  }
  if (look.addOns.is === 'refused' && !current.refused)
    warn(rollout, refusalText(look.addOns.why), reconcile)
  const soaked = advanceSoak(progress, health, look, reconcile)
  const qualified = withRevocations(soaked.qualified ?? state.qualified, rollout, health, reconcile)
  const parts = Object.entries({ health, ...soaked, qualified })
  return {
    changed: Object.fromEntries(parts.filter(([name, part]) => !isSame(part, state[name]))),
  }
}

function warn({ key, ref }: Rollout, message: string, reconcile: Reconcile): void {
  if (reconcile.timers.isNew('warned', `health ${key}`))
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

/** Ignores the order of keys, and undefined members. */
const isSame = (a: unknown, b: unknown): boolean => isDeepStrictEqual(asStored(a), asStored(b))

function begin({ rollout, counts, applying }: Progress, reconcile: Reconcile): Assessment {
  const { timers } = reconcile
  const addOns = readAddOns(rollout, POLL_MS.rollout, reconcile)
  if (addOns.is === 'awaited' && !timers.elapsed('baseline', rollout.key, BASELINE_WAIT_MS))
    return { changed: {}, waits: counts.inFlight > 0 }
  // Without a soak there is nothing else to watch, so the watch begins with the first result.
  const isBlind = addOns.is === 'awaited' || addOns.is === 'failed'
  if (isBlind && rollout.rules.release.soakMs === undefined && !followsOthers(rollout, reconcile)) {
    if (isUnreadable(rollout, reconcile)) warn(rollout, UNREADABLE, reconcile)
    return { changed: {} }
  }
  return {
    changed: {
      health: beginWatch(rollout, addOns, fromOf(rollout, applying, reconcile), reconcile),
    },
  }
}

/** What a node in progress ran before. */
function fromOf(
  { key, version, kubernetesUpgrade }: Rollout,
  applying: readonly string[],
  reconcile: Reconcile,
): string | undefined {
  if (!kubernetesUpgrade) return undefined
  return applying
    .flatMap((hostname) => reconcile.nodeAt(hostname) ?? [])
    .map((node) => workOn(node, key)?.from ?? node.kubeletVersion)
    .find((one) => !runsExactly(one, version))
}

function judge(
  rollout: Rollout,
  before: HealthState,
  look: Look,
  reconcile: Reconcile,
): HealthState {
  const { addOns, findings } = look
  const now = stampNow(reconcile)
  const known = before.problems ?? []
  const counted = findings.filter(
    ({ id, standing }) => standing === 'Lasting' || known.includes(id),
  )
  const ids = counted.slice(0, MAX_LISTED).map(({ id }) => id)
  const isRead = addOns.is === 'read'
  const retrySeen = retryOf(rollout)
  const excused = retrySeen === before.retrySeen ? before.excused : known
  const left = excused?.filter(
    (id) => !isRead || known.includes(id) || findings.some((one) => one.id === id),
  )
  const common = {
    ...before,
    retrySeen,
    excused: left?.length === 0 ? undefined : left,
    refused: addOns.is === 'refused' || (isRead ? undefined : before.refused),
  }
  const episodes = before.episodes ?? 0
  // What cannot be seen has not recovered.
  if (!isRead && known.some(isAddOn)) return common
  if (counted.length > 0) {
    // A release that breaks something else in a degraded cluster is news too.
    const isNews =
      before.state !== 'Degraded' || (episodes === 0 && ids.some((id) => !known.includes(id)))
    const degraded = { ...common, problems: ids, message: summaryOf(counted) }
    if (!isNews) return degraded
    const since = before.state === 'Degraded' ? before.since : now
    const earlier = now - before.since < RELAPSE_MS ? episodes : 0
    return { ...degraded, state: 'Degraded', since, degradedAt: now, episodes: earlier + 1 }
  }
  const recoveryMs = RECOVERY_MS[Math.min(Math.max(episodes, 1), RECOVERY_MS.length) - 1] ?? 0
  if (
    before.state === 'Degraded' &&
    !reconcile.timers.elapsed('recovering', rollout.key, recoveryMs)
  )
    return common
  const message = doubtOf(rollout, before, addOns, reconcile)
  if (message === undefined && !isRead && before.state !== 'Degraded') return common
  const state = message === undefined ? 'Healthy' : 'Unknown'
  const since = state === before.state ? before.since : now
  return { ...common, state, since, message, problems: undefined }
}

/** Why the cluster may be degraded without a finding. */
function doubtOf(
  rollout: Rollout,
  { baseline = {}, late }: HealthState,
  addOns: AddOns,
  reconcile: Reconcile,
): string | undefined {
  if (addOns.is === 'refused') return refusalText(addOns.why)
  if (addOns.is !== 'read') return isUnreadable(rollout, reconcile) ? UNREADABLE : undefined
  const doubtful = addOns.faults.filter(
    (fault) => late && idOf(fault) in baseline && !isIgnored(idOf(fault), rollout),
  )
  return doubtful.length === 0
    ? undefined
    : `${summaryOf(doubtful)}; the state before the upgrade was not recorded, so it is unknown ` +
        'whether the upgrade caused this'
}

function summaryOf(all: readonly { readonly message: string }[]): string {
  const shown = all.slice(0, 3).map(({ message }) => message.slice(0, 300))
  return `${shown.join('; ')}${all.length > shown.length ? `; and ${all.length - shown.length} more` : ''}`
}

const withoutEnd = ({ qualifiesAt: _end, ...rest }: ClusterHealth): ClusterHealth => rest

/** `status.health`, from the persisted state. */
export function healthStatus(rollout: Rollout, reconcile: Reconcile): ClusterHealth | undefined {
  const { health } = rollout.state
  const old = rollout.plan.status.health
  // An invalid policy stops the soak's clock.
  if (old && rollout.rules.problem?.endedBy === 'person') return withoutEnd(old)
  if (isUndecided(rollout)) return old
  if (health === undefined || !isWatching(rollout, reconcile)) return undefined
  const { state, since, message } = health
  const end = soakEnd(rollout)
  return {
    state,
    since: formatTime(since),
    ...(message === undefined ? {} : { message }),
    ...(end === undefined ? {} : { qualifiesAt: formatTime(end) }),
  }
}
