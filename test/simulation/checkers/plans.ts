/** Plans and their nodes as the judge sees them. */
import { installsKubernetes, rebootsFromUpgradeImage } from './classify.ts'
import type { HistoryWrite } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { ruleFor } from './policy-seen.ts'
import { isServed, rollbackOf } from './rollback-seen.ts'
import {
  hostnameOf,
  isCordoned,
  isServer,
  keyOf,
  kubeletOf,
  recordOf,
  type SeenNode,
  type SeenPlan,
  selects,
  slotsOf,
} from './seen.ts'
import { sameVersion } from './versions.ts'

/**
 * What the judge knows in addition to the history: the simulated hosts and the controllers'
 * settings.
 */
export interface Truth {
  /** The namespace of the Plans that the controllers act on. */
  readonly namespace: string
  /** Returns true when the host is on, its service runs and it has no fault. */
  well(node: string): boolean
  /** Returns true for a server whose etcd or API server has not come back since its upgrade. */
  stillAway?(node: string): boolean
  /** The static pods that the machine has not replaced since its upgrade, or that crash-loop. */
  unfinishedPods?(node: string): readonly string[]
  /** Returns true when the namespace carries the hold annotation, which stops all Plans. */
  namespaceHeld(): boolean
  /** Wall-clock time of the user's process at `mono`. */
  wall?(user: string, mono: number): number
  /** The largest difference between the wall clocks of two controllers, in milliseconds. */
  readonly clocksApartMs?: number
  /** When a controller was last killed. */
  lastKill?(): number
  /** Several controllers lead at once, for some seconds in each minute. */
  readonly severalLead?: boolean
  /** The controllers run the payload in place of the stock scripts. */
  readonly isSupervised?: boolean
  /** DROVER_CLUSTER_MAX_UNAVAILABLE, if it is set. */
  readonly maxUnavailable?: string
}

/**
 * How many of so many nodes may be unavailable at once: a number, or a percentage that is rounded
 * down to at least 1. Undefined when there is no limit.
 */
export function budgetOf(truth: Truth, nodes: number): number | undefined {
  const text = truth.maxUnavailable
  if (text === undefined) return undefined
  if (!text.endsWith('%')) return Number(text)
  return Math.max(1, Math.floor((nodes * Number(text.slice(0, -1))) / 100))
}

export type Excuse =
  | 'paused'
  | 'aborted'
  | 'namespaceHold'
  | 'nodeHold'
  | 'disabled'
  | 'noConcurrency'
  | 'unresolvable'
  | 'invalid'
  | 'hostname'
  | 'notReady'
  | 'foreignCordon'
  | 'downgrade'
  | 'minorSkip'
  | 'skew'
  | 'etcdTooOld'
  | 'aboveServer'
  | 'imageMismatch'
  | 'taint'
  | 'dependency'
  | 'quorum'
  | 'otherPlan'
  | 'drain'
  | 'refused'
  | 'blockedNodes'
  | 'slots'
  | 'budget'
  | 'policy'
  | 'policyBudget'
  | 'wave'
  | 'maxFailures'
  | 'policyRetry'
  | 'withdrawn'
  | 'blockedRelease'
  | 'degraded'

/** Plans in the controller's namespace that are not being deleted. */
export function plansOf(mirror: Mirror, truth: Truth): readonly SeenPlan[] {
  return [...mirror.plans.values()].filter(
    (plan) =>
      plan.metadata.namespace === truth.namespace && plan.metadata.deletionTimestamp === undefined,
  )
}

export function selectedBy(plan: SeenPlan, mirror: Mirror): readonly SeenNode[] {
  return [...mirror.nodes.values()].filter((node) =>
    selects(plan.spec.nodeSelector, node.metadata.labels ?? {}),
  )
}

export function isDone(node: SeenNode, plan: SeenPlan): boolean {
  const hash = plan.status?.latestHash
  // After a failed upgrade, the label is that of the version before. A request counts only once, so
  // it does not cover a node that another Plan upgrades later.
  if (sameVersion(kubeletOf(node), rollbackOf(plan)?.from ?? '') && !isServed(plan)) return false
  if (mayHaveOtherBinary(node, plan)) return false
  return (
    hash !== undefined &&
    hash !== '' &&
    node.metadata.labels?.[`plan.upgrade.cattle.io/${plan.metadata.name}`] === hash
  )
}

/** A failed upgrade may have left a release on the machine that the Plan no longer asks for. */
export function mayHaveOtherBinary(node: SeenNode, { metadata, status }: SeenPlan): boolean {
  const left = recordOf(node)?.past?.[keyOf(metadata)]?.releasesLeft ?? []
  return left.some((release) => !sameVersion(release, status?.latestVersion ?? ''))
}

export function isDisruptive(plan: SeenPlan): boolean {
  return (
    plan.spec.cordon === true ||
    plan.spec.drain !== undefined ||
    installsKubernetes(plan.spec.upgrade) ||
    rebootsFromUpgradeImage(plan.spec.upgrade)
  )
}

/**
 * Each version of the Plan that a controller may take for the present one: edits since `known` may
 * be news to it. A deleted Plan counts as it was last.
 */
export function knownVersions(mirror: Mirror, key: string, known: number): readonly SeenPlan[] {
  const { earlier } = mirror.plan(key)
  const last = mirror.plans.get(key) ?? earlier.at(-1)?.plan
  const possible = earlier.filter(({ until }) => until >= known).map(({ plan }) => plan)
  return last === undefined ? possible : [...possible, last]
}

/** Returns true when the Plan disrupts its nodes in each of its `knownVersions`. */
export const disrupts = (mirror: Mirror, key: string, known: number): boolean =>
  knownVersions(mirror, key, known).every(isDisruptive)

/**
 * Returns true for a node that is in flight for good: it has failed, or is kept for those who
 * answer hooks. It counts as unavailable.
 */
export function staysInFlight(node: SeenNode, mirror: Mirror): boolean {
  if (isKeptForHooks(node, mirror)) return true
  const failed = Object.entries(recordOf(node)?.past ?? {}).filter(
    ([, outcome]) => outcome.result === 'Failed',
  )
  return failed.some(([key]) =>
    slotsOf(mirror.plans.get(key)).some((hostname) => mirror.nodeByHostname(hostname) === node),
  )
}

/**
 * `known`: changes by others count only if they happened by this time. `ownSince`: our own cordons
 * count only if they are older than this time, which leaves out the cordon of the write being
 * judged.
 */
export function isDown(
  mirror: Mirror,
  node: SeenNode,
  known: number,
  ownSince = Number.POSITIVE_INFINITY,
): boolean {
  const { cordon, notReadySince } = mirror.node(node.metadata.uid)
  if (notReadySince !== undefined && notReadySince <= known) return true
  return (
    cordon !== undefined && (cordon.by === 'drover' ? cordon.mono < ownSince : cordon.mono <= known)
  )
}

/**
 * Several controllers lead, and another one has just taken the other node. New nodes are claimed in
 * the Plan's status, where two controllers meet. A failed node has its slot already, so nobody
 * hears that it is tried again before its record says so.
 */
export function isTakenUnheard(
  mirror: Mirror,
  truth: Truth,
  other: SeenNode,
  { user, mono }: HistoryWrite,
): boolean {
  const { taken } = mirror.node(other.metadata.uid)
  if (truth.severalLead !== true || taken === undefined || recordOf(other)?.work === undefined)
    return false
  return taken.user !== user && taken.mono >= mirror.policies.known(mono)
}

/**
 * Another controller that leads, too, has just made the Job. Nothing but the watch of Jobs tells.
 */
export function isJobUnheard(
  mirror: Mirror,
  truth: Truth | undefined,
  jobUID: string | undefined,
  { user, mono }: HistoryWrite,
): boolean {
  const made = mirror.jobsMade.get(jobUID ?? '')
  return (
    truth?.severalLead === true &&
    made !== undefined &&
    made.user !== user &&
    made.mono >= mirror.policies.known(mono)
  )
}

/**
 * Without a slot or a Job, the record of an agent counts for nothing, because its kubelet could
 * have written it. The slot was withdrawn by another controller that leads too, and has deleted the
 * Job, or it went with a Plan that was deleted and created again.
 */
export function isWithdrawn(node: SeenNode, mirror: Mirror, truth: Truth): boolean {
  const work = recordOf(node)?.work
  if (
    work === undefined ||
    isServer(node) ||
    mirror.plan(work.plan).claims.has(hostnameOf(node) ?? '')
  )
    return false
  if (truth.severalLead !== true && mirror.plans.get(work.plan)?.metadata.uid === work.planUID)
    return false
  return ![...mirror.jobs.values()].some(({ metadata }) => metadata.uid === work.jobUID)
}

/**
 * Several controllers lead, and one has withdrawn the slot of a node for which another has yet to
 * write the record. Then both take a node, and have not met in a Plan's status. The one that judges
 * `node` hears of the other node only if that was taken before the claim, after which it reads all
 * nodes in flight.
 */
export function isTakenAside(
  mirror: Mirror,
  truth: Truth,
  node: SeenNode,
  other: SeenNode,
  write: HistoryWrite,
): boolean {
  if (!isTakenUnheard(mirror, truth, other, write)) return false
  const claimOf = (one: SeenNode) => {
    const { plan = '', planUID } = recordOf(one)?.work ?? {}
    const { claims, lastClaim } = mirror.plan(plan)
    return {
      stands: claims.has(hostnameOf(one) ?? ''),
      mono: lastClaim.get(`${planUID}|${hostnameOf(one)}`)?.mono,
    }
  }
  const own = claimOf(node)
  if (own.mono === undefined || (own.stands && claimOf(other).stands)) return false
  return (mirror.node(other.metadata.uid).taken?.mono ?? 0) >= own.mono
}

/**
 * Who answers hooks may have cordoned or tainted the node, and would do so again. So it is not
 * given back, however long that stays.
 */
export function isKeptForHooks(node: SeenNode, mirror: Mirror): boolean {
  const plan = mirror.plans.get(recordOf(node)?.work?.plan ?? '')
  const rule = plan === undefined ? undefined : ruleFor(plan, mirror.policies.now.values())
  const asks = rule?.kind === 'policy' && (rule.policy.spec?.hooks?.before ?? []).length > 0
  return plan !== undefined && asks && (isCordoned(node) || untolerated(node, plan))
}

export function untolerated(node: SeenNode, plan: SeenPlan): boolean {
  return (node.spec?.taints ?? []).some((taint) => {
    if (taint.effect === 'PreferNoSchedule' || taint.key === 'node.kubernetes.io/unschedulable')
      return false
    return !(plan.spec.tolerations ?? []).some((toleration) => {
      if (toleration.effect !== undefined && toleration.effect !== taint.effect) return false
      if (toleration.key === undefined) return toleration.operator === 'Exists'
      return (
        toleration.key === taint.key &&
        (toleration.operator === 'Exists' || (toleration.value ?? '') === (taint.value ?? ''))
      )
    })
  })
}
