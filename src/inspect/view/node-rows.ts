/**
 * The nodes of a Plan as rows: first those that are done, then those in progress, then the pending
 * ones in the order of the queue.
 */
import { planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeStatus, NodeUpgrade } from '../../api/plan/status.ts'
import { isRoutine } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { ascending, firstIf, inOrder, lastIf } from '../../base/order.ts'
import { isRetryDue, selectNodes } from '../../rollout/public/decisions.ts'
import {
  endedEntry,
  hasOutdatedLabel,
  type NodeView,
  type Phase,
  type PlanView,
  type Reconcile,
  recordOf,
  workOn,
} from '../../rollout/public/state.ts'
import { currentUpgradesOf, recordedRollouts } from './current-rollout.ts'
import { ownHoldOf, type Wait, waitsOf } from './pending-nodes.ts'
import type { NodeRow } from './view.ts'

/** A Plan that could be read. */
export type ReadPlan = Extract<PlanView, { plan: Plan }>

export function rowsOf(
  view: ReadPlan,
  reconcile: Reconcile,
  recorded = recordedRollouts(reconcile.cluster.plans, reconcile.cluster.nodes),
): NodeRow[] {
  const { plan } = view
  const { status, metadata } = plan
  // A Plan that is being deleted has no rollout.
  const rollout = reconcile.rollouts.get(view.key)
  const { selected } = rollout ?? selectNodes(plan, reconcile.cluster.nodes)
  const waits = rollout === undefined ? new Map<string, Wait>() : waitsOf(rollout, reconcile)
  const waveOf = new Map(
    wavesOf(view).flatMap(({ name, members }) => members.map((member) => [member, name] as const)),
  )
  const statuses = new Map(status.nodeStatuses?.map((entry) => [entry.name, entry]))
  const upgrades = new Map(currentUpgradesOf(plan, recorded).map((entry) => [entry.node, entry]))
  const label = planLabel(metadata.name)
  const isDone = (node: NodeView): boolean =>
    status.latestHash !== '' &&
    node.labels[label] === status.latestHash &&
    !(rollout && hasOutdatedLabel(rollout, node))
  // A node gets its label a moment before the status records its end.
  const endedUpgradeOf = ({ name }: NodeView): NodeUpgrade | undefined => {
    const upgrade = upgrades.get(name)
    if (upgrade === undefined || upgrade.doneAt !== undefined) return upgrade
    return rollout && endedEntry(rollout, upgrade, formatTime(reconcile.now.wall))
  }
  const row = (node: NodeView): NodeRow => {
    const wave = waveOf.get(node.name)
    const state = isDone(node)
      ? { phase: 'Done' as const, steps: stepsDone(plan, endedUpgradeOf(node)) }
      : stateOf(view, node, statuses.get(node.name), upgrades.get(node.name), reconcile)
    const wait = state.phase === 'Pending' ? waits.get(node.name) : undefined
    const about = { name: node.name, plan: metadata.name, ...(wave === undefined ? {} : { wave }) }
    return wait === undefined
      ? Object.assign(about, state)
      : Object.assign(about, { phase: state.phase, steps: state.steps }, wait)
  }
  const others = [...selected.keys()].filter((name) => !waits.has(name)).sort()
  const rows = [...others, ...waits.keys()].flatMap((name) => selected.get(name) ?? []).map(row)
  return rows.toSorted(
    inOrder(
      firstIf(({ phase }) => phase === 'Done'),
      lastIf(({ phase }) => phase === 'Pending'),
      ascending(beganAt),
    ),
  )
}

/** Label values cannot contain a plus sign, so the status has a dash in its place. */
export const withPlus = (version: string): string => version.replace(/-(?=rke2|k3s)/, '+')

/** The waves of the current rollout. */
export function wavesOf({ plan, state: planState }: ReadPlan) {
  const waves = planState.is === 'Ok' ? planState.value?.waves : undefined
  return waves?.hash === plan.status.latestHash ? waves.of : []
}

/** The status is about an earlier spec. One that SUC wrote has no observedGeneration. */
export const isOutdated = ({ plan: { metadata, status } }: ReadPlan): boolean =>
  (status.observedGeneration ?? metadata.generation) !== metadata.generation

export const isInProgress = ({ phase }: NodeRow): boolean =>
  phase !== 'Done' && phase !== 'Failed' && phase !== 'Pending'

/** Pending nodes keep the order of the queue. */
const beganAt = ({ phase, steps }: NodeRow): string =>
  phase === 'Pending' ? '' : (steps[0]?.[1] ?? '')

function stepsDone(plan: Plan, upgrade: NodeUpgrade | undefined): NodeRow['steps'] {
  if (upgrade?.doneAt === undefined) return []
  const { claimedAt, startedAt, doneAt } = upgrade
  // The start of a very short upgrade may not have been recorded.
  const steps =
    startedAt === undefined ? [['Upgrading', claimedAt] as const] : stepsOf(plan, upgrade)
  return [...steps, ['Done', doneAt]]
}

/** The phase that stands for everything between the claim and the start of the upgrade. */
const phaseBeforeStart = ({ spec }: Plan, { drainSkipped }: Work | NodeUpgrade): Phase =>
  spec.drain === undefined || drainSkipped === true ? 'Preflight' : 'Draining'

const stepsOf = (plan: Plan, upgrade: NodeUpgrade): NodeRow['steps'] => [
  [phaseBeforeStart(plan, upgrade), upgrade.claimedAt],
  ...(upgrade.startedAt === undefined ? [] : [['Upgrading', upgrade.startedAt] as const]),
]

/** A drain begins only after `prepare` and the cordon. */
function stepsInProgress(plan: Plan, node: NodeView, work: Work): (readonly [Phase, string])[] {
  const { claimedAt, preparedAt, startedAt } = work
  const isPrepared = plan.spec.prepare === undefined || preparedAt !== undefined
  // A cordon from before the claim says nothing about its progress.
  const hasCordoned = node.unschedulable && recordOf(node).cordon?.claim === work.claim
  const isPastPreflight =
    startedAt !== undefined || work.moved !== undefined || (isPrepared && hasCordoned)
  const first = isPastPreflight ? phaseBeforeStart(plan, work) : 'Preflight'
  const steps: (readonly [Phase, string])[] = [[first, claimedAt]]
  if (startedAt !== undefined) steps.push(['Upgrading', startedAt])
  return steps.map(([phase, at]) => [phase, formatTime(Date.parse(at))])
}

/** The Plan's status can be 25 seconds older than the node's record. */
export function isBehindRecord({ phase }: NodeStatus, work: Work | undefined): boolean {
  if (work === undefined) return false
  if (phase === 'Preflight' || phase === 'Draining') return work.startedAt !== undefined
  return phase === 'Pending' || phase === 'Failed'
}

/** Undefined if only the controller can tell, as after a restart. */
function phaseAfterUpgrade(node: NodeView, work: Work | undefined): Phase | undefined {
  if (work?.startedAt === undefined) return undefined
  if (work.provenAt !== undefined) return (work.delaySeconds ?? 0) > 0 ? 'Soaking' : 'Verifying'
  const isTarget = (version: string): boolean => compareToTarget(version, work.target) === 0
  const hasChanged = work.kubernetes && !isTarget(work.from) && isTarget(node.kubeletVersion)
  return hasChanged ? 'Verifying' : undefined
}

/** A retry's claim removes the node from the Plan's status before it replaces the node's record. */
function isRetryStarting({ key, plan }: ReadPlan, node: NodeView, reconcile: Reconcile): boolean {
  return (
    reconcile.hasSlot(key, node) &&
    plan.status.nodeStatuses?.some(({ name }) => name === node.name) !== true &&
    ownHoldOf(plan) === undefined &&
    isRetryDue(node, key, reconcile)
  )
}

function stateOf(
  view: ReadPlan,
  node: NodeView,
  reported: NodeStatus | undefined,
  upgrade: NodeUpgrade | undefined,
  reconcile: Reconcile,
): Pick<NodeRow, 'phase' | 'message' | 'since' | 'steps'> {
  const { key, plan } = view
  const work = workOn(node, key)
  const past = recordOf(node).past?.[key]
  const failed = work === undefined && past?.hash === plan.status.latestHash
  const recorded = work === undefined ? [] : stepsInProgress(plan, node, work)
  // The node has failed since the status was written.
  const hasLeft =
    work === undefined && reported?.phase !== 'Failed' && reported?.phase !== 'Pending'
  const isStale = reported !== undefined && ((hasLeft && failed) || isBehindRecord(reported, work))
  const entry = isStale ? undefined : reported
  const ofRecord = recorded.at(-1)?.[0]
  // The controller also reports the last checks after a drain as Preflight.
  const ofStatus = entry?.phase === 'Preflight' && ofRecord ? undefined : entry?.phase
  const phase =
    phaseAfterUpgrade(node, work) ??
    (ofStatus as Phase | undefined) ??
    ofRecord ??
    (failed && !isRetryStarting(view, node, reconcile) ? 'Failed' : 'Pending')
  const message = entry?.message ?? (failed ? past.message : undefined)
  const since = entry?.since ?? (failed ? past.at : undefined)
  const steps: (readonly [string, string])[] = []
  if (failed && since !== undefined)
    steps.push(...(upgrade === undefined ? [] : stepsOf(plan, upgrade)), ['Failed', since])
  if (work !== undefined) {
    steps.push(...recorded)
    const [what, at] = steps.at(-1) ?? []
    const now = entry?.reason === undefined || isRoutine(entry.reason) ? phase : entry.reason
    const isReported = now !== phase || phase === entry?.phase
    if (isReported && since !== undefined && at !== undefined && now !== what && since >= at)
      steps.push([now, since])
  }
  return {
    phase,
    steps,
    ...(message === undefined ? {} : { message }),
    ...(since === undefined ? {} : { since }),
  }
}
