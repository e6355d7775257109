import type { Clock } from '../../base/clock.ts'

/** Rate limit: at most `burst` at once and `perSecond` on average. */
export interface TokenBucket {
  /** Takes a token if one is available. */
  take(): boolean
  /** Waits for a token, in order of arrival; rejects with the signal's reason. */
  wait(signal: AbortSignal): Promise<void>
}

export function createTokenBucket(clock: Clock, perSecond: number, burst: number): TokenBucket {
  let tokens = burst
  let refilledAt = clock.mono()

  function refill(): void {
    const now = clock.mono()
    tokens = Math.min(burst, tokens + ((now - refilledAt) / 1000) * perSecond)
    refilledAt = now
  }

  return {
    take() {
      refill()
      if (tokens < 1) return false
      tokens -= 1
      return true
    },
    async wait(signal) {
      refill()
      // A negative number is a debt: each waiter takes its token now and sleeps until it is
      // refilled, which keeps the order of arrival.
      tokens -= 1
      if (tokens >= 0) return
      try {
        await clock.sleep((-tokens / perSecond) * 1000, signal)
      } catch (error) {
        tokens += 1
        throw error
      }
    },
  }
}
