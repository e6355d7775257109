/** Reads the pods that have checked a node for images. They hold the results. */
import { LABEL_IMAGE_ATTEMPT, LABEL_IMAGE_LIST } from '../../api/names.ts'
import { IMAGE_CHECK_ROLE } from '../../api/state/image-list.ts'
import { groupedBy } from '../../base/cached.ts'
import { bounded } from '../../base/plain-text.ts'
import { podsOfRole } from '../helper-pods/runner.ts'
import { helperPodState } from '../helper-pods/state.ts'
import type { NodeView, PodView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { ImageCheck } from './wanted.ts'

/** The kubelet has tried twice by then, so one hiccup of a registry stalls nothing. */
const PULL_ERRORS_MS = 30_000

/** The payload reads archives and pulls for up to 4 minutes each. */
const LIMIT_MINUTES = 15

const MAX_PROBLEM_LENGTH = 1_000

export type ImageAttempt = { readonly pod: PodView; readonly number: number } & (
  | { readonly is: 'Running' }
  | { readonly is: 'Passed' }
  /** `problem` follows the node's name in a sentence. */
  | { readonly is: 'Failed'; readonly problem: string }
)

export const imagePods = (reconcile: Reconcile): readonly PodView[] =>
  podsOfRole(IMAGE_CHECK_ROLE, reconcile)

/** The newest first. A pod that is older than the Node has checked another machine. */
export function attemptsOn(
  node: NodeView,
  { id }: ImageCheck,
  reconcile: Reconcile,
): ImageAttempt[] {
  const byNode = reconcile.once('image pods by node', () =>
    groupedBy(imagePods(reconcile), (pod) => pod.node),
  )
  return (byNode.get(node.name) ?? [])
    .filter(
      ({ labels, createdAt }) => labels[LABEL_IMAGE_LIST] === id && createdAt >= node.createdAt,
    )
    .map((pod) => attemptOf(pod, reconcile))
    .toSorted((a, b) => b.number - a.number)
}

/** A failure stands until a later attempt has ended, so that the Plan's status does not flap. */
export const resultOf = (attempts: readonly ImageAttempt[]): ImageAttempt | undefined =>
  attempts.find(({ is }) => is === 'Passed') ?? attempts.find(({ is }) => is === 'Failed')

function attemptOf(pod: PodView, reconcile: Reconcile): ImageAttempt {
  const number = Number(pod.labels[LABEL_IMAGE_ATTEMPT]) || 1
  if (pod.payloadResult?.result === 'Prepared') return { pod, number, is: 'Passed' }
  const problem = problemOf(pod, reconcile)
  if (problem === undefined) return { pod, number, is: 'Running' }
  return { pod, number, is: 'Failed', problem: bounded(problem, MAX_PROBLEM_LENGTH) }
}

function problemOf(pod: PodView, { timers }: Reconcile): string | undefined {
  const { payloadResult, phase, waiting } = pod
  const unchecked = (why: string): string => `cannot be checked for images: ${why}`
  if (payloadResult?.result === 'ImageMissing') return payloadResult.message
  if (payloadResult !== undefined) return unchecked(payloadResult.message)
  const state = helperPodState(pod)
  if (state.is === 'Removed')
    return unchecked(`the kubelet rejected or evicted pod ${pod.name}: ${state.message}`)
  if (state.is === 'Crashed')
    return unchecked(`pod ${pod.name} ended with exit code ${state.code} ${state.message}`.trim())
  if (state.is === 'Ended') return unchecked(`pod ${pod.name} has ended without a result`)
  const isOverdue = timers.keepAndCheckElapsed('checkingImages', pod.uid, LIMIT_MINUTES * 60_000)
  if (
    state.is === 'CannotPull' &&
    timers.keepAndCheckElapsed('pullErrors', pod.uid, PULL_ERRORS_MS)
  )
    return `lacks an image that Drover needs: ${state.message}`
  if (!isOverdue) return undefined
  return unchecked(
    `pod ${pod.name} is still ${waiting?.reason ?? phase} after ${LIMIT_MINUTES} minutes`,
  )
}
