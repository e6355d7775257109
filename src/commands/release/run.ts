/** `drover release`: removes a node's hold. */
import { ANNOTATION_HOLD } from '../../api/names.ts'
import { type CommandLine, seeHelp, UsageError } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import {
  type ActionChange,
  describeReason,
  type Input,
  notApplicable,
  type OperatorAction,
  type Subject,
  unchanged,
} from '../../operate/actions/action.ts'
import { isSet } from '../../operate/actions/holds.ts'
import { runAction } from '../../operate/actions/perform.ts'
import { RELEASE_ALL_FLAGS, type ReleaseFlag } from './definition.ts'
import { isReleaseAll, releaseAll } from './release-all.ts'

export const RELEASE_ACTION: OperatorAction = {
  name: 'release',
  kind: 'node',
  needsConfirmation: true,
  change: release,
}

export async function run(line: CommandLine<ReleaseFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  if (isReleaseAll(line)) return releaseAll(line, signal)
  const misplaced = RELEASE_ALL_FLAGS.find((flag) => line.flags[flag.name])
  if (misplaced !== undefined)
    throw new UsageError(
      `flag --${misplaced.name} cannot be used with a node, --selector, --output, --yes or --dry-run`,
      seeHelp('release'),
    )
  return runAction(RELEASE_ACTION, line, signal)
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
