/**
 * Builds the view from the Plans and Nodes of a cluster. Blockers come from the Plans' status;
 * health.ts adds outages.
 */
import { operationOfKind, usualOperationOf } from '../../api/plan/operations.ts'
import type { NodeCounts } from '../../api/plan/status.ts'
import { pluginPrefixes } from '../../api/reasons/advice.ts'
import { shortVersion } from '../../api/releases/short-version.ts'
import { compareToTarget, compareVersionTexts, parseCore } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { upToFive } from '../../base/text.ts'
import { nodesAwaitingLabel } from '../../rollout/public/decisions.ts'
import { isPatchedInPlace } from '../../rollout/public/drains.ts'
import {
  isComplete,
  isServer,
  type NodeView,
  type PlanView,
  type Reconcile,
  unfinishedPlans,
  workOn,
} from '../../rollout/public/state.ts'
import { findChartGap, isCheckingHealth } from './cluster-waits.ts'
import {
  involvesAny,
  isAfterCompletion,
  isReconstructed,
  mainRolloutOf,
  recordedRollouts,
  type Rollouts,
  summarizeRollout,
  withEarlierSteps,
} from './current-rollout.ts'
import { deliveryNotices } from './delivery-notices.ts'
import { type Estimate, isDown, leftOutOf, scheduleOf } from './estimate.ts'
import { isHealthProblem, nodesOf } from './headline.ts'
import { type HealthInput, healthNotices } from './health.ts'
import { isInProgress, isOutdated, type ReadPlan, rowsOf, wavesOf, withPlus } from './node-rows.ts'
import { nodeWarnings } from './node-warnings.ts'
import { urgencyOf } from './notices.ts'
import { observedVerdict, VERDICT, type ViewWithVerdict } from './outcome.ts'
import { outlookOf } from './outlook.ts'
import { outlookNotices } from './outlook-notices.ts'
import { atStepOfFirst, pathProgressOf } from './path-progress.ts'
import { reconcileOf } from './pending-nodes.ts'
import { outdatedNotices, pausesOf, planNotices, withAwaitedPlans } from './plan-notices.ts'
import { countsOf, groupsOf, stateOfRow, statesByNode } from './row-states.ts'
import { withoutCommands } from './unreachable.ts'
import type { End, NodeRow, Notice, PlanRow, SkippedNode, View } from './view.ts'

/** With more nodes, rows would not fit on a screen. */
const MAX_ROWS = 40

const MAX_LISTED_ROLLOUTS = 10

export interface ViewInput extends HealthInput {
  /** Also the Plans that are not shown, because they may occupy nodes. Defaults to `plans`. */
  readonly allPlans?: readonly PlanView[]
  /** The caller may not read the RolloutPolicies. */
  readonly policiesUnknown?: boolean
  readonly cluster?: string | undefined
  /** Why the status may be out of date, such as a controller that is not running. */
  readonly warning?: Notice | undefined
  readonly estimate?: Estimate | undefined
}

export function viewOf(input: ViewInput): ViewWithVerdict {
  const { settings, plans, nodes, now, cluster, warning, estimate } = input
  const { namespace } = settings
  const { prefixes = pluginPrefixes(namespace) } = input
  const byName = new Map(nodes.map((node) => [node.name, node]))
  const readable = plans.filter(
    (view): view is ReadPlan => view.plan !== undefined && view.namespace === namespace,
  )
  const unfinished = unfinishedPlans(readable)
  const own = plansToShow(readable, unfinished)
  const policies = input.policiesUnknown === true ? undefined : (input.policies ?? [])
  const reconcile = reconcileOf({ ...input, plans: input.allPlans ?? plans, policies })
  const inNamespace = reconcile.cluster.plans.filter((view) => view.namespace === namespace)
  const recorded = recordedRollouts(inNamespace, nodes)
  const rollout = mainRolloutOf(own, recorded, now)
  const pathOf = ({ key }: ReadPlan): View['path'] => {
    const ofPlan = reconcile.rollouts.get(key)
    return ofPlan && pathProgressOf(ofPlan, recorded)
  }
  const inOrder = own
    .map((view) => ({ view, rows: rowsOf(view, reconcile, recorded) }))
    .map((plan) => ({ ...plan, order: planOrder(plan, byName) }))
    .toSorted((a, b) => a.order - b.order || a.view.name.localeCompare(b.view.name))
  const read = atStepOfFirst(inOrder, pathOf)
  const rows = read.flatMap((plan) => plan.rows)
  const states = statesByNode(rows)
  const nodeCounts = countsOf([...states.values()])
  const open = read.filter(({ view }) => unfinished.includes(view))
  const sources = { reconcile, nodes: byName, prefixes }
  const unreadable = plans.filter((view) => view.plan === undefined && view.namespace === namespace)
  const notices = planNotices([...unreadable, ...open.map(({ view }) => view)], sources)
  const finished = open.length + unreadable.length === 0
  const stepping = open.map(({ view }) => view).find(pathOf)
  const path = stepping && pathOf(stepping)
  // Under a policy, the agents' Plan reports the final target until the servers have a step.
  const versions = versionsOf(stepping ? [stepping] : read.map(({ view }) => view), rows, byName)
  // Plans may have different versions, and need not install Kubernetes.
  const allRunTarget = [...states.keys()].every(
    (name) => compareToTarget(byName.get(name)?.kubeletVersion ?? '', versions.to ?? '') === 0,
  )
  const progress =
    rancherNotice(open, nodeCounts, reconcile) ??
    summary(nodeCounts, finished, allRunTarget ? versions.to : undefined, namespace, rollout?.kind)
  const health = healthNotices({ ...input, plans: own })
  const problems = [
    ...(warning === undefined ? [] : [warning]),
    ...[...health, ...notices].filter(isHealthProblem),
  ]
  const upgrading = health.filter((notice) => !isHealthProblem(notice))
  // The summary is headed "Progressing", so it is left out while anything is wrong or a server may
  // be down.
  const ordered =
    problems.length === 0
      ? orderNotices(notices, upgrading[0] ?? progress, rows, open)
      : [
          ...problemsFirst(problems, notices),
          ...outdatedNotices(own),
          ...(nodeCounts.selected > 0 && finished ? [progress] : []),
        ]
  const say = [...ordered, ...pausesOf(own.filter(isComplete), sources)] as [Notice, ...Notice[]]
  const inPlace = own.filter((view) => skipsAllDrains(view, reconcile))
  const outlook = [
    ...outlookNotices(
      read.map(({ view }) => view),
      { command: prefixes.command, allPlans: reconcile.rollouts.size, inPlace },
    ),
    ...nodeWarnings(own, nodes),
    ...deliveryNotices(policies ?? [], prefixes.command),
  ]
  const endUnknown = open.length > 0 && isHealthProblem(say[0])
  const keys = new Set(open.map(({ view }) => view.key))
  const pending = rows
    .filter(({ phase }) => phase === 'Pending')
    .map(({ plan, name }) => `${namespace}/${plan} ${name}`)
  const schedule =
    estimate === undefined || open.length === 0 || endUnknown
      ? undefined
      : scheduleOf(estimate, keys, say, now, new Set(pending))
  const steps = rollout === undefined ? [] : withEarlierSteps(rollout, recorded)
  const end = finished ? endOf(timesOf(rows, steps, own)) : schedule?.end
  const skipped = rows.flatMap(asSkipped)
  const leftOut =
    estimate === undefined || schedule === undefined ? 0 : leftOutOf(estimate, keys, skipped, say)
  const withEstimate = (row: NodeRow): NodeRow => {
    const expected =
      row.phase === 'Done' || (row.skipped === true && (row.endedBy === 'person' || isDown(row)))
        ? undefined
        : schedule?.expected.get(`${namespace}/${row.plan} ${row.name}`)
    return expected === undefined ? row : { ...row, expected }
  }
  const servers = new Set(nodes.filter(isServer).map(({ name }) => name))
  const chartWait = findChartGap(
    rows.filter(({ name }) => servers.has(name)),
    rows.filter(({ name }) => !servers.has(name)),
    own,
  )
  const [first, ...others] = withOutlook(say, outlook, finished)
  return {
    [VERDICT]: observedVerdict(
      withAwaitedPlans([...unreadable, ...readable], reconcile),
      reconcile,
      rows,
    ),
    now: formatTime(now),
    ...(cluster === undefined ? {} : { cluster }),
    command: prefixes.command,
    ...withoutBuild(versions),
    ...(path && rollout?.kind !== 'Rollback' && { path }),
    ...(rollout && { rollout: rollout.id, kind: rollout.kind }),
    ...(rollout?.kind === 'Rollback' && hasEarlierJob(own, nodes) && { stillUpgrading: true }),
    ...(finished && isCheckingHealth(readable, now) && { checkingHealth: true }),
    ...(chartWait && rollout?.kind === 'Upgrade' && { chartWait }),
    say: [first, ...(first.situation === 'Unreachable' ? others.map(withoutCommands) : others)],
    ...(end === undefined ? {} : { end }),
    ...(endUnknown ? { endUnknown } : {}),
    ...(leftOut === 0 ? {} : { leftOut }),
    nodeCounts,
    plans: read.map(({ view, rows: ofPlan }) => planRow(view, ofPlan)),
    ...(rows.length > MAX_ROWS
      ? {
          inProgress: rows.filter(isInProgress).map(({ name, phase }) => ({ name, phase })),
          groups: groupsOf(
            states,
            byName,
            new Set([...problems, ...notices].flatMap(nodesOf)),
            skipped,
          ),
        }
      : { nodes: withVersions(rows.map(withEstimate), byName, versions.to) }),
    ...(skipped.length === 0 ? {} : { skipped }),
    ...lastRollouts(readable, recorded),
  }
}

/** The Plan of a restart stays for its history. Beside others, it would only list each node twice. */
function plansToShow(
  views: readonly ReadPlan[],
  unfinished: readonly ReadPlan[],
): readonly ReadPlan[] {
  const current = views.filter(
    (view) => unfinished.includes(view) || usualOperationOf(view.plan).changesSoftware,
  )
  return current.length === 0 ? views : current
}

function skipsAllDrains({ key }: ReadPlan, { rollouts }: Reconcile): boolean {
  const rollout = rollouts.get(key)
  if (rollout === undefined) return false
  return [...rollout.selected.values()].every((node) => isPatchedInPlace(rollout, node))
}

function withVersions(
  rows: readonly NodeRow[],
  nodes: ReadonlyMap<string, NodeView>,
  target = '',
): NodeRow[] {
  const versionOf = ({ name }: NodeRow): string => nodes.get(name)?.kubeletVersion ?? ''
  const all = [...new Set([target, ...rows.map(versionOf)])]
  return rows.map((row) => ({ ...row, version: shortVersion(versionOf(row), all) }))
}

const hasEarlierJob = (plans: readonly ReadPlan[], nodes: readonly NodeView[]): boolean =>
  plans.some(({ key, plan }) =>
    nodes.some((node) => {
      const work = workOn(node, key)
      return work?.startedAt !== undefined && work.hash !== plan.status.latestHash
    }),
  )

function lastRollouts(plans: readonly ReadPlan[], recorded: Rollouts): Pick<View, 'history'> {
  const last = recorded.filter((rollout) => involvesAny(rollout, plans)).slice(-MAX_LISTED_ROLLOUTS)
  return last.length === 0 ? {} : { history: last.map(summarizeRollout) }
}

const asSkipped = ({
  name,
  plan,
  skipped,
  reason = '',
  endedBy = 'cluster',
  message = '',
}: NodeRow): SkippedNode[] => (skipped === true ? [{ name, plan, reason, endedBy, message }] : [])

/** Plans for servers come first, as in a rollout. */
const planOrder = (
  { rows }: { readonly rows: readonly NodeRow[] },
  nodes: ReadonlyMap<string, NodeView>,
): number => (rows.some(({ name }) => nodes.get(name)?.controlPlane === true) ? 0 : 1)

/** A node's failure comes before its outage, because the failure says what to do. */
function problemsFirst(problems: readonly Notice[], notices: readonly Notice[]): Notice[] {
  const failuresOf = ({ node }: Notice): Notice[] =>
    notices.filter((other) => other.failed === true && node !== undefined && other.node === node)
  return [
    ...new Set([...problems.flatMap((problem) => [...failuresOf(problem), problem]), ...notices]),
  ]
}

const BEFORE_SUMMARY: ReadonlySet<Notice['topic']> = new Set([
  'RunsWithdrawn',
  'Settling',
  'NotReturned',
] as const)

/**
 * A degraded cluster comes first, unless an outage or a failure may be its cause. Other warnings
 * come only before the summary of a finished rollout.
 */
function withOutlook(say: View['say'], outlook: readonly Notice[], finished: boolean): View['say'] {
  const [first] = say
  const leads = ({ topic }: Notice): boolean =>
    topic === 'Degraded' || (finished && BEFORE_SUMMARY.has(topic))
  // The notice of this blocker has the same message, and says what to do.
  const isStopped = say.some(({ reason }) => reason === 'ClusterDegraded')
  const shown = outlook.filter(({ topic }) => !isStopped || topic !== 'Degraded')
  const leading = isHealthProblem(first) || first.failed === true ? [] : shown.filter(leads)
  // New Plans all wait for the same reason, and the line about the release says when they start.
  const scheduled = outlook.flatMap(({ topic, plans = [] }) => (topic === 'Upcoming' ? plans : []))
  const others = say.filter(
    ({ reason, plan = '' }) => reason !== 'ReleasePending' || !scheduled.includes(plan),
  )
  return [...new Set([...leading, first, ...others, ...shown])] as [Notice, ...Notice[]]
}

const needsManualAction = (notice: Notice): boolean => urgencyOf(notice) <= 1

/**
 * A notice that needs manual action comes first if no node is in progress, or if such nodes occupy
 * a tenth of the slots. Otherwise the summary comes first.
 */
function orderNotices(
  notices: readonly Notice[],
  progress: Notice,
  rows: readonly NodeRow[],
  open: readonly { readonly view: ReadPlan }[],
): Notice[] {
  const blocked = new Set(notices.flatMap(nodesOf))
  const paused = new Set(notices.flatMap(({ reason, plan }) => (reason === 'Paused' ? [plan] : [])))
  const inProgress = rows.filter(
    (row) => isInProgress(row) && !blocked.has(row.name) && !paused.has(row.plan),
  ).length
  const slots = open.reduce((sum, { view }) => sum + (view.plan.spec.concurrency ?? 0), 0)
  const manual = new Set(notices.filter(needsManualAction).flatMap(nodesOf))
  const occupied = rows.filter(({ phase, name }) => phase !== 'Pending' && manual.has(name)).length
  const [first] = notices
  // While images are pulled for the next nodes, the rollout does not wait for a node that it skips.
  const pulls =
    rows.some(({ reason }) => reason === 'Pulling') &&
    rows.some(({ name, skipped }) => skipped === true && name === first?.node)
  const leads =
    first !== undefined &&
    ((inProgress === 0 && !pulls) || (needsManualAction(first) && occupied >= slots / 10))
  if (!leads) return [progress, ...notices]
  return progress.situation === undefined ? [...notices] : [...notices, progress]
}

/** All selected nodes are done, and the others are not selected yet. */
function rancherNotice(
  open: readonly { readonly view: ReadPlan }[],
  { selected, done }: NodeCounts,
  reconcile: Reconcile,
): Notice | undefined {
  if (done < selected) return undefined
  const names = open
    .flatMap(({ view }) => reconcile.rollouts.get(view.key) ?? [])
    .flatMap((rollout) => nodesAwaitingLabel(rollout, reconcile))
  if (names.length === 0) return undefined
  const text = `Rancher has not labeled ${upToFive(names.toSorted())} for the upgrade yet`
  return { text, endedBy: 'cluster' }
}

function summary(
  { selected, done, inFlight }: NodeCounts,
  complete: boolean,
  to: string | undefined,
  namespace: string,
  kind: View['kind'],
): Notice {
  if (selected === 0) return { text: `No Plan in namespace ${namespace} selects any node` }
  if (!complete) {
    const inProgress = inFlight === 0 ? '' : `, ${inFlight} in progress`
    const verb = operationOfKind(kind).words.done
    return { text: `${done} of ${selected} nodes ${verb}${inProgress}` }
  }
  if (kind === 'Restart' && to === undefined) return { text: 'The restart is complete' }
  if (selected === 1) return { text: `The selected node ${to ? `runs ${to}` : 'is up to date'}` }
  return { text: `All ${selected} nodes ${to ? `run ${to}` : 'are up to date'}` }
}

function versionsOf(
  plans: readonly ReadPlan[],
  rows: readonly NodeRow[],
  nodes: ReadonlyMap<string, NodeView>,
): Pick<View, 'from' | 'to'> {
  const newest = (texts: readonly string[], sign: 1 | -1): string | undefined =>
    [...new Set(texts)]
      .filter((text) => text !== '')
      .toSorted((a, b) => sign * (compareVersionTexts(b, a) ?? 0))[0]
  const targets = plans.map(({ plan }) => withPlus(plan.status.latestVersion))
  const to =
    newest(
      targets.filter((text) => parseCore(text)),
      1,
    ) ?? newest(targets, 1)
  const from = newest(
    rows.flatMap(({ phase, name }) =>
      phase === 'Done' ? [] : [nodes.get(name)?.kubeletVersion ?? ''],
    ),
    -1,
  )
  return { ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) }
}

/**
 * Drops the build suffix, unless it is the only difference, as from `v1.33.4+rke2r1` to
 * `v1.33.4+rke2r2`.
 */
function withoutBuild(versions: Pick<View, 'from' | 'to'>): Pick<View, 'from' | 'to'> {
  const short = Object.entries(versions).map(
    ([name, version]) => [name, version.replace(/\+.*/, '')] as const,
  )
  return versions.from !== versions.to && short[0]?.[1] === short[1]?.[1]
    ? versions
    : Object.fromEntries(short)
}

/**
 * The known times of a complete rollout, in order. The rows lack earlier attempts and steps, and
 * the records cannot tell the shown Plans from others.
 */
function timesOf(rows: readonly NodeRow[], steps: Rollouts, shown: readonly ReadPlan[]): string[] {
  const rollout = steps.at(-1)
  const ofRows = rows.map((row) => row.steps.map(([, at]) => at))
  if (rollout === undefined || isReconstructed(rollout)) return ofRows.flat().toSorted()
  const belongs = (times: readonly string[]): boolean =>
    times.some((at) => at >= rollout.startedAt) && !isAfterCompletion(times[0] ?? '', rollout)
  const names = new Set(shown.map(({ name }) => name))
  const ofRecords = steps
    .filter(({ parts }) => parts.every(({ plan }) => names.has(plan.metadata.name)))
    .flatMap(({ startedAt, endedAt = startedAt }) => [startedAt, endedAt])
  return [...ofRows.filter(belongs).flat(), ...ofRecords].toSorted()
}

/** When the last node was done, and how long after the first one was claimed. */
function endOf(times: readonly string[]): End | undefined {
  const [first, last] = [times[0], times.at(-1)]
  if (first === undefined || last === undefined) return undefined
  const seconds = Math.round((Date.parse(last) - Date.parse(first)) / 1000)
  return { at: last, minutes: Math.round(seconds / 60), ...(seconds < 60 && { seconds }) }
}

function planRow(view: ReadPlan, rows: readonly NodeRow[]): PlanRow {
  const { plan } = view
  // The counts in the status may be some seconds older than the rows.
  const nodeCounts = countsOf(rows.map(stateOfRow))
  const waves = wavesOf(view).map(({ name }) => name)
  return {
    name: plan.metadata.name,
    concurrency: plan.spec.concurrency ?? 0,
    nodeCounts,
    ...(isComplete(view) ? { complete: true } : {}),
    ...(isOutdated(view) ? { outdated: true } : {}),
    ...(waves.length === 0 ? {} : { waves }),
    ...outlookOf(view),
  }
}
