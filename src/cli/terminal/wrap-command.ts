/** Breaks commands into lines that can be pasted into a shell. */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { columns } from './format.ts'

const INDENT = '    '
const SINGLE_QUOTED = /^'[^']*'$/
/** Quoted text, an escaped character, or any other character except a space. */
const PART = /'[^']*'|"(?:\\.|[^"\\])*"|\\.|\S/gu
const WORD = new RegExp(`(?:${PART.source})+`, 'gu')
/** The pieces that a line break must not split. */
const UNIT = /\$\([^)]*\)|\\.|./gu

/**
 * Continued lines end with `\`. A word that is longer than a line continues without indentation,
 * because the shell would end the word at a space.
 */
export function breakCommand(raw: string, width: number): string[] {
  const command = stripControlCharacters(raw).trim()
  if (columns(INDENT + command) <= width) return [INDENT + command]
  const room = width - 2
  const lines: string[] = []
  let line = INDENT
  for (const [word] of command.matchAll(WORD)) {
    if (line !== INDENT && columns(`${line} ${word}`) > room) {
      lines.push(`${line} \\`)
      line = INDENT
    }
    if (line !== INDENT) line += ' '
    for (const [part] of word.matchAll(PART)) {
      // A backslash is literal within single quotes, so close them before it and reopen them after.
      const quote = SINGLE_QUOTED.test(part) ? "'" : ''
      for (const [index, unit] of part.match(quote === '' ? UNIT : /./gu)!.entries()) {
        if (columns(line + unit) > room) {
          const open = index === 0 ? '' : quote
          lines.push(`${line}${open}\\`)
          line = open
        }
        line += unit
      }
    }
  }
  return [...lines, line]
}
