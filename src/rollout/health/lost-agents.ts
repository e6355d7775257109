/** Agents that a server's upgrade has cut off, although they were not upgraded themselves. */
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer, isTrustedApiServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { apiServerVersions } from './charts.ts'
import type { ComponentFault } from './evidence.ts'
import { shortDigest, shortened } from './ids.ts'
import { isBeingUpgraded, NODE_GRACE_MS } from './node-faults.ts'

/** A worker writes its own status, so one alone must not stop the others. */
const MIN_LOST = 2

/** A large cluster always has a few nodes down. */
const MIN_LOST_SHARE = 0.25

/** Later than this after the last server, an outage says nothing about the release. */
const SUSPECT_MS = 30 * 60_000

/** About 5 KB. */
const MAX_UNREADY = 500

export function recordNodesBefore(reconcile: Reconcile): HealthRecord['nodesBefore'] {
  const unready = reconcile.cluster.nodes.filter(({ ready }) => ready !== 'True')
  if (unready.length > MAX_UNREADY) return undefined
  return {
    at: stampNow(reconcile),
    serverVersions: [...apiServerVersions(reconcile)],
    unready: unready.map(({ name }) => shortDigest(name)),
  }
}

export const wasReadyBefore = (node: NodeView, { nodesBefore }: HealthRecord): boolean =>
  nodesBefore !== undefined &&
  node.createdAt <= nodesBefore.at &&
  !nodesBefore.unready.includes(shortDigest(node.name))

export function lostAgentFaults(
  record: HealthRecord,
  reconcile: Reconcile,
): readonly ComponentFault[] {
  if (!followsServerUpgrade(record, reconcile)) return []
  const isExplained = reconcile.servers.some((server) => isRestartingApiServer(server, reconcile))
  return agentsLostTogether(record, reconcile).map(({ name }) => ({
    id: shortened(`Node/${name}`),
    message: `node ${name} is not Ready`,
    graceMs: NODE_GRACE_MS,
    extent: 'Outage',
    explanation: isExplained ? 'NodeInProgress' : undefined,
  }))
}

function followsServerUpgrade(
  { nodesBefore, charts }: HealthRecord,
  reconcile: Reconcile,
): boolean {
  const versions = apiServerVersions(reconcile)
  if (versions.join() === nodesBefore?.serverVersions.join()) return false
  const areServersDone = charts !== undefined && versions.every((one) => one === charts.version)
  return !areServersDone || stampNow(reconcile) < charts.at + SUSPECT_MS
}

/** A server that is Ready can stay in progress for long, waiting for pods on these very agents. */
function isRestartingApiServer(server: NodeView, { now }: Reconcile): boolean {
  const startedAt = recordOf(server).work?.startedAt
  if (startedAt === undefined || !isTrustedApiServer(server)) return false
  return server.ready !== 'True' || now.wall < Date.parse(startedAt) + NODE_GRACE_MS
}

function agentsLostTogether(
  { nodesBefore }: HealthRecord,
  { cluster }: Reconcile,
): readonly NodeView[] {
  if (nodesBefore === undefined) return []
  const agents = cluster.nodes.filter(
    (node) => !isServer(node) && !node.deleting && node.createdAt <= nodesBefore.at,
  )
  const down = agents.filter((node) => node.ready !== 'True' && !isBeingUpgraded(node))
  const newlyDown = down.filter((node) => wasReadyBefore(node, { nodesBefore }))
  const expected = agents.length - (down.length - newlyDown.length)
  // A cordon shows maintenance, or an upgrade of the node itself that has failed.
  const lost = newlyDown.filter(({ unschedulable }) => !unschedulable)
  return lost.length >= Math.max(MIN_LOST, expected * MIN_LOST_SHARE) ? lost : []
}
