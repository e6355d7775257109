/** `drover hold`: keeps all Plans away from a node. */
import { ANNOTATION_HOLD } from '../../api/names.ts'
import { shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import {
  type ActionChange,
  describeReason,
  type Input,
  type OperatorAction,
  replacedReasonText,
  type Subject,
  unchanged,
} from '../../operate/actions/action.ts'
import { isSet, NO_REASON, NOT_SET } from '../../operate/actions/holds.ts'
import { runAction } from '../../operate/actions/perform.ts'
import type { HoldFlag } from './definition.ts'

export const HOLD_ACTION: OperatorAction = {
  name: 'hold',
  kind: 'node',
  change: hold,
}

export async function run(line: CommandLine<HoldFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  return runAction(HOLD_ACTION, line, signal)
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
    : ` If the node is already being upgraded, that upgrade will finish.${replacedReasonText(before)}`
  const undo = bulk ? '' : ` Undo with: ${shellCommand(command, ['release', name])}`
  return {
    effect: `Node ${name} will be put on hold.${consequence}`,
    result: `Node ${name} is on hold.${consequence}${undo}`,
    annotations: { [ANNOTATION_HOLD]: reason ?? NO_REASON },
  }
}
