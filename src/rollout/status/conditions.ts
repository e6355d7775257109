/**
 * The status of a Plan: SUC's conditions and fields, the conditions of kstatus, counts, and a
 * bounded list of nodes.
 */
import { ADDED_CONDITIONS, KSTATUS_CONDITIONS } from '../../api/plan/plan.ts'
import { isSystemAgentPlan } from '../../api/plan/rancher.ts'
import type {
  LeadingBlocker,
  NodeCounts,
  NodeStatus,
  PlanCondition,
  PlanStatus,
} from '../../api/plan/status.ts'
import { type Blocker, hasCause, isRoutine } from '../../api/reasons/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { ascending, inOrder } from '../../base/order.ts'
import { plural, upToFive } from '../../base/text.ts'
import { isDisabledByRancher } from '../guards/plan-eligibility.ts'
import { networkCondition } from '../probe/plan-state.ts'
import type { Moment } from '../reconcile/cluster-state.ts'
import type { NodeReport, PlanReport } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasCompleteCondition, type Rollout, type Stepping } from '../reconcile/rollout.ts'
import { type Verdict, verdictOfPlans } from '../verdict/verdict.ts'
import { healthStatus, workloadStatus } from './health.ts'
import { historyOf } from './history.ts'
import { replacementText } from './missing-revisions.ts'
import { mainBlocker, type Progress } from './progress.ts'
import { qualifiedStatus } from './qualified.ts'
import { hasSoak, type Unready, unreadyOf } from './soak.ts'
import { supervisedCondition } from './supervision.ts'

/**
 * @param before what the status shows now. Its time is kept, because a new leader knows only when
 *   it first saw the blocker itself.
 */
export function leadingBlocker(
  blocker: Blocker,
  node: string | undefined,
  before: LeadingBlocker | undefined,
  now: Moment,
): LeadingBlocker {
  const since = formatTime(blocker.since ?? now.wall)
  const same = before?.reason === blocker.reason && before.node === node
  return {
    reason: blocker.reason,
    message: blocker.message,
    since: same && before.since < since ? before.since : since,
    ...(node === undefined ? {} : { node }),
    endedBy: blocker.endedBy,
    ...(blocker.blockedBy === undefined ? {} : { blockedBy: blocker.blockedBy }),
    // Other blockers are checked again every few seconds, so their time would be outdated at once.
    ...(blocker.endedBy !== 'time' || blocker.retryAt === undefined
      ? {}
      : { retryAt: formatTime(blocker.retryAt) }),
  }
}

/** Longest list of nodes in the status. */
const MAX_NODE_STATUSES = 20

/** SUC's text. */
export const NOT_READY = 'plan is not valid and resolved'

export interface WantedCondition {
  readonly type: string
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason: string
  readonly message: string
}

export function planStatus(progress: Progress, reconcile: Reconcile): PlanStatus {
  const { now, cluster } = reconcile
  const { rollout, applying, queued, counts, leading, upcoming } = progress
  const { kstatus } = cluster.settings
  const old = rollout.plan.status
  const wanted = [
    ...conditions(progress, kstatus ? reconcile : undefined),
    ...[supervisedCondition(rollout, reconcile) ?? [], networkCondition(rollout) ?? []].flat(),
  ]
  // Drover's own conditions are removed when they do not apply, because nothing would update
  // them.
  const kept = old.conditions.filter(
    ({ type }) => !ADDED_CONDITIONS.has(type) && !wanted.some((other) => other.type === type),
  )
  const merged = [...kept, ...wanted.map((condition) => dated(condition, old.conditions, now))]
  // A complete Plan waits for nothing.
  const first = hasCompleteCondition(merged) ? undefined : leading
  const history = historyOf(progress, reconcile)
  const health = healthStatus(rollout, reconcile)
  const qualified = qualifiedStatus(rollout)
  return {
    conditions: merged,
    latestVersion: rollout.version === '' ? old.latestVersion : rollout.version,
    latestHash: rollout.hash === '' ? old.latestHash : rollout.hash,
    applying: [...applying].sort(),
    queued,
    observedGeneration: rollout.plan.metadata.generation,
    nodeCounts: counts,
    nodeStatuses: listedNodes(progress, reconcile),
    ...(first === undefined
      ? {}
      : { leadingHold: leadingBlocker(first.blocker, first.node, old.leadingHold, now) }),
    ...(history.length === 0 ? {} : { history }),
    ...(upcoming.length === 0 ? {} : { upcoming }),
    ...(health === undefined ? {} : { health }),
    ...(qualified.length === 0 ? {} : { qualified }),
    ...workloadStatus(rollout, reconcile),
  }
}

/** The verdict on the Plan's nodes after this reconcile, whose status may be written later. */
export function currentVerdict(progress: Progress, reconcile: Reconcile): Verdict {
  const { rollout, counts, leading } = progress
  const { plan } = rollout
  const status: PlanStatus = {
    latestVersion: rollout.version,
    latestHash: rollout.hash,
    applying: progress.applying,
    conditions: conditions(progress, reconcile),
    nodeCounts: counts,
    nodeStatuses: listedNodes(progress, reconcile),
    ...(leading && {
      leadingHold: leadingBlocker(leading.blocker, leading.node, undefined, reconcile.now),
    }),
  }
  return verdictOfPlans([{ ...plan, status }])
}

const listedNodes = ({ rollout, report }: Progress, reconcile: Reconcile): NodeStatus[] =>
  reconcile.once(`node statuses ${rollout.key}`, () => nodeStatuses(report, reconcile.now))

export const isSameCondition = (a: PlanCondition | undefined, b: PlanCondition): boolean =>
  a?.type === b.type &&
  a.status === b.status &&
  (a.reason ?? '') === (b.reason ?? '') &&
  (a.message ?? '') === (b.message ?? '')

/** With the times at which it was last written and last changed its status. */
export function dated(
  wanted: PlanCondition,
  old: readonly PlanCondition[],
  now: Moment,
): PlanCondition {
  const before = old.find((condition) => condition.type === wanted.type)
  const at = formatTime(now.wall)
  return {
    ...wanted,
    lastUpdateTime: isSameCondition(before, wanted) ? (before?.lastUpdateTime ?? at) : at,
    lastTransitionTime: before?.status === wanted.status ? (before.lastTransitionTime ?? at) : at,
  }
}

/** `reconcile` is undefined when the kstatus conditions are disabled. */
function conditions(progress: Progress, reconcile: Reconcile | undefined): WantedCondition[] {
  const { rollout } = progress
  const validated: WantedCondition =
    rollout.invalid === undefined
      ? { type: 'Validated', status: 'True', reason: 'PlanIsValid', message: '' }
      : { type: 'Validated', status: 'False', reason: 'Error', message: rollout.invalid }
  const complete = completeCondition(progress)
  // In the order in which SUC stores them.
  return [
    complete,
    validated,
    ...resolvedCondition(rollout),
    ...(reconcile === undefined ? [] : kstatusConditions(progress, complete, reconcile)),
  ]
}

function resolvedCondition(rollout: Rollout): WantedCondition[] {
  const { spec, status } = rollout.plan
  const by = spec.version !== undefined && spec.version !== '' ? 'Version' : 'Channel'
  const message = rollout.versionProblem?.message ?? replacementText(rollout) ?? ''
  const resolved = (is: WantedCondition['status'], reason: string): WantedCondition[] => [
    { type: 'LatestResolved', status: is, reason, message },
  ]
  if (rollout.version !== '') return resolved('True', by)
  if (rollout.versionProblem?.failed === true) return resolved('False', 'Error')
  // Clients of SUC read the condition as soon as it exists, so it is not added before there is a
  // result.
  return status.conditions.some(({ type }) => type === 'LatestResolved')
    ? resolved('Unknown', 'Resolving')
    : []
}

function completeCondition(progress: Progress): WantedCondition {
  const { rollout, applying, counts, awaitingLabel, failure, leading, closedBy } = progress
  const not = (reason: string, message: string): WantedCondition => ({
    type: 'Complete',
    status: 'False',
    reason,
    message,
  })
  const done = nodesDone(counts, rollout)
  if (rollout.invalid !== undefined || rollout.hash === '') return not('NotReady', NOT_READY)
  if (closedBy !== undefined) return not(closedBy.reason, closedBy.message)
  if (failure !== undefined) return not('JobFailed', failure)
  if (rollout.stepping !== undefined)
    return not('Stepping', steppingText(rollout.stepping, progress))
  if (applying.length > 0) return not('SyncJob', `${done}; ${inProgressText(applying)}`)
  if (counts.done === counts.selected && awaitingLabel.length > 0)
    return not('SyncJob', `${done}; waiting for Rancher to label ${upToFive(awaitingLabel)}`)
  const message = leftOut(rollout)
  const noNodes = counts.selected === 0 ? whyCompleteWithoutNodes(rollout) : undefined
  if (noNodes !== undefined)
    return { type: 'Complete', status: 'True', reason: 'Complete', message: message || noNodes }
  if (counts.selected > 0 && counts.done === counts.selected)
    return { type: 'Complete', status: 'True', reason: 'Complete', message }
  const first = leading?.blocker
  if (first?.reason === 'OutsideWindow') return not('Waiting', first.message)
  return first === undefined ? not('SyncJob', done) : not(first.reason, first.message)
}

/** Returns undefined if the Plan that selects no nodes has a blocker instead. */
function whyCompleteWithoutNodes(rollout: Rollout): string | undefined {
  if (rollout.unselectable !== undefined) return undefined
  if (!isDisabledByRancher(rollout)) return 'spec.nodeSelector matches no nodes'
  return isSystemAgentPlan(rollout.plan)
    ? 'Rancher disabled this Plan during a cluster upgrade; ' +
        "new nodes do not get Rancher's system agent until Rancher applies the Plan again"
    : undefined
}

/** The Plan is not complete before its last step. */
function steppingText(
  { target }: Stepping,
  { rollout, applying, counts, leading }: Progress,
): string {
  const [step, done] = [
    `intermediate version ${rollout.version} (target ${target})`,
    nodesDone(counts, rollout),
  ]
  if (applying.length > 0) return `${step}: ${done}; ${inProgressText(applying)}`
  const first = leading?.blocker
  if (first?.reason === 'Stepping') return first.message
  return `${step}: ${done}${first === undefined ? '' : `; ${first.reason}: ${first.message}`}`
}

const nodesDone = ({ done, selected }: NodeCounts, rollout: Rollout): string =>
  [`${done} of ${selected} nodes ${rollout.operation.words.done}`, leftOut(rollout)]
    .filter(Boolean)
    .join(', ')

function leftOut({ leftOut: nodes }: Rollout): string {
  const windows = nodes.filter((node) => node.windows).length
  const kinds = [
    [windows, 'Windows node'],
    [nodes.length - windows, 'virtual node'],
  ] as const
  return kinds
    .flatMap(([count, kind]) => (count === 0 ? [] : `${plural(count, kind)} skipped`))
    .join(', ')
}

/** The first five, by name. */
const inProgressText = (applying: readonly string[]): string =>
  `in progress: ${[...applying].sort().slice(0, 5).join(', ')}`

/** The Plan waits for its window or its release, or for a Plan that does. */
function waitsForOpening(first: Blocker | undefined, { rollouts }: Reconcile): boolean {
  if (first?.reason !== 'WaitingForPlan') return hasCause(first?.reason, 'Schedule')
  const other =
    rollouts.get(first.blockedBy?.replace('Plan/', '') ?? '')?.plan.status.conditions ?? []
  // A Plan that waits for its window has no kstatus conditions itself.
  return (
    other.some(({ type, status }) => type === 'Complete' && status !== 'True') &&
    !other.some(({ type }) => KSTATUS_CONDITIONS.has(type))
  )
}

function kstatusConditions(
  progress: Progress,
  complete: WantedCondition,
  reconcile: Reconcile,
): WantedCondition[] {
  const { rollout, counts, report, upcoming } = progress
  const tally = nodesDone(counts, rollout)
  if (progress.closedBy !== undefined) return closedConditions(complete)
  if (complete.status === 'True') {
    const unready = heldWithoutPolicy(upcoming) ?? unreadyOf(rollout)
    if (unready !== undefined) return unreadyConditions(unready, tally)
    return readyConditions(counts.selected === 0 ? 'NoMatchingNodes' : complete.reason, tally)
  }
  const stuck = whyStuck(progress)
  if (stuck !== undefined) return unreadyConditions(stuck, tally)
  // Without the conditions kstatus reports the Plan as current. Otherwise tools such as Flux would
  // wait for it until the window opens. With a soak, that is what they should do.
  const isIdle = counts.inFlight === 0
  if (isIdle && !hasSoak(rollout) && waitsForOpening(report.blockers[0], reconcile)) return []
  return progressingConditions(complete, tally)
}

function whyStuck({ stalled, failure }: Progress): Unready | undefined {
  // A stop by the policy is more informative than the last failure.
  if (failure !== undefined && stalled?.reason !== 'MaxFailuresExceeded')
    return { reason: 'NodeFailed', message: failure, isStuck: true }
  return stalled && { reason: stalled.reason, message: stalled.message, isStuck: true }
}

const readyConditions = (reason: string, progress: string): WantedCondition[] => [
  { type: 'Ready', status: 'True', reason, message: progress },
  { type: 'Reconciling', status: 'False', reason, message: progress },
  { type: 'Stalled', status: 'False', reason, message: '' },
]

const closedConditions = ({ reason, message }: WantedCondition): WantedCondition[] => [
  { type: 'Ready', status: 'False', reason, message },
  { type: 'Reconciling', status: 'False', reason, message },
  { type: 'Stalled', status: 'False', reason, message: '' },
]

const progressingConditions = (complete: WantedCondition, progress: string): WantedCondition[] => [
  { type: 'Ready', status: 'False', reason: complete.reason, message: complete.message },
  { type: 'Reconciling', status: 'True', reason: 'Progressing', message: progress },
  { type: 'Stalled', status: 'False', reason: 'Progressing', message: '' },
]

/** The Plan has stopped following its channel, and has no policy whose webhooks could be told. */
function heldWithoutPolicy(upcoming: Progress['upcoming']): Unready | undefined {
  const held = upcoming.findLast(({ reason }) => hasCause(reason, 'UnusablePolicy'))
  return held && { reason: held.reason, message: held.message, isStuck: true }
}

const unreadyConditions = (
  { reason, message, isStuck }: Unready,
  progress: string,
): WantedCondition[] => [
  { type: 'Ready', status: 'False', reason, message },
  { type: 'Reconciling', status: isStuck ? 'False' : 'True', reason, message: progress },
  { type: 'Stalled', status: isStuck ? 'True' : 'False', reason, message: isStuck ? message : '' },
]

const ORDER: Record<NodeReport['phase'], number> = {
  Failed: 0,
  Upgrading: 1,
  Verifying: 2,
  Draining: 3,
  Preflight: 4,
  Soaking: 5,
  Pending: 6,
  Done: 7,
}

/** What a node's main blocker means for its place within a phase, the most urgent first. */
const URGENCIES = ['NeedsOperator', 'Other', 'WaitsWithOthers'] as const

function urgencyOf({ blockers }: NodeReport, report: PlanReport): (typeof URGENCIES)[number] {
  const first = mainBlocker(blockers)
  if (first === undefined) return 'Other'
  const repeatsPlan = report.blockers.some(({ reason }) => reason === first.reason)
  if (isRoutine(first.reason) || repeatsPlan) return 'WaitsWithOthers'
  return first.endedBy === 'person' ? 'NeedsOperator' : 'Other'
}

function nodeStatuses(report: PlanReport, now: Moment): NodeStatus[] {
  return [...report.nodes]
    .filter(([, node]) => node.phase !== 'Done')
    .map(([name, node]) => ({ name, node, urgency: urgencyOf(node, report) }))
    .toSorted(
      inOrder(
        ascending(({ node }) => ORDER[node.phase]),
        ascending(({ urgency }) => URGENCIES.indexOf(urgency)),
      ),
    )
    .slice(0, MAX_NODE_STATUSES)
    .map(({ name, node }) => {
      const first = mainBlocker(node.blockers)
      return {
        name,
        phase: node.phase,
        since: formatTime(first?.since ?? now.wall),
        ...(first === undefined
          ? {}
          : { reason: first.reason, message: first.message, endedBy: first.endedBy }),
        ...(first?.blockedBy === undefined ? {} : { blockedBy: first.blockedBy }),
        // Rounded up, so that a small drift between the two clocks causes no write.
        ...(first?.failsAt === undefined
          ? {}
          : { failsAt: formatTime(Math.ceil(first.failsAt / 60_000) * 60_000) }),
      }
    })
}
