/** Shows the clusters of a fleet on standard output. */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { printLines } from '../../cli/output.ts'
import type { TerminalFormat } from '../../cli/terminal/format.ts'
import { isLive, openFrames, terminalFormatOf } from '../view/screen.ts'
import type { FleetView } from './states.ts'
import { cellsOf, drawFleet, drawSummary } from './table.ts'

/** Lines that go to a file or a pipe are not wrapped. */
export const tableFormat = (): TerminalFormat => ({
  ...terminalFormatOf(process.stdout, process.env),
  ...(process.stdout.isTTY ? {} : { width: Number.POSITIVE_INFINITY }),
})

/** A terminal is redrawn in place. Any other output gets a line for each cluster that changes. */
export function openFleetScreen(): (view: FleetView, notes?: readonly string[]) => void {
  const draw = openFrames(process.stdout, process.env)
  let printed = new Set<string>()
  return (view, notes = []) => {
    if (isLive(process.stdout, process.env))
      return draw((format) => [
        ...notes,
        ...drawSummary(view, format),
        '',
        ...drawFleet(view, format),
      ])
    const rows = view.clusters.map((row) => stripControlCharacters(cellsOf(row).join('  ')).trim())
    const lines = [...notes.filter(Boolean), ...rows]
    printLines(lines.filter((row) => !printed.has(row)).map((row) => `${view.now}  ${row}`))
    printed = new Set(lines)
  }
}
