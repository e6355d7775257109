/** Moves every node that holds a slot of a Plan, or works for it, one stage on. */
import { hold } from '../../api/reasons.ts'
import type { Outcome, Work } from '../../api/record.ts'
import { applyJobName } from '../../suc/names.ts'
import { notBlocked } from '../guards/blocked.ts'
import { checkPlan } from '../guards/guard.ts'
import { recordReadable } from '../guards/node.ts'
import { inCalendar, inWindow } from '../guards/time.ts'
import { claimKey, claimOf, isLeftBySuc, recordOf, slotName, workOn } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import { type NodeView, STALE_MS } from '../pass/world.ts'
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
  at,
  beatRefused,
  isStarted,
  type SlotAnswer,
  type Slots,
  type Stage,
  type Standing,
  type Started,
  type Visit,
} from './stage.ts'
import { heartbeatsAsked, holdsOn, starting, startStands } from './starting.ts'
import { upgrading } from './upgrading.ts'
import { agreed, verifying } from './verifying.ts'
import { enter } from './work.ts'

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

export function walkSlots(rollout: Rollout, pass: Pass): Slots {
  const kept = new Set<string>()
  const idle: Record<'again' | 'retry' | 'failed', NodeView[]> = {
    again: [],
    retry: [],
    failed: [],
  }
  // SUC's running Jobs count, whether or not SUC has written their nodes into `applying` yet.
  const adopted = (rollout.memory.adopt ?? []).filter(
    (hostname) => foreignOn(rollout, hostname, pass) !== undefined,
  )
  for (const hostname of new Set([...rollout.plan.status.applying, ...adopted])) {
    const node = pass.nodeAt(hostname)
    if (node === undefined) {
      pass.release(rollout.key, hostname)
      continue
    }
    const { slot, standing } = visitSlot(rollout, node, pass)
    if (standing !== undefined) pass.node(rollout.key, node.name, standing.phase, ...standing.holds)
    if (slot === 'release') {
      pass.release(rollout.key, hostname)
      continue
    }
    kept.add(hostname)
    if (slot !== 'keep') idle[slot].push(node)
  }
  for (const node of pass.recorded) {
    const work = workOn(node, rollout.key)
    const hostname = slotName(node)
    if (work === undefined || kept.has(hostname)) continue
    const { phase, holds } = moveOn(rollout, node, work, pass)
    pass.node(rollout.key, node.name, phase, ...holds)
    // Rancher and `prepare` read `applying`, which is to name each node whose upgrade has started.
    if (isStarted(work) && pass.slots(rollout.key).has(hostname)) kept.add(hostname)
  }
  return { kept: [...kept], ...idle }
}

/**
 * A node in `applying`. It is there for this Plan's work, for a failure, for a claim without a
 * record, or because SUC left it there.
 */
function visitSlot(rollout: Rollout, node: NodeView, pass: Pass): SlotAnswer {
  const unreadable = recordReadable(rollout, node, pass)
  if (unreadable !== undefined) return { slot: 'keep', standing: at('Pending', unreadable) }
  const { work, past: { [rollout.key]: past } = {} } = recordOf(node)
  if (work?.plan === rollout.key)
    return { slot: 'keep', standing: moveOn(rollout, node, work, pass) }
  // Another Plan works on the node, and the record is not ours to write. What SUC left to us waits
  // until then.
  if (work !== undefined && past === undefined && isLeftBySuc(rollout, node))
    return {
      slot: 'keep',
      standing: at('Pending', hold('NodeBusy', `Plan ${work.plan} works on node ${node.name}`)),
    }
  if (rollout.hash !== '' && node.labels[rollout.label] === rollout.hash) return { slot: 'release' }
  if (past !== undefined) return visitFailure(rollout, node, past, pass)
  const selected = rollout.selected.has(node.name)
  if (work !== undefined || (selected && notBlocked(rollout, node, pass) !== undefined))
    return { slot: 'release' }
  const entered = selected ? enterConfirmed(rollout, node, pass) : undefined
  if (entered !== undefined) return entered
  if (isLeftBySuc(rollout, node)) return adopt(rollout, node, pass)
  return {
    slot:
      selected && !pass.timers.elapsed('unknownClaim', claimKey(rollout, node), OTHERS_CLAIM_MS)
        ? 'keep'
        : 'release',
  }
}

function visitFailure(rollout: Rollout, node: NodeView, past: Outcome, pass: Pass): SlotAnswer {
  if (rollout.hash === '') return { slot: 'failed' }
  if (!rollout.selected.has(node.name)) return { slot: 'release' }
  const answer: SlotAnswer =
    past.hash === rollout.hash ? failed(rollout, node, past, pass) : { slot: 'again' }
  if (answer.slot !== 'again' && answer.slot !== 'retry') return answer
  const entered = enterConfirmed(rollout, node, pass)
  if (entered?.slot === 'keep') return entered
  // Before an automatic attempt nobody has looked at the machine, so it does not go back into
  // service.
  if (answer.slot === 'again' && failureReleased(rollout, node, pass))
    return { ...entered, slot: 'release' }
  // Other nodes may take their turn before it, so it has to be claimed again.
  pass.heldClaims.add(claimKey(rollout, node))
  return { ...entered, slot: answer.slot }
}

/**
 * Takes the node, unless a guard has closed meanwhile. Returns undefined when its claim is not
 * confirmed.
 */
function enterConfirmed(rollout: Rollout, node: NodeView, pass: Pass): SlotAnswer | undefined {
  const claim = claimKey(rollout, node)
  if (!pass.world.confirmed.has(claim)) return undefined
  const holds = [
    ...checkPlan([inWindow, inCalendar], rollout, pass),
    ...holdsOn(rollout, node, pass),
  ]
  const answer: SlotAnswer =
    holds.length > 0
      ? { slot: 'release', standing: at('Pending', ...holds) }
      : enter(rollout, node, pass)
  // The response to the record's write may have been lost, and the watch be late, so the slot waits
  // until the record shows.
  if (answer.slot === 'keep' || pass.timers.peek('recordWritten', claim) === undefined)
    return answer
  return pass.timers.elapsed('recordWritten', claim, STALE_MS + 1)
    ? answer
    : { ...answer, slot: 'keep' }
}

function moveOn(rollout: Rollout, node: NodeView, work: Work, pass: Pass): Standing {
  const { phase, holds } = isStarted(work)
    ? sinceStart(rollout, node, work, pass)
    : untilStart(rollout, node, work, pass)
  const note = work.drainSkipped === true ? `; the node is ${DRAIN_SKIPPED}` : ''
  return at(phase, ...holds.map((one) => ({ ...one, message: `${one.message}${note}` })))
}

function untilStart(rollout: Rollout, node: NodeView, work: Work, pass: Pass): Standing {
  const job = pass.jobNamed(
    rollout.ref.namespace,
    applyJobName(rollout.plan.metadata.name, node.name, work.hash),
  )
  // Its deadline runs, whatever the node waits for.
  if (job !== undefined) pass.timers.since('jobCreated', job.uid)
  const seen = pass.timers.since('claimed', claimOf(node, work))
  return firstAnswer(UNTIL_START, { rollout, node, work, job, seen }, pass)
}

function sinceStart(
  rollout: Rollout | undefined,
  node: NodeView,
  work: Started['work'],
  pass: Pass,
): Standing {
  const key = `${node.uid} ${work.jobUID}`
  const job = pass.jobOn(node, work.jobUID) ?? completeForeignJob(node, work, pass)
  const visit: Started = {
    rollout,
    node,
    work,
    job,
    pods: pass.podsOf(work.jobUID),
    key,
    since: pass.timers.since('started', key).mono,
  }
  const { phase, holds } = firstAnswer(SINCE_START, visit, pass)
  const limit =
    visit.failsAt === undefined ? {} : { failsAt: pass.now.wall + visit.failsAt - pass.now.mono }
  return at(
    phase,
    ...(holds.length === 0 ? [] : beatRefused(node, pass)),
    ...holds.map((one) => ({ ...one, ...limit })),
  )
}

/** The last stage of a list always answers. */
function firstAnswer<V>(stages: readonly Stage<V>[], visit: V, pass: Pass): Standing {
  for (const stage of stages) {
    const standing = stage(visit, pass)
    if (standing !== undefined) return standing
  }
  throw new Error('no stage says where the node stands')
}

/**
 * The Plan is gone or cannot be read. A node whose upgrade has started is driven to its verdict
 * before it is given back.
 */
export function walkOrphan(node: NodeView, work: Work, pass: Pass): void {
  if (!isStarted(work)) {
    giveBackUnstarted(node, work, 'the Plan is gone or cannot be read', pass)
    return
  }
  const { phase, holds } = sinceStart(undefined, node, work, pass)
  pass.node(work.plan, node.name, phase, ...holds)
}
