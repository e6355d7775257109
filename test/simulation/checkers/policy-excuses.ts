import { installsKubernetes } from './classify.ts'
import type { Mirror } from './mirror.ts'
import { refusedPod } from './never-evicted.ts'
import {
  type Excuse,
  isDisruptive,
  isDone,
  staysInFlight,
  type Truth,
  untolerated,
} from './plans.ts'
import type { PolicyRule } from './admission.ts'
import { waitsFor } from './policy-after.ts'
import { domainOf, isOffline, membersOf, nodesUnder } from './policy-budget.ts'
import { failedNodes } from './policy-failures.ts'
import { ruleFor, shareOf } from './policy-seen.ts'
import { comesLater, leadsAgents, wavesOf } from './policy-waves.ts'
import { isStepping, stopsOnDamage, versionOf } from './release-seen.ts'
import {
  isCordoned,
  isHeld,
  isReady,
  isServer,
  keyOf,
  kubeletOf,
  recordOf,
  type SeenNode,
  type SeenPlan,
} from './seen.ts'
import { lasts, nodeOf } from './trouble-past.ts'
import { sameVersion } from './versions.ts'

/** A chart holds agents and the next minor version, but never the servers that it may wait for. */
function isHeldByTrouble(plan: SeenPlan, rule: PolicyRule, mirror: Mirror): boolean {
  const isServerNext = membersOf(plan, mirror).some(
    (node) => isServer(node) && isReady(node) && !sameVersion(kubeletOf(node), versionOf(plan)),
  )
  return mirror.troubles.filter(lasts).some((trouble) => {
    if (trouble.kind === 'lateChart') return isStepping(rule)
    if (!stopsOnDamage(rule) || trouble.kind === 'gate') return false
    if (trouble.kind === 'chart') return !isServerNext
    const node = mirror.nodes.get(nodeOf(trouble) ?? '')
    const labels = Object.keys(node?.metadata.labels ?? {})
    return node === undefined || labels.some((key) => key.startsWith('plan.upgrade.cattle.io/'))
  })
}

/**
 * Why a policy may hold a whole Plan at the end. Windows are no reason, since they open again;
 * missing or invalid policies have been repaired by then.
 */
export function policyExcuse(plan: SeenPlan, mirror: Mirror): Excuse | undefined {
  const rule = ruleFor(plan, mirror.policies.now.values())
  if (rule.kind === 'none') return undefined
  if (rule.kind !== 'policy' || rule.policy.spec?.paused === true) return 'policy'
  if (installsKubernetes(plan.spec.upgrade) && isHeldByTrouble(plan, rule, mirror))
    return 'degraded'
  const others = (rule.policy.spec?.after ?? []).filter((name) => name !== plan.metadata.name)
  const waits = others.some((name) =>
    waitsFor(plan, mirror.plans.get(`${plan.metadata.namespace}/${name}`), mirror),
  )
  return waits ? 'dependency' : undefined
}

/**
 * Why a policy may hold one node because of other nodes. Those nodes need to be done or have
 * reasons of their own.
 */
export function policyNodeExcuse(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
): Excuse | undefined {
  const rule = ruleFor(plan, mirror.policies.now.values())
  if (rule.kind === 'none')
    return areTooManyBlocked(node, plan, mirror, truth) ? 'blockedNodes' : undefined
  if (rule.kind !== 'policy') return undefined
  return (
    othersFirst(node, plan, mirror, truth, rule) ??
    (isOverBudget(node, plan, mirror, truth) ? 'policyBudget' : undefined)
  )
}

/** The Plan's policy allows no further node to be unavailable. */
function isOverBudget(node: SeenNode, plan: SeenPlan, mirror: Mirror, truth: Truth): boolean {
  const rule = ruleFor(plan, mirror.policies.now.values())
  return rule.kind === 'policy' && isDisruptive(plan) && isFull(node, plan, mirror, truth, rule)
}

/** Nodes that have failed go before all others. */
function othersFirst(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
  rule: PolicyRule,
): Excuse | undefined {
  const { waves = [], failure } = rule.policy.spec ?? {}
  const failed = failedNodes(plan, plan.status?.latestHash, mirror)
  if (failed.includes(node)) return undefined
  const members = membersOf(plan, mirror)
  if (failed.length >= Math.max(1, shareOf(failure?.maxFailures ?? 1, members.length)))
    return 'maxFailures'
  if (areTooManyBlocked(node, plan, mirror, truth, rule)) return 'blockedNodes'
  const open = members.some(
    (member) =>
      comesLater(plan, node, member) &&
      !isDone(member, plan) &&
      !isOffline(mirror, plan, member) &&
      (isServer(member) || !leadsAgents(node, plan)),
  )
  return waves.length > 0 && open ? 'wave' : undefined
}

/**
 * More nodes than `drain.maxBlockedNodes` could not be drained and stay so for good, and the Plan
 * takes no others. Without a policy, or without that field, one is allowed.
 */
function areTooManyBlocked(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
  rule?: PolicyRule,
): boolean {
  const key = keyOf(plan.metadata)
  const members = membersOf(plan, mirror)
  const comesFirst = (member: SeenNode) => rule === undefined || !comesLater(plan, member, node)
  const blocked = members.filter((member) => {
    const entry = recordOf(member)?.blocked?.[key]
    return (
      entry?.hash === plan.status?.latestHash && (entry?.how === 'Quarantine' || comesFirst(member))
    )
  })
  if (blocked.includes(node) || failedNodes(plan, plan.status?.latestHash, mirror).includes(node))
    return false
  const isCordonedByOthers = (member: SeenNode) =>
    isCordoned(member) && mirror.node(member.metadata.uid).cordon?.by !== 'drover'
  const isKeptByOther = (member: SeenNode) => {
    const { work, cordon } = recordOf(member) ?? {}
    const other = work?.plan ?? (isCordoned(member) ? cordon?.plan : undefined)
    return other !== undefined && other !== key
  }
  const isHeldByOthers = (member: SeenNode) =>
    isCordonedByOthers(member) ||
    isKeptByOther(member) ||
    isHeld(member) ||
    untolerated(member, plan)
  // If the policy does not say when a drain ends, the node is being drained for ever, and does not
  // count.
  const isRefused = (member: SeenNode) =>
    rule?.policy.spec?.drain !== undefined && refusedPod(member, plan, mirror) !== undefined
  const isHeldByPolicy = (member: SeenNode) =>
    isRefused(member) || (rule !== undefined && isFull(member, plan, mirror, truth, rule))
  const forGood = blocked.filter(
    (member) =>
      isHeldByOthers(member) ||
      isHeldByPolicy(member) ||
      (isDisruptive(plan) && waitsForServer(member, mirror)),
  )
  return forGood.length > shareOf(rule?.policy.spec?.drain?.maxBlockedNodes ?? 1, members.length)
}

/**
 * Servers go one at a time, and another one stays in flight, or is being drained that never can be.
 */
const waitsForServer = (server: SeenNode, mirror: Mirror): boolean =>
  isServer(server) &&
  [...mirror.nodes.values()].some(
    (other) =>
      other !== server &&
      isServer(other) &&
      (isDrainedInVain(other, mirror) || staysInFlight(other, mirror)),
  )

/** A Plan has taken the node and cannot drain it. */
function isDrainedInVain(node: SeenNode, mirror: Mirror): boolean {
  const work = recordOf(node)?.work
  const plan = mirror.plans.get(work?.plan ?? '')
  return (
    plan !== undefined &&
    work?.startedAt === undefined &&
    isDisruptive(plan) &&
    refusedPod(node, plan, mirror) !== undefined
  )
}

/** Without the node, a budget of the policy is used up. */
function isFull(
  node: SeenNode,
  plan: SeenPlan,
  mirror: Mirror,
  truth: Truth,
  rule: PolicyRule,
): boolean {
  const { budget, waves = [] } = rule.policy.spec ?? {}
  const failed = failedNodes(plan, plan.status?.latestHash, mirror)
  /** Both have failed and would wait for each other, so one has to be tried again first. */
  const isNoReason = (other: SeenNode) =>
    failed.includes(node) &&
    failed.includes(other) &&
    recordOf(other)?.work === undefined &&
    !untolerated(other, plan) &&
    refusedPod(other, plan, mirror) === undefined
  const isTaken = (other: SeenNode) => staysInFlight(other, mirror)
  const isDown = (other: SeenNode) =>
    isCordoned(other) ||
    !isReady(other) ||
    !truth.well(other.metadata.name) ||
    (isTaken(other) && !isNoReason(other))
  const exceeds = (nodes: readonly SeenNode[], limit: number | string | undefined) => {
    const counted = nodes.filter((other) => !isOffline(mirror, plan, other))
    return (
      limit !== undefined &&
      counted.filter((other) => other !== node && isDown(other)).length >=
        shareOf(limit, counted.length)
    )
  }
  const union = nodesUnder(rule, mirror, truth)
  if (exceeds(union, budget?.maxUnavailable)) return true
  const wave = wavesOf(plan)?.of.find(({ members }) => members.includes(node.metadata.name))
  const ofWave = membersOf(plan, mirror).filter(({ metadata }) =>
    wave?.members.includes(metadata.name),
  )
  if (exceeds(ofWave, waves.find(({ name }) => name === wave?.name)?.maxUnavailable)) return true
  /** It is taken whenever the policy allows it, and cannot be drained. */
  const isStuck = (other: SeenNode) =>
    isDrainedInVain(other, mirror) ||
    (!isDone(other, plan) && refusedPod(other, plan, mirror) !== undefined)
  return (budget?.spread ?? []).some(({ topologyKey, maxUnavailable, domains }) => {
    const same = union.filter(
      (other) => domainOf(other, topologyKey) === domainOf(node, topologyKey),
    )
    const elsewhere = union.filter((other) => !same.includes(other))
    return (
      exceeds(same, maxUnavailable) ||
      (domains === 'Sequential' && elsewhere.some((other) => isTaken(other) || isStuck(other)))
    )
  })
}
