/** Finds the images in a pod that contain Drover's payload. */
import { ANNOTATION_SUPERVISED } from '../../api/names.ts'
import { isOwnImage } from '../../api/plan/classify.ts'
import { bundleIn } from '../../api/pods/bundle.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { PayloadImage } from '../../rollout/reconcile/cluster-state.ts'

/** Undefined unless the pod runs the payload. */
export function payloadImageIn({ metadata, spec }: Pod): string | undefined {
  const isSupervised = metadata?.annotations?.[ANNOTATION_SUPERVISED] === 'true'
  return spec?.containers?.find(({ image = '' }) => isSupervised || isOwnImage(image))?.image
}

/**
 * Undefined unless the pod belongs to a Deployment. A kubelet can give its mirror pods any label,
 * but no such owner (`admitPodCreate` in Kubernetes' NodeRestriction admission plugin).
 */
export function controllerImageIn({ metadata, spec }: Pod): PayloadImage | undefined {
  if (metadata?.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet') !== true)
    return undefined
  const containers = spec?.containers ?? []
  // An injected sidecar may come first.
  const container =
    containers.find(({ env }) =>
      env?.some(({ name }) => name.startsWith('SYSTEM_UPGRADE_CONTROLLER_')),
    ) ?? containers[0]
  if (container?.image === undefined) return undefined
  const pullSecrets = (spec?.imagePullSecrets ?? []).flatMap(({ name }) => name ?? [])
  const { image, imagePullPolicy: pullPolicy } = container
  return { image, pullPolicy, pullSecrets, bundle: bundleIn(spec) }
}
