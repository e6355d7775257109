/**
 * `drover view`: what `drover status` says, as a page on this machine that follows the cluster. It
 * only reads.
 */
import { linkedController, whenAborted } from '../base/abort.ts'
import { DroverError } from '../base/errors.ts'
import { createClient } from '../kube/client/client.ts'
import { follow } from '../view/follow.ts'
import { servePage } from '../view/page.ts'
import { CONNECTION_FLAGS, openSession } from './connect.ts'

const USAGE = `usage: drover view [PLAN…] [options]

Serves a page for browsers on this machine: how far the rollouts of the Plans are, what they wait for, and what to do. The page follows the
cluster with your own rights, and writes nothing. Ctrl-C ends it.

  --port N           default: any free port
${CONNECTION_FLAGS}`

/** Returns exit code 0 when it is asked to end. */
export async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(USAGE)
    return 0
  }
  const session = await openSession(argv, [], ['port'])
  // Ends the watches.
  const { controller: end, unlink } = linkedController(signal)
  try {
    const { positionals, texts, settings, cluster } = session
    const port = texts['port'] ?? '0'
    if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
      throw new DroverError(
        'Usage',
        `--port is ${JSON.stringify(port)}; it takes a number up to 65535`,
        { retry: 'never' },
      )
    const client = createClient(session.process, { signal: end.signal })
    const server = await servePage(
      await follow(session.process, client, { settings, plans: positionals, cluster }, end.signal),
      Number(port),
    )
    process.stdout.write(`${server.url}\n`)
    await whenAborted(signal)
    await server.close()
    return 0
  } finally {
    unlink()
    end.abort()
    session.close()
  }
}
