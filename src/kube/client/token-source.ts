import type { Clock } from '../../base/clock.ts'
import { messageOf, TransportError } from '../../base/errors.ts'

/**
 * How often the token is read again. Service account tokens are rotated on disk long before they
 * expire.
 */
const REREAD_MS = 60_000

/**
 * Returns a function that supplies a bearer token. The token is read again every minute, and when
 * the current one is passed as `refused`. Concurrent callers share one read. After a failed read
 * the last token is used if it was not refused; otherwise the call rejects. The next call reads
 * again.
 */
export function createTokenSource(
  clock: Clock,
  what: string,
  read: () => Promise<string>,
): (refused?: string) => Promise<string> {
  let token: string | undefined
  let readAt = Number.NEGATIVE_INFINITY
  let reading: Promise<string> | undefined

  async function reread(): Promise<string> {
    try {
      const text = (await read()).trim()
      if (text === '') throw new Error('the token file is empty')
      token = text
      readAt = clock.mono()
      return text
    } catch (error) {
      throw new TransportError(
        'ConnectionFailed',
        `cannot read the bearer token from ${what}: ${messageOf(error)}`,
        error,
      )
    } finally {
      reading = undefined
    }
  }

  return async (refused) => {
    if (token !== undefined && token !== refused && clock.mono() - readAt < REREAD_MS) return token
    reading ??= reread()
    try {
      return await reading
    } catch (error) {
      if (token === undefined || token === refused) throw error
      return token
    }
  }
}
