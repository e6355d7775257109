/**
 * `drover uninstall`: stops the controller and removes what Drover has written, before its objects
 * are deleted.
 */
import { hostname } from 'node:os'
import { uninstall } from '../controller/uninstall.ts'
import { stripControlCharacters } from '../view/terminal-format.ts'
import type { CommandLine } from './command-line.ts'
import { openSession } from './connect.ts'
import { durationOf } from './flag-values.ts'
import { continueWithoutReader, printResult } from './output.ts'

/** Returns exit code 0, or 1 when something could not be released. */
export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  const session = await openSession(line, signal)
  try {
    const { settings, flags, values, output } = session
    const progress = output === 'text' ? process.stdout : process.stderr
    let cleanup = {}
    const own = { ...session.process, name: `drover-uninstall_${hostname()}_${process.pid}` }
    const options = {
      timeoutMs: flags['now'] === true ? 0 : durationOf('timeout', values['timeout'] ?? '15m'),
      keepFailures: flags['keep-failures'] === true,
      say: (line: string) => void progress.write(`${stripControlCharacters(line)}\n`),
      cleaned(result: object) {
        cleanup = result
      },
    }
    const complete = await uninstall(own, settings, options, signal)
    await printResult(output, { complete, ...cleanup }, () => [])
    return complete ? 0 : 1
  } finally {
    session.close()
  }
}
