/** Reads readiness, roles and other properties of Node objects. */
import { bounded } from '../../base/plain-text.ts'
import { isFlagSet, nodeArgs } from './node-config.ts'
import type { Node, NodeCondition } from './types.ts'

/** The status of the Ready condition. Also `Unknown` if the condition is missing. */
export function nodeReady(node: Node): 'True' | 'False' | 'Unknown' {
  const status = conditionOf(node, 'Ready')?.status
  return status === 'True' || status === 'False' ? status : 'Unknown'
}

/**
 * Since when the kubelet has not reported, in milliseconds since the epoch: the node lifecycle
 * controller then sets Ready to Unknown. A kubelet that reports Ready False still runs.
 */
export function silentSince(node: Node): number | undefined {
  const ready = conditionOf(node, 'Ready')
  const since =
    ready?.status === 'Unknown'
      ? Date.parse(ready.lastTransitionTime ?? ready.lastHeartbeatTime ?? '')
      : Number.NaN
  return Number.isNaN(since) ? undefined : since
}

export function isReady(node: Node): boolean {
  return nodeReady(node) === 'True'
}

export const ROLE_PREFIX = 'node-role.kubernetes.io/'

export type Role = 'controlPlane' | 'etcd'

const ROLES: readonly Role[] = ['controlPlane', 'etcd']

/** A role counts when the node's labels or its own reports name it. */
export interface NodeRoles {
  readonly controlPlane: boolean
  readonly etcd: boolean
  /**
   * Roles without a label. Every kubelet can claim them, but none can set a role label, so they
   * earn the node no trust.
   */
  readonly unlabeledRoles?: readonly Role[]
  /** Roles whose label is left over: the node reports that it no longer runs that part. */
  readonly formerRoles?: readonly Role[]
}

export function nodeRoles(node: Node): NodeRoles {
  const [labeled, reported] = [labeledRoles(node), reportedRoles(node)]
  const unlabeledRoles = ROLES.filter(
    (role) => labeled[role] === undefined && reported[role] === true,
  )
  const formerRoles = ROLES.filter((role) => labeled[role] === true && reported[role] === false)
  return {
    controlPlane: labeled.controlPlane ?? reported.controlPlane ?? false,
    etcd: labeled.etcd ?? reported.etcd ?? false,
    ...(unlabeledRoles.length === 0 ? {} : { unlabeledRoles }),
    ...(formerRoles.length === 0 ? {} : { formerRoles }),
  }
}

/** Undefined where there is no evidence about the role. */
type RoleEvidence = Readonly<Record<Role, boolean | undefined>>

/**
 * `master` is the old name of `control-plane`. Any value but `false` counts; `false` lets an
 * operator overrule what a node claims.
 */
function labeledRoles({ metadata }: Node): RoleEvidence {
  const has = (role: string): boolean | undefined => {
    const value = metadata?.labels?.[`${ROLE_PREFIX}${role}`]
    return value === undefined ? undefined : value !== 'false'
  }
  return {
    controlPlane: has('master') === true ? true : (has('control-plane') ?? has('master')),
    etcd: has('etcd'),
  }
}

/**
 * The arguments come first, because `EtcdIsVoter` stays as it was when a server is restarted
 * without etcd. The etcd leader gives the condition the reason NotAMember when the node is missing
 * from the member list (k3s, pkg/etcd/etcd.go).
 */
function reportedRoles(node: Node): RoleEvidence {
  const args = nodeArgs(node)
  if (args.role === 'agent') return { controlPlane: false, etcd: false }
  const controlPlane = args.role === 'server' ? !isFlagSet(args, 'disable-apiserver') : undefined
  if (isFlagSet(args, 'disable-etcd')) return { controlPlane, etcd: false }
  const condition = conditionOf(node, 'EtcdIsVoter')
  if (condition !== undefined) return { controlPlane, etcd: condition.reason !== 'NotAMember' }
  if (etcdMemberName(node) !== undefined) return { controlPlane, etcd: true }
  return {
    controlPlane,
    etcd: etcdAnnotation(node, 'removed-node-name') === undefined ? undefined : false,
  }
}

const conditionOf = ({ status }: Node, type: string): NodeCondition | undefined =>
  status?.conditions?.find((condition) => condition.type === type)

const etcdAnnotation = ({ metadata }: Node, name: string): string | undefined =>
  metadata?.annotations?.[`etcd.rke2.cattle.io/${name}`] ??
  metadata?.annotations?.[`etcd.k3s.cattle.io/${name}`]

/**
 * Whether the node's etcd member is a voter, by the condition `EtcdIsVoter` of RKE2 and K3s.
 * Undefined if the condition is missing (other datastores, older releases). Its times come from the
 * clock of the etcd leader's machine, so they are not compared with the node's own.
 */
export function etcdVoter(node: Node): boolean | undefined {
  const condition = conditionOf(node, 'EtcdIsVoter')
  return condition === undefined ? undefined : condition.status === 'True'
}

/**
 * The name of the node's etcd member, such as `server-1-5f3a9c1e`, which RKE2 and K3s publish each
 * time the server starts (k3s, pkg/etcd/metadata_controller.go).
 */
export function etcdMemberName(node: Node): string | undefined {
  const name = etcdAnnotation(node, 'node-name')
  return name && bounded(name, 300)
}

/** The hostname label, which may differ from the node's name. */
export function hostnameOf(node: Node): string | undefined {
  return node.metadata?.labels?.['kubernetes.io/hostname']
}

/** Empty until the kubelet has reported. It can report anything, and Drover stores this. */
export function kubeletVersion(node: Node): string {
  return bounded(node.status?.nodeInfo?.kubeletVersion ?? '', 64)
}

export function isWindows(node: Node): boolean {
  return (
    (node.status?.nodeInfo?.operatingSystem || node.metadata?.labels?.['kubernetes.io/os']) ===
    'windows'
  )
}

/**
 * Another system that manages the node: RKE1, which is not upgraded in
 * place, or a provisioner that replaces or upgrades its machines itself.
 */
export type Provisioner = 'RKE1' | 'Rancher' | 'Cluster API'

/**
 * Detects the system by what it leaves on Nodes: RKE1's addresses, Rancher's machine label, the
 * machine annotation of Cluster API.
 */
export function provisionerOf(node: Node): Provisioner | undefined {
  const { annotations = {}, labels = {} } = node.metadata ?? {}
  // A cluster that was migrated with its etcd data keeps its Nodes, and so RKE1's annotations.
  const isMigrated =
    /[+-](?:rke2|k3s)/.test(kubeletVersion(node)) || nodeArgs(node).words.length > 0
  if (
    !isMigrated &&
    ('rke.cattle.io/external-ip' in annotations || 'rke.cattle.io/internal-ip' in annotations)
  )
    return 'RKE1'
  if ('rke.cattle.io/machine' in labels) return 'Rancher'
  if ('cluster.x-k8s.io/machine' in annotations) return 'Cluster API'
  return undefined
}
