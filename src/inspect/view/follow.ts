/**
 * Watches the Plans, the Nodes, the control plane's pods and the controller's Lease, with the
 * caller's own permissions. Watches are cheap, so the view can be built every second, even with
 * thousands of nodes.
 */
import { setMaxListeners } from 'node:events'
import { plansPath, policiesPath } from '../../api/names.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { linkedController } from '../../base/abort.ts'
import { CommandError, notFound } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { planView, STATIC_PODS } from '../../controller/public/reads.ts'
import { ApiError, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import { runReflector } from '../../kube/client/reflector.ts'
import { createStore } from '../../kube/client/store.ts'
import { viewOf } from './build-view.ts'
import { type Estimate, estimateEnd, waitsIndefinitely } from './estimate.ts'
import { isHealthProblem, mainRolloutNotice } from './headline.ts'
import { createLeaderCheck } from './leader.ts'
import { withClusterInFailures } from './notices.ts'
import { observedNode, observedStaticPod } from './observed.ts'
import type { ViewWithVerdict } from './outcome.ts'
import { pollRestartingServer } from './restarting-server.ts'
import { correctedIfStale } from './stale-view.ts'
import { restartText, unreachableNotice } from './unreachable.ts'
import type { View } from './view.ts'

const LEASE_MS = 15_000
/** Short, so that a controller that was just installed shows up quickly. */
const MISSING_MS = 1_000
const POLL_MS = 50
const SYNC_TIMEOUT_MS = 60_000
const OPTIONAL_SYNC_MS = 10_000
/** Even when nothing happens, a watch ends several times within this time. */
const QUIET_MS = 90_000
/**
 * When the Lease could not be read for this long, everything else in the view may be out of date,
 * too.
 */
const UNREACHABLE_MS = 3 * LEASE_MS
/**
 * An estimate is renewed at this interval. A slow one is renewed less often, so that estimating
 * takes at most a fiftieth of the time.
 */
const ESTIMATE_MS = 30_000
const ESTIMATE_SHARE = 50
const ESTIMATE_POLL_MS = 2_000
/** How long the first view waits for an estimate. */
const FIRST_ESTIMATE_MS = 5_000

export interface FollowOptions {
  readonly settings: Settings
  /** Names of Plans; empty for all. */
  readonly plans: readonly string[]
  /** Name of the cluster, as the user calls it. */
  readonly cluster?: string | undefined
  /** For the commands in the view. A command passes its session. */
  readonly prefixes: Prefixes
}

export interface Follower {
  view(): View
  /** How long the API server has been silent, in milliseconds; 0 while that is normal. */
  silentMs(): number
}

export interface ClusterFollower extends Follower {
  view(): ViewWithVerdict
  /** Why the API server may be away, if a server is being upgraded. */
  restartText(): string | undefined
}

/**
 * Resolves when the cluster has been read, and keeps watching it until the signal aborts.
 * @throws ApiError when the API server refuses a request; Error when a named Plan does not exist
 */
export async function follow(
  process: Process,
  client: Client,
  { settings, plans: names, cluster, prefixes }: FollowOptions,
  signal: AbortSignal,
): Promise<ClusterFollower> {
  const { clock, log } = process
  const { namespace } = settings
  const probePath = leasePath(namespace, settings.name)
  setMaxListeners(0, signal)
  const watch = <T>(
    path: string,
    project: (raw: JsonObject) => T | undefined,
    query: Readonly<Record<string, string>> = {},
  ) => {
    const store = createStore<T>({ project, same: () => false, clock, log })
    const watched: { readonly store: typeof store; refusal?: unknown } = { store }
    const { controller } = linkedController(signal)
    const onError = (error: unknown): void => {
      if (
        store.synced ||
        !(error instanceof ApiError) ||
        error.status >= 500 ||
        error.status === 429
      )
        return
      watched.refusal = error
      controller.abort()
    }
    void runReflector({
      process,
      client,
      path,
      probePath,
      query,
      store,
      signal: controller.signal,
      onError,
    })
    return watched
  }
  const required = [
    watch(plansPath(namespace), planView),
    watch('/api/v1/nodes', observedNode),
  ] as const
  // The view works without these, for a caller who is not allowed to read them.
  const optional = [
    watch(STATIC_PODS.path, observedStaticPod, STATIC_PODS.query),
    watch(policiesPath(namespace), decodePolicy),
  ] as const
  const [{ store: plans }, { store: nodes }] = required
  const [{ store: staticPods }, { store: policies }] = optional
  const checkLeader = createLeaderCheck(client, clock, settings, {
    distrustClock: cluster !== undefined,
    kubectl: prefixes.kubectl,
    signal,
  })
  let warning = await checkLeader()
  const deadline = clock.mono() + SYNC_TIMEOUT_MS
  while (!plans.synced || !nodes.synced) {
    for (const { refusal } of required) if (refusal !== undefined) throw refusal
    if (clock.mono() > deadline)
      throw new CommandError(
        'ClusterUnreadable',
        'cannot read the cluster within 60s; check that the API server is reachable',
      )
    await clock.sleep(POLL_MS, signal)
  }
  const isPending = (): boolean =>
    optional.some(({ store, refusal }) => !store.synced && refusal === undefined)
  for (const last = clock.mono() + OPTIONAL_SYNC_MS; isPending() && clock.mono() < last; )
    await clock.sleep(POLL_MS, signal)
  const unknown = names.find((wanted) => !plans.list().some((view) => view.name === wanted))
  if (unknown !== undefined) throw notFound('plan', unknown, namespace, plans.list())
  let answeredAt = clock.mono()
  const pollLeader = async (): Promise<void> => {
    for (;;) {
      await clock.sleep(warning === undefined ? LEASE_MS : MISSING_MS, signal)
      try {
        warning = await checkLeader()
        answeredAt = clock.mono()
      } catch {
        // After UNREACHABLE_MS the view reports it.
      }
    }
  }
  pollLeader().catch(() => undefined)
  pollRestartingServer(client, clock, nodes, signal).catch(() => undefined)
  let estimate: Estimate | undefined
  const lastKnown = (): ViewWithVerdict =>
    viewOf({
      settings,
      plans:
        names.length === 0
          ? plans.list()
          : plans.list().filter((plan) => names.includes(plan.name)),
      allPlans: plans.list(),
      nodes: nodes.list(),
      staticPods: staticPods.synced ? staticPods.list() : undefined,
      policies: policies.list(),
      // Without the CRD there are none.
      policiesUnknown: !policies.synced && !isNotFound(optional[1].refusal),
      now: clock.wall(),
      cluster,
      prefixes,
      warning:
        clock.mono() - answeredAt > UNREACHABLE_MS
          ? unreachableNotice(clock.wall() - (clock.mono() - answeredAt), nodes.list())
          : warning,
      estimate,
    })
  const view = (): ViewWithVerdict => {
    const all = nodes.list()
    return withClusterInFailures(correctedIfStale(lastKnown(), all, plans.list()), all)
  }
  let estimated = false
  const keepEstimating = async (): Promise<void> => {
    for (;;) {
      const shown = view()
      const state = rolloutStateOf(shown)
      const began = clock.mono()
      const input = {
        settings,
        plans: plans.list(),
        nodes: nodes.list(),
        cleared: state === 'blocked',
        shown,
        batched: shown.groups !== undefined,
      }
      // A caller who lacks the permissions for an estimate still sees the rest of the view.
      estimate =
        state === 'complete' || state === 'unknown'
          ? undefined
          : await estimateEnd(process, client, input, signal).catch(() => undefined)
      estimated = true
      const pause = ESTIMATE_SHARE * (clock.mono() - began)
      // The state can change whenever a drain waits for a moment, so always pause first.
      await clock.sleep(Math.max(ESTIMATE_POLL_MS, pause), signal)
      const due = began + ESTIMATE_MS
      while (clock.mono() < due && !isOutdated(shown, view()))
        await clock.sleep(ESTIMATE_POLL_MS, signal)
    }
  }
  keepEstimating().catch(() => undefined)
  for (const last = clock.mono() + FIRST_ESTIMATE_MS; !estimated && clock.mono() < last; )
    await clock.sleep(POLL_MS, signal)
  return {
    view,
    restartText: () => restartText(nodes.list()),
    silentMs() {
      const ms = clock.mono() - Math.min(plans.freshness ?? 0, nodes.freshness ?? 0)
      return ms < QUIET_MS ? 0 : ms
    },
  }
}

/** An estimate is out of date as soon as this changes. */
type RolloutState = 'complete' | 'unknown' | 'blocked' | 'progressing'

const needingOperator = ({ skipped = [] }: View): string =>
  skipped.flatMap(({ name, endedBy }) => (endedBy === 'person' ? [name] : [])).join()

const isOutdated = (then: View, now: View): boolean =>
  then.to !== now.to ||
  // Among few nodes, one that ends early moves the end noticeably.
  (now.groups === undefined && then.nodeCounts.done !== now.nodeCounts.done) ||
  rolloutStateOf(then) !== rolloutStateOf(now) ||
  needingOperator(then) !== needingOperator(now)

function rolloutStateOf({ say, plans }: View): RolloutState {
  if (plans.every(({ nodeCounts: { done, selected } }) => done >= selected)) return 'complete'
  const first = mainRolloutNotice(say)
  if (isHealthProblem(first)) return 'unknown'
  return waitsIndefinitely(first) ? 'blocked' : 'progressing'
}
