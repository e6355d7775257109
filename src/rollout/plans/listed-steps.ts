/**
 * Follows the steps that a Plan lists in upgrade.drover.io/path. All Plans with the same path are
 * at the same step: the first that the namespace's Plans have not all finished. That follows from
 * the nodes and the slots, so nothing is stored.
 */
import { planLabel } from '../../api/names.ts'
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { revisionWithImage } from '../../api/releases/revisions.ts'
import {
  compareToTarget,
  compareVersionTexts,
  isKubernetesVersion,
  minorsBetween,
  parseVersion,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import type { PlanKey } from '../../api/state/record.ts'
import {
  canFollow,
  hasListedSteps,
  pathOf,
  type PathRelease,
} from '../../api/state/upgrade-path.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, recordOf, slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve } from '../reconcile/rollout.ts'
import { selectedBy } from './node-selector.ts'
import { revisionFacts } from './revision-facts.ts'
import { type Goal, withoutOffline } from './stepping.ts'

interface UpgradePlan {
  readonly key: PlanKey
  readonly plan: Plan
  /** Without those that have been offline for long. */
  readonly nodes: readonly NodeView[]
  readonly hasServers: boolean
}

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

/** Undefined if the Plan lists no steps that lead to its version. */
export function listedStep(goal: Goal, plan: Plan, reconcile: Reconcile): Goal | undefined {
  const path = pathOf(plan)
  const target = parseVersion(goal.version)
  if (path === undefined || path.steps.length === 0 || target === undefined) return undefined
  // A channel may have moved since the path was written.
  const moved = minorsBetween(path.target.version, target)
  const listed = moved > 0 ? [...path.steps, path.target] : path.steps
  const steps = listed.filter(({ version }) => canFollow(version, target))

  const plans = upgradePlans(reconcile)
  const own = plans.find((entry) => entry.plan === plan)
  const step = steps.find((next) => whyOpen(next, plans, reconcile) !== undefined)
  if (own === undefined || step === undefined) return moved === 0 ? goal : undefined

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
function hasWork(entry: UpgradePlan, step: Version): boolean {
  const { metadata, status } = entry.plan
  return (
    whyUnfinished(entry, step) !== undefined ||
    entry.nodes.some(({ labels }) => labels[planLabel(metadata.name)] !== status.latestHash)
  )
}

/**
 * Those without the path count too. Plans are written one by one, and the first that leaves the path
 * must not release the others.
 */
function upgradePlans(reconcile: Reconcile): readonly UpgradePlan[] {
  const { plans, settings } = reconcile.cluster
  return reconcile.once('plans of a path', () =>
    plans.flatMap(({ key, plan, namespace }) => {
      if (plan === undefined || namespace !== settings.namespace) return []
      const hasOwnCommand =
        reconcile.rules(key).version === 'Kubelet' && isKubernetesVersion(plan.status.latestVersion)
      const upgrades = hasListedSteps(plan) || classify(plan).installs || hasOwnCommand
      if (!upgrades || plan.metadata.deletionTimestamp !== undefined) return []
      const nodes = withoutOffline([...selectedBy(plan, reconcile).selected.values()], reconcile)
      return { key, plan, nodes, hasServers: nodes.some(isLabeledServer) }
    }),
  )
}

/** A server is never downgraded to a step, so one that is beyond it has ended it for all nodes. */
export const isOvertaken = (step: Version, running: readonly Version[]): boolean =>
  running.some((version) => canFollow(step, version))

/** What the step waits for; undefined once the cluster is past it. */
function whyOpen(
  step: PathRelease,
  plans: readonly UpgradePlan[],
  reconcile: Reconcile,
): string | undefined {
  const version = versionOf(step, reconcile)
  if (isOvertaken(version, revisionFacts(reconcile).running)) return undefined
  // An agent that joins with an old version must not call back a server that is in progress.
  const hasNextBegun = plans.some(
    ({ hasServers, plan: { status } }) =>
      hasServers &&
      status.applying.length > 0 &&
      compareVersionTexts(status.latestVersion, version.text) === 1,
  )
  for (const entry of plans) {
    const nodes = hasNextBegun ? entry.nodes.filter(isLabeledServer) : entry.nodes
    const why = whyUnfinished({ ...entry, nodes }, version)
    if (why !== undefined) return why
  }
  return undefined
}

/** A node reports the version before it is verified, and may still fail. */
function whyUnfinished({ key, plan, nodes }: UpgradePlan, { text }: Version): string | undefined {
  const { metadata, status } = plan
  const isAtStep = isSameVersion(status.latestVersion, text)
  // An abort names one hash, so the next step would lift it.
  if (isAtStep && isAborted(metadata.annotations, status.latestHash))
    return `waiting for Plan ${metadata.name}, which was aborted`
  const slots = new Set(isAtStep ? status.applying : [])
  const unfinished = nodes.find(
    (node) =>
      (compareToTarget(node.kubeletVersion, text) ?? -1) < 0 ||
      slots.has(slotName(node)) ||
      isSameVersion(recordOf(node).past?.[key]?.target ?? '', text),
  )
  if (unfinished === undefined) return undefined
  return `waiting for node ${unfinished.name} of Plan ${metadata.name} to finish this step`
}
