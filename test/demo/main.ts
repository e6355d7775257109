/**
 * `npm run demo`: runs `drover demo`, and also checks Drover's promises against the API
 * server's history.
 */
import type { Command } from '../../src/cli/command.ts'
import { dispatch } from '../../src/cli/dispatch.ts'
import { DEMO_DEFINITION } from '../../src/commands/demo/definition.ts'
import { run } from '../../src/commands/demo/run.ts'
import { checkPromises } from './promises.ts'

const stop = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => stop.abort(new Error(`${signal} received`)))
const demo: Command = {
  ...DEMO_DEFINITION,
  load: async () => ({ run: (line, signal) => run(line, signal, checkPromises) }),
}
const code = await dispatch(
  ['demo', ...process.argv.slice(2)],
  {
    groups: { Commands: { demo } },
    byDefault: 'help',
    out: (text) => void process.stdout.write(text),
    err: (text) => void process.stderr.write(text),
  },
  stop.signal,
)
process.exit(code)
