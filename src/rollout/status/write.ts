/**
 * Writes a Plan's status when it has changed, with an event for each condition whose meaning has
 * changed. Not called while the persisted state has to be written first (`plan-state.ts`).
 */
import { isDeepStrictEqual } from 'node:util'
import { ADDED_STATUS_FIELDS, type PlanStatus } from '../../api/plan/plan.ts'
import { isSystemAgentPlan } from '../../api/plan/rancher.ts'
import { overnightWarning } from '../../suc/window.ts'
import type { Action } from '../reconcile/decision.ts'
import { planEvent } from '../reconcile/events.ts'
import { slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout } from '../reconcile/rollout.ts'
import type { Admission } from '../stages/stage.ts'
import { planStatus } from './conditions.ts'
import type { Progress } from './progress.ts'

/** Slot changes are written once they affect one slot in this many, or after BATCH_MS. */
const SLOTS_PER_BATCH = 10

const BATCH_MS = 2_000

export function writeStatus(progress: Progress, admission: Admission, reconcile: Reconcile): void {
  const { now } = reconcile
  const { rollout } = progress
  const claims = admission.claims.map(slotName)
  const status = planStatus(progress, reconcile)
  const { plan, ref } = rollout
  const left = ADDED_STATUS_FIELDS.filter(
    (field) => plan.status[field] !== undefined && status[field] === undefined,
  )
  const due = left.length > 0 ? now.mono : writeDue(rollout, status, claims, reconcile)
  if (due === undefined) return
  if (now.mono < due) return reconcile.wakeAt(due)
  const actions: Action[] = [
    {
      do: 'writeStatus',
      plan: ref,
      resourceVersion: rollout.resourceVersion,
      status: {
        ...status,
        ...Object.fromEntries(left.map((field) => [field, null])),
        ...healthPatch(plan.status, status),
      },
      confirm: admission.claims.map((node) => node.name),
    },
    ...eventsOf(rollout, status),
  ]
  reconcile.step(`plan ${rollout.key}`, actions)
}

/** A merge patch keeps the members that it does not name. */
function healthPatch(old: PlanStatus, { health }: PlanStatus): object {
  if (health === undefined) return {}
  const left = Object.keys(old.health ?? {}).filter((member) => !(member in health))
  return { health: { ...health, ...Object.fromEntries(left.map((member) => [member, null])) } }
}

/**
 * Monotonic time at which to write the status, or undefined when nothing has changed. What other
 * programs act on is written at once, the rest a little later. With many slots, slot changes are
 * batched briefly, so that one write and one confirming read cover several.
 */
function writeDue(
  rollout: Rollout,
  status: PlanStatus,
  claims: readonly string[],
  reconcile: Reconcile,
): number | undefined {
  const { settings, observed } = reconcile.cluster
  // Fields that an older CRD drops count as written; otherwise the writes would never end.
  const pruned = Object.entries(status).filter(([field]) => observed.prunedFields?.has(field))
  const old: PlanStatus = { ...rollout.plan.status, ...Object.fromEntries(pruned) }
  if (significantlyDiffers(old, status)) return reconcile.now.mono
  const released = old.applying.filter((hostname) => !status.applying.includes(hostname)).length
  if (released > 0 || claims.length > 0) {
    const enough = Math.max(1, Math.floor((rollout.plan.spec.concurrency ?? 0) / SLOTS_PER_BATCH))
    return Math.max(released, claims.length) >= enough
      ? reconcile.now.mono
      : reconcile.timers.since('slotsChanged', rollout.key).mono + BATCH_MS
  }
  if (old.applying.toSorted().join() !== status.applying.join()) return reconcile.now.mono
  return differs(old, status)
    ? reconcile.timers.since('statusChanged', rollout.key).mono + settings.statusDelayMs
    : undefined
}

/**
 * Compares what other programs act on, except the slots: of `applying`, only whether it is empty.
 * Messages, counts and nodes are for people, who must see at once that pods are failing.
 */
function significantlyDiffers(a: PlanStatus, b: PlanStatus): boolean {
  const key = (status: PlanStatus) =>
    JSON.stringify([
      status.latestVersion,
      status.latestHash,
      status.observedGeneration ?? -1,
      status.applying.length === 0 && status.queued === undefined,
      status.conditions.map((c) => `${c.type} ${c.status} ${c.reason ?? ''}`).sort(),
      status.upcoming?.map(({ version, reason }) => [version, reason]),
      (status.nodeStatuses ?? []).some(({ reason }) => reason === 'PodsFailing'),
      // `drover upgrade` waits for this after the last node.
      status.applying.length === 0 && status.health?.message,
      status.applying.length === 0 && status.workloadsNotReturned?.map(({ name }) => name),
    ])
  return key(a) !== key(b)
}

const COUNTS = ['selected', 'done', 'inFlight', 'failed', 'held'] as const

function differs(a: PlanStatus, b: PlanStatus): boolean {
  const key = (status: PlanStatus) =>
    JSON.stringify([
      status.conditions.map((c) => `${c.type} ${c.message ?? ''}`).sort(),
      COUNTS.map((count) => status.nodeCounts?.[count] ?? 0),
      (status.nodeStatuses ?? []).map((n) => [
        n.name,
        n.phase,
        n.reason ?? '',
        n.message ?? '',
        n.endedBy ?? '',
      ]),
      leadingKey(status.leadingHold),
      status.queued,
      status.workloads,
      status.workloadsNotReturned?.map(({ message }) => message),
      status.upcoming?.map(({ message }) => message),
    ])
  // An older CRD drops `failsAt`, so its absence alone is no reason to write.
  const moved = a.nodeStatuses?.some(
    ({ failsAt }, index) => failsAt !== undefined && failsAt !== b.nodeStatuses?.[index]?.failsAt,
  )
  // The same goes for the components, whose changes also show in the message.
  const { components: _components, ...summary } = b.health ?? {}
  const health = a.health?.components === undefined && b.health !== undefined ? summary : b.health
  return (
    moved === true ||
    key(a) !== key(b) ||
    !isDeepStrictEqual([a.health, a.qualified], [health, b.qualified])
  )
}

/** Without the times. */
const leadingKey = (leading: PlanStatus['leadingHold']) => [
  leading?.reason ?? '',
  leading?.node ?? '',
  leading?.message ?? '',
  leading?.endedBy ?? '',
]

/** SUC's events, with our own messages. */
function eventsOf(rollout: Rollout, status: PlanStatus): Action[] {
  const events: Action[] = []
  const add = (type: 'Normal' | 'Warning', reason: string, message: string) =>
    events.push(planEvent(rollout.ref, type, reason, message))
  const { generation } = rollout.plan.metadata
  const overnight =
    rollout.plan.spec.window === undefined ? undefined : overnightWarning(rollout.plan.spec.window)
  if (overnight !== undefined && rollout.plan.status.observedGeneration !== generation)
    add('Warning', 'OvernightWindow', overnight)
  for (const type of ['Validated', 'LatestResolved', 'Complete']) {
    const condition = status.conditions.find((candidate) => candidate.type === type)
    if (condition === undefined) continue
    const before = rollout.plan.status.conditions.find((other) => other.type === condition.type)
    const changed =
      before?.status !== condition.status || (before.reason ?? '') !== (condition.reason ?? '')
    const message = condition.message ?? ''
    if (condition.type === 'Validated' && changed) {
      if (condition.status === 'True') add('Normal', 'Validated', 'Plan is valid')
      else add('Warning', 'ValidateFailed', `Failed to validate plan: ${message}`)
    }
    if (condition.type === 'LatestResolved') {
      if (condition.status === 'True' && rollout.plan.status.latestVersion !== rollout.version)
        add(
          'Normal',
          'Resolved',
          `Resolved latest version from Spec.${condition.reason}: ${rollout.version}`,
        )
      if (rollout.versionProblem?.failed === true && before?.message !== condition.message)
        add('Warning', 'ResolveFailed', message)
    }
    // If no node needs an upgrade, a Plan stays complete when its version changes.
    const done =
      condition.reason === 'Complete' && rollout.plan.status.latestVersion !== rollout.version
    if (condition.type === 'Complete' && (changed || done)) {
      if (condition.reason === 'Complete')
        add(
          'Normal',
          'Complete',
          `Jobs complete for version ${rollout.version}. Hash: ${rollout.hash}`,
        )
      const isOver = condition.reason === 'Complete' || condition.reason === 'DisabledByRancher'
      if (isOver && rollout.selected.size + rollout.leftOut.length === 0)
        add(isSystemAgentPlan(rollout.plan) ? 'Normal' : 'Warning', 'NoMatchingNodes', message)
      if (condition.reason === 'SyncJob')
        add(
          'Normal',
          'SyncJob',
          `Jobs synced for version ${rollout.version}. Hash: ${rollout.hash}`,
        )
      else if (!['Complete', 'NotReady', 'JobFailed'].includes(condition.reason ?? ''))
        add('Normal', 'Waiting', `${condition.reason}: ${message}`)
    }
  }
  return events
}
