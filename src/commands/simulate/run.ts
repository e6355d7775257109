/**
 * `drover simulate`: runs `npm run simulate` in the checkout that this command was built in. The
 * simulation is test code and does not ship.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { constants } from 'node:os'
import { fileURLToPath } from 'node:url'
import { isHelpFlag } from '../../cli/command-index.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { helpText } from '../../cli/help.ts'
import { SIMULATE_DEFINITION, type SimulateFlag } from './definition.ts'

/** The bundle is in `dist/`. */
const inCheckout = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url))

/** Returns the simulation's exit code. */
export async function run(
  { positionals: argv }: CommandLine<SimulateFlag>,
  signal: AbortSignal,
): Promise<number> {
  const wantsHelp = argv.some(isHelpFlag)
  const task = inCheckout('tools/task.js')
  if (!existsSync(task) || !existsSync(inCheckout('test/simulation/main.ts'))) {
    if (wantsHelp) {
      process.stdout.write(helpText(SIMULATE_DEFINITION))
      return 0
    }
    throw new UsageError(
      '"drover simulate" is not available in this installation because it needs the source code',
      "In a checkout of Drover's source, run: npm run simulate",
    )
  }
  const flags = wantsHelp ? ['--help'] : argv
  const child = spawn(process.execPath, [task, 'simulate', ...flags], { stdio: 'inherit' })
  signal.addEventListener('abort', () => child.kill('SIGTERM'), { once: true })
  const [code, killedBy] = (await once(child, 'exit')) as [number, null] | [null, NodeJS.Signals]
  return code ?? 128 + constants.signals[killedBy]
}
