/**
 * Ownership marks: the label and annotations by which SUC's apply library (wrangler) recognizes its
 * Jobs. SUC compares the pod template that it would create now with the one in annotation
 * `applied`, and replaces the Job and its pods when they differ or the annotation is missing. They
 * differ easily: after a change of the kubectl image or pull policy in SUC's settings, or of any
 * annotation of the Plan.
 */
import { createHash } from 'node:crypto'
import { LABEL_OBJECTSET, OBJECTSET, PLAN_API_VERSION } from '../api/names.ts'
import type { Plan } from '../api/plan/plan.ts'
import type { Job } from '../kube/objects/types.ts'

const OWNER_GVK = `${PLAN_API_VERSION}, Kind=Plan`

/**
 * Annotations that make SUC leave a Job alone until it has ended. `applied` begins like JSON but is
 * invalid, so SUC reports an error and retries (tested with SUC). A Job that has not been started
 * has no `applied`, so SUC may replace it by its own.
 */
export const SHIELD: Readonly<Record<string, string>> = {
  [`${OBJECTSET}/applied`]: '{ drover.io: an upgrade runs here; replacing the Job would kill it }',
}

/** Removes the annotations of SHIELD. */
export const UNSHIELD: Readonly<Record<string, null>> = { [`${OBJECTSET}/applied`]: null }

export function withMarks(job: Job, plan: Plan, controllerName: string): Job {
  const { name, namespace } = plan.metadata
  const hash = createHash('sha1')
    .update(controllerName)
    .update(OWNER_GVK)
    .update(name)
    .update(namespace)
    .digest('hex')
  return {
    ...job,
    metadata: {
      ...job.metadata,
      labels: { ...job.metadata?.labels, [LABEL_OBJECTSET]: hash },
      annotations: {
        ...job.metadata?.annotations,
        [`${OBJECTSET}/id`]: controllerName,
        [`${OBJECTSET}/owner-gvk`]: OWNER_GVK,
        [`${OBJECTSET}/owner-name`]: name,
        [`${OBJECTSET}/owner-namespace`]: namespace,
      },
    },
  }
}
