import { performance } from 'node:perf_hooks'

/**
 * Time as a process sees it. Measure durations with `mono`; `wall` is for times that people and the
 * API server read.
 */
export interface Clock {
  /** Milliseconds since the epoch. May jump. */
  wall(): number
  /** Milliseconds since an arbitrary start. Never goes back. */
  mono(): number
  /** Resolves after `ms` milliseconds; rejects with the signal's reason when it aborts first. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}

let last = { wallMs: 0, text: '1970-01-01T00:00:00Z' }

/**
 * RFC 3339 in whole seconds, the format of `metav1.Time`. Caches the last result, because a
 * reconcile writes the same time into every condition.
 */
export function formatTime(wallMs: number): string {
  if (wallMs !== last.wallMs)
    last = { wallMs, text: `${new Date(wallMs).toISOString().slice(0, 19)}Z` }
  return last.text
}

/** RFC 3339 with microseconds, the format of `metav1.MicroTime`. */
export function formatMicroTime(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 23)}000Z`
}

/** Almost 25 days. Node.js fires a longer timer at once. */
const MAX_TIMER_MS = 2 ** 31 - 1

export const systemClock: Clock = {
  wall: () => Date.now(),
  mono: () => performance.now(),
  // Not node:timers/promises, which creates an error with a stack trace for each sleep that ends
  // early. Each request ends one.
  sleep(ms, signal) {
    if (ms > MAX_TIMER_MS)
      return systemClock
        .sleep(MAX_TIMER_MS, signal)
        .then(() => systemClock.sleep(ms - MAX_TIMER_MS, signal))
    return new Promise((resolve, reject) => {
      const interrupt = (): void => {
        clearTimeout(timer)
        reject(signal?.reason as Error)
      }
      const timer = setTimeout(
        () => {
          signal?.removeEventListener('abort', interrupt)
          resolve()
        },
        Math.max(0, ms),
      )
      if (signal?.aborted === true) interrupt()
      else signal?.addEventListener('abort', interrupt, { once: true })
    })
  },
}
