/**
 * The reconcile loop: gather the state of the cluster, decide, act. It runs on every change, and
 * when a timer is due.
 */
import { type PostResult, TEST_EVENT } from '../api/policy/notify.ts'
import { messageOf } from '../base/errors.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import type { Client } from '../kube/client/client.ts'
import type { EventRecorder } from '../kube/client/events.ts'
import type { Health } from '../observability/health.ts'
import type { Metrics } from '../observability/metrics.ts'
import { decide } from '../rollout/decide.ts'
import { type ReadRefusal, STALE_MS } from '../rollout/reconcile/cluster-state.ts'
import type { Decision } from '../rollout/reconcile/decision.ts'
import { type Question, questionKey } from '../rollout/reconcile/questions.ts'
import { reportRefusal } from '../rollout/status/stopped.ts'
import { createAct } from './act/act.ts'
import { createConfirm } from './act/confirm-claims.ts'
import { createNotifier } from './act/notifier.ts'
import { createWebhookTester } from './act/webhook-tester.ts'
import { createGather } from './gather/gather.ts'
import { createLeaderCache, updateLeaderCache } from './gather/leader-cache.ts'
import { delayAfterReconcile, type ReconcilePace } from './reconcile-delay.ts'
import type { ReconcileQueue } from './reconcile-queue.ts'
import { createRolloutMetrics } from './rollout-metrics.ts'
import type { Caches } from './watch/caches.ts'

/**
 * Longest time between two reconciles. It keeps the liveness probe passing and limits the effect of
 * a lost wake-up.
 */
const RESYNC_MS = 30_000
/** How soon to check again whether an interrupted watch has caught up. */
const INTERRUPTED_MS = 500

export interface LoopOptions {
  readonly process: Process
  readonly client: Client
  readonly settings: Settings
  readonly caches: Caches
  readonly queue: ReconcileQueue
  readonly events: EventRecorder
  readonly metrics: Metrics
  readonly health: Health
  readonly leading: () => boolean
  /** Claims no more nodes, and releases those whose upgrade has not started. */
  readonly uninstalling?: boolean
  /**
   * Called when the API server did not store all fields of a Plan's status. It calls `repaired` when
   * the CRDs are up to date again.
   */
  readonly pruned: (repaired: () => void) => void
  readonly signal: AbortSignal
}

/**
 * Runs while this replica leads. Returns after the signal has aborted and all running steps have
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
  const leaderCache = createLeaderCache()
  const wake = () => queue.add()
  function expire(question: Question): void {
    leaderCache.expired.add(questionKey(question))
    wake()
  }
  const gather = createGather(
    { process, client, settings, caches, metrics, uninstalling, expire },
    leaderCache,
    wake,
  )
  const confirm = createConfirm(client, gather.cluster)
  const act = createAct({
    process,
    client,
    caches,
    leaderCache,
    events,
    metrics,
    confirm,
    leading,
    pruned,
    ended: wake,
  })
  const posted = (webhook: string, result: PostResult): void => {
    leaderCache.lastPosts.set(webhook, result)
    wake()
  }
  const notifier = createNotifier({
    process,
    client,
    events,
    metrics,
    notified: leaderCache.notified,
    closed: wake,
    posted,
    signal,
  })
  const tester = createWebhookTester({
    process,
    client,
    tested: leaderCache.tested,
    finished: wake,
    posted,
    signal,
  })
  const updateMetrics = createRolloutMetrics(metrics, clock)
  let reconcileID = 0
  wake()
  while (!signal.aborted) {
    if (!(await queue.next(signal))) break
    const began = clock.mono()
    let pace: ReconcilePace = 'Calm'
    try {
      health.heartbeat()
      const interrupted = caches.watchFailures.interrupted()
      if (interrupted) queue.addAfter(INTERRUPTED_MS)
      const silent = interrupted || !caches.synced() ? undefined : silentWatch()
      if (caches.synced() && !interrupted && silent === undefined) pace = reconcile()
      else if (caches.plans.synced && !caches.watchFailures.unreachable()) {
        const cluster = gather.cluster()
        updateMetrics(cluster)
        act.start(reportRefusal({ ...cluster, refusal: cluster.refusal ?? silent }), ++reconcileID)
      }
      metrics.reconciled('success', (clock.mono() - began) / 1000)
    } catch (error) {
      metrics.reconciled('error', (clock.mono() - began) / 1000)
      log.error('reconcile failed', {
        error: messageOf(error),
        stack: error instanceof Error ? error.stack : undefined,
      })
    }
    queue.done()
    queue.addAfter(RESYNC_MS)
    const delayMs = delayAfterReconcile(clock.mono() - began, caches.nodes.size, pace)
    try {
      await clock.sleep(delayMs, signal)
    } catch {
      break
    }
  }
  await act.idle()

  /** Returns the first watch that has been silent for too long; undefined when there is none. */
  function silentWatch(): ReadRefusal | undefined {
    const now = clock.mono()
    const { plans, nodes, jobs, pods } = caches
    const silent = Object.entries({ plans, nodes, jobs, pods }).find(
      ([, store]) => now - (store.freshness ?? 0) > STALE_MS,
    )
    if (silent === undefined) return undefined
    const message =
      `the watch on ${silent[0]} has received nothing from the API server for ` +
      `${STALE_MS / 60_000} minutes`
    log.warn('caches are stale, skipping the reconcile', { reason: message })
    return { message, endedBy: 'cluster' }
  }

  function reconcile(): ReconcilePace {
    const cluster = gather.cluster()
    const decision: Decision = decide(cluster)
    updateLeaderCache(leaderCache, decision, cluster)
    updateMetrics(cluster, decision)
    notifier.offer(decision.notifications.filter(({ message }) => message.event !== TEST_EVENT))
    tester.offer(decision.notifications.filter(({ message }) => message.event === TEST_EVENT))
    const due = [
      decision.wakeAt,
      gather.fetch(decision.questions),
      act.start(decision.steps, ++reconcileID),
    ].filter((at) => at !== undefined)
    if (due.length > 0) queue.addAfter(Math.max(1, Math.min(...due) - clock.mono()))
    return decision.steps.every(({ canWait }) => canWait) ? 'Calm' : 'Urgent'
  }
}
