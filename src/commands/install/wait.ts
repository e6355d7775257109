/** Waits until a pod of the new controller is the leader, or is ready to be. */
import { DroverError, messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { upToFive } from '../../base/text.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { missingPermissions, neededPermissions } from '../../controller/public/installation.ts'
import type { Client } from '../../kube/client/client.ts'
import { DEPLOYMENT } from './manifest.ts'
import {
  type InstallProgress,
  installProgressOf,
  standbyProgressOf,
  type StartObstacle,
} from './progress.ts'
import { readReplicas, type Replicas } from './replicas.ts'

export interface WaitOptions {
  readonly timeoutMs: number
  /** Called when something new stops the controller. It may still resolve. */
  readonly onObstacle: (obstacle: StartObstacle) => void
  /** Ends the error's hint. */
  readonly advice: string
}

const POLL_MS = 500
/** A controller with its permissions is the leader by then, unless it waits for another one. */
const REVIEW_AFTER_MS = 15_000

/**
 * Returns the name of the leader's pod.
 * @throws DroverError `NoLeader`, with the reason
 */
export const waitForLeader = (
  process: Process,
  client: Client,
  settings: Settings,
  options: WaitOptions,
  signal: AbortSignal,
): Promise<string> => waitForPod(installProgressOf, process, client, settings, options, signal)

/**
 * Returns when a pod is Ready, and has the permissions to take over.
 * @throws DroverError `NoLeader`, with the reason
 */
export async function waitForStandby(
  process: Process,
  client: Client,
  settings: Settings,
  options: WaitOptions,
  signal: AbortSignal,
): Promise<void> {
  await waitForPod(standbyProgressOf, process, client, settings, options, signal)
  const obstacle = await reviewPermissions(client, settings, signal)
  if (obstacle !== undefined)
    throw new DroverError('NoLeader', `the new controller cannot take over: ${obstacle.message}`, {
      retry: 'never',
      hint: `${obstacle.fix}. ${options.advice}`,
    })
}

async function waitForPod(
  progressOf: (replicas: Replicas) => InstallProgress,
  { clock }: Process,
  client: Client,
  settings: Settings,
  { timeoutMs, onObstacle, advice }: WaitOptions,
  signal: AbortSignal,
): Promise<string> {
  const began = clock.mono()
  const reported = new Set<StartObstacle['reason']>()
  let review: Promise<StartObstacle | undefined> | undefined
  for (;;) {
    // During a rollout, the API server may be restarting.
    const progress = await readReplicas(client, settings).then(progressOf, unreadable)
    signal.throwIfAborted()
    if (progress.is === 'Leading') return progress.leader
    if (progress.is === 'StandingBy') return progress.pod
    const waitedMs = clock.mono() - began
    if (progress.is === 'Running' && waitedMs >= Math.min(REVIEW_AFTER_MS, timeoutMs))
      review ??= reviewPermissions(client, settings, signal)
    const obstacle = progress.is === 'Blocked' ? progress : await review
    if (waitedMs >= timeoutMs)
      throw new DroverError(
        'NoLeader',
        `the new controller is not running after ${formatSpan(timeoutMs)}: ${(obstacle ?? progress).message}`,
        { retry: 'never', hint: obstacle === undefined ? advice : `${obstacle.fix}. ${advice}` },
      )
    if (obstacle !== undefined && !reported.has(obstacle.reason)) {
      reported.add(obstacle.reason)
      onObstacle(obstacle)
    }
    await clock.sleep(POLL_MS, signal)
  }
}

const unreadable = (error: unknown): InstallProgress => ({
  is: 'Starting',
  message: messageOf(error),
})

async function reviewPermissions(
  client: Client,
  { namespace, name }: Settings,
  signal: AbortSignal,
): Promise<StartObstacle | undefined> {
  const account = { namespace, name: DEPLOYMENT }
  const needed = neededPermissions(namespace, name)
  // Without the review, the error still says how far the pods have come.
  const missing = await missingPermissions(client, needed, signal, account).catch(() => [])
  if (missing.length === 0) return undefined
  return {
    reason: 'Permission',
    message: `the ServiceAccount ${DEPLOYMENT} may not ${upToFive(missing.map(({ access }) => access))}`,
    fix: "Grant these permissions in Drover's roles",
  }
}
