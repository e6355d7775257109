/** The prepare Job, and the pod that pulls the image. */
import { createHash } from 'node:crypto'
import type { Job } from 'kubernetes-types/batch/v1.d.ts'
import type { Pod, PodSpec } from 'kubernetes-types/core/v1.d.ts'
import type { Attempt } from '../../../api/attempt.ts'
import {
  LABEL_CONTROLLER,
  LABEL_OUR_NODE,
  LABEL_OUR_PLAN,
  LABEL_PULLS,
  LABEL_ROLE,
} from '../../../api/names.ts'
import { withDefaultTag } from '../../../kube/objects/image.ts'
import { jobDeadlineSeconds, jobTtlSeconds, podBasics, prepareContainer } from '../../../suc/job.ts'
import { copiedAnnotations } from '../../../suc/labels.ts'
import { prepareJobName, safeName } from '../../../suc/names.ts'
import { isWindowsNode, type JobInput, onNode, tolerationsOf, volumesOf } from '../../../suc/pod.ts'
import { marked } from './apply-job.ts'

/** A Job that is deleted before its end was seen would be made again. */
const MIN_TTL_SECONDS = 600

/**
 * Labels of the Jobs and pods that help with a node. Long values are shortened by SUC's rule for
 * names.
 */
function helperLabels(
  role: 'prepare' | 'pull',
  { plan, node }: Pick<JobInput, 'plan' | 'node'>,
): Record<string, string> {
  return {
    [LABEL_ROLE]: role,
    [LABEL_OUR_NODE]: safeName(node.name),
    [LABEL_OUR_PLAN]: safeName(plan.metadata.name),
  }
}

/**
 * The Plan's `prepare` container as a Job of its own, running at once; undefined if the Plan has
 * none. The Job has none of SUC's labels: a returning SUC would take it for a broken apply Job and
 * delete it. Its pod has the controller's label, so that drains leave it alone.
 */
export function prepareJob(input: JobInput & { readonly attempt: Attempt }): Job | undefined {
  const { plan, node, settings, attempt } = input
  const container = prepareContainer(input)
  if (container === undefined) return undefined
  const labels = helperLabels('prepare', input)
  const deadline = jobDeadlineSeconds(plan, settings.job)
  const job: Job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: prepareJobName(plan.metadata.name, node.name, input.latestHash),
      namespace: plan.metadata.namespace,
      labels,
    },
    spec: {
      backoffLimit: settings.job.backoffLimit,
      completions: 1,
      parallelism: 1,
      podReplacementPolicy: settings.job.podReplacementPolicy,
      ttlSecondsAfterFinished: Math.max(MIN_TTL_SECONDS, jobTtlSeconds(plan, settings.job)),
      ...(deadline === undefined ? {} : { activeDeadlineSeconds: deadline }),
      template: {
        metadata: {
          labels: { ...labels, [LABEL_CONTROLLER]: settings.name },
          annotations: copiedAnnotations(plan.metadata.annotations),
        },
        spec: {
          ...podBasics(input),
          affinity: onNode(node),
          volumes: volumesOf(plan, plan.spec.prepare?.volumes ?? []),
          containers: [container],
        },
      },
    },
  }
  return marked(job, attempt)
}

/**
 * The upgrade images of RKE2, K3s and Drover have it. In an image without it the container fails to
 * start, after the image was pulled.
 */
const PULL_COMMAND = 'true'

/**
 * The name of a node's pull pod; at most 63 characters. Unlike a Job's it has the whole name of the
 * node, so nodes hardly ever share one.
 */
export function pullPodName(planName: string, nodeName: string, latestHash: string): string {
  return safeName('pull', planName, 'on', nodeName.replaceAll('.', '-'), 'with', latestHash)
}

/**
 * A pod that pulls the upgrade image onto the node and does nothing else. It mounts nothing, has no
 * token, and its container fits PodSecurity's `restricted`. It uses the host's network, so that it
 * does not need the CNI. It is scheduled like the apply pod, with the same pull secrets.
 */
export function pullPod(input: JobInput, mark = pullMark(input)): Pod {
  const { plan, node, settings, latestHash } = input
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: pullPodName(plan.metadata.name, node.name, latestHash),
      namespace: plan.metadata.namespace,
      labels: {
        ...helperLabels('pull', input),
        [LABEL_CONTROLLER]: settings.name,
        [LABEL_PULLS]: mark,
      },
    },
    spec: pullSpec(input),
  }
}

/**
 * Changes with an edit of the Plan that leaves its hash as it is, such as another image. The same
 * for all Linux nodes, and for all Windows nodes.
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
