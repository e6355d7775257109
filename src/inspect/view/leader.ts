/**
 * Checks whether a controller holds the Lease. Without a leader, the Plans' status is not updated.
 */
import { LABEL_CONTROLLER } from '../../api/names.ts'
import type { Clock } from '../../base/clock.ts'
import type { Settings } from '../../base/settings.ts'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { isLiveReplica } from '../../controller/public/installation.ts'
import { SETTINGS } from '../../controller/public/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { listControllerPods } from '../cluster/installed.ts'
import type { Notice } from './view.ts'

/** After this long without a renewal, no replica is about to take over unless one is Ready. */
const ABANDONED_MS = 300_000
const POLL_MS = 1_000
const SLOW_READ_MS = 1_000

interface LeaseSpec {
  readonly holderIdentity?: string
  readonly renewTime?: string
  readonly leaseDurationSeconds?: number
}

export interface LeaderCheckOptions {
  /**
   * The caller's clock may be minutes ahead of the cluster's, so a Lease that looks stale is first
   * watched for one renewal.
   */
  readonly distrustClock: boolean
  /** How the printed kubectl command begins. */
  readonly kubectl?: string
  readonly signal: AbortSignal
}

/**
 * Returns a function that reads the Lease and resolves with a `NoLeader` or `NoController` notice,
 * or with undefined while a controller leads. The function throws when the Lease cannot be read.
 */
export function createLeaderCheck(
  client: Client,
  clock: Clock,
  settings: Settings,
  { distrustClock, kubectl = 'kubectl', signal }: LeaderCheckOptions,
): () => Promise<Notice | undefined> {
  const { namespace, name, lease: timing } = settings
  let last:
    | { readonly renewTime: string | undefined; readonly renewedAt: number | undefined }
    | undefined
  /** A leader cannot renew its Lease while the API server is away, so it gets time to, once. */
  let grace: 'None' | 'Available' | 'Due' = 'None'

  async function read(): Promise<{ lease: LeaseSpec; ageMs: number; stale: boolean }> {
    const began = clock.mono()
    const lease = await readLease(client, leasePath(namespace, name)).catch((error: unknown) => {
      if (grace === 'Available') grace = 'Due'
      throw error
    })
    // The client retries, so a short outage shows only as a slow read.
    const wasAway =
      grace === 'Due' || (grace === 'Available' && clock.mono() - began > SLOW_READ_MS)
    const { renewTime, leaseDurationSeconds = timing.durationMs / 1000 } = lease
    // Once a renewal has been observed, the age no longer depends on the clocks of two machines.
    const isRenewed = last !== undefined && last.renewTime !== renewTime
    const renewedAt = isRenewed || wasAway ? clock.mono() : last?.renewedAt
    if (isRenewed || last === undefined) grace = 'Available'
    else if (wasAway) grace = 'None'
    last = { renewTime, renewedAt }
    const byWallClock =
      renewTime === undefined ? Number.POSITIVE_INFINITY : clock.wall() - Date.parse(renewTime)
    const ageMs = renewedAt === undefined ? byWallClock : clock.mono() - renewedAt
    return { lease, ageMs, stale: ageMs > Math.max(leaseDurationSeconds * 500, 2 * timing.retryMs) }
  }

  return async () => {
    const confirmUntil =
      clock.mono() + (distrustClock && last === undefined ? timing.retryMs + 2 * POLL_MS : 0)
    let seen = await read()
    while (seen.stale && seen.ageMs <= ABANDONED_MS && clock.mono() < confirmUntil) {
      await clock.sleep(POLL_MS, signal)
      seen = await read()
    }
    const { lease, ageMs, stale } = seen
    if (isHeld(lease) && !stale) return undefined
    grace = 'None'
    const replicas = await listControllerPods(client, namespace)
    const ready = replicas.filter(isReady).length
    // A Ready replica would have taken over long ago, so the time is probably that of a snapshot.
    const isRestored = ready > 0 && clock.wall() - Date.parse(lease.renewTime ?? '') > ABANDONED_MS
    const common = {
      ...(lease.renewTime === undefined || isRestored ? {} : { since: lease.renewTime }),
      run: [['Check its pods', listReplicasCommand(kubectl, namespace)]] as const,
    }
    const awaited = awaitedDeployment(replicas)
    if (awaited !== undefined)
      return {
        situation: 'NoController',
        endedBy: 'person',
        text: `Drover stands by, because Deployment ${awaited} has not stopped`,
        more: 'To replace that controller, run "drover install" again.',
        ...common,
      }
    if (ready === 0 && (ageMs > ABANDONED_MS || (!isHeld(lease) && replicas.length === 0)))
      return {
        situation: 'NoController',
        endedBy: 'person',
        text: 'The Drover controller is not running, so rollouts cannot continue',
        ...common,
      }
    const more =
      `${takeover(lease, ready, timing.retryMs)} ` +
      'Running Jobs continue, but the status of Plans is not updated until there is a leader.'
    return {
      situation: 'NoLeader',
      endedBy: 'cluster',
      text: 'Waiting for a controller replica to become the leader',
      more,
      ...common,
    }
  }
}

export const listReplicasCommand = (kubectl: string, namespace: string): string =>
  shellCommand(inNamespace(kubectl, namespace), ['get', 'pods'], { '-l': LABEL_CONTROLLER })

/** A Deployment that a pod of Drover replaces, and that still has a pod. */
function awaitedDeployment(pods: readonly Pod[]): string | undefined {
  return pods
    .flatMap(({ spec }) => spec?.containers[0]?.env ?? [])
    .flatMap(({ name, value = '' }) => (name === SETTINGS.replaces.env ? value.split(',') : []))
    .find((deployment) => pods.some((pod) => isLiveReplica(pod, deployment)))
}

const isHeld = ({ holderIdentity = '' }: LeaseSpec): boolean => holderIdentity !== ''

/**
 * A replica counts the Lease's duration from when it first reads the Lease, which after a restore
 * is long after the last renewal.
 */
function takeover(lease: LeaseSpec, ready: number, retryMs: number): string {
  const cause = isHeld(lease)
    ? `Replica ${lease.holderIdentity} has stopped renewing the leader election Lease.`
    : 'No replica holds the leader election Lease.'
  if (ready === 0) return `${cause} No controller replica is Ready to take over.`
  const withinMs = retryMs + (isHeld(lease) ? (lease.leaseDurationSeconds ?? 0) * 1000 : 0)
  const replicas = ready === 1 ? '1 replica is' : `${ready} replicas are`
  return `${cause} ${replicas} Ready; electing a new leader normally takes up to ${formatSpan(withinMs)}.`
}

async function readLease(client: Client, path: string): Promise<LeaseSpec> {
  try {
    return (await client.get<{ readonly spec?: LeaseSpec }>(path)).spec ?? {}
  } catch (error) {
    if (isNotFound(error)) return {}
    throw error
  }
}

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some(
    (condition) => condition.type === 'Ready' && condition.status === 'True',
  ) === true
