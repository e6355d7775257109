/** The mirror pod by which a kubelet shows a static pod in the API. */
import type { ContainerStateTerminated, Pod } from '../../kube/objects/types.ts'
import type { Stored } from '../kinds.ts'

/** The static pods of RKE2 other than etcd and the API server. */
export type LateStaticPod =
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'cloud-controller-manager'
  | 'kube-proxy'

export type MirrorComponent = 'etcd' | 'kube-apiserver' | LateStaticPod

/** A static pod as its kubelet knows it. */
export interface KubeletStaticPod {
  readonly image: string
  /** Changes with the manifest. */
  readonly hash: string
  /** When the current kubelet adopted the pod. */
  readonly startTime: string
  /** When the container started. */
  readonly startedAt: string
  readonly running: boolean
  readonly ready: boolean
  readonly waiting?: { readonly reason: string; readonly message: string }
  readonly crashes?: { readonly count: number; readonly last: ContainerStateTerminated }
}

export const MIRROR_NAMESPACE = 'kube-system'
export const HASH = 'kubernetes.io/config.hash'

export function mirrorPod(
  node: string,
  component: MirrorComponent,
  { image, hash }: KubeletStaticPod,
): Pod {
  return {
    metadata: {
      name: `${component}-${node}`,
      namespace: MIRROR_NAMESPACE,
      labels: { component, tier: 'control-plane' },
      annotations: {
        [HASH]: hash,
        'kubernetes.io/config.mirror': hash,
        'kubernetes.io/config.source': 'file',
      },
    },
    spec: {
      nodeName: node,
      hostNetwork: true,
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      containers: [{ name: component, image }],
    },
  }
}

export function statusOf(
  component: MirrorComponent,
  { image, startTime, startedAt, running, ready, waiting, crashes }: KubeletStaticPod,
  before: Pod,
  now: string,
): NonNullable<Pod['status']> {
  const status = ready ? 'True' : 'False'
  const old = before.status?.conditions?.find(({ type }) => type === 'Ready')
  return {
    phase: running || crashes !== undefined ? 'Running' : 'Pending',
    startTime,
    conditions: [
      {
        type: 'Ready',
        status,
        lastTransitionTime: old?.status === status ? (old.lastTransitionTime ?? now) : now,
      },
    ],
    containerStatuses: [
      {
        name: component,
        image,
        imageID: running ? image : '',
        ready,
        restartCount: crashes?.count ?? 0,
        ...(crashes === undefined ? {} : { lastState: { terminated: crashes.last } }),
        state: running
          ? { running: { startedAt } }
          : { waiting: waiting ?? { reason: 'ContainerCreating' } },
      },
    ],
  }
}

export function isSame({ status }: Stored<Pod>, wanted: NonNullable<Pod['status']>): boolean {
  const key = (podStatus: Pod['status']): string => {
    const [container] = podStatus?.containerStatuses ?? []
    return JSON.stringify([
      podStatus?.startTime,
      podStatus?.conditions?.find(({ type }) => type === 'Ready')?.status,
      container?.state,
    ])
  }
  return key(status) === key(wanted)
}
