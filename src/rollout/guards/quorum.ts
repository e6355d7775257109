/**
 * Protects the control plane: etcd must keep a majority of healthy members without the node, and
 * servers are upgraded one at a time, each only while the control planes of the others are Ready.
 */
import { runsOwnPayload } from '../../api/policy/supervision.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentDown, componentsOf } from '../reconcile/control-plane.ts'
import { hasRoleLabel, isServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { knownObstacle, wantsSupervision } from '../supervision/obstacles.ts'
import { needsManualRetry } from './failures.ts'
import type { NodeGuard } from './guard.ts'
import { overtakes } from './queue.ts'

/**
 * A heartbeat expires, so that it cannot go stale during the wait for another one or for the API
 * server. By default, a kubelet sends one every 10 s.
 */
const HEARTBEAT_MAX_AGE_MS = 20_000
const SLOW_HEARTBEAT_MAX_AGE_MS = 60_000

/** Two intervals of a slower kubelet. Otherwise the members' heartbeats might never count at once. */
function heartbeatMaxAgeMs(leaseSeconds: number): number {
  const twoIntervalsMs = (leaseSeconds * 1000) / 2
  return Math.min(Math.max(twoIntervalsMs, HEARTBEAT_MAX_AGE_MS), SLOW_HEARTBEAT_MAX_AGE_MS)
}

/** A heartbeat is dated by the read before it, so frequent reads shorten the wait. */
const MEMBER_POLL_MS = 1000

export const requireEtcdQuorum: NodeGuard = (rollout, node, reconcile) =>
  checkQuorum(rollout, node, reconcile, () => true)

/**
 * Like `requireEtcdQuorum`, for the check right before the upgrade starts. A dead Node stays Ready
 * for about 50 s, so a member is healthy only with a heartbeat from after the node's last wait.
 *
 * Call it only when nothing else blocks the start. Its timer stops in every reconcile that does not
 * get here, and with the leader, so every kind of wait discards the heartbeats seen before it.
 */
export function requireEtcdQuorumByHeartbeats(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  if (!rollout.disruptive || !node.etcd) return undefined
  const { observed, now } = reconcile.cluster
  const others = reconcile.etcdMembers.filter(({ name }) => name !== node.name)
  for (const { name } of others) reconcile.ask('heartbeat', name, MEMBER_POLL_MS)
  const clearedAt = reconcile.timers.keepAndGetStart('cleared', node.uid).mono
  const hasHeartbeat = ({ name }: NodeView): boolean => {
    const { after = Number.NEGATIVE_INFINITY, leaseSeconds = 0 } =
      observed.heartbeats.get(name) ?? {}
    return after >= Math.max(clearedAt, now.mono - heartbeatMaxAgeMs(leaseSeconds))
  }
  const found = checkQuorum(rollout, node, reconcile, hasHeartbeat)
  if (found === undefined || requireEtcdQuorum(rollout, node, reconcile) !== undefined) return found
  const silent = others.filter((member) => !hasHeartbeat(member)).map(({ name }) => name)
  const refused = silent
    .map((name) => observed.heartbeats.get(name)?.refused)
    .find((text) => text !== undefined)
  if (refused !== undefined)
    return blocker(
      'Refused',
      `cannot read the heartbeats (node Leases) of etcd members: ${refused}`,
    )
  if (!reconcile.timers.keepAndCheckElapsed('cleared', node.uid, HEARTBEAT_MAX_AGE_MS))
    return blocker(
      'ConfirmingQuorum',
      'waiting for the next heartbeat of the other etcd members to confirm quorum',
    )
  return blocker(
    'HeartbeatMissing',
    `waiting for a recent heartbeat from ${silent.join(', ')} to confirm etcd quorum`,
  )
}

function checkQuorum(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  hasHeartbeat: (member: NodeView) => boolean,
): Blocker | undefined {
  if (!rollout.disruptive || !node.etcd) return undefined
  // While a member is in progress or its etcd is down, the guards below block all other servers.
  const mayBeHealthy = (member: NodeView): boolean =>
    (member.ready === 'True' || (rollout.operation.repairs && runsEtcd(member, reconcile))) &&
    member.etcdVoter !== false &&
    hasHeartbeat(member)
  const isHealthy = (member: NodeView): boolean =>
    mayBeHealthy(member) && (member.ready === 'True' || asksEtcd(rollout, node, reconcile))
  // A member without the role label may be a worker that only claims the role. It counts only while
  // it is down, because leaving out a healthy member is always safe.
  const others = reconcile.etcdMembers.filter(
    (member) => member.name !== node.name && (hasRoleLabel(member, 'etcd') || !isHealthy(member)),
  )
  const members = [node, ...others]
  const healthy = others.filter(isHealthy)
  const down = others.filter((member) => !healthy.includes(member)).map(describeMember)
  // With one or two members there is no majority without the node, and etcd is down during the
  // upgrade. Then all other members must be healthy.
  const needed = Math.min(others.length, Math.floor(members.length / 2) + 1)
  if (healthy.length >= needed) return undefined
  const unconfirmed = others.filter(
    (member) => hasRoleLabel(member, 'etcd') && mayBeHealthy(member) && !isHealthy(member),
  )
  if (healthy.length + unconfirmed.length >= needed) return unconfirmedQuorum(node, unconfirmed)
  return blocker(
    'EtcdQuorum',
    `upgrading ${node.name} would break etcd quorum: ${healthy.length} of ${members.length} ` +
      `members would remain healthy (${needed} required); unhealthy: ${down.join(', ')}`,
  )
}

/**
 * A bad release can leave every server NotReady while etcd is healthy. K3s runs etcd in the
 * kubelet's process. On RKE2, the pod's Ready condition says nothing, because Kubernetes resets it
 * on such a node.
 */
const runsEtcd = (member: NodeView, reconcile: Reconcile): boolean =>
  member.ready === 'False' &&
  componentsOf(member, reconcile).every(
    ([name, pod]) => name !== `etcd-${member.name}` || (pod !== undefined && pod.startedAt !== ''),
  )

/** The payload asks each member itself, right before the restart. The stock script does not. */
function asksEtcd(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  if (runsOwnPayload(rollout.plan.spec.upgrade)) return true
  const decided = workOn(node, rollout.key)?.supervision
  if (decided !== undefined) return decided.state === 'Supervised'
  return wantsSupervision(rollout) && knownObstacle(rollout, node, reconcile) === undefined
}

const unconfirmedQuorum = (node: NodeView, members: readonly NodeView[]): Blocker =>
  blocker(
    'EtcdQuorum',
    `rolling back ${node.name} may break etcd quorum, because these members are not Ready: ` +
      `${members.map(({ name }) => name).join(', ')}; only a supervised rollback can ask etcd itself, so ` +
      'set supervise: Auto in the RolloutPolicy, or DROVER_SUPERVISE=Auto for the controller, ' +
      'or put the old binary back as docs/reference/manual-rollback.md shows',
    { endedBy: 'person' },
  )

function describeMember(member: NodeView): string {
  const voter = member.etcdVoter === false ? ' (node condition EtcdIsVoter is not True)' : ''
  const label = hasRoleLabel(member, 'etcd')
    ? ''
    : ' (if it is not a member, label it node-role.kubernetes.io/etcd=false)'
  return `${member.name}${voter}${label}`
}

export const requireOneServerAtATime: NodeGuard = (rollout, node, reconcile) => {
  if (!rollout.disruptive || !isServer(node)) return undefined
  for (const server of reconcile.servers) {
    const holder = server.name === node.name ? undefined : reconcile.inFlight(server)
    if (holder === undefined) continue
    // Wait even for a claim that this one precedes, until it has been released.
    if (
      recordOf(server).work === undefined &&
      overtakes(rollout, node, server, reconcile) &&
      !needsManualRetry(server, holder.plan, reconcile)
    )
      continue
    const blockedBy = `Node//${server.name}`
    return holder.failed
      ? blocker(
          'ControlPlaneBusy',
          `Plan ${holder.plan} failed to upgrade server ${server.name}; ` +
            'fix that server, then set annotation drover.io/retry on that Plan',
          {
            blockedBy,
            endedBy: 'person',
          },
        )
      : blocker(
          'ControlPlaneBusy',
          `waiting for Plan ${holder.plan} to finish upgrading server ${server.name}; ` +
            'servers are upgraded one at a time',
          { blockedBy },
        )
  }
  return undefined
}

/**
 * Blocks a server while another server's Node is Ready but its etcd or API server is not: an
 * operator may be restarting or upgrading it. Servers whose Node is not Ready are left to
 * `requireEtcdQuorum`, because they may be switched off for a long time.
 */
export const requireOtherControlPlanesReady: NodeGuard = (rollout, node, reconcile) => {
  if (!rollout.disruptive || !isServer(node)) return undefined
  for (const server of reconcile.servers) {
    const down =
      server.name === node.name || server.ready !== 'True'
        ? undefined
        : componentDown(server, reconcile)
    if (down !== undefined)
      return blocker(
        'ControlPlaneAway',
        `waiting for the control plane on server ${server.name} to recover: ${down}`,
        {
          blockedBy: `Node//${server.name}`,
        },
      )
  }
  return undefined
}
