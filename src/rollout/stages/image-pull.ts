/**
 * Checks before the claim: the upgrade image is on the node, and the API server accepts the upgrade
 * pod.
 */
import { LABEL_OUR_NODE, LABEL_PULLS } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { firstAttempt } from '../../api/state/attempt.ts'
import { withDefaultTag } from '../../kube/objects/image.ts'
import { safeName } from '../../suc/names.ts'
import { isWindowsNode } from '../../suc/pod.ts'
import { notReadyBlocker, sharedJobName } from '../guards/node-eligibility.ts'
import { createHelperPod, helperPods } from '../helper-pods/runner.ts'
import { helperPodState } from '../helper-pods/state.ts'
import type { NodeView, PodView } from '../reconcile/cluster-state.ts'
import { diskPressureNote } from '../reconcile/disk-pressure.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { repairsUnready } from '../reconcile/unready.ts'
import { applyJob, jobInputOf } from './jobs/apply-job.ts'
import { dryRunOf } from './jobs/dry-run.ts'
import { removalText } from './jobs/failing-pods.ts'
import { pullMark, pullPod, pullPodName } from './jobs/pull-pod.ts'
import { unscheduledBlocker } from './jobs/unscheduled-pods.ts'

/** A pull that takes longer does not keep other nodes waiting. */
const SLOW_PULL_MS = 120_000

/**
 * A pull pod that ended without pulling (evicted, or rejected by its kubelet) is recreated after
 * this long.
 */
const PULL_RETRY_MS = 30_000

/**
 * When this many nodes fail to pull an image that no node has pulled yet, no further node tries.
 * The image is probably missing.
 */
const MAX_FAILED_PULLS = 5

/**
 * The same limit once a node has pulled the image, so that a registry outage does not affect the
 * whole fleet.
 */
const MAX_FAILED_AFTER_PULL = 200

/**
 * Slow pulls that do not count as in progress. More than these mean that the registry is slow, and
 * further pulls would make it worse.
 */
const MAX_SLOW_PULLS = 20

/** The pulls of a Plan in one reconcile. */
export interface Pulls {
  /** How many more nodes may pull. */
  left: number
  /** The last this many of them have no free slot yet. */
  readonly ahead: number
  slow: number
  failed: number
}

const podNameOf = ({ plan, hash }: Rollout, node: NodeView): string =>
  pullPodName(plan.metadata.name, node.name, hash)

export function findPullPod(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): PodView | undefined {
  const pod = helperPods(reconcile).get(podNameOf(rollout, node))
  return pod?.deleting === false ? pod : undefined
}

/** Keeps the node's pull pod, which would otherwise be deleted. */
export const keepPull = (rollout: Rollout, node: NodeView, reconcile: Reconcile): unknown =>
  reconcile.wantedPods.add(podNameOf(rollout, node))

/** Blocks until the upgrade image is on the node, and creates a pod that pulls it. */
export function requireImageOnNode(
  rollout: Rollout,
  node: NodeView,
  pulls: Pulls,
  reconcile: Reconcile,
): Blocker | undefined {
  const pull: Pull = { rollout, node, pulls, podName: podNameOf(rollout, node) }
  const pod = findPullPod(rollout, node, reconcile)
  if (pod === undefined) return reasonNotToPull(pull, reconcile) ?? beginPull(pull, reconcile)
  return (
    rejectUnfitPod(pull, pod, reconcile) ??
    countFailedPull(pull, pod, reconcile) ??
    followPull(pull, pod, reconcile)
  )
}

/** The pull of one node. */
interface Pull {
  readonly rollout: Rollout
  readonly node: NodeView
  readonly pulls: Pulls
  readonly podName: string
}

const imageOf = ({ plan, version }: Rollout): string =>
  withDefaultTag(plan.spec.upgrade.image, version)

/** The subject of the timers that measure a rollout's first pull. */
const runOf = ({ key, hash }: Rollout): string => `${key} ${hash}`

const expectedMark = ({ rollout, node }: Pull, reconcile: Reconcile): string =>
  reconcile.once(`pulls ${rollout.key} ${isWindowsNode(node)}`, () =>
    pullMark(jobInputOf(rollout, node, reconcile)),
  )

const blockedByPod = ({ rollout, podName }: Pull, message: string): Blocker =>
  blocker('Pulling', message, { blockedBy: `Pod/${rollout.ref.namespace}/${podName}` })

function waitingForPull(pull: Pull, waiting?: PodView['waiting']): Blocker {
  const detail = waiting === undefined ? '' : `: ${waiting.reason} ${waiting.message}`
  return blockedByPod(
    pull,
    `waiting for pod ${pull.podName} to pull the upgrade image on node ${pull.node.name}${detail}`,
  )
}

function reasonNotToPull(
  { rollout, node, pulls }: Pull,
  reconcile: Reconcile,
): Blocker | undefined {
  if (hasTooManyFailedPulls(rollout, pulls, reconcile))
    return blocker(
      'ImageUnavailable',
      `${pulls.failed} nodes cannot pull ${imageOf(rollout)}; ` +
        'pulls on other nodes are postponed until one of these nodes succeeds',
    )
  if (node.ready === 'Unknown')
    return blocker('NodeNotReady', `node ${node.name} has stopped reporting its status`)
  return undefined
}

function beginPull(pull: Pull, reconcile: Reconcile): Blocker {
  const { rollout, node, pulls } = pull
  pulls.left--
  const pod = pullPod(jobInputOf(rollout, node, reconcile), expectedMark(pull, reconcile))
  createHelperPod(pod, reconcile, { canWait: pulls.left < pulls.ahead })
  reconcile.timers.keepRunning('pullBegun', runOf(rollout))
  return waitingForPull(pull)
}

/** Such a pod is not marked as wanted, so it is deleted unless another node wants it. */
function rejectUnfitPod(pull: Pull, pod: PodView, reconcile: Reconcile): Blocker | undefined {
  const { node } = pull
  const recreating = (why: string): Blocker =>
    blockedByPod(pull, `recreating the image pull pod on node ${node.name} because ${why}`)
  // A pod from before the machine was reinstalled has pulled onto another disk.
  if (pod.createdAt < node.createdAt)
    return recreating('the pod was created before the current Node object')
  const owner = pod.labels[LABEL_OUR_NODE]
  if (owner !== safeName(node.name)) return sharedJobName(node.name, owner ?? '')
  const mark = pod.labels[LABEL_PULLS]
  if (mark !== undefined && mark !== expectedMark(pull, reconcile))
    return recreating('the Plan has changed')
  return undefined
}

function countFailedPull(
  { rollout, node, pulls, podName }: Pull,
  pod: PodView,
  reconcile: Reconcile,
): Blocker | undefined {
  const problem = pullProblem(pod, reconcile)
  if (problem === undefined) return undefined
  pulls.failed++
  if (!problem.recreate) reconcile.wantedPods.add(podName)
  return blocker(
    'ImageUnavailable',
    `node ${node.name} cannot pull ${imageOf(rollout)}: ${problem.message}${diskPressureNote(node)}`,
  )
}

function followPull(pull: Pull, pod: PodView, reconcile: Reconcile): Blocker | undefined {
  const { rollout, node, pulls } = pull
  const { timers } = reconcile
  reconcile.wantedPods.add(pull.podName)
  if (!isPullStuck(pod, node, pulls, reconcile)) pulls.left--
  const run = runOf(rollout)
  if (pod.pulled) {
    if (timers.keepOwnerAndPeek('pullBegun', run) !== undefined)
      timers.keepRunning('pullEnded', run)
    return undefined
  }
  timers.keepRunning('pullBegun', run)
  return whyPullPodWaits(rollout, node, pod, reconcile) ?? waitingForPull(pull, pod.waiting)
}

function whyPullPodWaits(
  rollout: Rollout,
  node: NodeView,
  pod: PodView,
  reconcile: Reconcile,
): Blocker | undefined {
  const unscheduled = unscheduledBlocker('Pulling', { rollout, node, pods: [pod] }, reconcile)
  if (unscheduled !== undefined) return unscheduled
  // A kubelet whose container runtime is down still reports, but can run no Job.
  if (
    repairsUnready(rollout, node) &&
    reconcile.timers.keepAndCheckElapsed('pulling', pod.uid, SLOW_PULL_MS)
  )
    return notReadyBlocker(rollout, node, `, has not started pod ${pod.name}`)
  return undefined
}

/**
 * The pull pods of the nodes that have tried are kept, so that they continue when the image
 * appears.
 */
function hasTooManyFailedPulls(rollout: Rollout, { failed }: Pulls, reconcile: Reconcile): boolean {
  if (failed < MAX_FAILED_PULLS || failed >= MAX_FAILED_AFTER_PULL)
    return failed >= MAX_FAILED_PULLS
  const { selected, label, hash, key } = rollout
  const hasPulled = (node: NodeView): boolean => {
    const { work, past } = recordOf(node)
    return (
      [node.labels[label], work?.hash, past?.[key]?.hash].includes(hash) ||
      findPullPod(rollout, node, reconcile)?.pulled === true
    )
  }
  return !reconcile.once(`pulled ${key}`, () => [...selected.values()].some(hasPulled))
}

/** A pull that makes no progress must not keep other nodes waiting. */
function isPullStuck(pod: PodView, node: NodeView, pulls: Pulls, reconcile: Reconcile): boolean {
  if (pod.pulled) return false
  const isSlow = reconcile.timers.keepAndCheckElapsed('pulling', pod.uid, SLOW_PULL_MS)
  return (
    helperPodState(pod).is === 'Unschedulable' ||
    node.ready !== 'True' ||
    (isSlow && ++pulls.slow <= MAX_SLOW_PULLS)
  )
}

/** Returns why a pod cannot pull. `recreate` is set when it has ended and should be replaced. */
function pullProblem(
  pod: PodView,
  reconcile: Reconcile,
): { readonly message: string; readonly recreate: boolean } | undefined {
  if (pod.pulled) return undefined
  const state = helperPodState(pod)
  if (state.is === 'Working' || state.is === 'Unschedulable') return undefined
  if (state.is === 'CannotPull')
    return { message: `${state.reason}: ${state.message}`, recreate: false }
  const recreate = reconcile.timers.keepAndCheckElapsed('pullPodEnded', pod.uid, PULL_RETRY_MS)
  if (state.is === 'Removed') return { message: removalText(pod), recreate }
  return {
    message: `the image pull pod ended (${pod.phase}) before the image was pulled`,
    recreate,
  }
}

/**
 * Returns whether the upgrade pod has passed a server-side dry run. The first candidate's pod
 * represents all pods of the same hash.
 */
export function isPodAccepted(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  const attempt = firstAttempt(rollout.ref.uid)
  const build = () => applyJob({ ...jobInputOf(rollout, node, reconcile), attempt })
  const dryRun = dryRunOf(rollout, '', build, reconcile)
  if (dryRun.is === 'accepted') return true
  if (dryRun.error === undefined) return false
  const found =
    dryRun.is === 'rejected'
      ? blocker('PodRejected', `the API server rejects the upgrade pod: ${dryRun.error}`)
      : blocker('DryRunPending', `cannot check the upgrade pod with a dry run: ${dryRun.error}`)
  if (!reconcile.report(rollout.key).blockers.some(({ reason }) => reason === found.reason))
    reconcile.blockPlan(rollout.key, found)
  return false
}
