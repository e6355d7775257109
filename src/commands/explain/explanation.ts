/**
 * Everything that blocks a node or a Plan, as `drover explain -o json` prints it. All keys are
 * released names.
 */
import { planLabel } from '../../api/names.ts'
import type { Blocker } from '../../api/reasons/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { advanceNodes, allBlockers, reconcileWithPlans } from '../../rollout/public/decisions.ts'
import {
  type ClusterState,
  type Decision,
  isComplete,
  type NodeView,
  type Phase,
  type PlanReport,
  type Reconcile,
} from '../../rollout/public/state.ts'
import { isFoundByReconcile, waitingNodes } from '../../inspect/rehearsal/waiting-nodes.ts'
import { withPlus } from '../../inspect/view/node-rows.ts'
import { type Outlook, outlookOf } from '../../inspect/view/outlook.ts'

export interface ExplainedBlocker
  extends Pick<Blocker, 'reason' | 'message' | 'endedBy' | 'blockedBy'> {
  readonly retryAt?: string
}

export interface NodeExplanation {
  readonly node: string
  readonly version?: string
  readonly ready: NodeView['ready']
  readonly cordoned?: true
  readonly cordonedBy?: string
  readonly plans: readonly NodeInPlan[]
  /** These may select the node, too. */
  readonly unreadablePlans?: readonly string[]
}

export interface NodeInPlan {
  readonly plan: string
  /** Missing when the node has the Plan's label, but the Plan no longer selects it. */
  readonly phase?: Phase
  /** The hash in the label that marks the node as done. */
  readonly hash?: string
  readonly blockers: readonly ExplainedBlocker[]
  /** The node's place in the queue, from 1, and the node before it. Skipped nodes do not count. */
  readonly position?: number
  readonly behind?: string
  /** The reason for which the Plan skips the node. */
  readonly skippedFor?: string
}

export interface PlanExplanation extends Outlook {
  readonly plan: string
  readonly version?: string
  /** Missing when the Plan cannot be read. */
  readonly applying?: readonly string[]
  readonly complete?: true
  readonly blockers: readonly ExplainedBlocker[]
  readonly nodes: readonly {
    readonly name: string
    readonly phase: Phase
    readonly blockers: readonly ExplainedBlocker[]
  }[]
}

/** Undefined if the node does not exist. */
export function nodeExplanation(
  name: string,
  cluster: ClusterState,
  decision: Decision,
): NodeExplanation | undefined {
  const node = cluster.nodes.find((view) => view.name === name)
  if (node === undefined) return undefined
  const reconcile = reconcileWithPlans(cluster)
  // Computing the queue releases slots, which must not affect the results of the guards.
  const queue = reconcileWithPlans(cluster)
  const plans = cluster.plans.flatMap(({ key, name: planName, plan }): NodeInPlan[] => {
    const report = decision.reports.get(key)?.nodes.get(name)
    const label = node.labels[planLabel(planName)]
    // The status lags behind a change to the Plan.
    const hash = reconcile.rollouts.get(key)?.hash || plan?.status.latestHash
    if (report === undefined && label !== undefined && hash === label)
      return [{ plan: key, phase: 'Done', hash, blockers: [] }]
    const waiting = report === undefined || report.phase === 'Pending'
    // Undefined when the Plan does not select the node.
    const guarded = waiting ? allBlockers(cluster, key, name, reconcile) : []
    if (report === undefined && guarded === undefined)
      return label === undefined || plan === undefined ? [] : [{ plan: key, blockers: [] }]
    const reported = report?.blockers ?? []
    const unreported = (guarded ?? []).filter(
      (found) => !reported.some((other) => other.reason === found.reason),
    )
    return [
      {
        plan: key,
        phase: report?.phase ?? 'Pending',
        blockers: [...reported, ...unreported].map(explained),
        ...(waiting && guarded !== undefined
          ? placeInLine(name, key, decision.reports.get(key), queue)
          : {}),
      },
    ]
  })
  const unreadablePlans = cluster.plans.flatMap(({ key, plan }) => (plan === undefined ? key : []))
  const { kubeletVersion, ready, unschedulable, cordonOwner } = node
  return {
    node: name,
    ...(kubeletVersion === '' ? {} : { version: kubeletVersion }),
    ready,
    ...(unschedulable ? { cordoned: true } : {}),
    ...(unschedulable && cordonOwner !== undefined ? { cordonedBy: cordonOwner } : {}),
    plans,
    ...(unreadablePlans.length === 0 ? {} : { unreadablePlans }),
  }
}

/** Empty when the node is not in the Plan's queue, or the queue is not known yet. */
function placeInLine(
  name: string,
  plan: string,
  report: PlanReport | undefined,
  reconcile: Reconcile,
): Pick<NodeInPlan, 'position' | 'behind' | 'skippedFor'> {
  const rollout = reconcile.rollouts.get(plan)
  if (
    rollout === undefined ||
    rollout.hash === '' ||
    report?.blockers.some(({ reason }) => reason === 'InternalError')
  )
    return {}
  const ahead: string[] = []
  for (const { node, blocker } of waitingNodes(
    rollout,
    reconcile,
    advanceNodes(rollout, reconcile),
  )) {
    const skipped = blocker ?? report?.nodes.get(node.name)?.blockers.find(isFoundByReconcile)
    if (node.name !== name) {
      if (skipped === undefined) ahead.push(node.name)
      continue
    }
    if (skipped !== undefined) return { skippedFor: skipped.reason }
    const behind = ahead.at(-1)
    return { position: ahead.length + 1, ...(behind === undefined ? {} : { behind }) }
  }
  return {}
}

/** Undefined if the Plan does not exist. */
export function planExplanation(
  key: string,
  cluster: ClusterState,
  decision: Decision,
): PlanExplanation | undefined {
  const view = cluster.plans.find((candidate) => candidate.key === key)
  if (view === undefined) return undefined
  const report = decision.reports.get(key)
  const status = view.plan?.status
  // The status lags behind a change to the Plan.
  const version = reconcileWithPlans(cluster).rollouts.get(key)?.version || status?.latestVersion
  const nodes = [...(report?.nodes ?? [])].map(([name, { phase, blockers }]) => ({
    name,
    phase,
    blockers: blockers.map(explained),
  }))
  return {
    plan: key,
    ...(version === undefined || version === '' ? {} : { version: withPlus(version) }),
    ...(status === undefined ? {} : { applying: status.applying }),
    ...(isComplete(view) && nodes.length === 0 ? { complete: true } : {}),
    blockers: (report?.blockers ?? []).map(explained),
    nodes,
    ...(view.plan === undefined ? {} : outlookOf(view)),
  }
}

const explained = ({
  reason,
  message,
  endedBy,
  blockedBy,
  retryAt,
}: Blocker): ExplainedBlocker => ({
  reason,
  message,
  endedBy,
  ...(blockedBy === undefined ? {} : { blockedBy }),
  ...(retryAt === undefined ? {} : { retryAt: formatTime(retryAt) }),
})
