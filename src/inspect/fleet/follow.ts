/** Polls the rollouts in the clusters that a command line selects. */
import type { CommandLine } from '../../cli/command-line.ts'
import { pollClusters } from './identity.ts'
import { openFleet } from './open-fleet.ts'
import { type ClusterReading, fleetViewOf, rowReader } from './rows.ts'

export async function followFleet(line: CommandLine, signal: AbortSignal, once: boolean) {
  const fleet = openFleet(line, signal)
  const read = rowReader(fleet, fleet.settings, fleet.prefixesOf)
  const polling = pollClusters<ClusterReading>(fleet, read, signal, { once })
  await polling.tried
  signal.throwIfAborted()
  return { fleet, polling, view: () => fleetViewOf(polling.readings(), fleet.clock.wall()) }
}
