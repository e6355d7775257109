import { formatTime } from '../../base/clock.ts'
import type { Node, NodeCondition, NodeStatus } from '../../kube/objects/types.ts'
import type { KubeletEndpoint, Machine } from './model.ts'

/**
 * Capacity of every machine. The scheduler of a real control plane counts it; the sandbox's own
 * does not.
 */
const CAPACITY = { cpu: '8', memory: '32Gi', pods: '110' }

const NO_NETWORK_PLUGIN = 'container runtime network not ready: cni plugin not initialized'

/** Returns the Node as its kubelet creates it. */
export function newNode(
  machine: Machine,
  wallMs: number,
  endpoint: KubeletEndpoint | undefined,
): Node {
  const { spec } = machine
  const labels: Record<string, string> = {
    'kubernetes.io/hostname': machine.name,
    'kubernetes.io/os': spec.os,
    'kubernetes.io/arch': spec.arch,
    'beta.kubernetes.io/os': spec.os,
    'beta.kubernetes.io/arch': spec.arch,
    'node.kubernetes.io/instance-type': spec.distro,
  }
  for (const role of spec.roles) labels[`node-role.kubernetes.io/${role}`] = 'true'
  if (spec.roles.includes('control-plane')) labels['node-role.kubernetes.io/master'] = 'true'
  return {
    metadata: {
      name: machine.name,
      labels: { ...labels, ...spec.labels },
      ...(spec.annotations === undefined ? {} : { annotations: { ...spec.annotations } }),
    },
    spec: spec.taints === undefined ? {} : { taints: [...spec.taints] },
    status: nodeStatus(machine, undefined, { ready: false, wallMs, endpoint }),
  }
}

export interface KubeletReport {
  readonly ready: boolean
  readonly wallMs: number
  /** Where the kubelet answers. */
  readonly endpoint: KubeletEndpoint | undefined
}

/**
 * Returns the Node's status. Conditions keep their transition times, and conditions of other
 * components are kept.
 */
export function nodeStatus(
  machine: Machine,
  before: NodeStatus | undefined,
  { ready, wallMs, endpoint }: KubeletReport,
): NodeStatus {
  const now = formatTime(wallMs)
  const condition = (
    type: string,
    status: 'True' | 'False',
    reason: string,
    message: string,
  ): NodeCondition => {
    const old = before?.conditions?.find((candidate) => candidate.type === type)
    return {
      type,
      status,
      reason,
      message,
      lastHeartbeatTime: now,
      lastTransitionTime: old?.status === status ? (old.lastTransitionTime ?? now) : now,
    }
  }
  const ours = [
    condition(
      'MemoryPressure',
      'False',
      'KubeletHasSufficientMemory',
      'kubelet has sufficient memory available',
    ),
    condition(
      'DiskPressure',
      machine.trouble.diskPressure ? 'True' : 'False',
      machine.trouble.diskPressure ? 'KubeletHasDiskPressure' : 'KubeletHasNoDiskPressure',
      'disk space',
    ),
    condition(
      'Ready',
      ready ? 'True' : 'False',
      ready ? 'KubeletReady' : 'KubeletNotReady',
      ready ? 'kubelet is posting ready status' : NO_NETWORK_PLUGIN,
    ),
    ...(machine.spec.roles.includes('etcd')
      ? [
          machine.trouble.notVoter
            ? condition(
                'EtcdIsVoter',
                'False',
                'MemberIsLearner',
                'Node has not been promoted to voting member of the etcd cluster',
              )
            : condition(
                'EtcdIsVoter',
                'True',
                'MemberNotLearner',
                'Node is a voting member of the etcd cluster',
              ),
        ]
      : []),
  ]
  const types = new Set(ours.map(({ type }) => type))
  return {
    capacity: CAPACITY,
    allocatable: CAPACITY,
    conditions: [...ours, ...(before?.conditions?.filter(({ type }) => !types.has(type)) ?? [])],
    addresses: [
      { type: 'InternalIP', address: endpoint?.address ?? '10.0.0.1' },
      { type: 'Hostname', address: machine.name },
    ],
    ...(endpoint === undefined
      ? {}
      : { daemonEndpoints: { kubeletEndpoint: { Port: endpoint.port } } }),
    nodeInfo: {
      kubeletVersion: machine.running,
      kubeProxyVersion: machine.running,
      bootID: machine.bootID,
      machineID: machine.name,
      systemUUID: machine.name,
      architecture: machine.spec.arch,
      operatingSystem: machine.spec.os,
      osImage:
        machine.spec.os === 'windows'
          ? 'Windows Server 2022 Datacenter'
          : 'SUSE Linux Enterprise Server 15 SP6',
      kernelVersion: '6.4.0-150600.23-default',
      containerRuntimeVersion: 'containerd://2.1.4-k3s1',
    },
  }
}
