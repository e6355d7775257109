import { installsKubernetes } from './classify.ts'
import { isOffForWeeks, type Mirror } from './mirror.ts'
import { refusedPod } from './never-evicted.ts'
import {
  budgetOf,
  type Excuse,
  isDisruptive,
  isDone,
  isKeptForHooks,
  plansOf,
  selectedBy,
  staysInFlight,
  type Truth,
  untolerated,
} from './plans.ts'
import { policyExcuse, policyNodeExcuse } from './policy-excuses.ts'
import { ruleFor } from './policy-seen.ts'
import { releaseExcuse } from './release-seen.ts'
import { mayGoBack, rollbackOf } from './rollback-seen.ts'
import {
  hostnameOf,
  isCordoned,
  isEtcd,
  isHeld,
  isReady,
  isServer,
  keyOf,
  kubeletOf,
  recordOf,
  type SeenNode,
  type SeenPlan,
  slotsOf,
} from './seen.ts'
import { isTooOldFor, readVersion, sameVersion } from './versions.ts'

/**
 * Why a whole Plan may stand still. Derived from the Plan's fields; only its validity is taken from
 * the controller's Validated condition.
 */
export function planExcuse(plan: SeenPlan, mirror: Mirror, truth: Truth): Excuse | undefined {
  const annotations = plan.metadata.annotations ?? {}
  if (truth.namespaceHeld()) return 'namespaceHold'
  if (annotations['drover.io/paused'] !== undefined && annotations['drover.io/paused'] !== 'false')
    return 'paused'
  const hash = plan.status?.latestHash ?? ''
  if (hash !== '' && annotations['drover.io/abort'] === hash.slice(0, 8)) return 'aborted'
  if ((plan.spec.concurrency ?? 0) <= 0) return 'noConcurrency'
  if (plan.spec.version === undefined && plan.spec.channel === undefined) return 'unresolvable'
  if (
    plan.status?.conditions?.some(
      (condition) => condition.type === 'Validated' && condition.status === 'False',
    ) === true
  )
    return 'invalid'
  const tag = /:([^/@]+)$/.exec(plan.spec.upgrade.image)?.[1]
  const version = plan.status?.latestVersion ?? ''
  if (
    tag !== undefined &&
    installsKubernetes(plan.spec.upgrade) &&
    readVersion(version) !== undefined &&
    tag !== version
  )
    return 'imageMismatch'
  const policy = policyExcuse(plan, mirror) ?? releaseExcuse(plan, mirror)
  if (policy !== undefined) return policy
  const [verb, needed] = plan.spec.prepare?.args ?? []
  if (
    verb === 'prepare' &&
    needed !== undefined &&
    !dependencyMet(plan, mirror.plans.get(keyOf({ ...plan.metadata, name: needed })), mirror)
  )
    return 'dependency'
  return undefined
}

function dependencyMet(plan: SeenPlan, other: SeenPlan | undefined, mirror: Mirror): boolean {
  if (other === undefined || other.status?.latestVersion !== plan.status?.latestVersion)
    return false
  const nodes = selectedBy(other, mirror)
  return (
    nodes.length > 0 &&
    nodes.every(
      (node) =>
        isDone(node, other) ||
        node.metadata.labels?.[`plan.upgrade.cattle.io/${other.metadata.name}`] === 'disabled',
    )
  )
}

/** Why a node that the Plan selects may rightly not be done. Undefined when nothing holds it. */
export function nodeExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  return (
    ownExcuse(node, plan, mirror, truth) ??
    slotsExcuse(node, plan, mirror, truth) ??
    policyNodeExcuse(node, plan, mirror, truth)
  )
}

/** Why a node that is not at work may have to wait for others, whatever its own pods allow. */
export function waitsForOthers(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): boolean {
  return [versionExcuse, quorumExcuse, budgetExcuse, slotsExcuse, policyNodeExcuse].some(
    (excuse) => excuse(node, plan, mirror, truth) !== undefined,
  )
}

/** Reasons that lie in this node itself, not in other nodes. */
function ownExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  const labels = node.metadata.labels ?? {}
  const hostname = hostnameOf(node)
  if (labels[`plan.upgrade.cattle.io/${plan.metadata.name}`] === 'disabled') return 'disabled'
  if (
    hostname === undefined ||
    [...mirror.nodes.values()].filter((other) => hostnameOf(other) === hostname).length > 1
  )
    return 'hostname'
  if (isHeld(node)) return 'nodeHold'
  if (!truth.well(node.metadata.name) || !isReady(node)) return 'notReady'
  if (untolerated(node, plan)) return 'taint'
  const story = mirror.node(node.metadata.uid)
  if (isDisruptive(plan) && isCordoned(node) && story.cordon?.by !== 'drover')
    return 'foreignCordon'
  const work = recordOf(node)?.work
  if (work !== undefined && work.plan !== keyOf(plan.metadata)) return 'otherPlan'
  if (isDisruptive(plan) && keptByFailure(node, plan, mirror, truth)) return 'otherPlan'
  if (drainImpossible(node, plan, mirror)) return 'drain'
  if (refusedPod(node, plan, mirror) !== undefined) return 'refused'
  return (
    versionExcuse(node, plan, mirror, truth) ??
    quorumExcuse(node, plan, mirror, truth) ??
    budgetExcuse(node, plan, mirror, truth)
  )
}

/**
 * Another Plan has failed on the node or could not drain it, keeps it cordoned, and cannot try it
 * again.
 */
function keptByFailure(node: SeenNode, plan: SeenPlan, mirror: Mirror, truth: Truth): boolean {
  const { cordon, past = {}, blocked = {} } = recordOf(node) ?? {}
  const key = cordon?.plan ?? ''
  const other = mirror.plans.get(key)
  const keeps = past[key]?.result === 'Failed' || blocked[key]?.how === 'Quarantine'
  if (other === undefined || key === keyOf(plan.metadata) || !keeps) return false
  const atWork = [...mirror.nodes.values()].filter(
    (one) => one !== node && recordOf(one)?.work?.plan === key,
  )
  if (atWork.length >= (other.spec.concurrency ?? 0)) return true
  const held =
    planExcuse(other, mirror, truth) ??
    ownExcuse(node, other, mirror, truth) ??
    policyNodeExcuse(node, other, mirror, truth)
  return held !== undefined
}

function versionExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  const target = readVersion(plan.status?.latestVersion ?? '')
  const from = readVersion(kubeletOf(node))
  if (target === undefined || from === undefined || !installsKubernetes(plan.spec.upgrade))
    return undefined
  if (mayGoBack(node, rollbackOf(plan), truth))
    return !isServer(node) && hasServerToRollBack(mirror) ? 'aboveServer' : undefined
  if (target.rank < from.rank) return 'downgrade'
  const servers = [...mirror.nodes.values()].filter(
    (other) => isServer(other) && !isOffForWeeks(mirror, other),
  )
  if (isServer(node)) {
    if (target.minor > from.minor + 1) return 'minorSkip'
    const to = plan.status?.latestVersion ?? ''
    if (
      !mayStep(node, to, plan, mirror) &&
      leftTooFarBehind(node, to, mirror).some((other) => !isOffForWeeks(mirror, other))
    )
      return 'skew'
    return !mayStep(node, to, plan, mirror) && etcdTooOld(node, to, mirror)
      ? 'etcdTooOld'
      : undefined
  }
  return servers.some(
    (server) => (readVersion(kubeletOf(server))?.rank ?? target.rank) < target.rank,
  )
    ? 'aboveServer'
    : undefined
}

/** Agents go back after the servers. */
const hasServerToRollBack = (mirror: Mirror): boolean =>
  [...mirror.plans.values()].some((plan) =>
    selectedBy(plan, mirror).some(
      (node) => isServer(node) && sameVersion(kubeletOf(node), rollbackOf(plan)?.from ?? ''),
    ),
  )

/**
 * The nodes whose skew the server's upgrade would make unsupported, or worse than it is. A
 * kubelet's skew is its distance from the newest API server.
 */
export function leftTooFarBehind(
  server: SeenNode,
  version: string,
  mirror: Mirror,
): readonly SeenNode[] {
  const [from, target] = [readVersion(kubeletOf(server)), readVersion(version)]
  if (from === undefined || target === undefined || target.minor <= from.minor) return []
  const others = [...mirror.nodes.values()].filter(
    (node) => node.metadata.uid !== server.metadata.uid,
  )
  const isNewest = others
    .filter(isServer)
    .every((node) => (readVersion(kubeletOf(node))?.minor ?? 0) < target.minor)
  return others.filter((node) => {
    const at = readVersion(kubeletOf(node))
    return (
      at !== undefined && (isNewest || isServer(node)) && isTooOldFor(target, at, isServer(node))
    )
  })
}

/** The policy that is in force now allows exactly this step. */
function mayStep(node: SeenNode, to: string, plan: SeenPlan, mirror: Mirror): boolean {
  const rule = ruleFor(plan, mirror.policies.now.values())
  const steps = rule.kind === 'policy' ? (rule.policy.spec?.versionPath?.allow ?? []) : []
  return steps.some(
    (step) => step.replaceAll('+', '-') === `${kubeletOf(node)}>${to}`.replaceAll('+', '-'),
  )
}

/**
 * RKE2 and K3s bring etcd 3.6 from v1.33.11 on. It requires that each of several members has run
 * etcd 3.5.26 before: v1.32.11 or v1.33.7, each in its third release. Only members that the
 * controller knows count.
 */
export function etcdTooOld(
  server: SeenNode,
  target: string,
  mirror: Mirror,
  isKnown: (member: SeenNode) => boolean = () => true,
): boolean {
  if (!isEtcd(server)) return false
  const rank = (text: string): number => readVersion(text)?.rank ?? 0
  if (rank(target) < rank('v1.33.11+rke2r1')) return false
  const members = [...mirror.nodes.values()].filter(isEtcd)
  if (members.length === 1) return false
  return members.some((member) => {
    const at = rank(kubeletOf(member))
    const ready =
      at >= rank('v1.33.7+rke2r3') || (at >= rank('v1.32.11+rke2r3') && at < rank('v1.33.0+rke2r1'))
    return at > 0 && !ready && isKnown(member)
  })
}

/**
 * The node has DaemonSet pods, and the Plan's drain may neither evict nor ignore them: an operator
 * has to decide.
 */
export function drainImpossible(node: SeenNode, plan: SeenPlan, mirror: Mirror): boolean {
  if (plan.spec.drain?.ignoreDaemonSets !== false) return false
  return [...mirror.pods.values()].some(
    (pod) =>
      pod.spec?.nodeName === node.metadata.name &&
      pod.metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet') === true,
  )
}

/**
 * All slots are taken by nodes that are held themselves, or a server is held that way and blocks
 * the other servers.
 */
function slotsExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  const stuck = (other: SeenPlan, hostname: string, alone = false): SeenNode | undefined => {
    const holder = mirror.nodeByHostname(hostname)
    if (holder === undefined || holder === node || isDone(holder, other)) return undefined
    const { past, work } = recordOf(holder) ?? {}
    const key = keyOf(other.metadata)
    const why =
      planExcuse(other, mirror, truth) ??
      ownExcuse(holder, other, mirror, truth) ??
      policyNodeExcuse(holder, other, mirror, truth) ??
      (!alone && isDisruptive(other) && isServer(holder) && waitsForServer(holder)
        ? 'slots'
        : undefined)
    const stands =
      past?.[key]?.result === 'Failed' ||
      drainImpossible(holder, other, mirror) ||
      refusedPod(holder, other, mirror) !== undefined ||
      (work?.plan === key && isKeptForHooks(holder, mirror))
    return stands && why !== undefined ? holder : undefined
  }
  /**
   * Servers go one at a time, and another one is at work for good, or fails again whenever its Plan
   * tries to drain it.
   */
  const waitsForServer = (server: SeenNode): boolean =>
    plansOf(mirror, truth).some((other) =>
      slotsOf(other).some((hostname) => {
        const holder = stuck(other, hostname, true)
        if (holder === undefined || holder === server || !isServer(holder)) return false
        return (
          recordOf(holder)?.work?.plan === keyOf(other.metadata) ||
          ownExcuse(holder, other, mirror, truth) === 'refused'
        )
      }),
    )
  const applying = slotsOf(plan)
  const isFull = applying.length >= (plan.spec.concurrency ?? 0)
  const waits = applying.some((hostname) => {
    const holder = stuck(plan, hostname)
    return holder !== undefined && (isFull || shareJobs(holder, node))
  })
  if (waits) return 'slots'
  if (!isServer(node)) return undefined
  const blocked = plansOf(mirror, truth).some((other) =>
    slotsOf(other).some((hostname) => {
      const holder = stuck(other, hostname)
      return holder !== undefined && isServer(holder)
    }),
  )
  return blocked ? 'slots' : undefined
}

/** The names of their Jobs are the same, because they have only what comes before the first dot. */
const shareJobs = (...nodes: readonly SeenNode[]): boolean =>
  new Set(nodes.map(({ metadata }) => metadata.name.split('.')[0])).size === 1

/**
 * So many other nodes are permanently unavailable that the cluster's budget allows no further one.
 */
function budgetExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  const budget = budgetOf(truth, mirror.nodes.size)
  if (budget === undefined || !isDisruptive(plan)) return undefined
  const down = [...mirror.nodes.values()].filter(
    (other) =>
      other !== node &&
      (isCordoned(other) ||
        !isReady(other) ||
        !truth.well(other.metadata.name) ||
        staysInFlight(other, mirror)),
  )
  return down.length >= budget ? 'budget' : undefined
}

function quorumExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  if (!isEtcd(node) || !isDisruptive(plan)) return undefined
  const others = [...mirror.nodes.values()].filter((other) => isEtcd(other) && other !== node)
  const well = others.filter((other) => isReady(other) && truth.well(other.metadata.name)).length
  const total = others.length + 1
  return well < (total >= 3 ? Math.floor(total / 2) + 1 : total - 1) ? 'quorum' : undefined
}
