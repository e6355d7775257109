/**
 * What the cluster records about the current or last rollout, as `drover report -o json` prints it.
 * All keys are released names. A value that is not recorded is undefined, and never estimated.
 */
import { ANNOTATION_APPROVE } from '../../api/names.ts'
import type { NodeUpgrade } from '../../api/plan/status.ts'
import { isAtListedStep } from '../../api/state/upgrade-path.ts'
import { formatTime } from '../../base/clock.ts'
import type { Settings } from '../../base/settings.ts'
import { withoutPassword } from '../../base/url.ts'
import { isVerifiedByKubelet } from '../../rollout/public/decisions.ts'
import {
  areNodesDone,
  MAX_UPGRADES,
  type NodeView,
  type Reconcile,
  recordOf,
  type Verdict,
  type VerdictState,
  workOn,
} from '../../rollout/public/state.ts'
import {
  type ListedRollout,
  listedRollout,
  notesOnRecords,
  plansWithNames,
} from '../history/list.ts'
import { type Hold, holdsOf, type HoldSources } from '../../operate/actions/holds.ts'
import {
  currentRolloutOf,
  currentRolloutsOf,
  currentUpgradesOf,
  mainRolloutOf,
  recordedRollouts,
  type Rollouts,
  withEarlierSteps,
} from '../../inspect/view/current-rollout.ts'
import { isInProgress, type ReadPlan, rowsOf, withPlus } from '../../inspect/view/node-rows.ts'
import { observedVerdict } from '../../inspect/view/outcome.ts'
import { type Outlook, outlookOf } from '../../inspect/view/outlook.ts'
import { reconcileOf } from '../../inspect/view/pending-nodes.ts'
import type { NodeRow } from '../../inspect/view/view.ts'
import {
  type Period,
  periodSpanning,
  secondsBetween,
  timesOfPlan,
  timesOfReport,
} from './period.ts'

const OUTCOMES = {
  Failed: 'Failed',
  Unreadable: 'Unknown',
  Aborted: 'Aborted',
  Stalled: 'Stalled',
  NodeLost: 'Failed',
  Held: 'Stalled',
  Unreported: 'Unknown',
  Paused: 'Paused',
  NamespaceHeld: 'Stalled',
  AwaitingApproval: 'Stalled',
  Running: 'InProgress',
  Waiting: 'Waiting',
  Starting: 'Waiting',
  // The outcome is about the nodes. Damage is reported beside it.
  Degraded: 'Complete',
  Complete: 'Complete',
  Abandoned: 'Aborted',
} as const satisfies Record<VerdictState, string>

type Outcome = (typeof OUTCOMES)[VerdictState] | 'NoNodes'

export interface Report extends Period {
  readonly now: string
  readonly cluster: string | undefined
  readonly namespace: string
  readonly kind: ListedRollout['kind'] | undefined
  /** Only an earlier rollout can be `Superseded`. */
  readonly outcome: Outcome | 'Superseded'
  /** The records of the Plans' rollouts, with earlier steps through minor versions. */
  readonly rollouts: readonly ListedRollout[]
  readonly plans: readonly ReportedPlan[]
  readonly holds: readonly Hold[]
  /** Applications that crash, and what the report cannot know, as sentences. */
  readonly notes: readonly string[]
}

export interface ReportedPlan extends Period, Outlook {
  readonly name: string
  readonly outcome: Outcome
  /** The ID of its rollout, once that has begun. */
  readonly rollout: string | undefined
  /** The earlier versions of those nodes for which the cluster still has them. */
  readonly from: readonly string[]
  readonly to: string | undefined
  /** The final target, while `to` is an intermediate version. */
  readonly finalTarget: string | undefined
  readonly hash: string | undefined
  readonly policy: string | undefined
  /** The values of drover.io/approve for this hash. */
  readonly approvals: readonly string[]
  readonly blocker: string | undefined
  readonly nodes: readonly ReportedNode[]
  /** The history's finished upgrades of earlier rollouts. */
  readonly earlier: readonly { readonly name: string; readonly to: string; readonly end: string }[]
}

export interface ReportedNode {
  readonly name: string
  readonly result: 'Done' | 'Failed' | 'InProgress' | 'Skipped' | 'Pending'
  readonly wave: string | undefined
  readonly from: string | undefined
  /** What the kubelet reports now. */
  readonly version: string
  readonly ready: boolean
  readonly cordoned: boolean
  readonly start: string | undefined
  /** When the upgrade itself started, after any drain. */
  readonly upgradeStart: string | undefined
  readonly end: string | undefined
  readonly seconds: number | undefined
  readonly drainSkipped: true | undefined
  readonly attempts: number | undefined
  readonly reason: string | undefined
  readonly message: string | undefined
  readonly log: string | undefined
  /** The etcd snapshot that was taken before the upgrade. */
  readonly snapshot: string | undefined
}

export interface ReportOptions {
  readonly settings: Settings
  /** Names of Plans; empty for all. */
  readonly plans: readonly string[]
  readonly cluster: string | undefined
  readonly now: number
  /** Why the status may be out of date, such as a controller that is not running. */
  readonly warning?: string | undefined
}

/** @throws CommandError `NotFound` when a named Plan does not exist */
export function reportOf(inventory: HoldSources, options: ReportOptions): Report {
  const { settings, plans: names, cluster, now, warning } = options
  const { namespace, policies, nodes } = inventory
  const views = plansWithNames(inventory, names)
  const recorded = recordedRollouts(inventory.plans, nodes)
  const current = currentRolloutsOf(views, recorded)
  const steps = [...new Set(current.flatMap((rollout) => withEarlierSteps(rollout, recorded)))]
  const rollouts = steps.map(listedRollout)
  const reconcile = reconcileOf({ settings, plans: inventory.plans, nodes, policies, now })
  const { holds, notes } = holdsOf({ ...inventory, plans: views })
  const readable = views.filter((view): view is ReadPlan => view.plan !== undefined)
  const rows = readable.flatMap((view) => rowsOf(view, reconcile, recorded))
  const plans = readable
    .map((view) =>
      planReport(
        view,
        rows.filter(({ plan }) => plan === view.name),
        reconcile,
        recorded,
      ),
    )
    .toSorted(
      (a, b) => Number(!a.start) - Number(!b.start) || (a.start ?? '').localeCompare(b.start ?? ''),
    )
  const verdict = observedVerdict(views, reconcile, rows)
  const main = mainRolloutOf(views, recorded, now)
  const all = plans.flatMap((plan) => plan.nodes)
  // A restart that was given up is the subject of the report until another rollout begins.
  const isAboutAbort =
    areNodesDone(verdict) && main?.kind === 'Restart' && main.outcome === 'Aborted'
  const outcome = isAboutAbort ? OUTCOMES.Abandoned : outcomeOf(verdict, all)
  const selected = new Set(all.map(({ name }) => name))
  return {
    now: formatTime(now),
    cluster,
    namespace,
    kind: main?.kind,
    outcome,
    ...periodSpanning(timesOfReport(plans, steps), outcome === 'Complete'),
    rollouts,
    plans,
    holds: holds.filter(({ kind, name }) => kind !== 'Node' || selected.has(name)),
    notes: [
      ...(warning === undefined ? [] : [`${warning}. The status may be out of date.`]),
      // The section of each Plan shows the other damage, as its health.
      ...verdict.damage
        .filter(({ to }) => to === 'Applications')
        .map(({ message }) => `The cluster is degraded: ${message}.`),
      ...notes,
      ...nodes.flatMap(({ name, record }) =>
        record?.is === 'Failed' && selected.has(name)
          ? `The record of node ${name} cannot be read.`
          : [],
      ),
      ...notesOnRecords(views, rollouts),
      ...plans.flatMap(notesOn),
      LIMITS,
    ],
  }
}

const LIMITS =
  "A node's times are those of its last attempt, and only its last failure is recorded. The cluster does not keep pauses and holds that have ended, or nodes that a Plan no longer selects."

function notesOn({ name, outcome, nodes, earlier }: ReportedPlan): string[] {
  const untimed = nodes.filter(lacksTimes).length
  return [
    outcome === 'Unknown' && `The controller has not reported on the current spec of Plan ${name}.`,
    earlier.length > 0 &&
      `The times of Plan ${name} exclude its earlier rollouts, including those to intermediate versions.`,
    untimed > 0 &&
      `Plan ${name} has no start time for ${untimed} of its ${nodes.length} nodes. Its history keeps only the last ${MAX_UPGRADES} upgrades, and omits nodes that were already up to date, were repaired by hand, or were started by another controller.`,
  ].filter((note) => note !== false)
}

function planReport(
  view: ReadPlan,
  rows: readonly NodeRow[],
  reconcile: Reconcile,
  recorded: Rollouts,
): ReportedPlan {
  const { name, key, plan, state } = view
  const { latestHash, latestVersion, history = [], leadingHold } = plan.status
  const rules = reconcile.rollouts.get(key)?.rules
  const kubernetes = rules !== undefined && isVerifiedByKubelet(plan, latestVersion, rules)
  const rollout = currentRolloutOf(plan, recorded)
  const current = currentUpgradesOf(plan, recorded)
  const upgrades = new Map(current.map((entry) => [entry.node, entry]))
  const nodes = rows.flatMap((row) => {
    const node = reconcile.nodeNamed(row.name)
    return node === undefined ? [] : nodeReport(view, row, node, upgrades.get(row.name), kubernetes)
  })
  const outcome = outcomeOf(observedVerdict([view], reconcile, rows), nodes)
  const { policy, step } = (state.is === 'Ok' && state.value) || {}
  const isPolicyStep =
    step?.version === latestVersion && withPlus(latestVersion) !== withPlus(plan.spec.version ?? '')
  const isStep = isPolicyStep || isAtListedStep(plan)
  const times = nodes.map((node) => ({
    start: node.start,
    end: node.end,
    partial: lacksTimes(node),
  }))
  return {
    name,
    outcome,
    rollout: rollout?.id,
    from: [...new Set(nodes.flatMap(({ from }) => from ?? []))].toSorted(),
    to: withPlus(latestVersion) || undefined,
    finalTarget: isStep ? plan.spec.version || withoutPassword(plan.spec.channel ?? '') : undefined,
    hash: latestHash || undefined,
    ...periodSpanning(timesOfPlan(name, times, rollout), outcome === 'Complete'),
    policy: policy?.hash === latestHash ? policy.name : undefined,
    approvals: (plan.metadata.annotations[ANNOTATION_APPROVE] ?? '')
      .split(',')
      .map((value) => value.trim())
      .filter((value) => latestHash !== '' && value.startsWith(latestHash.slice(0, 8))),
    blocker: leadingHold && `${leadingHold.reason}: ${leadingHold.message}`,
    nodes,
    earlier: history
      .filter((entry) => !current.includes(entry))
      .flatMap(({ node, version, doneAt }) =>
        doneAt === undefined ? [] : { name: node, to: withPlus(version), end: doneAt },
      ),
    ...outlookOf(view),
  }
}

const outcomeOf = (verdict: Verdict, nodes: readonly ReportedNode[]): Outcome =>
  areNodesDone(verdict) && nodes.length === 0 ? 'NoNodes' : OUTCOMES[verdict.is]

function resultOf(row: NodeRow): ReportedNode['result'] {
  if (row.phase === 'Done' || row.phase === 'Failed') return row.phase
  if (isInProgress(row)) return 'InProgress'
  return row.skipped === true ? 'Skipped' : 'Pending'
}

function nodeReport(
  { key, plan }: ReadPlan,
  row: NodeRow,
  node: NodeView,
  upgrade: NodeUpgrade | undefined,
  kubernetes: boolean,
): ReportedNode {
  const result = resultOf(row)
  const isDone = result === 'Done'
  const isWaiting = result === 'Pending' || result === 'Skipped'
  const work = workOn(node, key)
  const past = recordOf(node).past?.[key]
  const failure = !isDone && past?.hash === plan.status.latestHash ? past : undefined
  // An entry in the other state is left from an earlier hash with the same version.
  const entry = !isWaiting && isDone === (upgrade?.doneAt !== undefined) ? upgrade : undefined
  const times = work?.adopted === true ? undefined : (entry?.doneAt === undefined && work) || entry
  const start = normalized(times?.claimedAt)
  const end = normalized(result === 'Failed' ? failure?.at : entry?.doneAt)
  const from =
    work?.from ?? failure?.from ?? entry?.from ?? (isWaiting ? node.kubeletVersion : undefined)
  const status = plan.status.nodeStatuses?.find(({ name }) => name === node.name)
  return {
    name: node.name,
    result,
    wave: row.wave,
    from: (kubernetes && from) || undefined,
    version: node.kubeletVersion,
    ready: node.ready === 'True',
    cordoned: node.unschedulable,
    start,
    upgradeStart: normalized(times?.startedAt),
    end,
    seconds: secondsBetween(start, end),
    drainSkipped: times?.drainSkipped === true || undefined,
    attempts: work?.attempt ?? failure?.attempts,
    reason:
      result === 'Failed' ? failure?.reason : isDone ? undefined : (row.reason ?? status?.reason),
    message: result === 'Failed' ? (failure?.message ?? row.message) : row.message,
    log: result === 'Failed' ? failure?.log : undefined,
    snapshot: work?.snapshot ?? failure?.snapshot,
  }
}

function normalized(time: string | undefined): string | undefined {
  const ms = Date.parse(time ?? '')
  return Number.isNaN(ms) ? undefined : formatTime(ms)
}

const lacksTimes = ({ result, start }: ReportedNode): boolean =>
  result !== 'Pending' && result !== 'Skipped' && start === undefined
