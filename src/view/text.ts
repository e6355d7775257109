/**
 * Text for terminals: nothing that comes from a cluster moves the cursor, forges a line or makes a
 * line too wide.
 */

export interface Look {
  /** Columns of the terminal. */
  readonly width: number
  readonly color: boolean
  /** Without it, all signs are ASCII. */
  readonly unicode?: boolean
}

const STYLE = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const
export type Style = keyof typeof STYLE

/** A part of a line, and how it is printed. */
export type Piece = string | readonly [text: string, style: Style | undefined]

const ASCII: Readonly<Record<string, string>> = {
  '✓': '+',
  '✗': 'x',
  '…': '~',
  '·': '.',
  '│': '|',
  '─': '-',
  '→': '>',
  '’': "'",
}

/**
 * Characters that take two columns. Some rare ones that take one are among them: a line may be too
 * short, but not too wide.
 */
const WIDE = /[\u1100-\u115f\u2329\u232a\u2e80-\u{10ffff}]|\p{Emoji_Presentation}/gu

/** Joins the pieces to a line that is not wider than the terminal. */
export function print(pieces: readonly Piece[], look: Look): string {
  const runs: [text: string, style: Style | undefined][] = []
  let room = look.width
  for (const piece of pieces) {
    const [raw, style] = typeof piece === 'string' ? ([piece, undefined] as const) : piece
    const text = cut(raw, room)
    room -= columns(text)
    const last = runs.at(-1)
    if (last !== undefined && last[1] === style) last[0] += text
    else runs.push([text, style])
  }
  const line = runs.map(([text, style]) =>
    paint(look.unicode === false ? toAscii(text) : text, style, look),
  )
  return line.join('').trimEnd()
}

export function paint(
  text: string,
  style: Style | undefined,
  { color }: Pick<Look, 'color'>,
): string {
  return color && style !== undefined && text !== ''
    ? `\u001b[${STYLE[style]}m${text}\u001b[0m`
    : text
}

function toAscii(text: string): string {
  return text.replace(/[^\0-~]/gu, (char) => ASCII[char] ?? '?'.repeat(columns(char)))
}

/** Returns how many columns the text takes. */
export function columns(text: string): number {
  return Array.from(text).length + (text.match(WIDE)?.length ?? 0)
}

/**
 * Breaks the text into lines, between words if possible. The last of at most `most` lines ends with
 * `…` if more follows.
 */
export function wrap(raw: string, width: number, most = 6): string[] {
  const lines: string[] = []
  for (let rest = clean(raw).trim(); rest !== ''; ) {
    const overflows = lines.length === most - 1 && columns(rest) > width
    const fitting = start(rest, overflows ? width - 2 : width)
    const space = fitting === rest ? -1 : rest.lastIndexOf(' ', fitting.length)
    const line = space > 0 ? rest.slice(0, space) : fitting
    if (overflows) return [...lines, `${line.trimEnd()} …`]
    lines.push(line.trimEnd())
    rest = rest.slice(line.length).trimStart()
  }
  return lines
}

/** Cuts the text to `width`. */
export function cut(raw: string, width: number): string {
  const text = clean(raw)
  if (columns(text) <= width) return text
  return width < 1 ? '' : `${start(text, width - 1)}…`
}

/**
 * Cuts a name in the middle, because names differ most at their ends, and fills it up to `width`.
 */
export function fit(name: string, width: number): string {
  const end = Math.floor((width - 1) / 2)
  return (
    name.length <= width ? name : `${name.slice(0, width - 1 - end)}…${name.slice(-end)}`
  ).padEnd(width)
}

/** As much of the text as fits. */
function start(text: string, width: number): string {
  let taken = ''
  let room = width
  for (const char of text) {
    room -= columns(char)
    if (room < 0) break
    taken += char
  }
  return taken
}

/** Ends the text with a full stop, so that another sentence can follow. */
export const endSentence = (text: string): string => text.replace(/[^.:!?]$/, '$&.')

/** Replaces what could move the cursor or turn the direction of the text. */
export function clean(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ')
}
