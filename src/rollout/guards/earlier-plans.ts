/** Blocks a Plan until the Plans that it waits for are complete. */
import { entrypointArgs, isOwnImage, prepareOnlyWaits } from '../../api/plan/classify.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import {
  compareToTarget,
  compareVersionTexts,
  parseCore,
  runsExactly,
} from '../../api/releases/version.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isTrustedApiServer } from '../reconcile/node.ts'
import { isLongOffline } from '../reconcile/offline.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { PlanGuard } from './guard.ts'
import { isKubeletTooOld, outdatedServer } from './skew.ts'

/** What the order of Plans depends on. */
export interface Ordered extends Pick<Rollout, 'plan' | 'version'> {
  readonly rules: Pick<Rollout['rules'], 'after'>
}

interface AllOrdered {
  /** By `namespace/name`. */
  readonly rollouts: ReadonlyMap<string, Ordered>
}

/**
 * The Plan that the upstream images' `prepare <plan>` waits for. Waiting here keeps the Job from
 * running into its deadline.
 */
export function planOfPrepare(
  { plan, version }: Ordered,
  { rollouts }: AllOrdered,
): string | undefined {
  const { prepare } = plan.spec
  if (prepare === undefined) return undefined
  const known = entrypointArgs(prepare)
  const [first, name, ...more] = known ?? prepare.args ?? []
  if (first !== 'prepare' || more.length > 0) return undefined
  // Another image may be a renamed copy of the upstream images, or use the same arguments for
  // something else.
  return known !== undefined ||
    rollouts.get(`${plan.metadata.namespace}/${name}`)?.version === version
    ? name
    : undefined
}

/**
 * Returns true when the upstream images' `prepare <plan>` has nothing left to wait for: that Plan
 * exists, its `applying` is empty, and all servers run this Plan's version (scripts/upgrade.sh of
 * rke2-upgrade and k3s-upgrade).
 */
export function prepareEndsAtOnce(rollout: Rollout, reconcile: Reconcile): boolean {
  const { plan, ref, version } = rollout
  if (!prepareOnlyWaits(plan, version)) return false
  const other = reconcile.rollouts.get(`${ref.namespace}/${planOfPrepare(rollout, reconcile)}`)
  if (other === undefined || other.plan.status.applying.length > 0) return false
  const servers = reconcile.servers.filter(isTrustedApiServer)
  return (
    servers.length > 0 &&
    servers.every(({ kubeletVersion }) => runsExactly(kubeletVersion, version)) &&
    requireEarlierPlansDone(rollout, reconcile) === undefined
  )
}

/**
 * Returns true when the upstream images' `prepare <plan>` would wait forever. It ends only when all
 * servers run exactly the Plan's version, so a newer server or an older one that has long been
 * offline blocks it. It also waits for an empty `applying`, so a queued node that Drover ignores
 * blocks it too. Drover's own wait covers everything else that it checks.
 */
export function prepareNeverEnds(rollout: Rollout, reconcile: Reconcile): boolean {
  const { prepare } = rollout.plan.spec
  if (
    prepare === undefined ||
    entrypointArgs(prepare)?.[0] !== 'prepare' ||
    isOwnImage(prepare.image)
  )
    return false
  if (skipsQueuedNode(rollout, reconcile)) return true
  return reconcile.servers.filter(isTrustedApiServer).some((server) => {
    const order = compareToTarget(server.kubeletVersion, rollout.version)
    return order === 1 || (order === -1 && isLongOffline(server, reconcile))
  })
}

/**
 * Returns true when the servers have the version, and the Plan that `prepare` names has only
 * unfinished nodes that this Plan does not wait for.
 */
function skipsQueuedNode(rollout: Rollout, reconcile: Reconcile): boolean {
  const other = reconcile.rollouts.get(
    `${rollout.ref.namespace}/${planOfPrepare(rollout, reconcile)}`,
  )
  if (other?.plan.status.queued === undefined || reconcile.slots(other.key).size > 0) return false
  return (
    outdatedServer(rollout.version, reconcile) === undefined &&
    waitForPlan(other.ref.name, 'prepare', rollout, reconcile) === undefined
  )
}

/** Names of the Plans that must be complete before this one starts. */
export function earlierPlans(rollout: Ordered, reconcile: AllOrdered): readonly string[] {
  return [planOfPrepare(rollout, reconcile) ?? [], rollout.rules.after]
    .flat()
    .filter((name) => name !== rollout.plan.metadata.name)
}

export const requireEarlierPlansDone: PlanGuard = (rollout, reconcile) => {
  const prepare = planOfPrepare(rollout, reconcile)
  for (const name of earlierPlans(rollout, reconcile)) {
    const found = waitForPlan(
      name,
      name === prepare ? 'spec.prepare' : 'spec.after of the RolloutPolicy',
      rollout,
      reconcile,
    )
    if (found !== undefined) return found
  }
  return undefined
}

function waitForPlan(
  name: string,
  source: string,
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker | undefined {
  const other = reconcile.rollouts.get(`${rollout.plan.metadata.namespace}/${name}`)
  if (other === undefined)
    return blocker(
      'WaitingForPlan',
      `waiting for Plan ${name}, which does not exist or cannot be read; ` +
        `${source} requires that Plan to complete first`,
    )
  if (catchesUpFor(rollout, other, reconcile)) return undefined
  // Agents can be rolled back alone, while the servers keep their newer version.
  const isAlone = rollout.rollingBack !== undefined && other.rollingBack === undefined
  if (isAlone && compareVersionTexts(other.version, rollout.version) === 1) return undefined
  const ref = `Plan/${other.key}`
  if (
    other.version !== rollout.version &&
    compareVersionTexts(other.version, rollout.version) !== 0
  )
    return blocker(
      'WaitingForPlan',
      `waiting for Plan ${name} to target version ${rollout.version}; ` +
        `that Plan's version is currently ${other.version === '' ? 'unresolved' : other.version}`,
      { blockedBy: ref },
    )
  if (other.selected.size === 0)
    return serversAreDone(rollout, reconcile)
      ? undefined
      : blocker(
          'WaitingForPlan',
          `waiting for Plan ${name}, which must complete first but selects no nodes`,
          {
            blockedBy: ref,
          },
        )
  const unfinished = unfinishedNodes(other, reconcile)
  if (unfinished.length === 0) return undefined
  if (isAwaitedBy(rollout, other, reconcile))
    return blocker(
      'WaitingForPlan',
      `this Plan and Plan ${name} wait for each other; ` +
        `remove one of the two dependencies from ${source}`,
      {
        blockedBy: ref,
        endedBy: 'person',
      },
    )
  const busy = reconcile
    .nodesInSlots(other.key)
    .find((node) => !reconcile.isFailed(node, other.key))
  const remaining = `${unfinished.length} of ${other.selected.size} nodes remaining`
  const current = busy === undefined ? '' : `, ${busy.name} in progress`
  return blocker('WaitingForPlan', `waiting for Plan ${name} to complete: ${remaining}${current}`, {
    blockedBy: ref,
  })
}

/**
 * Rancher's server Plan selects only the servers that were below the version when the upgrade
 * began, so it may select none. The upstream images' `prepare` also goes by the servers' versions.
 */
function serversAreDone({ kubernetes, version }: Rollout, reconcile: Reconcile): boolean {
  return (
    kubernetes &&
    reconcile.servers.some(isTrustedApiServer) &&
    outdatedServer(version, reconcile) === undefined
  )
}

/**
 * Returns true when the other Plan's servers wait for old kubelets that this Plan upgrades. If this
 * Plan waited for the other one, neither would start.
 */
function catchesUpFor(rollout: Rollout, other: Rollout, reconcile: Reconcile): boolean {
  const next =
    other.kubernetes && compareVersionTexts(rollout.version, other.version) === -1
      ? parseCore(other.version)
      : undefined
  if (next === undefined || !serversAreDone(rollout, reconcile)) return false
  return [...rollout.selected.values()].some(
    (node) => isKubeletTooOld(node, next) && !isLongOffline(node, reconcile),
  )
}

/** Returns true when the other Plan waits for this one, directly or through other Plans. */
export function isAwaitedBy(rollout: Ordered, other: Ordered, reconcile: AllOrdered): boolean {
  // Iterating a Set also visits the entries that are added meanwhile, each of them once.
  const awaited = new Set([other])
  for (const waiter of awaited)
    for (const name of earlierPlans(waiter, reconcile)) {
      const before = reconcile.rollouts.get(`${waiter.plan.metadata.namespace}/${name}`)
      if (before !== undefined) awaited.add(before)
    }
  return awaited.has(rollout)
}

/**
 * The selected nodes that are not done or still occupy a slot. A Kubernetes upgrade ignores nodes
 * that have long been offline.
 */
function unfinishedNodes(rollout: Rollout, reconcile: Reconcile): readonly NodeView[] {
  const toDo = unfinishedOf(rollout).filter(
    (node) => !(rollout.kubernetes && isLongOffline(node, reconcile)),
  )
  return [
    ...new Set([
      ...toDo,
      ...reconcile.nodesInSlots(rollout.key).filter(({ name }) => rollout.selected.has(name)),
    ]),
  ]
}
