/** Predicts the rollouts of a cluster: their order, their duration, and what will block them. */
import { type Blocker, hasCause, isRoutine, obstructsDrain } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { type Halt, type LoopResult, runDecisions, type Upgrade } from './decision-loop.ts'
import { type Durations, durationsFor, isMeasured } from './durations.ts'
import type { RehearsedRelease } from './releases.ts'
import { failedChannels, type Snapshot } from './snapshot.ts'

/** `drover rehearse -o json` prints this, so its keys are released names. */
export interface Rehearsal {
  readonly fromMs: number
  /** When the last upgrade ends; missing when there is nothing to upgrade. */
  readonly end?: { readonly atMs: number; readonly earliestMs: number; readonly latestMs: number }
  /** In the order in which nodes are claimed. */
  readonly upgrades: readonly Upgrade[]
  /** The versions that each Plan installs, qualifies or passes over. */
  readonly releases?: readonly RehearsedRelease[]
  /** Why channels could not be read. Their Plans go by the releases that they have recorded. */
  readonly channelErrors?: readonly string[]
  /** Releases, windows, soaks and approvals that Plans wait for. */
  readonly stops: readonly Halt[]
  /** Drains that are refused for a minute or longer. */
  readonly refused: readonly Halt[]
  /** Plans that leave nodes without their upgrade, and why. */
  readonly left: readonly {
    readonly plan: PlanKey
    readonly nodes: number
    readonly names: readonly string[]
    readonly why?: Halt
  }[]
  /** What blocks those nodes for good, and Plans that are too invalid to select any node. */
  readonly blockers: readonly Halt[]
  /** What happens if the next node fails. */
  readonly failure?: {
    readonly plan: PlanKey
    readonly node: string
    /** How many other nodes are then blocked until an operator acts. */
    readonly holds: number
    /** The Kubernetes API is unavailable if the node does not come back. */
    readonly stopsAPI?: true
  }
  /** Plans whose upgrades have not been measured in this cluster. */
  readonly assumed: readonly PlanKey[]
}

/** With more upgrades, only the run at the usual pace models each node. */
const MANY = 100

/** A shorter refusal is normal: it ends when the pods that were evicted earlier are Ready again. */
const REFUSED_MS = 60_000

/** Waits that affect a whole Plan. The timed waits of one node count as part of its upgrade. */
const stopsPlan = (reason: string): boolean =>
  hasCause(reason, 'Schedule', 'EndOfWave') || reason === 'ReleaseSoaking'

/** Whether the rollouts end before all selected nodes are upgraded, or a Plan is invalid. */
export const isIncomplete = ({ left, blockers }: Rehearsal): boolean =>
  left.length + blockers.length > 0

/** @param only the Plans to report on, or none for all. The others may still block these. */
export function rehearse(snapshot: Snapshot, only: readonly PlanKey[] = []): Rehearsal {
  const all = runDecisions(snapshot, durationsFor(snapshot, 'usual', 1))
  const usual = restricted(all, only)
  const { fromMs, endMs, halts, upgrades, releases = [] } = usual
  const channelErrors = failedChannels(snapshot)
  // The upgrade of a node that never gets past its drain cannot fail.
  const first = upgrades.find(({ startedAt }) => startedAt !== undefined && startedAt >= fromMs)
  const rounds = roundsOf(usual)
  const stops = distinct(halts.filter(({ reason }) => stopsPlan(reason)))
  const batched = all.upgrades.length > MANY
  const again = (durations: Durations, failingNode?: string): LoopResult =>
    restricted(runDecisions(snapshot, durations, { batched, failingNode }), only)
  const blockers = blockersOf(usual)
  const ends = (['quick', 'slow'] as const).map(
    (pace) => again(durationsFor(snapshot, pace, rounds)).endMs ?? fromMs,
  )
  const plans = new Set(upgrades.map(({ plan }) => plan))
  return {
    fromMs,
    ...(endMs === undefined
      ? {}
      : {
          end: {
            atMs: endMs,
            earliestMs: Math.min(endMs, ...ends),
            latestMs: Math.max(endMs, ...ends),
          },
        }),
    upgrades,
    ...(releases.length === 0 ? {} : { releases }),
    ...(channelErrors.length === 0 ? {} : { channelErrors }),
    stops,
    refused: halts.filter(
      ({ reason, fromMs: since, untilMs = Infinity }) =>
        obstructsDrain(reason) && untilMs - since >= REFUSED_MS,
    ),
    left: leftOf(usual, blockers),
    blockers,
    ...(first === undefined
      ? {}
      : {
          failure: {
            ...failureOf(first, usual, again(durationsFor(snapshot, 'usual', 1), first.node)),
            ...(isNeededForAPI(first.node, snapshot) ? { stopsAPI: true } : {}),
          },
        }),
    assumed: [...plans].filter((plan) => !isMeasured(snapshot, plan)),
  }
}

/** When the Plans of that rehearsal would end in another snapshot. Undefined if they leave nodes. */
export function rehearsedEnd(snapshot: Snapshot, { upgrades }: Rehearsal): number | undefined {
  const batched = upgrades.length > MANY
  const all = runDecisions(snapshot, durationsFor(snapshot, 'usual', 1), { batched })
  const { endMs, left } = restricted(all, [...new Set(upgrades.map(({ plan }) => plan))])
  return left.size === 0 ? endMs : undefined
}

export const cordonedAtEnd = (snapshot: Snapshot): readonly string[] =>
  runDecisions(snapshot, durationsFor(snapshot, 'usual', 1)).cordoned

function restricted(run: LoopResult, only: readonly PlanKey[]): LoopResult {
  if (only.length === 0) return run
  const upgrades = run.upgrades.filter(({ plan }) => only.includes(plan))
  const ends = upgrades.flatMap(({ endedAt }) => endedAt ?? [])
  return {
    ...run,
    endMs: ends.length === 0 ? undefined : Math.max(...ends),
    upgrades,
    halts: run.halts.filter(({ plan }) => only.includes(plan)),
    releases: (run.releases ?? []).filter(({ plan }) => only.includes(plan)),
    left: new Map([...run.left].filter(([plan]) => only.includes(plan))),
    leftNodes: new Map([...run.leftNodes].filter(([plan]) => only.includes(plan))),
  }
}

/** How many upgrades run one after another. */
function roundsOf({ fromMs, endMs = fromMs, upgrades }: LoopResult): number {
  const took = upgrades.map(({ takenAt, endedAt = takenAt }) => endedAt - takenAt)
  const mean = took.reduce((sum, ms) => sum + ms, 0) / Math.max(1, took.length)
  // A release may wait for days before the first upgrade.
  const startMs = Math.max(fromMs, upgrades[0]?.takenAt ?? fromMs)
  return mean === 0 ? 1 : Math.max(1, (endMs - startMs) / mean)
}

/** Many nodes may wait for the same thing, which is listed once. */
function distinct(halts: readonly Halt[]): readonly Halt[] {
  const seen = new Map(
    halts.toReversed().map((halt) => [`${halt.plan} ${halt.reason} ${halt.message}`, halt]),
  )
  return halts.filter((halt) => seen.get(`${halt.plan} ${halt.reason} ${halt.message}`) === halt)
}

const ENDS: readonly Blocker['endedBy'][] = ['person', 'cluster', 'time']

/** The most important first. A node's wait in the queue counts only if nothing else blocks. */
function blockersOf({ left, halts }: LoopResult): readonly Halt[] {
  const open = halts.filter(
    ({ plan, reason, untilMs }) =>
      untilMs === undefined && (left.has(plan) || hasCause(reason, 'InvalidPlan')),
  )
  const explained = new Set(open.flatMap(({ plan, reason }) => (isRoutine(reason) ? [] : [plan])))
  return open
    .filter(
      ({ plan, node, reason }) => node === undefined || !isRoutine(reason) || !explained.has(plan),
    )
    .toSorted((a, b) => ENDS.indexOf(a.endedBy) - ENDS.indexOf(b.endedBy) || a.fromMs - b.fromMs)
}

function leftOf({ left, leftNodes }: LoopResult, blockers: readonly Halt[]): Rehearsal['left'] {
  return [...left].map(([plan, nodes]) => {
    const why = blockers.find((halt) => halt.plan === plan)
    return { plan, nodes, names: leftNodes.get(plan) ?? [], ...(why === undefined ? {} : { why }) }
  })
}

/** True for the only API server, and for a member of an etcd that has no quorum without it. */
function isNeededForAPI(name: string, { state: { nodes } }: Snapshot): boolean {
  const isOneOfAtMost = (count: number, role: 'controlPlane' | 'etcd'): boolean => {
    const names = nodes.filter((node) => node[role]).map((node) => node.name)
    return names.length <= count && names.includes(name)
  }
  return isOneOfAtMost(1, 'controlPlane') || isOneOfAtMost(2, 'etcd')
}

function failureOf(
  { plan, node }: Upgrade,
  usual: LoopResult,
  withFailure: LoopResult,
): NonNullable<Rehearsal['failure']> {
  const blocked = [...withFailure.leftNodes].flatMap(([key, names]) => {
    const anyway = new Set(usual.leftNodes.get(key))
    return names.filter((name) => name !== node && !anyway.has(name))
  })
  return { plan, node, holds: new Set(blocked).size }
}
