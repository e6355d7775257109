/** Helpers to read a node and its record, and to patch both in one request. */
import { FIELD_MANAGER } from '../../api/names.ts'
import type { NodeRecord, PlanKey, Work } from '../../api/state/record.ts'
import type { NodeRoles, Role } from '../../kube/objects/node.ts'
import type { ClusterState, NodeView } from './cluster-state.ts'
import type { Action } from './decision.ts'
import type { Rollout } from './rollout.ts'

/** A claim as named in `ClusterState.confirmed`: `<planUID>/<hash>/<node UID>`. */
export const claimKey = ({ ref, hash }: Pick<Rollout, 'ref' | 'hash'>, node: NodeView): string =>
  `${ref.uid}/${hash}/${node.uid}`

/** Identifies a claim in the names of timers. */
export const claimOf = ({ uid }: NodeView, { claim, claimedAt, attempt }: Work): string =>
  `${uid} ${claim ?? claimedAt} ${attempt}`

/**
 * Returns true when a Job or a cordon with this ID was created for the work's claim. Claims of
 * older releases have no ID, so their times are compared instead.
 */
export const isOfClaim = (
  { claim, claimedAt }: Work,
  id: string | undefined,
  createdAt: number,
): boolean => (claim === undefined ? createdAt >= Date.parse(claimedAt) : id === claim)

export function hasCordonOfClaim(node: NodeView, work: Work): boolean {
  const { cordon } = recordOf(node)
  return cordon !== undefined && isOfClaim(work, cordon.claim, Date.parse(cordon.at))
}

/** Returns true when a claim of any Plan on the node is confirmed. */
export const isClaimed = (
  { uid }: NodeView,
  { confirmed }: Pick<ClusterState, 'confirmed'>,
): boolean => [...confirmed].some((claim) => claim.endsWith(`/${uid}`))

export const isAvailable = ({
  ready,
  unschedulable,
}: Pick<NodeView, 'ready' | 'unschedulable'>): boolean => ready === 'True' && !unschedulable

/**
 * Returns true when a label or the node itself says that it runs an API server or an etcd member.
 * Such a node gets all the safeguards of a server.
 */
export const isServer = ({
  controlPlane,
  etcd,
}: Pick<NodeView, 'controlPlane' | 'etcd'>): boolean => controlPlane || etcd

/** Returns true when the node has the role, unless only a leftover label says so. */
export const runsRole = (node: NodeRoles, role: Role): boolean =>
  node[role] && node.formerRoles?.includes(role) !== true

export const hasRoleLabel = (node: NodeRoles, role: Role): boolean =>
  node[role] && node.unlabeledRoles?.includes(role) !== true

/**
 * Check this before trusting a node, or letting others continue because of it: a worker can claim a
 * role, but cannot set its label.
 */
export const isLabeledServer = (node: NodeRoles): boolean =>
  hasRoleLabel(node, 'controlPlane') || hasRoleLabel(node, 'etcd')

/** Returns true for a server whose API server other nodes may rely on. */
export const isTrustedApiServer = (node: NodeRoles): boolean =>
  runsRole(node, 'controlPlane') && isLabeledServer(node)

/** Returns true for an etcd member whose version other nodes may rely on. */
export const isTrustedEtcdMember = (node: NodeRoles): boolean =>
  runsRole(node, 'etcd') && hasRoleLabel(node, 'etcd')

/** The node's name in `applying`: its label `kubernetes.io/hostname`. */
export const slotName = ({ hostname, name }: Pick<NodeView, 'hostname' | 'name'>): string =>
  hostname ?? name

/**
 * The node's record, or an empty one. Do not call this for an unreadable record: writing the result
 * would overwrite it.
 */
export function recordOf(node: NodeView): NodeRecord {
  return node.record?.is === 'Ok' ? node.record.record : { v: 1, nodeUID: node.uid }
}

/** The node's failure is evidence against the release, so advice offers the rollback first. */
export function wasHarmedByRelease(node: NodeView | undefined, plan: PlanKey): boolean {
  const failure = node && recordOf(node).past?.[plan]
  return failure?.machine === 'RolledBack' || failure?.reason === 'NetworkBroken'
}

export function workOn(node: NodeView, plan: PlanKey): Work | undefined {
  const { work } = recordOf(node)
  return work?.plan === plan ? work : undefined
}

/**
 * Returns true when Drover (or a SUC Job that it adopted) cordoned the node and nothing has changed
 * the cordon since. For a cordon by Drover, `drover` owns the field in managedFields; for an
 * adopted one, the owner is the one found at adoption.
 */
export function cordonIsOurs(node: NodeView): boolean {
  const { cordon } = recordOf(node)
  if (!node.unschedulable || cordon === undefined) return false
  return (node.cordonOwner ?? '') === (cordon.adopted ?? FIELD_MANAGER)
}

/**
 * Returns true when the Plan's state says that SUC was upgrading the node. The entry stays until
 * Drover has recorded that on the node itself, or has released the node.
 */
export const isListedForAdoption = ({ state }: Pick<Rollout, 'state'>, node: NodeView): boolean =>
  state.adopt?.includes(slotName(node)) === true

/** Returns true when the Plan has taken over the cordon that SUC left on the node. */
export function hasCordonOfSuc(node: NodeView, { key }: Pick<Rollout, 'key'>): boolean {
  const { cordon } = recordOf(node)
  return cordon?.adopted !== undefined && cordon.plan === key
}

export const isLeftBySuc = (rollout: Pick<Rollout, 'key' | 'state'>, node: NodeView): boolean =>
  isListedForAdoption(rollout, node) || hasCordonOfSuc(node, rollout)

export type NodePatch = Extract<Action, { is: 'patchNode' }>

/** A PATCH that writes the node's record. */
export const patchNode = (node: NodeView, record: NodeRecord): NodePatch => ({
  is: 'patchNode',
  node: node.name,
  uid: node.uid,
  resourceVersion: node.resourceVersion,
  record: record.cordon === undefined ? withoutCordon(record) : record,
  // A hook request belongs to the work, so remove it with the work.
  ...(node.hook !== undefined && record.work === undefined ? { hook: null } : {}),
})

export function withoutCordon(record: NodeRecord): NodeRecord {
  const { cordon: _cordon, ...rest } = record
  return rest
}

/** A PATCH that replaces the work in the node's record. */
export const patchWork = (node: NodeView, work: Work): NodePatch =>
  patchNode(node, { ...recordOf(node), work })

export function withoutWork(record: NodeRecord): NodeRecord {
  const { work: _work, ...rest } = record
  return rest
}

/** Removes the Plan's failures and unfinished drains from the record. */
export function withoutPast(record: NodeRecord, plan: PlanKey): NodeRecord {
  const { [plan]: _past, ...past } = record.past ?? {}
  const { [plan]: _blocked, ...blocked } = record.blocked ?? {}
  return { ...record, past, blocked }
}

/** The work as it was before the upgrade started. */
export function withoutStart(work: Work): Work {
  const {
    clearedAt: _clearedAt,
    startedAt: _startedAt,
    jobUID: _jobUID,
    server: _server,
    reboot: _reboot,
    idle: _idle,
    ...rest
  } = work
  return rest
}

const VIRTUAL_TAINT = /^(virtual-kubelet\.io|virtual-node\.liqo\.io)\//

/** A program poses as the node, as with Virtual Kubelet, Liqo and KWOK. There is no machine. */
export function isVirtual(node: NodeView): boolean {
  const { labels, taints } = node
  const isMarked =
    labels['type'] === 'virtual-kubelet' ||
    labels['type'] === 'kwok' ||
    labels['liqo.io/type'] === 'virtual-node' ||
    labels['virtual-kubelet.io/provider'] !== undefined ||
    taints.some(({ key }) => VIRTUAL_TAINT.test(key))
  return isMarked && !isServer(node)
}

/** The upgrade images of RKE2 and K3s are for Linux machines. */
export const isLinuxMachine = (node: NodeView): boolean => !node.windows && !isVirtual(node)

export const isNodeOnHold = ({ hold }: NodeView): boolean => hold !== undefined && hold !== 'false'
