/** `drover check --list-images`: prints the images that Drover needs for an upgrade. */
import type { Session } from '../../cli/connect.ts'
import { serialize } from '../../cli/output.ts'
import type { Terminal } from '../../cli/terminal/terminal.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { neededImages } from '../install/needed-images.ts'
import { readInventory } from '../../operate/planning/inventory.ts'
import { proposeUpgrade } from '../../operate/planning/propose.ts'
import { releaseSourceOf } from '../../operate/planning/release-source.ts'
import { findRoute, remainingSteps } from '../../operate/planning/route.ts'
import { distributionOf, resolveTarget } from '../../operate/planning/target.ts'
import { resolveWanted, type Wanted } from '../../operate/planning/wanted.ts'

/** @param nodeImage the official Node.js image that this command would install */
export async function listImages(
  { process, settings, output }: Pick<Session, 'process' | 'settings' | 'output'>,
  { wanted, nodeImage }: { readonly wanted: Wanted; readonly nodeImage: string },
  { stdout, stderr }: Pick<Terminal, 'stdout' | 'stderr'>,
  signal: AbortSignal,
): Promise<number> {
  const client = createClient(process, { signal })
  const inventory = await readInventory(client, settings.namespace)
  const { nodes } = inventory
  const source = releaseSourceOf(inventory, settings)
  const choice = await resolveWanted(wanted, source, process, signal)
  const { version } = await resolveTarget(
    choice.version,
    distributionOf(nodes),
    process.outside,
    signal,
  )
  const proposal = proposeUpgrade(inventory, { version }, {}, settings)
  const route = await findRoute(
    { proposal, source, revision: 'Exact', via: [], allowsSeveralMinors: true },
    process,
    signal,
  )
  const steps = route.is === 'Path' ? remainingSteps(route.path.steps, proposal, nodes) : []
  if (route.is === 'Refused')
    writeLines(stderr, [
      `The cluster cannot go directly to ${version.text}, and its steps are unknown. Run this command for each step too.`,
    ])
  const images = await neededImages(client, settings, { inventory, proposal, steps, nodeImage })
  if (output === 'text') writeLines(stdout, [...new Set(images.map((image) => image.source))])
  else stdout.write(await serialize(output, { target: version.text, images }))
  return 0
}
