/**
 * Width, color and escaping for terminals. Text from a cluster must not move the cursor, forge a
 * line or make a line too wide.
 */
import { stripControlCharacters } from '../../base/plain-text.ts'

export interface TerminalFormat {
  /** Columns of the terminal. */
  readonly width: number
  readonly color: boolean
  /** If false, all symbols are ASCII. */
  readonly unicode?: boolean
}

const STYLE = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const
export type Style = keyof typeof STYLE

/** Matches what `paint` writes, as a group. */
export const STYLE_CODE = new RegExp(`(\u001b\\[(?:0|${Object.values(STYLE).join('|')})m)`)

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
 * Characters that take two columns. The ranges include a few rare narrow ones, because a line may
 * be too short, but never too wide.
 */
const WIDE = /[\u1100-\u115f\u2329\u232a\u2e80-\u{10ffff}]|\p{Emoji_Presentation}/gu

/** Joins the pieces into a line that is not wider than the terminal. */
export function renderLine(pieces: readonly Piece[], format: TerminalFormat): string {
  const runs: [text: string, style: Style | undefined][] = []
  let room = format.width
  for (const piece of pieces) {
    const [raw, style] = typeof piece === 'string' ? ([piece, undefined] as const) : piece
    const text = cut(raw, room)
    room -= columns(text)
    const last = runs.at(-1)
    if (last !== undefined && last[1] === style) last[0] += text
    else runs.push([text, style])
  }
  const line = runs.map(([text, style]) =>
    paint(format.unicode === false ? toAscii(text) : text, style, format),
  )
  return line.join('').trimEnd()
}

export function paint(
  text: string,
  style: Style | undefined,
  { color }: Pick<TerminalFormat, 'color'>,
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
 * Wraps the text, between words if possible. If it needs more than `maxLines`, the last line ends
 * with `…`.
 */
export function wrap(raw: string, width: number, maxLines = 6): string[] {
  const lines: string[] = []
  for (let rest = stripControlCharacters(raw).trim(); rest !== ''; ) {
    const overflows = lines.length === maxLines - 1 && columns(rest) > width
    const fitting = prefixThatFits(rest, overflows ? width - 2 : width)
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
  const text = stripControlCharacters(raw)
  if (columns(text) <= width) return text
  return width < 1 ? '' : `${prefixThatFits(text, width - 1)}…`
}

/** Pads a name to `width`, or cuts it in the middle, because names differ most at their ends. */
export function fit(name: string, width: number): string {
  const end = Math.floor((width - 1) / 2)
  return (
    name.length <= width ? name : `${name.slice(0, width - 1 - end)}…${name.slice(-end)}`
  ).padEnd(width)
}

/** As much of the text as fits. */
function prefixThatFits(text: string, width: number): string {
  let taken = ''
  let room = width
  for (const char of text) {
    room -= columns(char)
    if (room < 0) break
    taken += char
  }
  return taken
}

/** Ends the text with a period, so that another sentence can follow. */
export const endSentence = (text: string): string => text.replace(/[^.:!?]$/, '$&.')

/** Removes colors and replaces control characters in a line of a log, but keeps its tabs. */
export const plainLogLine = (line: string): string =>
  line
    .replace(/\p{Cc}\[[\d;]*m|\r$/gu, '')
    .split('\t')
    .map(stripControlCharacters)
    .join('\t')
