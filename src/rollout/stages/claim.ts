/** Writes a claim to the node record, once the status write that claimed the node is confirmed. */
import { createHash } from 'node:crypto'
import type { Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { parseDuration } from '../../kube/objects/duration.ts'
import { reliesOnOwnSnapshot } from '../guards/etcd-snapshot.ts'
import { hasNodeEnd } from '../guards/gates.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { claimKey, patchNode, patchWork, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout } from '../reconcile/rollout.ts'
import { repairsUnready } from '../reconcile/unready.ts'
import { wantsSupervision } from '../supervision/obstacles.ts'
import { cordon } from './cordon.ts'
import { precheckDrain } from './drain/precheck.ts'
import { skipsDrain } from './drain/skip.ts'
import { hookToken } from './hooks.ts'
import { type ClaimedNode, inPhase, type SlotResult } from './stage.ts'

/** Returns the node record's `work` for the next attempt. */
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
    ...triggersOf(rollout, node),
    kubernetes: rollout.kubernetes,
    disruptive: rollout.disruptive,
    ...(rollout.operation.changesSoftware ? {} : { restart: true }),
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

/**
 * The retry and edit that this attempt responds to. If it fails, only a later retry or edit starts
 * another.
 */
export const triggersOf = (
  rollout: Rollout,
  { retry }: NodeView,
): Pick<Work, 'retry' | 'nodeRetry' | 'generation'> => ({
  retry: retryOf(rollout),
  ...(retry === undefined ? {} : { nodeRetry: retry }),
  generation: rollout.plan.metadata.generation,
})

/** Returns the policy's soak, or else the Plan's postCompleteDelay. */
function soakSeconds({ rules, plan }: Pick<Rollout, 'rules' | 'plan'>): number {
  if (rules.soakMs !== undefined) return rules.soakMs / 1000
  const delay =
    plan.spec.postCompleteDelay === undefined
      ? undefined
      : parseDuration(plan.spec.postCompleteDelay)
  return delay?.is === 'Ok' ? Number(delay.ns) / 1e9 : 0
}

export const hasPreflightJob = (rollout: Rollout): boolean =>
  rollout.plan.spec.prepare !== undefined || wantsSupervision(rollout)

/**
 * Writes a confirmed claim to the node record, together with the cordon unless a Job or hooks
 * come first. Releases the slot when the node cannot be drained.
 */
export function recordClaim(rollout: Rollout, node: NodeView, reconcile: Reconcile): SlotResult {
  const precheck = precheckDrain(rollout, node, reconcile)
  if (precheck.is !== 'Possible')
    return {
      slot: precheck.is === 'Unknown' ? 'keep' : 'release',
      progress: inPhase('Pending', precheck.blocker),
    }
  reconcile.timers.keepRunning('recordWritten', claimKey(rollout, node))
  const work = {
    ...newWork(rollout, node, reconcile),
    ...(skipsDrain(rollout, node, reconcile) ? { drainSkipped: true } : {}),
    ...(repairsUnready(rollout, node) ? { wasNotReady: true } : {}),
    ...(reliesOnOwnSnapshot(rollout, node, reconcile) ? { snapshotDue: true } : {}),
  }
  const before = recordOf(node)
  // This Plan takes over a cordon that another Plan was about to remove, unless it disrupts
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
  else if (!hasPreflightJob(rollout) && rollout.cordons && !node.unschedulable)
    cordon({ rollout, node, work }, reconcile)
  else reconcile.step(node.name, [patchNode(node, record)])
  return {
    slot: 'keep',
    progress: inPhase('Preflight', ...(precheck.warning === undefined ? [] : [precheck.warning])),
  }
}

/**
 * Writes what earlier stages have added to the work. Returns false when the record is up to date.
 */
export function recordWork({ node, work }: ClaimedNode, reconcile: Reconcile): boolean {
  if (recordOf(node).work === work) return false
  reconcile.step(node.name, [patchWork(node, work)])
  return true
}
