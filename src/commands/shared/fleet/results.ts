/** `drover check`, `report` and `history` for several clusters. */
import { groupedBy } from '../../../base/cached.ts'
import { messageOf } from '../../../base/errors.ts'
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { plural } from '../../../base/text.ts'
import type { Reading } from './members.ts'
import { drawTable } from './table.ts'
import type { RolloutList } from '../../history/list.ts'
import { drawHistory } from '../../history/table.ts'
import type { Report } from '../../report/report.ts'
import { fleetMarkdown } from '../../report/markdown.ts'
import type { CheckResult } from '../../check/result.ts'
import type { CommandLine } from '../../../cli/command-line.ts'
import type { Session } from '../../../cli/connect.ts'
import { EXIT_TROUBLE, outputFormat, printResult } from '../../../cli/output.ts'
import { openFleet } from './open-fleet.ts'
import { exitCodeOf, inEachCluster } from './each-cluster.ts'
import { tableFormat } from './status.ts'

/** The JSON of each cluster is that of the command for one cluster, or an `error`. */
const asData = <T>({ name, value, failure }: Reading<T>) =>
  ({ ...(failure ? { error: messageOf(failure.error) } : value), cluster: name }) as Partial<T> & {
    cluster: string
    error?: string
  }

const VERDICTS = {
  NotReady: { words: 'Not ready', style: 'red' },
  Unknown: { words: 'Unknown', style: 'yellow' },
  Ready: { words: 'Ready', style: 'green' },
} as const

export async function checkFleet(
  line: CommandLine,
  check: (session: Session) => Promise<CheckResult>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const rank = (verdict: string): number => Object.keys(VERDICTS).indexOf(verdict)
  const clusters = (await inEachCluster(openFleet(line, signal), check, signal))
    .map((cluster) => ({ verdict: 'Unknown' as const, ...asData(cluster) }))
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

export async function reportFleet(
  line: CommandLine,
  report: (session: Session) => Promise<Report>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const results = await inEachCluster(openFleet(line, signal), report, signal)
  const entries = results.map(({ name, value, failure }) => ({
    cluster: name,
    report: value,
    error: failure && messageOf(failure.error),
  }))
  await printResult(output, { clusters: results.map(asData) }, () => fleetMarkdown(entries))
  return exitCodeOf(results.filter(({ failure }) => failure).length, results.length)
}

export async function historyOfFleet(
  line: CommandLine,
  history: (session: Session) => Promise<RolloutList>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const results = await inEachCluster(openFleet(line, signal), history, signal)
  const draw = ({ name, value, failure }: Reading<RolloutList>): string[] => [
    '',
    `Cluster ${name}`,
    ...(value === undefined ? [`Error: ${messageOf(failure?.error)}`] : drawHistory(value)),
  ]
  await printResult(output, { clusters: results.map(asData) }, () =>
    results.flatMap(draw).slice(1).map(stripControlCharacters),
  )
  return exitCodeOf(results.filter(({ failure }) => failure).length, results.length)
}
