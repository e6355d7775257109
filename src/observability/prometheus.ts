import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import { VERSION } from '../base/version.ts'
import type {
  ChannelResult,
  EvictionResult,
  Metrics,
  NotifyResult,
  QueueFigures,
  ReconcileResult,
  ReleaseFigures,
} from './metrics.ts'

/** Value of the `controller` label in controller-runtime's metrics. */
const CONTROLLER = 'plan'

const RECONCILE_RESULTS: readonly ReconcileResult[] = [
  'success',
  'error',
  'requeue',
  'requeue_after',
]
const EVICTION_RESULTS: readonly EvictionResult[] = [
  'evicted',
  'deleted',
  'blocked',
  'gone',
  'error',
]
const CHANNEL_RESULTS: readonly ChannelResult[] = ['resolved', 'refused', 'error']
const NOTIFY_RESULTS: readonly NotifyResult[] = ['sent', 'retried', 'refused', 'failed']

/** In seconds: from a reconcile of a quiet cluster to one that waits for slow responses. */
const RECONCILE_BUCKETS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30]
/** In seconds: phases last from moments to hours. */
const PHASE_BUCKETS = [1, 5, 15, 30, 60, 120, 300, 600, 1200, 3600, 14_400]

export interface PrometheusMetrics extends Metrics {
  readonly registry: Registry
}

/**
 * Metrics in their own Prometheus registry. Results that have not occurred
 * yet are exported as 0, so that alerts on rates work from the start.
 */
export function prometheusMetrics(): PrometheusMetrics {
  const registry = new Registry()
  const registers = [registry]
  const counter = <T extends string>(name: string, help: string, labelNames: readonly T[]) =>
    new Counter({ name, help, labelNames, registers })
  const gauge = <T extends string>(name: string, help: string, labelNames: readonly T[]) =>
    new Gauge({ name, help, labelNames, registers })
  const histogram = <T extends string>(
    name: string,
    help: string,
    labelNames: readonly T[],
    buckets: number[],
  ) => new Histogram({ name, help, labelNames, buckets, registers })

  const reconciles = counter(
    'controller_runtime_reconcile_total',
    'Total number of reconciles, by result. Each reconcile covers all Plans.',
    ['controller', 'result'],
  )
  const reconcileErrors = counter(
    'controller_runtime_reconcile_errors_total',
    'Total number of reconciles that failed with an error.',
    ['controller'],
  )
  const reconcileTime = histogram(
    'controller_runtime_reconcile_time_seconds',
    'Duration of a reconcile in seconds.',
    ['controller'],
    RECONCILE_BUCKETS,
  )
  const queues = queueMetrics(registry)
  const requests = counter(
    'rest_client_requests_total',
    'Total number of API requests, by method, path template and status code. ' +
      'The code is <error> if there was no response.',
    ['method', 'path', 'code'],
  )
  const leader = gauge(
    'leader_election_master_status',
    '1 if this replica is the leader, 0 otherwise.',
    ['name'],
  )
  const nodes = gauge('drover_nodes', 'Number of nodes that a Plan selects, by upgrade phase.', [
    'plan',
    'phase',
  ])
  const blockers = gauge(
    'drover_holds',
    'Number of blockers (issues that make a Plan or its nodes wait), by reason. The label ' +
      'ended_by says how the wait ends: "time" (by waiting), "cluster" (when the state of the ' +
      'cluster changes) or "person" (by manual action).',
    ['plan', 'reason', 'ended_by'],
  )
  const failures = gauge(
    'drover_failed_nodes',
    'Number of nodes whose upgrade failed, by reason.',
    ['plan', 'reason'],
  )
  const stalls = gauge(
    'drover_stalled',
    "1 while a Plan's Stalled condition is True, by reason. The label ended_by says how " +
      'the stall ends: "time" (by waiting), "cluster" (when the state of the cluster ' +
      'changes) or "person" (by manual action).',
    ['plan', 'reason', 'ended_by'],
  )
  const releases = releaseMetrics(registry)
  const phases = histogram(
    'drover_phase_duration_seconds',
    'Time in seconds that nodes spend in each upgrade phase.',
    ['phase'],
    PHASE_BUCKETS,
  )
  const withdrawn = counter(
    'drover_claims_withdrawn_total',
    'Total number of times that Drover selected nodes for an upgrade and then postponed it, ' +
      'because a check just before the start found that it was no longer safe to proceed.',
    [],
  )
  const evictions = counter(
    'drover_evictions_total',
    'Total number of attempts to evict a pod, by result.',
    ['result'],
  )
  const restarts = counter(
    'drover_watch_restarts_total',
    'Total number of watches that failed and were restarted, by resource.',
    ['resource'],
  )
  const polls = counter(
    'drover_channel_polls_total',
    'Total number of requests to release channels, by result.',
    ['result'],
  )
  const notifications = counter(
    'drover_notifications_total',
    'Total number of attempts to send a webhook notification, by result.',
    ['result'],
  )
  gauge('drover_build_info', "Always 1. The version label contains Drover's version.", [
    'version',
  ]).set({ version: VERSION }, 1)
  processMetrics(registry)

  for (const result of RECONCILE_RESULTS) reconciles.inc({ controller: CONTROLLER, result }, 0)
  reconcileErrors.inc({ controller: CONTROLLER }, 0)
  for (const result of EVICTION_RESULTS) evictions.inc({ result }, 0)
  for (const result of CHANNEL_RESULTS) polls.inc({ result }, 0)
  for (const result of NOTIFY_RESULTS) notifications.inc({ result }, 0)

  return {
    registry,
    reconciled(result, seconds) {
      reconciles.inc({ controller: CONTROLLER, result })
      if (result === 'error') reconcileErrors.inc({ controller: CONTROLLER })
      reconcileTime.observe({ controller: CONTROLLER }, seconds)
    },
    queue: (name, read) => {
      queues.set(name, read)
    },
    requested: (method, path, code) => requests.inc({ method, path, code }),
    leads(name, leading) {
      leader.set({ name }, leading ? 1 : 0)
      // The next leader exports these. Two replicas would contradict each other.
      if (leading) return
      for (const counted of [nodes, blockers, failures, stalls]) counted.reset()
      releases([])
    },
    releases,
    nodes(counts) {
      nodes.reset()
      for (const { plan, phase, count } of counts) nodes.set({ plan, phase }, count)
    },
    blockers(counts) {
      blockers.reset()
      for (const { plan, reason, endedBy, count } of counts)
        blockers.set({ plan, reason, ended_by: endedBy }, count)
    },
    failures(counts) {
      failures.reset()
      for (const { plan, reason, count } of counts) failures.set({ plan, reason }, count)
    },
    stalls(found) {
      stalls.reset()
      for (const { plan, reason, endedBy } of found)
        stalls.set({ plan, reason, ended_by: endedBy }, 1)
    },
    phaseEnded: (phase, seconds) => phases.observe({ phase }, seconds),
    claimWithdrawn: () => withdrawn.inc(),
    evicted: (result) => evictions.inc({ result }),
    watchRestarted: (resource) => restarts.inc({ resource }),
    channelPolled: (result) => polls.inc({ result }),
    notified: (result) => notifications.inc({ result }),
  }
}

/** Registers the metrics about releases. Returns the function that replaces their values. */
function releaseMetrics(registry: Registry): (figures: readonly ReleaseFigures[]) => void {
  const gauge = (name: string, help: string, ...labels: readonly string[]) =>
    new Gauge({ name, help, labelNames: ['plan', ...labels], registers: [registry] })
  const silences = gauge(
    'drover_channel_silent_seconds',
    "Time in seconds for which every request to a Plan's channel has failed, across restarts " +
      'of the controller. Absent while the channel responds.',
  )
  const starts = gauge(
    'drover_release_start_timestamp_seconds',
    "Unix time at which the next release in a Plan's status.upcoming is expected to start.",
    'version',
  )
  const withdrawals = gauge(
    'drover_release_withdrawn',
    "1 while a Plan's version is one that its channel has withdrawn.",
    'version',
  )
  const healths = gauge(
    'drover_cluster_health',
    '1 for the state in a Plan\'s status.health: "Healthy", "Degraded" or "Unknown". ' +
      'Present during and after a rollout.',
    'state',
  )
  const soaks = gauge(
    'drover_release_soak',
    '1 for the state of the soak of a Plan\'s version: "Soaking", "Interrupted" (the cluster ' +
      'is not healthy), "Overdue" (it should have ended an hour ago) or "Qualified".',
    'version',
    'state',
  )
  return (figures) => {
    for (const metric of [silences, starts, withdrawals, healths, soaks]) metric.reset()
    for (const { plan, silentSeconds, next, withdrawn, health, soak } of figures) {
      if (silentSeconds !== undefined) silences.set({ plan }, silentSeconds)
      if (next !== undefined) starts.set({ plan, version: next.version }, next.startsAt)
      if (withdrawn !== undefined) withdrawals.set({ plan, version: withdrawn }, 1)
      if (health !== undefined) healths.set({ plan, state: health }, 1)
      if (soak !== undefined) soaks.set({ plan, ...soak }, 1)
    }
  }
}

const QUEUE_TOTALS: readonly (readonly [string, string, (figures: QueueFigures) => number])[] = [
  [
    'workqueue_adds_total',
    'Total number of items added to the work queue.',
    (figures) => figures.adds,
  ],
  [
    'workqueue_retries_total',
    'Total number of items requeued after an error.',
    (figures) => figures.retries,
  ],
  [
    'workqueue_queue_duration_seconds_sum',
    'Total time in seconds that items waited in the work queue.',
    (figures) => figures.queueDurationMs.sum / 1000,
  ],
  [
    'workqueue_queue_duration_seconds_count',
    'Total number of items taken from the work queue.',
    (figures) => figures.queueDurationMs.count,
  ],
  [
    'workqueue_work_duration_seconds_sum',
    'Total time in seconds spent processing items from the work queue.',
    (figures) => figures.workDurationMs.sum / 1000,
  ],
  [
    'workqueue_work_duration_seconds_count',
    'Total number of items from the work queue that were processed.',
    (figures) => figures.workDurationMs.count,
  ],
]

const QUEUE_STATES: readonly (readonly [string, string, (figures: QueueFigures) => number])[] = [
  [
    'workqueue_depth',
    'Current number of items waiting in the work queue.',
    (figures) => figures.depth,
  ],
  [
    'workqueue_unfinished_work_seconds',
    'Time in seconds spent so far on work queue items that are still being processed.',
    (figures) => figures.unfinishedWorkMs / 1000,
  ],
  [
    'workqueue_longest_running_processor_seconds',
    'Time in seconds that the longest-running work queue item has been in progress.',
    (figures) => figures.longestRunningMs / 1000,
  ],
]

/**
 * Registers the metrics of work queues, which are read from the queues at each scrape. Returns the
 * map to add queues to, by name.
 */
function queueMetrics(registry: Registry): Map<string, () => QueueFigures> {
  const queues = new Map<string, () => QueueFigures>()
  const registers = [registry]
  const labelNames = ['name']
  for (const [name, help, value] of QUEUE_TOTALS) {
    new Counter({
      name,
      help,
      labelNames,
      registers,
      collect() {
        this.reset()
        for (const [queue, read] of queues) this.inc({ name: queue }, value(read()))
      },
    })
  }
  for (const [name, help, value] of QUEUE_STATES) {
    new Gauge({
      name,
      help,
      labelNames,
      registers,
      collect() {
        for (const [queue, read] of queues) this.set({ name: queue }, value(read()))
      },
    })
  }
  return queues
}

/**
 * A few metrics of the process itself, read at each scrape. prom-client's default set is not used
 * because it keeps a 10 ms timer running.
 */
function processMetrics(registry: Registry): void {
  const registers = [registry]
  new Gauge({
    name: 'process_resident_memory_bytes',
    help: 'Resident memory size of the process in bytes.',
    registers,
    collect() {
      this.set(process.memoryUsage.rss())
    },
  })
  new Gauge({
    name: 'nodejs_heap_size_used_bytes',
    help: 'Size of the Node.js heap in use, in bytes.',
    registers,
    collect() {
      this.set(process.memoryUsage().heapUsed)
    },
  })
  new Counter({
    name: 'process_cpu_seconds_total',
    help: 'Total user and system CPU time in seconds.',
    registers,
    collect() {
      const { user, system } = process.cpuUsage()
      this.reset()
      this.inc((user + system) / 1e6)
    },
  })
}
