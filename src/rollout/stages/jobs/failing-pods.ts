/** Reports the failed pods of a Job that is still retrying, which may take until its deadline. */
import { pluginPrefixes } from '../../../api/reasons/advice.ts'
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { lastErrorOf, shortenLine } from '../../../base/log-excerpt.ts'
import type { NodeView, PodView } from '../../reconcile/cluster-state.ts'
import { diskPressureNote } from '../../reconcile/disk-pressure.ts'
import { warnings } from '../../reconcile/events.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { refusalText } from './payload-result.ts'

/** After a Job's deadline, its pod has 30 s to terminate, and the node must send a heartbeat. */
export const AFTER_DEADLINE_MS = 60_000

/** A pod that is still running at this age may be past the error of the pods before it. */
const RECOVERED_MS = 60_000

const MAX_ERROR = 300

/**
 * The container's exit code was lost, because containerd or the machine restarted. That is how a
 * good upgrade ends (rke2-upgrade, `kill_rke2_process` in scripts/upgrade.sh).
 */
const LOST_REASONS: ReadonlySet<string> = new Set(['Unknown', 'ContainerStatusUnknown'])

/** SIGKILL and SIGTERM, which a script gets when it reboots its machine. */
const SIGNAL_CODES: ReadonlySet<number> = new Set([137, 143])

interface RunningJob {
  readonly role: 'upgrade' | 'prepare' | 'check' | 'backup'
  /** Undefined when the Plan is gone. */
  readonly rollout: Rollout | undefined
  readonly node: NodeView
  readonly pods: readonly PodView[]
}

/**
 * Returns `PodsFailing` while the Job's pods fail, and otherwise `running`. Records a Warning for
 * each new failure.
 */
export function withPodFailures(running: Blocker, job: RunningJob, reconcile: Reconcile): Blocker {
  const { role, rollout, node, pods } = job
  const all = failedPods(pods)
  const newest = all.at(-1)
  if (newest === undefined || node.ready === 'Unknown') return running
  // Status writes are throttled, so a message without the error would delay the one with it.
  const failed = errorOf(newest, reconcile) === undefined ? all.slice(0, -1) : all
  const last = failed.at(-1)
  if (last === undefined) return running
  const error = errorOf(last, reconcile)
  const count =
    failed.length === 1
      ? `1 ${role} pod has failed`
      : `${failed.length} ${role} pods have failed, the last`
  const cause = error ? `: ${shortenLine(error, MAX_ERROR)}` : ''
  const logs = `${pluginPrefixes(last.namespace).command} logs ${node.name}`
  const message = `${count} ${exitText(last)}${cause}${diskPressureNote(node)}; see "${logs}"`
  if (
    error !== undefined &&
    rollout !== undefined &&
    reconcile.timers.keepAndCheckNew('warned', last.uid)
  )
    reconcile.step(`failed pod ${last.uid}`, warnings(node, rollout, 'PodsFailing', message))
  return hasMovedOn(pods, newest, reconcile)
    ? { ...running, message: `${running.message}; earlier, ${message}` }
    : blocker('PodsFailing', message)
}

type JobCause =
  | { readonly is: 'Reading'; readonly message: string }
  | { readonly is: 'Read'; readonly cause: string | undefined }

/** Why a Job has failed. Its own condition says only that it has run out of attempts or time. */
export function causeOfFailedJob(
  { reason }: { readonly reason: string },
  { node, pods }: Pick<RunningJob, 'node' | 'pods'>,
  reconcile: Reconcile,
): JobCause {
  const read = (cause: string | undefined): JobCause => ({ is: 'Read', cause })
  const last = failedPods(pods).at(-1)
  const note = diskPressureNote(node)
  if (last === undefined)
    return read(
      reason === 'DeadlineExceeded' ? `its Job has exceeded the deadline${note}` : undefined,
    )
  if (last.removal !== undefined) return read(`${removalText(last)}${note}`)
  if (last.payloadResult !== undefined) return read(last.payloadResult.message)
  const error = node.ready === 'True' ? errorOf(last, reconcile) : ''
  if (error === undefined) return { is: 'Reading', message: `reading the log of pod ${last.name}` }
  const exit = `its pod failed ${exitText(last)}`
  return read(error === '' ? exit : `${error} (${exit})`)
}

/** The oldest first. One signal is expected of a reboot, but several are not. */
function failedPods(pods: readonly PodView[]): PodView[] {
  const ended = pods
    .filter(({ deleting, exit, phase, ranContainer, removal }) => {
      if (deleting) return false
      if (removal !== undefined) return true
      return exit === undefined
        ? phase === 'Failed' && !ranContainer
        : !LOST_REASONS.has(exit.reason)
    })
    .toSorted((a, b) => a.createdAt - b.createdAt)
  const signaled = ended.filter(
    ({ exit, removal }) =>
      removal === undefined && exit?.reason === 'Error' && SIGNAL_CODES.has(exit.code),
  )
  return signaled.length === 1 ? ended.filter((pod) => pod !== signaled[0]) : ended
}

/** Returns true when a later pod has ended without failing, or has lasted for a while. */
function hasMovedOn(pods: readonly PodView[], failed: PodView, reconcile: Reconcile): boolean {
  return pods.some(({ createdAt, phase }) => {
    if (createdAt <= failed.createdAt) return false
    if (phase === 'Succeeded' || phase === 'Failed') return true
    if (reconcile.now.wall >= createdAt + RECOVERED_MS) return true
    reconcile.wakeAtWall(createdAt + RECOVERED_MS)
    return false
  })
}

export const removalText = ({ removal, ranContainer }: PodView): string =>
  `the kubelet ${ranContainer ? 'evicted' : 'did not run'} the pod (${removal?.reason}): ` +
  shortenLine(removal?.message ?? '', MAX_ERROR)

function exitText({ exit, ranContainer, removal }: PodView): string {
  if (removal !== undefined) return ranContainer ? 'while it ran' : 'before its container started'
  if (exit === undefined) return 'before its container started'
  return `with exit code ${exit.code}${exit.reason === 'Error' ? '' : ` (${exit.reason})`}`
}

/** Undefined while the log is being read. Empty when the error is unknown or must not be shown. */
function errorOf(pod: PodView, reconcile: Reconcile): string | undefined {
  const { payloadResult, exit, uid, namespace, name } = pod
  if (pod.removal !== undefined) return removalText(pod)
  if (payloadResult !== undefined) return refusalText(payloadResult)
  if (exit === undefined || !reconcile.cluster.settings.failureLog) return ''
  if (exit.message !== '') return exit.message
  const log = reconcile.ask('log', uid, Number.POSITIVE_INFINITY, { namespace, pod: name })
  if (log === undefined) return undefined
  if (log.is === 'Ok') return lastErrorOf(log.value)
  return log.refused === true ? `its log cannot be read: ${log.error}` : ''
}
