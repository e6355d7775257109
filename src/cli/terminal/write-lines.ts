/**
 * Writes lines for a terminal, without control characters or passwords. JSON, YAML and the logs of
 * pods are cleaned elsewhere, by `serialize` and `plainLogLine`.
 */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { withoutPasswords } from '../../base/url.ts'
import { STYLE_CODE } from './format.ts'

/** The part of `process.stdout` that is used. */
export interface Output {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly rows?: number
  write(text: string): unknown
}

export const harmless = (line: string): string => stripControlCharacters(withoutPasswords(line))

/** A line break within a line becomes a space, like any other control character. */
export function writeLines(output: Output, lines: readonly string[]): void {
  output.write(lines.map((line) => `${harmless(line)}\n`).join(''))
}

/** Like `writeLines`, but a terminal gets the colors of `renderLine`. */
export function writeStyledLines(output: Output, lines: readonly string[]): void {
  if (output.isTTY !== true) return writeLines(output, lines)
  output.write(lines.map((line) => `${withStylesOnly(line)}\n`).join(''))
}

export const withStylesOnly = (line: string): string =>
  line
    .split(STYLE_CODE)
    .map((part, index) => (index % 2 === 1 ? part : harmless(part)))
    .join('')
