/** In an upgrade with steps, `drover rollback` leads back to the origin, which needs a restore. */
import { undoAdvice } from '../../api/reasons/advice.ts'
import { shortVersion } from '../../api/releases/short-version.ts'
import { shellCommand } from '../../base/shell.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { areAllAtRestOn, type NodesInState } from './node-states.ts'
import type { View } from './view.ts'

export const GO_BACK_LABEL = 'Go back (may need a restore)'

/** Where a rollback is offered, first offers to stay on the finished step. */
export function withStepCancellation(
  commands: readonly LabeledRow[],
  nodes: readonly NodesInState[],
  view: View,
): readonly LabeledRow[] {
  const [, undo] = undoAdvice(view.command)
  const others = commands.filter(([, command]) => command !== undo)
  if ((view.path?.step ?? 1) === 1 || others.length === commands.length) return commands
  const goBack: LabeledRow = [GO_BACK_LABEL, undo]
  const version = intactStep(nodes, view)
  if (version === undefined) return commands.map((row) => (row[1] === undo ? goBack : row))
  const cancel = shellCommand(view.command, ['rollback'], { '--to': version })
  return [[`Cancel and stay on ${shortVersion(version)}`, cancel], ...others, goBack]
}

/** The release of the previous step, unless the current one has changed a machine. */
function intactStep(nodes: readonly NodesInState[], { say, to = '' }: View): string | undefined {
  const version = nodes[0]?.version
  if (version === undefined || shortVersion(version) === shortVersion(to)) return undefined
  if (say.some(({ failure }) => failure?.machine === 'Changed')) return undefined
  return areAllAtRestOn(nodes, version) ? version : undefined
}
