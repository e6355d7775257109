/** Asks every reader for its verdict, and the machines for the truth. */
import { MINUTE } from '../../support/time.ts'
import { describeMachine, MONITOR, type OperatedCluster } from './cluster.ts'
import type { FinishedCommand } from './commands.ts'
import { OPERATED_PLANS, plansMarked } from './plans.ts'
import { dueMachines, targetOf } from './requests.ts'
import { damageText, standingDamage } from './stops.ts'
import { findContradictions, findDisagreements, type Truth, type Verdicts } from './verdicts.ts'
import { isLaterRelease, releaseOfTag } from './versions.ts'

/** A status may be written 25 seconds late, and a stall is notified after a minute. */
const LAGS_SECONDS = [5, 25, 65]
/** The longest deadline is ten minutes. */
const OVERDUE_MS = 12 * MINUTE

/** Whether the command's outcome is about the rollout that the readers show. */
export function hasWatchedUpgrade(
  cluster: OperatedCluster,
  { verb, code, reply: { outcome, version } }: FinishedCommand,
): boolean {
  if (verb !== 'upgrade' || outcome === 'Started') return false
  // Plans skip a channel's release that was rolled back, so the readers still show the rollback.
  if (OPERATED_PLANS.some((plan) => targetOf(cluster, plan)?.undoes === version)) return false
  // A release that all machines already ran has no rollout.
  return code !== 0 || cluster.ledger.changes.some((change) => change.version === version)
}

/**
 * The disagreements that last. Time passes only if there is one.
 * @param outcome of a `drover upgrade` that has just ended
 */
export async function awaitAgreement(cluster: OperatedCluster, outcome = ''): Promise<string[]> {
  if (cluster.plan('server-plan') === undefined) return []
  let lasting = await compare(cluster, outcome)
  for (const seconds of LAGS_SECONDS) {
    if (lasting.length === 0) break
    await cluster.wait(seconds)
    const current = await compare(cluster, outcome)
    lasting = lasting.filter((text) => current.includes(text))
  }
  return lasting
}

async function compare(cluster: OperatedCluster, outcome: string): Promise<string[]> {
  const status = await read<{ skipped?: { plan: string; endedBy: string }[] }>(
    cluster,
    'status --exit-code',
  )
  const fleet = await read<{ clusters: [{ state: string; target?: string }] }>(
    cluster,
    'status --context * --exit-code',
  )
  const report = await read<{ outcome: string; plans: { name: string; to?: string }[] }>(
    cluster,
    'report',
  )
  const history = await read<{ rollouts: { kind: string; target: string; outcome: string }[] }>(
    cluster,
    'history',
  )
  const [row] = fleet.json.clusters
  // During a step, the agents' Plan and so the fleet may already name the final target.
  const installed = report.json.plans.find(({ name }) => name === 'server-plan')?.to ?? row.target
  // An upgrade that waits behind a failed restart ends with that failure.
  const newest = history.json.rollouts.findLast(({ kind }) => kind === 'Restart')
  const release = outcome === 'Failed' && newest?.outcome === 'Failed' ? newest.target : installed
  const last = history.json.rollouts.findLast(({ target }) => target === release)
  const verdicts: Verdicts = {
    statusCode: status.code,
    hasRefusedNode: (status.json.skipped ?? []).some(
      ({ plan, endedBy }) => endedBy === 'person' && isBlockedAsAWhole(cluster, plan),
    ),
    fleetCode: fleet.code,
    fleet: row.state,
    report: report.json.outcome,
    history: last?.outcome,
    events: eventsAbout(cluster, release),
  }
  cluster.note(`  ${JSON.stringify({ ...verdicts, events: verdicts.events.slice(-2) })}`)
  return [
    ...findContradictions(outcome, verdicts),
    ...findDisagreements(verdicts, truthOf(cluster, row.target)),
  ]
}

function isBlockedAsAWhole(cluster: OperatedCluster, plan: string): boolean {
  const { leadingHold } = (cluster.plan(plan)?.status ?? {}) as { leadingHold?: { node?: string } }
  return leadingHold !== undefined && leadingHold.node === undefined
}

/** A step has no end of its own, so its start no longer counts once a later one has begun. */
function eventsAbout({ notifications }: OperatedCluster, release: string | undefined): string[] {
  const isAbout = (version: string): boolean =>
    version === release || releaseOfTag(version) === release
  const nextStart = notifications.findLastIndex(
    ({ event, version }) => event === 'RolloutStarted' && !isAbout(version),
  )
  return notifications
    .filter(({ event }, index) => event !== 'RolloutStarted' || index > nextStart)
    .filter(({ version }) => isAbout(version))
    .map(({ event }) => event)
}

async function read<T>(cluster: OperatedCluster, line: string): Promise<{ code: number; json: T }> {
  const { exitCode, stdout, stderr } = await cluster.drover(`${line} -o json`, MONITOR)
  if (stdout === '') throw new Error(`drover ${line} has no result: ${stderr}`)
  return { code: exitCode, json: JSON.parse(stdout) }
}

function truthOf(cluster: OperatedCluster, target: string | undefined): Truth {
  const { sandbox, orders, harms, ledger } = cluster
  const now = sandbox.clock.wall()
  const behind = dueMachines(cluster).filter(
    ({ running }) => target !== undefined && isLaterRelease(target, running),
  )
  // A new leader starts the deadlines again, and so does a node in progress or a resumed Plan.
  const restartedAt = Math.max(
    cluster.leaderSince(),
    ...[...ledger.starts, ...orders].map(({ at }) => at),
  )
  const isStopped = plansMarked(sandbox, 'paused', 'abort').length > 0
  const overdue = standingDamage({ orders, damage: harms.damage }, now)
    // Under Report, a Plan waits two hours for a lost agent, as in every release.
    .filter(({ kind }) => kind !== 'AgentLost' || cluster.isProtected)
    .filter(({ from }) => !isStopped && Math.max(from, restartedAt) + OVERDUE_MS < now)
  return { behind: behind.map(describeMachine), overdue: overdue.map(damageText) }
}
