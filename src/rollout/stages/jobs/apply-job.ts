/** The Job that upgrades one node. */
import { ANNOTATION_ATTEMPT, ANNOTATION_CLAIM, LABEL_CONTROLLER } from '../../../api/names.ts'
import { usualOperationOf } from '../../../api/plan/operations.ts'
import type { ContainerSpec, Plan } from '../../../api/plan/plan.ts'
import type { ComparedBinary } from '../../../api/pods/release-origin.ts'
import { runsOwnPayload } from '../../../api/policy/supervision.ts'
import { type Attempt, attemptMark } from '../../../api/state/attempt.ts'
import type { Work } from '../../../api/state/record.ts'
import type { Job } from '../../../kube/objects/types.ts'
import { jobOf } from '../../../suc/job.ts'
import { withMarks } from '../../../suc/ownership.ts'
import { jobHostname, type JobInput } from '../../../suc/pod.ts'
import { isAllowedStep } from '../../guards/versions.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { releaseToUndo, type Rollout } from '../../reconcile/rollout.ts'
import { NOT_READY_TAINT, planOfPods, withTolerations } from '../../reconcile/unready.ts'
import { payloadImageOf } from '../../supervision/payload-image.ts'
import { supervised, type SupervisedPodOptions } from './supervised-pod.ts'

/** Returns the input for the node's current work, or for a first attempt when there is none. */
export function jobInputOf(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  work?: Work,
): JobInput {
  const { version, hash } = rollout
  const plan = planOfPods(rollout)
  return {
    plan: isAllowedStep(rollout, node) ? plan : withRollbackAllowed({ ...rollout, plan }, node),
    latestVersion: work?.target ?? version,
    latestHash: work?.hash ?? hash,
    node,
    settings: reconcile.cluster.settings,
  }
}

/** Lets the payload downgrade the bad release, and no other. */
function withRollbackAllowed({ key, plan, rollingBack }: Rollout, node: NodeView): Plan {
  if (rollingBack === undefined) return plan
  const bad = releaseToUndo(node, key, rollingBack) ?? rollingBack.from
  const allow = (container: ContainerSpec): ContainerSpec => {
    const variables = [
      { name: 'DROVER_PAYLOAD_ROLLBACK_FROM', value: bad.text },
      // The image of the older release may have an older payload, which knows only this.
      ...(runsOwnPayload(container)
        ? [{ name: 'DROVER_PAYLOAD_ALLOW_DOWNGRADE', value: 'true' }]
        : []),
    ]
    const own = (container.envs ?? []).filter(
      ({ name }) => !variables.some((added) => added.name === name),
    )
    return { ...container, envs: [...own, ...variables] }
  }
  const { prepare, upgrade } = plan.spec
  const spec = {
    ...plan.spec,
    upgrade: allow(upgrade),
    ...(prepare && { prepare: allow(prepare) }),
  }
  return { ...plan, spec }
}

/** Undefined when Drover's image is unknown. */
export function supervisorOf(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  compared?: ComparedBinary,
): SupervisedPodOptions | undefined {
  const image = payloadImageOf(reconcile)
  const { superviseRpm: rpm, superviseImage } = reconcile.cluster.settings
  const mayBeOlder = superviseImage !== undefined
  return (
    image && { ...image, rpm, mayBeOlder, compared, isExemptStep: isAllowedStep(rollout, node) }
  )
}

export interface AttemptInput extends JobInput {
  readonly attempt: Attempt
  /** Set for a supervised upgrade. */
  readonly supervisor?: SupervisedPodOptions | undefined
}

/**
 * Builds the upgrade Job, paused (parallelism 0). It has the name, labels and pod of SUC's apply
 * Job, but none of its init containers, because Drover prepares, cordons and drains itself, and no
 * ownerReference, so that an upgrade survives the deletion of its Plan.
 */
export function applyJob(input: AttemptInput): Job {
  const { plan, settings, attempt, supervisor } = input
  const hasPayload = supervisor !== undefined || runsOwnPayload(plan.spec.upgrade)
  const timed = hasPayload ? withTimeForPayload(input) : input
  const stock = jobOf(supervisor === undefined ? timed : keptWhileNotReady(timed))
  const command = usualOperationOf(plan).payload.apply
  const job = supervisor === undefined ? stock : supervised(stock, command, supervisor)
  return hiddenIfMisnamed(
    withMarks(withAttempt(withoutTtl(job), attempt), plan, settings.name),
    input,
  )
}

/**
 * Kubernetes deletes the pods of a node that has not been Ready for five minutes. That is about when
 * the payload rolls such a node back, and its pod has the only copy of the result in the cluster.
 */
function keptWhileNotReady(input: JobInput): JobInput {
  const toleration = { key: NOT_READY_TAINT, operator: 'Exists', effect: 'NoExecute' }
  return { ...input, plan: withTolerations(input.plan, [toleration]) }
}

/**
 * With its default limits, the payload needs up to 48 minutes to wait for its lock, images and
 * etcd, to verify the new release, and to roll it back.
 */
const PAYLOAD_DEADLINE_SECONDS = 3600

/** Raises the default deadline. The Plan's own deadline and the controller's maximum still apply. */
export function withTimeForPayload(input: JobInput): JobInput {
  const { job } = input.settings
  const activeDeadlineSeconds = Math.max(job.activeDeadlineSeconds, PAYLOAD_DEADLINE_SECONDS)
  return { ...input, settings: { ...input.settings, job: { ...job, activeDeadlineSeconds } } }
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
