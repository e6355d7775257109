/** `drover check` for several clusters. */
import { groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import type { Session } from '../../cli/connect.ts'
import { EXIT_TROUBLE, outputFormat, printResult } from '../../cli/output.ts'
import { clusterData, exitCodeOf, inEachCluster } from '../../inspect/fleet/each-cluster.ts'
import { openFleet } from '../../inspect/fleet/open-fleet.ts'
import { tableFormat } from '../../inspect/fleet/screen.ts'
import { drawTable } from '../../inspect/fleet/table.ts'
import type { CheckFlag } from './definition.ts'
import type { CheckResult } from './result.ts'

const VERDICTS = {
  NotReady: { words: 'Not ready', style: 'red' },
  Unknown: { words: 'Unknown', style: 'yellow' },
  Ready: { words: 'Ready', style: 'green' },
} as const

export async function checkFleet(
  line: CommandLine<CheckFlag>,
  check: (session: Session<CheckFlag>) => Promise<CheckResult>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const rank = (verdict: string): number => Object.keys(VERDICTS).indexOf(verdict)
  const clusters = (await inEachCluster(openFleet(line, signal), check, signal))
    .map((cluster) => ({ verdict: 'Unknown' as const, ...clusterData(cluster) }))
    .toSorted((a, b) => rank(a.verdict) - rank(b.verdict))
  const rows = clusters.map(({ cluster, verdict, findings = [], notChecked = [], error }) => {
    const count = (wanted: string) => findings.filter(({ severity }) => severity === wanted).length
    const first = findings.find(({ severity }) => severity !== 'info') ?? notChecked[0]
    const counts = [count('error'), count('warning'), notChecked.length].map((n) =>
      error ? '-' : `${n}`,
    )
    const { words, style } = VERDICTS[verdict]
    return { cells: [cluster, words, ...counts, error ?? first?.message ?? ''], style }
  })
  const byVerdict = groupedBy(clusters, ({ verdict }) => verdict as CheckResult['verdict'])
  const counts = [...byVerdict].map(
    ([is, all]) => `${all.length} ${VERDICTS[is].words.toLowerCase()}`,
  )
  const heads = ['CLUSTER', 'VERDICT', 'ERRORS', 'WARNINGS', 'UNCHECKED', 'FIRST FINDING']
  await printResult(output, { clusters }, () => [
    ...drawTable(heads, rows, tableFormat()),
    '',
    `${plural(clusters.length, 'cluster')}: ${counts.join(', ')}. For details, check one cluster.`,
  ])
  if (byVerdict.has('NotReady')) return EXIT_TROUBLE
  return exitCodeOf(byVerdict.get('Unknown')?.length ?? 0, clusters.length)
}
