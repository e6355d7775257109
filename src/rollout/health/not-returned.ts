/**
 * The workloads of any namespace that lack more pods than before the rollout. Tenants control
 * them, so they are no components and revoke no version.
 */
import type { MissingWorkload } from '../../api/plan/status.ts'
import type { HealthRecord } from '../../api/state/plan-state.ts'
import { firstIf } from '../../base/order.ts'
import type { AddOnFault, AddOnReport } from '../reconcile/add-ons.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { increaseOf, missingPods } from './add-on-faults.ts'
import { idOf, shortDigest } from './ids.ts'
import { isBeingUpgraded } from './node-faults.ts'
import type { ReadAddOns } from './read-add-ons.ts'
import { addOnWatchersOf, kubernetesPlansOf, wasRecentlyActive } from './watch.ts'

/** About 7 KB. */
const MAX_RECORDED = 500

/** Each has a timer. */
const MAX_TRACKED = 100

/** While nodes are in progress, pods that are missing for less time are only moving. */
const MOVING_MS = 120_000

const isInKubeSystem = ({ namespace }: AddOnFault): boolean => namespace === undefined

/** `surge` is how many of the missing pods a rolling update has added. They do not count. */
export type WorkloadFault = AddOnFault & { readonly surge?: number }

const lackOf = (fault: WorkloadFault, reconcile: Reconcile): number | 'all' =>
  missingPods({ ...fault, missing: fault.missing - (fault.surge ?? 0) }, reconcile)

const lackingPods = ({ faults }: AddOnReport, reconcile: Reconcile): readonly AddOnFault[] =>
  faults.filter((fault) => fault.kind !== 'Job' && lackOf(fault, reconcile) !== 0)

function alreadyNamed(reconcile: Reconcile): ReadonlySet<string> {
  const named = kubernetesPlansOf(reconcile).flatMap(
    ({ plan }) => plan.status.workloadsNotReturned ?? [],
  )
  return new Set(named.map(({ name }) => name))
}

/** What an earlier rollout has lost is not recorded, so that a rollback still names it. */
export function recordWorkloadsBefore(
  report: AddOnReport,
  reconcile: Reconcile,
): HealthRecord['workloadsBefore'] {
  const named = alreadyNamed(reconcile)
  const broken = lackingPods(report, reconcile).filter((fault) => !named.has(idOf(fault)))
  const isRefused = report.unread?.some(({ kind, cause }) => kind !== 'Job' && cause === 'Refused')
  const onlyKubeSystem = isRefused === true || broken.length > MAX_RECORDED
  const entries = (onlyKubeSystem ? broken.filter(isInKubeSystem) : broken)
    .slice(0, MAX_RECORDED)
    .map((fault) => [shortDigest(idOf(fault)), lackOf(fault, reconcile)] as const)
  return { missing: Object.fromEntries(entries), onlyKubeSystem: onlyKubeSystem || undefined }
}

function worseThanBefore(
  report: AddOnReport,
  { workloadsBefore, beganAt = 0 }: HealthRecord,
  reconcile: Reconcile,
): readonly AddOnFault[] {
  if (workloadsBefore === undefined) return []
  const { missing, onlyKubeSystem = false } = workloadsBefore
  return lackingPods(report, reconcile)
    .filter(({ createdAt = 0 }) => createdAt <= beganAt)
    .filter((fault) => !onlyKubeSystem || isInKubeSystem(fault))
    .filter((fault) => increaseOf(lackOf(fault, reconcile), missing[shortDigest(idOf(fault))]) > 0)
}

/** Those that had all their pods before the rollout, and lack some now. */
export const newlyShortWorkloads = (
  report: AddOnReport,
  record: HealthRecord,
  reconcile: Reconcile,
): readonly AddOnFault[] =>
  worseThanBefore(report, record, reconcile).filter(
    (fault) => record.workloadsBefore?.missing[shortDigest(idOf(fault))] === undefined,
  )

/** Those without any pod come first. */
export function findNotReturned(
  report: ReadAddOns,
  record: HealthRecord,
  reconcile: Reconcile,
): readonly MissingWorkload[] {
  const { timers, recorded } = reconcile
  const named = alreadyNamed(reconcile)
  const isReadAfterNodes =
    !recorded.some(isBeingUpgraded) &&
    report.at >= timers.keepAndGetStart('watching', 'idle-nodes').mono
  // A soak watches for days, and applications have outages of their own.
  const isRolloutRecent = addOnWatchersOf(reconcile).some(({ watch }) =>
    wasRecentlyActive(watch, reconcile),
  )
  function isOverdue(id: string): boolean {
    const missingMs = report.at - timers.keepAndGetStart('faultStep', `${id} away`).mono
    return isReadAfterNodes || missingMs >= MOVING_MS
  }
  return worseThanBefore(report, record, reconcile)
    .toSorted(firstIf(({ available }) => available === 0))
    .slice(0, MAX_TRACKED)
    .map((fault) => ({ name: idOf(fault), message: fault.message }))
    .filter(({ name }) => named.has(name) || (isRolloutRecent && isOverdue(name)))
}
