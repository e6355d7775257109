/** `drover abort`: ends a Plan's current rollout. */
import { ANNOTATION_START } from '../../api/names.ts'
import { abortPatch } from '../../api/state/abort.ts'
import { shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import {
  type ActionChange,
  type Input,
  notApplicable,
  type OperatorAction,
  type Subject,
} from '../../operate/actions/action.ts'
import { runAction } from '../../operate/actions/perform.ts'
import type { AbortFlag } from './definition.ts'

export const ABORT_ACTION: OperatorAction = {
  name: 'abort',
  kind: 'plan',
  change: abort,
}

export async function run(line: CommandLine<AbortFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  return runAction(ABORT_ACTION, line, signal)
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
