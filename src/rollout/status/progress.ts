/** Counts the nodes of a Plan, and finds what it waits for and whether it is stalled. */
import type { NodeCounts, UpcomingRelease } from '../../api/plan/status.ts'
import { type Blocker, blocker, hasCause, isRoutine, traitsOf } from '../../api/reasons/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { planOfPrepare } from '../guards/earlier-plans.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { requireNodeNotOnHold, requireReady } from '../guards/node-eligibility.ts'
import {
  requireConcurrency,
  requireNotUninstalling,
  requireValid,
  requireValidSelector,
} from '../guards/plan-eligibility.ts'
import { requireWindowOpen } from '../guards/windows.ts'
import { nodesAwaitingLabel } from '../plans/rancher-labels.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Phase, PlanReport } from '../reconcile/decision.ts'
import { recordOf, slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { findRelease, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { Admission, Slots } from '../stages/stage.ts'
import { endsWithAbort } from '../verdict/verdict.ts'
import { reportLostNodes } from './lost-nodes.ts'
import { upcomingOf } from './upcoming.ts'

export function progressOf(
  rollout: Rollout,
  slots: Slots,
  admission: Admission,
  reconcile: Reconcile,
): Progress {
  const claims = admission.claims.map(slotName)
  const applying = [...new Set([...slots.kept, ...claims])]
  const report = reconcile.report(rollout.key)
  const failures = slots.failed.map((node) =>
    failureText(node.name, recordOf(node).past?.[rollout.key]),
  )
  const counts = {
    selected: rollout.selected.size,
    done: rollout.selected.size - unfinishedOf(rollout).length,
    inFlight: applying.length - slots.failed.length,
    failed: slots.failed.length,
    held: admission.line.length,
  }
  const continues = continuesDespiteFailures(rollout, report, counts.inFlight)
  const canStall = counts.done < counts.selected && isProgressExpected(rollout, report, reconcile)
  const lost = reportLostNodes(rollout, reconcile)
  const leading = findLeading(report, continues)
  // Its timer keeps running while another cause is reported.
  const noProgress = canStall
    ? noProgressBlocker(rollout, counts, report, leading, reconcile)
    : undefined
  const stalled = stalledBy(report, continues, reconcile) ?? lost ?? noProgress
  const failure = continues ? undefined : failures[0]
  const abort = report.blockers.find(({ reason }) => reason === 'Aborted')
  const isIdle = applying.length === 0
  const canClose = isIdle && counts.done < counts.selected && endsWithAbort(rollout.plan)
  const closedBy = canClose ? abort : undefined
  const queued =
    isIdle && closedBy === undefined ? nextInLine(rollout, admission.line, reconcile) : undefined
  const upcoming = upcomingOf(rollout, reconcile)
  const awaitingLabel = nodesAwaitingLabel(rollout, reconcile)
  return {
    rollout,
    applying,
    queued,
    report,
    counts,
    awaitingLabel,
    failure,
    leading,
    stalled,
    closedBy,
    upcoming,
  }
}

/**
 * The hostname that keeps `status.applying` from being empty wherever SUC would list a node. SUC
 * ignores the window once it lists one.
 */
export function nextInLine(
  rollout: Rollout,
  line: readonly NodeView[],
  reconcile: Reconcile,
): string | undefined {
  const { plan, hash, selected, label, stepping } = rollout
  if (
    checkPlan(
      [
        requireValid,
        requireValidSelector,
        requireConcurrency,
        requireNotUninstalling,
        requireWindowOpen,
      ],
      rollout,
      reconcile,
    ).length > 0
  )
    return undefined
  const { latestHash, queued } = plan.status
  // The order depends on the hash, so the entry stays while the hash is unknown.
  const open = [...line, ...unfinishedOf(rollout)].filter(
    (node) => hash !== '' || (latestHash !== '' && node.labels[label] !== latestHash),
  )
  const next = open.find((node) =>
    hash === ''
      ? slotName(node) === queued
      : checkNode([requireNodeNotOnHold, requireReady], rollout, node, reconcile) === undefined,
  )
  // Between two steps, every node has another upgrade ahead. The list must be empty only for a
  // `prepare` that has to finish within this step.
  const isAwaited = (other: Rollout): boolean =>
    planOfPrepare(other, reconcile) === plan.metadata.name && unfinishedOf(other).length > 0
  const [node] =
    stepping === undefined || [...reconcile.rollouts.values()].some(isAwaited)
      ? []
      : selected.values()
  const first = next ?? open[0] ?? node
  return first && slotName(first)
}

/** The blocker to show: one that needs manual action, otherwise the first. */
export const mainBlocker = (blockers: readonly Blocker[]): Blocker | undefined =>
  blockers.find(({ endedBy }) => endedBy === 'person') ?? blockers[0]

/**
 * The blocker that is shown first: the Plan's own; then that of a node in flight, because the
 * others wait for it; then the one that blocks most nodes. Among nodes in flight, a blocker that
 * needs manual action comes first, then an unexpected one, then routine work.
 */
function findLeading({ blockers, nodes }: PlanReport, continues: boolean): Leading | undefined {
  const own = mainBlocker(blockers)
  if (own !== undefined) return { blocker: own }
  const blocked = [...nodes].flatMap(([node, { phase, blockers: found }]) => {
    const blocker = mainBlocker(found)
    return blocker === undefined || phase === 'Done' ? [] : { node, phase, blocker }
  })
  const claimed = blocked.filter(
    ({ phase }) => phase !== 'Pending' && !(continues && phase === 'Failed'),
  )
  const manual = claimed.find(({ blocker }) => blocker.endedBy === 'person')
  const first =
    manual ??
    claimed.find(({ blocker }) => !isRoutine(blocker.reason)) ??
    claimed[0] ??
    mostCommon(blocked)
  return first === undefined ? undefined : { blocker: first.blocker, node: first.node }
}

/** The first of those with the most frequent reason. */
function mostCommon<T extends { readonly blocker: Blocker }>(blocked: readonly T[]): T | undefined {
  const counts = new Map<string, number>()
  for (const { blocker } of blocked)
    counts.set(blocker.reason, (counts.get(blocker.reason) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return blocked.find(({ blocker }) => counts.get(blocker.reason) === most)
}

/**
 * A node in one of these phases has been upgraded or is being upgraded. Abandoning and restarting a
 * drain is not progress.
 */
const STARTED: ReadonlySet<Phase> = new Set(['Upgrading', 'Verifying', 'Soaking', 'Failed'])

function isProgressExpected(rollout: Rollout, report: PlanReport, reconcile: Reconcile): boolean {
  if (reconcile.cluster.settings.stalledAfterMs === 0) return false
  const ofNodes = [...report.nodes.values()].flatMap(({ blockers }) => blockers)
  return ![...report.blockers, ...ofNodes].some((found) => isIntended(found, rollout, reconcile))
}

/**
 * What the Plan waits for, if no upgrade has started or finished for DROVER_STALLED_AFTER. The
 * timer restarts after each intended wait, and with each new leader.
 */
function noProgressBlocker(
  rollout: Rollout,
  { done }: NodeCounts,
  report: PlanReport,
  leading: Leading | undefined,
  reconcile: Reconcile,
) {
  const { stalledAfterMs } = reconcile.cluster.settings
  const started = [...report.nodes].flatMap(([name, { phase }]) =>
    STARTED.has(phase) ? `${name} ${phase}` : [],
  )
  const state = `${rollout.key} ${rollout.hash} ${done} ${started.toSorted().join()}`
  if (!reconcile.timers.keepAndCheckElapsed('noProgress', state, stalledAfterMs)) return undefined
  const since = reconcile.timers.keepAndGetStart('noProgress', state)
  // A node that has just been claimed again has no blocker yet.
  const { blocker: found, node } = leading ?? {
    blocker: blocker('Draining', 'retrying a node'),
  }
  return {
    ...found,
    node,
    message: `${found.message}; no upgrade has started or finished since ${formatTime(since.wall)}`,
  }
}

/**
 * Returns true for a window, an exclusion, a soak, an approval, or another Plan that is in progress
 * and reports its own stalls.
 */
function isIntended(
  { reason, endedBy, blockedBy }: Blocker,
  { version }: Rollout,
  { rollouts }: Reconcile,
): boolean {
  if (reason === 'WaitingForPlan') {
    const other = rollouts.get(blockedBy?.replace('Plan/', '') ?? '')
    if (other === undefined || other.selected.size === 0) return false
    const coming = findRelease(other, version)
    return other.version === version || (coming?.dueAt ?? coming?.soakEndsAt) !== undefined
  }
  return (
    reason === 'AwaitingApproval' || (endedBy === 'time' && traitsOf(reason)?.wait !== 'Recurring')
  )
}

function failureText(node: string, past: { reason: string; message: string } | undefined): string {
  return past === undefined
    ? `Node ${node} failed`
    : past.reason === 'JobFailed'
      ? past.message
      : `Node ${node}: ${past.reason}: ${past.message}`
}

/** Returns true when the policy tolerates the failures and other nodes need no manual action. */
function continuesDespiteFailures(
  { rules }: Rollout,
  report: PlanReport,
  inFlight: number,
): boolean {
  if (
    rules.policy === undefined ||
    report.blockers.some(({ reason }) => reason === 'MaxFailuresExceeded')
  )
    return false
  if (inFlight > 0) return true
  return [...report.nodes.values()].some(
    ({ phase, blockers }) =>
      phase !== 'Done' && !blockers.some(({ endedBy }) => endedBy === 'person'),
  )
}

/**
 * A Plan is stalled when it, a node in flight, or every remaining node needs manual action. A drain
 * that has lasted too long also stalls it.
 */
function stalledBy(
  report: PlanReport,
  continues: boolean,
  reconcile: Reconcile,
): Stall | undefined {
  const needsOperator = (entry: Blocker) => entry.endedBy === 'person'
  const manual = report.blockers.find(needsOperator)
  if (manual !== undefined) return manual
  const nodes = [...report.nodes].filter(([, { phase }]) => phase !== 'Done')
  const { stalledAfterMs } = reconcile.cluster.settings.drain
  for (const [node, { phase, blockers }] of nodes) {
    if (phase === 'Pending' || (continues && phase === 'Failed')) continue
    const stuck = blockers.find(
      (entry) =>
        needsOperator(entry) ||
        (hasCause(entry.reason, 'Eviction') &&
          reconcile.now.wall - (entry.since ?? reconcile.now.wall) > stalledAfterMs),
    )
    if (stuck !== undefined) return { ...stuck, node }
  }
  if (continues || !nodes.every(([, { blockers }]) => blockers.some(needsOperator)))
    return undefined
  const [first] = nodes
  const stuck = first?.[1].blockers.find(needsOperator)
  return stuck && { ...stuck, node: first?.[0] }
}

interface Leading {
  readonly blocker: Blocker
  /** Undefined when the whole Plan is blocked. */
  readonly node?: string
}

interface Stall extends Blocker {
  /** Undefined when the whole Plan is blocked. */
  readonly node?: string | undefined
}

/** The state of a Plan at the end of a reconcile. */
export interface Progress {
  readonly rollout: Rollout
  /** Hostnames of the nodes that occupy a slot. */
  readonly applying: readonly string[]
  readonly queued: string | undefined
  readonly report: PlanReport
  readonly counts: NodeCounts
  /** Nodes that Rancher has yet to add to the Plan. They are not in `counts`. */
  readonly awaitingLabel: readonly string[]
  /** The first failure that stops the rollout. */
  readonly failure: string | undefined
  /** What the Plan waits for. */
  readonly leading: Leading | undefined
  /**
   * A blocker that needs manual action, a drain that has lasted too long, or what a rollout without
   * progress waits for.
   */
  readonly stalled: Stall | undefined
  /** The abort that has ended a restart, once its last slot is released. */
  readonly closedBy: Blocker | undefined
  readonly upcoming: readonly UpcomingRelease[]
}
