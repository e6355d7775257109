/** Maps each action of a decision to its request. */
import { LABEL_CONTROLLER } from '../../api/names.ts'
import { questionKey } from '../../rollout/reconcile/questions.ts'
import type { Action } from '../../rollout/reconcile/decision.ts'
import { SHIELD, UNSHIELD } from '../../suc/ownership.ts'
import { writeKured } from '../gather/kured.ts'
import { StepBlocked } from './step-delays.ts'
import {
  createJob,
  deleteJob,
  deleteJobInForeground,
  patchJob,
  pausedJobVersion,
} from './write-job.ts'
import { sendNodePatch } from './write-node.ts'
import { sendHistory, sendPlanState, writePlanStatus, writePolicyStatus } from './write-plan.ts'
import {
  changeAttachment,
  createPod,
  deletePod,
  evictPod,
  recordEvictionRefused,
  recordPodDeleted,
} from './write-pod.ts'
import { type ActionOf, isPermanentError, WRITE_TIMEOUT_MS, type WriteContext } from './write.ts'

export async function perform(context: WriteContext, action: Action): Promise<void> {
  const { process, client, leaderCache, confirm } = context
  switch (action.is) {
    case 'writeStatus':
      return writePlanStatus(context, action)
    case 'writePolicyStatus':
      await writePolicyStatus(context, action)
      return
    case 'annotatePlan':
      await sendPlanState(context, action)
      return
    case 'writeHistory':
      await sendHistory(context, action)
      return
    case 'patchNode':
    case 'labelNode':
      return sendNodePatch(context, action)
    case 'lockKured':
      leaderCache.answers.set(questionKey({ kind: 'kured', about: 'lock' }), {
        at: process.clock.mono(),
        is: 'Ok',
        value: await writeKured(client, action.daemonSet, action, WRITE_TIMEOUT_MS),
      })
      return
    case 'createPod':
      await createPod(context, action)
      return
    case 'deletePod':
      try {
        await deletePod(context, action)
      } catch (error) {
        // The drain reports it like a refused eviction.
        if (isPermanentError(error)) recordEvictionRefused(context, action.pod, error)
        throw error
      }
      return recordPodDeleted(context, action)
    case 'evict':
      return evictPod(context, action)
    case 'detachPod':
    case 'retirePod':
    case 'reattachPod':
      return changeAttachment(context, action)
    case 'createJob':
      await createJob(context, action)
      return
    case 'startJob':
      // The TTL is set only after the result has been recorded (`expireJob`). If the Job were
      // deleted earlier, its result would be lost and it would run again.
      return patchJob(
        context,
        action.job,
        { parallelism: 1, ttlSecondsAfterFinished: null },
        { annotations: SHIELD },
      )
    case 'shieldJob':
      return patchJob(context, action.job, {}, { annotations: SHIELD })
    case 'suspendJob':
      return patchJob(
        context,
        action.job,
        { suspend: true },
        action.unshield === true ? { annotations: UNSHIELD } : {},
      )
    case 'expireJob':
      return patchJob(
        context,
        action.job,
        { ttlSecondsAfterFinished: action.ttlSeconds },
        { labels: { [LABEL_CONTROLLER]: null } },
      )
    case 'deleteJob':
      return deleteJob(
        context,
        action.job,
        action.resourceVersion ?? pausedJobVersion(context, action.job),
      )
    case 'endJob':
      return deleteJobInForeground(context, action.job)
    case 'recheck': {
      const version = pausedJobVersion(context, action.job)
      const blocker = await confirm.start(action.plan, action.node, action.quorum)
      if (blocker === undefined) {
        leaderCache.rechecks.delete(action.node)
        return
      }
      leaderCache.rechecks.set(action.node, blocker)
      if (version !== undefined) await deleteJob(context, action.job, version)
      throw new StepBlocked(blocker.message)
    }
    case 'event':
      return recordEvent(context, action)
  }
}

export function recordEvent({ events }: WriteContext, action: ActionOf<'event'>): void {
  const { kind, namespace, name, uid } = action.on
  const apiVersion = {
    Plan: 'upgrade.cattle.io/v1',
    RolloutPolicy: 'drover.io/v1alpha1',
    Node: 'v1',
  }[kind]
  const on =
    kind === 'Node' ? { apiVersion, kind, name, uid } : { apiVersion, kind, namespace, name, uid }
  events.record({ on, type: action.type, reason: action.reason, message: action.message })
}
