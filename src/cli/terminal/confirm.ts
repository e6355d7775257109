/** Asks the operator before a command changes something. */
import { createInterface } from 'node:readline'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { UsageError } from '../command-line.ts'

/**
 * Ctrl-C and Ctrl-D mean no.
 * @throws UsageError without a terminal
 */
export async function confirm(signal: AbortSignal, question = 'Continue?'): Promise<boolean> {
  if (!process.stdin.isTTY)
    throw new UsageError(
      'cannot ask for confirmation without a terminal',
      'Nothing was changed. Add --yes to confirm',
    )
  const lines = createInterface({ input: process.stdin, output: process.stderr, signal })
  const answer = await new Promise<string | undefined>((resolve) => {
    lines
      .once('close', () => resolve(undefined))
      .question(`${stripControlCharacters(question)} [y/N] `, resolve)
  })
  lines.close()
  if (answer === undefined) process.stderr.write('\n')
  return /^y(es)?$/i.test(answer?.trim() ?? '')
}
