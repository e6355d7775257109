import type { Clock } from './clock.ts'
import { TransportError } from './errors.ts'

/**
 * Returns a controller that also aborts when one of `signals` does, with the reason of that signal.
 * Call `unlink` when done; otherwise listeners accumulate on a long-lived signal. AbortSignal.any
 * is not used because it links signals by weak references, which makes its timing depend on the
 * garbage collector.
 */
export function linkedController(...signals: readonly AbortSignal[]): {
  readonly controller: AbortController
  readonly unlink: () => void
} {
  const controller = new AbortController()
  const follow = (): void => {
    unlink()
    controller.abort(signals.find((signal) => signal.aborted)?.reason)
  }
  const unlink = (): void => {
    for (const signal of signals) signal.removeEventListener('abort', follow)
  }
  if (signals.some((signal) => signal.aborted)) follow()
  else for (const signal of signals) signal.addEventListener('abort', follow, { once: true })
  return { controller, unlink }
}

/**
 * Resolves when the signal aborts; never rejects. Only for short-lived signals, because the
 * listener stays until the abort.
 */
export async function whenAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return
  await new Promise<void>((resolve) =>
    signal.addEventListener('abort', () => resolve(), { once: true }),
  )
}

/**
 * Aborts the signal that `work` gets when it has ended or the time is over, and does not wait for
 * it any longer.
 * @throws TransportError `Timeout`
 */
export async function withDeadline<T>(
  clock: Clock,
  ms: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { controller, unlink } = linkedController(signal)
  const late = async (): Promise<never> => {
    await clock.sleep(ms, controller.signal)
    throw new TransportError('Timeout', `no response within ${ms / 1000}s`)
  }
  try {
    return await Promise.race([late(), work(controller.signal)])
  } finally {
    unlink()
    controller.abort()
  }
}
