/**
 * The main loop: gather the state of the cluster, decide, act. It repeats on every change, and when
 * something is due.
 */
import { messageOf } from '../base/errors.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import type { Client } from '../kube/client/client.ts'
import type { EventRecorder } from '../kube/client/events.ts'
import type { Queue } from '../kube/client/queue.ts'
import type { Health } from '../observability/health.ts'
import type { Metrics } from '../observability/metrics.ts'
import { reportRefusal } from '../rollout/status/stopped.ts'
import { decide } from '../rollout/decide.ts'
import type { Decision } from '../rollout/reconcile/decision.ts'
import { type Refusal, STALE_MS } from '../rollout/reconcile/cluster-state.ts'
import { createAct } from './act/act.ts'
import type { Caches } from './watch/caches.ts'
import { createConfirm } from './act/confirm.ts'
import { createGather } from './gather/gather.ts'
import { createLeaderCache, remember } from './gather/leader-cache.ts'
import { createNotifier } from './act/notifier.ts'
import { settleAfter } from './pace.ts'
import { createTally } from './tally.ts'

/**
 * Longest time between two passes. It keeps the liveness probe succeeding and limits the effect of
 * a lost wake-up.
 */
const RESYNC_MS = 30_000
/** How soon to check again whether an interrupted watch has caught up. */
const INTERRUPTED_MS = 500

export const PASS = 'pass'

export interface LoopOptions {
  readonly process: Process
  readonly client: Client
  readonly settings: Settings
  readonly caches: Caches
  readonly queue: Queue
  readonly events: EventRecorder
  readonly metrics: Metrics
  readonly health: Health
  readonly leading: () => boolean
  /** Takes no more nodes, and gives back those whose upgrade has not started. */
  readonly uninstalling?: boolean
  /** Called when the API server did not store all fields of a Plan's status. */
  readonly pruned: () => void
  readonly signal: AbortSignal
}

/**
 * Runs while this replica leads. Returns after the signal has aborted and every step under way has
 * ended.
 */
export async function runLoop({
  process,
  client,
  settings,
  caches,
  queue,
  events,
  metrics,
  health,
  leading,
  pruned,
  uninstalling,
  signal,
}: LoopOptions): Promise<void> {
  const { clock, log } = process
  const memory = createLeaderCache()
  const wake = () => queue.add(PASS)
  const gather = createGather(
    { process, client, settings, caches, metrics, uninstalling },
    memory,
    wake,
  )
  const confirm = createConfirm(client, gather.cluster)
  const act = createAct({
    process,
    client,
    caches,
    memory,
    events,
    metrics,
    confirm,
    leading,
    pruned,
    ended: wake,
  })
  const notifier = createNotifier({
    process,
    client,
    events,
    metrics,
    notified: memory.notified,
    closed: wake,
    signal,
  })
  const tally = createTally(metrics, clock)
  let passes = 0
  wake()
  while (!signal.aborted) {
    const key = await queue.next(signal)
    if (key === undefined) break
    const began = clock.mono()
    try {
      health.beat()
      const interrupted = caches.troubles.interrupted()
      if (interrupted) queue.addAfter(PASS, INTERRUPTED_MS)
      const silent = interrupted || !caches.synced() ? undefined : silentWatch()
      if (caches.synced() && !interrupted && silent === undefined) pass()
      else if (caches.plans.synced && !caches.troubles.unreachable()) {
        const cluster = gather.cluster()
        tally(cluster)
        act.start(reportRefusal({ ...cluster, refusal: cluster.refusal ?? silent }), ++passes)
      }
      metrics.reconciled('success', (clock.mono() - began) / 1000)
    } catch (error) {
      metrics.reconciled('error', (clock.mono() - began) / 1000)
      log.error('pass failed', {
        error: messageOf(error),
        stack: error instanceof Error ? error.stack : undefined,
      })
    }
    queue.done(key)
    queue.addAfter(PASS, RESYNC_MS)
    try {
      await clock.sleep(settleAfter(clock.mono() - began), signal)
    } catch {
      break
    }
  }
  await act.idle()

  /** Returns the first watch that has been silent for too long; undefined when there is none. */
  function silentWatch(): Refusal | undefined {
    const now = clock.mono()
    const { plans, nodes, jobs, pods } = caches
    const silent = Object.entries({ plans, nodes, jobs, pods }).find(
      ([, store]) => now - (store.freshness ?? 0) > STALE_MS,
    )
    if (silent === undefined) return undefined
    const message = `the watch of ${silent[0]} has been silent for ${STALE_MS / 60_000} minutes`
    log.warn('caches are stale, deciding nothing', { reason: message })
    return { message, endedBy: 'cluster' }
  }

  function pass(): void {
    const cluster = gather.cluster()
    const decision: Decision = decide(cluster)
    remember(memory, decision, cluster)
    tally(cluster, decision)
    notifier.offer(decision.notifications)
    const due = [
      decision.wakeAt,
      gather.fetch(decision.questions),
      act.start(decision.steps, ++passes),
    ].filter((at) => at !== undefined)
    if (due.length > 0) queue.addAfter(PASS, Math.max(1, Math.min(...due) - clock.mono()))
  }
}
