/**
 * Reads the input of a rehearsal from a cluster, with the caller's permissions. It writes nothing.
 */
import { ANNOTATION_ROLLBACK } from '../../api/names.ts'
import { minorName, parseCore, parseVersion } from '../../api/releases/version.ts'
import { CommandError, messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { withoutPassword } from '../../base/url.ts'
import { decideOnce, drainPod } from '../../controller/public/reads.ts'
import { createClient } from '../../kube/client/client.ts'
import type { Pod, PodDisruptionBudget } from '../../kube/objects/types.ts'
import { channelOf, reconcileWithPlans } from '../../rollout/public/decisions.ts'
import type { ClusterState, DrainPod, Question, Questions } from '../../rollout/public/state.ts'
import { type ProtectionFacts, readProtectionFacts } from '../cluster/protection-facts.ts'
import { listAllBudgets } from '../cluster/read.ts'

/** What is read from a cluster for a rehearsal. */
export interface Snapshot {
  /** Includes the results of the reads that a first decision asks for. */
  readonly state: ClusterState
  /** All pods, by node. */
  readonly pods: ReadonlyMap<string, readonly DrainPod[]>
  /** As `namespace/name`. */
  readonly daemonSets: ReadonlySet<string>
  readonly budgets: readonly PodDisruptionBudget[]
  /** How long pods took from their creation until they were Ready, in ascending order. */
  readonly readyMs: readonly number[]
  /** Read only if workloads are protected. */
  readonly protection?: ProtectionFacts | undefined
}

export const mayProtectWorkloads = ({ settings, policies = [] }: ClusterState): boolean =>
  settings.workloads === 'Protect' ||
  policies.some((view) => view.is === 'Ok' && view.policy.spec.workloads === 'Protect')

/** `amend` adds Plans and policies that are not in the cluster yet. Their CRDs may be missing. */
export async function readSnapshot(
  process: Process,
  settings: Settings,
  amend: (state: ClusterState) => ClusterState = (state) => state,
  signal?: AbortSignal,
): Promise<Snapshot> {
  const { cluster: state } = await decideOnce(process, settings, signal, {
    amend,
    beforeInstall: true,
    alsoAsk: (cluster) => [...laterChannels(cluster), ...laterSnapshotList(cluster)],
  })
  const client = createClient(process, signal === undefined ? {} : { signal })
  const pods = new Map<string, DrainPod[]>()
  const daemonSets = new Set<string>()
  const readyMs: number[] = []
  let listing = 'pods'
  try {
    for await (const { items, first } of client.pages<Pod>('/api/v1/pods')) {
      if (first) pods.clear()
      readyMs.push(...items.flatMap(startupMsOf))
      for (const pod of items) {
        const node = pod.spec?.nodeName ?? ''
        // Assume that a pod within its grace period terminates. The model would keep it forever.
        if (node === '' || Date.parse(pod.metadata?.deletionTimestamp ?? '') > state.now.wall)
          continue
        const kept = drainPod(pod)
        const [owner] = kept.metadata?.ownerReferences ?? []
        // Assume that these DaemonSets exist, so that the caller needs no permission to read them.
        if (owner?.kind === 'DaemonSet')
          daemonSets.add(`${pod.metadata?.namespace ?? ''}/${owner.name}`)
        const on = pods.get(node)
        if (on === undefined) pods.set(node, [kept])
        else on.push(kept)
      }
    }
    listing = 'PodDisruptionBudgets'
    const budgets = await listAllBudgets(client)
    const protection = mayProtectWorkloads(state)
      ? await readProtectionFacts(client, settings.namespace)
      : undefined
    return {
      state,
      pods,
      daemonSets,
      budgets,
      protection,
      readyMs: readyMs.toSorted((a, b) => a - b),
    }
  } catch (error) {
    throw new CommandError(
      'ClusterUnreadable',
      `cannot list ${listing}: ${messageOf(error)}`,
      error,
    )
  }
}

/** A rollback asks for the list only once the server's running Job has ended. */
function laterSnapshotList({ plans, nodes }: ClusterState): readonly Question[] {
  const rollsBack = plans.some(({ plan }) => plan?.metadata.annotations[ANNOTATION_ROLLBACK])
  if (!rollsBack || !nodes.some(({ etcd }) => etcd)) return []
  return [{ kind: 'snapshots', about: 'etcd', maxAgeMs: Number.POSITIVE_INFINITY }]
}

/** More minor versions than a cluster could be behind. */
const MAX_MINORS = 30

/**
 * The channels of the minor versions that Plans will step through. A decision asks for each only when
 * it needs it, which may be days of virtual time later.
 */
function laterChannels(state: ClusterState): readonly Question[] {
  const { rollouts, servers } = reconcileWithPlans(state)
  const lowest = Math.min(...servers.flatMap((node) => parseCore(node.kubeletVersion)?.minor ?? []))
  return [...rollouts.values()].flatMap(({ plan, rules, version: latestVersion }) => {
    const answer = state.answers.get(`channel ${plan.spec.channel}`)
    const value = (answer?.is === 'Ok' ? answer.value : '') as Questions['channel']['answer']
    const named = typeof value === 'string' ? value : value.version
    const target = parseVersion(plan.spec.version || (named ?? ''))
    if (!rules.stepThroughMinors || target === undefined || target.minor <= lowest) return []
    return Array.from({ length: Math.min(MAX_MINORS, target.minor - lowest) }, (_, index) => ({
      kind: 'channel',
      about: channelOf(plan, minorName({ ...target, minor: lowest + index }), target.distribution),
      maxAgeMs: Number.POSITIVE_INFINITY,
      latestVersion,
    }))
  })
}

/** The Plans' own channels that did not answer this machine, each with its error. */
export function failedChannels({ state }: Snapshot): readonly string[] {
  const urls = state.plans.flatMap(({ plan }) =>
    plan?.metadata.namespace !== state.settings.namespace || plan.spec.version
      ? []
      : plan.spec.channel || [],
  )
  return [...new Set(urls)].flatMap((url) => {
    const answer = state.answers.get(`channel ${url}`)
    return answer?.is === 'Ok' ? [] : `${withoutPassword(url)}: ${answer?.error ?? 'no response'}`
  })
}

/** A pod that became Ready later than this was restarted, or had to wait for something. */
const MAX_START_MS = 600_000

/** How long the pod took to become Ready, if it has stayed Ready. */
function startupMsOf({ metadata, status }: Pod): readonly number[] {
  const ready = status?.conditions?.find(
    ({ type, status: is }) => type === 'Ready' && is === 'True',
  )
  const ms =
    Date.parse(ready?.lastTransitionTime ?? '') - Date.parse(metadata?.creationTimestamp ?? '')
  return ms >= 0 && ms <= MAX_START_MS ? [ms] : []
}
