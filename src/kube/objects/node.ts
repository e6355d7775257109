/** Reads facts from Node objects. */
import type { Node } from 'kubernetes-types/core/v1.d.ts'

/** The status of the Ready condition. Also `Unknown` if the condition is missing. */
export function nodeReady(node: Node): 'True' | 'False' | 'Unknown' {
  const status = node.status?.conditions?.find(({ type }) => type === 'Ready')?.status
  return status === 'True' || status === 'False' ? status : 'Unknown'
}

export function isReady(node: Node): boolean {
  return nodeReady(node) === 'True'
}

export function isCordoned(node: Node): boolean {
  return node.spec?.unschedulable === true
}

const ROLE = 'node-role.kubernetes.io/'

/** Reads the role labels that RKE2 and K3s set; `master` is the old name of `control-plane`. Any value but `false` counts. */
export function nodeRoles(node: Node): { readonly controlPlane: boolean; readonly etcd: boolean } {
  const has = (role: string): boolean => (node.metadata?.labels?.[`${ROLE}${role}`] ?? 'false') !== 'false'
  return { controlPlane: has('control-plane') || has('master'), etcd: has('etcd') }
}

/** Whether the node runs a part of the control plane: an API server, an etcd member, or both. */
export function isServer(node: Node): boolean {
  const { controlPlane, etcd } = nodeRoles(node)
  return controlPlane || etcd
}

/**
 * Whether the node's etcd member is a voter, by the condition `EtcdIsVoter` of RKE2 and K3s. Undefined if the condition is missing (other
 * datastores, older releases). Its times come from the clock of the etcd leader's machine, so they are not compared with the node's own.
 */
export function etcdVoter(node: Node): boolean | undefined {
  const condition = node.status?.conditions?.find(({ type }) => type === 'EtcdIsVoter')
  return condition === undefined ? undefined : condition.status === 'True'
}

/**
 * The name of the node's etcd member, such as `server-1-5f3a9c1e`, which RKE2 and K3s publish each time the server starts (k3s,
 * pkg/etcd/metadata_controller.go).
 */
export function etcdMemberName(node: Node): string | undefined {
  const annotations = node.metadata?.annotations
  return annotations?.['etcd.rke2.cattle.io/node-name'] ?? annotations?.['etcd.k3s.cattle.io/node-name']
}

/** The hostname label, which may differ from the node's name. */
export function hostnameOf(node: Node): string | undefined {
  return node.metadata?.labels?.['kubernetes.io/hostname']
}

/** Empty until the kubelet has reported. */
export function kubeletVersion(node: Node): string {
  return node.status?.nodeInfo?.kubeletVersion ?? ''
}

export function isWindows(node: Node): boolean {
  return node.metadata?.labels?.['kubernetes.io/os'] === 'windows'
}

/**
 * Another system that manages the node: RKE1, which is not upgraded in
 * place, or a provisioner that replaces or upgrades its machines itself.
 */
export type Caretaker = 'RKE1' | 'Rancher' | 'Cluster API'

/** Detects the system by what it leaves on Nodes: RKE1's addresses, Rancher's machine label, the machine annotation of Cluster API. */
export function caretakerOf(node: Node): Caretaker | undefined {
  const { annotations = {}, labels = {} } = node.metadata ?? {}
  if ('rke.cattle.io/external-ip' in annotations || 'rke.cattle.io/internal-ip' in annotations) return 'RKE1'
  if ('rke.cattle.io/machine' in labels) return 'Rancher'
  if ('cluster.x-k8s.io/machine' in annotations) return 'Cluster API'
  return undefined
}
