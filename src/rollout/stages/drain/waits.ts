/** When a drain stops waiting for a replacement. `give-up.ts` decides what happens then. */
import type { NodeView } from '../../reconcile/cluster-state.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { UnschedulablePod, WorkloadID } from '../../reconcile/workload.ts'
import { DOUBT_MS } from '../../workloads/pace.ts'
import { startLimitMs } from '../../workloads/stalls.ts'
import { strandedPods } from '../../workloads/stranded.ts'
import { tallyOf } from '../../workloads/tally.ts'
import type { ClaimedNode } from '../stage.ts'
import { mayKeepPods } from './skip.ts'

export interface ReplacementWait {
  readonly id: WorkloadID
  /** The workload's pods that stay on the node meanwhile. */
  readonly pods: readonly DrainPod[]
  /** No replacement can come, so there is nothing to wait for. */
  readonly isFutile: boolean
}

export interface EndedWait extends ReplacementWait {
  /** The pod for whose sake the wait was short. */
  readonly stranded?: UnschedulablePod
}

type WaitingDrain = Pick<ClaimedNode, 'rollout' | 'node'>

export const mayEndDrain = ({ rollout, node }: WaitingDrain): boolean =>
  mayKeepPods(rollout, node) || rollout.rules.drain.onTimeout === 'Proceed'

/** Empty while any of the waits continues. */
export function endedWaits(
  drain: WaitingDrain,
  waits: readonly ReplacementWait[],
  reconcile: Reconcile,
): readonly EndedWait[] {
  const ended = waits.flatMap((wait) => endOfWait(drain, wait, reconcile) ?? [])
  return ended.length === waits.length ? ended : []
}

function endOfWait(
  { rollout, node }: WaitingDrain,
  wait: ReplacementWait,
  reconcile: Reconcile,
): EndedWait | undefined {
  const { id, pods, isFutile } = wait
  // Each pod that leaves starts the wait again.
  const hasLasted = (ms: number): boolean =>
    reconcile.timers.keepAndCheckElapsed(
      'replacementAwaited',
      `${node.uid} ${id} ${pods.length}`,
      ms,
    )
  if (isFutile || hasLasted(startLimitMs(id, reconcile))) return wait
  const { serving = [], steady = [], probeMs = 0 } = tallyOf(id, reconcile) ?? {}
  // Where the end of the wait stops the rollout, a pod gets the time that its probes ask for.
  const shortMs = mayEndDrain({ rollout, node }) ? DOUBT_MS : Math.max(DOUBT_MS, probeMs)
  if (!hasLasted(shortMs)) return undefined
  const stranded = strandedPods(reconcile).find(({ owner }) => owner !== id)
  const isSettling = serving.length > steady.length
  return stranded === undefined || isSettling ? undefined : { ...wait, stranded }
}

/** A failed read of the node's pods must not start its waits again. */
export function keepWaitsRunning(node: NodeView, { timers }: Reconcile): void {
  for (const subject of timers.subjects('replacementAwaited'))
    if (subject.startsWith(`${node.uid} `)) timers.keepRunning('replacementAwaited', subject)
}
