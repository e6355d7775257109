/**
 * Says when the next reconcile is due. Each reconcile covers all Plans, so any number of requests
 * lead to one. A request during a reconcile leads to another after it.
 */
import { linkedController, whenAborted } from '../base/abort.ts'
import type { Clock } from '../base/clock.ts'
import type { QueueFigures } from '../observability/metrics.ts'

export interface ReconcileQueue {
  add(): void
  /** Like `add`, but in `ms` milliseconds. Of several delays, the earliest applies. */
  addAfter(ms: number): void
  /** Waits until a reconcile is due, and counts it as running. False once the signal has aborted. */
  next(signal: AbortSignal): Promise<boolean>
  /** Ends the reconcile that `next` began. */
  done(): void
  metrics(): QueueFigures
}

/** Times are monotonic. */
type State =
  | { readonly is: 'Idle' }
  | { readonly is: 'Due'; readonly since: number }
  | { readonly is: 'Running'; readonly since: number; readonly isDueAgain: boolean }

export function createReconcileQueue(clock: Clock): ReconcileQueue {
  let state: State = { is: 'Idle' }
  let delayedUntil = Number.POSITIVE_INFINITY
  const waiters = new Set<() => void>()
  let adds = 0
  const queueDurationMs = { sum: 0, count: 0 }
  const workDurationMs = { sum: 0, count: 0 }

  function wake(): void {
    for (const waiter of waiters) waiter()
  }

  function request(): void {
    if (state.is === 'Due' || (state.is === 'Running' && state.isDueAgain)) return
    adds += 1
    state =
      state.is === 'Running' ? { ...state, isDueAgain: true } : { is: 'Due', since: clock.mono() }
  }

  /** Waits until something is added, the delay has passed, or the signal aborts. */
  async function pause(signal: AbortSignal): Promise<void> {
    const { controller, unlink } = linkedController(signal)
    const wakeUp = (): void => controller.abort()
    waiters.add(wakeUp)
    try {
      if (delayedUntil === Number.POSITIVE_INFINITY) await whenAborted(controller.signal)
      else await clock.sleep(Math.max(0, delayedUntil - clock.mono()), controller.signal)
    } catch {
      // Woken early.
    } finally {
      waiters.delete(wakeUp)
      unlink()
    }
  }

  return {
    add() {
      request()
      wake()
    },
    addAfter(ms) {
      const until = clock.mono() + Math.max(0, ms)
      if (delayedUntil <= until) return
      delayedUntil = until
      wake()
    },
    async next(signal) {
      while (!signal.aborted) {
        if (delayedUntil <= clock.mono()) {
          delayedUntil = Number.POSITIVE_INFINITY
          request()
        }
        if (state.is === 'Due') {
          queueDurationMs.sum += clock.mono() - state.since
          queueDurationMs.count += 1
          state = { is: 'Running', since: clock.mono(), isDueAgain: false }
          return true
        }
        await pause(signal)
      }
      return false
    },
    done() {
      if (state.is !== 'Running') return
      workDurationMs.sum += clock.mono() - state.since
      workDurationMs.count += 1
      state = state.isDueAgain ? { is: 'Due', since: clock.mono() } : { is: 'Idle' }
      wake()
    },
    metrics() {
      const runningMs = state.is === 'Running' ? clock.mono() - state.since : 0
      return {
        depth: state.is === 'Due' ? 1 : 0,
        adds,
        // A reconcile that fails is not repeated before the next change or timer.
        retries: 0,
        queueDurationMs: { ...queueDurationMs },
        workDurationMs: { ...workDurationMs },
        unfinishedWorkMs: runningMs,
        longestRunningMs: runningMs,
      }
    },
  }
}
