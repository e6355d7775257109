/** `drover report` for several clusters. */
import { messageOf } from '../../base/errors.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import type { Session } from '../../cli/connect.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { clusterData, exitCodeOf, inEachCluster } from '../../inspect/fleet/each-cluster.ts'
import { openFleet } from '../../inspect/fleet/open-fleet.ts'
import type { ReportFlag } from './definition.ts'
import { fleetMarkdown } from './markdown.ts'
import type { Report } from './report.ts'

export async function reportFleet(
  line: CommandLine<ReportFlag>,
  report: (session: Session<ReportFlag>) => Promise<Report>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const results = await inEachCluster(openFleet(line, signal), report, signal)
  const entries = results.map(({ name, value, failure }) => ({
    cluster: name,
    report: value,
    error: failure && messageOf(failure.error),
  }))
  await printResult(output, { clusters: results.map(clusterData) }, () => fleetMarkdown(entries))
  return exitCodeOf(results.filter(({ failure }) => failure).length, results.length)
}
