/** The Job that runs a Plan's `prepare` container on one node. */
import type { Job } from 'kubernetes-types/batch/v1.d.ts'
import type { Attempt } from '../../../api/attempt.ts'
import { LABEL_CONTROLLER } from '../../../api/names.ts'
import { jobDeadlineSeconds, jobTtlSeconds, podBasics, prepareContainer } from '../../../suc/job.ts'
import { copiedAnnotations } from '../../../suc/labels.ts'
import { prepareJobName } from '../../../suc/names.ts'
import { type JobInput, onNode, volumesOf } from '../../../suc/pod.ts'
import { withAttempt } from './apply-job.ts'
import { roleLabels } from './labels.ts'

/** A Job that is deleted before its result was seen would be created again. */
const MIN_TTL_SECONDS = 600

/**
 * Builds a Job that runs the Plan's `prepare` container at once; undefined if the Plan has none.
 * The Job has none of SUC's labels: SUC, if started again, would mistake it for a broken apply Job
 * and delete it. Its pod has the controller's label, so that drains leave it alone.
 */
export function prepareJob(input: JobInput & { readonly attempt: Attempt }): Job | undefined {
  const { plan, node, settings, attempt } = input
  const container = prepareContainer(input)
  if (container === undefined) return undefined
  const labels = roleLabels('prepare', input)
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
  return withAttempt(job, attempt)
}
