/** `drover history` for several clusters. */
import { messageOf } from '../../base/errors.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import type { Session } from '../../cli/connect.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { clusterData, exitCodeOf, inEachCluster } from '../../inspect/fleet/each-cluster.ts'
import type { Reading } from '../../inspect/fleet/members.ts'
import { openFleet } from '../../inspect/fleet/open-fleet.ts'
import type { HistoryFlag } from './definition.ts'
import type { RolloutList } from './list.ts'
import { drawHistory } from './table.ts'

export async function historyOfFleet(
  line: CommandLine<HistoryFlag>,
  history: (session: Session<HistoryFlag>) => Promise<RolloutList>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const results = await inEachCluster(openFleet(line, signal), history, signal)
  const draw = ({ name, value, failure }: Reading<RolloutList>): string[] => [
    '',
    `Cluster ${name}`,
    ...(value === undefined ? [`Error: ${messageOf(failure?.error)}`] : drawHistory(value)),
  ]
  await printResult(output, { clusters: results.map(clusterData) }, () =>
    results.flatMap(draw).slice(1).map(stripControlCharacters),
  )
  return exitCodeOf(results.filter(({ failure }) => failure).length, results.length)
}
