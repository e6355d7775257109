/** Decides which Plans `drover rollback` changes, and how. It performs no I/O. */
import type { Plan } from '../../api/plan/plan.ts'
import { isBlocked, isSameVersion } from '../../api/policy/release.ts'
import { compareVersions, compareVersionTexts, type Version } from '../../api/releases/version.ts'
import { releasesLeftBy } from '../../api/state/record.ts'
import {
  createRollbackRequest,
  isSameStep,
  type RollbackOptions,
  type RollbackRequest,
  type RollbackStep,
} from '../../api/state/rollback-request.ts'
import { notFound } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { shellCommand } from '../../base/shell.ts'
import { namesVersion, phaseIn } from '../../rollout/public/decisions.ts'
import {
  type ClusterRollout,
  clusterRolloutsOf,
  hasClusterRun,
  hasCompleteCondition,
  keyOfPlan,
  type NodeView,
  recordOf,
  releaseToUndo,
} from '../../rollout/public/state.ts'
import { requireNotManagedByRancher } from '../../operate/execution/refusals.ts'
import { cannotRollBack } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import {
  existingPlans,
  hasRunningJob,
  type PlanChange,
  type UpgradeProposal,
} from '../../operate/planning/propose.ts'
import {
  distributionOf,
  hasTarget,
  missingAnnotations,
  specHasTarget,
  type Target,
} from '../../operate/planning/target.ts'
import { findRollbackStep } from './last-rollout.ts'
import { decidingNodes, oddWorkers } from './odd-workers.ts'

export interface RollbackWish extends RollbackOptions {
  /** Defaults to the version that the last rollout came from. */
  readonly to: Version | undefined
  /** Empty for all Plans that upgrade Kubernetes. */
  readonly plans: readonly string[]
  /** Tells a repeated request from an earlier one. */
  readonly serial: number
  /** How a command for this cluster begins. */
  readonly command: string
}

export interface RollbackProposal extends UpgradeProposal {
  readonly target: UpgradeProposal['target'] & { readonly rollback: RollbackRequest }
  /** The Plans that upgrade this cluster, including those that the user has not named. */
  readonly allPlans: readonly Plan[]
  /** Their upgrades and rollbacks, oldest first. */
  readonly rollouts: readonly ClusterRollout[]
}

/** @throws DroverError `CannotRollBack`, `NotFound` */
export function proposeRollback(
  inventory: Inventory,
  wish: RollbackWish,
  settings: Settings,
): RollbackProposal {
  const deciding = decidingNodes(inventory.nodes)
  const { existing, elsewhere } = existingPlans(inventory, distributionOf(deciding), settings)
  const trusted = withNodes(existing, (node) => deciding.includes(node))
  requireNotManagedByRancher({ changes: trusted, elsewhere }, inventory)
  const chosen = chosenPlans(existing, elsewhere, wish.plans, settings)
  const allPlans = existing.map(({ plan }) => plan)
  const rollouts = clusterRolloutsOf(allPlans, inventory.nodes).filter(
    ({ kubernetes, kind }) => kubernetes && kind !== 'Restart',
  )
  const commandFor = (version: string): string =>
    shellCommand(wish.command, ['rollback', ...wish.plans], { '--to': version })
  const step = findRollbackStep({ chosen, rollouts, commandFor }, wish.to)
  // A Plan that is further behind has no part in the bad rollout, and must not be upgraded.
  const affected = chosen.filter(
    ({ plan }) => (compareVersionTexts(targetOf(plan), step.to.text) ?? 0) >= 0,
  )
  if (affected.length === 0)
    throw cannotRollBack(
      `the Plans already target a version below ${step.to.text}`,
      'Name their version with --to',
    )
  requireEarlierRollbacksKept(affected, step)
  const isUnrecorded = affected.some(
    ({ plan }) => !hasClusterRun(step.to, plan, allPlans, inventory.nodes),
  )
  // Anyone who may annotate the Plans can have written the request that this run would continue.
  const isUnauthorized = ({ plan, rules }: PlanChange): boolean =>
    isSameStep(step, rules.rollback) && !namesVersion(plan, step.to)
  if (isUnrecorded && wish.to === undefined && affected.some(isUnauthorized))
    throw cannotRollBack(
      `the Plans request a rollback to ${step.to.text}, but no record shows that this cluster has run it`,
      'Name the version to return to with --to, or remove the annotation drover.io/rollback',
    )
  const skipped = deciding === inventory.nodes ? [] : oddWorkers(affected, step)
  const target = {
    version: step.to,
    rollback: requestFor(step, wish, affected, inventory),
    isUnrecorded,
    skipped,
    unverified: affected.flatMap((change) => unverifiedNodes(change, step)),
  }
  const skippedNames = new Set(skipped.map(({ name }) => name))
  const changes = withNodes(affected, ({ name }) => !skippedNames.has(name)).map(
    (change): PlanChange => ({
      ...change,
      action: hasTarget(change.plan, target) ? 'none' : 'update',
      owner: onlyLiftsStop(change.plan, target) ? undefined : change.owner,
    }),
  )
  const selected = new Set(affected.flatMap(({ nodes }) => nodes))
  const leftOut = inventory.nodes.filter(
    (node) => !selected.has(node) && releaseToUndo(node, '', step),
  )
  return { target, changes, elsewhere, others: [], leftOut, allPlans, rollouts }
}

function unverifiedNodes({ plan, nodes }: PlanChange, step: RollbackStep): string[] {
  const hasFailed = (node: NodeView): boolean =>
    releasesLeftBy(recordOf(node).past?.[keyOfPlan(plan)]).length > 0
  const isUnready = (node: NodeView): boolean =>
    node.ready === 'False' && releaseToUndo(node, keyOfPlan(plan), step) !== undefined
  return nodes
    .filter((node) => hasFailed(node) || hasRunningJob(node) || isUnready(node))
    .map(({ name }) => name)
}

/** A stop was not made in Git, so no tool would put it back. */
const onlyLiftsStop = (plan: Plan, target: Target): boolean =>
  specHasTarget(plan.spec, target) &&
  Object.values(missingAnnotations(plan, target)).every((value) => value === null)

const withNodes = (
  changes: readonly PlanChange[],
  keep: (node: NodeView) => boolean,
): PlanChange[] => changes.map((change) => ({ ...change, nodes: change.nodes.filter(keep) }))

const targetOf = ({ spec, status }: Plan): string => spec.version || status.latestVersion

function chosenPlans(
  existing: readonly PlanChange[],
  elsewhere: readonly PlanChange[],
  names: readonly string[],
  { namespace }: Settings,
): readonly PlanChange[] {
  const known = existing.map(({ plan }) => plan.metadata)
  const other = elsewhere[0]?.plan.metadata.namespace
  if (existing.length === 0)
    throw cannotRollBack(
      `no Plan in namespace ${namespace} upgrades this cluster, so there is no rollout to undo`,
      other === undefined ? 'Check the cluster and the namespace' : `Add -n ${other}`,
    )
  const unknown = names.find((name) => !known.some((metadata) => metadata.name === name))
  if (unknown !== undefined) throw notFound('plan', unknown, namespace, known)
  return existing.filter(({ plan }) => names.length === 0 || names.includes(plan.metadata.name))
}

/** A Plan has one request, so the next one would let its channel bring the first bad release back. */
function requireEarlierRollbacksKept(changes: readonly PlanChange[], { from }: RollbackStep): void {
  for (const { plan, rules } of changes) {
    const earlier = rules.rollback?.from
    if (plan.spec.version || earlier === undefined || compareVersions(earlier, from) <= 0) continue
    // The last entry is the one that the request has added.
    if (isBlocked({ block: rules.release.block.slice(0, -1) }, earlier.text)) continue
    throw cannotRollBack(
      `Plan ${plan.metadata.name} has already rolled back ${earlier.text}, and would take it from its channel again`,
      "Add that version to the RolloutPolicy's spec.release.block first",
    )
  }
}

function requestFor(
  step: RollbackStep,
  wish: RollbackWish,
  changes: readonly PlanChange[],
  { plans }: Inventory,
): RollbackRequest {
  const earlier = changes.flatMap(({ plan, rules: { rollback }, owner }) => {
    const view = plans.find((stored) => stored.view.key === keyOfPlan(plan))?.view
    return rollback !== undefined && view !== undefined && isSameStep(step, rollback)
      ? [{ request: rollback, phase: phaseIn(rollback, view), isOwned: owner !== undefined }]
      : []
  })
  const isUsable = ({ request, phase, isOwned }: (typeof earlier)[number]): boolean => {
    if (step.includesOlder === true && request.includesOlder !== true) return false
    if (phase === 'Served') return !hasNodesToRollBack(changes, step)
    const hasOptions = request.inWindow === wish.inWindow && request.skipsGates === wish.skipsGates
    return isOwned || (phase === 'Urgent' && hasOptions)
  }
  return (
    earlier.find(isUsable)?.request ??
    createRollbackRequest(step, wish, earlier.length === 0 ? undefined : wish.serial)
  )
}

const hasNodesToRollBack = (changes: readonly PlanChange[], step: RollbackStep): boolean =>
  changes.some(({ plan, nodes }) =>
    nodes.some((node) => releaseToUndo(node, keyOfPlan(plan), step)),
  )

const isLeftUnfinished = ({ status }: Plan, { version }: Target): boolean =>
  isSameVersion(status.latestVersion, version.text) && !hasCompleteCondition(status.conditions)

/** The Plans have the request, and the controller has served it. */
export const isRollbackServed = (
  { changes, target }: RollbackProposal,
  { plans }: Inventory,
): boolean =>
  changes.every(
    ({ action, plan }) =>
      action === 'none' &&
      !isLeftUnfinished(plan, target) &&
      plans.some(
        ({ view }) => view.key === keyOfPlan(plan) && phaseIn(target.rollback, view) === 'Served',
      ),
  )
