/** Asks etcd's members for their health from outside, ten times a second. */
import { Agent, get } from 'node:http'
import { systemClock } from '../../../src/base/clock.ts'

const EVERY_MS = 100
/** A busy member may be slow. One that has ended refuses the connection at once. */
const TIMEOUT_MS = 2000

/** Times in milliseconds by the test's own clock. */
interface Period {
  readonly from: number
  readonly to: number
}

export interface Members {
  /** The smallest number of members that were healthy at the same time. */
  fewest(): number
  /** The periods in which a member was away. */
  absences(member: number): readonly Period[]
  stop(): void
}

/**
 * `urls`: where each member answers with status 200 when it is healthy by itself, whether there is
 * a leader or not.
 */
export function watchMembers(urls: readonly string[]): Members {
  const agent = new Agent({ keepAlive: true })
  const samples: { readonly at: number; readonly healthy: readonly boolean[] }[] = []
  const ask = (url: string): Promise<boolean> =>
    new Promise((resolve) => {
      const request = get(url, { agent, timeout: TIMEOUT_MS }, (response) => {
        response.resume()
        resolve(response.statusCode === 200)
      })
      request.once('timeout', () => request.destroy())
      request.once('error', () => resolve(false))
    })
  const sample = async (): Promise<void> => {
    const at = systemClock.mono()
    samples.push({ at, healthy: await Promise.all(urls.map(ask)) })
  }
  const timer = setInterval(() => void sample(), EVERY_MS)
  return {
    fewest: () =>
      Math.min(...samples.map(({ healthy }) => healthy.filter((there) => there).length)),
    absences(member) {
      const periods: { from: number; to: number }[] = []
      let away = false
      // A slow answer may come after those to later questions.
      for (const { at, healthy } of samples.toSorted((a, b) => a.at - b.at)) {
        if (healthy[member] === false && !away) periods.push({ from: at, to: at })
        away = healthy[member] === false
        const last = periods.at(-1)
        if (away && last !== undefined) last.to = at
      }
      return periods
    },
    stop: () => clearInterval(timer),
  }
}
