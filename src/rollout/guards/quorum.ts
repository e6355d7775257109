/**
 * Guards: etcd keeps its quorum, a majority of healthy members, without the node; and servers are
 * upgraded one at a time, each only while the control planes of the others are Ready.
 */
import { type Blocker, blocker } from '../../api/reasons.ts'
import { partAway } from '../reconcile/control-plane.ts'
import { hasRoleLabel, isServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { waitsForPerson } from './failures.ts'
import type { NodeGuard } from './guard.ts'
import { overtakes } from './queue.ts'

/**
 * Right before the upgrade starts, a member counts as down when its heartbeat has not advanced for
 * this long.
 */
const HEARTBEAT_MAX_AGE_MS = 60_000

export const etcdQuorum: NodeGuard = (rollout, node, reconcile) =>
  quorum(rollout, node, reconcile, () => true)

/**
 * Like `etcdQuorum`, for the check right before the upgrade starts: a member is healthy only while
 * its heartbeat advances.
 */
export function etcdQuorumSeen(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  const { observed, now } = reconcile.cluster
  const heartbeats = ({ name }: NodeView): boolean =>
    now.mono - (observed.heartbeats.get(name)?.after ?? Number.NEGATIVE_INFINITY) <=
    HEARTBEAT_MAX_AGE_MS
  const found = quorum(rollout, node, reconcile, heartbeats)
  if (found === undefined || etcdQuorum(rollout, node, reconcile) !== undefined) return found
  const silent = reconcile.etcdMembers
    .filter((member) => member.name !== node.name && !heartbeats(member))
    .map((member) => member.name)
  const refused = silent
    .map((name) => observed.heartbeats.get(name)?.refused)
    .find((text) => text !== undefined)
  if (refused !== undefined)
    return blocker('Refused', `heartbeats of etcd members cannot be read: ${refused}`)
  return blocker(
    'HeartbeatMissing',
    `etcd member${silent.length === 1 ? '' : 's'} ${silent.join(', ')}: no heartbeat seen to advance in the last minute, and without ${silent.length === 1 ? 'it' : 'them'} too few would remain`,
  )
}

function quorum(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  heartbeats: (member: NodeView) => boolean,
): Blocker | undefined {
  if (!rollout.disruptive || !node.etcd) return undefined
  // While a member is in flight, or its etcd is away, the guards below hold all other servers.
  const isHealthy = (member: NodeView): boolean =>
    member.ready === 'True' && member.etcdVoter !== false && heartbeats(member)
  // A member without the label may be a worker's claim. It counts only while it is down: leaving
  // out a healthy member is always safe.
  const others = reconcile.etcdMembers.filter(
    (member) => member.name !== node.name && (hasRoleLabel(member, 'etcd') || !isHealthy(member)),
  )
  const members = [node, ...others]
  const healthy = others.filter(isHealthy)
  const down = others.filter((member) => !healthy.includes(member)).map(describeMember)
  // One or two members have no majority without the node; the datastore is away meanwhile, so all
  // others have to be well.
  const needed = Math.min(others.length, Math.floor(members.length / 2) + 1)
  if (healthy.length >= needed) return undefined
  return blocker(
    'EtcdQuorum',
    `without ${node.name} only ${healthy.length} of ${members.length} etcd members would be healthy, ${needed} are needed; not healthy: ${down.join(', ')}`,
  )
}

function describeMember(member: NodeView): string {
  const voter = member.etcdVoter === false ? ' (EtcdIsVoter is not True)' : ''
  const label = hasRoleLabel(member, 'etcd')
    ? ''
    : ' (if it is no member, label it node-role.kubernetes.io/etcd=false)'
  return `${member.name}${voter}${label}`
}

export const oneServerAtATime: NodeGuard = (rollout, node, reconcile) => {
  if (!rollout.disruptive || !isServer(node)) return undefined
  for (const server of reconcile.servers) {
    const holder = server.name === node.name ? undefined : reconcile.inFlight(server)
    if (holder === undefined) continue
    // Even a claim of lower rank is waited for, until it has been released.
    if (
      recordOf(server).work === undefined &&
      overtakes(rollout, node, server, reconcile) &&
      !waitsForPerson(server, holder.plan, reconcile)
    )
      continue
    const blockedBy = `Node//${server.name}`
    return holder.failed
      ? blocker(
          'ControlPlaneBusy',
          `Plan ${holder.plan} failed on server ${server.name}; put it right and set drover.io/retry on that Plan`,
          {
            blockedBy,
            endedBy: 'person',
          },
        )
      : blocker(
          'ControlPlaneBusy',
          `server ${server.name} is in flight for Plan ${holder.plan}; servers go one at a time`,
          { blockedBy },
        )
  }
  return undefined
}

/**
 * Holds a server while the Node of another one is Ready and its etcd or API server is not: somebody
 * may be restarting or upgrading it. Servers whose Node is not Ready are left to `etcdQuorum`,
 * because they may be switched off for long.
 */
export const otherControlPlanesReady: NodeGuard = (rollout, node, reconcile) => {
  if (!rollout.disruptive || !isServer(node)) return undefined
  for (const server of reconcile.servers) {
    const away =
      server.name === node.name || server.ready !== 'True' ? undefined : partAway(server, reconcile)
    if (away !== undefined)
      return blocker(
        'ControlPlaneAway',
        `server ${server.name}: ${away}; servers go one at a time`,
        {
          blockedBy: `Node//${server.name}`,
        },
      )
  }
  return undefined
}
