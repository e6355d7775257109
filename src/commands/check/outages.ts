/** Reports what pods that cannot move mean: a workload that is down, or a drain that cannot end. */
import { getOrSet, groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { NodeTerms, Resources } from '../../kube/objects/placement.ts'
import type { PersistentVolume, PodDisruptionBudget } from '../../kube/objects/types.ts'
import { isCordonedByOthers } from '../../rollout/public/decisions.ts'
import { budgetName } from '../../rollout/public/drains.ts'
import { isLongOffline, type NodeView } from '../../rollout/public/state.ts'
import { attempt, type Read, valuesOf } from '../../inspect/cluster/attempt.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import { worstDrainSeverity } from './budgets.ts'
import type { PodCensus } from './pod-census.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { type StrandedPod, strandedPodsIn } from './stranded-pods.ts'

interface Outages extends CheckOutcome {
  /** The workloads with a pod that fits on no other node. */
  readonly stranded: ReadonlySet<string>
}

export async function checkOutages(
  client: Client,
  upgrade: CheckedUpgrade,
  census: PodCensus,
  allocatable: ReadonlyMap<string, Resources>,
): Promise<Outages> {
  const { nodes, reconcile, pending } = upgrade
  const hasClaims = [...census.moving.values()].some((pods) =>
    pods.some(({ claims }) => claims.length > 0),
  )
  const volumes = hasClaims ? await listBoundVolumes(client) : undefined
  const strandedOn = strandedPodsIn({
    census,
    nodes: new Map(nodes.map((node) => [node.name, node])),
    destinations: nodes.filter(
      (node) => !isCordonedByOthers(node) && !isLongOffline(node, reconcile),
    ),
    allocatable,
    volumes: new Map(volumes && valuesOf(volumes)),
  })
  const drains = [...pending].map((node) => ({ node, stranded: strandedOn(node) }))
  return {
    stranded: new Set(
      drains.flatMap(({ stranded }) => stranded.map(({ pod }) => pod.workload.ref)),
    ),
    problems: [
      ...drains.flatMap((drain) => [...blockedBudgets(drain, upgrade), ...downWorkloads(drain)]),
      ...deadlocks(drains, upgrade),
    ],
    notChecked: volumes?.is === 'Failed' && volumes.cause !== 'Absent' ? volumes.why : undefined,
  }
}

/** The volumes that only some nodes can reach, by their claim. */
const listBoundVolumes = (client: Client): Promise<Read<(readonly [string, NodeTerms])[]>> =>
  attempt(
    'PersistentVolumes',
    listReduced(client, '/api/v1/persistentvolumes', ({ spec }: PersistentVolume) => {
      const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms
      return terms && ([`${spec.claimRef?.namespace}/${spec.claimRef?.name}`, terms] as const)
    }),
  )

interface Drain {
  readonly node: NodeView
  readonly stranded: readonly StrandedPod[]
}

/** The budgets that count an evicted pod as missing until the node is back. */
function budgetsOf({ stranded }: Drain): Map<PodDisruptionBudget, StrandedPod[]> {
  const groups = new Map<PodDisruptionBudget, StrandedPod[]>()
  for (const entry of stranded)
    if (entry.pod.isReady && entry.pod.budget !== undefined)
      getOrSet(groups, entry.pod.budget, () => []).push(entry)
  return groups
}

/** With all pods healthy. */
const allowanceOf = ({ status }: PodDisruptionBudget): number =>
  (status?.expectedPods ?? 0) - (status?.desiredHealthy ?? 0)

function blockedBudgets(drain: Drain, upgrade: CheckedUpgrade): CheckProblem[] {
  const { node } = drain
  return [...budgetsOf(drain)].flatMap(([budget, pods]): CheckProblem[] => {
    const allowance = allowanceOf(budget)
    // A budget that allows nothing has its own finding.
    if (allowance <= 0 || pods.length <= allowance) return []
    const isCertain = pods.filter(({ isPinned }) => isPinned).length > allowance
    return [
      {
        code: 'BudgetCannotRecover',
        severity: isCertain ? worstDrainSeverity(upgrade.rolloutOf(node), upgrade) : 'warning',
        object: `PodDisruptionBudget/${budgetName(budget)}`,
        message:
          `the drain of ${node.name} cannot end: PodDisruptionBudget ${budgetName(budget)} lets ` +
          `${plural(allowance, 'pod')} go, but ${pods.length} there cannot move (${pods[0]?.why})`,
        fix: 'Make room for the pods on other nodes, relax the budget, or exclude the pods with a drain rule.',
      },
    ]
  })
}

function downWorkloads({ node, stranded }: Drain): CheckProblem[] {
  const ready = stranded.filter(({ pod }) => pod.isReady)
  return [...groupedBy(ready, ({ pod }) => pod.workload.ref)].flatMap(
    ([ref, pods]): CheckProblem[] => {
      // Such a workload serves only its own node, as Rook's crash collectors do.
      if (ref.endsWith(`-${node.name}`)) return []
      const total = pods[0]?.pod.workload.readyOn.length ?? 0
      const isDown = pods.length >= total
      const effect = isDown ? 'is down' : `lacks ${pods.length} of its ${total} pods`
      return [
        {
          code: 'WorkloadCannotMove',
          severity: isDown ? 'warning' : 'info',
          object: ref,
          message: `${ref.replace('/', ' ')} ${effect} while ${node.name} is drained, because ${pods[0]?.why}`,
          fix: isDown
            ? 'Plan for the outage, or leave the pods running with a drain rule or, for a patch, with upgrade --in-place.'
            : 'None needed if the other pods can carry the load.',
        },
      ]
    },
  )
}

/** Comparing more would take too long, and one pair is enough to warn. */
const MAX_BUDGETS_PER_NODE = 20

/** Two drains can each take the allowance of a budget that the other one still needs. */
function deadlocks(drains: readonly Drain[], { intentOf }: CheckedUpgrade): CheckProblem[] {
  const firstWith = new Map<string, NodeView>()
  for (const drain of drains) {
    const { metadata, spec } = intentOf(drain.node).plan
    const concurrency = spec.concurrency ?? 1
    if (concurrency <= 1) continue
    const tight = [...budgetsOf(drain)]
      .filter(([budget, pods]) => allowanceOf(budget) > 0 && allowanceOf(budget) < 2 * pods.length)
      .map(([budget]) => budgetName(budget))
      .toSorted()
      .slice(0, MAX_BUDGETS_PER_NODE)
    const pairs = tight.flatMap((a, index) => tight.slice(index + 1).map((b) => `${a} and ${b}`))
    for (const pair of pairs) {
      const other = getOrSet(firstWith, `${metadata.name} ${pair}`, () => drain.node)
      if (other === drain.node) continue
      return [
        {
          code: 'BudgetCannotRecover',
          severity: 'warning',
          object: `Plan/${metadata.namespace}/${metadata.name}`,
          message: `the drains of ${other.name} and ${drain.node.name} can block each other: both have pods of PodDisruptionBudgets ${pair} that cannot move`,
          fix: 'Set the concurrency of the Plan to 1, or set drain.onTimeout: Release in your RolloutPolicy.',
        },
      ]
    }
  }
  return []
}
