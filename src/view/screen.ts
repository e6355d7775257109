/**
 * Shows a view that changes: on a terminal as a frame in place of the last one, elsewhere as one
 * line for each change.
 */
import { changes, stamp } from './changes.ts'
import { drawTerminal, type TerminalLook } from './terminal.ts'
import { wrap } from './text.ts'
import type { View } from './view.ts'

/** The part of `process.stdout` that is used. */
export interface Output {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly rows?: number
  write(text: string): unknown
}

type Env = Readonly<Record<string, string | undefined>>

/** Shows the view, with notes above it that the cluster knows nothing of. */
export type Show = (view: View, notes?: readonly string[]) => void

/** Beyond that, lines are hard to follow with the eyes. */
const MAX_COLUMNS = 200
const MIN_COLUMNS = 40

const CLEAR_SCREEN = '\u001b[H\u001b[J'
const CLEAR_LINE = '\u001b[K'
const CLEAR_BELOW = '\u001b[J'
const up = (lines: number): string => (lines === 0 ? '' : `\u001b[${lines}A`)

export function openScreen(output: Output, env: Env): Show {
  let last: { readonly view: View; readonly notes: readonly string[] } | undefined
  let drawn = { lines: 0, columns: output.columns }
  // A dumb terminal cannot go back.
  const live = output.isTTY === true && env['TERM'] !== 'dumb'
  const draw = (view: View, notes: readonly string[]): void => {
    const { columns, rows } = output
    const look = lookOf(output, env)
    // The cursor stands in the line below.
    const height = (rows || 24) - 1
    const above = notes.flatMap((note) => [...wrap(note, look.width), ''])
    const frame = drawTerminal(view, {
      ...look,
      height: height - above.length,
      sentenceFirst: true,
    })
    // More would scroll the sentence away, and out of reach.
    const lines = [...above, ...frame].slice(0, height)
    // A terminal that is too narrow, or became narrower, has broken the lines of the last frame,
    // nobody knows into how many.
    const inPlace = columns === drawn.columns && look.width <= (columns || look.width)
    const start = inPlace ? `\r${up(drawn.lines)}` : CLEAR_SCREEN
    // In one piece, and without clearing more than is written again: so it does not flicker.
    output.write(`${start}${lines.map((line) => `${CLEAR_LINE}${line}\n`).join('')}${CLEAR_BELOW}`)
    drawn = { lines: lines.length, columns }
  }
  return (view, notes = []) => {
    if (live) draw(view, notes)
    else {
      const news = notes
        .filter((note) => last?.notes.includes(note) !== true)
        .map((note) => `${stamp(view)}  ${note}`)
      output.write([...news, ...changes(last?.view, view)].map((line) => `${line}\n`).join(''))
    }
    last = { view, notes }
  }
}

/** What the terminal can show. */
export function lookOf(
  { isTTY, columns }: Pick<Output, 'isTTY' | 'columns'>,
  env: Env,
): TerminalLook {
  // In a pod no locale is set, and the terminal is that of a person elsewhere.
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || 'UTF-8'
  return {
    // 0 on a terminal whose size is not set yet.
    width: Math.min(MAX_COLUMNS, Math.max(MIN_COLUMNS, columns || 80)),
    color: isTTY === true && !env['NO_COLOR'] && env['TERM'] !== 'dumb',
    unicode: /utf-?8/i.test(locale),
  }
}
