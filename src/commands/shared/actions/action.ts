/**
 * What `drover pause`, `resume`, `approve`, `retry` and `abort` change on a Plan, and `hold` and
 * `release` on a node. Each sets or removes annotations.
 */
import { abortPatch, isAborted } from '../../../api/state/abort.ts'
import { toReleaseForm } from '../../../api/releases/version.ts'
import { parseMemory } from '../../../api/state/memory.ts'
import {
  ANNOTATION_ABORT,
  ANNOTATION_APPROVE,
  ANNOTATION_HOLD,
  ANNOTATION_MEMORY,
  ANNOTATION_PAUSED,
  ANNOTATION_POLICY,
  ANNOTATION_RETRY,
  ANNOTATION_START,
} from '../../../api/names.ts'
import type { PlanStatus } from '../../../api/plan/plan.ts'
import { DroverError } from '../../../base/errors.ts'
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { shellCommand } from '../../../base/shell.ts'
import { plural } from '../../../base/text.ts'
import { isSet, NO_REASON, NOT_SET, reasonOf } from './holds.ts'

/** The Plan or node that an action applies to. */
export interface Subject {
  readonly name: string
  readonly annotations: Readonly<Record<string, string>>
  /** Only a Plan's status is used. */
  readonly status: Partial<PlanStatus>
  /** The names of the Plan's waves. Undefined if they are not known. */
  readonly waves?: readonly string[] | undefined
  /** Whether a node or a blocker waits for a retry. Undefined if that is not known. */
  readonly awaitsRetry?: boolean | undefined
}

export interface ActionChange {
  /** What will happen. In the future tense, because the change may still be declined or fail. */
  readonly effect: string
  /** Printed after the change has been made. */
  readonly result: string
  /** Null removes an annotation. Empty if there is nothing to change. */
  readonly annotations: Readonly<Record<string, string | null>>
  /** Why the change may not do what the operator expects. Printed before it is made. */
  readonly warning?: string
}

export interface Input {
  /** How the commands in the texts begin, such as `drover --context prod`. */
  readonly command: string
  readonly now: number
  readonly reason?: string | undefined
  readonly wave?: string | undefined
  /** The subject was not named, but chosen by `--all` or a selector. */
  readonly bulk?: boolean
}

export interface OperatorAction {
  readonly kind: 'plan' | 'node'
  /** Set for actions that let Drover change machines. Actions that stop it apply immediately. */
  readonly needsConfirmation?: true
  /** @throws DroverError `Usage` when the action does not apply to a named subject */
  change(subject: Subject, input: Input): ActionChange
}

export const ACTIONS = {
  pause: { kind: 'plan', change: pause },
  resume: { kind: 'plan', needsConfirmation: true, change: resume },
  approve: { kind: 'plan', needsConfirmation: true, change: approve },
  retry: { kind: 'plan', needsConfirmation: true, change: retry },
  abort: { kind: 'plan', change: abort },
  hold: { kind: 'node', change: hold },
  release: { kind: 'node', needsConfirmation: true, change: release },
} as const satisfies Record<string, OperatorAction>

export type ActionName = keyof typeof ACTIONS

export const notApplicable = (message: string, hint?: string): DroverError =>
  new DroverError('Usage', message, { retry: 'never', hint })

export const unchanged = (text: string): ActionChange => ({
  effect: text,
  result: text,
  annotations: {},
})

const describeReason = (value: string | undefined): string =>
  reasonOf(value) === undefined ? '' : ` (reason: ${value})`

const replacing = (value: string | undefined): string =>
  reasonOf(value) === undefined ? '' : ` This replaces the earlier reason (${value}).`

/** Begins the value of each pause that `pause --all` sets, and that `resume --all` removes. */
const BY_ALL = 'pause --all'

const isPausedByAll = (value = ''): boolean => value === BY_ALL || value.startsWith(`${BY_ALL}: `)

export const JOBS_FINISH = 'Upgrade Jobs that are already running will finish.'

function pause({ name, annotations }: Subject, { reason, bulk, command }: Input): ActionChange {
  if (reason === NOT_SET) {
    return {
      effect: `Plan ${name} will not be paused.`,
      result: `Plan ${name} is not paused.`,
      annotations: { [ANNOTATION_PAUSED]: NOT_SET },
      warning: `--reason false does not pause Plan ${name}, and ends an earlier pause. To pause it, run: ${shellCommand(command, ['pause', name])}`,
    }
  }
  const before = annotations[ANNOTATION_PAUSED]
  // A pause by name must outlast `resume --all`, so it takes over a pause by `--all`.
  const takesOver = !bulk && isPausedByAll(before)
  if (isSet(before) && !takesOver && (bulk || reason === undefined || reason === before))
    return unchanged(`Plan ${name} is already paused${describeReason(before)}.`)
  if (bulk) {
    return {
      effect: `Plan ${name} will be paused.`,
      result: `Plan ${name} is paused.`,
      annotations: { [ANNOTATION_PAUSED]: reason === undefined ? BY_ALL : `${BY_ALL}: ${reason}` },
    }
  }
  const inherited = takesOver ? before?.slice(`${BY_ALL}: `.length) : undefined
  const consequence = `${JOBS_FINISH}${reason === undefined ? '' : replacing(before)}`
  return {
    effect: `Plan ${name} will be paused. ${consequence}`,
    result: `Plan ${name} is paused. ${consequence} Undo with: ${shellCommand(command, ['resume', name])}`,
    annotations: { [ANNOTATION_PAUSED]: reason ?? (inherited || NO_REASON) },
  }
}

function resume(subject: Subject, { command, bulk }: Input): ActionChange {
  if (bulk) return undoPauseAll(subject, command)
  const { name, annotations, status } = subject
  const { leadingHold } = status
  const set = [ANNOTATION_PAUSED, ANNOTATION_ABORT].filter((key) => annotations[key] !== undefined)
  const state = stoppedState(subject)
  if (missesPolicy(subject)) {
    const next = status.upcoming?.findLast(({ reason }) => reason === 'PolicyGone')
    const starts =
      next === undefined
        ? ''
        : ` It will upgrade to ${next.version} without waiting, unless its own spec.window is closed.`
    const still =
      state === undefined
        ? ''
        : ` The Plan is still ${state}; to continue the rollout, run "${shellCommand(command, ['resume', name])}" again.`
    return {
      effect: `Plan ${name} will run without the limits of its RolloutPolicy, which was deleted.${starts}${still}`,
      result: `Plan ${name} no longer requires a RolloutPolicy.${still}`,
      annotations: { [ANNOTATION_POLICY]: 'none' },
    }
  }
  if (set.length === 0) {
    throw notApplicable(
      pausingPolicy(status) === undefined
        ? `Plan ${name} is neither paused nor aborted`
        : `Plan ${name} is paused by its RolloutPolicy, which this command does not change`,
      leadingHold &&
        `The Plan is blocked by ${leadingHold.reason}: ${stripControlCharacters(leadingHold.message)}`,
    )
  }
  const removal = Object.fromEntries(set.map((key) => [key, null]))
  if (state !== undefined) return resumed(subject, state, removal)
  return {
    effect: `Plan ${name} is neither paused nor aborted. An annotation that has no effect will be removed.`,
    result: `Removed ${set.join(' and ')} from Plan ${name}.`,
    annotations: removal,
  }
}

/** A complete Plan has no blocker, but takes no release that its policy might have delayed. */
export const missesPolicy = ({
  annotations,
  status: { leadingHold, upcoming = [] },
}: Pick<Subject, 'annotations' | 'status'>): boolean =>
  annotations[ANNOTATION_POLICY] !== 'none' &&
  [leadingHold, ...upcoming].some((entry) => entry?.reason === 'PolicyGone')

/** Never lifts an abort, the pause of a single Plan, or the need for a deleted policy. */
function undoPauseAll(subject: Subject, command: string): ActionChange {
  const { name, annotations, status } = subject
  const value = annotations[ANNOTATION_PAUSED]
  const state = stoppedState(subject)
  const byName = shellCommand(command, ['resume', name])
  if (!isPausedByAll(value)) {
    return unchanged(
      state === undefined
        ? `Plan ${name} was not paused with --all.`
        : `Plan ${name} stays ${state}, because "pause --all" did not stop it. To resume it, run: ${byName}`,
    )
  }
  const removal = { [ANNOTATION_PAUSED]: null }
  const remains = isAborted(annotations, status.latestHash)
    ? 'aborted'
    : missesPolicy(subject)
      ? 'blocked by the deletion of its RolloutPolicy'
      : undefined
  if (remains === undefined) return resumed(subject, `paused${describeReason(value)}`, removal)
  const rest = `but stays ${remains}. To continue anyway, run: ${byName}`
  return {
    effect: `Plan ${name} will no longer be paused, ${rest}`,
    result: `Plan ${name} is no longer paused, ${rest}`,
    annotations: removal,
  }
}

function resumed(
  { name, status }: Subject,
  state: string,
  annotations: ActionChange['annotations'],
): ActionChange {
  const policy = pausingPolicy(status)
  const rest = `but stays paused by spec.paused of RolloutPolicy ${policy}.`
  return {
    effect: policy
      ? `Plan ${name} will no longer be ${state} by an annotation, ${rest}`
      : `Plan ${name} is ${state} and will be resumed.`,
    result: policy
      ? `Plan ${name} is no longer ${state} by an annotation, ${rest}`
      : `Plan ${name} is resumed.`,
    annotations,
  }
}

const pausingPolicy = ({ leadingHold }: Subject['status']): string | undefined =>
  leadingHold?.reason === 'Paused' ? leadingHold.blockedBy?.split('/').at(-1) : undefined

function stoppedState({ annotations, status }: Subject): string | undefined {
  const value = annotations[ANNOTATION_PAUSED]
  const states = [
    ...(isSet(value) ? [`paused${describeReason(value)}`] : []),
    ...(isAborted(annotations, status.latestHash) ? ['aborted'] : []),
  ]
  return states.length === 0 ? undefined : states.join(' and ')
}

function approve({ name, annotations, status, waves }: Subject, input: Input): ActionChange {
  const hash = (status.latestHash ?? '').slice(0, 8)
  const wave = input.wave ?? waitingWave(annotations[ANNOTATION_MEMORY], status)
  if (hash === '' || wave === undefined) {
    throw notApplicable(
      `Plan ${name} is not waiting for approval`,
      'To approve a wave (a group of nodes) in advance, pass its name with --wave',
    )
  }
  // Approvals for other versions no longer have any effect.
  const earlier = (annotations[ANNOTATION_APPROVE] ?? '')
    .split(',')
    .filter((value) => value.trim().startsWith(hash))
  const approval = {
    result: `Wave "${wave}" of Plan ${name} is approved.`,
    annotations: { [ANNOTATION_APPROVE]: [...new Set([...earlier, `${hash}/${wave}`])].join(',') },
  }
  // A pipeline may approve a wave before it applies the policy.
  if (waves?.includes(wave) === false) {
    const known = waves.length === 0 ? '' : ` Its waves are: ${waves.join(', ')}`
    return {
      ...approval,
      effect: `Wave "${wave}" of Plan ${name} will be approved in advance.`,
      warning: `Plan ${name} has no wave "${wave}", so the approval has no effect until a RolloutPolicy defines it.${known}`,
    }
  }
  const { selected = 0, done = 0 } = status.nodeCounts ?? {}
  return {
    ...approval,
    effect: `Plan ${name} will continue after wave "${wave}", with ${selected - done} of ${selected} nodes left to upgrade.`,
  }
}

/** A needless value is not harmless: it would retry a node in progress as soon as that fails. */
function retry({ name, status, awaitsRetry }: Subject, { now }: Input): ActionChange {
  if (awaitsRetry === false)
    return unchanged(`Plan ${name} has no failed nodes or gates. Nothing to retry.`)
  return {
    effect: retryEffect(name, status),
    result: `Retry requested for Plan ${name}.`,
    annotations: { [ANNOTATION_RETRY]: String(Math.floor(now / 1000)) },
  }
}

function retryEffect(name: string, status: Partial<PlanStatus>): string {
  if (status.leadingHold?.reason === 'RestoredState')
    return `Plan ${name} will resume upgrading nodes to ${toReleaseForm(status.latestVersion ?? '')}, even though the cluster may have been restored from an etcd snapshot.`
  if (status.leadingHold?.reason === 'ClusterDegraded')
    return `Plan ${name} will resume upgrading nodes to ${toReleaseForm(status.latestVersion ?? '')}, even though the cluster is degraded. Any failed nodes will be retried.`
  if (['WorkloadNotReady', 'WorkloadsFailing'].includes(status.leadingHold?.reason ?? ''))
    return `Plan ${name} will continue without protecting the workloads that have not recovered. Its drains may evict their last working pods. Any failed nodes will be retried.`
  const failed = status.nodeCounts?.failed ?? 0
  if (failed === 0)
    return `Plan ${name} has no failed nodes. Any quarantined nodes will be retried, and any failed gates (RolloutPolicy checks) will run again.`
  const nodes =
    status.nodeStatuses?.flatMap((node) => (node.phase === 'Failed' ? [node.name] : [])) ?? []
  const names =
    nodes.length === 0 ? '' : ` (${nodes.slice(0, 5).join(', ')}${failed > 5 ? ', …' : ''})`
  return `Plan ${name} will retry ${plural(failed, 'failed node')}${names}.`
}

function abort({ name, annotations, status }: Subject, { command }: Input): ActionChange {
  const hash = status.latestHash ?? ''
  if (hash === '')
    throw notApplicable(
      `cannot abort Plan ${name}: its target version has not been resolved yet`,
      'Pause it instead',
    )
  const isRequested = annotations[ANNOTATION_START] !== undefined
  const consequence =
    'Nodes that Drover has cordoned but not started to upgrade will be uncordoned.' +
    (isRequested ? ' An earlier "drover start" no longer applies.' : '')
  return {
    effect: `Plan ${name} will be aborted. ${consequence}`,
    result: `Plan ${name} is aborted. ${consequence} To continue upgrading, change the Plan's spec or run: ${shellCommand(command, ['resume', name])}`,
    annotations: abortPatch(annotations, hash),
  }
}

function hold({ name, annotations }: Subject, { reason, bulk, command }: Input): ActionChange {
  if (reason === NOT_SET) {
    return {
      effect: `Node ${name} will not be on hold.`,
      result: `Node ${name} is not on hold.`,
      annotations: { [ANNOTATION_HOLD]: NOT_SET },
      warning: `--reason false does not hold node ${name}, and ends an earlier hold. To hold it, run: ${shellCommand(command, ['hold', name])}`,
    }
  }
  const before = annotations[ANNOTATION_HOLD]
  if (isSet(before) && (bulk || reason === undefined || reason === before))
    return unchanged(`Node ${name} is already on hold${describeReason(before)}.`)
  const consequence = bulk
    ? ''
    : ` If the node is already being upgraded, that upgrade will finish.${replacing(before)}`
  const undo = bulk ? '' : ` Undo with: ${shellCommand(command, ['release', name])}`
  return {
    effect: `Node ${name} will be put on hold.${consequence}`,
    result: `Node ${name} is on hold.${consequence}${undo}`,
    annotations: { [ANNOTATION_HOLD]: reason ?? NO_REASON },
  }
}

function release({ name, annotations }: Subject, { bulk }: Input): ActionChange {
  const value = annotations[ANNOTATION_HOLD]
  if (bulk && !isSet(value)) return unchanged(`Node ${name} is not on hold.`)
  if (value === undefined) throw notApplicable(`node ${name} is not on hold`)
  return {
    effect: isSet(value)
      ? `Node ${name} is on hold${describeReason(value)}. Releasing it will allow Plans to upgrade it.`
      : `Node ${name} is not on hold. An annotation that has no effect will be removed.`,
    result: `Node ${name} is no longer on hold.`,
    annotations: { [ANNOTATION_HOLD]: null },
  }
}

/** Returns the last completed wave if nodes are waiting for its approval. */
function waitingWave(
  state: string | undefined,
  { latestHash, leadingHold, nodeStatuses = [] }: Partial<PlanStatus>,
): string | undefined {
  if (![leadingHold, ...nodeStatuses].some((entry) => entry?.reason === 'AwaitingApproval'))
    return undefined
  const parsed = parseMemory(state)
  const waves = parsed.ok ? parsed.memory?.waves : undefined
  return waves?.hash === latestHash
    ? waves?.of.findLast(({ doneAt }) => doneAt !== undefined)?.name
    : undefined
}
