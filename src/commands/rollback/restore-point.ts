/** Reads from the record when the servers left a version, and what each machine has kept of it. */
import type { Plan } from '../../api/plan/plan.ts'
import { compareToTarget, runsExactly, type Version } from '../../api/releases/version.ts'
import type { ServerRecord } from '../../api/state/history.ts'
import type { ClusterRollout, NodeView, SnapshotView } from '../../rollout/public/state.ts'

/** `Payload` has left the old binary and a script for this version. `Script` has left neither. */
export type Upgrader = 'Payload' | 'Script' | 'Unknown'

/** The rollout that took the servers away from a version. Times are in milliseconds since the epoch. */
export interface Departure {
  /** The servers that it changed, in that order. */
  readonly servers: readonly ServerRecord[]
  /** When the first of them started. A later backup contains what the new release has written. */
  readonly at: number
  /** When the last server had got the version, as far as the record shows. */
  readonly arrivedAt: number
  /** False for a reconstructed record. */
  readonly namesBackups: boolean
  /** The names of the servers that ran exactly that version. */
  readonly writers: readonly string[]
}

/** Without a record of the version's arrival, an older snapshot may be from any release. */
const RECENT_MS = 24 * 3_600_000

/** How far a server's clock may be ahead of the controller's. */
const AHEAD_MS = 300_000

const hasChanged = ({ state }: ServerRecord): boolean =>
  state === 'InProgress' || state === 'Done' || state === 'Changed'

function beganFrom({ kind, servers }: ClusterRollout, { text }: Version): boolean {
  const present = servers.filter(({ joined }) => joined !== true)
  return (
    kind === 'Upgrade' &&
    present.some(({ from }) => runsExactly(from, text)) &&
    present.every(({ from, wasChanged }) => !wasChanged && (compareToTarget(from, text) ?? 1) <= 0)
  )
}

export function departureFrom(
  version: Version,
  rollouts: readonly ClusterRollout[],
): Departure | undefined {
  const rollout = rollouts.findLast((candidate) => beganFrom(candidate, version))
  if (rollout === undefined) return undefined
  const startOf = (server: ServerRecord | undefined): number =>
    Date.parse(server?.startedAt ?? rollout.startedAt)
  const servers = rollout.servers.filter(hasChanged).toSorted((a, b) => startOf(a) - startOf(b))
  const at = startOf(servers[0])
  return {
    servers,
    at,
    arrivedAt: arrivalAt(version, rollouts.slice(0, rollouts.indexOf(rollout))) ?? at - RECENT_MS,
    namesBackups: rollout.parts.every(({ record }) => record.reconstructed !== true),
    writers: rollout.servers.flatMap(({ name, from }) =>
      runsExactly(from, version.text) ? name : [],
    ),
  }
}

function arrivalAt({ text }: Version, earlier: readonly ClusterRollout[]): number | undefined {
  const endsOf = ({ servers, target }: ClusterRollout): number[] =>
    servers
      .filter(({ from, joined, wasChanged }) => !joined && (wasChanged || from !== target))
      .flatMap(({ doneAt }) => (doneAt === undefined ? [] : Date.parse(doneAt)))
  const last = earlier.findLast((rollout) => endsOf(rollout).length > 0)
  if (last === undefined) return undefined
  // Otherwise the servers got the version without Drover, at an unknown time.
  return last.target === text ? Math.max(...endsOf(last)) : Number.POSITIVE_INFINITY
}

/** The first server's own backup was taken before its cordon, whatever the two clocks say. */
export function isRestorePoint(snapshot: SnapshotView, departure: Departure): boolean {
  const { name, node, createdAt } = snapshot
  const [first, ...later] = departure.servers
  if (!departure.writers.includes(node)) return false
  if (name === first?.backup) return true
  if (later.some(({ backup }) => backup === name)) return false
  const isOwn = !departure.namesBackups && node === first?.name && /^drover-[0-9a-f]{8}-/.test(name)
  return createdAt >= departure.arrivedAt && createdAt <= departure.at + (isOwn ? AHEAD_MS : 0)
}

/** Each supervised attempt replaces the script and the binary that the one before has left. */
export function serverUpgrader(
  name: string,
  { text }: Version,
  rollouts: readonly ClusterRollout[],
): Upgrader {
  const last = rollouts
    .flatMap(({ servers }) => servers)
    .findLast((server) => server.name === name && server.startedAt !== undefined)
  if (last?.supervised === undefined) return 'Unknown'
  return last.supervised && !last.wasChanged && runsExactly(last.from, text) ? 'Payload' : 'Script'
}

/** The record counts agents, so it knows one of them only if it is named, or all were alike. */
export function agentUpgrader(
  agent: NodeView,
  plan: Plan | undefined,
  { text }: Version,
  rollouts: readonly ClusterRollout[],
): Upgrader {
  const record = rollouts
    .flatMap(({ parts }) => parts)
    .findLast(
      (part) => part.plan === plan && part.record.details?.agents.supervised !== 'NotStarted',
    )?.record
  if (record?.details === undefined || agent.createdAt > Date.parse(record.startedAt))
    return 'Unknown'
  const { from, supervised } = record.details.agents
  if (supervised === 'None') return 'Script'
  const named = from.filter(({ examples }) => examples.includes(agent.name))
  const possible =
    named.length > 0 ? named : from.filter(({ count, examples }) => count > examples.length)
  const [origin] = possible
  if (supervised !== 'All' || origin === undefined || possible.length > 1) return 'Unknown'
  return runsExactly(origin.version, text) ? 'Payload' : 'Script'
}
