/** Checks and rehearses the Plans that `drover upgrade` or `drover rollback` would write. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { hasCause, refusesRelease } from '../../api/reasons/reasons.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import { messageOf } from '../../base/errors.ts'
import { upToFive } from '../../base/text.ts'
import type { Session } from '../../cli/connect.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import {
  type ClusterState,
  cordonIsOurs,
  isLabeledServer,
  type PlanView,
  recordOf,
} from '../../rollout/public/state.ts'
import { refusalToLoseObjects } from '../check/bundled-crds.ts'
import { checkCluster } from '../check/check.ts'
import {
  findingConcerns,
  isOneWayUpgrade,
  rollbackConcerns,
  uncheckedConcerns,
} from '../check/concerns.ts'
import type { Concern } from '../check/draw-concerns.ts'
import type { CheckResult } from '../check/result.ts'
import { checkText } from '../check/text.ts'
import { needsManualAction } from '../../operate/execution/blocked.ts'
import { isPaused, stepsText } from '../../operate/execution/describe.ts'
import type { RolloutFlag } from '../../operate/execution/flags.ts'
import { manifestOf } from '../../operate/execution/manifests.ts'
import { refusalFor } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { nodesInProgress, type UpgradeProposal } from '../../operate/planning/propose.ts'
import { missingAnnotations, type Target } from '../../operate/planning/target.ts'
import {
  cordonedAtEnd,
  isIncomplete,
  type Rehearsal,
  rehearse,
} from '../../inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../inspect/rehearsal/snapshot.ts'
import { rehearsalText } from '../../inspect/rehearsal/text.ts'
import { withManifests } from '../../inspect/rehearsal/unapplied-manifests.ts'
import { forecastConcerns, forecastRows } from './forecast.ts'
import { concurrencySuggestion } from './suggest-concurrency.ts'
import { inPlaceSuggestion } from './suggest-in-place.ts'

export interface Preview {
  /** The whole check and rehearsal, for a dry run. */
  readonly details: readonly string[]
  /** These three are part of the confirmation. */
  readonly rows: readonly LabeledRow[]
  readonly concerns: readonly Concern[]
  readonly isOneWay: boolean
  /** Why the upgrade must not start. */
  readonly refusal: PreviewRefusal | undefined
}

interface PreviewRefusal {
  readonly message: string
  readonly concerns: readonly Concern[]
}

/** For a rollout that has begun, where the check would report the nodes that it restarts. */
export const NO_PREVIEW: Preview = {
  details: [],
  rows: [],
  concerns: [],
  isOneWay: false,
  refusal: undefined,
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

interface PreviewOptions {
  readonly steps?: readonly PathRelease[]
  /** The confirmation has its own advice for these. */
  readonly downNodes?: readonly string[]
  /** No node changes its version. */
  readonly onlyCancels?: boolean
}

/** Leaves out the blockers if the confirmation says all about them in its own words. */
function withoutExplained(
  rehearsal: Rehearsal,
  changes: UpgradeProposal['changes'],
  { downNodes = [], onlyCancels = false }: PreviewOptions,
): Rehearsal {
  if (needsManualAction(rehearsal)) return rehearsal
  const left = rehearsal.left.flatMap(({ names }) => names)
  const areAllDown = left.length > 0 && left.every((name) => downNodes.includes(name))
  const isOnlyPaused =
    changes.some(({ plan }) => isPaused(plan)) &&
    rehearsal.blockers.every(({ reason }) => reason === 'Paused' || hasCause(reason, 'EarlierPlan'))
  const isExplained = areAllDown || (onlyCancels && isOnlyPaused)
  return isExplained ? { ...rehearsal, left: [], blockers: [] } : rehearsal
}

export async function previewUpgrade(
  { process, settings, flags, command, kubectl }: Session<RolloutFlag>,
  { changes, target }: UpgradeProposal,
  inventory: Inventory,
  signal: AbortSignal,
  options: PreviewOptions = {},
): Promise<Preview> {
  const { steps = [], downNodes = [] } = options
  const isForced = flags['ignore-check-errors'] === true
  const isDryRun = flags['dry-run'] === true
  const isRollback = target.rollback !== undefined
  const operation = isRollback ? OPERATIONS.rollback : OPERATIONS.upgrade
  const { name: what, words } = operation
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
  // A refusal is shown without the confirmation's advice.
  const explained = failure === undefined ? downNodes : []
  const ofCheck = previewOfCheck(checked, { changes, target }, inventory, failure, explained)
  if (failure !== undefined && !isDryRun) return ofCheck
  const snapshot = await readSnapshot(process, settings, amend, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    return `cannot rehearse the ${what}: ${messageOf(error)}`
  })
  if (typeof snapshot === 'string') {
    if (isForced || failure !== undefined)
      return { ...ofCheck, concerns: [{ kind: 'Risk', text: snapshot }, ...ofCheck.concerns] }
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
  const unchanged = cordoned.filter((name) => !rehearsal.upgrades.some(({ node }) => node === name))
  const kept =
    unchanged.length > 0 && isIncomplete(rehearsal)
      ? await withDefaultSignals(() => cordonedAtEnd(snapshot))
      : []
  const released = unchanged.filter((name) => !kept.includes(name))
  const uncordons: LabeledRow[] =
    released.length === 0 ? [] : [['Cordon', `${upToFive(released)} will be uncordoned`]]
  // A rollback waits for a window only on request.
  const startCommand = isRollback ? undefined : `${command} start`
  const unexplained = withoutExplained(rehearsal, changes, options)
  const forecast = forecastConcerns(unexplained, operation, ofCheck.concerns)
  const policySteps = steps.length > 0 ? [] : stepsText(changes, rehearsal)
  const concerns = [...policySteps.map(asNote), ...ofCheck.concerns, ...forecast]
  return {
    details: [...ofCheck.details, ...rehearsalText(rehearsal, cordoned), ''],
    rows: [...uncordons, ...forecastRows(rehearsal, startCommand), ...faster],
    concerns,
    isOneWay: ofCheck.isOneWay,
    refusal: ofCheck.refusal ?? refusalWith(blocked, concerns),
  }
}

const asNote = (text: string): Concern => ({ kind: 'Note', text })

const refusalWith = (
  message: string | undefined,
  concerns: readonly Concern[],
): PreviewRefusal | undefined => (message === undefined ? undefined : { message, concerns })

function previewOfCheck(
  checked: CheckResult,
  proposal: Pick<UpgradeProposal, 'changes' | 'target'>,
  { nodes }: Inventory,
  failure: string | undefined,
  explainedNodes: readonly string[],
): Preview {
  const { version, rollback } = proposal.target
  const versions = [version.text, ...new Set(nodes.map(({ kubeletVersion }) => kubeletVersion))]
  const servers = nodes.filter(isLabeledServer).length
  const explained = new Set(explainedNodes.map((name) => `Node/${name}`))
  // The confirmation has a sentence of its own about the only server.
  const problems = checked.findings
    .filter(({ code }) => servers !== 1 || code !== 'EtcdNotRedundant')
    .filter(({ code, object = '' }) => code !== 'NodeNotReady' || !explained.has(object))
  const findings = [
    ...uncheckedConcerns(checked, checked.verdict === 'Unknown' ? 'WithCauses' : 'NamesOnly'),
    ...inPlaceSuggestion(proposal, checked.findings).map(asNote),
    ...findingConcerns(problems, { versions }),
  ]
  return {
    details: [...checkText(checked, [], rollback === undefined ? 'upgrade' : 'rollback'), ''],
    rows: [],
    concerns: [...findings, ...rollbackConcerns(checked, servers)],
    isOneWay: isOneWayUpgrade(checked),
    refusal: refusalWith(failure, findings),
  }
}
