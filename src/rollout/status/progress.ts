/** Counts the nodes of a Plan, and finds what it waits for and what has it stalled. */
import type { NodeCounts } from '../../api/plan.ts'
import { type Hold, hold, isUsual } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { planOfPrepare } from '../guards/after.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { nodeHeld, ready } from '../guards/node.ts'
import { concurrencySet, notUninstalling, selectable, valid } from '../guards/plan.ts'
import { inWindow } from '../guards/time.ts'
import type { Phase, PlanReport } from '../pass/decision.ts'
import { recordOf, slotName } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import { type Rollout, unfinishedOf } from '../pass/rollout.ts'
import type { NodeView } from '../pass/world.ts'
import type { Admission, Slots } from '../stages/stage.ts'

export function progressOf(
  rollout: Rollout,
  slots: Slots,
  admission: Admission,
  pass: Pass,
): Progress {
  const claims = admission.claims.map(slotName)
  const applying = [...new Set([...slots.kept, ...claims])]
  const report = pass.report(rollout.key)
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
  const still = standsStill(rollout, counts, report, leading, pass)
  const stalled = stalledBy(report, goesOn, pass) ?? still
  const failure = goesOn ? undefined : failures[0]
  const queued = applying.length === 0 ? nextInLine(rollout, admission.line, pass) : undefined
  return { rollout, applying, queued, report, counts, failure, leading, stalled }
}

/**
 * The hostname that keeps `status.applying` from being empty wherever SUC would list a node. SUC
 * ignores the window once it lists one.
 */
export function nextInLine(
  rollout: Rollout,
  line: readonly NodeView[],
  pass: Pass,
): string | undefined {
  const { plan, hash, selected, label, stepping } = rollout
  if (
    checkPlan([valid, selectable, concurrencySet, notUninstalling, inWindow], rollout, pass)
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
      : checkNode([nodeHeld, ready], rollout, node, pass) === undefined,
  )
  // Between two steps every node has more to come. Only a `prepare` that has to end within this
  // step must see an empty list.
  const isAwaited = (other: Rollout): boolean =>
    planOfPrepare(other, pass) === plan.metadata.name && unfinishedOf(other).length > 0
  const [node] =
    stepping === undefined || [...pass.rollouts.values()].some(isAwaited) ? [] : selected.values()
  const first = next ?? open[0] ?? node
  return first && slotName(first)
}

/** Of several holds, the one to show: one that only a person ends, else the first. */
export const mainHold = (holds: readonly Hold[]): Hold | undefined =>
  holds.find(({ endedBy }) => endedBy === 'person') ?? holds[0]

/**
 * The hold that is shown first: the Plan's own; that of a node in flight, because the others wait
 * for it; else the one that keeps most nodes back. In flight, a hold that only a person ends comes
 * first, then an obstacle, then work in progress.
 */
function findLeading({ holds, nodes }: PlanReport, goesOn: boolean): Leading | undefined {
  const own = mainHold(holds)
  if (own !== undefined) return { hold: own }
  const held = [...nodes].flatMap(([node, { phase, holds: found }]) => {
    const hold = mainHold(found)
    return hold === undefined || phase === 'Done' ? [] : { node, phase, hold }
  })
  const taken = held.filter(({ phase }) => phase !== 'Pending' && !(goesOn && phase === 'Failed'))
  const persons = taken.find(({ hold }) => hold.endedBy === 'person')
  const first =
    persons ?? taken.find(({ hold }) => !isUsual(hold.reason)) ?? taken[0] ?? mostCommon(held)
  return first === undefined ? undefined : { hold: first.hold, node: first.node }
}

/** The first of those with the most frequent reason. */
function mostCommon<T extends { readonly hold: Hold }>(held: readonly T[]): T | undefined {
  const counts = new Map<string, number>()
  for (const { hold } of held) counts.set(hold.reason, (counts.get(hold.reason) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return held.find(({ hold }) => counts.get(hold.reason) === most)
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
  pass: Pass,
) {
  const { stalledAfterMs } = pass.world.settings
  if (stalledAfterMs === 0 || done === selected) return undefined
  const nodes = [...report.nodes]
  if (
    [...report.holds, ...nodes.flatMap(([, { holds }]) => holds)].some((found) =>
      isIntended(found, rollout, pass),
    )
  )
    return undefined
  const started = nodes.flatMap(([name, { phase }]) =>
    STARTED.has(phase) ? `${name} ${phase}` : [],
  )
  const state = `${rollout.key} ${rollout.hash} ${done} ${started.toSorted().join()}`
  if (!pass.timers.elapsed('noProgress', state, stalledAfterMs)) return undefined
  const since = pass.timers.since('noProgress', state)
  // Nothing holds a node that has just been taken again.
  const { hold: found, node } = leading ?? { hold: hold('Draining', 'a node is being tried again') }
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
  { reason, endedBy, blockedBy }: Hold,
  { version }: Rollout,
  { rollouts }: Pass,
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
    report.holds.some(({ reason }) => reason === 'MaxFailuresExceeded')
  )
    return false
  if (inFlight > 0) return true
  return [...report.nodes.values()].some(
    ({ phase, holds }) => phase !== 'Done' && !holds.some(({ endedBy }) => endedBy === 'person'),
  )
}

/**
 * A Plan is stalled by a hold that only a person ends, when it holds the Plan itself, a node in
 * flight, or every node that is still to be taken. A drain that has lasted too long stalls it, too.
 */
function stalledBy(report: PlanReport, goesOn: boolean, pass: Pass): Stall | undefined {
  const isPersons = (entry: Hold) => entry.endedBy === 'person'
  const person = report.holds.find(isPersons)
  if (person !== undefined) return person
  const nodes = [...report.nodes].filter(([, { phase }]) => phase !== 'Done')
  const { stalledAfterMs } = pass.world.settings.drain
  for (const [node, { phase, holds }] of nodes) {
    if (phase === 'Pending' || (goesOn && phase === 'Failed')) continue
    const stuck = holds.find(
      (entry) =>
        isPersons(entry) ||
        (DRAIN.has(entry.reason) &&
          pass.now.wall - (entry.since ?? pass.now.wall) > stalledAfterMs),
    )
    if (stuck !== undefined) return { ...stuck, node }
  }
  if (goesOn || !nodes.every(([, { holds }]) => holds.some(isPersons))) return undefined
  const [first] = nodes
  const stuck = first?.[1].holds.find(isPersons)
  return stuck && { ...stuck, node: first?.[0] }
}

const DRAIN: ReadonlySet<string> = new Set(['DrainBlocked', 'Draining'])

interface Leading {
  readonly hold: Hold
  /** Undefined when the hold is the Plan's own. */
  readonly node?: string
}

interface Stall extends Hold {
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
