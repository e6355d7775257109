/** `drover resume`: ends a pause or an abort, or the need for a deleted policy. */
import { ANNOTATION_ABORT, ANNOTATION_PAUSED, ANNOTATION_POLICY } from '../../api/names.ts'
import { isAborted } from '../../api/state/abort.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import {
  type ActionChange,
  describeReason,
  type Input,
  isPausedByAll,
  missesPolicy,
  notApplicable,
  type OperatorAction,
  type Subject,
  unchanged,
} from '../../operate/actions/action.ts'
import { isSet } from '../../operate/actions/holds.ts'
import { runAction } from '../../operate/actions/perform.ts'
import type { ResumeFlag } from './definition.ts'

export const RESUME_ACTION: OperatorAction = {
  name: 'resume',
  kind: 'plan',
  needsConfirmation: true,
  change: resume,
}

export async function run(line: CommandLine<ResumeFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  return runAction(RESUME_ACTION, line, signal)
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
