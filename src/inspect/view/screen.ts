/**
 * Shows a changing view. A terminal is redrawn in place; any other output gets one line for each
 * change.
 */
import { type Output, withStylesOnly, writeLines } from '../../cli/terminal/write-lines.ts'
import { createRowOrder } from './row-order.ts'
import { changes, timestampOf } from './status-changes.ts'
import { drawStatus, type StatusFormat } from './status-text.ts'
import type { View } from './view.ts'

type Env = Readonly<Record<string, string | undefined>>

/** Shows the view. `notes` are the caller's own remarks, printed below the rows. */
export type Show = (view: View, notes?: readonly string[]) => void

export interface Screen extends Show {
  /** Removes the last frame from a terminal, so that what is printed next replaces it. */
  erase(): void
}

/** Longer lines are hard to read. */
const MAX_COLUMNS = 200
const MIN_COLUMNS = 40

const CLEAR_SCREEN = '\u001b[H\u001b[J'
const CLEAR_LINE = '\u001b[K'
const CLEAR_BELOW = '\u001b[J'
const up = (lines: number): string => (lines === 0 ? '' : `\u001b[${lines}A`)

/** A dumb terminal cannot move the cursor up. */
export const isLive = (output: Output, env: Env): boolean =>
  output.isTTY === true && env['TERM'] !== 'dumb'

/** Returns a function that draws a frame in place of the last one. */
export function openFrames(output: Output, env: Env) {
  let drawn = { lines: 0, columns: output.columns }
  return (frame: (format: StatusFormat, height: number) => readonly string[]): void => {
    const { columns, rows } = output
    const format = terminalFormatOf(output, env)
    // The last line is left for the cursor.
    const height = (rows || 24) - 1
    // More lines would scroll the headline off the screen.
    const lines = frame(format, height).slice(0, height)
    // A terminal that is too narrow, or has been resized, has wrapped the last frame into an
    // unknown number of lines.
    const inPlace = columns === drawn.columns && format.width <= (columns || format.width)
    const start = inPlace ? `\r${up(drawn.lines)}` : CLEAR_SCREEN
    // One write that clears line by line, so that the screen does not flicker.
    output.write(
      `${start}${lines.map((line) => `${CLEAR_LINE}${withStylesOnly(line)}\n`).join('')}${CLEAR_BELOW}`,
    )
    drawn = { lines: lines.length, columns }
  }
}

export function openScreen(output: Output, env: Env): Screen {
  let last: { readonly view: View; readonly notes: readonly string[] } | undefined
  const live = isLive(output, env)
  const drawFrame = openFrames(output, env)
  const inStillOrder = createRowOrder()
  const draw = (view: View, notes: readonly string[]): void =>
    drawFrame((format, height) => drawStatus(inStillOrder(view), { ...format, height, notes }))
  const show: Show = (view, notes = []) => {
    if (live) draw(view, notes)
    else {
      const news = notes
        .filter((note) => last?.notes.includes(note) !== true)
        .map((note) => `${timestampOf(view)}  ${note}`)
      writeLines(output, [...new Set([...changes(last?.view, view), ...news])])
    }
    last = { view, notes }
  }
  const erase = (): void => {
    if (live && last !== undefined) drawFrame(() => [])
  }
  return Object.assign(show, { erase })
}

/** What the terminal can show. */
export function terminalFormatOf(
  { isTTY, columns }: Pick<Output, 'isTTY' | 'columns'>,
  env: Env,
): StatusFormat {
  // A pod has no locale set, and the user's terminal is on another machine, so assume UTF-8.
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || 'UTF-8'
  return {
    // 0 on a terminal whose size is not set yet.
    width: Math.min(MAX_COLUMNS, Math.max(MIN_COLUMNS, columns || 80)),
    color: isTTY === true && !env['NO_COLOR'] && env['TERM'] !== 'dumb',
    unicode: /utf-?8/i.test(locale),
  }
}
