import { setTimeout } from 'node:timers/promises'
import { messageOf } from '../../../src/base/errors.ts'

const POLL_MS = 1000

/**
 * Repeats `attempt` until it neither throws nor returns false, and returns its result. Logs each
 * wait, so that a long scenario shows its progress.
 */
export async function until<T>(
  what: string,
  attempt: () => T | false | Promise<T | false>,
  seconds = 240,
): Promise<T> {
  const deadline = performance.now() + seconds * 1000
  let problem = ''
  while (performance.now() < deadline) {
    try {
      const result = await attempt()
      if (result !== false) {
        note(what)
        return result
      }
    } catch (error) {
      problem = messageOf(error)
    }
    await setTimeout(POLL_MS)
  }
  throw new Error(`Timed out after ${seconds} s waiting until ${what}.\n${problem}`)
}

export function note(text: string): void {
  process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`)
}
