/** Counts the nodes of a Plan, and finds what it waits for and what has it stalled. */
import type { NodeCounts } from '../../api/plan.ts'
import { type Blocker, blocker, isRoutine } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { planOfPrepare } from '../guards/after.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { nodeHeld, ready } from '../guards/node.ts'
import { concurrencySet, notUninstalling, selectable, valid } from '../guards/plan.ts'
import { inWindow } from '../guards/time.ts'
import type { Phase, PlanReport } from '../reconcile/decision.ts'
import { recordOf, slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Admission, Slots } from '../stages/stage.ts'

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
  const goesOn = goesOnDespiteFailures(rollout, report, counts.inFlight)
  const leading = findLeading(report, goesOn)
  // Asked in any case, because its time counts on while something else is the reason.
  const still = standsStill(rollout, counts, report, leading, reconcile)
  const stalled = stalledBy(report, goesOn, reconcile) ?? still
  const failure = goesOn ? undefined : failures[0]
  const queued = applying.length === 0 ? nextInLine(rollout, admission.line, reconcile) : undefined
  return { rollout, applying, queued, report, counts, failure, leading, stalled }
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
    checkPlan([valid, selectable, concurrencySet, notUninstalling, inWindow], rollout, reconcile)
      .length > 0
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
      : checkNode([nodeHeld, ready], rollout, node, reconcile) === undefined,
  )
  // Between two steps every node has more to come. Only a `prepare` that has to end within this
  // step must see an empty list.
  const isAwaited = (other: Rollout): boolean =>
    planOfPrepare(other, reconcile) === plan.metadata.name && unfinishedOf(other).length > 0
  const [node] =
    stepping === undefined || [...reconcile.rollouts.values()].some(isAwaited)
      ? []
      : selected.values()
  const first = next ?? open[0] ?? node
  return first && slotName(first)
}

/** Of several holds, the one to show: one that only a person ends, else the first. */
export const mainBlocker = (blockers: readonly Blocker[]): Blocker | undefined =>
  blockers.find(({ endedBy }) => endedBy === 'person') ?? blockers[0]

/**
 * The hold that is shown first: the Plan's own; that of a node in flight, because the others wait
 * for it; else the one that keeps most nodes back. In flight, a hold that only a person ends comes
 * first, then an obstacle, then work in progress.
 */
function findLeading({ blockers, nodes }: PlanReport, goesOn: boolean): Leading | undefined {
  const own = mainBlocker(blockers)
  if (own !== undefined) return { blocker: own }
  const held = [...nodes].flatMap(([node, { phase, blockers: found }]) => {
    const blocker = mainBlocker(found)
    return blocker === undefined || phase === 'Done' ? [] : { node, phase, blocker }
  })
  const taken = held.filter(({ phase }) => phase !== 'Pending' && !(goesOn && phase === 'Failed'))
  const persons = taken.find(({ blocker }) => blocker.endedBy === 'person')
  const first =
    persons ??
    taken.find(({ blocker }) => !isRoutine(blocker.reason)) ??
    taken[0] ??
    mostCommon(held)
  return first === undefined ? undefined : { blocker: first.blocker, node: first.node }
}

/** The first of those with the most frequent reason. */
function mostCommon<T extends { readonly blocker: Blocker }>(held: readonly T[]): T | undefined {
  const counts = new Map<string, number>()
  for (const { blocker } of held) counts.set(blocker.reason, (counts.get(blocker.reason) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return held.find(({ blocker }) => counts.get(blocker.reason) === most)
}

/**
 * A node in one of these phases has been upgraded or is being upgraded. A drain that is given up
 * and begun again is no progress.
 */
const STARTED: ReadonlySet<Phase> = new Set(['Upgrading', 'Verifying', 'Soaking', 'Failed'])

/**
 * What the Plan waits for, if no upgrade has started or ended for DROVER_STALLED_AFTER. Counted
 * anew after each intended wait, and by each leader.
 */
function standsStill(
  rollout: Rollout,
  { done, selected }: NodeCounts,
  report: PlanReport,
  leading: Leading | undefined,
  reconcile: Reconcile,
) {
  const { stalledAfterMs } = reconcile.cluster.settings
  if (stalledAfterMs === 0 || done === selected) return undefined
  const nodes = [...report.nodes]
  if (
    [...report.blockers, ...nodes.flatMap(([, { blockers }]) => blockers)].some((found) =>
      isIntended(found, rollout, reconcile),
    )
  )
    return undefined
  const started = nodes.flatMap(([name, { phase }]) =>
    STARTED.has(phase) ? `${name} ${phase}` : [],
  )
  const state = `${rollout.key} ${rollout.hash} ${done} ${started.toSorted().join()}`
  if (!reconcile.timers.elapsed('noProgress', state, stalledAfterMs)) return undefined
  const since = reconcile.timers.since('noProgress', state)
  // Nothing holds a node that has just been taken again.
  const { blocker: found, node } = leading ?? {
    blocker: blocker('Draining', 'a node is being tried again'),
  }
  return {
    ...found,
    node,
    message: `${found.message}; no upgrade has started or ended since ${formatTime(since.wall)}`,
  }
}

/** These end by time, too, but may come again and again. */
const RECURRING: ReadonlySet<string> = new Set(['ClaimWithdrawn', 'DrainPutOff'])

/**
 * A window, an exclusion, a soak, an approval, or another Plan that is under way and is itself
 * reported when it stalls.
 */
function isIntended(
  { reason, endedBy, blockedBy }: Blocker,
  { version }: Rollout,
  { rollouts }: Reconcile,
): boolean {
  if (reason === 'WaitingForPlan') {
    const other = rollouts.get(blockedBy?.replace('Plan/', '') ?? '')
    return other !== undefined && other.version === version && other.selected.size > 0
  }
  return reason === 'AwaitingApproval' || (endedBy === 'time' && !RECURRING.has(reason))
}

function failureText(node: string, past: { reason: string; message: string } | undefined): string {
  return past === undefined
    ? `Node ${node} failed`
    : past.reason === 'JobFailed'
      ? past.message
      : `Node ${node}: ${past.reason}: ${past.message}`
}

/** The policy tolerates the failures, and nodes can still be upgraded without a person. */
function goesOnDespiteFailures({ rules }: Rollout, report: PlanReport, inFlight: number): boolean {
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
 * A Plan is stalled by a hold that only a person ends, when it holds the Plan itself, a node in
 * flight, or every node that is still to be taken. A drain that has lasted too long stalls it, too.
 */
function stalledBy(report: PlanReport, goesOn: boolean, reconcile: Reconcile): Stall | undefined {
  const isPersons = (entry: Blocker) => entry.endedBy === 'person'
  const person = report.blockers.find(isPersons)
  if (person !== undefined) return person
  const nodes = [...report.nodes].filter(([, { phase }]) => phase !== 'Done')
  const { stalledAfterMs } = reconcile.cluster.settings.drain
  for (const [node, { phase, blockers }] of nodes) {
    if (phase === 'Pending' || (goesOn && phase === 'Failed')) continue
    const stuck = blockers.find(
      (entry) =>
        isPersons(entry) ||
        (DRAIN.has(entry.reason) &&
          reconcile.now.wall - (entry.since ?? reconcile.now.wall) > stalledAfterMs),
    )
    if (stuck !== undefined) return { ...stuck, node }
  }
  if (goesOn || !nodes.every(([, { blockers }]) => blockers.some(isPersons))) return undefined
  const [first] = nodes
  const stuck = first?.[1].blockers.find(isPersons)
  return stuck && { ...stuck, node: first?.[0] }
}

const DRAIN: ReadonlySet<string> = new Set(['DrainBlocked', 'Draining'])

interface Leading {
  readonly blocker: Blocker
  /** Undefined when the hold is the Plan's own. */
  readonly node?: string
}

interface Stall extends Blocker {
  /** Undefined when the hold is the Plan's own. */
  readonly node?: string | undefined
}

/** How a Plan stands at the end of a pass. */
export interface Progress {
  readonly rollout: Rollout
  /** Hostnames of the nodes that hold a slot. */
  readonly applying: readonly string[]
  readonly queued: string | undefined
  readonly report: PlanReport
  readonly counts: NodeCounts
  /** The first failure that holds its node. */
  readonly failure: string | undefined
  /** What the Plan waits for. */
  readonly leading: Leading | undefined
  /**
   * A hold that only a person ends, a drain that has lasted too long, or what a rollout without
   * progress waits for.
   */
  readonly stalled: Stall | undefined
}
