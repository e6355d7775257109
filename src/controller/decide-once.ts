/**
 * Makes the controller's decision once, on a fresh read of the cluster and without writing
 * anything, for `drover explain`.
 */
import { PLAN_PATH_PREFIX } from '../api/names.ts'
import { hasListedSteps } from '../api/state/upgrade-path.ts'
import { CommandError, TransportError } from '../base/errors.ts'
import type { Process, Transport } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { ApiError } from '../kube/client/api-error.ts'
import { createClient } from '../kube/client/client.ts'
import { noMetrics } from '../observability/metrics.ts'
import { decide } from '../rollout/decide.ts'
import type { ClusterState, Fresh } from '../rollout/reconcile/cluster-state.ts'
import type { Decision } from '../rollout/reconcile/decision.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import { type Question, questionKey } from '../rollout/reconcile/questions.ts'
import { createGather } from './gather/gather.ts'
import { createLeaderCache, updateLeaderCache } from './gather/leader-cache.ts'
import { createWorkloadEstimator } from './gather/workload-estimate.ts'
import { readLeaderDefaults, withLeaderDefaults } from './setup/published-settings.ts'
import { createCaches } from './watch/caches.ts'

/** Longer than a request may take. */
const SYNC_TIMEOUT_MS = 90_000
const POLL_MS = 10
/**
 * Maximum number of rounds of reads for a decision: the channel first, then the drain or the
 * heartbeat.
 */
const ROUNDS = 3
/** Longest wait for the answers of one round, and the time between two reads of a heartbeat. */
const ROUND_MS = 1_500
/**
 * From an operator's machine, the URL may reach a different server or none, and tokens must not be
 * sent there.
 */
const PROMETHEUS_SKIPPED =
  "this command does not query Prometheus; see the Plan's status for the result of the " +
  "controller's query"

const TIMEOUT_HINT =
  'The API server accepts connections but does not respond, which happens when etcd is down. ' +
  'Try again later, or point the kubeconfig at another control-plane node'

/** Returns the answer to a question that is not asked from an operator's machine. */
function skippedAnswer(question: Question) {
  if (question.kind === 'gate' && question.check.is === 'prometheus')
    return { is: 'Failed', error: PROMETHEUS_SKIPPED } as const
  // A dry run is a write request, so it is skipped. If the API server refuses it, the Plan's status
  // says so.
  return question.kind === 'dryRun' ? ({ is: 'Ok', value: true } as const) : undefined
}

/**
 * The add-ons change a result only if a Plan waits for them or the cluster is degraded. The roles
 * for people may not list them.
 */
const needsAddOns = ({ policies = [], plans, settings }: ClusterState): boolean =>
  settings.workloads === 'Protect' ||
  policies.some(
    (view) =>
      view.is === 'Ok' &&
      (view.policy.spec.health.onDegraded === 'Stop' ||
        view.policy.spec.workloads === 'Protect' ||
        view.policy.spec.versionPath.stepThroughMinors),
  ) ||
  plans.some(({ plan }) => plan !== undefined && hasListedSteps(plan)) ||
  plans.some(
    (view) =>
      view.plan !== undefined &&
      view.state.is === 'Ok' &&
      view.state.value?.health?.problems !== undefined,
  )

/** With another image than the leader's, a node that has passed its checks would seem to repeat them. */
function withLeaderImage(cluster: ClusterState): ClusterState {
  const [image] = cluster.nodes.flatMap((node) => {
    const { supervision, startedAt } = recordOf(node).work ?? {}
    return supervision?.state === 'Supervised' && startedAt === undefined ? supervision.image : []
  })
  if (image === undefined) return cluster
  return { ...cluster, settings: { ...cluster.settings, superviseImage: image } }
}

interface DecideOnceOptions {
  /** Changes what was read, for questions such as “what if”. */
  readonly amend?: (cluster: ClusterState) => ClusterState
  /** Only the decision about this node is needed, so irrelevant heartbeats are not awaited. */
  readonly node?: string
  /** A cluster without the Plan CRD counts as one without Plans, instead of causing an error. */
  readonly beforeInstall?: boolean
  /** What to read in addition to the questions of the decision. */
  readonly alsoAsk?: (cluster: ClusterState) => readonly Question[]
}

const PLANS_PATH = `${PLAN_PATH_PREFIX}/plans`
const EMPTY_LIST = { status: 200, body: { metadata: { resourceVersion: '1' }, items: [] } }

/**
 * A heartbeat shows only as a change between two reads of a Lease. An etcd member also depends on
 * those of the other members.
 */
function needsHeartbeat(
  { questions }: Decision,
  { nodes }: ClusterState,
  node: string | undefined,
): boolean {
  const members = new Set(nodes.filter(({ etcd }) => etcd).map(({ name }) => name))
  const matters = (other: string): boolean =>
    node === undefined || other === node || (members.has(node) && members.has(other))
  return questions.some(({ kind, about }) => kind === 'heartbeat' && matters(about))
}

/**
 * Reads the cluster and decides, without writing anything.
 * @throws Error when the cluster cannot be read within 90 s, access is denied or the Plan CRD is
 *   missing, or the signal's reason
 */
export async function decideOnce(
  process: Process,
  settings: Settings,
  signal?: AbortSignal,
  { amend = (cluster) => cluster, node, beforeInstall = false, alsoAsk }: DecideOnceOptions = {},
): Promise<{ readonly cluster: ClusterState; readonly decision: Decision }> {
  // An error with a hint, such as an untrusted certificate, does not go away by itself.
  let lasting: TransportError | undefined
  const end = new AbortController()
  let timeout: TransportError | undefined
  let noPlanCrd: ApiError | undefined
  /** Explains a watch that keeps failing. */
  let cause: unknown
  const tracking: Transport = {
    watch: (request, ended) => process.transport.watch(request, ended),
    async send(request, ended) {
      try {
        const response = await process.transport.send(request, ended)
        if (response.status === 401) cause = new ApiError(`GET ${request.path}`, response)
        if (response.status !== 404 || request.path !== PLANS_PATH) return response
        if (beforeInstall) return EMPTY_LIST
        noPlanCrd = new ApiError(`GET ${PLANS_PATH}`, response)
        return response
      } catch (error) {
        cause = error
        if (error instanceof TransportError && error.code === 'Timeout') timeout = error
        if (error instanceof TransportError && error.hint !== undefined) lasting = error
        throw error
      }
    },
  }
  const client = createClient({ ...process, transport: tracking }, { signal: end.signal })
  const caches = createCaches(process, client, settings, noMetrics, end.signal, () => undefined)
  const leaderCache = createLeaderCache()
  try {
    const deadline = process.clock.mono() + SYNC_TIMEOUT_MS
    while (!caches.synced()) {
      if (noPlanCrd !== undefined) throw noPlanCrd
      const refusal = caches.watchFailures.refusal()
      if (refusal !== undefined)
        throw new CommandError(
          refusal.endedBy === 'person' ? 'Forbidden' : 'ClusterUnreadable',
          `cannot read the cluster: ${refusal.message}`,
          cause,
        )
      if (lasting !== undefined)
        throw new CommandError(
          'ClusterUnreadable',
          `cannot read the cluster: ${lasting.message}`,
          lasting,
        )
      if (timeout !== undefined)
        throw new CommandError(
          'ClusterUnreadable',
          `cannot read the cluster: ${timeout.message}. ${TIMEOUT_HINT}`,
        )
      if (process.clock.mono() > deadline)
        throw new CommandError(
          'ClusterUnreadable',
          'cannot read the cluster: timed out after 90s. Check that the API server is reachable ' +
            'and that you can list Plans, RolloutPolicies, Nodes, Jobs and Pods',
        )
      await process.clock.sleep(POLL_MS, signal)
    }
    // The roles for people may not read the Lease.
    const defaults = await readLeaderDefaults(client, settings).catch(() => undefined)
    const gather = createGather(
      {
        process,
        client,
        settings: withLeaderDefaults(settings, defaults),
        caches,
        metrics: noMetrics,
      },
      leaderCache,
      () => undefined,
    )
    const estimateWorkload = createWorkloadEstimator(client, process.clock.wall())
    const estimates = new Map<string, Fresh<unknown>>()
    const estimateIfRefused = async (question: Question): Promise<void> => {
      const answer = leaderCache.answers.get(questionKey(question))
      if (question.kind !== 'workload' || answer?.is !== 'Failed' || answer.refused !== true) return
      const value = await estimateWorkload(question.about).catch(() => undefined)
      if (value !== undefined)
        estimates.set(questionKey(question), { at: process.clock.mono(), is: 'Ok', value })
    }
    // Copies the answers, because a change to a Secret would remove one from the returned state.
    const readState = (): ClusterState =>
      amend({
        ...withLeaderImage(gather.cluster()),
        answers: new Map([...leaderCache.answers, ...estimates]),
      })
    const decideOn = (state: ClusterState): Decision => {
      const made = decide(state)
      const needed = made.questions.filter(({ kind }) => kind !== 'addOns' || needsAddOns(state))
      return { ...made, questions: [...needed, ...(alsoAsk?.(state) ?? [])] }
    }
    let cluster = readState()
    let decision = decideOn(cluster)
    // The answer about a Secret is dropped when its watch begins.
    const missing = (): boolean =>
      decision.questions.some((question) => !leaderCache.answers.has(questionKey(question)))
    for (
      let round = 0;
      decision.questions.length > 0 && round < (missing() ? 2 * ROUNDS : ROUNDS);
      round++
    ) {
      const wasMissing = missing()
      updateLeaderCache(leaderCache, decision, cluster)
      const toFetch = decision.questions.filter((question) => {
        const skipped = skippedAnswer(question)
        if (skipped !== undefined)
          leaderCache.answers.set(questionKey(question), { at: process.clock.mono(), ...skipped })
        return skipped === undefined
      })
      gather.fetch(toFetch)
      const pauses = needsHeartbeat(decision, cluster, node)
      if (!pauses && !wasMissing && !gather.isReading()) break
      const until = process.clock.mono() + ROUND_MS
      while ((pauses || gather.isReading()) && process.clock.mono() < until)
        await process.clock.sleep(POLL_MS, signal)
      for (const question of toFetch) await estimateIfRefused(question)
      cluster = readState()
      decision = decideOn(cluster)
    }
    return { cluster, decision }
  } finally {
    end.abort()
  }
}
