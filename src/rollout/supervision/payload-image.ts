/** Finds the image from which supervised upgrades run the payload. */
import type { PayloadImage, PodView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

/**
 * The image that the setting names, or else the controller's own. Rancher's chart passes no
 * settings, so the image is read from the controller's pod.
 */
export function payloadImageOf(reconcile: Reconcile): PayloadImage | undefined {
  const { superviseImage: image } = reconcile.cluster.settings
  const own = reconcile.once('own image', () => ownPod(reconcile)?.controller)
  return image === undefined ? own : { image, pullSecrets: own?.pullSecrets ?? [] }
}

/** With the host's network, the host name is not the pod's name. */
function ownPod({ cluster: { pods, settings } }: Reconcile): PodView | undefined {
  const controllers = pods.filter(({ controller }) => controller !== undefined)
  const named = controllers.find(({ name }) => name === settings.hostname)
  if (named !== undefined) return named
  const here = controllers.filter(({ node, deleting }) => node === settings.nodeName && !deleting)
  const images = new Set(here.map(({ controller }) => controller?.image))
  return images.size === 1 ? here[0] : undefined
}
