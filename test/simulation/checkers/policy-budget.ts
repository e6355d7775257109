import { type Admission, policyChecker, type PolicyRule } from './admission.ts'
import { type Checker, type Fact, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import {
  isDisruptive,
  isDown,
  isTakenAside,
  isTakenUnheard,
  isWithdrawn,
  plansOf,
  selectedBy,
  type Truth,
} from './plans.ts'
import { ruleFor, shareOf } from './policy-seen.ts'
import { isServer, recordOf, type SeenNode, type SeenPlan } from './seen.ts'

/**
 * Promise 1 under a policy, checked when a node is admitted.
 *
 * - With this node, the unavailable nodes of all Plans under the policy stay within its budget,
 *   whatever the cause, and so do those in the node's domain. A node that is already unavailable
 *   costs nothing. Nodes that have been offline since before the rollout do not count.
 * - With sequential domains, no node of another domain is being worked on.
 */
export function policyBudget(mirror: Mirror, truth: Truth): Checker {
  const admissions = policyChecker('1 policy budget', mirror, ({ budget }, admission, rule) => {
    const spread = budget?.spread ?? []
    if (
      (budget?.maxUnavailable === undefined && spread.length === 0) ||
      !isDisruptive(admission.plan)
    )
      return null
    if (isUnsettled(mirror, admission)) return null
    const { node } = admission
    const union = nodesUnder(rule, mirror, truth)
    const [all, ...domains] = [
      { name: rule.policy.metadata.name, nodes: union, limit: budget?.maxUnavailable },
      ...spread.map(({ topologyKey, maxUnavailable }) => ({
        name: `domain ${node.metadata.labels?.[topologyKey]}`,
        nodes: union.filter(
          (other) => domainOf(other, topologyKey) === domainOf(node, topologyKey),
        ),
        limit: maxUnavailable,
      })),
    ]
    for (const { name, nodes, limit } of [all, ...domains]) {
      const over =
        limit === undefined
          ? undefined
          : overLimit(mirror, truth, admission, nodes, (of) => shareOf(limit, of))
      if (over !== undefined) return `${name}: ${over}`
    }
    for (const { topologyKey } of spread.filter(({ domains }) => domains === 'Sequential')) {
      const elsewhere = union.filter(
        (one) => domainOf(one, topologyKey) !== domainOf(node, topologyKey),
      )
      const other = elsewhere.find(
        (one) => isDisrupted(mirror, truth, one) && !isUnheard(mirror, truth, admission, one),
      )
      if (other !== undefined)
        return `${other.metadata.name} of another ${topologyKey} is being worked on`
    }
    return undefined
  })
  return { ...admissions, see: (fact) => [...admissions.see(fact), ...judgeOffline(fact, mirror)] }
}

interface Offline {
  readonly hash: string
  readonly nodes: readonly string[]
}

/** The nodes that the Plan's state leaves out of budgets. */
function offlineIn(plan: SeenPlan | undefined): Offline | undefined {
  try {
    return (
      JSON.parse(plan?.metadata.annotations?.['drover.io/rollout'] ?? '{}') as { offline?: Offline }
    ).offline
  } catch {
    return undefined
  }
}

/** Returns true for a node that the rollout leaves out of budgets, and that is still not Ready. */
export function isOffline(mirror: Mirror, plan: SeenPlan, { metadata }: SeenNode): boolean {
  return (
    mirror.node(metadata.uid).notReadySince !== undefined &&
    offlineIn(plan)?.nodes.includes(metadata.name) === true
  )
}

/**
 * Nodes are left out when a rollout begins, if they are not Ready then, and none is added later.
 */
function judgeOffline(fact: Fact, mirror: Mirror): readonly string[] {
  if (
    fact.kind !== 'write' ||
    fact.write.ref.resource !== 'plans' ||
    !took(fact.write) ||
    whoIs(fact.write.user) !== 'drover'
  )
    return []
  const [before, now] = [fact.write.before, fact.write.after].map((plan) =>
    offlineIn(plan as SeenPlan | undefined),
  )
  const added = (now?.nodes ?? []).filter(
    (name) => before?.hash !== now?.hash || !before?.nodes.includes(name),
  )
  if (added.length > 0 && before?.hash === now?.hash)
    return [`${added.join(', ')} went offline during the rollout, and is left out of budgets`]
  return added.flatMap((name) => {
    const node = mirror.nodes.get(name)
    const story = node === undefined ? undefined : mirror.node(node.metadata.uid)
    const ready =
      story !== undefined &&
      story.notReadySince === undefined &&
      story.readyChanged < mirror.policies.known(fact.write.mono)
    return ready ? [`${name} is Ready, and is left out of budgets`] : []
  })
}

/**
 * Returns true when a Plan changed after the claim, or when a Node registered, changed or went so
 * recently that the controller may not know.
 */
export function isUnsettled(mirror: Mirror, { claimed, write }: Admission): boolean {
  return (
    mirror.plansChanged() >= claimed || nodesChangedAfter(mirror, mirror.policies.known(write.mono))
  )
}

export function nodesChangedAfter(mirror: Mirror, since: number): boolean {
  return (
    mirror.nodeGone() >= since ||
    [...mirror.nodes.values()].some(({ metadata }) => mirror.node(metadata.uid).settled >= since)
  )
}

/**
 * Returns a message when the nodes that are known to be unavailable, those that we hold down, and
 * this one exceed the limit.
 */
export function overLimit(
  mirror: Mirror,
  truth: Truth,
  admission: Admission,
  nodes: readonly SeenNode[],
  limit: (nodes: number) => number,
): string | undefined {
  const { node, plan, write } = admission
  if (isDown(mirror, node, write.mono, write.mono)) return undefined
  const known = mirror.policies.known(write.mono)
  const down = nodes.filter((other) => {
    if (other.metadata.uid === node.metadata.uid) return false
    const unheard = isUnheard(mirror, truth, admission, other)
    const ownSince = unheard ? mirror.node(other.metadata.uid).taken?.mono : undefined
    return (
      (isDown(mirror, other, known, ownSince) && !isOffline(mirror, plan, other)) ||
      (!unheard && isDisrupted(mirror, truth, other))
    )
  })
  const allowed = limit(nodes.length)
  if (down.length + 1 <= allowed) return undefined
  return `${down.length + 1} nodes unavailable (${down.map(({ metadata }) => metadata.name).join(', ')} and this one), ${allowed} allowed`
}

/**
 * Another controller that leads, too, has just taken the other node. Either the two have not met in
 * the Plan's status, or both nodes have failed: then for each controller the other node has only
 * failed, and one has to be the first.
 */
function isUnheard(
  mirror: Mirror,
  truth: Truth,
  { node, write, again }: Admission,
  other: SeenNode,
): boolean {
  if (isTakenAside(mirror, truth, node, other, write)) return true
  return (
    again &&
    mirror.node(other.metadata.uid).taken?.again === true &&
    isTakenUnheard(mirror, truth, other, write)
  )
}

function isDisrupted(mirror: Mirror, truth: Truth, node: SeenNode): boolean {
  const record = recordOf(node)
  if (
    record?.work === undefined ||
    record.nodeUID !== node.metadata.uid ||
    isWithdrawn(node, mirror, truth)
  )
    return false
  const { plan: key, planUID, startedAt } = record.work
  const plan = mirror.plans.get(key)
  if (plan === undefined || !isDisruptive(plan)) return false
  // An agent that was taken for a deleted Plan of this name has no slot any more, and is about to
  // be given back.
  return planUID === plan.metadata.uid || startedAt !== undefined || isServer(node)
}

export function domainOf(node: SeenNode, topologyKey: string): string | undefined {
  return node.metadata.labels?.[topologyKey]
}

/** The nodes of all Plans under the policy, without duplicates. */
export function nodesUnder(
  { policy, among }: PolicyRule,
  mirror: Mirror,
  truth: Truth,
): readonly SeenNode[] {
  const union = new Set<SeenNode>()
  for (const plan of plansOf(mirror, truth)) {
    const rule = ruleFor(plan, among)
    if (rule.kind !== 'policy' || rule.policy.metadata.name !== policy.metadata.name) continue
    for (const node of membersOf(plan, mirror)) union.add(node)
  }
  return [...union]
}

/** The nodes that the Plan selects, without those labeled `disabled` for it. */
export function membersOf(plan: SeenPlan, mirror: Mirror): readonly SeenNode[] {
  return selectedBy(plan, mirror).filter(
    ({ metadata }) =>
      metadata.labels?.[`plan.upgrade.cattle.io/${plan.metadata.name}`] !== 'disabled',
  )
}
