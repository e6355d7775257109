/** Guard: the Plans that this one waits for are complete. */
import { entrypointArgs, isOwnImage } from '../../api/classify.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import { compareToTarget, compareVersionTexts, parseCore } from '../../api/version.ts'
import { isTrustedApiServer } from '../reconcile/node.ts'
import { isLongOffline } from '../reconcile/offline.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { PlanGuard } from './guard.ts'
import { isKubeletTooOld, outdatedServer } from './skew.ts'

/**
 * The Plan that the upstream images' `prepare <plan>` waits for. Waiting here keeps the Job from
 * running into its deadline.
 */
export function planOfPrepare(
  { plan, version }: Rollout,
  { rollouts }: Reconcile,
): string | undefined {
  const { prepare } = plan.spec
  if (prepare === undefined) return undefined
  const known = entrypointArgs(prepare)
  const [first, name, ...more] = known ?? prepare.args ?? []
  if (first !== 'prepare' || more.length > 0) return undefined
  // Another program may be a renamed copy of these images, or mean something else by the same
  // words.
  return known !== undefined ||
    rollouts.get(`${plan.metadata.namespace}/${name}`)?.version === version
    ? name
    : undefined
}

/**
 * The upstream images' `prepare <plan>` ends only when all servers run exactly the version, so
 * never while one is newer, or is older and has long been offline. The Plan's own wait includes all
 * that it does. It also waits for an empty `applying`, so never ends while that Plan has queued a
 * node that is not waited for.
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
 * The Plan that `prepare` names has only unfinished nodes that this Plan does not wait for, and the
 * servers have the version.
 */
function skipsQueuedNode(rollout: Rollout, reconcile: Reconcile): boolean {
  const other = reconcile.rollouts.get(
    `${rollout.ref.namespace}/${planOfPrepare(rollout, reconcile)}`,
  )
  if (other?.plan.status.queued === undefined || reconcile.slots(other.key).size > 0) return false
  return (
    outdatedServer(rollout.version, reconcile) === undefined &&
    holdFor(other.ref.name, 'prepare', rollout, reconcile) === undefined
  )
}

/** Names of the Plans that must be complete before this one starts. */
function earlierPlans(rollout: Rollout, reconcile: Reconcile): readonly string[] {
  return [planOfPrepare(rollout, reconcile) ?? [], rollout.rules.after]
    .flat()
    .filter((name) => name !== rollout.ref.name)
}

export const earlierPlansDone: PlanGuard = (rollout, reconcile) => {
  const prepare = planOfPrepare(rollout, reconcile)
  for (const name of earlierPlans(rollout, reconcile)) {
    const found = holdFor(
      name,
      name === prepare ? 'prepare' : 'spec.after of the RolloutPolicy',
      rollout,
      reconcile,
    )
    if (found !== undefined) return found
  }
  return undefined
}

function holdFor(
  name: string,
  source: string,
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker | undefined {
  const other = reconcile.rollouts.get(`${rollout.plan.metadata.namespace}/${name}`)
  if (other === undefined)
    return blocker(
      'WaitingForPlan',
      `${source} names Plan ${name}, which does not exist or cannot be read`,
    )
  if (catchesUpFor(rollout, other, reconcile)) return undefined
  const ref = `Plan/${other.key}`
  if (
    other.version !== rollout.version &&
    compareVersionTexts(other.version, rollout.version) !== 0
  )
    return blocker(
      'WaitingForPlan',
      `Plan ${name} is for version ${other.version === '' ? '(unresolved)' : other.version}, this one for ${rollout.version}`,
      { blockedBy: ref },
    )
  if (other.selected.size === 0)
    return serversAreDone(rollout, reconcile)
      ? undefined
      : blocker('WaitingForPlan', `Plan ${name} selects no node`, { blockedBy: ref })
  const open = unfinishedNodes(other, reconcile)
  if (open.length === 0) return undefined
  if (isAwaitedBy(rollout, other, reconcile))
    return blocker(
      'WaitingForPlan',
      `Plan ${name} waits for this one, too, so neither begins; take one of the two out of ${source}`,
      {
        blockedBy: ref,
        endedBy: 'person',
      },
    )
  const busy = reconcile.holders(other.key).find((node) => !reconcile.isFailed(node, other.key))
  const toGo = `${open.length} of ${other.selected.size} nodes to go${busy === undefined ? '' : `, at work on ${busy.name}`}`
  return blocker('WaitingForPlan', `Plan ${name} is not complete: ${toGo}`, { blockedBy: ref })
}

/**
 * Rancher's Plan for servers selects only those that were below the version when the upgrade began.
 * `prepare` of the upstream images looks at the versions of the servers, too.
 */
function serversAreDone({ kubernetes, version }: Rollout, reconcile: Reconcile): boolean {
  return (
    kubernetes &&
    reconcile.servers.some(isTrustedApiServer) &&
    outdatedServer(version, reconcile) === undefined
  )
}

/**
 * The other Plan's servers wait for kubelets that this Plan brings up to their present version, so
 * it must not wait for them in turn.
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
function isAwaitedBy(rollout: Rollout, other: Rollout, reconcile: Reconcile): boolean {
  // The loop comes to what is added on the way, and to nothing twice.
  const awaited = new Set([other])
  for (const at of awaited)
    for (const name of earlierPlans(at, reconcile)) {
      const before = reconcile.rollouts.get(`${at.plan.metadata.namespace}/${name}`)
      if (before !== undefined) awaited.add(before)
    }
  return awaited.has(rollout)
}

/**
 * The selected nodes that are not done, or still hold a slot. A Kubernetes upgrade leaves behind
 * those that have long been offline.
 */
function unfinishedNodes(rollout: Rollout, reconcile: Reconcile): readonly NodeView[] {
  const toDo = unfinishedOf(rollout).filter(
    (node) => !(rollout.kubernetes && isLongOffline(node, reconcile)),
  )
  return [
    ...new Set([
      ...toDo,
      ...reconcile.holders(rollout.key).filter(({ name }) => rollout.selected.has(name)),
    ]),
  ]
}
