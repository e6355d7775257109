/** Draws many clusters as a table in a terminal. */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { plural } from '../../base/text.ts'
import {
  columns,
  renderLine,
  type Style,
  type TerminalFormat,
  wrap,
} from '../../cli/terminal/format.ts'
import { timeFormatAt } from '../../cli/terminal/time-format.ts'
import {
  type ClusterRow,
  type FleetView,
  stateInWords,
  STATES,
  statesText,
  versionsText,
} from './states.ts'

const STYLES: Readonly<Record<string, Style>> = {
  failed: 'red',
  down: 'red',
  person: 'yellow',
  late: 'yellow',
  going: 'cyan',
  done: 'green',
}

export interface TableRow {
  /** The second cell gets the style. The last one continues below if it does not fit. */
  readonly cells: readonly string[]
  readonly style?: Style | undefined
}

export function drawTable(
  heads: readonly string[],
  rows: readonly TableRow[],
  format: TerminalFormat,
): string[] {
  const all = [{ cells: heads }, ...rows] as readonly TableRow[]
  const width = (cell = ''): number => columns(stripControlCharacters(cell))
  const widths = heads
    .slice(0, -1)
    .map((_, i) => Math.max(...all.map((row) => width(row.cells[i]))))
  const room = format.width - widths.reduce((sum, next) => sum + next + 2, 0)
  return all.flatMap(({ cells, style }, index) => {
    const pieces = widths.map((to, i) => {
      const padded = `${cells[i]}${' '.repeat(to + 2 - width(cells[i]))}`
      return [padded, i === 1 ? style : undefined] as const
    })
    const last = cells.at(-1) ?? ''
    // Names are never cut, because they may differ only at their ends.
    const whole = { ...format, width: Number.POSITIVE_INFINITY }
    if (width(last) <= room) return renderLine([...pieces, last], whole)
    const below = index === 0 ? [] : wrap(last, format.width - 2, 3)
    return [renderLine(pieces, whole), ...below.map((line) => renderLine(['  ', line], whole))]
  })
}

export function cellsOf(row: ClusterRow): string[] {
  const { cluster, version = '-', target = '-', nodes, text } = row
  const progress = nodes?.selected ? `${nodes.done}/${nodes.selected}` : '-'
  return [cluster, stateInWords(row), version, target, progress, text]
}

export function drawFleet(view: FleetView, format: TerminalFormat): string[] {
  const time = timeFormatAt(Date.parse(view.now))
  const rows = view.clusters.map((row) => ({
    cells: cellsOf({ ...row, text: time.local(row.text) }),
    style: STYLES[STATES[row.state].tone],
  }))
  return drawTable(['CLUSTER', 'STATE', 'VERSION', 'TARGET', 'NODES', 'DETAILS'], rows, format)
}

export const drawSummary = (view: FleetView, { width }: TerminalFormat): string[] => [
  ...wrap(`${plural(view.clusters.length, 'cluster')}: ${statesText(view)}`, width),
  ...wrap(`Versions: ${versionsText(view)}`, width),
]
