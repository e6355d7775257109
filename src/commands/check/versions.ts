/** Checks the path to the target version, and the version skew before and during the upgrade. */
import { hasWithdrawn, isBlocked } from '../../api/policy/release.ts'
import {
  type CoreVersion,
  DISTRIBUTION_NAMES,
  minorName,
  minorsBetween,
  parseCore,
  parseVersion,
  type Version,
} from '../../api/releases/version.ts'
import { plural } from '../../base/text.ts'
import {
  isApiServerTooOld,
  isKubeletTooOld,
  requireVersionAllowed,
} from '../../rollout/public/decisions.ts'
import { isRolledBack, whyBlocked } from '../../rollout/public/policies.ts'
import {
  isLongOffline,
  isServer,
  isVirtual,
  type NodeView,
  type PlanView,
  runsRole,
} from '../../rollout/public/state.ts'
import { type CheckedUpgrade, nodeRef, versionsOf } from '../../operate/planning/checked-upgrade.ts'
import { refusedDowngrade } from './downgrades.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

export const NO_TARGET = 'no target version; specify one with --to'

/** @param plans as they are stored, because a Plan that is pinned forgets its channel */
export function checkVersionPath(
  upgrade: CheckedUpgrade,
  plans: readonly PlanView[],
): CheckOutcome {
  const { to, nodes, pending } = upgrade
  const versions = versionsOf(nodes.filter((node) => !isVirtual(node)))
  const problems: CheckProblem[] = []
  if (versions.length === 0)
    problems.push({
      code: 'UnknownDistribution',
      severity: 'warning',
      message: 'no node reports an RKE2 or K3s version',
      fix: 'Make sure that this is the right cluster. Drover upgrades only RKE2 and K3s.',
    })
  const [oldest, newest] = [versions[0]?.text, versions.at(-1)?.text]
  const current = oldest === newest ? oldest : `${oldest} through ${newest}`
  if (to === undefined)
    return {
      problems,
      notChecked: current === undefined ? NO_TARGET : `${NO_TARGET} (nodes run ${current})`,
    }
  return {
    problems: [
      ...problems,
      ...blockedTarget(to, upgrade),
      ...withdrawnTarget(to, upgrade, plans),
      ...[...pending].flatMap(
        (node) => pathProblem(node, to, upgrade) ?? refusedDowngrade(node, to, upgrade) ?? [],
      ),
    ],
    passed:
      pending.size === 0
        ? `no node needs an upgrade to ${to.text}`
        : `the path from ${current ?? 'the current version'} to ${to.text} is supported (${plural(pending.size, 'node')})`,
  }
}

function blockedTarget(
  to: Version,
  { pending, rolloutOf }: CheckedUpgrade,
): readonly CheckProblem[] {
  const blocking = [...pending]
    .map((node) => rolloutOf(node).rules)
    .filter(({ release }) => isBlocked(release, to.text))
  return [...new Set(blocking.map((rules) => whyBlocked(rules, to.text)))].map((why) => ({
    code: 'ReleaseBlocked',
    severity: 'error',
    message: `${to.text} ${why}`,
    fix: blocking.some((rules) => isRolledBack(rules, to.text))
      ? 'Choose another version, or remove the annotation.'
      : 'Choose another version, or remove it from the list.',
  }))
}

function withdrawnTarget(
  to: Version,
  { pending, intentOf, isProposed, rolloutOf }: CheckedUpgrade,
  plans: readonly PlanView[],
): readonly CheckProblem[] {
  const witness = plans.find(
    (view) =>
      view.plan !== undefined &&
      view.state.is === 'Ok' &&
      hasWithdrawn(view.state.value?.channel, to.text),
  )
  // A Plan that keeps its channel finds out by itself whether the release is back.
  const pinned = [...pending].filter((node) => !isProposed || intentOf(node).plan.spec.version)
  if (witness === undefined || pinned.length === 0) return []
  return [
    {
      code: 'ReleaseWithdrawn',
      severity: pinned.some((node) => rolloutOf(node).rollingBack) ? 'warning' : 'error',
      object: `Plan/${witness.key}`,
      message: `the channel of Plan ${witness.name} has withdrawn ${to.text}`,
      fix: 'Find out why, and choose another version.',
    },
  ]
}

function pathProblem(
  node: NodeView,
  to: Version,
  upgrade: CheckedUpgrade,
): CheckProblem | undefined {
  const rollout = upgrade.rolloutOf(node)
  const found = requireVersionAllowed(rollout, node, upgrade.reconcile)
  // A blocker that is about another node is reported for that node.
  if (found === undefined || found.blockedBy !== undefined) return undefined
  const { name, kubeletVersion } = node
  const common = { severity: 'error', object: nodeRef(node) } as const
  const own = parseVersion(kubeletVersion)?.distribution
  const from = parseCore(kubeletVersion)
  if (found.reason === 'VersionUnknown' && own !== undefined)
    return {
      code: 'WrongDistribution',
      ...common,
      message: `node ${name} runs ${DISTRIBUTION_NAMES[own]}, but ${to.text} is a version of ${DISTRIBUTION_NAMES[to.distribution]}`,
      fix: `Choose a version of ${DISTRIBUTION_NAMES[own]}, such as ${minorName(to)}.${to.patch}+${own === 'k3s' ? 'k3s1' : 'rke2r1'}.`,
    }
  if (found.reason === 'VersionUnknown')
    return {
      code: 'VersionUnknown',
      ...common,
      message: found.message,
      fix: 'Start the kubelet on the node, or delete the Node if its machine is gone.',
    }
  if (found.reason === 'CannotRollBack')
    return {
      code: 'CannotRollBack',
      ...common,
      message: found.message,
      fix: 'See docs/rollback.md.',
    }
  if (found.reason === 'Downgrade')
    return {
      code: 'Downgrade',
      ...common,
      message: `node ${name} runs ${kubeletVersion}, which is newer than ${to.text}`,
      fix: 'Choose a newer version. To undo an upgrade, run "drover rollback". To allow another downgrade, use versionPath.allow in your RolloutPolicy.',
    }
  if (found.reason !== 'SkippedMinor' || from === undefined) return undefined
  const path = minorPath(from, to)
  const steps = rollout.rules.stepThroughMinors
  return {
    code: 'SkippedMinor',
    ...common,
    severity: steps ? 'info' : 'error',
    message: `server ${name} runs ${kubeletVersion} and cannot go directly to ${to.text}`,
    fix: steps
      ? `None needed. The RolloutPolicy upgrades one minor version at a time: ${path}.`
      : `Upgrade one minor version at a time (${path}). "drover upgrade --to ${to.text}" shows these steps, and takes them.`,
  }
}

/** A longer path is shortened; it comes from a typing error. */
const MAX_STEPS = 12

/** Such as `v1.34, then v1.35`. */
function minorPath(from: CoreVersion, to: CoreVersion): string {
  const between = minorsBetween(from, to) - 1
  const steps = Array.from({ length: between > MAX_STEPS ? 1 : between }, (_, index) =>
    minorName({ ...from, minor: from.minor + index + 1 }),
  )
  return `${steps.join(', ')}${between > MAX_STEPS ? ', …' : ''}, then ${minorName(to)}`
}

export function checkSkew(upgrade: CheckedUpgrade): CheckOutcome {
  const { to, nodes, pending, reconcile, rolloutOf } = upgrade
  const apiServers = reconcile.servers
    .flatMap((node) => (runsRole(node, 'controlPlane') && parseCore(node.kubeletVersion)) || [])
    .toSorted((a, b) => minorsBetween(b, a))
  const [oldest, newest] = [apiServers[0], apiServers.at(-1)]
  if (oldest === undefined || newest === undefined)
    return { notChecked: 'no control-plane node reports its version' }
  const isRefused = (node: NodeView): boolean =>
    !rolloutOf(node).rules.stepThroughMinors &&
    requireVersionAllowed(rolloutOf(node), node, reconcile)?.reason === 'VersionSkew'
  const refused = to !== undefined && [...pending].filter(isServer).some(isRefused)
  const isTooOld = (node: NodeView, version: CoreVersion): boolean =>
    isKubeletTooOld(node, version) || isApiServerTooOld(node, version)
  const problems = nodes.flatMap((node): CheckProblem[] => {
    const skew = (severity: CheckProblem['severity'], why: string, fix: string): CheckProblem[] => [
      {
        code: 'VersionSkew',
        severity,
        object: nodeRef(node),
        message: `node ${node.name} runs ${node.kubeletVersion}, which is ${why}`,
        fix,
      },
    ]
    const catchUp = "Upgrade these nodes to the servers' current version first."
    if (refused && isTooOld(node, to) && !isLongOffline(node, reconcile))
      return skew('error', `too old for a ${minorName(to)} API server`, catchUp)
    if (isTooOld(node, newest))
      return skew('warning', `too old for the ${minorName(newest)} API server`, catchUp)
    const own = isVirtual(node) ? undefined : parseCore(node.kubeletVersion)
    return !runsRole(node, 'controlPlane') && own !== undefined && minorsBetween(oldest, own) > 0
      ? skew(
          'warning',
          `newer than the ${minorName(oldest)} API server`,
          'Upgrade the servers. A kubelet must not be newer than any API server.',
        )
      : []
  })
  return { problems, passed: 'API servers and kubelets are within the supported version skew' }
}
