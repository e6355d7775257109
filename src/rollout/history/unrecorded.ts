/**
 * Releases before the record left only `status.history` and the node records. This turns them into
 * records, once for all readers. What they do not show stays unknown.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeUpgrade } from '../../api/plan/status.ts'
import { runsOwnPayload, SUPERVISED } from '../../api/policy/supervision.ts'
import { compareVersionTexts, toReleaseForm } from '../../api/releases/version.ts'
import {
  type RolloutDetails,
  type RolloutRecord,
  type ServerRecord,
  storedHistoryOf,
} from '../../api/state/history.ts'
import { machineStateOf } from '../../api/state/record.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import { ascending } from '../../base/order.ts'
import { selectNodes } from '../plans/node-selector.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import { keyOfPlan } from '../reconcile/rollout.ts'
import { verdictOfPlans } from '../verdict/verdict.ts'
import {
  boundedText,
  boundedTime,
  countByVersion,
  isCurrentServer,
  replacedVersions,
  rolloutID,
} from './before.ts'
import { recordedOutcome } from './outcome.ts'

/** The stored records, and then those of later rollouts that have none. Oldest first. */
export function rolloutRecordsOf(plan: Plan, allNodes: readonly NodeView[]): RolloutRecord[] {
  const parsed = storedHistoryOf(plan)
  const stored = parsed.is === 'Ok' ? parsed.history.rollouts : []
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
    .toSorted(ascending(({ claimedAt }) => claimedAt))
}

const upgradeIn = (run: Run, { name }: NodeView): NodeUpgrade | undefined =>
  run.find(({ node }) => node === name)

function reconstruct(
  run: Run,
  plan: Plan,
  nodes: readonly NodeView[],
  isLast: boolean,
): RolloutRecord {
  const [{ version, claimedAt }] = run
  const target = toReleaseForm(version)
  const isCurrent = isLast && plan.status.latestVersion === version
  // Today's version says something about a node only if no other rollout has followed.
  const known = isLast ? nodes : nodes.filter((node) => upgradeIn(run, node) !== undefined)
  const details = detailsOf(run, plan, known, wasSupervised(run, plan, isCurrent))
  const from = replacedVersions(details, target)
  const kind = compareVersionTexts(from[0] ?? '', target) === 1 ? 'Rollback' : 'Upgrade'
  const outcome = isCurrent ? currentOutcome(plan) : pastOutcome(run, nodes)
  return {
    id: rolloutID(kind, target),
    kind,
    kubernetes: true,
    target,
    from,
    hash: isCurrent ? plan.status.latestHash : '',
    undoes: kind === 'Rollback' ? from[0] : undefined,
    startedAt: boundedTime(claimedAt),
    outcome,
    endedAt: outcome === 'InProgress' ? undefined : lastDoneAt(run),
    closed: isCurrent ? undefined : true,
    nodes: known.length,
    failed: 0,
    reconstructed: true,
    details,
  }
}

function detailsOf(
  run: Run,
  plan: Plan,
  nodes: readonly NodeView[],
  isSupervised: boolean,
): RolloutDetails {
  const hasStarted = (node: NodeView): boolean => upgradeIn(run, node) !== undefined
  const agents = nodes.filter((node) => !isCurrentServer(node))
  const ofStartedAgents = isSupervised ? 'All' : 'Unknown'
  return {
    servers: nodes.filter(isCurrentServer).map((node) => ({
      ...serverOf(node, upgradeIn(run, node), plan),
      // Without evidence it is unknown, not false.
      supervised: isSupervised && hasStarted(node) ? true : undefined,
    })),
    agents: {
      from: countByVersion(agents, (node) => upgradeIn(run, node)?.from ?? node.kubeletVersion),
      supervised: agents.some(hasStarted) ? ofStartedAgents : 'NotStarted',
    },
    failures: [],
  }
}

const pastOutcome = (run: Run, nodes: readonly NodeView[]): RolloutRecord['outcome'] =>
  nodes.every((node) => upgradeIn(run, node)?.doneAt !== undefined) ? 'Complete' : 'Superseded'

function lastDoneAt(run: Run): string | undefined {
  const last = run
    .flatMap(({ doneAt }) => doneAt ?? [])
    .toSorted()
    .at(-1)
  return last && boundedTime(last)
}

/** The condition turns false when a node falls back, so it is evidence only since its last change. */
function wasSupervised([first]: Run, { spec, status }: Plan, isCurrent: boolean): boolean {
  if (runsOwnPayload(spec.upgrade)) return isCurrent
  const condition = status.conditions.find(({ type }) => type === SUPERVISED)
  const since = condition?.lastTransitionTime ?? condition?.lastUpdateTime
  return condition?.status === 'True' && since !== undefined && since <= first.claimedAt
}

/** The record is about the status, even if the spec has changed since. */
function currentOutcome(plan: Plan): RolloutRecord['outcome'] {
  const status = { ...plan.status, observedGeneration: plan.metadata.generation }
  return recordedOutcome(verdictOfPlans([{ ...plan, status }]))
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
