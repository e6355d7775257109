/**
 * The controller's caches, with one watch for each kind. They contain Drover's own pods and the
 * Jobs of all Plans. For Secrets, only the metadata is watched, and only once a Plan refers to one.
 */
import { setMaxListeners } from 'node:events'
import {
  LABEL_CONTROLLER,
  LABEL_PLAN,
  LABEL_ROLE,
  PLAN_PATH_PREFIX,
  POLICY_PATH_PREFIX,
} from '../../api/names.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import { runReflector } from '../../kube/client/reflector.ts'
import { type Cache, createStore, type Store } from '../../kube/client/store.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type {
  JobView,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
} from '../../rollout/reconcile/cluster-state.ts'
import { createHeartbeats, type Heartbeats } from './heartbeats.ts'
import { STATIC_PODS, staticPodView } from './static-pods.ts'
import { createUnstartedJobs, type UnstartedJobs } from './unstarted-jobs.ts'
import {
  jobView,
  type NamespaceView,
  namespaceView,
  nodeView,
  planView,
  podView,
  sameNode,
} from './views.ts'
import { createWatchFailures, type WatchFailures } from './watch-failures.ts'

export interface Caches {
  readonly plans: Store<PlanView>
  readonly nodes: Store<NodeView>
  readonly jobs: Store<JobView>
  readonly pods: Store<PodView>
  readonly staticPods: Store<StaticPodView>
  readonly namespaces: Cache<NamespaceView>
  /** RolloutPolicies of the controller's namespace. */
  readonly policies: Store<PolicyView>
  /** Returns true when the API server does not know the kind RolloutPolicy, so there are none. */
  noPolicies(): boolean
  readonly heartbeats: Heartbeats
  readonly unstarted: UnstartedJobs
  /** Returns true when all kinds have been listed once. */
  synced(): boolean
  readonly watchFailures: Pick<WatchFailures, 'refusal' | 'interrupted' | 'unreachable'>
  /**
   * Starts to watch the metadata of Secrets, unless it already does. `changed` is called with a
   * Secret's name.
   */
  watchSecrets(changed: (name: string) => void): void
  /** Resolves when all watches have ended after the signal. */
  readonly done: Promise<void>
}

const metadataOnly = (kind: string): string => `application/json;as=${kind};g=meta.k8s.io;v=v1`

/**
 * A watch must ask for single objects: a real API server ends a watch that asks for lists, without
 * an error.
 */
const METADATA_ONLY = {
  accept: metadataOnly('PartialObjectMetadataList'),
  watchAccept: metadataOnly('PartialObjectMetadata'),
}

const sameJson = <T>(a: T, b: T) => JSON.stringify(a) === JSON.stringify(b)

export function createCaches(
  process: Process,
  client: Client,
  settings: Settings,
  metrics: Metrics,
  signal: AbortSignal,
  changed: () => void,
): Caches {
  const { clock, log } = process
  // Every watch listens to it.
  setMaxListeners(0, signal)
  const heartbeats = createHeartbeats()
  const unstarted = createUnstartedJobs()
  const running: Promise<void>[] = []
  const watchFailures = createWatchFailures(clock)
  const watch = <T>(
    resource: string,
    path: string,
    project: (raw: JsonObject) => T | undefined,
    more: {
      same?: (a: T, b: T) => boolean
      query?: Readonly<Record<string, string>>
      accept?: string
      watchAccept?: string
      failed?: (error: unknown) => void
    },
  ) => {
    const store = createStore<T>({ project, same: more.same ?? sameJson, clock, log })
    store.subscribe(changed)
    const onError = (error: unknown) => {
      metrics.watchRestarted(resource)
      log.debug('watch failed, will retry', { resource, error })
      more.failed?.(error)
      if (watchFailures.failed(resource, error)) changed()
    }
    const onWatch = () => {
      if (watchFailures.accepted(resource)) changed()
    }
    running.push(
      runReflector({
        process,
        client,
        path,
        probePath: leasePath(settings.namespace, settings.name),
        store,
        signal,
        onError,
        onWatch,
        ...(more.query === undefined ? {} : { query: more.query }),
        ...(more.accept === undefined ? {} : { accept: more.accept }),
        ...(more.watchAccept === undefined ? {} : { watchAccept: more.watchAccept }),
      }),
    )
    return store
  }
  const ours = { labelSelector: `${LABEL_CONTROLLER}=${settings.name}` }
  const namespaced = (prefix: string, resource: string) =>
    `${prefix}/namespaces/${settings.namespace}/${resource}`
  const nodes = watch('nodes', '/api/v1/nodes', nodeView, { same: sameNode })
  nodes.subscribe((old, now) => {
    if (now === undefined && old !== undefined) heartbeats.forget(old.name)
  })
  const plans = watch('plans', `${PLAN_PATH_PREFIX}/plans`, planView, {})
  // No label selector: prepare Jobs do not carry SUC's labels, because SUC would mistake them for
  // broken upgrade Jobs.
  const jobs = watch(
    'jobs',
    namespaced('/apis/batch/v1', 'jobs'),
    (raw) => planJob(jobView(raw), settings.name),
    {},
  )
  const pods = watch('pods', namespaced('/api/v1', 'pods'), podView, { query: ours })
  pods.subscribe((old, now) => {
    if (old !== undefined && old.uid !== now?.uid) unstarted.sawLast(old)
  })
  const staticPods = watch('static pods', STATIC_PODS.path, staticPodView, {
    query: STATIC_PODS.queryAll,
  })
  const namespaces = watch('namespaces', '/api/v1/namespaces', namespaceView, {
    query: { fieldSelector: `metadata.name=${settings.namespace}` },
  })
  let noPolicies = false
  const policies = watch(
    'rolloutpolicies',
    namespaced(POLICY_PATH_PREFIX, 'rolloutpolicies'),
    decodePolicy,
    {
      failed: (error) => {
        // The kind is unknown when its CRD could not be installed. Then there are no policies.
        noPolicies = isNotFound(error)
        changed()
      },
    },
  )
  let secrets: Store<{ name: string; version: string }> | undefined
  return {
    plans,
    nodes,
    jobs,
    pods,
    staticPods,
    namespaces,
    heartbeats,
    unstarted,
    policies,
    noPolicies: () => noPolicies,
    synced: () =>
      [plans, nodes, jobs, pods, staticPods, namespaces].every((store) => store.synced) &&
      (policies.synced || noPolicies),
    watchFailures,
    watchSecrets(secretChanged) {
      if (secrets !== undefined) return
      secrets = watch('secrets', namespaced('/api/v1', 'secrets'), secretMetadata, METADATA_ONLY)
      secrets.subscribe((old, now) => secretChanged((now ?? old)?.name ?? ''))
    },
    get done() {
      return Promise.all(running).then(() => undefined)
    },
  }
}

/**
 * Keeps the Jobs of Plans, also those of a SUC with another name: two controllers that upgrade one
 * node must be detected.
 */
function planJob(job: JobView | undefined, name: string): JobView | undefined {
  const wanted =
    job !== undefined &&
    (job.labels[LABEL_PLAN] !== undefined ||
      job.labels[LABEL_ROLE] !== undefined ||
      job.labels[LABEL_CONTROLLER] === name)
  return wanted ? job : undefined
}

function secretMetadata(raw: JsonObject): { name: string; version: string } | undefined {
  const metadata = raw['metadata'] as { name?: string; resourceVersion?: string } | undefined
  return metadata?.name === undefined
    ? undefined
    : { name: metadata.name, version: metadata.resourceVersion ?? '' }
}
