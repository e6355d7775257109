/**
 * Guards for versions: no downgrade, no skipped minor, supported skew, servers before agents, and
 * etcd 3.5.26 before etcd 3.6.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { etcdProblem, etcdRemedy, skippedEtcd } from '../../api/releases/etcd-version.ts'
import { reversibilityOf, whyOnlyRestore } from '../../api/releases/reversibility.ts'
import {
  compareToTarget,
  minorsBetween,
  parseCore,
  parseVersion,
  toReleaseForm,
  toTagForm,
} from '../../api/releases/version.ts'
import { plural } from '../../base/text.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, isServer, recordOf, runsRole } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { goesBack, type Rollout } from '../reconcile/rollout.ts'
import type { NodeGuard } from './guard.ts'
import { requireWayBack } from './rollback.ts'
import { outdatedServer, overrideFor, requireSupportedSkew } from './skew.ts'

export const requireVersionAllowed: NodeGuard = (rollout, node, reconcile) => {
  if (!rollout.kubernetes) return undefined
  const order = compareToTarget(node.kubeletVersion, rollout.version)
  if (order === undefined)
    return blocker(
      'VersionUnknown',
      `cannot compare the version of node ${node.name} (${node.kubeletVersion || 'not reported'}) ` +
        `with ${toReleaseForm(rollout.version)}`,
    )
  if (isAllowedStep(rollout, node)) return undefined
  if (rollout.rollingBack !== undefined && goesBack(rollout, node))
    return requireWayBack(rollout, rollout.rollingBack, node, reconcile)
  if (node.ready !== 'True' && joinedAhead(rollout, node, reconcile))
    return blocker(
      'NodeNotReady',
      `node ${node.name} runs ${node.kubeletVersion} and needs no upgrade; waiting for it to become Ready`,
    )
  if (order > 0) return downgradeBlocker(rollout, node, reconcile)
  const serverBlocker = isServer(node)
    ? (requireNoSkippedMinor(rollout, node) ?? requireSupportedSkew(rollout, node, reconcile))
    : undefined
  if (serverBlocker !== undefined) return serverBlocker
  const servesCluster = runsRole(node, 'controlPlane') || runsRole(node, 'etcd')
  if (servesCluster && isLabeledServer(node)) return undefined
  // A node that only claims to be a server still waits for the labeled ones.
  const server = outdatedServer(rollout.version, reconcile, servesCluster ? 'labeled' : 'all')
  if (server === undefined) return undefined
  const blockedBy = `Node//${server.name}`
  return compareToTarget(server.kubeletVersion, rollout.version) === undefined
    ? blocker(
        'VersionUnknown',
        `cannot compare the version of server ${server.name} ` +
          `(${server.kubeletVersion || 'not reported'}) with ${toReleaseForm(rollout.version)}`,
        { blockedBy },
      )
    : blocker(
        'AheadOfServers',
        `waiting for the servers to be upgraded to ${toReleaseForm(rollout.version)} first; ` +
          `${server.name} runs ${server.kubeletVersion}`,
        {
          blockedBy,
        },
      )
}

/** The usual cause is a stale Plan. No override is offered that could lose data. */
function downgradeBlocker(rollout: Rollout, node: NodeView, { etcdMembers }: Reconcile): Blocker {
  const target = toReleaseForm(rollout.version)
  const refusal = `refusing to downgrade node ${node.name} from ${node.kubeletVersion} to ${target}; correct the Plan's version`
  const undo = `${refusal}, or run "drover rollback" to undo an upgrade`
  const override = `${undo}; to downgrade anyway, ${overrideFor(rollout, node)}`
  if (!isServer(node)) return blocker('Downgrade', override)

  const [from, to] = [parseVersion(target), parseVersion(node.kubeletVersion)]
  if (from === undefined || to === undefined) return blocker('Downgrade', undo)
  const facts = { hasEmbeddedEtcd: etcdMembers.length > 0 }
  const why = whyOnlyRestore({ from, to }, facts)
  if (why !== undefined)
    return blocker('Downgrade', `${refusal}; going back needs a restore, because ${why}`)
  const isReversible = reversibilityOf({ from, to }, facts).kind === 'Reversible'
  return blocker('Downgrade', isReversible ? override : undo)
}

function requireNoSkippedMinor(rollout: Rollout, server: NodeView): Blocker | undefined {
  const [from, to] = [parseCore(server.kubeletVersion), parseCore(rollout.version)]
  const skipped = from === undefined || to === undefined ? 0 : minorsBetween(from, to) - 1
  if (skipped <= 0) return undefined
  const problem =
    `upgrading server ${server.name} from ${server.kubeletVersion} to ${toReleaseForm(rollout.version)} ` +
    `would skip ${plural(skipped, 'minor version')}`
  return blocker(
    'SkippedMinor',
    `${problem}; upgrade one minor version at a time, set versionPath.stepThroughMinors, ` +
      `or ${overrideFor(rollout, server)}`,
  )
}

/** Returns true for an agent that has to wait for the servers. They must not wait for it. */
export const waitsForServers: (...of: Parameters<NodeGuard>) => boolean = (
  rollout,
  node,
  reconcile,
) => requireVersionAllowed(rollout, node, reconcile)?.reason === 'AheadOfServers'

/**
 * Returns true when the node needs no upgrade: it runs a newer patch release than the Plan's and
 * the Plan has never worked on it, for example because an autoscaler added it. If all nodes are
 * newer, the Plan's version is probably a mistake, and this returns false.
 */
export function joinedAhead(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  const { key, label, hash, version, selected } = rollout
  if (compareToTarget(node.kubeletVersion, version) !== 1) return false
  const [is, target] = [parseCore(node.kubeletVersion), parseVersion(version)]
  if (is === undefined || target === undefined || minorsBetween(target, is) !== 0) return false
  if (
    node.labels[label] !== undefined ||
    recordOf(node).past?.[key] !== undefined ||
    isAllowedStep(rollout, node) ||
    goesBack(rollout, node)
  )
    return false
  return reconcile.once(`not all ahead ${key} ${version}`, () =>
    [...selected.values()].some(
      ({ labels, kubeletVersion }) =>
        labels[label] === hash || (compareToTarget(kubeletVersion, version) ?? 1) <= 0,
    ),
  )
}

/**
 * How much older than the first server another node may be: they register at about the same time
 * when a cluster is installed.
 */
const INSTALL_MS = 3_600_000

/**
 * A new minor version of etcd is installed only after every member has run the patch that it needs,
 * unless there has probably never been more than one member.
 */
export const requireEtcdUpgradePath: NodeGuard = (rollout, node, reconcile) => {
  if (
    !rollout.kubernetes ||
    !node.etcd ||
    isAllowedStep(rollout, node) ||
    goesBack(rollout, node) ||
    isOnlyMemberEver(node, reconcile.cluster.nodes)
  )
    return undefined
  const to = parseVersion(toReleaseForm(rollout.version))
  if (to === undefined) return undefined
  for (const { name, kubeletVersion } of reconcile.etcdMembers) {
    const member = parseVersion(kubeletVersion)
    const risk = member && skippedEtcd(member, to)
    if (member === undefined || risk?.severity !== 'Blocks') continue
    const message = `${etcdProblem(risk, to, name, member)}. ${etcdRemedy(risk, member)}`
    return blocker('EtcdTooOld', message, { blockedBy: `Node//${name}` })
  }
  return undefined
}

/**
 * Only members that were removed make etcd 3.6 dangerous. A single member that is younger than
 * other nodes has replaced one. Members that joined later and were removed again leave no trace in
 * the API.
 */
export function isOnlyMemberEver(node: NodeView, nodes: readonly NodeView[]): boolean {
  return nodes.every(
    (other) =>
      other.name === node.name || (!other.etcd && other.createdAt >= node.createdAt - INSTALL_MS),
  )
}

/** Returns true when the policy allows exactly this step (`versionPath.allow`). */
export function isAllowedStep(
  { rules, version }: Pick<Rollout, 'rules' | 'version'>,
  node: NodeView,
): boolean {
  return rules.allowedSteps.some(
    (step) => step.to === version && step.from === toTagForm(node.kubeletVersion),
  )
}
