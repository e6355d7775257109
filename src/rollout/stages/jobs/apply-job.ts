/** The Job that upgrades one node. */
import type { Job } from 'kubernetes-types/batch/v1.d.ts'
import { type Attempt, attemptMark } from '../../../api/attempt.ts'
import { ANNOTATION_ATTEMPT, ANNOTATION_CLAIM, LABEL_CONTROLLER } from '../../../api/names.ts'
import type { Work } from '../../../api/record.ts'
import { jobOf } from '../../../suc/job.ts'
import { withMarks } from '../../../suc/ownership.ts'
import { jobHostname, type JobInput } from '../../../suc/pod.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'

/** Returns the input for the node's current work, or for a first attempt when there is none. */
export function jobInputOf(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  work?: Work,
): JobInput {
  const { plan, version, hash } = rollout
  return {
    plan,
    latestVersion: work?.target ?? version,
    latestHash: work?.hash ?? hash,
    node,
    settings: reconcile.cluster.settings,
  }
}

/**
 * Builds the upgrade Job, paused (parallelism 0). It has the name, labels and pod of SUC's apply
 * Job, but no init containers, because Drover prepares, cordons and drains itself, and no
 * ownerReference, so that an upgrade survives the deletion of its Plan.
 */
export function applyJob(input: JobInput & { readonly attempt: Attempt }): Job {
  const { plan, settings, attempt } = input
  return hiddenIfMisnamed(
    withMarks(withAttempt(withoutTtl(jobOf(input)), attempt), plan, settings.name),
    input,
  )
}

/**
 * SUC looks for the node's name among the hostnames in `applying`. When name and hostname differ it
 * finds nothing, and deletes the Job, even a running one. It ignores Jobs without the controller's
 * label. (Drains look at the label of the pod.)
 */
function hiddenIfMisnamed(job: Job, { node }: JobInput): Job {
  if (jobHostname(node) === node.name) return job
  const { [LABEL_CONTROLLER]: _hidden, ...labels } = job.metadata?.labels ?? {}
  return { ...job, metadata: { ...job.metadata, labels } }
}

/** The Job is needed until the node is verified or has failed, so it gets its TTL afterwards. */
function withoutTtl(job: Job): Job {
  if (job.spec === undefined) return job
  const { ttlSecondsAfterFinished: _later, ...spec } = job.spec
  return { ...job, spec }
}

/**
 * Adds `drover.io/attempt` to the Job and its pods, where scripts read it from the pod info, and
 * the claim ID to the Job.
 */
export function withAttempt(job: Job, attempt: Attempt): Job {
  const mark = { [ANNOTATION_ATTEMPT]: attemptMark(attempt) }
  const claim = attempt.claim === undefined ? {} : { [ANNOTATION_CLAIM]: attempt.claim }
  const { metadata, spec } = job
  if (spec === undefined) return job
  const template = {
    ...spec.template,
    metadata: {
      ...spec.template.metadata,
      annotations: { ...spec.template.metadata?.annotations, ...mark },
    },
  }
  return {
    ...job,
    metadata: { ...metadata, annotations: { ...metadata?.annotations, ...mark, ...claim } },
    spec: { ...spec, template },
  }
}
