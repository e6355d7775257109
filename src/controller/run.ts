/**
 * Runs the controller: installs the CRDs, checks its own permissions, and runs the loop while this
 * replica leads.
 */
import { setMaxListeners } from 'node:events'
import { messageOf } from '../base/errors.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { type Client, createClient } from '../kube/client/client.ts'
import { createEventRecorder, type EventRecorder } from '../kube/client/events.ts'
import { runLease } from '../kube/client/lease.ts'
import { createHealth, type Health } from '../observability/health.ts'
import { type Metrics, noMetrics } from '../observability/metrics.ts'
import { createReconcileQueue } from './reconcile-queue.ts'
import { type Caches, createCaches } from './watch/caches.ts'
import { installCRDs } from './setup/install-crds.ts'
import { runLoop } from './loop.ts'
import { neededPermissions } from './setup/permissions.ts'
import { standByUntilReplaced } from './setup/replaced-controllers.ts'
import { missingPermissions } from './setup/self-check.ts'
import { leaseAnnotations } from './setup/published-settings.ts'

export interface RunOptions {
  readonly metrics?: Metrics
  readonly health?: Health
}

const HEALTH_DEADLINE_MS = 120_000
const LEASE_RETRY_MS = 5_000
/** Shortest time between two repairs of the CRDs, in case another program keeps replacing them. */
const REPAIR_MS = 60_000
const SYNC_POLL_MS = 50

export const newHealth = (process: Process): Health =>
  createHealth(() => process.clock.mono(), HEALTH_DEADLINE_MS, ['caches'])

/**
 * Runs until the signal aborts, then releases the Lease. Losing the connection to the API server
 * does not end it.
 * @throws DroverError `UnsupportedKubernetes` at the start, when the API server is too old
 */
export async function runController(
  process: Process,
  settings: Settings,
  signal: AbortSignal,
  options: RunOptions = {},
): Promise<void> {
  const { metrics = noMetrics, health = newHealth(process) } = options
  const { clock, log } = process
  // Every watch and wait adds a listener, so their number is not limited.
  setMaxListeners(0, signal)
  const client = createClient(process, { signal })
  const queue = createReconcileQueue(clock)
  metrics.queue('rollout', () => queue.metrics())
  const events = createEventRecorder({ process, client, component: settings.name })
  let waiting = true
  let repairedAt = Number.NEGATIVE_INFINITY
  let installing = false
  let onInstalled: (() => void) | undefined
  void heartbeatWhileWaiting()
  recordNodeEvent(events, settings, 'Starting', 'Drover is starting')
  // Started first, because the next steps may wait for a missing permission.
  if (settings.selfCheck) void logMissingPermissions(process, client, settings, signal)
  if (settings.replaces.length > 0)
    await standByUntilReplaced(
      process,
      client,
      settings,
      () => health.ready('caches', true),
      signal,
    )
  await new Promise<void>((resolve, reject) => {
    install(resolve).then(resolve, reject)
  })
  if (signal.aborted) return
  while (!signal.aborted) {
    try {
      await runLease({
        process,
        client,
        namespace: settings.namespace,
        name: settings.name,
        identity: process.name,
        annotations: leaseAnnotations(settings, process.name),
        ...settings.lease,
        signal,
        onHolder(holder) {
          log.info('observed the leader election Lease', { holder })
          // A replica that waits for the Lease needs no caches, so it is ready.
          health.ready('caches', true)
        },
        async onLead(leadSignal, leading) {
          metrics.leads(settings.name, true)
          waiting = false
          log.info('started leading', { identity: process.name })
          recordNodeEvent(events, settings, 'Started', 'Drover started and is the leader')
          // Each leader lists the objects again, because its first decision must see all writes of
          // the previous leader.
          const caches = createCaches(process, client, settings, metrics, leadSignal, () =>
            queue.add(),
          )
          void reportReadyWhenSynced(caches, leadSignal)
          try {
            await runLoop({
              process,
              client,
              settings,
              caches,
              queue,
              events,
              metrics,
              health,
              leading,
              pruned: repairCRDs,
              signal: leadSignal,
            })
          } finally {
            waiting = true
            metrics.leads(settings.name, false)
          }
        },
      })
    } catch (error) {
      if (signal.aborted) break
      log.warn('lost leadership, will try to acquire the Lease again', {
        error: messageOf(error),
        waitMs: LEASE_RETRY_MS,
      })
    }
    health.heartbeat()
    if (!signal.aborted) await clock.sleep(LEASE_RETRY_MS, signal).catch(() => undefined)
  }
  await events.flush()

  /**
   * Installs the CRDs again. SUC replaces the Plan's CRD when it starts, and so does every upgrade
   * of Rancher's chart.
   */
  function repairCRDs(repaired: () => void): void {
    onInstalled = repaired
    if (installing) return
    const delayMs = Math.max(0, repairedAt + REPAIR_MS - clock.mono())
    repairedAt = clock.mono() + delayMs
    log.warn(
      "the API server dropped fields from a Plan's status, probably because the Plan CRD was " +
        'replaced; reinstalling the CRD',
    )
    install(() => undefined, delayMs).catch((error: unknown) =>
      log.error('cannot reinstall the CRDs', { error }),
    )
  }

  async function install(refused: () => void, delayMs = 0): Promise<void> {
    installing = true
    if (delayMs > 0) await clock.sleep(delayMs, signal).catch(() => undefined)
    await installCRDs(process, client, signal, refused)
    installing = false
    onInstalled?.()
  }

  async function reportReadyWhenSynced(caches: Caches, leadSignal: AbortSignal): Promise<void> {
    health.ready('caches', false)
    while (!leadSignal.aborted && !caches.synced())
      await clock.sleep(SYNC_POLL_MS, leadSignal).catch(() => undefined)
    if (leadSignal.aborted) return
    health.ready('caches', true)
    queue.add()
  }

  /**
   * Keeps the liveness probe passing while this replica waits for the Lease. For a leader, each
   * reconcile does that.
   */
  async function heartbeatWhileWaiting(): Promise<void> {
    while (!signal.aborted) {
      if (waiting) health.heartbeat()
      await clock.sleep(HEALTH_DEADLINE_MS / 4, signal).catch(() => undefined)
    }
  }
}

/** Records an event on the Node that the controller runs on, as SUC does. */
function recordNodeEvent(
  events: EventRecorder,
  { nodeName: name }: Settings,
  reason: string,
  message: string,
): void {
  if (name === undefined) return
  // The kubelet also uses the name as the uid. `kubectl describe node` searches for both, and
  // misses an event without a uid.
  events.record({
    on: { apiVersion: 'v1', kind: 'Node', name, uid: name },
    type: 'Normal',
    reason,
    message,
  })
}

async function logMissingPermissions(
  { log }: Process,
  client: Client,
  settings: Settings,
  signal: AbortSignal,
): Promise<void> {
  try {
    const needed = neededPermissions(settings.namespace, settings.name)
    const missing = await missingPermissions(client, needed, signal)
    if (missing.length > 0)
      log.error("RBAC permissions are missing; grant them, or reapply Drover's manifests", {
        missing,
      })
    else log.info('the controller has all required permissions')
  } catch (error) {
    if (!signal.aborted)
      log.warn("cannot check the controller's permissions", { error: messageOf(error) })
  }
}
