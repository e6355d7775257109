/** The record of work on a node: written when the claim is confirmed, and the cordon with it. */
import { createHash } from 'node:crypto'
import { ANNOTATION_RETRY } from '../../api/names.ts'
import type { Work } from '../../api/record.ts'
import { formatTime } from '../../base/clock.ts'
import { parseDuration } from '../../kube/objects/duration.ts'
import { hasNodeEnd } from '../guards/policy-gates.ts'
import { nodeEvent } from '../reconcile/events.ts'
import { claimKey, patchNode, patchWork, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { precheckDrain } from './drain/forecast.ts'
import { skipsDrain } from './drain/needed.ts'
import { hookToken } from './hooks.ts'
import { inPhase, type SlotAnswer, type NodeProgress, type Visit } from './stage.ts'

/** A work entry for the next attempt on the node. */
export function newWork(rollout: Rollout, node: NodeView, reconcile: Reconcile): Work {
  const { key, ref, hash, version } = rollout
  const before = recordOf(node).past?.[key]
  const delaySeconds = soakSeconds(rollout)
  return {
    plan: key,
    planUID: ref.uid,
    hash,
    from: node.kubeletVersion,
    target: version,
    attempt: before?.hash === hash ? before.attempts + 1 : 1,
    ...asksFor(rollout),
    kubernetes: rollout.kubernetes,
    disruptive: rollout.disruptive,
    // Of all writes that are based on one resource version, only one succeeds. The time covers a
    // restore of etcd.
    claim: createHash('sha256')
      .update(`${claimKey(rollout, node)} ${node.resourceVersion} ${reconcile.now.wall}`)
      .digest('hex')
      .slice(0, 16),
    claimedAt: formatTime(reconcile.now.wall),
    ...(delaySeconds > 0 ? { delaySeconds } : {}),
    ...(rollout.rules.reboot === 'Required' ? { bootID: node.bootID } : {}),
    ...(hasNodeEnd(rollout.rules) ? { gated: true } : {}),
  }
}

/** What the attempt answers. Should it fail, only a later retry or edit asks for another. */
export const asksFor = ({ plan }: Rollout): Pick<Work, 'retry' | 'generation'> => ({
  retry: plan.metadata.annotations[ANNOTATION_RETRY] ?? '',
  generation: plan.metadata.generation,
})

/** The policy's soak, else the Plan's postCompleteDelay. */
function soakSeconds({ rules, plan }: Pick<Rollout, 'rules' | 'plan'>): number {
  if (rules.soakMs !== undefined) return rules.soakMs / 1000
  const delay =
    plan.spec.postCompleteDelay === undefined
      ? undefined
      : parseDuration(plan.spec.postCompleteDelay)
  return delay?.ok === true ? Number(delay.ns) / 1e9 : 0
}

/**
 * The claim is confirmed: writes the record of the new work, with the cordon unless `prepare` or
 * hooks come before it. The claim is given back when the node cannot be drained.
 */
export function enter(rollout: Rollout, node: NodeView, reconcile: Reconcile): SlotAnswer {
  const foreseen = precheckDrain(rollout, node, reconcile)
  if (foreseen.drains !== 'yes')
    return {
      slot: foreseen.drains === 'unknown' ? 'keep' : 'release',
      progress: inPhase('Pending', foreseen.blocker),
    }
  reconcile.timers.since('recordWritten', claimKey(rollout, node))
  const work = {
    ...newWork(rollout, node, reconcile),
    ...(skipsDrain(rollout, node, reconcile) ? { drainSkipped: true } : {}),
  }
  const before = recordOf(node)
  // A cordon that another Plan was about to lift is kept by this one, unless this one disrupts
  // nothing.
  const record = {
    ...before,
    ...(before.cordon !== undefined && work.disruptive
      ? { cordon: { ...before.cordon, plan: work.plan } }
      : {}),
    work,
  }
  if (rollout.rules.hooks.before.length > 0)
    reconcile.step(node.name, [{ ...patchNode(node, record), hook: hookToken('before', work) }])
  else if (rollout.plan.spec.prepare === undefined && rollout.cordons && !node.unschedulable)
    cordon({ rollout, node, work }, reconcile)
  else reconcile.step(node.name, [patchNode(node, record)])
  return {
    slot: 'keep',
    progress: inPhase('Preflight', ...(foreseen.warning === undefined ? [] : [foreseen.warning])),
  }
}

export function cordon(
  { rollout, node, work }: Pick<Visit, 'rollout' | 'node' | 'work'>,
  reconcile: Reconcile,
): NodeProgress {
  // Pods may have come since an earlier drain.
  const { drainedAt: _before, ...undrained } = work
  const record = recordOf(node)
  const again = record.cordon !== undefined
  // Where the claim has no ID, the time has to show that the cordon came after it.
  const cordonedAt = formatTime(Math.max(reconcile.now.wall, Date.parse(work.claimedAt)))
  reconcile.step(node.name, [
    {
      ...patchNode(node, {
        ...record,
        work: undrained,
        cordon: { at: cordonedAt, plan: rollout.key, claim: work.claim },
      }),
      unschedulable: true,
    },
    ...(again
      ? [
          nodeEvent(
            node,
            rollout.key,
            'Warning',
            'CordonedAgain',
            'the node was uncordoned before its upgrade began',
          ),
        ]
      : []),
  ])
  return inPhase('Preflight')
}

/**
 * Writes what the stages before have added to the work. Returns false when the record has it
 * already.
 */
export function recordWork({ node, work }: Visit, reconcile: Reconcile): boolean {
  if (recordOf(node).work === work) return false
  reconcile.step(node.name, [patchWork(node, work)])
  return true
}

/**
 * Stops expecting a cordon from the Job's kubectl, so that an operator's later cordon is not
 * mistaken for it. The key stays, because the first release needs it to uncordon the node after a
 * rollback.
 */
export const withoutKubectlCordon = (work: Work): Work =>
  work.kubectl === undefined
    ? work
    : { ...work, kubectl: { ...work.kubectl, cordonedBefore: true } }
