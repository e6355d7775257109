/**
 * `drover uninstall`: stops the controller and removes what Drover has written, before its objects
 * are deleted.
 */
import { hostname } from 'node:os'
import { DroverError } from '../base/errors.ts'
import { uninstall } from '../controller/uninstall.ts'
import { durationToMs, parseDuration } from '../kube/objects/duration.ts'
import { CONNECTION_FLAGS, openSession } from './connect.ts'

const USAGE = `usage: drover uninstall [--timeout 15m | --now] [--keep-failures] [options]

Lets the upgrades that run end, then uncordons the nodes that Drover cordoned, removes its annotations, labels and Jobs, gives back kured's
lock, and scales the Deployment drover to 0. The labels of finished nodes stay. While it waits, you can interrupt it, and the controller goes on.

  --timeout 15m      how long upgrades that run may take; after that the controller goes on
  --now              do not wait for them: their Jobs go on without Drover
  --keep-failures    remember failed nodes, so that no controller tries them again at once
${CONNECTION_FLAGS}`

/** Returns exit code 0, or 1 when something could not be given back. */
export async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(USAGE)
    return 0
  }
  // A terminal that was closed must not end this halfway.
  process.stdout.on('error', () => undefined)
  const session = await openSession(argv, ['now', 'keep-failures'], ['timeout'])
  try {
    const { settings, positionals, flags, texts } = session
    if (positionals.length > 0)
      throw new DroverError('Usage', `uninstall takes no arguments\n${USAGE}`, { retry: 'never' })
    const own = { ...session.process, name: `drover-uninstall_${hostname()}_${process.pid}` }
    const options = {
      patienceMs: flags['now'] === true ? 0 : timeoutOf(texts['timeout'] ?? '15m'),
      keepFailures: flags['keep-failures'] === true,
      say: (line: string) => void process.stdout.write(`${line}\n`),
    }
    return (await uninstall(own, settings, options, signal)) ? 0 : 1
  } finally {
    session.close()
  }
}

function timeoutOf(text: string): number {
  const parsed = parseDuration(text)
  if (parsed.ok && parsed.ns > 0n) return durationToMs(parsed.ns)
  throw new DroverError(
    'Usage',
    `--timeout ${JSON.stringify(text)} must be a duration above 0, such as 30m`,
    { retry: 'never' },
  )
}
