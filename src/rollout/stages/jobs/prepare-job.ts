/** The Jobs that run before a node's cordon: the Plan's `prepare`, the check and the backup. */
import { LABEL_CONTROLLER } from '../../../api/names.ts'
import { usualOperationOf } from '../../../api/plan/operations.ts'
import type { HostPathVolume } from '../../../api/plan/plan.ts'
import type { Container, Job } from '../../../kube/objects/types.ts'
import {
  jobDeadlineSeconds,
  jobTtlSeconds,
  podBasics,
  prepareContainer,
  upgradeContainer,
} from '../../../suc/job.ts'
import { copiedAnnotations } from '../../../suc/labels.ts'
import { backupJobName, checkJobName, prepareJobName } from '../../../suc/names.ts'
import { type JobNode, onNode, volumesOf } from '../../../suc/pod.ts'
import { type AttemptInput, withAttempt, withTimeForPayload } from './apply-job.ts'
import { roleLabels } from './labels.ts'
import { supervised, type SupervisedPodOptions } from './supervised-pod.ts'

/** A Job that is deleted before its result was seen would be created again. */
const MIN_TTL_SECONDS = 600

/** A check that keeps failing should not occupy the node's slot for long. */
const CHECK_RETRIES = 2

/** Builds a Job that runs the Plan's `prepare` container; undefined if the Plan has none. */
export function prepareJob(input: AttemptInput): Job | undefined {
  const { plan, node, latestHash } = input
  const container = prepareContainer(input)
  if (container === undefined) return undefined
  const name = prepareJobName(plan.metadata.name, node.name, latestHash)
  return preflightJob(input, name, container, plan.spec.prepare?.volumes)
}

/** Builds a Job that runs the payload's `prepare` in a pod like that of the supervised upgrade. */
export function checkJob(input: AttemptInput & { readonly supervisor: SupervisedPodOptions }): Job {
  const { plan, node, latestHash, supervisor } = input
  const { settings } = withTimeForPayload(input)
  const job = { ...settings.job, backoffLimit: CHECK_RETRIES }
  const stock = preflightJob(
    { ...input, settings: { ...settings, job } },
    checkJobName(plan.metadata.name, node.name, latestHash),
    { ...upgradeContainer(input), name: 'prepare' },
    plan.spec.upgrade.volumes,
  )
  return supervised(stock, usualOperationOf(plan).payload.check, supervisor)
}

/**
 * Builds the node's check Job, or without supervision its prepare Job, but for the machine of an
 * etcd member. An older payload ignores the variable, and also runs its checks.
 */
export function backupJob(input: AttemptInput, member: JobNode): Job | undefined {
  const { plan, node, latestHash, supervisor } = input
  const job = supervisor === undefined ? prepareJob(input) : checkJob({ ...input, supervisor })
  const pod = job?.spec?.template.spec
  if (job?.spec === undefined || pod === undefined) return undefined
  const backupOnly = { name: 'DROVER_PAYLOAD_BACKUP_ONLY', value: 'true' }
  const spec = {
    ...pod,
    affinity: onNode(member),
    // The Plan's tolerations are for its own nodes.
    tolerations: [{ operator: 'Exists' }],
    containers: pod.containers.map((own) => ({ ...own, env: [...(own.env ?? []), backupOnly] })),
  }
  return {
    ...job,
    metadata: { ...job.metadata, name: backupJobName(plan.metadata.name, node.name, latestHash) },
    spec: { ...job.spec, template: { ...job.spec.template, spec } },
  }
}

/**
 * The Job starts at once. It has none of SUC's labels: SUC, if started again, would mistake it for
 * a broken apply Job and delete it. Its pod has the controller's label, so that drains leave it
 * alone.
 */
function preflightJob(
  input: AttemptInput,
  name: string,
  container: Container,
  hostPaths: readonly HostPathVolume[] = [],
): Job {
  const { plan, node, settings, attempt } = input
  const labels = roleLabels('prepare', input)
  const deadline = jobDeadlineSeconds(plan, settings.job)
  const job: Job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name,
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
          volumes: volumesOf(plan, hostPaths),
          containers: [container],
        },
      },
    },
  }
  return withAttempt(job, attempt)
}
