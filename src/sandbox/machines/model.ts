/** The types that machines, kubelets and programs share. */
import type { Clock } from '../../base/clock.ts'
import type { Log } from '../../base/log.ts'
import type { Transport } from '../../base/process.ts'
import type { Node, Pod, Taint } from '../../kube/objects/types.ts'
import type { ComponentClient } from '../client.ts'
import type { Stored } from '../kinds.ts'
import type { ProgramIo } from '../programs/program.ts'
import type { WatchCache } from '../watch-cache.ts'
import type { Etcd } from './etcd.ts'
import type { ImageRegistry } from './images.ts'
import type { KubeletStaticPod, LateStaticPod, MirrorComponent } from './mirror-pod.ts'

/**
 * How a broken release behaves. `crash`: restarts every 5 s, until the binary is replaced. `hang`:
 * stays down until a restart. `apiServer`: only the kube-apiserver of a server does not come up,
 * because it refuses a flag. The name of another static pod: that pod crash-loops. `chart`: the
 * nodes work, but the Job of RKE2's bundled chart keeps failing. `rejectedChart`: the API server
 * rejects that chart's objects. `diesAfterServing`: the service and a server's API server run for
 * some seconds, and then it is like `crash`.
 */
export type BadRelease =
  | 'crash'
  | 'hang'
  | 'apiServer'
  | 'chart'
  | 'rejectedChart'
  | 'diesAfterServing'
  | LateStaticPod
  | NetworkFault

/**
 * The node and its running pods stay Ready. `newPods`: new pods on the pod network stay in
 * ContainerCreating. `podTraffic`: nothing reaches or leaves its pods. `services`: its pods reach
 * other pods, but no Service. `overlay`: nothing passes between its pods and those of other nodes.
 */
export type NetworkFault = 'newPods' | 'podTraffic' | 'services' | 'overlay'

/**
 * What the machines of one cluster share: access to the API, one watch of all pods, images,
 * programs, etcd.
 */
export interface MachineFleet {
  readonly clock: Clock
  readonly random: () => number
  readonly signal: AbortSignal
  readonly log: Log
  /** All pods, with the index `node`. */
  readonly pods: WatchCache<Pod>
  readonly programs: Map<string, ImageProgram>
  readonly images: ImageRegistry
  /** Releases that do not come up, by version. */
  readonly releases: Map<string, BadRelease>
  readonly etcd: Etcd
  readonly heartbeatMs: number
  readonly statusEveryMs: number
  /** The kubelet address in every Node's status, for an API server that fetches logs from there. */
  readonly kubeletEndpoint: KubeletEndpoint | undefined
  /** Kubelets by node name, to pass on the changes of their pods. */
  readonly kubelets: Map<string, Kubelet>
  /** While `reachable` returns false, requests fail as with a refused connection. */
  client(user: string, reachable?: () => boolean): ComponentClient
  podTransport(pod: Stored<Pod>): Transport
  appendLog(podUID: string, container: string, line: string): void
  readonly renewLease: FleetOptions['renewLease']
  start(): Promise<void>
}

export interface KubeletEndpoint {
  readonly address: string
  readonly port: number
}

export interface FleetOptions {
  readonly clock: Clock
  readonly random: () => number
  readonly signal: AbortSignal
  readonly log: Log
  readonly programs: Map<string, ImageProgram>
  as(user: string): Transport
  appendLog(podUID: string, container: string, line: string): void
  /**
   * Renews the Lease of a node without a request, and returns false if it has none. Default:
   * kubelets send requests.
   */
  readonly renewLease?: (node: string, renewTime: string) => boolean
  /** Default 10 s. */
  readonly heartbeatMs?: number
  /** Default 5 min. */
  readonly statusEveryMs?: number
  /** Default: none, and every Node has the address 10.0.0.1. */
  readonly kubeletEndpoint?: KubeletEndpoint
}

/**
 * The node agent: registers the Node, sends heartbeats, runs the pods bound to it. It stops with
 * the service; pods keep running.
 */
export interface Kubelet {
  readonly machine: Machine
  readonly nodeUID: string | undefined
  readonly ready: boolean
  readonly reportedStatus: Node['status']
  readonly processes: number
  /** The service has started. `afterBoot`: the containers from before the boot are gone. */
  start(afterBoot: boolean): void
  /** The service has stopped. Containers keep running. */
  stop(): void
  /** The machine has lost power. Containers end. */
  powerLoss(): void
  onPod(before: Stored<Pod> | undefined, after: Stored<Pod> | undefined): void
  /** Reports the machine's status now instead of at the next heartbeat. */
  reportNow(): void
}

/** What a pod needs from its machine. */
export interface PodHost {
  readonly fleet: MachineFleet
  readonly machine: Machine
  readonly client: ComponentClient
  /** Returns false while the API server that the machine's components use is down. */
  reachable(): boolean
  readonly pulled: Map<string, number>
  /** Returns true when containerd and kubelet are running. */
  up(): boolean
  note(what: 'programStart' | 'programEnd', detail: string): void
}

export type MachineRole = 'control-plane' | 'etcd' | 'worker'

export interface MachineSpec {
  readonly name: string
  /** `server`: control plane and etcd. */
  readonly role: 'server' | 'agent'
  /** The node's roles, instead of those that `role` implies. */
  readonly roles?: readonly MachineRole[]
  /** Kubernetes version, e.g. `v1.33.3+rke2r1`. */
  readonly version: string
  readonly os?: 'linux' | 'windows'
  readonly arch?: 'amd64' | 'arm64' | 'arm'
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly taints?: readonly Taint[]
  /** Images that are present from the start. */
  readonly images?: readonly string[]
  /** How long an image pull takes, in milliseconds, plus or minus half. Default 2000. */
  readonly pullMs?: number
  /**
   * How long containerd and kubelet are down when the service restarts, in milliseconds. Default
   * 1000–5000.
   */
  readonly restartMs?: readonly [number, number]
  /** Time from power-on to the start of the kubelet, in milliseconds. Default 20 000–60 000. */
  readonly bootMs?: readonly [number, number]
  /**
   * How long etcd is down when the kubelet of an RKE2 server replaces it with an image that is on
   * the machine, in milliseconds. The API server's downtime and the time until both are ready scale
   * with it. Default 1500–9000.
   */
  readonly replaceMs?: readonly [number, number]
  /**
   * How long after its API server an RKE2 server replaces the controller managers and the
   * scheduler, in milliseconds. Default 60 000.
   */
  readonly lateReplaceMs?: number
  /** How far the machine's clock is ahead of the cluster's, in milliseconds. Default 0. */
  readonly clockAheadMs?: number
}

export type FullSpec = MachineSpec &
  Required<
    Pick<MachineSpec, 'roles' | 'os' | 'arch' | 'pullMs' | 'restartMs' | 'bootMs' | 'replaceMs'>
  > & {
    readonly distro: 'rke2' | 'k3s'
  }

export type MachineEventKind =
  | 'serviceDown'
  | 'serviceUp'
  | 'startFailed'
  | 'replaced'
  | 'powerOff'
  | 'powerOn'
  | 'programStart'
  | 'programEnd'

export interface MachineEvent {
  /** Monotonic milliseconds. */
  readonly at: number
  readonly what: MachineEventKind
  readonly detail: string
}

/**
 * Faults of a machine. Tests and simulations set them at any time; they are read at the moment they
 * matter.
 */
export interface Trouble {
  /** This many of the next upgrade programs exit with 1 before they change anything. */
  programFailures: number
  /**
   * This many of the next upgrade programs die between replacing the binary and restarting the
   * service.
   */
  dieAfterReplace: number
  /** Upgrade programs hang forever. */
  hangs: boolean
  /** Pulls and copies fail with "no space left on device". */
  diskFull: boolean
  /**
   * From its next heartbeat on, the kubelet reports DiskPressure, and evicts or rejects all pods
   * that are not critical.
   */
  diskPressure: boolean
  /**
   * The network plugin is gone: the kubelet reports Ready False from its next heartbeat on, and
   * pods on the pod network can neither start nor finish terminating.
   */
  notReady: boolean
  /**
   * The machine's etcd member is a learner from the next status report on (see `statusEveryMs`).
   */
  notVoter: boolean
  /** Added to the time that the service needs to come up, in milliseconds. */
  kubeletStartMs: number
  /**
   * How long the pull of each image of an RKE2 server's new control plane takes, in milliseconds.
   * The old etcd has stopped by then.
   */
  controlPlanePullMs: number
  /** A new kubelet sees the mirror pods early, and keeps the start time of unchanged static pods. */
  keepsStartTimes: boolean
  /** The service does not come up again, whichever release is installed. */
  badRelease: boolean
  /** The refusal with which Drover's payload ends, or the warning with which it succeeds. */
  payload: {
    readonly refusal?: string
    readonly warning?: string
    readonly packageWarning?: string
  }
  /** The payload passes its checks, but then finds no space for the new binary. */
  payloadCopyFails: boolean
  /** A fault of the pod network, whichever release runs. */
  network?: NetworkFault | undefined
  /** For OS patch scripts: /run/reboot-required exists. A reboot removes it. */
  rebootRequired: boolean
}

/** One run of the service's program. It exists some time before the service is up. */
export interface ServiceProcess {
  readonly version: string
  /** Wall time. */
  readonly startedAt: number
}

/** A simulated host with its service (rke2 or k3s), containerd and kubelet. */
export interface Machine {
  readonly name: string
  readonly spec: FullSpec
  readonly power: 'on' | 'off'
  readonly service: 'up' | 'down'
  readonly serviceProcess: ServiceProcess | undefined
  /** Version of the binary on disk. */
  readonly onDisk: string
  /** Version of the service that runs, or that ran last. */
  readonly running: string
  readonly bootID: string
  /** UID of the Node that the kubelet registered last. */
  readonly nodeUID: string | undefined
  /** True when the Node is registered and was reported Ready. */
  readonly ready: boolean
  /**
   * Whether etcd and the API server of an RKE2 server are running. Always true for other machines.
   */
  readonly controlPlaneUp: boolean
  /** The static pods that still have the image of an earlier release, or crash-loop. */
  readonly unfinishedPods: readonly string[]
  /** Empty on K3s. */
  readonly staticPods: ReadonlyMap<MirrorComponent, KubeletStaticPod>
  /** The Node's status as the kubelet last wrote it. */
  readonly reportedStatus: Node['status']
  readonly etcd: Etcd
  /** Images on the machine, with the wall time of their pull. */
  readonly images: ReadonlyMap<string, number>
  /** Number of running containers. */
  readonly processes: number
  readonly timeline: readonly MachineEvent[]
  readonly trouble: Trouble
  /** Replaces the binary on disk. The running service is not affected. */
  replaceBinary(version: string): void
  /**
   * Kills the service with containerd and kubelet at once. It comes back with the binary on disk.
   */
  restartService(): void
  powerOff(): void
  powerOn(): void
  /** The listener runs at each boot, before the service starts. */
  onBoot(listener: (machine: Machine) => void): void
  /** Powers the machine off and on. Its containers are gone and its boot ID changes. */
  reboot(): void
  /** Powers the machine off for good. The Node stays until it is deleted. */
  remove(): void
  /** Deletes the Node and registers it again, with the same name and another UID. */
  recreate(): Promise<void>
  /**
   * Sets Ready to False and back to True, `times` times. Each state lasts `everyMs` milliseconds.
   */
  flap(options: { readonly times: number; readonly everyMs: number }): void
}

/**
 * What a container of an image does. Resolves with the exit code. A rejection means exit code 1 and
 * is logged as the last line.
 */
export type ImageProgram = (pod: Stored<Pod>, machine: Machine, io: ProgramIo) => Promise<number>
