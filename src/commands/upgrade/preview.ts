/** Checks and rehearses the Plans that `drover upgrade` or `drover rollback` would write. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { refusesRelease } from '../../api/reasons/reasons.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import { messageOf } from '../../base/errors.ts'
import type { Session } from '../../cli/connect.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { bullets } from '../../cli/terminal/terminal.ts'
import {
  type ClusterState,
  cordonIsOurs,
  type PlanView,
  recordOf,
} from '../../rollout/public/state.ts'
import { refusalToLoseObjects } from '../check/bundled-crds.ts'
import { checkCluster } from '../check/check.ts'
import type { CheckResult } from '../check/result.ts'
import {
  checkText,
  concernsText,
  protectionSentences,
  rollbackSentences,
  verdictText,
} from '../check/text.ts'
import { cannotStart, needsManualAction } from '../shared/execution/blocked.ts'
import { stepsText } from '../shared/execution/describe.ts'
import type { RolloutFlag } from '../shared/execution/flags.ts'
import { manifestOf } from '../shared/execution/manifests.ts'
import { refusalFor } from '../shared/planning/error.ts'
import { drainsAnyNode, willPatchInPlace } from '../shared/planning/in-place.ts'
import { nodesInProgress, type UpgradeProposal } from '../shared/planning/propose.ts'
import { missingAnnotations, type Target } from '../shared/planning/target.ts'
import { type Rehearsal, rehearse } from '../shared/rehearsal/rehearse.ts'
import { readSnapshot } from '../shared/rehearsal/snapshot.ts'
import { rehearsalSummary, rehearsalText } from '../shared/rehearsal/text.ts'
import { withManifests } from '../shared/rehearsal/unapplied-manifests.ts'
import { concurrencySuggestion } from './suggest-concurrency.ts'
import { inPlaceSuggestion } from './suggest-in-place.ts'

export interface Preview {
  /** The whole check and rehearsal, for a dry run or a refusal. */
  readonly details: readonly string[]
  /** The end of the confirmation. The check's verdict comes last, where it stays on the screen. */
  readonly summary: readonly string[]
  /** Why the upgrade must not start. */
  readonly refusal: string | undefined
}

/** Does not offer --ignore-check-errors, with which the rollout would only stall. */
function refusalOfController(
  { findings }: CheckResult,
  steps: readonly PathRelease[],
): string | undefined {
  const isRefused = findings.some(
    ({ code, severity }) =>
      severity === 'error' && (refusesRelease(code) || code === 'ReleaseBlocked'),
  )
  if (!isRefused) return undefined
  const other = steps.length > 0 ? ' To take other steps, add --via.' : ''
  return `The check did not pass, so nothing was changed. Fix that, and run this command again.${other}`
}

/** Applying a manifest keeps the annotations that it omits, but a rollback removes some. */
function withoutLifted(
  view: PlanView,
  changes: UpgradeProposal['changes'],
  target: Target,
): PlanView {
  const change = changes.find(({ plan }) => plan.metadata.uid === view.uid)
  if (view.plan === undefined || change === undefined) return view
  const { metadata } = view.plan
  const edits = missingAnnotations(change.plan, target)
  const kept = Object.entries(metadata.annotations).filter(([key]) => edits[key] !== null)
  return {
    ...view,
    plan: { ...view.plan, metadata: { ...metadata, annotations: Object.fromEntries(kept) } },
  }
}

export async function previewUpgrade(
  { process, settings, flags, kubectl }: Session<RolloutFlag>,
  { changes, target }: UpgradeProposal,
  signal: AbortSignal,
  steps: readonly PathRelease[] = [],
): Promise<Preview> {
  const isForced = flags['ignore-check-errors'] === true
  const isDryRun = flags['dry-run'] === true
  const isRollback = target.rollback !== undefined
  const { name: what, words } = isRollback ? OPERATIONS.rollback : OPERATIONS.upgrade
  const refuse = (problem: string): string | undefined =>
    isForced
      ? undefined
      : `${problem}, so nothing was changed. Fix that, or add --ignore-check-errors to ${words.verb} anyway.`
  const manifests = changes.map((change) => manifestOf(change, target))
  const skipped = new Set(target.skipped?.map(({ name }) => name))
  const amend = (cluster: ClusterState): ClusterState => {
    const nodes = cluster.nodes.filter(({ name }) => !skipped.has(name))
    const plans = cluster.plans.map((view) => withoutLifted(view, changes, target))
    return withManifests({ ...cluster, nodes, plans }, manifests)
  }
  const checked = await checkCluster(
    process,
    settings,
    { to: target.version, steps, images: target.images?.needed, amend, isRollback, kubectl },
    signal,
  )
  const failure =
    refusalToLoseObjects(checked.findings) ??
    (isForced ? undefined : refusalOfController(checked, steps)) ??
    (checked.verdict === 'Ready' ? undefined : refuse('The check did not pass'))
  // A rollback may skip its drains. How to turn protection on is in the details.
  const isProtected = checked.protection?.mode === 'Protect' && !isRollback
  const keepsAllPods =
    changes.some((change) => willPatchInPlace(change, target)) && !drainsAnyNode(changes, target)
  const suggestion = bullets(inPlaceSuggestion({ changes, target }, checked.findings))
  const previewWith = (
    whole: readonly string[],
    brief: readonly string[],
    rehearsal?: Rehearsal,
  ): Preview => ({
    details: [...checkText(checked, [], what), '', ...(whole.length === 0 ? [] : [...whole, ''])],
    summary: [
      ...bullets([
        ...(steps.length > 0 ? [] : stepsText(changes, rehearsal)),
        ...(isProtected && !keepsAllPods ? protectionSentences(checked) : []),
        ...rollbackSentences(checked),
      ]),
      '',
      ...brief,
      '',
      ...concernsText(checked),
      ...suggestion,
      checked.verdict === 'Ready' && rehearsal !== undefined && cannotStart(rehearsal)
        ? `The check found no errors, but the ${what} cannot start while it is blocked.`
        : verdictText(checked, what),
    ],
    refusal: failure,
  })
  if (failure !== undefined && !isDryRun) return previewWith(suggestion, [])
  const snapshot = await readSnapshot(process, settings, amend, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    return `cannot rehearse the ${what}: ${messageOf(error)}`
  })
  if (typeof snapshot === 'string') {
    if (isForced || failure !== undefined)
      return previewWith([`Warning: ${snapshot}`], [`Warning: ${snapshot}`])
    throw refusalFor(target)(
      snapshot,
      `Nothing was changed. Fix that, or add --ignore-check-errors to ${words.verb} without a rehearsal`,
    )
  }
  const keys = changes.map(({ plan }) => `${settings.namespace}/${plan.metadata.name}`)
  const rehearsal = await withDefaultSignals(() => rehearse(snapshot, keys))
  // A rehearsal assumes that a running Job succeeds, and the request must stop the next ones anyway.
  const isUncertain = isRollback && nodesInProgress(changes).length > 0
  const blocked =
    needsManualAction(rehearsal) && !isUncertain
      ? refuse('The rehearsal leaves nodes blocked')
      : undefined
  const faster = isRollback
    ? []
    : await withDefaultSignals(() => concurrencySuggestion(changes, snapshot, rehearsal))
  const cordoned = changes
    .flatMap(({ nodes }) => nodes)
    .filter((node) => cordonIsOurs(node) && keys.includes(recordOf(node).cordon?.plan ?? ''))
    .map(({ name }) => name)
  const brief = [...rehearsalSummary(rehearsal, 'upgrade', cordoned), ...bullets(faster)]
  return {
    ...previewWith(rehearsalText(rehearsal, cordoned), brief, rehearsal),
    refusal: failure ?? blocked,
  }
}
