/** The probes before and after a node's upgrade. Each starts during a wait that exists anyway. */
import { ANNOTATION_SKIP_PROBE } from '../../api/names.ts'
import {
  knownProbeChecks,
  type NodeProbe,
  PROBE_CHECKS,
  type ProbeCheck,
} from '../../api/pods/probe.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { isMachineIntact } from '../../api/state/record.ts'
import { runEarlyProbe } from '../probe/early.ts'
import {
  isProbeEnabled,
  probeBaselineOf,
  type ProbeVerdict,
  verifyNetwork,
  wantsProbe,
} from '../probe/evaluate.ts'
import { probeNode } from '../probe/probe-node.ts'
import { claimOf, isLinuxMachine, patchWork, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { recordWork } from './claim.ts'
import { hasPodSucceeded, upgradedResultIn } from './jobs/payload-result.ts'
import { fail } from './outcomes.ts'
import {
  type ClaimedNode,
  hasJobOfClaim,
  inPhase,
  type Stage,
  type StartedUpgrade,
} from './stage.ts'

/** Short, because a cluster in which a check never passes waits this long for each node. */
export const BASELINE_TRY_MS = 5_000
const BASELINE_START_MS = 60_000

const needsBaseline = (visit: ClaimedNode): boolean =>
  visit.work.probe === undefined &&
  wantsProbe(visit.rollout) &&
  isLinuxMachine(visit.node) &&
  !hasJobOfClaim(visit)

function takeBaseline(
  { node, work }: ClaimedNode,
  startMs: number | undefined,
  reconcile: Reconcile,
): NodeProbe | undefined {
  // A new baseline would excuse what the failed attempt has broken.
  const failure = recordOf(node).past?.[work.plan]
  if (failure?.probe !== undefined && !isMachineIntact(failure)) return failure.probe
  const occasion = `before ${claimOf(node, work)}`
  const isOnlyNode = reconcile.cluster.nodes.length === 1
  const checks = PROBE_CHECKS.filter((check) => check !== 'Peer' || !isOnlyNode)
  const run = { node, occasion, checks, tryMs: BASELINE_TRY_MS, startMs, rejectedMs: 0 }
  return probeBaselineOf(probeNode(run, reconcile), checks)
}

/** Has no deadline, because the Jobs that follow may still be pulling the same image. */
export const startBaselineProbe: Stage<ClaimedNode> = (visit, reconcile) => {
  if (needsBaseline(visit)) takeBaseline(visit, undefined, reconcile)
  return undefined
}

export const requireProbeBaseline: Stage<ClaimedNode> = (visit, reconcile) => {
  if (!needsBaseline(visit)) return undefined
  const probe = takeBaseline(visit, BASELINE_START_MS, reconcile)
  if (probe !== undefined) {
    visit.work = { ...visit.work, probe }
    return undefined
  }
  recordWork(visit, reconcile)
  return inPhase('Preflight', blocker('Preparing', 'checking the pod network before the upgrade'))
}

function checksToRepeat(
  { rollout, node, work }: StartedUpgrade,
  reconcile: Reconcile,
): readonly ProbeCheck[] {
  if (work.provenAt !== undefined) return []
  // A kubelet can write the record, so that alone must not create pods.
  if (rollout === undefined || !reconcile.hasSlot(work.plan, node)) return []
  return isProbeEnabled(rollout, work.target) ? knownProbeChecks(work.probe?.passed) : []
}

/** Starts or continues the early probe, and returns whether it has passed. */
export function probeDuringPayload(started: StartedUpgrade, reconcile: Reconcile): boolean {
  const { node, work, pods, key } = started
  const checks = checksToRepeat(started, reconcile)
  if (checks.length === 0) return false
  const isPayloadRunning = pods.some(
    (pod) => pod.phase === 'Running' && pod.payloadImage !== undefined && !hasPodSucceeded(pod),
  )
  return reconcile.once(`early probe ${key}`, () =>
    runEarlyProbe({ node, work, checks, isPayloadRunning }, reconcile),
  )
}

/** Starts or continues the probe. Returns undefined if there is nothing to verify. */
export function probeUpgradedNode(
  started: StartedUpgrade,
  reconcile: Reconcile,
): ProbeVerdict | undefined {
  const { node, pods, key } = started
  const checks = checksToRepeat(started, reconcile)
  if (checks.length === 0) return undefined
  const wasStable = upgradedResultIn(pods)?.stable !== undefined
  if (wasStable && probeDuringPayload(started, reconcile))
    return { is: 'Done', unchecked: undefined }
  return reconcile.once(`probe ${key}`, () =>
    verifyNetwork(node, `after ${key}`, checks, reconcile),
  )
}

export const requireNetworkVerified: Stage<StartedUpgrade> = (started, reconcile) => {
  const { node, work, key } = started
  const verdict = probeUpgradedNode(started, reconcile)
  if (verdict === undefined) return undefined
  if (verdict.is === 'Done') {
    const { unchecked } = verdict
    if (unchecked === undefined) return undefined
    // Without checks left, the probe does not run again.
    reconcile.step(node.name, [patchWork(node, { ...work, probe: { passed: [], unchecked } })])
    return inPhase('Verifying')
  }
  if (verdict.is === 'Pending') {
    reconcile.timers.keepRunning('waitsForEnd', key)
    return inPhase('Verifying', blocker('Verifying', verdict.message))
  }
  const override = `${ANNOTATION_SKIP_PROBE}=${toReleaseForm(work.target)}`
  const message = `${verdict.message}; to continue anyway, annotate the Plan with ${override}`
  return fail(started, { reason: 'NetworkBroken', message, intact: false }, reconcile)
}
