/**
 * Enforces https://kubernetes.io/releases/version-skew-policy/ against the other nodes of the
 * cluster, whichever Plan they belong to. Only upgrades that widen a gap are blocked, so a cluster
 * that already violates the policy can be repaired.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import {
  compareReleases,
  type CoreVersion,
  minorsBetween,
  parseCore,
  toReleaseForm,
} from '../../api/releases/version.ts'
import { getOrSet } from '../../base/cached.ts'
import { upToFive } from '../../base/text.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import {
  isLabeledServer,
  isServer,
  isTrustedApiServer,
  isVirtual,
  runsRole,
} from '../reconcile/node.ts'
import { isLongOffline, LONG_OFFLINE_DAYS } from '../reconcile/offline.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'

/**
 * Returns the blocker for a server whose upgrade would leave another API server or a kubelet too
 * far behind.
 */
export function requireSupportedSkew(
  rollout: Rollout,
  server: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  const [from, to] = [parseCore(server.kubeletVersion), parseCore(rollout.version)]
  if (from === undefined || to === undefined || minorsBetween(from, to) <= 0) return undefined
  const counts = (node: NodeView): boolean =>
    node.name !== server.name && !isLongOffline(node, reconcile)
  const apiServer = reconcile.servers.find((node) => isApiServerTooOld(node, to) && counts(node))
  if (apiServer !== undefined)
    return skewBlocker(apiServer, 'API servers may differ by at most 1 minor version')
  // Kubelets are measured against the newest API server. Once one server has the version, upgrading
  // the others does not widen the gap.
  const isReached = reconcile.servers.some(
    (node) => isTrustedApiServer(node) && (minorsBehind(node, to) ?? 1) <= 0 && counts(node),
  )
  const kubelet = isReached
    ? undefined
    : reconcile.cluster.nodes.find((node) => isKubeletTooOld(node, to) && counts(node))
  return (
    kubelet &&
    skewBlocker(
      kubelet,
      `a kubelet may be at most ${kubeletLag(kubelet)} minor versions older than an API server`,
    )
  )

  function skewBlocker(behind: NodeView, rule: string): Blocker {
    const problem =
      `cannot upgrade server ${server.name} to ${toReleaseForm(rollout.version)} while node ${behind.name} ` +
      `runs ${behind.kubeletVersion}: ${rule}`
    const blockedBy = `Node//${behind.name}`
    const plan = planThatCatchesUp(behind, rollout, reconcile)
    const remedy =
      plan === undefined
        ? `upgrade ${behind.name} first`
        : `wait until Plan ${plan} has upgraded ${behind.name}`
    const endedBy = plan === undefined ? 'person' : 'cluster'
    return blocker('VersionSkew', `${problem}; ${remedy}, or ${overrideFor(rollout, server)}`, {
      blockedBy,
      endedBy,
    })
  }
}

/** How to allow the node's upgrade in spite of a version guard, for messages. */
export const overrideFor = ({ version }: Rollout, { kubeletVersion }: NodeView): string =>
  `add "${kubeletVersion}>${toReleaseForm(version)}" to versionPath.allow in your RolloutPolicy`

/**
 * The name of a Plan that upgrades the node to a minor version between its own and the rollout's.
 */
function planThatCatchesUp(
  node: NodeView,
  rollout: Rollout,
  reconcile: Reconcile,
): string | undefined {
  return [...reconcile.rollouts.values()].find(({ kubernetes, selected, version }) => {
    const [between, to] = [parseCore(version), parseCore(rollout.version)]
    if (!kubernetes || !selected.has(node.name) || between === undefined || to === undefined)
      return false
    return (minorsBehind(node, between) ?? 0) > 0 && minorsBetween(between, to) > 0
  })?.plan.metadata.name
}

function minorsBehind({ kubeletVersion }: NodeView, version: CoreVersion): number | undefined {
  const own = parseCore(kubeletVersion)
  return own === undefined ? undefined : minorsBetween(own, version)
}

const kubeletLag = ({ kubeletVersion }: NodeView): number =>
  (parseCore(kubeletVersion)?.minor ?? 0) < 25 ? 2 : 3

/**
 * Returns true when the node's kubelet must not be used with an API server of that version. A
 * virtual kubelet reports a version of its own.
 */
export const isKubeletTooOld = (node: NodeView, apiServer: CoreVersion): boolean =>
  !isVirtual(node) && (minorsBehind(node, apiServer) ?? 0) > kubeletLag(node)

export const isApiServerTooOld = (node: NodeView, other: CoreVersion): boolean =>
  runsRole(node, 'controlPlane') && (minorsBehind(node, other) ?? 0) > 1

const isOutdated = (node: NodeView, version: string): boolean =>
  runsRole(node, 'controlPlane') && (compareReleases(node.kubeletVersion, version) ?? -1) < 0

/**
 * The first API server that is below the version, or cannot be compared with it. Agents must not
 * become newer than it.
 */
export function outdatedServer(
  version: string,
  reconcile: Reconcile,
  among: 'all' | 'labeled' = 'all',
): NodeView | undefined {
  const find = (): NodeView | undefined =>
    reconcile.servers.find(
      (node) =>
        isOutdated(node, version) &&
        (among === 'all' || isLabeledServer(node)) &&
        !isLongOffline(node, reconcile),
    )
  if (among === 'labeled') return find()
  // Called for every agent, so avoid building a cache key on each call.
  return getOrSet(
    reconcile.once('servers behind', () => new Map<string, NodeView | undefined>()),
    version,
    find,
  )
}

/**
 * Warns once for each hash about the nodes that would block the Plan if they had not been offline
 * for so long.
 */
export function warnAboutOfflineNodes(rollout: Rollout, reconcile: Reconcile): void {
  const { kubernetes, version, hash, ref } = rollout
  const to = parseCore(version)
  if (!kubernetes || to === undefined || hash === '') return
  const silent = reconcile.once('silent nodes', () =>
    reconcile.cluster.nodes.filter(({ silentSince }) => silentSince !== undefined),
  )
  if (silent.length === 0) return
  const next = unfinishedOf(rollout).filter(({ ready }) => ready === 'True')
  const [hasServers, hasAgents] = [next.some(isServer), !next.every(isServer)]
  const wouldBlock = (node: NodeView): boolean =>
    (hasServers && (isApiServerTooOld(node, to) || isKubeletTooOld(node, to))) ||
    (hasAgents && isOutdated(node, version))
  const ignored = silent.filter((node) => wouldBlock(node) && isLongOffline(node, reconcile))
  if (
    ignored.length === 0 ||
    !reconcile.timers.keepAndCheckNew('warned', `offline nodes ${ref.uid} ${hash}`)
  )
    return
  const names = upToFive(ignored.map(({ name, kubeletVersion }) => `${name} (${kubeletVersion})`))
  const message =
    `Version skew is not enforced for nodes that have been offline for over ${LONG_OFFLINE_DAYS} ` +
    `days: ${names}. They are too old to run alongside ${toReleaseForm(version)}. ` +
    'Upgrade them before they rejoin, or delete their Node objects.'
  reconcile.step(`offline nodes ${rollout.key}`, [
    planEvent(ref, 'Warning', 'OfflineNodesIgnored', message),
  ])
}
