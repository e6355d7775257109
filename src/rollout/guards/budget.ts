/**
 * Limits how many nodes may be unavailable at once, for any reason: in the cluster, under a policy,
 * in a wave, and in a topology domain.
 */
import { blocker, type Blocker } from '../../api/reasons/reasons.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { cachedByObject, getOrSet } from '../../base/cached.ts'
import { type IntOrPercent, limitOf, parseIntOrPercent } from '../../kube/objects/int-or-percent.ts'
import type { ClusterState, NodeView } from '../reconcile/cluster-state.ts'
import { isAvailable, isClaimed, recordOf } from '../reconcile/node.ts'
import { isOrphaned } from '../reconcile/orphan.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { goesBack, hasReadyNode, type Rollout } from '../reconcile/rollout.ts'
import type { NodeGuard } from './guard.ts'
import { overtakes } from './queue.ts'
import { waveOf } from './waves.ts'

const requireClusterBudget: NodeGuard = (rollout, node, reconcile) => {
  const limit = reconcile.cluster.settings.clusterMaxUnavailable
  if (limit === undefined) return undefined
  const parsed = parseIntOrPercent(limit)
  if (parsed.is === 'Failed')
    return blocker(
      'BudgetReached',
      `invalid DROVER_CLUSTER_MAX_UNAVAILABLE ${limit}: ${parsed.error}`,
    )
  return checkLimit(parsed.value, allNodes(reconcile), rollout, node, reconcile, 'the cluster')
}

const requirePolicyBudget: NodeGuard = (rollout, node, reconcile) => {
  const { maxUnavailable } = rollout.rules.budget
  if (maxUnavailable === undefined) return undefined
  return checkLimit(
    maxUnavailable,
    nodesUnder(rollout, reconcile),
    rollout,
    node,
    reconcile,
    `RolloutPolicy ${rollout.rules.policy?.name}`,
  )
}

const requireDomainBudget: NodeGuard = (rollout, node, reconcile) => {
  for (const { topologyKey, maxUnavailable, domains } of rollout.rules.budget.spread) {
    const domain = node.labels[topologyKey]
    const named =
      domain === undefined ? `nodes without label ${topologyKey}` : `${topologyKey}=${domain}`
    if (domains === 'Sequential') {
      const other = inFlightElsewhere(topologyKey, rollout, node, reconcile)
      if (other !== undefined)
        return blocker(
          'BudgetReached',
          `waiting for the upgrade of node ${other} in another topology domain; ` +
            `domains are upgraded one at a time, and the next node's domain is ${named}`,
          {
            blockedBy: `Node//${other}`,
          },
        )
    }
    if (maxUnavailable === undefined) continue
    const same = domainsUnder(rollout, topologyKey, reconcile).get(domain) ?? NO_NODES
    const found = checkLimit(
      maxUnavailable,
      same,
      rollout,
      node,
      reconcile,
      `${named} in RolloutPolicy ${rollout.rules.policy?.name}`,
    )
    if (found !== undefined) return found
  }
  return undefined
}

/** Checks only unavailable nodes: they are few, and include every node in progress. */
function inFlightElsewhere(
  topologyKey: string,
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): string | undefined {
  const all = nodesUnder(rollout, reconcile)
  for (const name of reconcile.unavailable()) {
    const candidate = all.get(name)
    if (
      candidate === undefined ||
      candidate.labels[topologyKey] === node.labels[topologyKey] ||
      !reconcile.disrupted(candidate)
    )
      continue
    if (!overtakes(rollout, node, candidate, reconcile)) return name
  }
  return undefined
}

const requireWaveBudget: NodeGuard = (rollout, node, reconcile) => {
  const wave = waveOf(rollout, node)
  if (wave?.spec.maxUnavailable === undefined) return undefined
  const { members } = wave
  const { name: waveName, maxUnavailable } = wave.spec
  const nodes = reconcile.once(
    `wave ${rollout.key} ${waveName}`,
    () => new Map([...rollout.selected].filter(([name]) => members.has(name))),
  )
  return checkLimit(maxUnavailable, nodes, rollout, node, reconcile, `wave "${waveName}"`)
}

/** Budgets do not apply to non-disruptive Plans, which make no node unavailable. */
export const BUDGET_GUARDS: readonly NodeGuard[] = [
  requireClusterBudget,
  requirePolicyBudget,
  requireWaveBudget,
  requireDomainBudget,
].map(
  (guard) => (rollout, node, reconcile) =>
    rollout.disruptive ? guard(rollout, node, reconcile) : undefined,
)

/**
 * Blocks the node when claiming it would exceed the limit. Percentages are rounded down, but to at
 * least one node; a limit of 0 blocks every available node. Nodes that have been offline since
 * before the rollout count neither as unavailable nor toward the total.
 *
 * @param scope what the limit applies to, for the message
 */
function checkLimit(
  limit: IntOrPercent,
  nodes: Nodes,
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  scope: string,
): Blocker | undefined {
  // Claiming a node that is already unavailable does not change the count.
  if (!isAvailable(node)) return undefined
  const unavailable = reconcile.unavailable()
  const offline = reconcile.once(
    `offline ${rollout.key}`,
    () => new Set([...stillOffline(rollout, reconcile), ...awaitingRepair(rollout, reconcile)]),
  )
  const ignored = countIn(nodes)(offline)
  const used = countIn(nodes)(unavailable) - ignored - (unavailable.has(node.name) ? 1 : 0)
  const allowed = limitOf(limit, nodes.size - ignored)
  return used < allowed || used - countOutranked(rollout, node, nodes, reconcile) < allowed
    ? undefined
    : blocker(
        'BudgetReached',
        `the limit of unavailable nodes for ${scope} has been reached: ` +
          `${used} unavailable or being upgraded, ${allowed} allowed`,
      )
}

/**
 * The nodes that are not Ready until the rollback reaches them. They may be waiting for the servers
 * or for an earlier wave, so they must not use up the budget of those.
 */
function awaitingRepair(rollout: Rollout, { cluster }: Reconcile): string[] {
  if (!rollout.operation.repairs) return []
  return cluster.nodes
    .filter((node) => node.ready === 'False' && goesBack(rollout, node))
    .filter((node) => !hasBegunRollback(rollout, node, cluster))
    .map(({ name }) => name)
}

function hasBegunRollback({ version }: Rollout, node: NodeView, cluster: ClusterState): boolean {
  const { work, past = {} } = recordOf(node)
  return (
    work !== undefined ||
    isClaimed(node, cluster) ||
    Object.values(past).some(({ target }) => target === version)
  )
}

/** Counts the claimed nodes that are still available and that this one overtakes. */
function countOutranked(
  rollout: Rollout,
  node: NodeView,
  nodes: Nodes,
  reconcile: Reconcile,
): number {
  const { work, past } = recordOf(node)
  // Fast path: thousands of unclaimed nodes may wait for the same budget.
  if (work === undefined && past === undefined) return 0
  return [...reconcile.unavailable()].filter((name) => {
    const candidate = nodes.get(name)
    return (
      candidate !== undefined &&
      candidate !== node &&
      isAvailable(candidate) &&
      overtakes(rollout, node, candidate, reconcile)
    )
  }).length
}

/**
 * How many of the names are among the nodes. Counted once, because thousands of nodes may wait for
 * the same budget.
 */
const countIn = cachedByObject((nodes: Nodes) =>
  cachedByObject(
    (names: ReadonlySet<string>) => [...names].filter((name) => nodes.has(name)).length,
  ),
)

/** An object's annotations share 256 KiB. Offline nodes beyond this number use up the budget. */
const MAX_OFFLINE = 1000

/**
 * A rollout counts as ended when it has had no node to claim for this long. It starts again when a
 * node returns or joins.
 */
const ENDED_AFTER_MS = 3_600_000

/** The new value of `offline` in the Plan's state; undefined when it does not change. */
export function offlineToStore(rollout: Rollout, reconcile: Reconcile): PlanState['offline'] {
  const { key, hash, state } = rollout
  if (hash === '' || !hasBudget(rollout, reconcile)) return undefined
  const begun = state.offline?.hash === hash
  const hasNext = hasReadyNode(rollout)
  if (begun) {
    if (
      !hasNext &&
      reconcile.timers.keepAndCheckElapsed('noNodeToTake', `${key} ${hash}`, ENDED_AFTER_MS)
    )
      return { hash: '', nodes: [] }
    const nodes = stillOffline(rollout, reconcile)
    return nodes.length === state.offline?.nodes.length ? undefined : { hash, nodes }
  }
  // The rollout begins when nothing blocks the Plan as a whole.
  if (!hasNext || reconcile.report(key).blockers.length > 0) return undefined
  const nodes = reconcile.cluster.nodes
    .filter((node) => node.ready !== 'True' && !isInFlight(node, reconcile))
    .map(({ name }) => name)
  return { hash, nodes: nodes.slice(0, MAX_OFFLINE) }
}

/**
 * Excludes a node whose Plan was deleted before its upgrade started: it is about to be released.
 */
function isInFlight(node: NodeView, reconcile: Reconcile): boolean {
  const { work } = recordOf(node)
  const isAbandoned = work !== undefined && work.jobUID === undefined && isOrphaned(work, reconcile)
  return reconcile.disrupted(node) && !isAbandoned
}

function stillOffline({ state, hash }: Rollout, reconcile: Reconcile): string[] {
  if (state.offline?.hash !== hash) return []
  return state.offline.nodes.filter(
    (name) => (reconcile.nodeNamed(name)?.ready ?? 'True') !== 'True',
  )
}

function hasBudget(
  { rules: { budget, waves }, disruptive }: Rollout,
  { cluster }: Reconcile,
): boolean {
  const limits = [
    cluster.settings.clusterMaxUnavailable,
    ...[budget, ...budget.spread, ...waves].map((limit) => limit.maxUnavailable),
  ]
  return disruptive && limits.some((limit) => limit !== undefined)
}

/** Nodes by name. */
type Nodes = ReadonlyMap<string, NodeView>

const NO_NODES: Nodes = new Map()

const allNodes = (reconcile: Reconcile): Nodes =>
  reconcile.once(
    'all nodes',
    () => new Map(reconcile.cluster.nodes.map((node) => [node.name, node])),
  )

/** The nodes of all Plans under the same policy. */
function nodesUnder({ rules }: Rollout, reconcile: Reconcile): Nodes {
  const uid = rules.policy?.uid ?? ''
  return reconcile.once(`policy ${uid}`, () => {
    const union = new Map<string, NodeView>()
    for (const other of reconcile.rollouts.values())
      if (other.rules.policy?.uid === uid)
        for (const node of other.selected.values()) union.set(node.name, node)
    return union
  })
}

/**
 * The nodes under the same policy, by the value of a label; the key is undefined for nodes without
 * the label.
 */
function domainsUnder(
  rollout: Rollout,
  topologyKey: string,
  reconcile: Reconcile,
): ReadonlyMap<string | undefined, Nodes> {
  return reconcile.once(`domains ${rollout.rules.policy?.uid ?? ''} ${topologyKey}`, () => {
    const domains = new Map<string | undefined, Map<string, NodeView>>()
    for (const node of nodesUnder(rollout, reconcile).values())
      getOrSet(domains, node.labels[topologyKey], () => new Map()).set(node.name, node)
    return domains
  })
}
