/**
 * The images in a release's lists that only an optional part uses. Sources: K3s' manifests/ and
 * scripts/airgap/image-list.txt; RKE2's scripts/build-images and pkg/cli/cmds/server.go.
 */
import type { Distribution } from '../../api/releases/version.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import { isSwitchedOn, itemsOf } from '../../kube/objects/node-settings.ts'
import type { ServerConfig } from './server-config.ts'

type IsUsed = (server: ServerConfig) => boolean

const enabled =
  (addOn: string): IsUsed =>
  (server) =>
    !itemsOf(server, 'disable').includes(addOn)

const unless =
  (setting: string): IsUsed =>
  (server) =>
    !isSwitchedOn(server, setting)

const cni =
  (...plugins: readonly string[]): IsUsed =>
  (server) => {
    const chosen = itemsOf(server, 'cni')
    return (chosen.length === 0 ? ['canal'] : chosen).some(
      (plugin) => plugins.includes(plugin) && enabled(`rke2-${plugin}`)(server),
    )
  }

/** Without the setting, the controller depends on the release that the cluster began with. */
const ingress =
  (controller: string): IsUsed =>
  (server) => {
    const chosen = itemsOf(server, 'ingress-controller')
    const isChosen = chosen.length === 0 || chosen.includes(controller)
    return isChosen && enabled(`rke2-${controller}`)(server)
  }

const cloud =
  (provider: string): IsUsed =>
  (server) =>
    server.values('cloud-provider-name').at(-1) === provider

const hasServiceLB: IsUsed = (server) => isSwitchedOn(server, 'enable-servicelb')

const hasCloudController: IsUsed = (server) =>
  hasServiceLB(server) || unless('disable-cloud-controller')(server)

const USED_IF: Readonly<Record<Distribution, readonly (readonly [RegExp, IsUsed])[]>> = {
  k3s: [
    [/coredns/, enabled('coredns')],
    [/traefik/, enabled('traefik')],
    [/metrics-server/, enabled('metrics-server')],
    [/local-path-provisioner|busybox/, enabled('local-storage')],
    [/klipper-lb/, enabled('servicelb')],
    [/klipper-helm/, unless('disable-helm-controller')],
  ],
  rke2: [
    [/coredns|cluster-autoscaler|dns-node-cache/, enabled('rke2-coredns')],
    [/metrics-server|addon-resizer/, enabled('rke2-metrics-server')],
    [/snapshot-controller/, enabled('rke2-snapshot-controller')],
    [/snapshot-validation-webhook/, enabled('rke2-snapshot-validation-webhook')],
    [/security-responder/, enabled('rke2-security-responder')],
    [/nginx-ingress-controller|kube-webhook-certgen/, ingress('ingress-nginx')],
    [/traefik/, ingress('traefik')],
    [/klipper-lb/, hasServiceLB],
    [/rke2-cloud-provider/, hasCloudController],
    [/hardened-calico/, cni('canal')],
    [/hardened-flannel/, cni('canal', 'flannel')],
    [/mirrored-calico-/, cni('calico')],
    [/mirrored-cilium-/, cni('cilium')],
    [/multus|whereabouts|busybox/, cni('multus')],
    [/cni-plugins/, cni('cilium', 'flannel', 'multus')],
    [/vsphere/, cloud('rancher-vsphere')],
    [/harvester|longhornio|kube-vip/, cloud('harvester')],
  ],
}

/** An unknown image counts as used, and so does one that any server enables. */
export function isImageUsed(
  image: string,
  distribution: Distribution,
  servers: readonly ServerConfig[],
): boolean {
  const name = imageBasename(image)
  const [, isUsed] = USED_IF[distribution].find(([pattern]) => pattern.test(name)) ?? []
  return isUsed === undefined || servers.length === 0 || servers.some(isUsed)
}
