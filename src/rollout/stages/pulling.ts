/** Before the claim: the upgrade image is on the node, and the API server accepts the apply pod. */
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import { firstAttempt } from '../../api/attempt.ts'
import { LABEL_OUR_NODE, LABEL_PULLS, LABEL_ROLE } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import { withDefaultTag } from '../../kube/objects/image.ts'
import { safeName } from '../../suc/names.ts'
import { isWindowsNode } from '../../suc/pod.ts'
import { sharedJobName } from '../guards/node.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView, PodView } from '../reconcile/cluster-state.ts'
import { applyJob, jobInputOf } from './jobs/apply-job.ts'
import { pullMark, pullPod, pullPodName } from './jobs/helpers.ts'

/** A pull that takes longer does not keep other nodes waiting. */
const SLOW_PULL_MS = 120_000

/**
 * A pull pod that ended without pulling (evicted, refused by its kubelet) is made again after so
 * long.
 */
const PULL_RETRY_MS = 30_000

/**
 * Answers are forgotten after an hour. It is tried again before, so that no Plan seems to wait for
 * nothing in between.
 */
const ACCEPTED_MAX_AGE_MS = 2_700_000

/** A pod that was rejected is tried again after so long. */
const REJECTED_MAX_AGE_MS = 60_000

/**
 * Nodes of a Plan that fail to pull an image that none has pulled yet, before no further node
 * tries. The image is probably missing.
 */
const MAX_FAILED_PULLS = 5

/**
 * The same once a node has pulled it, so that an outage of the registry does not reach a whole
 * fleet.
 */
const MAX_FAILED_AFTER_PULL = 200

/**
 * Slow pulls that do not count as in progress. More than these mean that the registry is slow, and
 * further pulls would make it worse.
 */
const MAX_SLOW_PULLS = 20

/** The pulls of a Plan in one pass. */
export interface Pulls {
  readonly pods: ReadonlyMap<string, PodView>
  /** How many more nodes may pull. */
  left: number
  slow: number
  broken: number
}

const podNameOf = ({ plan, hash }: Rollout, node: NodeView): string =>
  pullPodName(plan.metadata.name, node.name, hash)

/** Keeps the node's pull pod, which is removed otherwise. */
export const keepPull = (rollout: Rollout, node: NodeView, reconcile: Reconcile): unknown =>
  reconcile.wantedPulls.add(podNameOf(rollout, node))

/** The image is on the node. If not, a pod of its own pulls it. */
export function imagePulled(
  rollout: Rollout,
  node: NodeView,
  pulls: Pulls,
  reconcile: Reconcile,
): Blocker | undefined {
  const name = podNameOf(rollout, node)
  const pod = pulls.pods.get(name)
  const byPod = { blockedBy: `Pod/${rollout.ref.namespace}/${name}` }
  // A pod from before the machine was set up anew has pulled onto another disk. It is not wanted,
  // so it is removed.
  if (pod !== undefined && pod.createdAt < node.createdAt)
    return blocker(
      'Pulling',
      `the pull pod on node ${node.name} is older than the node and is made anew`,
      byPod,
    )
  const owner = pod?.labels[LABEL_OUR_NODE]
  if (pod !== undefined && owner !== safeName(node.name))
    return sharedJobName(node.name, owner ?? '')
  const made = pod?.labels[LABEL_PULLS]
  const meant = () =>
    reconcile.once(`pulls ${rollout.key} ${isWindowsNode(node)}`, () =>
      pullMark(jobInputOf(rollout, node, reconcile)),
    )
  if (made !== undefined && made !== meant())
    return blocker(
      'Pulling',
      `the pull pod on node ${node.name} is from before an edit of the Plan and is made anew`,
      byPod,
    )
  const image = () => withDefaultTag(rollout.plan.spec.upgrade.image, rollout.version)
  const trouble = pod === undefined ? undefined : pullTrouble(pod, reconcile)
  if (trouble !== undefined) {
    pulls.broken++
    if (!trouble.again) reconcile.wantedPulls.add(name)
    return blocker(
      'ImageUnavailable',
      `node ${node.name} cannot pull ${image()}: ${trouble.message}`,
    )
  }
  if (pod === undefined && triesEnd(rollout, pulls, reconcile))
    return blocker(
      'ImageUnavailable',
      `${pulls.broken} nodes cannot pull ${image()}; no further node tries until one can`,
    )
  if (pod === undefined && node.ready === 'Unknown')
    return blocker('NodeNotReady', `node ${node.name} has stopped reporting`)
  reconcile.wantedPulls.add(name)
  if (pod === undefined || !hangs(pod, node, pulls, reconcile)) pulls.left--
  if (pod === undefined)
    reconcile.step(`pull ${name}`, [
      { do: 'createPod', pod: pullPod(jobInputOf(rollout, node, reconcile), meant()) },
    ])
  const run = `${rollout.key} ${rollout.hash}`
  if (pod?.pulled === true) {
    if (reconcile.timers.peek('pullBegun', run) !== undefined)
      reconcile.timers.since('pullEnded', run)
    return undefined
  }
  reconcile.timers.since('pullBegun', run)
  const detail = pod?.waiting === undefined ? '' : `: ${pod.waiting.reason} ${pod.waiting.message}`
  return blocker(
    'Pulling',
    `waiting for pod ${name} to pull the upgrade image on node ${node.name}${detail}`,
    byPod,
  )
}

/** The pods of the nodes that have tried stay, so that they go on when the image appears. */
function triesEnd(rollout: Rollout, { pods, broken }: Pulls, reconcile: Reconcile): boolean {
  if (broken < MAX_FAILED_PULLS || broken >= MAX_FAILED_AFTER_PULL)
    return broken >= MAX_FAILED_PULLS
  const { selected, label, hash, key } = rollout
  const hasPulled = (node: NodeView): boolean => {
    const { work, past } = recordOf(node)
    return (
      [node.labels[label], work?.hash, past?.[key]?.hash].includes(hash) ||
      pods.get(podNameOf(rollout, node))?.pulled === true
    )
  }
  return !reconcile.once(`pulled ${key}`, () => [...selected.values()].some(hasPulled))
}

/** The pull does not advance, so it must not keep other nodes from their turn. */
function hangs(pod: PodView, node: NodeView, pulls: Pulls, reconcile: Reconcile): boolean {
  if (pod.pulled) return false
  const isSlow = reconcile.timers.elapsed('pulling', pod.uid, SLOW_PULL_MS)
  return (
    pod.waiting?.reason === 'Unschedulable' ||
    node.ready !== 'True' ||
    (isSlow && ++pulls.slow <= MAX_SLOW_PULLS)
  )
}

/** Why a pod does not pull; `again` = it has ended and is to be made anew. */
function pullTrouble(
  pod: PodView,
  reconcile: Reconcile,
): { readonly message: string; readonly again: boolean } | undefined {
  if (pod.pulled) return undefined
  const { waiting } = pod
  if (
    waiting !== undefined &&
    /^(ErrImage|ImagePull|InvalidImage|ErrImageNeverPull)/.test(waiting.reason)
  )
    return { message: `${waiting.reason}: ${waiting.message}`, again: false }
  if (pod.phase !== 'Failed' && pod.phase !== 'Succeeded') return undefined
  const again = reconcile.timers.elapsed('pullPodEnded', pod.uid, PULL_RETRY_MS)
  return { message: `its pull pod ended (${pod.phase}) before the image was there`, again }
}

/**
 * The apply pod has passed a dry run of the API server. The pod of the first candidate stands for
 * all of the same hash.
 */
export function podAccepted(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  // Most edits leave the hash as it is.
  const key = `${rollout.key}/${rollout.hash}/${rollout.plan.metadata.generation}`
  const seen = reconcile.answer('dryRun', key)
  const accepted = seen?.ok === true
  if (accepted && reconcile.now.mono < seen.at + ACCEPTED_MAX_AGE_MS) return true
  const { metadata, spec } = applyJob({
    ...jobInputOf(rollout, node, reconcile),
    attempt: firstAttempt(rollout.ref.uid),
  })
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...spec?.template.metadata, name: metadata?.name ?? '' },
    spec: spec?.template.spec ?? { containers: [] },
  }
  const maxAgeMs = accepted
    ? ACCEPTED_MAX_AGE_MS
    : seen === undefined
      ? Number.POSITIVE_INFINITY
      : REJECTED_MAX_AGE_MS
  reconcile.ask('dryRun', key, maxAgeMs, { namespace: rollout.ref.namespace, pod })
  if (accepted) return true
  if (seen === undefined) return false
  const found =
    seen.refused === true
      ? blocker('PodRejected', `the API server refuses the apply pod: ${seen.error}`)
      : blocker('DryRunPending', `the apply pod could not be tried: ${seen.error}`)
  if (!reconcile.report(rollout.key).blockers.some(({ reason }) => reason === found.reason))
    reconcile.blockPlan(rollout.key, found)
  return false
}

export function pullPods(
  { ref: { namespace } }: Rollout,
  reconcile: Reconcile,
): ReadonlyMap<string, PodView> {
  const isPull = (pod: PodView): boolean =>
    pod.labels[LABEL_ROLE] === 'pull' && pod.namespace === namespace && !pod.deleting
  return reconcile.once(
    `pull pods ${namespace}`,
    () => new Map(reconcile.cluster.pods.filter(isPull).map((pod) => [pod.name, pod])),
  )
}
