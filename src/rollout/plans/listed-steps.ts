/**
 * Follows the steps that a Plan lists in upgrade.drover.io/path. All Plans with the same path are
 * at the same step: the first that the namespace's Plans have not all finished. That follows from
 * the nodes and the slots, so nothing is stored.
 */
import { planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { revisionWithImage } from '../../api/releases/revisions.ts'
import {
  compareVersionTexts,
  minorsBetween,
  parseVersion,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import {
  canFollow,
  pathOf,
  type PathRelease,
  type UpgradePath,
} from '../../api/state/upgrade-path.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve } from '../reconcile/rollout.ts'
import { revisionFacts } from './revision-facts.ts'
import { isOvertaken, type Participant, upgradePlans, whyStepIsOpen } from './step-barrier.ts'
import type { Goal } from './stepping.ts'

/** The goal with the revision of the release that has an image. */
export function withRelease(goal: Goal, release: PathRelease, reconcile: Reconcile): Goal {
  return {
    ...goal,
    version: toTagForm(versionOf(release, reconcile).text),
    chosen: release.revision === 'OrLower' ? release.version : undefined,
  }
}

const versionOf = ({ version, revision }: PathRelease, reconcile: Reconcile): Version =>
  revision === 'OrLower' ? revisionWithImage(version, revisionFacts(reconcile)) : version

/** A channel may have moved since the path was written. */
function stepsToward(target: Version, path: UpgradePath): PathRelease[] {
  const hasMoved = minorsBetween(path.target.version, target) > 0
  const listed = hasMoved ? [...path.steps, path.target] : path.steps
  return listed.filter(({ version }) => canFollow(version, target))
}

/** Empty if the path is left over from an earlier release of the Plan's channel. */
export function listedReleases(plan: Plan, target: Version, reconcile: Reconcile): Version[] {
  const path = pathOf(plan)
  if (path === undefined || path.steps.length === 0) return []
  const steps = stepsToward(target, path).map((step) => versionOf(step, reconcile))
  const isLeftOver =
    canFollow(path.target.version, target) &&
    steps.every((step) => isOvertaken(step, revisionFacts(reconcile).running))
  return isLeftOver ? [] : steps
}

/** Undefined if the Plan lists no steps that lead to its version. */
export function listedStep(goal: Goal, plan: Plan, reconcile: Reconcile): Goal | undefined {
  const path = pathOf(plan)
  const target = parseVersion(goal.version)
  if (path === undefined || path.steps.length === 0 || target === undefined) return undefined

  // Plans without the path count too. They are written one by one, and the first that leaves the
  // path must not release the others.
  const plans = upgradePlans(reconcile)
  const own = plans.find((entry) => entry.plan === plan)
  const step = stepsToward(target, path).find(
    (next) => whyOpen(next, plans, reconcile) !== undefined,
  )
  if (own === undefined || step === undefined)
    return minorsBetween(path.target.version, target) === 0 ? goal : undefined

  const version = versionOf(step, reconcile)
  // A rollback leaves the spec of a Plan on a channel, and so its path.
  const { rollback } = reconcile.rules(own.key)
  if (!plan.spec.version && rollback?.from.text === version.text) {
    const why = `${version.text} was rolled back; run "drover upgrade" with other steps in --via`
    return {
      ...goal,
      version: toTagForm(rollback.to.text),
      problem: cannotResolve('the next step', why),
    }
  }
  const waits = hasWork(own, version) ? undefined : whyOpen(step, plans, reconcile)
  return { ...withRelease(goal, step, reconcile), stepping: { target: goal.version, waits } }
}

/** A node that already ran the release still needs its label, for which other Plans wait. */
function hasWork(entry: Participant, step: Version): boolean {
  const { metadata, status } = entry.plan
  return (
    whyStepIsOpen(step, [entry]) !== undefined ||
    entry.nodes.some(({ labels }) => labels[planLabel(metadata.name)] !== status.latestHash)
  )
}

/** What the step waits for; undefined once the cluster is past it. */
function whyOpen(
  step: PathRelease,
  plans: readonly Participant[],
  reconcile: Reconcile,
): string | undefined {
  const version = versionOf(step, reconcile)
  if (isOvertaken(version, revisionFacts(reconcile).running)) return undefined
  // An agent that joins with an old version must not call back a server that is in progress.
  const hasNextBegun = plans.some(
    ({ nodes, plan: { status } }) =>
      nodes.some(isLabeledServer) &&
      status.applying.length > 0 &&
      compareVersionTexts(status.latestVersion, version.text) === 1,
  )
  if (!hasNextBegun) return whyStepIsOpen(version, plans)
  const servers = plans.map((entry) => ({ ...entry, nodes: entry.nodes.filter(isLabeledServer) }))
  return whyStepIsOpen(version, servers)
}
