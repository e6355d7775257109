/**
 * Implements `drover uninstall`. It takes the Lease from the controller, lets running upgrades
 * finish, cleans up, and only then scales down the controller's Deployment, in whose pod it may be
 * running. If it is interrupted before the cleanup, the controller continues.
 */
import { plansPath } from '../api/names.ts'
import { linkedController } from '../base/abort.ts'
import { DroverError, messageOf, TransportError } from '../base/errors.ts'
import type { JsonObject } from '../base/json.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { inNamespace, shellCommand } from '../base/shell.ts'
import { isConflict, isForbidden, isNotFound, NETWORK_HINT } from '../kube/client/api-error.ts'
import { type Client, createClient } from '../kube/client/client.ts'
import { createEventRecorder } from '../kube/client/events.ts'
import { leasePath, runLease } from '../kube/client/lease.ts'
import { formatMs } from '../kube/objects/duration.ts'
import { noMetrics } from '../observability/metrics.ts'
import type { NodeView } from '../rollout/reconcile/cluster-state.ts'
import { createReconcileQueue } from './reconcile-queue.ts'
import { releaseAllNodes, type ReleaseAllResult } from './release-all.ts'
import { NO_LEASE_ANNOTATIONS } from './setup/published-settings.ts'
import { type LoopOptions, runLoop } from './loop.ts'
import { newHealth } from './run.ts'
import { createCaches } from './watch/caches.ts'

export interface UninstallOptions {
  /**
   * How long to wait for running upgrades, in milliseconds. With 0, they continue without Drover.
   */
  readonly timeoutMs: number
  /** See CleanupOptions. */
  readonly keepFailures: boolean
  /** Prints a line of progress. */
  readonly say: (line: string) => void
  /** Receives what has been cleaned up and what is left, which `say` prints as well. */
  readonly cleaned?: (result: ReleaseAllResult) => void
}

/** The controller's Deployment in the manifests and the Helm chart. */
const DEPLOYMENT = 'drover'
const LEASE_RETRY_MS = 2_000
const POLL_MS = 500
/**
 * The name of a Deployment's pod ends with two random parts; Kubernetes uses only these characters.
 */
const POD_OF_DEPLOYMENT =
  /^([^_]+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}(?:_|$)/

const PERMISSION_HINT = 'Ask an administrator for help: uninstalling needs the cluster-admin role'

const notUninstalled = (message: string, cause?: unknown, hint = hintFor(cause)): DroverError =>
  new DroverError('NotUninstalled', message, { retry: 'never', cause, hint })

function hintFor(cause: unknown): string | undefined {
  if (isForbidden(cause)) return PERMISSION_HINT
  return cause instanceof TransportError && cause.code !== 'Aborted' ? NETWORK_HINT : undefined
}

/**
 * Returns false when something could not be cleaned up, after printing what and why.
 * @throws DroverError `NotUninstalled` when the controller continues as before, or the signal's
 *   reason
 */
export async function uninstall(
  process: Process,
  settings: Settings,
  options: UninstallOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { clock } = process
  const { timeoutMs, say } = options
  const { namespace, name } = settings
  const scale = `/apis/apps/v1/namespaces/${namespace}/deployments/${DEPLOYMENT}/scale`
  const direct = createClient(process, { signal })
  const { uid, holder } = await checkCanStop(direct, settings, scale, clock.wall())
  if (uid === undefined && (await isMissing(direct, `/api/v1/namespaces/${namespace}`)))
    throw notUninstalled(
      `namespace ${namespace} does not exist, so nothing was changed`,
      undefined,
      'Name the right one with -n. If you have deleted it, create it again to clean up the rest',
    )
  const { controller: stop, unlink } = linkedController(signal)
  const acquireTimer = new AbortController()
  // The Lease of a holder that has died can be acquired only after it expires.
  void clock.sleep(2 * settings.lease.durationMs, acquireTimer.signal).then(
    () =>
      stop.abort(
        notUninstalled(
          "timed out acquiring the controller's leader election Lease " +
            `${namespace}/${name}; nothing was changed`,
        ),
      ),
    () => undefined,
  )
  let complete: boolean | undefined
  if (holder !== undefined)
    say(`waiting up to ${formatMs(2 * settings.lease.durationMs)} for controller ${holder} to stop`)
  try {
    await runLease({
      process,
      client: createClient(process, { signal: stop.signal }),
      namespace,
      name,
      identity: process.name,
      annotations: NO_LEASE_ANNOTATIONS,
      ...settings.lease,
      retryMs: Math.min(LEASE_RETRY_MS, settings.lease.retryMs),
      signal: stop.signal,
      ...(uid === undefined
        ? {}
        : { takeOver: { apiVersion: 'apps/v1', kind: 'Deployment', name: DEPLOYMENT, uid } }),
      async onLead(leadSignal, leading) {
        acquireTimer.abort()
        const client = createClient(process, { signal: leadSignal })
        // Without the CRD, the loop cannot run. The cleanup then reports any running upgrade.
        if (timeoutMs > 0 && !(await isMissing(client, plansPath(namespace))))
          await waitForUpgrades({ process, client, settings, leading, signal: leadSignal }, options)
        // The controller could not resume after a partial cleanup, so interruptions are ignored
        // from here on.
        unlink()
        const isClean = await cleanUpAndReport(client, settings, options)
        // Print first, because this process may run in one of the pods that are about to stop.
        if (uid !== undefined) {
          say(`Deployment ${DEPLOYMENT}: scaling to 0`)
          await client.mergePatch(scale, { spec: { replicas: 0 } })
        }
        complete = isClean
      },
    })
  } catch (error) {
    stop.signal.throwIfAborted()
    if (error instanceof DroverError && error.code === 'NotUninstalled') throw error
    throw notUninstalled(
      `uninstall was interrupted, and the controller keeps running: ${messageOf(error)}`,
      error,
    )
  } finally {
    acquireTimer.abort()
    unlink()
  }
  if (complete !== undefined) return complete
  stop.signal.throwIfAborted()
  throw notUninstalled(
    'uninstall did not finish because another process took over the leader election Lease ' +
      `${namespace}/${name}; run the command again`,
  )
}

const isMissing = (client: Client, path: string): Promise<boolean> =>
  client.get(path, { query: { limit: '1' } }).then(() => false, isNotFound)

async function cleanUpAndReport(
  client: Client,
  { namespace, name, kured }: Settings,
  { timeoutMs, keepFailures, say, cleaned }: UninstallOptions,
): Promise<boolean> {
  const now = timeoutMs === 0
  const { done, left, warnings } = await releaseAllNodes(client, {
    namespace,
    name,
    kured,
    keepFailures,
    now,
  })
  cleaned?.({ done, left, warnings })
  for (const line of done) say(line)
  for (const line of warnings ?? []) say(`warning: ${line}`)
  for (const line of left) say(`not released: ${line}`)
  return left.length === 0
}

/**
 * Checks that the controller can be stopped, without changing anything. Returns the leader and the
 * UID of the controller's Deployment.
 * @throws DroverError `NotUninstalled`, also when the leader belongs to another Deployment
 */
async function checkCanStop(
  client: Client,
  { namespace, name }: Settings,
  scale: string,
  now: number,
): Promise<{ readonly uid?: string; readonly holder?: string }> {
  const holder = await holderOf(client, leasePath(namespace, name), now)
  const deployment = POD_OF_DEPLOYMENT.exec(holder ?? '')?.[1] ?? DEPLOYMENT
  const other =
    `the active controller ${holder} is not part of Deployment ${DEPLOYMENT}, ` +
    'so nothing was changed. Stop that controller first'
  if (deployment !== DEPLOYMENT)
    throw notUninstalled(
      `${other}: ${shellCommand(inNamespace('kubectl', namespace), ['scale', 'deployment', deployment], { '--replicas=0': true })}`,
    )
  try {
    const { metadata } = await client.mergePatch<{ metadata: { uid: string } }>(
      scale,
      { spec: { replicas: 0 } },
      { dryRun: true },
    )
    return { uid: metadata.uid, ...(holder === undefined ? {} : { holder }) }
  } catch (error) {
    if (!isNotFound(error))
      throw notUninstalled(
        `cannot stop the controller, so nothing was changed: ${messageOf(error)}`,
        error,
      )
    if (holder !== undefined) throw notUninstalled(other)
    return {}
  }
}

/** The holder of a Lease that has not expired. Also checks that the Lease may be written. */
async function holderOf(client: Client, path: string, now: number): Promise<string | undefined> {
  try {
    const lease = await client.get<
      JsonObject & {
        spec?: { holderIdentity?: string; renewTime?: string; leaseDurationSeconds?: number }
      }
    >(path)
    await client.replace(path, lease, { dryRun: true })
    const { holderIdentity = '', renewTime = '', leaseDurationSeconds = 0 } = lease.spec ?? {}
    return holderIdentity === '' || Date.parse(renewTime) + leaseDurationSeconds * 1000 < now
      ? undefined
      : holderIdentity
  } catch (error) {
    if (isNotFound(error)) return undefined
    // Renewed between the two requests.
    if (isConflict(error)) return holderOf(client, path, now)
    throw notUninstalled(
      `cannot acquire the controller's Lease, so nothing was changed: ${messageOf(error)}`,
      error,
    )
  }
}

/**
 * Runs the reconcile loop until no upgrade is running. Nodes whose upgrade has not started are
 * released.
 */
async function waitForUpgrades(
  leader: Pick<LoopOptions, 'process' | 'client' | 'settings' | 'leading' | 'signal'>,
  { timeoutMs, say }: UninstallOptions,
): Promise<void> {
  const { process, client, settings, signal } = leader
  const { clock } = process
  const { controller: end, unlink } = linkedController(signal)
  const queue = createReconcileQueue(clock)
  const events = createEventRecorder({ process, client, component: settings.name })
  const caches = createCaches(process, client, settings, noMetrics, end.signal, () => queue.add())
  const loop = runLoop({
    ...leader,
    caches,
    queue,
    events,
    metrics: noMetrics,
    health: newHealth(process),
    pruned: () => undefined,
    uninstalling: true,
    signal: end.signal,
  })
  const deadline = clock.mono() + timeoutMs
  let reported = ''
  try {
    for (;;) {
      const upgrading = caches.nodes.list().filter((node) => isUpgrading(node, settings.namespace))
      if (caches.synced() && upgrading.length === 0) return
      const names = upgrading.map((node) => node.name).join(', ')
      if (clock.mono() >= deadline && !caches.synced()) {
        const refusal = caches.watchFailures.refusal()
        throw notUninstalled(
          `timed out after ${formatMs(timeoutMs)} trying to read the state of the cluster: ` +
            `${refusal?.message ?? 'no response'}. The controller keeps running`,
          undefined,
          refusal?.endedBy === 'person' ? PERMISSION_HINT : NETWORK_HINT,
        )
      }
      if (clock.mono() >= deadline) {
        throw notUninstalled(
          `timed out after ${formatMs(timeoutMs)} waiting for the upgrade of ${names} to finish. ` +
            'The controller keeps running. Run the command again with a longer --timeout, or ' +
            'with --now to uninstall without waiting',
        )
      }
      if (caches.synced() && names !== reported) {
        reported = names
        say(`waiting up to ${formatMs(timeoutMs)} for these nodes to finish upgrading: ${names}`)
      }
      await clock.sleep(POLL_MS, signal)
    }
  } finally {
    end.abort()
    unlink()
    await loop
    await events.flush()
  }
}

const isUpgrading = ({ record }: NodeView, namespace: string): boolean =>
  record?.is === 'Ok' &&
  record.record.work?.startedAt !== undefined &&
  record.record.work.plan.startsWith(`${namespace}/`)
