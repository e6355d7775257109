/** The pod that pulls the upgrade image onto a node before the node is claimed. */
import { createHash } from 'node:crypto'
import { LABEL_PULLS } from '../../../api/names.ts'
import { withDefaultTag } from '../../../kube/objects/image.ts'
import type { Pod, PodSpec } from '../../../kube/objects/types.ts'
import { safeName } from '../../../suc/names.ts'
import { isWindowsNode, type JobInput, onNode, tolerationsOf } from '../../../suc/pod.ts'
import { helperPod } from '../../helper-pods/runner.ts'
import { roleLabels } from './labels.ts'

/**
 * The upgrade images of RKE2, K3s and Drover have this command. In an image without it, the
 * container fails to start, but only after the image was pulled.
 */
const PULL_COMMAND = 'true'

/**
 * Returns the name of a node's pull pod, at most 63 characters. Unlike a Job's name, it is based on
 * the node's full name, so collisions are rare.
 */
export function pullPodName(planName: string, nodeName: string, latestHash: string): string {
  return safeName('pull', planName, 'on', nodeName.replaceAll('.', '-'), 'with', latestHash)
}

/**
 * A pod that pulls the upgrade image onto the node and does nothing else. It mounts nothing, has no
 * token, and its container fits PodSecurity's `restricted`. It uses the host's network, so that it
 * does not need the CNI. It is scheduled like the upgrade pod, with the same pull secrets.
 */
export function pullPod(input: JobInput, mark = pullMark(input)): Pod {
  const { plan, node, settings, latestHash } = input
  const name = pullPodName(plan.metadata.name, node.name, latestHash)
  const labels = { ...roleLabels('pull', input), [LABEL_PULLS]: mark }
  const { namespace } = plan.metadata
  return helperPod('pull', { name, labels }, { name: settings.name, namespace }, pullSpec(input))
}

/**
 * Returns a hash that detects edits of the Plan that do not change the Plan's hash, such as another
 * image. It is the same for all Linux nodes, and for all Windows nodes.
 */
export function pullMark(input: JobInput): string {
  const spec = { ...pullSpec(input), affinity: undefined }
  return createHash('sha256').update(JSON.stringify(spec)).digest('hex').slice(0, 16)
}

function pullSpec({ plan, node, settings, latestVersion }: JobInput): PodSpec {
  const {
    serviceAccountName = '',
    priorityClassName = '',
    imagePullSecrets = [],
    upgrade,
  } = plan.spec
  return {
    ...confinement(isWindowsNode(node)),
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    affinity: onNode(node),
    tolerations: tolerationsOf(plan),
    ...(serviceAccountName === '' ? {} : { serviceAccountName }),
    ...(priorityClassName === '' ? {} : { priorityClassName }),
    ...(imagePullSecrets.length === 0 ? {} : { imagePullSecrets: [...imagePullSecrets] }),
    containers: [
      {
        name: 'pull',
        image: withDefaultTag(upgrade.image, latestVersion),
        command: [PULL_COMMAND],
        imagePullPolicy: settings.job.imagePullPolicy,
        ...(isWindowsNode(node)
          ? {}
          : {
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
            }),
      },
    ],
  }
}

/**
 * On Windows these security settings and the host's network exist for HostProcess containers only.
 */
function confinement(windows: boolean): Pick<PodSpec, 'hostNetwork' | 'securityContext' | 'os'> {
  if (windows) return { os: { name: 'windows' } }
  return {
    hostNetwork: true,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 65_534,
      runAsGroup: 65_534,
      seccompProfile: { type: 'RuntimeDefault' },
    },
  }
}
