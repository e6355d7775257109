/**
 * With split roles, a server without etcd may be the first to change. An etcd member then saves the
 * snapshot for it, before its cordon. That Job changes nothing else on the member.
 */
import { BACKUP_OVERRIDE } from '../../api/policy/supervision.ts'
import { reversibilityOf } from '../../api/releases/reversibility.ts'
import { parseVersion } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { backupJobName } from '../../suc/names.ts'
import { backupContainerOf, needsMemberBackup } from '../guards/etcd-snapshot.ts'
import { requireNodeNotOnHold } from '../guards/node-eligibility.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { isTrustedEtcdMember } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { recordWork } from './claim.ts'
import { jobInputOf, supervisorOf } from './jobs/apply-job.ts'
import { snapshotOf } from './jobs/payload-result.ts'
import { backupJob } from './jobs/prepare-job.ts'
import { fail } from './outcomes.ts'
import { addPayloadWarnings, addWarning } from './payload-warnings.ts'
import { obstacleOf, runPreflightJob } from './preflight-job.ts'
import { type ClaimedNode, hasJobOfClaim, inPhase, type Stage } from './stage.ts'

export const requireMemberBackup: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (work.memberBackupAt !== undefined || hasJobOfClaim(visit)) return undefined
  const container = backupContainerOf(rollout.plan, work.supervision?.state === 'Supervised')
  if (container === undefined || !needsMemberBackup(rollout, node, reconcile)) return undefined
  if (recordWork(visit, reconcile)) return inPhase('Preflight')
  const member = chooseMember(visit, reconcile)
  if (member === undefined) return doWithout(visit, 'no etcd member is Ready', reconcile)

  const supervisor = container === 'upgrade' ? supervisorOf(rollout, node, reconcile) : undefined
  const input = { ...jobInputOf(rollout, node, reconcile, work), attempt: work, supervisor }
  const name = backupJobName(rollout.plan.metadata.name, node.name, work.hash)
  const build = () => backupJob(input, member)
  const progress = runPreflightJob(visit, { kind: 'backup', name, build }, reconcile)
  if (progress.is === 'waiting') return progress.report
  const place = `on etcd member ${member.name}`
  const obstacle = obstacleOf(progress, reconcile)
  if (obstacle !== undefined) return doWithout(visit, `${place}, ${obstacle.message}`, reconcile)
  if (progress.is === 'running') return progress.report
  if (progress.is === 'failed') {
    const message = `${place}, ${progress.failure.message}`
    const cause = progress.failure.cause && `${place}, ${progress.failure.cause}`
    return fail({ ...visit, job: progress.job }, { ...progress.failure, message, cause }, reconcile)
  }
  const memberBackupAt = formatTime(reconcile.now.wall)
  visit.work = { ...work, memberBackupAt, snapshot: snapshotOf(progress.pods) }
  addPayloadWarnings(visit, progress.pods, reconcile)
  return undefined
}

/** An operator may be working on a member that is on hold or cordoned, so those come last. */
function chooseMember({ rollout }: ClaimedNode, reconcile: Reconcile): NodeView | undefined {
  const usable = reconcile.etcdMembers.filter(
    (node) => isTrustedEtcdMember(node) && node.ready === 'True' && node.etcdVoter !== false,
  )
  const isInService = (node: NodeView): boolean =>
    !node.unschedulable && requireNodeNotOnHold(rollout, node, reconcile) === undefined
  return usable.find(isInService) ?? usable[0]
}

/** The payload cannot run on a member. That stops only a step that may need a restore. */
function doWithout(visit: ClaimedNode, why: string, reconcile: Reconcile): NodeReport | undefined {
  const { work } = visit
  const problem = `cannot take an etcd snapshot: ${why}`
  const [from, to] = [parseVersion(work.from), parseVersion(work.target)]
  if (
    from === undefined ||
    to === undefined ||
    reversibilityOf({ from, to }, { charts: [] }).kind === 'OneWay'
  ) {
    const message = `${problem}; ${BACKUP_OVERRIDE}`
    return fail(visit, { reason: 'PrepareFailed', message, intact: true }, reconcile)
  }
  visit.work = { ...work, memberBackupAt: formatTime(reconcile.now.wall) }
  addWarning(visit, 'BackupIncomplete', problem, reconcile)
  return undefined
}
