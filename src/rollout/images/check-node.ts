/** Checks one node for the images of a release, and repeats that until it has them. */
import { createHelperPod } from '../helper-pods/runner.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { planObstacle } from '../supervision/obstacles.ts'
import { payloadImageOf } from '../supervision/payload-image.ts'
import { attemptsOn, type ImageAttempt, resultOf } from './attempts.ts'
import { imageCheckPod } from './pod.ts'
import { type CheckedNode, type ImageCheck, nodesToCheck } from './wanted.ts'

/** Each pod may pull a whole release from the registry. */
const MAX_RUNNING = 20

/** The wait doubles with each attempt, because each reads the node's archives. */
const FIRST_RETRY_MS = 30_000
const MAX_RETRY_MS = 300_000

export type NodeImages =
  | { readonly is: 'Pending' }
  | { readonly is: 'Present' }
  | { readonly is: 'Missing'; readonly message: string }

export interface CheckRun {
  readonly check: ImageCheck
  /** The Plan that waits for the result. */
  readonly waiting: Rollout
}

/** Starts an attempt if one is due and there is room for it. */
export function checkImagesOn(
  subject: CheckedNode,
  run: CheckRun,
  reconcile: Reconcile,
): NodeImages {
  const { node, rollout } = subject
  const attempts = attemptsOn(node, run.check, reconcile)
  const result = resultOf(attempts)
  if (result?.is === 'Passed') return { is: 'Present' }
  const obstacle = planObstacle(rollout, reconcile)
  if (obstacle !== undefined) {
    const message = `node ${node.name} cannot be checked for images: ${obstacle.message}`
    return { is: 'Missing', message }
  }
  const [last] = attempts
  if (last === undefined || isRetryDue(last, reconcile))
    start(subject, run, (last?.number ?? 0) + 1, reconcile)
  if (result?.is !== 'Failed') return { is: 'Pending' }
  return { is: 'Missing', message: `node ${node.name} ${result.problem}` }
}

function isRetryDue({ is, pod, number }: ImageAttempt, { timers }: Reconcile): boolean {
  const waitMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** (number - 1))
  return is === 'Failed' && timers.keepAndCheckElapsed('imagesMissing', pod.uid, waitMs)
}

function start(
  subject: CheckedNode,
  { check, waiting }: CheckRun,
  attempt: number,
  reconcile: Reconcile,
): void {
  const runtime = payloadImageOf(reconcile)
  const running = runningOn(check, reconcile)
  const { node } = subject
  if (runtime === undefined || running.has(node.name) || running.size >= MAX_RUNNING) return
  running.add(node.name)
  const { settings } = reconcile.cluster
  const waitingPlan = waiting.ref.name
  const pod = imageCheckPod({ ...subject, check, attempt, waitingPlan, runtime, settings })
  createHelperPod(pod, reconcile)
}

/** The names of the nodes that are being checked. One that has gone offline takes no room. */
const runningOn = (check: ImageCheck, reconcile: Reconcile): Set<string> =>
  reconcile.once(`checking images ${check.id}`, () => {
    const running = nodesToCheck(reconcile).filter(
      ({ node }) =>
        node.ready === 'True' && attemptsOn(node, check, reconcile)[0]?.is === 'Running',
    )
    return new Set(running.map(({ node }) => node.name))
  })
