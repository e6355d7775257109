/** `drover pause`: stops a Plan from starting further upgrades. */
import { ANNOTATION_PAUSED } from '../../api/names.ts'
import { shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import {
  type ActionChange,
  describeReason,
  type Input,
  isPausedByAll,
  JOBS_FINISH,
  type OperatorAction,
  PAUSED_BY_ALL,
  replacedReasonText,
  type Subject,
  unchanged,
} from '../../operate/actions/action.ts'
import { isSet, NO_REASON, NOT_SET } from '../../operate/actions/holds.ts'
import { runAction } from '../../operate/actions/perform.ts'
import type { PauseFlag } from './definition.ts'

export const PAUSE_ACTION: OperatorAction = {
  name: 'pause',
  kind: 'plan',
  change: pause,
}

export async function run(line: CommandLine<PauseFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  return runAction(PAUSE_ACTION, line, signal)
}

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
      annotations: {
        [ANNOTATION_PAUSED]: reason === undefined ? PAUSED_BY_ALL : `${PAUSED_BY_ALL}: ${reason}`,
      },
    }
  }
  const inherited = takesOver ? before?.slice(`${PAUSED_BY_ALL}: `.length) : undefined
  const consequence = `${JOBS_FINISH}${reason === undefined ? '' : replacedReasonText(before)}`
  return {
    effect: `Plan ${name} will be paused. ${consequence}`,
    result: `Plan ${name} is paused. ${consequence} Undo with: ${shellCommand(command, ['resume', name])}`,
    annotations: { [ANNOTATION_PAUSED]: reason ?? (inherited || NO_REASON) },
  }
}
