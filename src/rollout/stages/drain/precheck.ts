/**
 * Checks before the cordon whether the node can be drained at all, and which pods could not be
 * evicted now (the policy's `drain.forecast`).
 */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { evictionGraceSeconds } from '../../../suc/drain.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { planWarning } from '../../reconcile/events.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { workloadOfPod } from '../../workloads/identity.ts'
import { obstacleToReplacing } from '../../workloads/replace-first.ts'
import { isAcceptedWorkload } from '../../workloads/stalls.ts'
import { tallyOf } from '../../workloads/tally.ts'
import { podName } from './filters.ts'
import { askForPods, listDrainPods, type PodListing } from './list-pods.ts'
import { endedBy, findEvictionObstacles, leavesWithOperator } from './obstacles.ts'
import { skipsDrain } from './skip.ts'

/** Maximum age of the pod list. */
const MAX_AGE_MS = 60_000

/** Maximum age while a pod blocks the node, which may last for hours. */
const BLOCKED_MAX_AGE_MS = 20_000

export type DrainPrecheck =
  /** `warning`: an eviction would be refused now, but the policy only warns about it. */
  | { readonly is: 'Possible'; readonly warning?: Blocker }
  /** `unknown`: the pods are being read, or a dry run of their evictions is in progress. */
  | { readonly is: 'Blocked' | 'Unknown'; readonly blocker: Blocker }

/**
 * For a node that was passed over, `slowdown` multiplies the time between two reads, and no new
 * evictions are tried.
 */
export function precheckDrain(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  slowdown?: number,
): DrainPrecheck {
  if (rollout.plan.spec.drain === undefined || skipsDrain(rollout, node, reconcile))
    return { is: 'Possible' }
  const listing = listDrainPods(rollout, node, undefined, reconcile)
  if (listing.is === 'Failed') return { is: 'Unknown', blocker: listing.blocker }
  const precheck = evaluatePods(rollout, node, listing, slowdown, reconcile)
  askForPods(
    node,
    (slowdown ?? 1) * (precheck.is === 'Blocked' ? BLOCKED_MAX_AGE_MS : MAX_AGE_MS),
    reconcile,
  )
  return precheck
}

function evaluatePods(
  rollout: Rollout,
  node: NodeView,
  listing: PodListing & { is: 'Ok' },
  slowdown: number | undefined,
  reconcile: Reconcile,
): DrainPrecheck {
  if (listing.refused.length > 0)
    return { is: 'Blocked', blocker: blocker('DrainImpossible', listing.refused.join('; ')) }
  const mode = rollout.rules.drain.forecast
  // Deletions bypass PodDisruptionBudgets.
  if (mode === 'Off' || rollout.plan.spec.drain?.disableEviction === true) return { is: 'Possible' }
  const { freedByOperator: freed } = rollout.rules.drain
  const due = listing.verdicts.flatMap(({ pod, is }) => (is === 'evict' ? [pod] : []))
  const evict = due.filter((pod) => !isFreedByReplacement(pod, rollout, listing, reconcile))
  const podsOnNode = listing.verdicts.map(({ pod }) => pod)
  // Such a pod is freed only by the drain, so the cordon must not wait for it.
  const [first, ...more] = findEvictionObstacles(evict, listing.budgets, freed).filter(
    ({ pod, cause }) => cause !== 'Managed' || !leavesWithOperator(pod, podsOnNode, freed),
  )
  if (first !== undefined) {
    const others =
      more.length === 0
        ? ''
        : `; ${more.length} more ${more.length === 1 ? 'pod is' : 'pods are'} blocked`
    const budget = first.budgets[0]?.metadata
    return reportObstacle(rollout, node, `${first.message}${others}`, reconcile, {
      blockedBy: `PodDisruptionBudget/${budget?.namespace ?? ''}/${budget?.name ?? ''}`,
      endedBy: endedBy(first, reconcile),
    })
  }
  if (mode === 'Warn') return { is: 'Possible' }
  const tried = evict.filter((pod) => !leavesWithOperator(pod, podsOnNode, freed))
  return dryRunEvictions(rollout, node, tried, slowdown, reconcile)
}

/**
 * A budget such as `minAvailable: 1` releases a Deployment's only pod once its replacement is Ready.
 * While the Deployment is being read, that is assumed only if the result is a mere warning.
 */
export function isFreedByReplacement(
  pod: DrainPod,
  rollout: Rollout,
  { budgets }: PodListing & { is: 'Ok' },
  reconcile: Reconcile,
): boolean {
  const id = rollout.rules.workloads === 'Protect' ? workloadOfPod(pod) : undefined
  if (id === undefined || isAcceptedWorkload(id, rollout, reconcile)) return false
  if (findEvictionObstacles([pod], budgets, [])[0]?.cause !== 'NeverAllows') return false
  if (obstacleToReplacing(pod, undefined, budgets) !== undefined) return false
  if (reconcile.ask('workload', id, MAX_AGE_MS, {}) === undefined)
    return rollout.rules.drain.forecast === 'Warn'
  const tally = tallyOf(id, reconcile)
  return tally?.desired === 1 && tally.surgeObstacle === undefined
}

function reportObstacle(
  rollout: Rollout,
  node: NodeView,
  message: string,
  reconcile: Reconcile,
  more: Partial<Blocker> = {},
): DrainPrecheck {
  if (reconcile.timers.keepAndCheckNew('warned', `${rollout.key} ${node.name} ${message}`))
    reconcile.step(`forecast ${node.name}`, [
      planWarning(rollout.ref, node, 'DrainForecast', message),
    ])
  if (rollout.rules.drain.forecast !== 'Enforce')
    return {
      is: 'Possible',
      warning: blocker(
        'DrainBlocked',
        `the drain of node ${node.name} may be blocked because ${message}`,
        more,
      ),
    }
  return {
    is: 'Blocked',
    blocker: blocker(
      'DrainForecastBlocked',
      `waiting to cordon node ${node.name} because ${message}`,
      more,
    ),
  }
}

/** A webhook can refuse an eviction too, so each one is tried as a dry run. */
function dryRunEvictions(
  rollout: Rollout,
  node: NodeView,
  evict: readonly DrainPod[],
  slowdown: number | undefined,
  reconcile: Reconcile,
): DrainPrecheck {
  if (evict.length === 0) return { is: 'Possible' }
  const tried = reconcile.answer('tries', node.name)
  const pods = evict.map(({ metadata }) => ({
    namespace: metadata?.namespace ?? '',
    name: metadata?.name ?? '',
    uid: metadata?.uid ?? '',
  }))
  const asked = tried?.is === 'Ok' && pods.every(({ uid }) => tried.value.asked.has(uid))
  if (!asked && slowdown !== undefined) return { is: 'Possible' }
  const grace = evictionGraceSeconds(rollout.plan.spec.drain ?? {})
  const details = { pods, ...(grace === undefined ? {} : { graceSeconds: grace }) }
  reconcile.ask(
    'tries',
    node.name,
    asked || tried?.is === 'Failed' ? (slowdown ?? 1) * BLOCKED_MAX_AGE_MS : 0,
    details,
  )
  const unknown = (message: string): DrainPrecheck => ({
    is: 'Unknown',
    blocker: blocker('DrainForecastBlocked', message),
  })
  if (tried?.is === 'Failed')
    return unknown(`cannot check the evictions on node ${node.name} with a dry run: ${tried.error}`)
  if (!asked)
    return unknown(`checking with a dry run whether the pods on node ${node.name} can be evicted`)
  const refused = evict.find((pod) => tried.value.refused.has(pod.metadata?.uid ?? ''))
  if (refused === undefined) return { is: 'Possible' }
  const why = tried.value.refused.get(refused.metadata?.uid ?? '')
  return reportObstacle(
    rollout,
    node,
    `pod ${podName(refused)} could not be evicted: ${why}`,
    reconcile,
  )
}
