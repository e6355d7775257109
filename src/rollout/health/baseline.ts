/** Records which charts and workloads are down before a rollout. Known damage is never among them. */
import { runsExactly } from '../../api/releases/version.ts'
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { AddOnFault, AddOnReport } from '../reconcile/add-ons.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf, wouldInstall } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { counts, isInScope, missingPods, trackProviders } from './add-on-faults.ts'
import { doServersDiffer } from './charts.ts'
import { idOf, isAddOn } from './ids.ts'
import { recordWorkloadsBefore } from './not-returned.ts'
import { MAX_LISTED } from './record.ts'
import { addedNamespaces, kubernetesPlansOf } from './watch.ts'

/** If the record has a baseline, the watch was never interrupted, and only its scope grows. */
export function withBaseline(
  record: HealthRecord,
  read: AddOnReport,
  reconcile: Reconcile,
): HealthRecord {
  const report = withCrashLoops(read)
  const { baseline, problems } = record
  const isFirst = baseline === undefined
  const isNewInScope = (fault: AddOnFault): boolean => isFirst || !counts(fault, record, reconcile)
  const found = entriesFor(report.faults.filter(isNewInScope), record, reconcile)
  const faulty = new Set(report.faults.map(idOf))
  const next: HealthRecord = {
    ...record,
    phase: 'Active',
    beganAt: stampNow(reconcile),
    baseline: extended(baseline, found),
    partialBaseline: isFirst ? isPartlyRefused(report) || undefined : record.partialBaseline,
    workloadsBefore: recordWorkloadsBefore(report, reconcile),
    late: isFirst ? (found.length > 0 && isLate(reconcile)) || undefined : record.late,
    problems: problems?.filter((id) => !isFirst || !isAddOn(id) || faulty.has(id)),
  }
  return { ...next, providers: trackProviders(report, next, reconcile) }
}

/** A pod that keeps crashing is broken, also between two crashes. */
function withCrashLoops(report: AddOnReport): AddOnReport {
  const { faults, crashLoops = [] } = report
  if (crashLoops === 'NotRead') return report
  const crashing = new Set(crashLoops.map(idOf))
  const others = faults.filter((fault) => !crashing.has(idOf(fault)))
  return { ...report, faults: [...others, ...crashLoops] }
}

/** Adds the other namespaces to a partial baseline, once an update of Drover or its roles shows them. */
export function withCompletedBaseline(
  record: HealthRecord,
  report: AddOnReport,
  reconcile: Reconcile,
): HealthRecord {
  if (!record.partialBaseline || record.baseline === undefined || isPartlyRefused(report))
    return record
  const unseen = report.faults.filter(({ namespace }) => namespace !== undefined)
  const baseline = extended(record.baseline, entriesFor(unseen, record, reconcile))
  return { ...record, baseline, partialBaseline: false }
}

const isPartlyRefused = ({ unread = [] }: AddOnReport): boolean =>
  unread.some(({ kind, cause }) => kind !== 'Job' && cause === 'Refused')

type Baseline = HealthRecord['baseline']
type Entry = readonly [id: string, missing: number | 'all']

const extended = (baseline: Baseline, entries: readonly Entry[]): Baseline =>
  Object.fromEntries([...Object.entries(baseline ?? {}), ...entries].slice(0, MAX_LISTED))

function entriesFor(
  faults: readonly AddOnFault[],
  { problems = [] }: HealthRecord,
  reconcile: Reconcile,
): readonly Entry[] {
  return faults
    .filter((fault) => isInScope(fault, addedNamespaces(reconcile)))
    .filter((fault) => !problems.includes(idOf(fault)))
    .filter((fault) => !fault.isUnconfirmed)
    .filter((fault) => fault.kind !== 'Job' || !doServersDiffer(reconcile))
    .map((fault): Entry => [idOf(fault), missingPods(fault, reconcile)])
    .filter(([, missing]) => missing !== 0)
}

/** Returns true when a server has been upgraded to a version for which no Plan had a baseline. */
function isLate(reconcile: Reconcile): boolean {
  const plans = kubernetesPlansOf(reconcile)
  const hasUpgradedServer = ({ version, selected }: Rollout): boolean =>
    reconcile.servers.some(
      ({ name, kubeletVersion }) => selected.has(name) && runsExactly(kubeletVersion, version),
    )
  return plans.filter(hasUpgradedServer).some((servers) => {
    const target = targetOf(servers)
    const watches = plans.flatMap(({ state: { health } }) =>
      health?.target === target ? health : [],
    )
    if (watches.some(({ baseline }) => baseline !== undefined)) return false
    return (
      watches.some(({ from }) => from !== undefined) ||
      plans.some((other) => targetOf(other) === target && isUpgrading(other, reconcile))
    )
  })
}

const isUpgrading = (rollout: Rollout, reconcile: Reconcile): boolean =>
  wouldInstall(rollout) || reconcile.slots(rollout.key).size > 0
