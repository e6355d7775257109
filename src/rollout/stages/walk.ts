/** Moves every node that holds a slot of a Plan, or works for it, one stage on. */
import { blocker } from '../../api/reasons.ts'
import type { Outcome, Work } from '../../api/record.ts'
import { applyJobName } from '../../suc/names.ts'
import { notBlocked } from '../guards/blocked.ts'
import { checkPlan } from '../guards/guard.ts'
import { recordReadable } from '../guards/node.ts'
import { inCalendar, inWindow } from '../guards/time.ts'
import { claimKey, claimOf, isLeftBySuc, recordOf, slotName, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { type NodeView, STALE_MS } from '../reconcile/cluster-state.ts'
import { abandoned, completeForeignJob } from './abandoned.ts'
import { adopt, cordonedByKubectl, cordonedBySuc, foreignOn } from './adopt.ts'
import { DRAIN_SKIPPED } from './drain/needed.ts'
import { drained, drainRestored } from './draining.ts'
import { finish, giveBackUnstarted } from './endings.ts'
import { failed, failureReleased } from './failed.ts'
import { hooked } from './hooks.ts'
import { cordoned, notPaused, notRestored, prepared, recorded, wanted } from './preflight.ts'
import { soaking } from './soaking.ts'
import {
  inPhase,
  heartbeatReadBlockers,
  isStarted,
  type SlotAnswer,
  type Slots,
  type Stage,
  type NodeProgress,
  type Started,
  type Visit,
} from './stage.ts'
import { heartbeatsAsked, holdsOn, starting, startStands } from './starting.ts'
import { upgrading } from './upgrading.ts'
import { agreed, verifying } from './verifying.ts'
import { enter } from './cordon.ts'

/** Until its upgrade starts, a node can be given back untouched. */
const UNTIL_START: readonly Stage<Visit>[] = [
  wanted,
  notPaused,
  notRestored,
  heartbeatsAsked,
  hooked,
  prepared,
  drainRestored,
  cordoned,
  recorded,
  drained,
  starting,
]

/** Since its upgrade has started, a node is driven to a verdict, also when its Plan is gone. */
const SINCE_START: readonly Stage<Started>[] = [
  cordonedByKubectl,
  startStands,
  cordonedBySuc,
  abandoned,
  upgrading,
  verifying,
  agreed,
  soaking,
  finish,
]

/** How long a claim without a record may stand: another leader may be writing the record. */
const OTHERS_CLAIM_MS = 15_000

export function walkSlots(rollout: Rollout, reconcile: Reconcile): Slots {
  const kept = new Set<string>()
  const idle: Record<'again' | 'retry' | 'failed', NodeView[]> = {
    again: [],
    retry: [],
    failed: [],
  }
  // SUC's running Jobs count, whether or not SUC has written their nodes into `applying` yet.
  const adopted = (rollout.state.adopt ?? []).filter(
    (hostname) => foreignOn(rollout, hostname, reconcile) !== undefined,
  )
  for (const hostname of new Set([...rollout.plan.status.applying, ...adopted])) {
    const node = reconcile.nodeAt(hostname)
    if (node === undefined) {
      reconcile.release(rollout.key, hostname)
      continue
    }
    const { slot, progress } = visitSlot(rollout, node, reconcile)
    if (progress !== undefined)
      reconcile.node(rollout.key, node.name, progress.phase, ...progress.blockers)
    if (slot === 'release') {
      reconcile.release(rollout.key, hostname)
      continue
    }
    kept.add(hostname)
    if (slot !== 'keep') idle[slot].push(node)
  }
  for (const node of reconcile.recorded) {
    const work = workOn(node, rollout.key)
    const hostname = slotName(node)
    if (work === undefined || kept.has(hostname)) continue
    const { phase, blockers } = moveOn(rollout, node, work, reconcile)
    reconcile.node(rollout.key, node.name, phase, ...blockers)
    // Rancher and `prepare` read `applying`, which is to name each node whose upgrade has started.
    if (isStarted(work) && reconcile.slots(rollout.key).has(hostname)) kept.add(hostname)
  }
  return { kept: [...kept], ...idle }
}

/**
 * A node in `applying`. It is there for this Plan's work, for a failure, for a claim without a
 * record, or because SUC left it there.
 */
function visitSlot(rollout: Rollout, node: NodeView, reconcile: Reconcile): SlotAnswer {
  const unreadable = recordReadable(rollout, node, reconcile)
  if (unreadable !== undefined) return { slot: 'keep', progress: inPhase('Pending', unreadable) }
  const { work, past: { [rollout.key]: past } = {} } = recordOf(node)
  if (work?.plan === rollout.key)
    return { slot: 'keep', progress: moveOn(rollout, node, work, reconcile) }
  // Another Plan works on the node, and the record is not ours to write. What SUC left to us waits
  // until then.
  if (work !== undefined && past === undefined && isLeftBySuc(rollout, node))
    return {
      slot: 'keep',
      progress: inPhase(
        'Pending',
        blocker('NodeBusy', `Plan ${work.plan} works on node ${node.name}`),
      ),
    }
  if (rollout.hash !== '' && node.labels[rollout.label] === rollout.hash) return { slot: 'release' }
  if (past !== undefined) return visitFailure(rollout, node, past, reconcile)
  const selected = rollout.selected.has(node.name)
  if (work !== undefined || (selected && notBlocked(rollout, node, reconcile) !== undefined))
    return { slot: 'release' }
  const entered = selected ? enterConfirmed(rollout, node, reconcile) : undefined
  if (entered !== undefined) return entered
  if (isLeftBySuc(rollout, node)) return adopt(rollout, node, reconcile)
  return {
    slot:
      selected &&
      !reconcile.timers.elapsed('unknownClaim', claimKey(rollout, node), OTHERS_CLAIM_MS)
        ? 'keep'
        : 'release',
  }
}

function visitFailure(
  rollout: Rollout,
  node: NodeView,
  past: Outcome,
  reconcile: Reconcile,
): SlotAnswer {
  if (rollout.hash === '') return { slot: 'failed' }
  if (!rollout.selected.has(node.name)) return { slot: 'release' }
  const answer: SlotAnswer =
    past.hash === rollout.hash ? failed(rollout, node, past, reconcile) : { slot: 'again' }
  if (answer.slot !== 'again' && answer.slot !== 'retry') return answer
  const entered = enterConfirmed(rollout, node, reconcile)
  if (entered?.slot === 'keep') return entered
  // Before an automatic attempt nobody has looked at the machine, so it does not go back into
  // service.
  if (answer.slot === 'again' && failureReleased(rollout, node, reconcile))
    return { ...entered, slot: 'release' }
  // Other nodes may take their turn before it, so it has to be claimed again.
  reconcile.blockedClaims.add(claimKey(rollout, node))
  return { ...entered, slot: answer.slot }
}

/**
 * Takes the node, unless a guard has closed meanwhile. Returns undefined when its claim is not
 * confirmed.
 */
function enterConfirmed(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): SlotAnswer | undefined {
  const claim = claimKey(rollout, node)
  if (!reconcile.cluster.confirmed.has(claim)) return undefined
  const blockers = [
    ...checkPlan([inWindow, inCalendar], rollout, reconcile),
    ...holdsOn(rollout, node, reconcile),
  ]
  const answer: SlotAnswer =
    blockers.length > 0
      ? { slot: 'release', progress: inPhase('Pending', ...blockers) }
      : enter(rollout, node, reconcile)
  // The response to the record's write may have been lost, and the watch be late, so the slot waits
  // until the record shows.
  if (answer.slot === 'keep' || reconcile.timers.peek('recordWritten', claim) === undefined)
    return answer
  return reconcile.timers.elapsed('recordWritten', claim, STALE_MS + 1)
    ? answer
    : { ...answer, slot: 'keep' }
}

function moveOn(rollout: Rollout, node: NodeView, work: Work, reconcile: Reconcile): NodeProgress {
  const { phase, blockers } = isStarted(work)
    ? sinceStart(rollout, node, work, reconcile)
    : untilStart(rollout, node, work, reconcile)
  const note = work.drainSkipped === true ? `; the node is ${DRAIN_SKIPPED}` : ''
  return inPhase(phase, ...blockers.map((one) => ({ ...one, message: `${one.message}${note}` })))
}

function untilStart(
  rollout: Rollout,
  node: NodeView,
  work: Work,
  reconcile: Reconcile,
): NodeProgress {
  const job = reconcile.jobNamed(
    rollout.ref.namespace,
    applyJobName(rollout.plan.metadata.name, node.name, work.hash),
  )
  // Its deadline runs, whatever the node waits for.
  if (job !== undefined) reconcile.timers.since('jobCreated', job.uid)
  const seen = reconcile.timers.since('claimed', claimOf(node, work))
  return firstAnswer(UNTIL_START, { rollout, node, work, job, seen }, reconcile)
}

function sinceStart(
  rollout: Rollout | undefined,
  node: NodeView,
  work: Started['work'],
  reconcile: Reconcile,
): NodeProgress {
  const key = `${node.uid} ${work.jobUID}`
  const job = reconcile.jobOn(node, work.jobUID) ?? completeForeignJob(node, work, reconcile)
  const visit: Started = {
    rollout,
    node,
    work,
    job,
    pods: reconcile.podsOf(work.jobUID),
    key,
    since: reconcile.timers.since('started', key).mono,
  }
  const { phase, blockers } = firstAnswer(SINCE_START, visit, reconcile)
  const limit =
    visit.failsAt === undefined
      ? {}
      : { failsAt: reconcile.now.wall + visit.failsAt - reconcile.now.mono }
  return inPhase(
    phase,
    ...(blockers.length === 0 ? [] : heartbeatReadBlockers(node, reconcile)),
    ...blockers.map((one) => ({ ...one, ...limit })),
  )
}

/** The last stage of a list always answers. */
function firstAnswer<V>(stages: readonly Stage<V>[], visit: V, reconcile: Reconcile): NodeProgress {
  for (const stage of stages) {
    const progress = stage(visit, reconcile)
    if (progress !== undefined) return progress
  }
  throw new Error('no stage says where the node stands')
}

/**
 * The Plan is gone or cannot be read. A node whose upgrade has started is driven to its verdict
 * before it is given back.
 */
export function walkOrphan(node: NodeView, work: Work, reconcile: Reconcile): void {
  if (!isStarted(work)) {
    giveBackUnstarted(node, work, 'the Plan is gone or cannot be read', reconcile)
    return
  }
  const { phase, blockers } = sinceStart(undefined, node, work, reconcile)
  reconcile.node(work.plan, node.name, phase, ...blockers)
}
