/** Finds the release that `drover rollback` undoes, and the one that it returns to. */
import type { Plan } from '../../api/plan.ts'
import { parseRelease, type RollbackStep, rollbackRequestOf } from '../../api/rollback-request.ts'
import { compareVersions, type Version } from '../../api/version.ts'
import { selectNodes } from '../../rollout/plans/node-selector.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { isLabeledServer, recordOf, workOn } from '../../rollout/reconcile/node.ts'
import { hasCompleteCondition } from '../../rollout/reconcile/rollout.ts'
import { cannotRollBack } from './error.ts'

/** An upgrade of one node, whether it has finished, has failed or is in progress. */
export interface RecordedUpgrade {
  readonly node: NodeView
  readonly release: Version
  readonly previous: Version
  /** When it started, or else about when. In milliseconds since the epoch. */
  readonly at: number
}

export const keyOfPlan = ({ metadata }: Plan): string => `${metadata.namespace}/${metadata.name}`

const nodesOf = (plan: Plan, nodes: readonly NodeView[]): NodeView[] => [
  ...selectNodes(plan, nodes).selected.values(),
]

const isAbove = (a: Version, b: Version): boolean => compareVersions(a, b) > 0

const highest = (versions: readonly Version[]): Version | undefined =>
  versions.toSorted(compareVersions).at(-1)

/** From the Plans' history and the node records, oldest first. */
export function nodeUpgradesOf(
  plans: readonly Plan[],
  nodes: readonly NodeView[],
): RecordedUpgrade[] {
  const all = plans.flatMap((plan) =>
    nodesOf(plan, nodes).flatMap((node) => {
      const work = workOn(node, keyOfPlan(plan))
      const failure = recordOf(node).past?.[keyOfPlan(plan)]
      const entries = [
        ...(plan.status.history ?? []).filter((entry) => entry.node === node.name),
        ...(work === undefined ? [] : [{ ...work, version: work.target }]),
        ...(failure === undefined
          ? []
          : [{ from: failure.from, version: failure.target, claimedAt: failure.at }]),
      ]
      return entries.flatMap((entry): RecordedUpgrade[] => {
        const [release, previous] = [parseRelease(entry.version), parseRelease(entry.from ?? '')]
        if (release === undefined || previous === undefined || !isAbove(release, previous))
          return []
        const startedAt = 'startedAt' in entry ? entry.startedAt : undefined
        return [{ node, release, previous, at: Date.parse(startedAt ?? entry.claimedAt) }]
      })
    }),
  )
  return all.toSorted((a, b) => a.at - b.at)
}

/**
 * @param wanted the version to return to, if the user has named one
 * @returns undefined if nothing is newer than `wanted`
 * @throws DroverError `CannotRollBack`
 */
export function findRollbackStep(
  plans: readonly Plan[],
  allNodes: readonly NodeView[],
  wanted: Version | undefined,
): RollbackStep | undefined {
  const nodes = plans.flatMap((plan) => nodesOf(plan, allNodes))
  const running = nodes.flatMap(({ kubeletVersion }) => parseRelease(kubeletVersion) ?? [])
  const targets = plans.flatMap(({ status }) => parseRelease(status.latestVersion) ?? [])
  const isInUse = ({ release }: RecordedUpgrade): boolean =>
    [...running, ...targets].some(({ text }) => text === release.text)
  const upgrades = nodeUpgradesOf(plans, allNodes).filter(isInUse)
  const last = upgrades.at(-1)?.release
  // A second run continues the first, and never goes back further by itself.
  const requested = plans
    .flatMap((plan) => rollbackRequestOf(plan) ?? [])
    .filter(({ to }) => wanted === undefined || wanted.text === to.text)
    .find(({ from }) => [last ?? from, ...running].every((version) => !isAbove(version, from)))
  if (requested !== undefined) return { from: requested.from, to: requested.to }
  if (wanted !== undefined) {
    const from = [last, highest(running), highest(targets)].find(
      (version) => version !== undefined && isAbove(version, wanted),
    )
    return from && { from, to: wanted }
  }
  const newest = highest([...running, ...(last === undefined ? [] : [last])])
  const unstarted = plans.find((plan) => newest !== undefined && hasNotStarted(plan, newest))
  if (unstarted !== undefined && newest !== undefined) return setBack(unstarted, newest)
  const to = last && versionBefore(upgrades.filter(({ release }) => release.text === last.text))
  if (last !== undefined && to !== undefined) return { from: last, to }
  throw cannotRollBack(
    'the Plans do not record which version the nodes ran before',
    'Name that version with --to',
  )
}

/** A release that waits in a channel says nothing about what the user wants to undo. */
function hasNotStarted({ spec, status }: Plan, newest: Version): boolean {
  const target = parseRelease(status.latestVersion)
  if (target === undefined || !isAbove(target, newest)) return false
  return (
    !hasCompleteCondition(status.conditions) &&
    (Boolean(spec.version) || status.leadingHold?.reason === 'RestoredState')
  )
}

/** A restored snapshot can be older than any trace of the upgrade. */
function setBack({ metadata, status }: Plan, running: Version): RollbackStep {
  const from = parseRelease(status.latestVersion)
  if (from !== undefined && status.leadingHold?.reason === 'RestoredState')
    return { from, to: running }
  throw cannotRollBack(
    `Plan ${metadata.name} targets ${from?.text}, but has not upgraded any node to it`,
    `To cancel that upgrade, add --to ${running.text}. To undo an earlier one, name its previous version`,
  )
}

/** Any kubelet can report any version, so the servers decide. */
function versionBefore(upgrades: readonly RecordedUpgrade[]): Version | undefined {
  const ofServers = upgrades.filter(({ node }) => isLabeledServer(node))
  return highest((ofServers.length > 0 ? ofServers : upgrades).map(({ previous }) => previous))
}
