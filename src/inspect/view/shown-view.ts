/** What the terminal, a pipe and the page say about a view. Routine notices are only in the JSON. */
import type { ComponentHealth } from '../../api/plan/status.ts'
import { formatTime } from '../../base/clock.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { headlineOf, HEADLINES, nodesOf, stageOf } from './headline.ts'
import { mergeOutages } from './merge-outages.ts'
import { withoutRepeatedWaits } from './notices.ts'
import type { Group, NodeRow, Notice, View } from './view.ts'

export interface ShownView {
  /** Its nodes are not marked for routine waits. */
  readonly view: View
  /** Gets a headline. Missing while the rollout simply proceeds. */
  readonly main: Notice | undefined
  readonly others: readonly Notice[]
  /** What Drover is doing, if no row shows that. */
  readonly activity: string | undefined
}

/** Any budget refuses the next eviction until the last pod's replacement is Ready. */
const REPLACEMENT_MS = 30_000

/** A chart or a workload has ten minutes, and usually needs less than two. A node has five. */
const DISTANT_DEADLINE_MS = 480_000

export function shownView(view: View): ShownView {
  const all = withoutRepeatedWaits(mergeOutages(view))
  const notices = all.filter((notice) => !isRoutineNotice(notice, view))
  const mainIndex = notices.findIndex((notice) => notice === all[0] || notice.topic === undefined)
  const distinct = withoutRepeatedCommands(notices)
  return withEndInWait({
    view: withPlainEnd(withoutReplacementWaits(view)),
    main: distinct[mainIndex],
    others: distinct.filter((_, index) => index !== mainIndex),
    activity: activityOf(view),
  })
}

/** A closed window and the time needed after it make one sentence. */
function withEndInWait(shown: ShownView): ShownView {
  const { main } = shown
  const { end, ...view } = shown.view
  if (main?.reason !== 'OutsideWindow' || main.retryAt === undefined) return shown
  if (end === undefined || 'after' in end || view.leftOut !== undefined) return shown
  const neededMs = Date.parse(end.at) - Date.parse(main.retryAt)
  if (neededMs <= 0) return shown
  const text = `${main.text}; then about ${formatSpan(neededMs)} to go`
  return { ...shown, view, main: { ...main, text } }
}

export function isRoutineNotice(notice: Notice, view: View): boolean {
  const { topic, situation } = notice
  if (topic === 'Rollback' || topic === 'Protected' || situation === 'ServerUpgrading') return true
  if (topic === 'Settling') return isSettlingAsUsual(view)
  const headline = headlineOf(notice, view)
  if (headline === HEADLINES.progressing || headline === HEADLINES.checking) return true
  return awaitsOtherRows(notice, view) || awaitsReplacement(notice, view)
}

/** Whatever delays the awaited nodes has its own notice. */
function awaitsOtherRows({ reason, stalled }: Notice, { kind, nodeCounts, path }: View): boolean {
  if (stalled === true) return false
  const hasBegun = nodeCounts.done > 0 || (path?.step ?? 0) > 1
  if (reason === 'Stepping') return nodeCounts.done < nodeCounts.selected && hasBegun
  // Under a policy, the agents' Plan has another version until the servers have finished a step.
  if (reason === 'WaitingForPlan') return path !== undefined
  // A restart has one Plan, whose agents wait for its servers.
  return kind === 'Restart' && reason === 'AheadOfServers'
}

function awaitsReplacement(notice: Notice, view: View): boolean {
  const { blockedBy = '', since } = notice
  if (headlineOf(notice, view) !== HEADLINES.drain || since === undefined) return false
  const waitedMs = Date.parse(view.now) - Date.parse(since)
  return blockedBy.startsWith('PodDisruptionBudget/') && waitedMs < REPLACEMENT_MS
}

function isSettlingAsUsual(view: View): boolean {
  const isUsual = ({ reason, deadline }: ComponentHealth): boolean => {
    if (reason === 'AwaitingCharts' || deadline === undefined) return true
    if (reason === 'Flapping') return false
    return Date.parse(deadline) - Date.parse(view.now) > DISTANT_DEADLINE_MS
  }
  const settling = view.plans
    .flatMap(({ health }) => health?.components ?? [])
    .filter(({ state }) => state === 'Settling')
  return stageOf(view) !== 'Done' && settling.every(isUsual)
}

function activityOf(view: View): string | undefined {
  const { say, nodes = [], nodeCounts, chartWait } = view
  if (say[0].situation === 'Unreachable') return undefined
  if (stageOf(view) === 'CheckingHealth') return "All nodes are done. Checking the cluster's health"
  if (nodeCounts.inFlight > 0) return undefined
  if (chartWait !== undefined && chartWait.to === undefined)
    return 'Waiting for charts and their pods before the agents begin'
  if (nodes.some(({ reason }) => reason === 'ClusterSettling'))
    return "Checking the cluster's health before the next node"
  return undefined
}

/** One retry or one edit may resolve several notices. The most important one shows it. */
function withoutRepeatedCommands(notices: readonly Notice[]): Notice[] {
  const shown = new Set<string>()
  return notices.map((notice) => {
    const run = notice.run?.filter(([, command]) => !shown.has(command))
    for (const [, command] of run ?? []) shown.add(command)
    return run === undefined ? notice : { ...notice, run }
  })
}

function withoutReplacementWaits(view: View): View {
  const waits = view.say.filter((notice) => awaitsReplacement(notice, view))
  if (waits.length === 0) return view
  const waiting = new Set(waits.filter(({ reason }) => reason === 'DrainBlocked').flatMap(nodesOf))
  const plainRow = (row: NodeRow): NodeRow =>
    waiting.has(row.name)
      ? { ...row, steps: row.steps.filter(([what]) => what !== 'DrainBlocked') }
      : row
  const plainGroup = (group: Group): Group => ({
    ...group,
    phases: group.nodes.map((name, at) => (waiting.has(name) ? 'W' : group.phases[at])).join(''),
  })
  const { nodes, groups } = view
  return {
    ...view,
    ...(nodes && { nodes: nodes.map(plainRow) }),
    ...(groups && { groups: groups.map(plainGroup) }),
  }
}

/** "Once unblocked" would refer to a wait that is not shown. */
function withPlainEnd(view: View): View {
  const { end, say, now } = view
  if (end === undefined || 'at' in end || end.after !== 'that') return view
  if (!isRoutineNotice(say[0], view)) return view
  return { ...view, end: { at: formatTime(Date.parse(now) + end.minutes * 60_000) } }
}
