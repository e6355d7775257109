/** `drover view`: serves the status as a live web page on localhost. It only reads. */
import { linkedController, whenAborted } from '../../base/abort.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { isFleet, openSession } from '../../cli/connect.ts'
import { portOf } from '../../cli/flag-values.ts'
import { printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { follow } from '../../inspect/view/follow.ts'
import type { ViewFlag } from './definition.ts'
import { servePage } from './page-server.ts'

/** Runs until the signal aborts, then returns exit code 0. */
export async function run(line: CommandLine<ViewFlag>, signal: AbortSignal): Promise<number> {
  if (await isFleet(line)) return (await import('./fleet.ts')).fleetView(line, signal)
  const port = portOf(line)
  const session = await openSession(line, signal)
  // Ends the watches.
  const { controller: end, unlink } = linkedController(signal)
  try {
    const { positionals, settings, cluster } = session
    const client = createClient(session.process, { signal: end.signal })
    const server = await servePage(
      await follow(
        session.process,
        client,
        { settings, plans: positionals, cluster, prefixes: session },
        end.signal,
      ),
      port,
    )
    await printResult(session.output, { url: server.url }, () => [server.url])
    await whenAborted(signal)
    await server.close()
    return 0
  } finally {
    unlink()
    end.abort()
    session.close()
  }
}
