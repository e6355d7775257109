/** Evaluates the health of the cluster. The result is the same for all Plans. */
import type { MissingWorkload } from '../../api/plan/status.ts'
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { addOnFaults, trackProviders } from './add-on-faults.ts'
import { withBaseline, withCompletedBaseline } from './baseline.ts'
import { awaitCharts, chartReadNeeds, chartWaitOf } from './charts.ts'
import { type ComponentFault, evidenceOf, keepEvidence, recentFailures } from './evidence.ts'
import { isAddOn, isGate, isIgnored, nodeNameOf } from './ids.ts'
import { lostAgentFaults } from './lost-agents.ts'
import { isBeingUpgraded, nodeFaults } from './node-faults.ts'
import { findNotReturned } from './not-returned.ts'
import { ADD_ON_POLL_MS, type AddOns, includes, readAddOns } from './read-add-ons.ts'
import { listed, revised, storedRecord } from './record.ts'
import { type Component, type Evidence, nextComponentState, type StoredState } from './states.ts'
import { hasQualified, soakOf } from './stored-soak.ts'
import {
  addOnWatchersOf,
  isProtectedRolloutPending,
  wasRecentlyActive,
  type Watcher,
  watchersOf,
} from './watch.ts'

export interface HealthResult {
  /** Those that are not Up. */
  readonly components: readonly Component[]
  readonly addOns: AddOns
  /** Undefined unless the workloads were read. */
  readonly notReturned?: readonly MissingWorkload[] | undefined
  /** To be stored. */
  readonly record: HealthRecord
}

export type GateFaults = (watcher: Watcher, pollMs: number) => readonly ComponentFault[]

/** How long a component must work to leave Down: longer after each relapse of the cluster. */
const RECOVERY_MS = [1, 4, 16, 64, 256].map((minutes) => minutes * 60_000)

/** The same for AlreadyDown. */
const STEADY_MS = 120_000

export function evaluateHealth(reconcile: Reconcile, gateFaults: GateFaults): HealthResult {
  const stored = storedRecord(reconcile)
  const watchers = watchersOf(reconcile)
  if (watchers.length === 0) return { components: [], addOns: { is: 'NotNeeded' }, record: stored }
  const { addOns, record, faults: ofAddOns, awaited } = observeAddOns(stored, reconcile)
  const all = [
    ...ofAddOns,
    ...lostAgentFaults(record, reconcile),
    ...nodeFaults(record, reconcile),
    ...watchers.flatMap((watcher) => gateFaults(watcher, pollMsOf([watcher], reconcile))),
  ]
  const faults = new Map(all.map((fault) => [fault.id, fault]))
  const states = storedStates(record)
  const ids = new Set([...states.keys(), ...faults.keys(), ...recentFailures(reconcile).keys()])
  const components = [...ids]
    .filter(
      (id) => states.has(id) || watchers.some(({ rollout }) => concerns(id, rollout, reconcile)),
    )
    .map((id): Component => {
      const [before = 'Up', fault] = [states.get(id), faults.get(id)]
      const evidence = observe(id, before, fault, addOns, reconcile)
      return {
        id,
        extent: fault?.extent,
        message: describe(id, fault, evidence),
        ...nextComponentState(before, evidence),
      }
    })
    .filter(({ is }) => is !== 'Up')
    .concat(awaited ?? [])
  if (components.some(isAboutToChange)) reconcile.timers.keepRunning('unsettled', 'cluster')
  const notReturned = addOns.is === 'Read' ? findNotReturned(addOns, record, reconcile) : undefined
  return {
    components,
    addOns,
    notReturned,
    record: revised(stored, withStates(record, components)),
  }
}

/** A Plan that does not upgrade Kubernetes is concerned with its nodes, the servers and its gates. */
export function concerns(id: string, rollout: Rollout, { servers }: Reconcile): boolean {
  const { rules, kubernetesUpgrade, selected } = rollout
  if (isGate(id))
    return rules.gates.some(({ name, at }) => id === `Gate/${name}` && at.includes('PlanEnd'))
  if (isIgnored(id, rules.health.ignore)) return false
  const node = nodeNameOf(id) ?? ''
  return kubernetesUpgrade || selected.has(node) || servers.some(({ name }) => name === node)
}

interface ObservedAddOns extends Pick<HealthResult, 'addOns' | 'record'> {
  readonly faults: readonly ComponentFault[]
  readonly awaited?: Component | undefined
}

function observeAddOns(stored: HealthRecord, reconcile: Reconcile): ObservedAddOns {
  const watchers = addOnWatchersOf(reconcile)
  if (watchers.length === 0) return { addOns: { is: 'NotNeeded' }, record: stored, faults: [] }
  const wait = chartWaitOf(stored, reconcile)
  const pollMs = isNextNodeWaiting(reconcile)
    ? ADD_ON_POLL_MS.awaited
    : pollMsOf(watchers, reconcile)
  const addOns = readAddOns(pollMs, stored, reconcile, chartReadNeeds(wait, stored, reconcile))
  const { charts, awaited } = awaitCharts(wait, stored, addOns, reconcile)
  if (addOns.is !== 'Read') {
    keepEvidence(isAddOn, reconcile)
    return { addOns, record: { ...stored, charts }, faults: [], awaited }
  }
  const completed = withCompletedBaseline(stored, addOns, reconcile)
  const current =
    stored.phase === 'Starting'
      ? withBaseline(completed, addOns, reconcile)
      : { ...completed, phase: watchers.every(isQualified) ? 'Qualified' : stored.phase }
  const providers = trackProviders(addOns, current, reconcile)
  const record = { ...current, charts, providers, failedCharts: addOns.failedCharts }
  return { addOns, record, faults: addOnFaults(addOns, record, reconcile), awaited }
}

/** What takes longer than this to settle is not worth frequent reads. */
const SETTLES_SOON_MS = 180_000

function isNextNodeWaiting(reconcile: Reconcile): boolean {
  const unsettled = reconcile.timers.peek('unsettled', 'cluster')
  if (unsettled === undefined || !isProtectedRolloutPending(reconcile)) return false
  return reconcile.now.mono - unsettled.mono < SETTLES_SOON_MS
}

const isQualified = ({ rollout, watch }: Watcher): boolean =>
  hasQualified(soakOf(rollout.state, watch.target))

function pollMsOf(watchers: readonly Watcher[], reconcile: Reconcile): number {
  const { timers } = reconcile
  // One lucky or unlucky result must not decide a component's state.
  const isUnsettled =
    timers.peek('unsettled', 'cluster') !== undefined || timers.subjects('faultGone').length > 0
  const isRecent = ({ watch }: Watcher): boolean => wasRecentlyActive(watch, reconcile)
  if (isUnsettled || watchers.some(isRecent)) return ADD_ON_POLL_MS.rollout
  const isWaiting = (watcher: Watcher): boolean =>
    watcher.watch.state === 'Degraded' ||
    (watcher.rollout.state.soak !== undefined && !isQualified(watcher))
  return watchers.some(isWaiting) ? ADD_ON_POLL_MS.soak : ADD_ON_POLL_MS.idle
}

const isAboutToChange = (component: Component): boolean => 'deadline' in component

function storedStates({
  baseline = {},
  offline = [],
  problems = [],
}: HealthRecord): ReadonlyMap<string, StoredState> {
  const states = new Map<string, StoredState>()
  for (const id of [...Object.keys(baseline), ...offline]) states.set(id, 'AlreadyDown')
  for (const id of problems) states.set(id, 'Down')
  return states
}

function withStates(record: HealthRecord, components: readonly Component[]): HealthRecord {
  const notUp = new Set(components.map(({ id }) => id))
  const remaining = Object.entries(record.baseline ?? {}).filter(([id]) => notUp.has(id))
  return {
    ...record,
    baseline: record.baseline && Object.fromEntries(remaining),
    late: remaining.length === 0 ? undefined : record.late,
    offline: listed(record.offline?.filter((id) => notUp.has(id)) ?? []),
    problems: listed(components.filter(({ is }) => is === 'Down').map(({ id }) => id)),
  }
}

function observe(
  id: string,
  before: StoredState,
  fault: ComponentFault | undefined,
  addOns: AddOns,
  reconcile: Reconcile,
): Evidence {
  const common = { id, fault, recoveryMs: before === 'Down' ? recoveryMsOf(reconcile) : STEADY_MS }
  if (!isAddOn(id)) {
    const node = reconcile.nodeNamed(nodeNameOf(id) ?? '')
    const isDisturbed = node === undefined || isBeingUpgraded(node)
    return evidenceOf({ ...common, at: reconcile.now.mono, isDisturbed }, reconcile)
  }
  if (addOns.is !== 'Read' || !includes(addOns, id)) return { is: 'Unobserved' }
  const isDisturbed = reconcile.recorded.some(isBeingUpgraded)
  const relapseMs = before === 'AlreadyDown' ? addOns.relapseMs?.get(id) : undefined
  const recoveryMs = common.recoveryMs + (relapseMs ?? 0)
  return evidenceOf({ ...common, recoveryMs, at: addOns.at, isDisturbed }, reconcile)
}

function recoveryMsOf(reconcile: Reconcile): number {
  const episodes = Math.max(1, ...watchersOf(reconcile).map(({ watch }) => watch.episodes ?? 0))
  return RECOVERY_MS[Math.min(episodes, RECOVERY_MS.length) - 1] ?? 0
}

function describe(id: string, fault: ComponentFault | undefined, evidence: Evidence): string {
  if (evidence.is === 'Flapping') return `${id} keeps failing and recovering`
  if (evidence.is === 'Unobserved') return `${id} was down when it was last checked`
  if (fault === undefined) return `${id} has only just recovered`
  return fault.explanation === 'WaitingForServers'
    ? `${fault.message}, which is expected until all servers are upgraded`
    : fault.message.slice(0, 300)
}

export function componentsSummary(components: readonly { readonly message: string }[]): string {
  const shown = components.slice(0, 3).map(({ message }) => message)
  const hidden = components.length - shown.length
  return [...shown, ...(hidden > 0 ? [`and ${hidden} more`] : [])].join('; ')
}
