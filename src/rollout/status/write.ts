/**
 * Writes a Plan's status when it has changed, with an event for each condition whose meaning has
 * changed. Not called while the Plan's state has to be written first (`plan-state.ts`).
 */
import { isDeepStrictEqual } from 'node:util'
import { isSystemAgentPlan } from '../../api/plan/rancher.ts'
import { ADDED_STATUS_FIELDS, type PlanCondition, type PlanStatus } from '../../api/plan/status.ts'
import { isRoutine } from '../../api/reasons/reasons.ts'
import { overnightWarning } from '../../suc/window.ts'
import type { Action } from '../reconcile/decision.ts'
import { planEvent } from '../reconcile/events.ts'
import { slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { Admission } from '../stages/stage.ts'
import { planStatus } from './conditions.ts'
import type { Progress } from './progress.ts'

/** Slot changes are written once they affect one slot in this many, or after BATCH_MS. */
const SLOTS_PER_BATCH = 10

const BATCH_MS = 2_000

/** How long a screen may lack what it cannot read from the nodes. */
const NEWS_MS = 2_000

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
      is: 'writeStatus',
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
      : reconcile.timers.keepAndGetStart('slotsChanged', rollout.key).mono + BATCH_MS
  }
  if (old.applying.toSorted().join() !== status.applying.join()) return reconcile.now.mono
  if (!differs(old, status)) return undefined
  const hasNews = newsIn(old, rollout) !== newsIn(status, rollout)
  const delayMs = hasNews ? Math.min(NEWS_MS, settings.statusDelayMs) : settings.statusDelayMs
  return reconcile.timers.keepAndGetStart('statusChanged', rollout.key).mono + delayMs
}

/** What screens know only from the status. The phases of a healthy upgrade cost no write. */
function newsIn(status: PlanStatus, { operation }: Rollout): string {
  const { nodeStatuses = [], leadingHold, applying, health, workloadsNotReturned } = status
  const blockers = [{ ...leadingHold, name: '' }, ...nodeStatuses]
    .filter(({ reason }) => reason !== undefined && !isRoutine(reason))
    .map(({ name, reason, endedBy }) => [name, reason, endedBy])
  const verifying = nodeStatuses.filter(({ phase }) => phase === 'Verifying')
  return JSON.stringify([
    blockers,
    applying.length === 0 && leadingHold?.reason === 'ClusterSettling',
    // No version shows that a restarted node is back.
    !operation.changesSoftware && verifying.map(({ name }) => name),
    health?.state === 'Degraded' && health.message,
    workloadsNotReturned?.map(({ name }) => name),
  ])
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
  const eventsFor = (type: string, events: ConditionEvents): Action[] => {
    const condition = conditionIn(status, type)
    if (condition === undefined) return []
    return events(rollout, condition, conditionIn(rollout.plan.status, type))
  }
  return [
    ...windowEvents(rollout),
    ...eventsFor('Validated', validationEvents),
    ...eventsFor('LatestResolved', resolutionEvents),
    ...eventsFor('Complete', completionEvents),
  ]
}

type ConditionEvents = (
  rollout: Rollout,
  condition: PlanCondition,
  before: PlanCondition | undefined,
) => Action[]

const conditionIn = ({ conditions }: PlanStatus, type: string): PlanCondition | undefined =>
  conditions.find((condition) => condition.type === type)

const meansTheSame = (condition: PlanCondition, before: PlanCondition | undefined): boolean =>
  before?.status === condition.status && (before.reason ?? '') === (condition.reason ?? '')

const hasNewVersion = ({ plan, version }: Rollout): boolean => plan.status.latestVersion !== version

/** Warns once for each edit of the Plan. */
function windowEvents({ plan, ref }: Rollout): Action[] {
  if (plan.spec.window === undefined) return []
  const warning = overnightWarning(plan.spec.window)
  if (warning === undefined) return []
  if (plan.status.observedGeneration === plan.metadata.generation) return []
  return [planEvent(ref, 'Warning', 'OvernightWindow', warning)]
}

const validationEvents: ConditionEvents = ({ ref }, condition, before) => {
  if (meansTheSame(condition, before)) return []
  if (condition.status === 'True') return [planEvent(ref, 'Normal', 'Validated', 'Plan is valid')]
  const message = `Failed to validate plan: ${condition.message ?? ''}`
  return [planEvent(ref, 'Warning', 'ValidateFailed', message)]
}

const resolutionEvents: ConditionEvents = (rollout, condition, before) => {
  const events: Action[] = []
  if (condition.status === 'True' && hasNewVersion(rollout)) {
    const message = `Resolved latest version from Spec.${condition.reason}: ${rollout.version}`
    events.push(planEvent(rollout.ref, 'Normal', 'Resolved', message))
  }
  if (rollout.versionProblem?.failed === true && before?.message !== condition.message)
    events.push(planEvent(rollout.ref, 'Warning', 'ResolveFailed', condition.message ?? ''))
  return events
}

const completionEvents: ConditionEvents = (rollout, condition, before) => {
  const { ref, version, hash } = rollout
  const { reason, message = '' } = condition
  // If no node needs an upgrade, a Plan stays complete when its version changes.
  const isCompleteAgain = reason === 'Complete' && hasNewVersion(rollout)
  if (meansTheSame(condition, before) && !isCompleteAgain) return []
  const waiting = planEvent(ref, 'Normal', 'Waiting', `${reason}: ${message}`)
  switch (reason) {
    case 'NotReady':
    case 'JobFailed':
      return []
    case 'SyncJob':
      return [
        planEvent(ref, 'Normal', 'SyncJob', `Jobs synced for version ${version}. Hash: ${hash}`),
      ]
    case 'Complete':
      return [
        planEvent(ref, 'Normal', 'Complete', `Jobs complete for version ${version}. Hash: ${hash}`),
        ...noNodesEvents(rollout, message),
      ]
    case 'DisabledByRancher':
      return [...noNodesEvents(rollout, message), waiting]
    default:
      return [waiting]
  }
}

function noNodesEvents({ ref, plan, selected, leftOut }: Rollout, message: string): Action[] {
  if (selected.size + leftOut.length > 0) return []
  return [
    planEvent(ref, isSystemAgentPlan(plan) ? 'Normal' : 'Warning', 'NoMatchingNodes', message),
  ]
}
