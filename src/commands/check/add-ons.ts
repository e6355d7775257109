/**
 * Checks the charts that RKE2 and K3s bundle, which every upgrade installs again.
 * Source: k3s-io/helm-controller, pkg/controllers/chart/chart.go.
 */
import type { Clock } from '../../base/clock.ts'
import { plural } from '../../base/text.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import {
  ADD_ON_NAMESPACE as NAMESPACE,
  CHART_JOB_WORDS,
  chartsByReleases,
  type ObservedChart,
} from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { attempt, failureOf, valuesOf } from '../../inspect/cluster/attempt.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** RKE2 embeds each chart's archive in its HelmChart. */
const CHARTS_PER_PAGE = 20

const CORRECT =
  'Correct the HelmChart or its HelmChartConfig. With the failure policy reinstall, the next Job uninstalls a failed release first, with its CRDs.'

interface HelmChart {
  readonly metadata?: { readonly name?: string }
  readonly status?: {
    readonly jobName?: string
    readonly conditions?: readonly Readonly<Record<string, string | undefined>>[]
  }
}

interface ChartsOutcome extends CheckOutcome {
  /** Undefined if the HelmCharts cannot be read. */
  readonly names?: readonly string[]
  /** The charts whose Helm release has failed. */
  readonly failed: readonly string[]
}

export async function checkCharts(client: Client, clock: Clock): Promise<ChartsOutcome> {
  const [charts, jobs] = await Promise.all([
    attempt(
      'HelmCharts',
      listReduced(
        client,
        `/apis/helm.cattle.io/v1/namespaces/${NAMESPACE}/helmcharts`,
        ({ metadata, status }: HelmChart) => ({ name: metadata?.name ?? '', status }),
        { pageSize: CHARTS_PER_PAGE },
      ),
    ),
    attempt(`Jobs in ${NAMESPACE}`, chartsByReleases(client, clock)()),
  ])
  const failed = valuesOf(jobs)
    .filter(({ state }) => state === 'ReleaseFailed')
    .map(({ job }) => job.chart)
  if (charts.is === 'Failed') return { failed, notChecked: charts.why }
  const problems = charts.value.flatMap(({ name, status }) => {
    const jobName = status?.jobName ?? `helm-install-${name}`
    const observed = valuesOf(jobs).find(({ job }) => job.name === jobName)
    return chartProblem(name, status, observed, clock.wall()) ?? []
  })
  return {
    names: charts.value.map(({ name }) => name),
    failed,
    problems,
    passed: `${plural(charts.value.length, 'HelmChart')} in ${NAMESPACE}, none failed or unfinished`,
    notChecked: failureOf(jobs),
  }
}

function chartProblem(
  name: string,
  status: HelmChart['status'],
  observed: ObservedChart | undefined,
  nowMs: number,
): CheckProblem | undefined {
  const common = { severity: 'warning', object: `HelmChart/${NAMESPACE}/${name}` } as const
  const fix = `Read the log of the chart's helm-install Job in ${NAMESPACE}. ${CORRECT}`
  const condition = status?.conditions?.find(
    (condition) => condition['type'] === 'Failed' && condition['status'] === 'True',
  )
  const failure =
    condition === undefined ? observed?.job.failed?.message : (condition['message'] ?? '')
  if (failure !== undefined)
    return { code: 'ChartFailed', ...common, message: `chart ${name} has failed: ${failure}`, fix }
  if (observed === undefined || observed.state === 'Installed') return undefined
  const { job, state } = observed
  const what = `Job ${job.name} ${CHART_JOB_WORDS[state]}`
  if (state === 'ReleaseFailed') {
    const history = `"helm history -n ${NAMESPACE} ${name}" shows the cause.`
    return { code: 'ChartFailed', ...common, message: what, fix: `${history} ${CORRECT}` }
  }
  const age = formatSpan(Math.max(0, nowMs - job.createdAt))
  const message =
    state === 'Installing' ? `chart ${name} is not installed: ${what} after ${age}` : what
  return { code: 'ChartNotInstalled', ...common, message, fix }
}
