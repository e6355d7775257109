/** The text of `drover history`. */
import { plural } from '../../base/text.ts'
import { columns, cut, wrap } from '../../cli/terminal/format.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import type { ListedRollout, RolloutList } from './list.ts'

const WIDTH = 80
const GAP = '  '
const HEADS = ['ID', 'STARTED (UTC)', 'KIND', 'TARGET', 'OUTCOME']

/** With the gaps, these add up to `WIDTH`. */
const MAX_WIDTHS = [8, 16, 8, 30, 10]
const INDENT = ' '.repeat(8) + GAP

/** Each rollout has a row, and below it what does not fit into columns. */
export function drawHistory({ rollouts, notes }: RolloutList): string[] {
  const table = rollouts.length === 0 ? ['No rollouts are recorded.'] : drawRollouts(rollouts)
  return [...table, ...notes.flatMap((note) => ['', ...wrap(note, WIDTH)])]
}

function drawRollouts(rollouts: readonly ListedRollout[]): string[] {
  const rows = [HEADS, ...rollouts.map(cellsOf)]
  const widths = HEADS.map((_, i) => Math.max(...rows.map((row) => columns(row[i] ?? ''))))
  const pad = (cell: string, i: number) => cell + ' '.repeat((widths[i] ?? 0) - columns(cell))
  const drawRow = (cells: readonly string[]) => cells.map(pad).join(GAP).trimEnd()
  const drawRemark = (text: string) =>
    wrap(text, WIDTH - INDENT.length).map((line) => INDENT + line)
  return [
    drawRow(HEADS),
    ...rollouts.flatMap((rollout) => [
      drawRow(cellsOf(rollout)),
      ...[originOf(rollout), failuresOf(rollout)].flatMap(drawRemark),
    ]),
  ]
}

function cellsOf({ id, startedAt, kind, target, outcome }: ListedRollout): string[] {
  const minute = startedAt.slice(0, 16).replace('T', ' ')
  return [id, minute, kind, target, outcome].map((cell, i) => cut(cell, MAX_WIDTHS[i] ?? 0))
}

function originOf(rollout: ListedRollout): string {
  const { from, plans, target, request, requestedBy, startedAt, endedAt } = rollout
  return [
    from.length > 0 ? `from ${from.join(' and ')}` : `Plan ${plans.join(' and ')}`,
    request !== undefined && request.target !== target && `a step to ${request.target}`,
    requestedBy && `by ${requestedBy}`,
    endedAt && formatSpan(Date.parse(endedAt) - Date.parse(startedAt)),
  ]
    .filter(Boolean)
    .join(', ')
}

function failuresOf({ failed, moreFailed, failures, outcome }: ListedRollout): string {
  if (failed === 0) return ''
  const count = `${moreFailed ? 'more than ' : ''}${plural(failed, 'node')}`
  const when = outcome === 'Complete' ? ' along the way' : ''
  const [first] = failures
  const example = first && `${failed > 1 ? ', such as' : ':'} ${first.node} (${first.reason})`
  return `${count} failed${when}${example ?? ''}`
}
