/** The pod that asks a node's containerd for the images of a release. */
import { LABEL_IMAGE_ATTEMPT, LABEL_IMAGE_LIST, LABEL_OUR_PLAN } from '../../api/names.ts'
import { UNPRIVILEGED, withBundle } from '../../api/pods/bundle.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { IMAGE_CHECK_ROLE } from '../../api/state/image-list.ts'
import type { Settings } from '../../base/settings.ts'
import { imageBasename, withDefaultTag } from '../../kube/objects/image.ts'
import type { Container, Pod, PodSpec } from '../../kube/objects/types.ts'
import { safeName } from '../../suc/names.ts'
import { helperPod, helperPodName } from '../helper-pods/runner.ts'
import type { PayloadImage } from '../reconcile/cluster-state.ts'
import { isServer } from '../reconcile/node.ts'
import type { CheckedNode, ImageCheck } from './wanted.ts'

/** A full node would reject a pod with requests. */
const RESOURCES = { requests: { cpu: '0', memory: '0' }, limits: { cpu: '1', memory: '512Mi' } }

/** Static pods of RKE2 that no agent runs. */
const ONLY_ON_SERVERS: ReadonlySet<string> = new Set(['hardened-etcd', 'rke2-cloud-provider'])

export interface ImagePodInput extends CheckedNode {
  readonly check: ImageCheck
  readonly attempt: number
  /** The Plan that waits for the pod, and so reports its rejection. */
  readonly waitingPlan: string
  readonly runtime: PayloadImage
  readonly settings: Settings
}

export function imageCheckPod(input: ImagePodInput): Pod {
  const { check, node, attempt, waitingPlan, runtime, settings } = input
  const name = helperPodName('images', node, `${check.id} ${node.uid} ${attempt}`)
  const labels = {
    [LABEL_OUR_PLAN]: safeName(waitingPlan),
    [LABEL_IMAGE_LIST]: check.id,
    [LABEL_IMAGE_ATTEMPT]: String(attempt),
  }
  const plain = podSpec(input)
  const spec = runtime.bundle === undefined ? plain : withBundle(plain, runtime.bundle, RESOURCES)
  return helperPod(IMAGE_CHECK_ROLE, { name, labels }, settings, spec)
}

/**
 * It runs wherever a DaemonSet can. It lacks the Plan's priority, with which it could evict pods of
 * a node that is not claimed, and has neither a token nor the Plan's Secrets.
 */
function podSpec(input: ImagePodInput): PodSpec {
  const { node, rollout, runtime } = input
  const { serviceAccountName = '', imagePullSecrets = [] } = rollout.plan.spec
  const secrets = new Set([
    ...imagePullSecrets.flatMap(({ name }) => name ?? []),
    ...runtime.pullSecrets,
  ])
  return {
    nodeName: node.name,
    tolerations: [{ operator: 'Exists' }],
    restartPolicy: 'Never',
    hostNetwork: true,
    hostPID: true,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 1,
    ...(serviceAccountName === '' ? {} : { serviceAccountName }),
    imagePullSecrets: [...secrets].map((name) => ({ name })),
    volumes: [{ name: 'host-root', hostPath: { path: '/', type: 'Directory' } }],
    initContainers: upgradeImageContainers(input),
    containers: [payloadContainer(input)],
  }
}

/** Only the kubelet can pull the upgrade image as the upgrade will: with secrets and pull policy. */
function upgradeImageContainers({ rollout, check, settings }: ImagePodInput): Container[] {
  if (!rollout.installs || !isSameVersion(rollout.version, check.version)) return []
  return [
    {
      name: 'upgrade-image',
      image: withDefaultTag(rollout.plan.spec.upgrade.image, rollout.version),
      imagePullPolicy: settings.job.imagePullPolicy,
      command: ['true'],
      resources: RESOURCES,
      securityContext: UNPRIVILEGED,
    },
  ]
}

function payloadContainer({ node, rollout, check, runtime }: ImagePodInput): Container {
  const { envs = [], securityContext } = rollout.plan.spec.upgrade
  const images = check.images.filter(
    (image) => isServer(node) || !ONLY_ON_SERVERS.has(imageBasename(image)),
  )
  return {
    name: IMAGE_CHECK_ROLE,
    image: runtime.image,
    imagePullPolicy: runtime.pullPolicy ?? 'IfNotPresent',
    command: [runtime.bundle === undefined ? '/nodejs/bin/node' : 'node', '/drover/dist/main.js'],
    args: ['payload', 'images', ...images],
    env: envs.filter(({ name }) => name === 'DROVER_PAYLOAD_UNIT'),
    resources: RESOURCES,
    securityContext: { privileged: true, runAsUser: 0, runAsGroup: 0, ...securityContext },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [{ name: 'host-root', mountPath: '/host', readOnly: true }],
  }
}
