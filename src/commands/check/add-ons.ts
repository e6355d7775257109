/**
 * Checks the charts that RKE2 and K3s bundle, which every upgrade installs again.
 * Source: k3s-io/helm-controller, pkg/controllers/chart/chart.go.
 */
import { plural } from '../../base/text.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { ADD_ON_NAMESPACE as NAMESPACE, listChartJobs } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { JobView } from '../../rollout/public/state.ts'
import { attempt, failureOf, valuesOf } from '../shared/cluster/attempt.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** RKE2 embeds each chart's archive in its HelmChart. */
const CHARTS_PER_PAGE = 20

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
}

export async function checkCharts(client: Client, nowMs: number): Promise<ChartsOutcome> {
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
    attempt(`Jobs in ${NAMESPACE}`, listChartJobs(client)),
  ])
  if (!charts.ok) return { notChecked: charts.why }
  const problems = charts.value.flatMap(({ name, status }) => {
    const job = valuesOf(jobs).find(
      (candidate) => candidate.name === (status?.jobName ?? `helm-install-${name}`),
    )
    return chartProblem(name, status, job, nowMs) ?? []
  })
  return {
    names: charts.value.map(({ name }) => name),
    problems,
    passed: `${plural(charts.value.length, 'HelmChart')} in ${NAMESPACE}, none failed or unfinished`,
    notChecked: failureOf(jobs),
  }
}

/**
 * The condition `Failed` only says that no Job could be created. A Job whose Helm command fails
 * restarts its container up to 1,000 times, so it usually shows as unfinished, not as failed.
 */
function chartProblem(
  name: string,
  status: HelmChart['status'],
  job: JobView | undefined,
  nowMs: number,
): CheckProblem | undefined {
  const common = { severity: 'warning', object: `HelmChart/${NAMESPACE}/${name}` } as const
  const fix = `Read the log of the chart's helm-install Job in ${NAMESPACE}, and correct the HelmChart or its HelmChartConfig. By default, a failed release is uninstalled and installed again.`
  const condition = status?.conditions?.find(
    (condition) => condition['type'] === 'Failed' && condition['status'] === 'True',
  )
  const failure = condition === undefined ? job?.failed?.message : (condition['message'] ?? '')
  if (failure !== undefined)
    return { code: 'ChartFailed', ...common, message: `chart ${name} has failed: ${failure}`, fix }
  if (job === undefined || job.complete) return undefined
  const age = formatSpan(Math.max(0, nowMs - job.createdAt))
  const message = `chart ${name} is not installed: Job ${job.name} has not finished after ${age}`
  return { code: 'ChartNotInstalled', ...common, message, fix }
}
