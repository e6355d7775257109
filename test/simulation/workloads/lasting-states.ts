/** States that may occur for a moment, but must not last. */
import type { LabelSelector } from '../../../src/kube/objects/types.ts'
import { selects } from '../../../src/sandbox/controllers/matching.ts'
import { NEW } from '../../support/controller/harness.ts'
import type { DrainedCluster } from './cluster.ts'
import type { Invariant } from './invariants.ts'
import { applicationOf } from './observed.ts'

const SAMPLE_MS = 5000
const WATCH_FAILURES = new Set(['serverError', 'throttled', 'resetBefore', 'watchCut'])
/** The longest back-off of a watch, with its jitter. */
const WATCH_RETRY_MS = 45_000
const OWN_STALLS = new Set(['WorkloadNotReady', 'WorkloadsFailing'])

interface LastingState {
  readonly invariant: Invariant
  readonly limitMs: number
  readonly find: (cluster: DrainedCluster) => string[]
}

const STATES: readonly LastingState[] = [
  { invariant: 'no cordon in a stall', limitMs: 60_000, find: cordonsInStalls },
  { invariant: 'nothing detached', limitMs: 30_000, find: needlesslyDetached },
]

export function watchLastingStates(cluster: DrainedCluster): void {
  const canDecide = followRecovery(cluster)
  for (const state of STATES) void watch(cluster, state, canDecide)
}

/** After an outage, the controller decides nothing until each watch is back, which may fail again. */
function followRecovery(cluster: DrainedCluster): () => boolean {
  const { faults, clock } = cluster.sandbox
  const retriedBy = new Map<string, number>()
  faults.onFault = (kind, { verb, resource }) => {
    if (verb !== 'watch' || !WATCH_FAILURES.has(kind)) return
    const backBy = Math.max(cluster.leaderlessUntil + WATCH_RETRY_MS, retriedBy.get(resource) ?? 0)
    if (clock.mono() < backBy) retriedBy.set(resource, clock.mono() + WATCH_RETRY_MS)
  }
  return () => clock.mono() >= Math.max(cluster.leaderlessUntil, ...retriedBy.values())
}

async function watch(
  cluster: DrainedCluster,
  { invariant, limitMs, find }: LastingState,
  canDecide: () => boolean,
): Promise<void> {
  const { clock } = cluster.sandbox
  let ages = new Map<string, number>()
  for (;;) {
    await clock.sleep(SAMPLE_MS)
    const found = canDecide() ? find(cluster) : []
    ages = new Map(found.map((what) => [what, (ages.get(what) ?? 0) + SAMPLE_MS]))
    const overdue = found.find((what) => (ages.get(what) ?? 0) > limitMs)
    if (overdue !== undefined) return cluster.invariants.report(invariant, overdue)
  }
}

/** The message, if Drover's protection has stalled the Plan. */
export const ownStallOf = (cluster: DrainedCluster, plan: string): string | undefined =>
  cluster
    .plan(plan)
    ?.status?.conditions?.find(
      ({ type, status, reason }) =>
        type === 'Stalled' && status === 'True' && OWN_STALLS.has(reason),
    )?.message

export function untouchedCordonsOf(cluster: DrainedCluster, plan: string): string[] {
  const selector = cluster.plan(plan)?.spec['nodeSelector'] as LabelSelector | undefined
  return [...cluster.invariants.objects.nodes.values()]
    .filter(({ metadata, spec }) => spec?.unschedulable && selects(selector, metadata.labels))
    .map(({ metadata }) => metadata.name)
    .filter((name) => cluster.sandbox.machines.get(name)?.running !== NEW)
}

function cordonsInStalls(cluster: DrainedCluster): string[] {
  return cluster.plans
    .filter((plan) => ownStallOf(cluster, plan) !== undefined)
    .flatMap((plan) => untouchedCordonsOf(cluster, plan))
    .map((node) => `${node} stays cordoned and not upgraded while its Plan is stalled`)
}

function needlesslyDetached({ invariants, isPaused }: DrainedCluster): string[] {
  const { pods, workloads } = invariants.objects
  if (isPaused) return invariants.returnablePods().map((pod) => `${pod} is left in a pause`)
  return invariants
    .strayPods()
    .filter((pod) => workloads.get(applicationOf(pods.get(pod)))?.spec?.replicas === 0)
    .map((pod) => `${pod} is left at zero replicas`)
}
