/** `drover view` for several clusters. */
import { whenAborted } from '../../base/abort.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { portOf } from '../../cli/flag-values.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { followFleet } from '../../inspect/fleet/follow.ts'
import { follow } from '../../inspect/view/follow.ts'
import type { ViewFlag } from './definition.ts'
import { fleetSite } from './fleet-pages.ts'
import { servePage } from './page-server.ts'

export async function fleetView(line: CommandLine<ViewFlag>, signal: AbortSignal): Promise<number> {
  const [output, port] = [outputFormat(line), portOf(line)]
  const { fleet, polling, view } = await followFleet(line, signal, false)
  const pages = {
    clock: fleet.clock,
    names: fleet.members.map(({ name }) => name),
    view,
    async follow(cluster: string, ended: AbortSignal) {
      const found = polling.readings().find(({ name }) => name === cluster)?.value?.namespace
      const session = await fleet.sessionOf(cluster, found)
      const options = { settings: session.settings, plans: fleet.plans, cluster, prefixes: session }
      const client = createClient(session.process, { signal: ended })
      return follow(session.process, client, options, ended)
    },
  }
  const server = await servePage(fleetSite(pages, signal), port)
  await printResult(output, { url: server.url }, () => [server.url])
  await whenAborted(signal)
  await server.close()
  return 0
}
