/** Decides whether a chart is installed: for the cluster's health, the CRD guard and `check`. */
import { CHART_NAMESPACE, type ChartState } from '../../api/releases/crd-hazard.ts'
import type { Clock } from '../../base/clock.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Secret } from '../../kube/objects/types.ts'
import type { AddOnReport } from '../../rollout/reconcile/add-ons.ts'
import { type ChartJob, listChartJobs, listJobsThatGaveUp } from './chart-jobs.ts'
import { ifVisible, METADATA_LIST } from './reader.ts'

/** The Helm controller replaces the completed Job of a failed release well within this time. */
const CONFIRM_MS = 30_000

/** The Job of a failed release is missing for a tenth of a second, about every six seconds. */
const SUCCESSOR_MS = 2_000

export interface ObservedChart {
  readonly job: ChartJob
  readonly state: ChartState
}

/** @param failedCharts as in the health record */
export type ReadCharts = (
  failedCharts?: AddOnReport['failedCharts'],
) => Promise<readonly ObservedChart[]>

export const CHART_JOB_WORDS: Readonly<Record<Exclude<ChartState, 'Installed'>, string>> = {
  Installing: 'has not finished',
  Unconfirmed: 'has only just ended, and may be repeated',
  JobFailed: 'has failed',
  ReleaseFailed: 'did not install its chart: the Helm release has failed',
}

/** For the controller, which may not read Helm's Secrets. Each read builds on the last one. */
export function chartsByJobs(client: Client, clock: Clock): ReadCharts {
  let last: readonly ObservedChart[] = []
  const lastOf = ({ name }: ChartJob): ObservedChart | undefined =>
    last.find(({ job }) => job.name === name)

  async function listExpecting(charts: readonly string[]): Promise<readonly ChartJob[]> {
    const jobs = await listChartJobs(client)
    if (charts.every((chart) => jobs.some((job) => job.chart === chart))) return jobs
    await clock.sleep(SUCCESSOR_MS)
    return listChartJobs(client)
  }

  return async (failedCharts = {}) => {
    const jobs = await listExpecting(Object.keys(failedCharts))
    const now = clock.wall() + (client.skew() ?? 0)
    const needsPods = jobs.some((job) => isInDoubt(job, lastOf(job), now))
    const gaveUp = needsPods ? await ifVisible(listJobsThatGaveUp(client)) : undefined
    const failed = new Set([...Object.values(failedCharts), ...(gaveUp ?? [])])
    const current = jobs.map((job): ObservedChart => {
      const hasFailed = failed.has(job.uid) || continuesFailure(job, lastOf(job))
      return { job, state: stateOf(job, hasFailed, now) }
    })
    const gone = last.filter(({ job }) => jobs.every(({ name }) => name !== job.name))
    last = current
    return [...current, ...gone.flatMap(betweenJobs)]
  }
}

const hasCompleted = ({ complete, deleting }: ChartJob): boolean => complete && !deleting

/** A time far in the future is from a clock that has been set back since. */
const hasStayedComplete = (job: ChartJob, now: number): boolean =>
  hasCompleted(job) && Math.abs(now - job.completedAt) >= CONFIRM_MS

function provesInstallation(job: ChartJob, now: number): boolean {
  switch (job.onRejection) {
    case 'Retries':
      return hasCompleted(job)
    case 'Completes':
      return false
    case 'IsReplaced':
      return hasStayedComplete(job, now)
  }
}

/** The pod of a completed Job does not change, so it is read once. */
function isInDoubt(job: ChartJob, before: ObservedChart | undefined, now: number): boolean {
  const wasRead = before?.job.uid === job.uid && hasCompleted(before.job)
  return hasCompleted(job) && !wasRead && !provesInstallation(job, now)
}

function continuesFailure(job: ChartJob, before: ObservedChart | undefined): boolean {
  if (before === undefined) return false
  if (before.job.uid === job.uid) return before.state === 'ReleaseFailed'
  const isRepeated = job.onRejection === 'IsReplaced' && job.configHash === before.job.configHash
  return isRepeated && before.state !== 'Installed'
}

function stateOf(job: ChartJob, hasReleaseFailed: boolean, now: number): ChartState {
  if (job.failed !== undefined) return 'JobFailed'
  if (provesInstallation(job, now)) return 'Installed'
  if (hasReleaseFailed) return 'ReleaseFailed'
  if (!hasCompleted(job)) return 'Installing'
  return hasStayedComplete(job, now) ? 'Installed' : 'Unconfirmed'
}

/** A Job is deleted before its successor is created, so one read without it means nothing. */
function betweenJobs({ job, state }: ObservedChart): ObservedChart[] {
  if (job.onRejection === 'Retries') return []
  return [{ job, state: state === 'Installed' ? 'Unconfirmed' : state }]
}

/** For commands. If the user may read Helm's own records, they decide. */
export function chartsByReleases(client: Client, clock: Clock): ReadCharts {
  const readJobs = chartsByJobs(client, clock)
  return async () => {
    const charts = await readJobs()
    const statuses = charts.length === 0 ? undefined : await ifVisible(releaseStatuses(client))
    return charts.map((chart) => ({
      ...chart,
      state: stateByRelease(chart, statuses?.get(chart.job.chart)),
    }))
  }
}

function stateByRelease({ job, state }: ObservedChart, status: string | undefined): ChartState {
  if (status === 'failed') return 'ReleaseFailed'
  if (status === undefined || !hasCompleted(job)) return state
  return status === 'deployed' ? 'Installed' : 'ReleaseFailed'
}

/** The status of each release's newest revision. Only the Secrets' metadata is read. */
async function releaseStatuses(client: Client): Promise<ReadonlyMap<string, string>> {
  const revisions = await listReduced(
    client,
    `/api/v1/namespaces/${CHART_NAMESPACE}/secrets`,
    ({ metadata }: Secret) => {
      const { name = '', status = '', version } = metadata?.labels ?? {}
      return { name, status, revision: Number(version) }
    },
    { accept: METADATA_LIST, query: { labelSelector: 'owner=helm' } },
  )
  const oldestFirst = revisions.toSorted((a, b) => a.revision - b.revision)
  return new Map(oldestFirst.map(({ name, status }) => [name, status]))
}
