/** Decides when a Plan's rollout begins, and makes its record. */
import { COMMAND_FIELD_MANAGER } from '../../api/names.ts'
import { OPERATIONS, usualOperationOf } from '../../api/plan/operations.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareVersionTexts, toReleaseForm } from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import {
  type RolloutDetails,
  type RolloutRecord,
  type ServerRecord,
  storedHistoryOf,
} from '../../api/state/history.ts'
import { releasesLeftBy } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, wouldInstall } from '../reconcile/rollout.ts'
import { installsRelease } from '../reconcile/service-start.ts'
import {
  boundedText,
  countByVersion,
  isCurrentServer,
  replacedVersions,
  rolloutID,
} from './before.ts'
import { type ClusterRollout, clusterRolloutsOf } from './cluster-rollouts.ts'

const recordedTarget = (rollout: Rollout): string =>
  boundedText(installsRelease(rollout) ? toReleaseForm(rollout.version) : rollout.version)

/** The release that the Plan goes back from. In a cluster that never had it, this is an upgrade. */
function undoneRelease(rollout: Rollout, last: RolloutRecord | undefined): string | undefined {
  const { rollingBack, rules, version } = rollout
  const request = rules.rollback
  if (request === undefined || !isSameVersion(version, request.to.text)) return undefined
  const bad = request.from.text
  // A request that changes no node can be served before its record is written.
  return rollingBack !== undefined || last?.target === bad ? bad : undefined
}

/** Retries, edits of an unfinished Plan and nodes that join later belong to the same rollout. */
export function continuesRecord(rollout: Rollout, last: RolloutRecord | undefined): boolean {
  if (last === undefined || last.closed === true) return false
  if (last.target !== recordedTarget(rollout)) return false
  if (last.outcome !== 'Complete') return true
  const bad = undoneRelease(rollout, last)
  return last.hash === rollout.hash && (bad === undefined || bad === last.undoes)
}

/** A Plan that returns to its target continues that rollout, unless another has begun since. */
export function withLastReopened(
  records: readonly RolloutRecord[],
  rollout: Rollout,
  reconcile: Reconcile,
): readonly RolloutRecord[] {
  const last = records.at(-1)
  if (last?.closed !== true || last.target !== recordedTarget(rollout)) return records
  const plans = peersOf(rollout, reconcile).map(({ plan }) => plan)
  const newest = clusterRolloutsOf(plans, reconcile.cluster.nodes).at(-1)
  return newest?.id === last.id ? records.with(-1, { ...last, closed: undefined }) : records
}

/**
 * A rollout begins with the first claim of any of its Plans, so that it is not complete between the
 * servers and the agents. A rollback may need no claim.
 */
export function hasBegun(
  rollout: Rollout,
  last: RolloutRecord | undefined,
  reconcile: Reconcile,
): boolean {
  const { key, hash } = rollout
  if (undoneRelease(rollout, last) !== undefined) return true
  const isClaimed = (node: NodeView): boolean =>
    (workOn(node, key) ?? recordOf(node).past?.[key])?.hash === hash
  if (reconcile.nodesInSlots(key).some(isClaimed)) return true
  const hasPeerBegun = peersOf(rollout, reconcile).some((peer) => {
    const stored = storedHistoryOf(peer.plan)
    const record = stored.is === 'Ok' ? stored.history.rollouts.at(-1) : undefined
    return peer.version === rollout.version && continuesRecord(peer, record)
  })
  return hasPeerBegun && wouldInstall(rollout)
}

/** The Plans that share their rollouts with this one, including itself. */
const peersOf = (rollout: Rollout, { rollouts }: Reconcile): readonly Rollout[] =>
  installsRelease(rollout) ? [...rollouts.values()].filter(installsRelease) : [rollout]

export function beginRecord(
  rollout: Rollout,
  last: RolloutRecord | undefined,
  reconcile: Reconcile,
): RolloutRecord {
  const target = recordedTarget(rollout)
  const kubernetes = installsRelease(rollout)
  const details = detailsBefore(rollout)
  const undoes = undoneRelease(rollout, last)
  const replaced = kubernetes ? replacedVersions(details, target) : []
  const id = sharedID(rollout, undoes, reconcile)
  return {
    id,
    kind: undoes === undefined ? kindOfChange(rollout, replaced) : 'Rollback',
    kubernetes,
    target,
    from: undoes === undefined ? replaced : [undoes],
    hash: rollout.hash,
    requestedBy: requesterOf(rollout, undoes !== undefined, reconcile),
    undoes,
    request: undoes === undefined ? steppedRequest(rollout, id, last) : undefined,
    startedAt: formatTime(reconcile.now.wall),
    outcome: 'InProgress',
    nodes: rollout.selected.size,
    failed: 0,
    details,
  }
}

/** A Plan can also be set back without a request, by an edit of its version. */
function kindOfChange(rollout: Rollout, replaced: readonly string[]): RolloutRecord['kind'] {
  if (!installsRelease(rollout)) return usualOperationOf(rollout.plan).kind
  if (replaced.length === 0) return 'Restart'
  const isNewer = (version: string): boolean => compareVersionTexts(version, rollout.version) === 1
  return replaced.every(isNewer) ? 'Rollback' : 'Upgrade'
}

/** Plans that begin at the same moment cannot see each other's record, but derive the same ID. */
function sharedID(rollout: Rollout, undoes: string | undefined, reconcile: Reconcile): string {
  const target = recordedTarget(rollout)
  const plans = peersOf(rollout, reconcile).map(({ plan }) => plan)
  const newest = clusterRolloutsOf(plans, reconcile.cluster.nodes).at(-1)
  const canJoin = ({ kind, parts }: ClusterRollout): boolean =>
    (undoes === undefined || kind === 'Rollback') &&
    parts.every(({ plan }) => plan !== rollout.plan)
  if (newest?.target === target && canJoin(newest)) return newest.id
  const uids = plans.map(({ metadata }) => metadata.uid).toSorted()
  return rolloutID(target, newest?.id ?? '', ...uids)
}

function requesterOf(
  { key, plan }: Rollout,
  isRollback: boolean,
  reconcile: Reconcile,
): string | undefined {
  if (!isRollback && !plan.spec.version) return 'channel'
  const view = reconcile.planNamed(key)
  const managers = view?.plan === undefined ? undefined : view.managers
  const manager = isRollback ? managers?.rollback : managers?.version
  const operation = isRollback ? OPERATIONS.rollback : usualOperationOf(plan)
  if (manager === COMMAND_FIELD_MANAGER) return `drover ${operation.name}`
  return manager && boundedText(manager)
}

function steppedRequest(
  rollout: Rollout,
  id: string,
  last: RolloutRecord | undefined,
): RolloutRecord['request'] {
  const { stepping, version, plan } = rollout
  // The request stays the same when a lower revision replaces its target.
  const target = toReleaseForm(plan.spec.version || (stepping?.target ?? version))
  const isNextStep = last?.request?.target === target && last.target !== target
  if (isNextStep) return last.request
  return stepping && { id, target }
}

/** A step continues toward a new `spec.version`. An aborted one keeps the request that was aborted. */
export function requestOfStep(
  { request }: RolloutRecord,
  { plan, hash, stepping }: Rollout,
): RolloutRecord['request'] {
  const { metadata, spec } = plan
  if (request === undefined || stepping === undefined || !spec.version) return request
  if (isAborted(metadata.annotations, hash)) return request
  return { ...request, target: toReleaseForm(spec.version) }
}

const versionBefore = ({ key, hash }: Rollout, node: NodeView): string => {
  const attempt = workOn(node, key) ?? recordOf(node).past?.[key]
  return (attempt?.hash === hash && attempt.from) || node.kubeletVersion
}

export function serverBefore(rollout: Rollout, node: NodeView): ServerRecord {
  const from = boundedText(versionBefore(rollout, node))
  const { work, past } = recordOf(node)
  const isBeingChanged = work?.startedAt !== undefined && work.kubernetes
  const left = [...releasesLeftBy(past?.[rollout.key]), ...(isBeingChanged ? [work.target] : [])]
  const wasChanged = left.some(
    (release) => !isSameVersion(release, from) && !isSameVersion(release, rollout.version),
  )
  return {
    name: node.name,
    from,
    wasChanged: wasChanged || undefined,
    state: 'Pending',
    runs: from,
  }
}

function detailsBefore(rollout: Rollout): RolloutDetails {
  const nodes = [...rollout.selected.values()]
  const agents = nodes.filter((node) => !isCurrentServer(node))
  return {
    servers: nodes.filter(isCurrentServer).map((node) => serverBefore(rollout, node)),
    agents: {
      from: countByVersion(agents, (node) => versionBefore(rollout, node)),
      supervised: 'NotStarted',
    },
    failures: [],
  }
}
