/**
 * Releases before the record left only `status.history` and the node records. This turns them into
 * records, once for all readers. What they do not show stays unknown.
 */
import {
  type RolloutDetails,
  type RolloutRecord,
  type ServerRecord,
  storedHistoryOf,
} from '../../api/state/history.ts'
import type { NodeUpgrade, Plan } from '../../api/plan/plan.ts'
import { machineStateOf } from '../../api/state/record.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import { runsOwnPayload, SUPERVISED } from '../../api/policy/supervision.ts'
import { compareVersionTexts, toReleaseForm } from '../../api/releases/version.ts'
import { selectNodes } from '../plans/node-selector.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import { hasCompleteCondition, keyOfPlan } from '../reconcile/rollout.ts'
import {
  boundedText,
  boundedTime,
  countByVersion,
  isCurrentServer,
  replacedVersions,
  rolloutID,
} from './before.ts'

/** The stored records, and then those of later rollouts that have none. Oldest first. */
export function rolloutRecordsOf(plan: Plan, allNodes: readonly NodeView[]): RolloutRecord[] {
  const parsed = storedHistoryOf(plan)
  const stored = parsed.ok ? parsed.history.rollouts : []
  const runs = unrecordedRuns(plan, stored, allNodes)
  if (runs.length === 0) return stored
  const nodes = [...selectNodes(plan, allNodes).selected.values()]
  const added = runs.map((run) => reconstruct(run, plan, nodes, run === runs.at(-1)))
  const all = [...stored, ...added]
  return all.filter((record) => all.findLast(({ id }) => id === record.id) === record)
}

/** Consecutive upgrades to one version. */
type Run = [NodeUpgrade, ...NodeUpgrade[]]

function unrecordedRuns(
  plan: Plan,
  stored: readonly RolloutRecord[],
  nodes: readonly NodeView[],
): Run[] {
  const last = stored.at(-1)
  const runs: Run[] = []
  for (const upgrade of startedUpgrades(plan, stored, nodes)) {
    const isRecorded =
      last !== undefined &&
      (upgrade.claimedAt <= last.startedAt ||
        (runs.length === 0 && toReleaseForm(upgrade.version) === last.target))
    if (isRecorded) continue
    const run = runs.at(-1)
    if (run?.[0].version === upgrade.version) run.push(upgrade)
    else runs.push([upgrade])
  }
  return runs
}

function startedUpgrades(
  plan: Plan,
  stored: readonly RolloutRecord[],
  nodes: readonly NodeView[],
): NodeUpgrade[] {
  // The status can lag behind the start of a Job.
  const withStart = (entry: NodeUpgrade): NodeUpgrade => {
    const node =
      entry.doneAt === undefined ? nodes.find(({ name }) => name === entry.node) : undefined
    const startedAt = entry.startedAt ?? (node && workOn(node, keyOfPlan(plan))?.startedAt)
    return startedAt === undefined ? entry : { ...entry, startedAt }
  }
  const listed = (plan.status.history ?? [])
    .map(withStart)
    .filter(({ startedAt, doneAt }) => startedAt !== undefined || doneAt !== undefined)
  // The list drops a failed node when the Plan changes. Only servers are trusted to fill that gap.
  const failed = nodes.filter(isCurrentServer).flatMap((node): NodeUpgrade[] => {
    const past = recordOf(node).past?.[keyOfPlan(plan)]
    if (past?.from === undefined || stored.some(({ hash }) => hash === past.hash)) return []
    if (listed.some((entry) => entry.node === node.name && entry.version === past.target)) return []
    const claimedAt = boundedTime(past.at)
    return [{ node: node.name, from: past.from, version: past.target, claimedAt }]
  })
  return [...listed, ...failed]
    .filter(
      ({ version, from }) => parseRelease(version) !== undefined && from !== toReleaseForm(version),
    )
    .toSorted((a, b) => a.claimedAt.localeCompare(b.claimedAt))
}

function reconstruct(
  run: Run,
  plan: Plan,
  nodes: readonly NodeView[],
  isLast: boolean,
): RolloutRecord {
  const [{ version, claimedAt }] = run
  const target = toReleaseForm(version)
  const isCurrent = isLast && plan.status.latestVersion === version
  const upgradeOf = ({ name }: NodeView): NodeUpgrade | undefined =>
    run.find(({ node }) => node === name)
  // Today's version says something about a node only if no other rollout has followed.
  const known = nodes.filter((node) => isLast || upgradeOf(node) !== undefined)
  const agents = known.filter((node) => !isCurrentServer(node))
  const supervised = wasSupervised(run, plan, isCurrent) || undefined
  const ofAgents = supervised ? 'All' : 'Unknown'
  const details: RolloutDetails = {
    servers: known.filter(isCurrentServer).map((node) => ({
      ...serverOf(node, upgradeOf(node), plan),
      supervised: upgradeOf(node) && supervised,
    })),
    agents: {
      from: countByVersion(agents, (node) => upgradeOf(node)?.from ?? node.kubeletVersion),
      supervised: agents.some(upgradeOf) ? ofAgents : 'NotStarted',
    },
    failures: [],
  }
  const from = replacedVersions(details, target)
  const undoes = compareVersionTexts(from[0] ?? '', target) === 1 ? from[0] : undefined
  const kind = undoes === undefined ? 'Upgrade' : 'Rollback'
  const outcome = isCurrent ? currentOutcome(plan) : 'Superseded'
  const lastDone = run
    .flatMap(({ doneAt }) => doneAt ?? [])
    .toSorted()
    .at(-1)
  const isComplete = !isCurrent && nodes.every((node) => upgradeOf(node)?.doneAt !== undefined)
  return {
    id: rolloutID(kind, target),
    kind,
    kubernetes: true,
    target,
    from,
    hash: isCurrent ? plan.status.latestHash : '',
    undoes,
    startedAt: boundedTime(claimedAt),
    outcome: isComplete ? 'Complete' : outcome,
    endedAt: outcome === 'InProgress' ? undefined : lastDone && boundedTime(lastDone),
    closed: isCurrent ? undefined : true,
    nodes: known.length,
    failed: 0,
    reconstructed: true,
    details,
  }
}

/** The condition turns false when a node falls back, so it is evidence only since its last change. */
function wasSupervised([first]: Run, { spec, status }: Plan, isCurrent: boolean): boolean {
  if (runsOwnPayload(spec.upgrade)) return isCurrent
  const condition = status.conditions.find(({ type }) => type === SUPERVISED)
  const since = condition?.lastTransitionTime ?? condition?.lastUpdateTime
  return condition?.status === 'True' && since !== undefined && since <= first.claimedAt
}

function currentOutcome({ status }: Plan): RolloutRecord['outcome'] {
  if (hasCompleteCondition(status.conditions)) return 'Complete'
  return (status.nodeCounts?.failed ?? 0) > 0 ? 'Failed' : 'InProgress'
}

function serverOf(node: NodeView, upgrade: NodeUpgrade | undefined, plan: Plan): ServerRecord {
  const { name } = node
  const runs = boundedText(node.kubeletVersion)
  if (upgrade === undefined) return { name, from: runs, state: 'Pending', runs }
  const from = boundedText(upgrade.from ?? '')
  const startedAt = upgrade.startedAt && boundedTime(upgrade.startedAt)
  if (upgrade.doneAt !== undefined) {
    const times = {
      startedAt: startedAt ?? boundedTime(upgrade.claimedAt),
      doneAt: boundedTime(upgrade.doneAt),
    }
    return { name, from, state: 'Done', runs: toReleaseForm(upgrade.version), ...times }
  }
  const past = recordOf(node).past?.[keyOfPlan(plan)]
  if (past?.target !== upgrade.version) return { name, from, state: 'InProgress', runs, startedAt }
  return { name, from, state: machineStateOf(past), runs, startedAt, backup: past.snapshot }
}
