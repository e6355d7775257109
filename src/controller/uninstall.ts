/**
 * Ends Drover in a cluster, for `drover uninstall`. It takes the Lease from the controller, whose
 * own pod it may run in, lets the upgrades that run end, gives everything back, and only then stops
 * the controller's Deployment. Interrupted before that, the controller goes on.
 */
import { linkedController } from '../base/abort.ts'
import { DroverError, messageOf } from '../base/errors.ts'
import type { JsonObject } from '../base/json.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { isConflict, isNotFound } from '../kube/client/api-error.ts'
import { type Client, createClient } from '../kube/client/client.ts'
import { createEventRecorder } from '../kube/client/events.ts'
import { leasePath, runLease } from '../kube/client/lease.ts'
import { createQueue } from '../kube/client/queue.ts'
import { formatMs } from '../kube/objects/duration.ts'
import { noMetrics } from '../observability/metrics.ts'
import type { NodeView } from '../rollout/reconcile/cluster-state.ts'
import { giveBack } from './give-back.ts'
import { type LoopOptions, PASS, runLoop } from './loop.ts'
import { newHealth } from './run.ts'
import { createCaches } from './watch/caches.ts'

export interface UninstallOptions {
  /**
   * How long to wait for upgrades that run, in milliseconds; 0 = they are left alone, and go on
   * without Drover.
   */
  readonly patienceMs: number
  /** See GiveBackOptions. */
  readonly keepFailures: boolean
  /** Reports what was done, and what it waits for. */
  readonly say: (line: string) => void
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

const refuse = (message: string): DroverError =>
  new DroverError('NotUninstalled', message, { retry: 'never' })

/**
 * Returns false when something could not be given back; what and why was said.
 * @throws DroverError `NotUninstalled` when the controller goes on as before, or the signal's
 *   reason
 */
export async function uninstall(
  process: Process,
  settings: Settings,
  options: UninstallOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { clock } = process
  const { patienceMs, keepFailures, say } = options
  const { controller: stop, unlink } = linkedController(signal)
  const { namespace, name } = settings
  const scale = `/apis/apps/v1/namespaces/${namespace}/deployments/${DEPLOYMENT}/scale`
  const { uid, holder } = await mayStop(
    createClient(process, { signal }),
    settings,
    scale,
    clock.wall(),
  )
  const ledBy = new AbortController()
  // A holder that died is known to be dead when its Lease has expired.
  void clock.sleep(2 * settings.lease.durationMs, ledBy.signal).then(
    () =>
      stop.abort(refuse(`the Lease ${namespace}/${name} could not be taken; nothing was changed`)),
    () => undefined,
  )
  let complete: boolean | undefined
  if (holder !== undefined)
    say(`waiting until ${holder} has stopped, ${formatMs(2 * settings.lease.durationMs)} at most`)
  try {
    await runLease({
      process,
      client: createClient(process, { signal: stop.signal }),
      namespace,
      name,
      identity: process.name,
      ...settings.lease,
      retryMs: Math.min(LEASE_RETRY_MS, settings.lease.retryMs),
      signal: stop.signal,
      ...(uid === undefined
        ? {}
        : { takeOver: { apiVersion: 'apps/v1', kind: 'Deployment', name: DEPLOYMENT, uid } }),
      async onLead(leadSignal, leading) {
        ledBy.abort()
        const client = createClient(process, { signal: leadSignal })
        if (patienceMs > 0)
          await letUpgradesEnd({ process, client, settings, leading, signal: leadSignal }, options)
        // From here on the controller could not go on as before, so an interruption has to wait.
        unlink()
        const { done, left } = await giveBack(client, {
          namespace,
          name,
          kured: settings.kured,
          keepFailures,
          now: patienceMs === 0,
        })
        for (const line of done) say(line)
        for (const line of left) say(`left: ${line}`)
        // Said before, because this process may run in one of the pods that end now.
        if (uid !== undefined) {
          say(`Deployment ${DEPLOYMENT}: scaling to 0`)
          await client.mergePatch(scale, { spec: { replicas: 0 } })
        }
        complete = left.length === 0
      },
    })
  } catch (error) {
    stop.signal.throwIfAborted()
    if (error instanceof DroverError && error.code === 'NotUninstalled') throw error
    throw refuse(`interrupted, so the controller goes on: ${messageOf(error)}`)
  } finally {
    ledBy.abort()
    unlink()
  }
  if (complete !== undefined) return complete
  stop.signal.throwIfAborted()
  throw refuse(`another process has taken the Lease ${namespace}/${name}; run it again`)
}

/**
 * Checks that the controller can be stopped, without changing anything. Returns who leads, and the
 * UID of the controller's Deployment.
 * @throws DroverError `NotUninstalled` that says how to stop a controller of another Deployment
 */
async function mayStop(
  client: Client,
  { namespace, name }: Settings,
  scale: string,
  now: number,
): Promise<{ readonly uid?: string; readonly holder?: string }> {
  const holder = await holderOf(client, leasePath(namespace, name), now)
  const deployment = POD_OF_DEPLOYMENT.exec(holder ?? '')?.[1] ?? DEPLOYMENT
  const other = `${holder} leads and does not belong to a Deployment ${DEPLOYMENT}; nothing was changed. Stop it first`
  if (deployment !== DEPLOYMENT)
    throw refuse(`${other}: kubectl -n ${namespace} scale deployment ${deployment} --replicas=0`)
  try {
    const { metadata } = await client.mergePatch<{ metadata: { uid: string } }>(
      scale,
      { spec: { replicas: 0 } },
      { dryRun: true },
    )
    return { uid: metadata.uid, ...(holder === undefined ? {} : { holder }) }
  } catch (error) {
    if (!isNotFound(error))
      throw refuse(`the controller cannot be stopped, so nothing was changed: ${messageOf(error)}`)
    if (holder !== undefined) throw refuse(other)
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
    throw refuse(`the Lease cannot be taken, so nothing was changed: ${messageOf(error)}`)
  }
}

/**
 * Does the controller's work until no upgrade runs. Nodes whose upgrade has not started are given
 * back.
 */
async function letUpgradesEnd(
  leader: Pick<LoopOptions, 'process' | 'client' | 'settings' | 'leading' | 'signal'>,
  { patienceMs, say }: UninstallOptions,
): Promise<void> {
  const { process, client, settings, signal } = leader
  const { clock } = process
  const { controller: end, unlink } = linkedController(signal)
  const queue = createQueue({ clock })
  const events = createEventRecorder({ process, client, component: settings.name })
  const caches = createCaches(process, client, settings, noMetrics, end.signal, () =>
    queue.add(PASS),
  )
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
  const deadline = clock.mono() + patienceMs
  let told = ''
  try {
    for (;;) {
      const upgraded = caches.nodes.list().filter((node) => isUpgraded(node, settings.namespace))
      if (caches.synced() && upgraded.length === 0) return
      const names = upgraded.map((node) => node.name).join(', ')
      if (clock.mono() >= deadline) {
        const what = caches.synced()
          ? `${names} still being upgraded`
          : `cluster not read: ${caches.troubles.refusal()?.message}`
        throw refuse(
          `after ${formatMs(patienceMs)}: ${what}. The controller goes on; run it again, with --timeout or --now`,
        )
      }
      if (caches.synced() && names !== told)
        say(
          `waiting until these nodes are upgraded, ${formatMs(patienceMs)} at most: ${(told = names)}`,
        )
      await clock.sleep(POLL_MS, signal)
    }
  } finally {
    end.abort()
    unlink()
    await loop
    await events.flush()
  }
}

const isUpgraded = ({ record }: NodeView, namespace: string): boolean =>
  record?.ok === true &&
  record.record.work?.startedAt !== undefined &&
  record.record.work.plan.startsWith(`${namespace}/`)
