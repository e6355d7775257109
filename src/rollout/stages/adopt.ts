/**
 * Adopts nodes that SUC, or a Job of Drover's first release, was upgrading when this controller
 * took over.
 */
import { LABEL_CONTROLLER, LABEL_NODE, LABEL_VERSION } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { NodeRecord, Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { NODE_GUARDS, PLAN_GUARDS } from '../guards/all-guards.ts'
import { planOfPrepare } from '../guards/earlier-plans.ts'
import { checkPlan, everyBlocker } from '../guards/guard.ts'
import { isForeignAndActive } from '../guards/node-in-use.ts'
import { reasonToRelease } from '../guards/queue.ts'
import { outdatedServer } from '../guards/skew.ts'
import { isVerifiedByKubelet } from '../plans/target-version.ts'
import { type JobView, type NodeView, type PodView, STALE_MS } from '../reconcile/cluster-state.ts'
import { nodeEvent } from '../reconcile/events.ts'
import { hasEnded, jobRef } from '../reconcile/job.ts'
import {
  hasCordonOfSuc,
  isListedForAdoption,
  patchNode,
  recordOf,
  slotName,
} from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { newWork } from './claim.ts'
import { withoutKubectlCordon } from './cordon.ts'
import { precheckDrain } from './drain/precheck.ts'
import { expectedReboot } from './reboot.ts'
import { inPhase, type SlotResult, type Stage, type StartedUpgrade } from './stage.ts'

/** A Job whose pod does not end in this time is adopted, so that a node's deadlines apply. */
const JOB_DELETION_MS = 120_000

/**
 * Adopts a node that SUC left in `applying`: Drover takes over its running Job and its cordon, and
 * verifies the node like any other.
 */
export function adopt(rollout: Rollout, node: NodeView, reconcile: Reconcile): SlotResult {
  if (rollout.hash === '') {
    const message = rollout.versionProblem?.message ?? 'the version is not resolved yet'
    return pending(blocker('VersionUnresolved', message))
  }
  const job = sucJobOn(rollout, node, reconcile)
  const replacing = job && replaceWaitingJob(rollout, node, job, reconcile)
  if (replacing !== undefined) return pending(replacing)
  if (job !== undefined && isIdle(job) && !job.deleting)
    reconcile.step(`job ${job.uid}`, [{ is: 'deleteJob', job: jobRef(job) }])

  const left: LeftBySuc = { rollout, node, job }
  return (
    adoptUpgrade(left, reconcile) ?? adoptCordonOnly(left, reconcile) ?? requeue(left, reconcile)
  )
}

interface LeftBySuc {
  readonly rollout: Rollout
  readonly node: NodeView
  readonly job: JobView | undefined
}

const pending = (...blockers: Blocker[]): SlotResult => ({
  slot: 'keep',
  progress: inPhase('Pending', ...blockers),
})

const isIdle = (job: JobView): boolean => job.parallelism === 0 && job.active === 0

function adoptUpgrade(left: LeftBySuc, reconcile: Reconcile): SlotResult | undefined {
  const { rollout, node, job } = left
  const upgrade = upgradeToVerify(left)
  if (upgrade === undefined) return undefined
  const record = hasUnrecordedCordon(left, reconcile)
    ? withCordonOfSuc(rollout, node, reconcile)
    : recordOf(node)
  const work: Work = {
    ...newWork(rollout, node, reconcile),
    ...expectedReboot(rollout, node),
    adopted: true,
    // The time for verification starts now: the Job may be older than any of Drover's deadlines.
    startedAt: formatTime(reconcile.now.wall),
    ...upgrade,
  }
  const message =
    'took over an upgrade that another controller started' +
    (job === undefined ? '' : ` (Job ${job.name})`)
  reconcile.step(node.name, [
    // After Drover's writes to the Plan, SUC, if started again, would consider the Job outdated
    // and replace it.
    ...(job === undefined || hasEnded(job) ? [] : [{ is: 'shieldJob', job: jobRef(job) } as const]),
    patchNode(node, { ...record, work }),
    nodeEvent(node, rollout.key, 'Normal', 'Adopted', message),
  ])
  return { slot: 'keep', progress: inPhase('Upgrading') }
}

/** Returns undefined if neither a Job nor the kubelet shows that SUC has started the upgrade. */
function upgradeToVerify({ rollout, node, job }: LeftBySuc): Partial<Work> | undefined {
  if (job !== undefined && !isIdle(job)) return { ...targetOfJob(rollout, job), jobUID: job.uid }
  if (!rollout.kubernetes || !rollout.kubernetesUpgrade) return undefined
  const isAtTarget = compareToTarget(node.kubeletVersion, rollout.version) === 0
  return isAtTarget ? { jobUID: 'none' } : undefined
}

/** SUC has cordoned the node, and the node record does not say so yet. */
function hasUnrecordedCordon({ rollout, node, job }: LeftBySuc, reconcile: Reconcile): boolean {
  if (!node.unschedulable || recordOf(node).cordon !== undefined) return false
  if (!rollout.cordons || !isListedForAdoption(rollout, node)) return false
  return job === undefined || !isPreparing(job, reconcile.podsOf(job.uid))
}

function adoptCordonOnly(left: LeftBySuc, reconcile: Reconcile): SlotResult | undefined {
  const { rollout, node } = left
  if (hasUnrecordedCordon(left, reconcile)) {
    reconcile.step(node.name, [patchNode(node, withCordonOfSuc(rollout, node, reconcile))])
    return pending()
  }
  // Wait until the Plan's state no longer lists the node as left by SUC. After the uncordon, no
  // leader may mistake an operator's cordon for SUC's.
  if (hasCordonOfSuc(node, rollout) && isListedForAdoption(rollout, node)) return pending()
  return undefined
}

/**
 * Of the nodes that SUC left cordoned, one keeps its slot and is upgraded first. The others are
 * uncordoned and wait in the queue.
 */
function requeue({ rollout, node }: LeftBySuc, reconcile: Reconcile): SlotResult {
  if (!rollout.selected.has(node.name)) return { slot: 'release' }
  const [first] = rollout.plan.status.applying
    .flatMap((hostname) => reconcile.nodeAt(hostname) ?? [])
    .filter((candidate) => hasCordonOfSuc(candidate, rollout))
    .map(slotName)
    .toSorted()
  if (first !== node.hostname) return { slot: 'release' }
  if (checkPlan(PLAN_GUARDS, rollout, reconcile).length > 0) return { slot: 'release' }
  const precheck = precheckDrain(rollout, node, reconcile)
  const blockers = everyBlocker(NODE_GUARDS, rollout, node, reconcile).concat(
    precheck.is === 'Blocked' ? precheck.blocker : [],
  )
  if (reasonToRelease(rollout, node, blockers, reconcile) !== undefined) return { slot: 'release' }
  return { slot: 'again' }
}

/**
 * SUC creates an agent's Job at once, and its `prepare` waits for the servers. Such a Job has not
 * touched the node, so it is deleted, and the node gets Drover's drain, checks and rollback.
 */
function replaceWaitingJob(
  rollout: Rollout,
  node: NodeView,
  job: JobView,
  reconcile: Reconcile,
): Blocker | undefined {
  const awaited = planOfPrepare(rollout, reconcile)
  if (awaited === undefined || job.labels[rollout.label] !== rollout.hash) return undefined
  const ending = blocker(
    'WaitingForPods',
    `waiting for another controller's Job ${job.name} to be deleted`,
  )
  if (job.deleting)
    return reconcile.timers.keepAndCheckElapsed('replacedJob', job.uid, JOB_DELETION_MS)
      ? undefined
      : ending
  // Once the Job is gone, an operator's cordon could not be told from SUC's.
  if (node.unschedulable || node.ready !== 'True') return undefined
  const mustWait =
    reconcile.slots(`${rollout.ref.namespace}/${awaited}`).size > 0 ||
    outdatedServer(rollout.version, reconcile) !== undefined
  if (!mustWait || !isPreparing(job, reconcile.podsOf(job.uid))) return undefined
  reconcile.step(`job ${job.uid}`, [{ is: 'endJob', job: jobRef(job) }])
  return ending
}

const withCordonOfSuc = ({ key }: Rollout, node: NodeView, { now }: Reconcile): NodeRecord => ({
  ...recordOf(node),
  cordon: { at: formatTime(now.wall), plan: key, adopted: node.cordonOwner ?? '' },
})

/**
 * SUC's Job has not cordoned the node yet: its first pod does so after `prepare`, which may wait
 * for hours.
 */
const isPreparing = ({ failedPods }: JobView, pods: readonly PodView[]): boolean =>
  failedPods === 0 && pods.some(({ prepares }) => prepares === true)

/**
 * Records the cordon that kubectl made in a Job of the first release, so that the node is
 * uncordoned when its upgrade ends. A machine that forges `work.kubectl` gains nothing: it could
 * write the same `cordon` into its record itself.
 */
export const adoptKubectlCordon: Stage<StartedUpgrade> = ({ node, work }, reconcile) => {
  const record = recordOf(node)
  if (
    work.kubectl?.cordonedBefore !== false ||
    (!node.unschedulable && record.cordon === undefined)
  )
    return undefined
  const cordon = record.cordon ?? {
    at: formatTime(reconcile.now.wall),
    plan: work.plan,
    adopted: node.cordonOwner ?? '',
  }
  reconcile.step(node.name, [
    patchNode(node, { ...record, cordon, work: withoutKubectlCordon(work) }),
  ])
  return inPhase('Upgrading')
}

/**
 * SUC's Job may cordon the node only after Drover has adopted it. A cordon that was there earlier
 * is not SUC's, and stays.
 */
export const adoptSucCordon: Stage<StartedUpgrade> = (
  { rollout, node, work, job, pods },
  reconcile,
) => {
  if (
    work.adopted !== true ||
    work.provenAt !== undefined ||
    job === undefined ||
    job.attempt !== undefined
  )
    return undefined
  if (rollout?.cordons !== true || !node.unschedulable || recordOf(node).cordon !== undefined)
    return undefined
  // The pod watch may lag behind the node watch.
  const { mono: since } = reconcile.timers.peek('cordonedBeforeJob', job.uid) ?? reconcile.now
  if (isPreparing(job, pods) || reconcile.now.mono - since > STALE_MS) {
    reconcile.timers.keepRunning('cordonedBeforeJob', job.uid)
    return undefined
  }
  reconcile.step(node.name, [patchNode(node, withCordonOfSuc(rollout, node, reconcile))])
  return inPhase('Upgrading')
}

export function adoptableJobOn(
  rollout: Rollout,
  hostname: string,
  reconcile: Reconcile,
): JobView | undefined {
  const node = reconcile.nodeAt(hostname)
  return node === undefined || recordOf(node).work !== undefined
    ? undefined
    : sucJobOn(rollout, node, reconcile)
}

/** A Job that SUC created for an older hash is verified against that hash and its version. */
function targetOfJob(rollout: Rollout, job: JobView): Partial<Work> {
  const hash = job.labels[rollout.label] ?? rollout.hash
  if (hash === rollout.hash) return {}
  const target = job.labels[LABEL_VERSION] ?? rollout.version
  return {
    hash,
    target,
    kubernetes: isVerifiedByKubelet(rollout.plan, target, rollout.rules),
  }
}

/**
 * Returns SUC's upgrade Job on the node: for the current hash, or for an older one if it is still
 * active.
 */
function sucJobOn(rollout: Rollout, node: NodeView, reconcile: Reconcile): JobView | undefined {
  const sucJobs = reconcile
    .jobsOf(rollout.key)
    .filter(
      ({ attempt, labels }) =>
        attempt === undefined &&
        labels[LABEL_CONTROLLER] === reconcile.cluster.settings.name &&
        labels[LABEL_NODE] === node.name,
    )
  return (
    sucJobs.find((job) => job.labels[rollout.label] === rollout.hash) ??
    sucJobs.find((job) => isForeignAndActive(job) && job.labels[rollout.label] !== undefined)
  )
}
