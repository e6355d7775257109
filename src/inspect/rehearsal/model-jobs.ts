/** Runs the Jobs and image pulls of the cluster model, and applies their effects to the nodes. */
import { AHEAD_ROLE, LABEL_NODE } from '../../api/names.ts'
import { type HelperRole, helperRoleOf } from '../../api/pods/helpers.ts'
import { PROBE_CHECKS, PROBE_ROLE } from '../../api/pods/probe.ts'
import { IMAGE_CHECK_ROLE } from '../../api/state/image-list.ts'
import type { Work } from '../../api/state/record.ts'
import { COMPONENTS } from '../../kube/objects/node-config.ts'
import {
  type ClusterState,
  type JobView,
  type NodeView,
  type PodView,
  recordOf,
} from '../../rollout/public/state.ts'
import { type createBatcher, postponed } from './batching.ts'
import { type Durations, reboots } from './durations.ts'
import type { ModelObjects } from './model-objects.ts'
import type { RehearsalClock } from './virtual-clock.ts'

export interface JobContext {
  readonly objects: ModelObjects
  readonly clock: RehearsalClock
  readonly durations: Durations
  readonly batcher: ReturnType<typeof createBatcher> | undefined
  /** The name of a node whose upgrade fails. */
  readonly failingNode: string | undefined
}

/** Schedules the end of the Jobs and pulls that were already running in the real cluster. */
export function resumeRunningWork(context: JobContext): void {
  const { objects, clock, durations } = context
  for (const node of objects.nodes.values()) addAwaitedStaticPods(node, objects)
  for (const pod of objects.pods.values()) runHelperPod(pod, context)
  for (const job of objects.jobs.values()) {
    if (job.failed !== undefined || job.suspend || job.parallelism === 0) continue
    const node = objects.nodes.get(job.labels[LABEL_NODE] ?? '')
    const work = node === undefined ? undefined : recordOf(node).work
    if (node === undefined || work?.jobUID !== job.uid) {
      const remainingMs = durations.prepareMs - (clock.now.wall - job.createdAt)
      if (!job.complete) runJob(job, Math.max(0, remainingMs), context)
    } else if (!job.complete) {
      const elapsedMs =
        clock.now.wall - Date.parse(work.clearedAt ?? work.startedAt ?? work.claimedAt)
      runJob(job, Math.max(0, durations.upgradeMs(work.plan, node) - elapsedMs), context, work)
    } else if (work.provenAt === undefined) {
      // The node and its static pods are still restarting.
      clock.after(0, () => upgradeNode(node.name, work, objects))
    }
  }
}

/** A pod that verification waits for may be between two manifests, or may not have been read. */
function addAwaitedStaticPods(node: NodeView, objects: ModelObjects): void {
  const { work, past = {} } = recordOf(node)
  for (const attempt of [work, ...Object.values(past)])
    for (const component of COMPONENTS) {
      const isAwaited = attempt?.staticPods?.pods[component] !== undefined
      if (isAwaited && !objects.staticPods.has(`${component}-${node.name}`))
        objects.startStaticPod(node.name, component, '')
    }
}

const PROBE_MS = 2_000

const PREPARED = { drover: 1, result: 'Prepared', message: 'rehearsed', final: true } as const

/** Checks and probes pass, unless they have already failed. Missing images are assumed to arrive. */
const HELPER_RESULTS: Readonly<Record<HelperRole, (pod: PodView) => Partial<PodView>>> = {
  pull: () => ({}),
  [AHEAD_ROLE]: (pod) => ({
    payloadResult: pod.payloadResult ?? { ...PREPARED, needsBackup: false },
  }),
  [PROBE_ROLE]: (pod) => ({
    probeResult: pod.probeResult ?? { passed: [...PROBE_CHECKS], failed: [] },
  }),
  [IMAGE_CHECK_ROLE]: () => ({ payloadResult: PREPARED }),
}

/** Schedules the end of a helper pod, and ignores any other pod. */
export function runHelperPod(pod: PodView, { objects, clock, durations }: JobContext): void {
  const role = helperRoleOf(pod.labels)
  if (role === undefined || (role === 'pull' && pod.pulled)) return
  clock.after(role === PROBE_ROLE ? PROBE_MS : durations.pullMs, () => {
    if (!objects.pods.has(pod.uid)) return
    objects.pods.set(pod.uid, {
      ...pod,
      ...HELPER_RESULTS[role](pod),
      phase: 'Succeeded',
      pulled: true,
      waiting: undefined,
    })
  })
}

/**
 * Returns false if the Job, its node or the node's claim is missing.
 * @param decidedOn the input of the decision that starts the Job
 */
export function startUpgradeJob(
  uid: string,
  decidedOn: ClusterState,
  context: JobContext,
): boolean {
  const { objects, durations, batcher } = context
  const job = objects.jobs.get(uid)
  const node = objects.nodes.get(job?.labels[LABEL_NODE] ?? '')
  const work = node === undefined ? undefined : recordOf(node).work
  if (job === undefined || node === undefined || work === undefined) return false
  objects.updateJob(uid, { parallelism: 1, active: 1 })
  const batch = batcher?.batchBefore(node, work, decidedOn)
  if (batch !== undefined) {
    for (const { name, labels } of batch.before) {
      upgradeNode(name, work, objects)
      objects.updateNode(name, { labels: { ...labels, ...batch.labels } })
    }
    // The node's own upgrade starts after the batch, so the batch must not count toward timeouts.
    objects.updateNode(node.name, {
      record: { is: 'Ok', record: { ...recordOf(node), work: postponed(work, batch.ms) } },
    })
  }
  runJob(job, (batch?.ms ?? 0) + durations.upgradeMs(work.plan, node), context, work)
  return true
}

/** Ends the Job after `ms`. With `work` it is an upgrade Job, which also upgrades its node. */
export function runJob(job: JobView, ms: number, context: JobContext, work?: Work): void {
  const { objects, clock, failingNode } = context
  clock.after(ms, () => {
    const running = objects.jobs.get(job.uid)
    if (running === undefined || running.suspend) return
    objects.deletePodsOfJob(job.uid)
    if (work !== undefined && job.labels[LABEL_NODE] === failingNode) {
      const failed = { reason: 'BackoffLimitExceeded', message: 'rehearsed' }
      objects.updateJob(job.uid, { active: 0, failed })
      return
    }
    if (work !== undefined) upgradeNode(job.labels[LABEL_NODE] ?? '', work, objects)
    objects.updateJob(job.uid, { active: 0, complete: true })
  })
}

function upgradeNode(name: string, work: Work, objects: ModelObjects): void {
  const { kubernetes, target } = work
  const view = objects.plans.get(work.plan)
  const rebooted = work.bootID !== undefined || (view !== undefined && reboots(view))
  objects.updateNode(name, {
    ready: 'True',
    ...(kubernetes ? { kubeletVersion: target } : {}),
    ...(rebooted ? { bootID: objects.newId() } : {}),
  })
  if (!kubernetes && !rebooted) return
  for (const component of COMPONENTS) {
    const pod = objects.staticPods.get(`${component}-${name}`)
    if (pod === undefined) continue
    const image = kubernetes ? `${pod.image.replace(/:[^:/]*$/, '')}:${target}` : pod.image
    objects.startStaticPod(name, component, image)
  }
}
