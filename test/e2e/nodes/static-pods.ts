/** Static pods, with the names and labels that RKE2 gives them. */
import { APISERVER_IMAGE, ETCD_IMAGE } from './layout.ts'
import { SERVER_TLS } from './server-tls.ts'

export const PROGRAMS = '/var/lib/rancher/rke2/bin'

export const POD_NAMES = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-proxy',
] as const

export type StaticPod = ReturnType<typeof staticPod>

/** `mounts`: paths of the machine that the container sees at the same place. */
export function staticPod(
  name: (typeof POD_NAMES)[number],
  image: string,
  container: object,
  mounts: readonly string[] = [],
) {
  const volumes = mounts.map((path, i) => ({ name: `volume-${i}`, hostPath: { path } }))
  const volumeMounts = volumes.map((volume) => ({
    name: volume.name,
    mountPath: volume.hostPath.path,
  }))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    // The machine's `rke2` replaces the UID.
    metadata: {
      name,
      namespace: 'kube-system',
      uid: 'UID',
      labels: { component: name, tier: 'control-plane' },
    },
    spec: {
      hostNetwork: true,
      containers: [{ name, image: `index.${image}`, volumeMounts, ...container }],
      volumes,
    },
  }
}

/** For a machine whose control plane is outside: they only answer health requests. */
export const STAND_INS: readonly StaticPod[] = [
  staticPod('etcd', ETCD_IMAGE, { command: ['etcd'] }),
  staticPod('kube-apiserver', APISERVER_IMAGE, { command: ['kube-apiserver'] }, [
    PROGRAMS,
    SERVER_TLS,
  ]),
]

const latePod = (name: (typeof POD_NAMES)[number], port: number): StaticPod =>
  staticPod(name, APISERVER_IMAGE, {
    command: [name, '--known-flag'],
    livenessProbe: { httpGet: { host: '127.0.0.1', port, path: '/health' } },
  })

/** Pods that the machine's `rke2` starts well after the API server. Agents run only kube-proxy. */
export const LATE_STAND_INS: readonly StaticPod[] = [
  latePod('kube-controller-manager', 10257),
  latePod('kube-proxy', 10256),
]
