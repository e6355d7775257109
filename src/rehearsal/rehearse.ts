/** Predicts the rollouts of a cluster: their order, their duration, and what will block them. */
import type { Blocker } from '../api/reasons.ts'
import type { PlanKey } from '../api/record.ts'
import type { Snapshot } from './snapshot.ts'
import { durationsFor, isMeasured } from './durations.ts'
import { type Halt, runDecisions, type RunResult, type Upgrade } from './decision-loop.ts'

/** `drover rehearse -o json` prints this, so its keys are released names. */
export interface Rehearsal {
  readonly fromMs: number
  /** When the last upgrade ends; missing when there is nothing to upgrade. */
  readonly end?: { readonly atMs: number; readonly earliestMs: number; readonly latestMs: number }
  /** In the order in which nodes are claimed. */
  readonly upgrades: readonly Upgrade[]
  /** Windows, soaks and approvals that Plans wait for. */
  readonly stops: readonly Halt[]
  /** Drains that are refused for a minute or longer. */
  readonly refused: readonly Halt[]
  /** Plans that leave nodes without their upgrade, and why. */
  readonly left: readonly { readonly plan: PlanKey; readonly nodes: number; readonly why?: Halt }[]
  /** What happens if the next node fails. */
  readonly failure?: {
    readonly plan: PlanKey
    readonly node: string
    /** How many other nodes are then blocked until an operator acts. */
    readonly holds: number
  }
  /** Plans whose upgrades have not been measured in this cluster. */
  readonly assumed: readonly PlanKey[]
}

/** With more upgrades, only the run at the usual pace models each node. */
const MANY = 100

/** A shorter refusal is normal: it ends when the pods that were evicted earlier are Ready again. */
const REFUSED_MS = 60_000

const DRAINS: ReadonlySet<string> = new Set([
  'DrainBlocked',
  'DrainForecastBlocked',
  'DrainImpossible',
])

/** Waits that affect a whole Plan. The timed waits of one node count as part of its upgrade. */
const STOPS: ReadonlySet<string> = new Set([
  'OutsideWindow',
  'WindowTooShort',
  'Excluded',
  'WaveSoaking',
  'AwaitingApproval',
])

export function rehearse(snapshot: Snapshot): Rehearsal {
  const usual = runDecisions(snapshot, durationsFor(snapshot, 'usual', 1))
  const { fromMs, endMs, halts, upgrades } = usual
  const upcoming = upgrades.filter(({ startedAt = fromMs }) => startedAt >= fromMs)
  const [first] = upcoming
  const rounds = roundsOf(usual)
  const stops = distinct(halts.filter(({ reason }) => STOPS.has(reason)))
  const batched = upgrades.length > MANY
  const ends = (['quick', 'slow'] as const).map(
    (pace) =>
      runDecisions(snapshot, durationsFor(snapshot, pace, rounds), { batched }).endMs ?? fromMs,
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
    stops,
    refused: halts.filter(
      ({ reason, fromMs: since, untilMs = Infinity }) =>
        DRAINS.has(reason) && untilMs - since >= REFUSED_MS,
    ),
    left: leftOf(usual),
    ...(first === undefined ? {} : { failure: failureOf(snapshot, usual, first) }),
    assumed: [...plans].filter((plan) => !isMeasured(snapshot, plan)),
  }
}

/** How many upgrades run one after another. */
function roundsOf({ fromMs, endMs = fromMs, upgrades }: RunResult): number {
  const took = upgrades.map(({ takenAt, endedAt = takenAt }) => endedAt - takenAt)
  const mean = took.reduce((sum, ms) => sum + ms, 0) / Math.max(1, took.length)
  return mean === 0 ? 1 : Math.max(1, (endMs - fromMs) / mean)
}

/** Many nodes may wait for the same thing, which is listed once. */
function distinct(halts: readonly Halt[]): readonly Halt[] {
  const seen = new Map(
    halts.toReversed().map((halt) => [`${halt.plan} ${halt.reason} ${halt.message}`, halt]),
  )
  return halts.filter((halt) => seen.get(`${halt.plan} ${halt.reason} ${halt.message}`) === halt)
}

const ENDS: readonly Blocker['endedBy'][] = ['person', 'cluster', 'time']

function leftOf({ left, halts }: RunResult): Rehearsal['left'] {
  return [...left].map(([plan, nodes]) => {
    const open = halts.filter((halt) => halt.plan === plan && halt.untilMs === undefined)
    const [why] = open.toSorted(
      (a, b) => ENDS.indexOf(a.endedBy) - ENDS.indexOf(b.endedBy) || a.fromMs - b.fromMs,
    )
    return { plan, nodes, ...(why === undefined ? {} : { why }) }
  })
}

function failureOf(
  snapshot: Snapshot,
  { left }: RunResult,
  { plan, node }: Upgrade,
): NonNullable<Rehearsal['failure']> {
  const sum = (counts: RunResult['left']): number =>
    [...counts.values()].reduce((all, one) => all + one, 0)
  const withFailure = runDecisions(snapshot, durationsFor(snapshot, 'usual', 1), {
    failingNode: node,
  })
  if (withFailure.continuedAfterFailure) return { plan, node, holds: 0 }
  return { plan, node, holds: Math.max(0, sum(withFailure.left) - sum(left) - 1) }
}
