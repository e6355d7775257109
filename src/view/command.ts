/** Breaks commands into lines that can be pasted into a shell. */
import { clean, columns } from './text.ts'

const INDENT = '    '
const SINGLE_QUOTED = /^'[^']*'$/
/** Quoted text, an escaped character, or any other character; spaces between words are in none. */
const PART = /'[^']*'|"(?:\\.|[^"\\])*"|\\.|\S/gu
const WORD = new RegExp(`(?:${PART.source})+`, 'gu')
/** What a line break would change. */
const UNIT = /\$\([^)]*\)|\\.|./gu

/**
 * Lines end with `\` where the command goes on. A word that is longer than a line goes on at the
 * very left, because the shell would take spaces for its end.
 */
export function breakCommand(raw: string, width: number): string[] {
  const command = clean(raw).trim()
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
      // Between single quotes `\` is a letter, so they are closed before it and opened after it.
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
