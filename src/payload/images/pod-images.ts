/** The static pods that an RKE2 machine will start again, whatever its role, and their images. */
import type { Service } from '../find/find-service.ts'
import { isSwitchOn, settingOf } from '../find/service-config.ts'
import { type StaticPod, staticPodImage } from '../find/static-pods.ts'
import type { MachineFiles } from '../machine/host.ts'

const KUBERNETES = 'rancher/hardened-kubernetes'

/** Each pod with its repository (RKE2, pkg/images/images.go) and the switch that disables it. */
const PODS: readonly (readonly [StaticPod, string, string])[] = [
  ['etcd', 'rancher/hardened-etcd', 'disable-etcd'],
  ['kube-apiserver', KUBERNETES, 'disable-apiserver'],
  ['kube-controller-manager', KUBERNETES, 'disable-controller-manager'],
  ['kube-scheduler', KUBERNETES, 'disable-scheduler'],
  ['kube-proxy', KUBERNETES, 'disable-kube-proxy'],
  ['cloud-controller-manager', 'rancher/rke2-cloud-provider', 'disable-cloud-controller'],
]

export interface PodImage {
  /** RKE2 appends it to its default registry or to `system-default-registry`. */
  readonly repository: string
  /** What the pod's manifest names now. */
  readonly running: string
  readonly configured: string | undefined
}

/** The setting `PART-image` replaces the release's image. */
export const configuredImage = ({ configuration }: Service, part: string): string | undefined =>
  settingOf(configuration.sources, 'rke2', `${part}-image`) || undefined

export function imagesOfStaticPods(machine: MachineFiles, service: Service): readonly PodImage[] {
  const { dataDir, sources } = service.configuration
  return PODS.flatMap(([pod, repository, disabledBy]) => {
    const running = staticPodImage(machine, dataDir, pod)
    // An agent takes `disable-kube-proxy` from its server, and then has no manifest.
    const isDisabled = service.role === 'server' && isSwitchOn(sources, 'rke2', disabledBy)
    if (running === '' || isDisabled) return []
    return [{ repository, running, configured: configuredImage(service, pod) }]
  })
}
