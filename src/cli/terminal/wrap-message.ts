/** Breaks a message between words, but never within a command that it suggests. */
import { columns } from './format.ts'
import type { Output } from './write-lines.ts'

const QUOTED = /'[^']*'|"(?:\\.|[^"\\])*"/.source
const PROGRAM = `(?:[A-Z_]+=(?:${QUOTED}|[^\\s'"])* )?(?:drover|kubectl|helm|npm|sudo|export|journalctl|systemctl) `
/** Outside of quotes, these end a command: the end of its clause, or a remark in parentheses. */
const AFTER_COMMAND = /[.,;] | \(/.source

const UNBREAKABLE = new RegExp(
  [
    `\\(?(["\`])${PROGRAM}.*?\\1\\S*`,
    `\\(?${PROGRAM}(?:${QUOTED}|(?!${AFTER_COMMAND}).)*\\S*`,
    '\\S+',
  ].join('|'),
  'g',
)

/** Undefined for a file or a pipe, whose reader expects each message on one line. */
export const widthOf = (output: Output): number | undefined =>
  output.isTTY === true ? output.columns || 80 : undefined

/**
 * A word or command that is too long gets a line of its own, which the terminal copies as one line.
 * Continued lines are indented.
 */
export function wrapMessage(message: string, width: number | undefined): string[] {
  if (width === undefined || columns(message) <= width) return [message]
  const indent = /^ */.exec(message)?.[0] ?? ''
  const [first = '', ...words] = message.match(UNBREAKABLE) ?? []
  const lines: string[] = []
  let line = indent + first
  for (const word of words) {
    if (columns(`${line} ${word}`) <= width) line += ` ${word}`
    else {
      lines.push(line)
      line = `${indent}  ${word}`
    }
  }
  return [...lines, line]
}
