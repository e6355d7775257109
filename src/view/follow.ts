/**
 * Follows the Plans, the Nodes, the control plane's pods and the controller's Lease, with the
 * caller's own rights. Watches cost little, so the view can be asked for every second, also with
 * thousands of nodes.
 */
import { setMaxListeners } from 'node:events'
import { decodePolicy } from '../api/decode-policy.ts'
import { PLAN_PATH_PREFIX, POLICY_PATH_PREFIX } from '../api/names.ts'
import { linkedController } from '../base/abort.ts'
import { formatTime } from '../base/clock.ts'
import type { JsonObject } from '../base/json.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { STATIC_PODS } from '../controller/watch/static-pods.ts'
import { planView } from '../controller/watch/views.ts'
import { ApiError, isNotFound } from '../kube/client/api-error.ts'
import type { Client } from '../kube/client/client.ts'
import { leasePath } from '../kube/client/lease.ts'
import { runReflector } from '../kube/client/reflector.ts'
import { createStore } from '../kube/client/store.ts'
import { viewOf } from './compose.ts'
import { type Forecast, foretell, waitsForSomebody } from './forecast.ts'
import { createLeaderCheck } from './leader.ts'
import { observedNode, observedStaticPod } from './observed.ts'
import { isTrouble } from './tone.ts'
import type { Notice, View } from './view.ts'

const LEASE_MS = 15_000
/** Whoever has just installed the controller sees soon that it runs. */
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
 * A forecast holds for so long, and longer if it took long: it takes a fiftieth of the time at
 * most.
 */
const FORECAST_MS = 30_000
const FORECAST_SHARE = 50
const FORECAST_POLL_MS = 2_000
/** The first view waits no longer for it. */
const FIRST_FORECAST_MS = 5_000

export interface Followed {
  readonly settings: Settings
  /** Names of Plans; empty for all. */
  readonly plans: readonly string[]
  /** Name of the cluster, as the user calls it. */
  readonly cluster?: string | undefined
}

export interface Follower {
  view(): View
  /** How long the API server has been silent, in milliseconds; 0 while that is usual. */
  silentMs(): number
}

/**
 * Resolves when the cluster has been read, and follows it until the signal aborts.
 * @throws ApiError when the API server refuses, or Error that names a Plan that does not exist
 */
export async function follow(
  process: Process,
  client: Client,
  { settings, plans: names, cluster }: Followed,
  signal: AbortSignal,
): Promise<Follower> {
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
    watch(`${PLAN_PATH_PREFIX}/namespaces/${namespace}/plans`, planView),
    watch('/api/v1/nodes', observedNode),
  ] as const
  // A caller who may not read these sees everything else.
  const optional = [
    watch(STATIC_PODS.path, observedStaticPod, STATIC_PODS.query),
    watch(`${POLICY_PATH_PREFIX}/namespaces/${namespace}/rolloutpolicies`, decodePolicy),
  ] as const
  const [{ store: plans }, { store: nodes }] = required
  const [{ store: staticPods }, { store: policies }] = optional
  const checkLeader = createLeaderCheck(client, clock, settings, {
    distrustClock: cluster !== undefined,
    signal,
  })
  let warning = await checkLeader()
  const deadline = clock.mono() + SYNC_TIMEOUT_MS
  while (!plans.synced || !nodes.synced) {
    for (const { refusal } of required) if (refusal !== undefined) throw refusal
    if (clock.mono() > deadline)
      throw new Error('the cluster could not be read within 60 s; is the API server reachable?')
    await clock.sleep(POLL_MS, signal)
  }
  const isPending = (): boolean =>
    optional.some(({ store, refusal }) => !store.synced && refusal === undefined)
  for (const last = clock.mono() + OPTIONAL_SYNC_MS; isPending() && clock.mono() < last; )
    await clock.sleep(POLL_MS, signal)
  const unknown = names.find((wanted) => !plans.list().some((view) => view.name === wanted))
  if (unknown !== undefined) throw new Error(`there is no plan ${unknown} in ${namespace}`)
  let answeredAt = clock.mono()
  const askAgain = async (): Promise<void> => {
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
  askAgain().catch(() => undefined)
  let forecast: Forecast | undefined
  const view = (): View =>
    viewOf({
      settings,
      plans:
        names.length === 0 ? plans.list() : plans.list().filter((one) => names.includes(one.name)),
      allPlans: plans.list(),
      nodes: nodes.list(),
      staticPods: staticPods.synced ? staticPods.list() : undefined,
      policies: policies.list(),
      // Without the CRD there are none.
      policiesUnknown: !policies.synced && !isNotFound(optional[1].refusal),
      now: clock.wall(),
      cluster,
      warning:
        clock.mono() - answeredAt > UNREACHABLE_MS
          ? unreachable(clock.wall() - (clock.mono() - answeredAt))
          : warning,
      forecast,
    })
  let looked = false
  const lookAhead = async (): Promise<void> => {
    for (;;) {
      const shown = view()
      const course = courseOf(shown)
      const began = clock.mono()
      const asked = {
        settings,
        plans: plans.list(),
        nodes: nodes.list(),
        cleared: course === 'waits',
        shown,
        inSeries: shown.groups !== undefined,
      }
      // Whoever may not read what it takes sees everything else.
      forecast =
        course === 'over' || course === 'unknown'
          ? undefined
          : await foretell(process, client, asked, signal).catch(() => undefined)
      looked = true
      const pause = FORECAST_SHARE * (clock.mono() - began)
      // The course may change with every drain that has to wait for a moment.
      await clock.sleep(Math.max(FORECAST_POLL_MS, pause), signal)
      const due = began + FORECAST_MS
      while (clock.mono() < due && !isOutdated(shown, view()))
        await clock.sleep(FORECAST_POLL_MS, signal)
    }
  }
  lookAhead().catch(() => undefined)
  for (const last = clock.mono() + FIRST_FORECAST_MS; !looked && clock.mono() < last; )
    await clock.sleep(POLL_MS, signal)
  return {
    view,
    silentMs() {
      const ms = clock.mono() - Math.min(plans.freshness ?? 0, nodes.freshness ?? 0)
      return ms < QUIET_MS ? 0 : ms
    },
  }
}

const unreachable = (since: number): Notice => ({
  situation: 'Unreachable',
  endedBy: 'cluster',
  since: formatTime(Math.round(since / 1000) * 1000),
  text: 'The API server does not answer',
  more: 'Everything else shown here may be out of date. On a cluster with one server, this is normal while that server restarts.',
})

/** When it changes, a forecast is out of date at once. */
type Course = 'over' | 'unknown' | 'waits' | 'goes on'

const needingOperator = ({ skipped = [] }: View): string =>
  skipped.flatMap(({ name, endedBy }) => (endedBy === 'person' ? [name] : [])).join()

const isOutdated = (then: View, now: View): boolean =>
  courseOf(then) !== courseOf(now) || needingOperator(then) !== needingOperator(now)

function courseOf({ say, plans }: View): Course {
  if (plans.every(({ nodeCounts: { done, selected } }) => done >= selected)) return 'over'
  if (isTrouble(say[0])) return 'unknown'
  return waitsForSomebody(say[0]) ? 'waits' : 'goes on'
}
