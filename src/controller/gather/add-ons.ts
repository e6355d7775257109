/** Reads the add-ons of a cluster: its workloads, and the bundled charts. */
import { CommandError } from '../../base/errors.ts'
import { ascending } from '../../base/order.ts'
import type { Client, ListOptions, Page } from '../../kube/client/client.ts'
import { isInScope } from '../../rollout/health/add-on-faults.ts'
import { MAX_LISTED } from '../../rollout/health/record.ts'
import type { AddOnFault, AddOnKind, AddOnReport, Unread } from '../../rollout/reconcile/add-ons.ts'
import type { Question } from '../../rollout/reconcile/questions.ts'
import { areChartsKept } from './applied-charts.ts'
import { isBundledChart, serviceOf } from './bundled.ts'
import {
  CHART_JOB_WORDS,
  chartsByJobs,
  type ObservedChart,
  type ReadCharts,
} from './chart-states.ts'
import { crashLoopsReader, type ReadCrashLoops } from './crash-loops.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'
import {
  ADD_ON_NAMESPACE,
  listWorkloads,
  type Workload,
  WORKLOAD_KINDS,
  workloadFault,
} from './workloads.ts'

/** A list of all namespaces that was refused or too large is tried only in every so many reads. */
const READS_PER_RETRY = 10

/**
 * An API server that is starting refuses requests until it has loaded the roles. A refusal is
 * believed when this many reads in a row got it, which takes 15 seconds.
 */
const REFUSALS_TO_BELIEVE = 3

/** The first claim and the commands wait for the first result, so its refusals are verified sooner. */
const FIRST_REPEAT_MS = 2_000

const isRefused = ({ cause }: Unread): boolean => cause === 'Refused'

const listOf = ({ kind, except }: Unread): string => `${kind} ${except.join()}`

function isStillRefused(client: Client, { kind, except }: Unread): Promise<boolean> {
  const group = kind === 'Job' ? 'batch' : 'apps'
  const scope = except.length === 0 ? `/namespaces/${ADD_ON_NAMESPACE}` : ''
  const path = `/apis/${group}/v1${scope}/${kind.toLowerCase()}s`
  return client.get(path, { query: { limit: '1' } }).then(() => false, isRefusal)
}

export function addOnsReader(sources: Sources): Reader<'addOns'> {
  const { client, process } = sources
  let known: readonly Unread[] = []
  let reads = 0
  const readCharts = chartsByJobs(client, process.clock)
  const readCrashLoops = crashLoopsReader(sources)
  /** How many reads in a row each list was refused. */
  let refusals: ReadonlyMap<string, number> = new Map()
  /** The refused lists in the last result, if there was one. */
  let reported: ReadonlySet<string> | undefined
  const timesRefused = (gap: Unread): number => refusals.get(listOf(gap)) ?? 0
  const isUnverified = (gap: Unread): boolean =>
    isRefused(gap) && timesRefused(gap) < REFUSALS_TO_BELIEVE

  async function readOnce(question: Question<'addOns'>) {
    // The list of Jobs. Pods are read rarely, and must not delay the next read.
    let requests = 1
    const counted = counting(client, () => requests++)
    const report = await reportAddOns(counted, readCharts, readCrashLoops, question, known)
    refusals = new Map(
      report.unread.filter(isRefused).map((gap) => [listOf(gap), timesRefused(gap) + 1]),
    )
    const obstacles = report.unread.filter(({ except }) => except.length > 0)
    // These retries are rare, and must not delay the next read.
    requests -= Math.max(0, obstacles.length - known.length)
    known = obstacles.filter((gap) => !isUnverified(gap))
    return { ...report, requests }
  }

  async function readVerified(question: Question<'addOns'>) {
    const report = await readOnce(question)
    const news = report.unread.find((gap) => isUnverified(gap) && !reported?.has(listOf(gap)))
    if (news === undefined) return report
    if (reported !== undefined) throw new CommandError('ClusterUnreadable', news.why)
    await process.clock.sleep(FIRST_REPEAT_MS)
    // One list stands for all, so that older roles cost only one more request.
    if (!(await isStillRefused(client, news))) return readOnce(question)
    refusals = new Map([...refusals.keys()].map((list) => [list, REFUSALS_TO_BELIEVE]))
    known = report.unread.filter(({ except }) => except.length > 0)
    return report
  }

  return {
    maxPauseMs: 30_000,
    async read(question) {
      if (reads++ % READS_PER_RETRY === 0) known = []
      const report = await readVerified(question)
      reported = new Set(refusals.keys())
      const [first, ...others] = report.unread.filter(({ except }) => except.length === 0)
      const isAllRefused = first !== undefined && others.length === WORKLOAD_KINDS.length
      return isAllRefused ? { refused: first.why } : report
    },
  }
}

const counting = (client: Client, count: () => void): Client => ({
  ...client,
  get(path, options) {
    count()
    return client.get(path, options)
  },
  async *pages<T>(path: string, options?: ListOptions): AsyncGenerator<Page<T>> {
    count()
    for await (const page of client.pages<T>(path, options)) {
      if (!page.first) count()
      yield page
    }
  },
})

async function reportAddOns(
  client: Client,
  readCharts: ReadCharts,
  readCrashLoops: ReadCrashLoops,
  question: Question<'addOns'>,
  known: readonly Unread[],
): Promise<AddOnReport & { readonly unread: readonly Unread[] }> {
  const { namespaces = [], failedCharts, appliedSince } = question
  const unread: Unread[] = []
  function noteRefusal(kind: AddOnKind, error: unknown): never[] {
    if (!isRefusal(error)) throw error
    unread.push({ kind, cause: 'Refused', why: error.serverMessage, except: [] })
    return []
  }
  const [allCharts, ...lists] = await Promise.all([
    readCharts(failedCharts).catch((error: unknown) => noteRefusal('Job', error)),
    ...WORKLOAD_KINDS.map(async (kind) => {
      try {
        const obstacle = known.find((gap) => gap.kind === kind)
        const list = await listWorkloads(client, kind, namespaces, obstacle)
        if (list.unread !== undefined) unread.push(list.unread)
        return list.workloads
      } catch (error) {
        return noteRefusal(kind, error)
      }
    }),
  ])
  const charts = allCharts.filter(({ job }) => isBundledChart(job.chart))
  const jobs = charts.map(({ job }) => job)
  const workloads = lists.flat()
  const areJobsRefused = unread.some(({ kind }) => kind === 'Job')
  return {
    faults: [...charts.flatMap(chartFault), ...workloads.flatMap(workloadFault)],
    ...(await readCrashLoops(workloads, question)),
    providers: workloads.flatMap(asProvider),
    failedCharts: areJobsRefused ? failedCharts : failedChartsOf(charts, failedCharts),
    chartsCreatedAt: jobs.length === 0 ? undefined : Math.max(...jobs.map((job) => job.createdAt)),
    areChartsKept:
      appliedSince === undefined ? undefined : await areChartsKept(client, jobs, appliedSince),
    // In a fixed order, so that the same refusal is reported each time.
    unread: unread.toSorted(ascending(({ kind }) => kind)),
  }
}

function asProvider(workload: Workload): NonNullable<AddOnReport['providers']> {
  const service = serviceOf(workload.kind, workload.name)
  if (service === undefined || workload.desired === 0) return []
  // Elsewhere, a DNS server is a tenant's own, and nothing else would notice a broken replacement.
  const isReplacement = service !== 'DNS' && workload.available > 0
  return isInScope(workload, []) || isReplacement ? [{ ...workload, service }] : []
}

/** A chart stays listed until it is installed or gone. */
function failedChartsOf(
  charts: readonly ObservedChart[],
  stored: AddOnReport['failedCharts'] = {},
): AddOnReport['failedCharts'] {
  const entries = charts.flatMap(({ job, state }): [chart: string, uid: string][] => {
    // The UID of a Job that is replaced again and again would cause a write each time.
    const uid = job.onRejection === 'IsReplaced' ? '' : job.uid
    const failedJob = state === 'ReleaseFailed' ? uid : stored[job.chart]
    return state === 'Installed' || failedJob === undefined ? [] : [[job.chart, failedJob]]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries.slice(0, MAX_LISTED))
}

function chartFault({ job: { name, failed }, state }: ObservedChart): AddOnFault[] {
  if (state === 'Installed') return []
  const reason = failed === undefined ? '' : ` (${failed.reason})`
  const message = `Job ${ADD_ON_NAMESPACE}/${name} ${CHART_JOB_WORDS[state]}${reason}`
  const isUnconfirmed = state === 'Unconfirmed'
  return [
    { kind: 'Job', name, origin: 'Release', message, missing: 1, available: 0, isUnconfirmed },
  ]
}
