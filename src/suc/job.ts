/**
 * Builds the Job that SUC v0.20 creates for a node, without its init containers and ownership marks
 * (ownership.ts).
 */
import {
  ANNOTATION_TTL,
  LABEL_CONTROLLER,
  LABEL_EXCLUSIVE,
  LABEL_NODE,
  LABEL_PLAN,
  LABEL_VERSION,
  planLabel,
} from '../api/names.ts'
import type { Plan } from '../api/plan/plan.ts'
import type { JobSettings } from '../base/settings.ts'
import { parseDuration } from '../kube/objects/duration.ts'
import { withDefaultTag } from '../kube/objects/image.ts'
import type { Container, Job, PodSpec, SecurityContext } from '../kube/objects/types.ts'
import { copiedAnnotations, copiedLabels } from './labels.ts'
import { jobName } from './names.ts'
import {
  affinityOf,
  containerOf,
  isWindowsNode,
  type JobInput,
  tolerationsOf,
  volumesOf,
} from './pod.ts'

const SECOND_NS = 1_000_000_000n

/**
 * Returns the deadline of the Plan's Jobs in seconds; undefined for none. As in SUC, the setting
 * applies when the Plan has no value or a negative one, 0 means no deadline, and a configured
 * maximum limits the result.
 */
export function jobDeadlineSeconds(plan: Plan, settings: JobSettings): number | undefined {
  const { activeDeadlineSeconds, activeDeadlineSecondsMax: max } = settings
  const asked = plan.spec.jobActiveDeadlineSecs
  const wanted =
    asked === undefined || asked < 0 ? activeDeadlineSeconds : asked === 0 ? undefined : asked
  if (max <= 0) return wanted
  return wanted === undefined ? max : Math.min(wanted, max)
}

/**
 * Returns how many seconds a finished Job is kept. As in SUC, this is the setting, or a minute more
 * than the Plan's postCompleteDelay if that is longer.
 */
export function jobTtlSeconds(plan: Plan, settings: JobSettings): number {
  const delay = parseDuration(plan.spec.postCompleteDelay ?? '')
  if (delay.is === 'Failed') return settings.ttlSecondsAfterFinish
  const atLeast = delay.ns + 60n * SECOND_NS
  return atLeast > BigInt(settings.ttlSecondsAfterFinish) * SECOND_NS
    ? Number(atLeast / SECOND_NS)
    : settings.ttlSecondsAfterFinish
}

const WINDOWS_HOST_PROCESS: SecurityContext = {
  windowsOptions: { hostProcess: true, runAsUserName: 'NT AUTHORITY\\SYSTEM' },
}

/** Returns the apply Job without ownership marks. */
export function jobOf(input: JobInput): Job {
  const { plan, node, settings } = input
  const { name, namespace } = plan.metadata
  const ttl = jobTtlSeconds(plan, settings.job)
  const deadline = jobDeadlineSeconds(plan, settings.job)
  const labels = {
    [LABEL_CONTROLLER]: settings.name,
    [LABEL_EXCLUSIVE]: String(plan.spec.exclusive === true),
    [LABEL_NODE]: node.name,
    [LABEL_PLAN]: name,
    [LABEL_VERSION]: input.latestVersion,
    [planLabel(name)]: input.latestHash,
    ...copiedLabels(plan.metadata.labels),
  }
  const annotations = copiedAnnotations(plan.metadata.annotations)
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: jobName('apply', name, node.name, input.latestHash),
      namespace,
      annotations: { [ANNOTATION_TTL]: String(ttl), ...annotations },
      labels,
    },
    spec: {
      backoffLimit: settings.job.backoffLimit,
      completions: 1,
      parallelism: 0,
      podReplacementPolicy: settings.job.podReplacementPolicy,
      ttlSecondsAfterFinished: ttl,
      ...(deadline === undefined ? {} : { activeDeadlineSeconds: deadline }),
      template: {
        metadata: {
          labels: { ...labels },
          ...(Object.keys(annotations).length > 0 ? { annotations: { ...annotations } } : {}),
        },
        spec: podSpecOf(input),
      },
    },
    status: {},
  }
}

/**
 * Returns the `prepare` container. It has the Plan's own security context, except on a Windows
 * node.
 */
export function prepareContainer(input: JobInput): Container | undefined {
  const { prepare } = input.plan.spec
  if (prepare === undefined) return undefined
  return containerOf(input, {
    name: 'prepare',
    spec: prepare,
    image: withDefaultTag(prepare.image, input.latestVersion),
    hostPaths: prepare.volumes ?? [],
    securityContext: isWindowsNode(input.node) ? WINDOWS_HOST_PROCESS : prepare.securityContext,
  })
}

function podSpecOf(input: JobInput): PodSpec {
  const { spec } = input.plan
  return {
    ...podBasics(input),
    affinity: affinityOf(input.plan, input.node),
    volumes: volumesOf(input.plan, spec.upgrade.volumes ?? []),
    containers: [upgradeContainer(input)],
  }
}

/**
 * Returns what the pods of apply and prepare Jobs have in common, apart from containers and
 * volumes.
 */
export function podBasics(input: JobInput): Omit<PodSpec, 'containers'> {
  const { serviceAccountName = '', priorityClassName = '', imagePullSecrets = [] } = input.plan.spec
  return {
    dnsPolicy: 'ClusterFirstWithHostNet',
    hostIPC: true,
    hostNetwork: true,
    hostPID: true,
    restartPolicy: 'Never',
    ...(priorityClassName === '' ? {} : { priorityClassName }),
    ...(serviceAccountName === '' ? {} : { serviceAccountName }),
    ...(imagePullSecrets.length === 0 ? {} : { imagePullSecrets: [...imagePullSecrets] }),
    tolerations: tolerationsOf(input.plan),
  }
}

export function upgradeContainer(input: JobInput): Container {
  const { upgrade } = input.plan.spec
  const privileged: SecurityContext = {
    privileged: input.settings.job.privileged,
    capabilities: { add: ['CAP_SYS_BOOT'] },
  }
  const fallback = isWindowsNode(input.node) ? WINDOWS_HOST_PROCESS : privileged
  return containerOf(input, {
    name: 'upgrade',
    spec: upgrade,
    image: withDefaultTag(upgrade.image, input.latestVersion),
    hostPaths: upgrade.volumes ?? [],
    securityContext: upgrade.securityContext ?? fallback,
  })
}
