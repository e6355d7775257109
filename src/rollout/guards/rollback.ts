/** Decides whether a node can take the step back that drover.io/rollback requests. */
import { ANNOTATION_ALLOW_VERSION } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { runsStockScript } from '../../api/policy/supervision.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { includesEtcd36 } from '../../api/releases/etcd-version.ts'
import { whyOnlyRestore } from '../../api/releases/reversibility.ts'
import { parseCore, parseVersion, type Version } from '../../api/releases/version.ts'
import { releaseUndoneBy, type RollbackStep } from '../../api/state/rollback-request.ts'
import { hasClusterRun } from '../history/cluster-rollouts.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import {
  isServer,
  isTrustedApiServer,
  isTrustedEtcdMember,
  recordOf,
  runsRole,
} from '../reconcile/node.ts'
import { isLongOffline } from '../reconcile/offline.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { goesBack, mayHaveRelease, type Rollout } from '../reconcile/rollout.ts'
import { wantsSupervision } from '../supervision/obstacles.ts'
import type { PlanGuard } from './guard.ts'
import { isKubeletTooOld } from './skew.ts'

/** Only those who may edit a Plan choose its version. */
export const namesVersion = ({ spec, metadata }: Plan, { text }: Version): boolean =>
  Boolean(spec.version) || isSameVersion(metadata.annotations[ANNOTATION_ALLOW_VERSION] ?? '', text)

/** On a channel, the annotation alone leads only to a version that the cluster has run. */
export const requireKnownRollbackTarget: PlanGuard = ({ plan, rollingBack }, reconcile) => {
  const to = rollingBack?.to
  if (to === undefined || namesVersion(plan, to)) return undefined
  const plans = [...reconcile.rollouts.values()].map((rollout) => rollout.plan)
  if (hasClusterRun(to, plan, plans, reconcile.cluster.nodes)) return undefined
  return blocker(
    'CannotRollBack',
    `cannot roll back to ${to.text}, because no record shows that this cluster has run it; ` +
      `to install it anyway, run "drover rollback ${plan.metadata.name} --to ${to.text}", which sets ${ANNOTATION_ALLOW_VERSION}`,
  )
}

/** For a node that runs the bad release. */
export function requireWayBack(
  rollout: Rollout,
  step: RollbackStep,
  node: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  const obstacle =
    (isServer(node)
      ? serverObstacle(step, node, reconcile)
      : agentObstacle(step, node, reconcile)) ?? imageObstacle(rollout, step)
  if (obstacle !== undefined)
    return blocker(
      'CannotRollBack',
      `cannot roll node ${node.name} back to ${step.to.text}: ${obstacle}`,
    )
  const server = isServer(node) ? undefined : awaitedServer(reconcile)
  return (
    server &&
    blocker(
      'AheadOfServers',
      `waiting for the servers to be rolled back first; ${server.name} runs ${server.kubeletVersion}`,
      { blockedBy: `Node//${server.name}` },
    )
  )
}

function serverObstacle(
  step: RollbackStep,
  server: NodeView,
  { servers }: Reconcile,
): string | undefined {
  const from = releaseUndoneBy(step, server.kubeletVersion) ?? step.from
  const why = whyRestoreIsNeeded({ from, to: step.to }, server, servers)
  return why && `${why}, so only a restore can undo the upgrade; "drover rollback" prints the steps`
}

/**
 * Why a server that has run the bad release cannot run the old one on the same datastore. The
 * members' releases stand for etcd's cluster version. The payload reads the real one.
 */
export function whyRestoreIsNeeded(
  { from: bad, to: old }: RollbackStep,
  server: NodeView,
  nodes: readonly NodeView[],
): string | undefined {
  const members = nodes.filter(isTrustedEtcdMember)
  return whyOnlyRestore(
    { from: old, to: bad },
    {
      hasEmbeddedEtcd: members.length > 0 || runsRole(server, 'etcd'),
      hasMemberWithOldEtcd: members.some((member) => hasOldEtcd(member, bad)),
    },
  )
}

function hasOldEtcd(member: NodeView, bad: Version): boolean {
  const version = parseVersion(member.kubeletVersion)
  if (version === undefined || includesEtcd36(version)) return false
  return !Object.keys(recordOf(member).past ?? {}).some((plan) => mayHaveRelease(member, plan, bad))
}

function agentObstacle(
  { to }: RollbackStep,
  node: NodeView,
  { servers }: Reconcile,
): string | undefined {
  const afterward = { ...node, kubeletVersion: to.text }
  const server = servers.filter(isTrustedApiServer).find(({ kubeletVersion }) => {
    const version = parseCore(kubeletVersion)
    return version !== undefined && isKubeletTooOld(afterward, version)
  })
  return (
    server && `its kubelet would be too old for ${server.name}, which runs ${server.kubeletVersion}`
  )
}

function imageObstacle(rollout: Rollout, { to }: RollbackStep): string | undefined {
  const { upgrade } = rollout.plan.spec
  if (to.distribution !== 'k3s' || !runsStockScript(upgrade) || wantsSupervision(rollout))
    return undefined
  return (
    `the script in ${upgrade.image} refuses older versions; ` +
    'set supervise: Auto in the RolloutPolicy, or DROVER_SUPERVISE=Auto for the controller'
  )
}

/** An agent cannot start while its server restarts, and would count as failed. */
const awaitedServer = (reconcile: Reconcile): NodeView | undefined =>
  reconcile.once('server to roll back', () => ({
    found: reconcile.servers.find(
      (server) =>
        isTrustedApiServer(server) &&
        !isLongOffline(server, reconcile) &&
        [...reconcile.rollouts.values()].some(
          (other) => other.selected.has(server.name) && goesBack(other, server),
        ),
    ),
  })).found
