/** Draws facts about a cluster, each behind its sign. */
import {
  endSentence,
  renderLine,
  type Style,
  type TerminalFormat,
} from '../../cli/terminal/format.ts'
import type { Terminal } from '../../cli/terminal/terminal.ts'
import { widthOf, wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { harmless, type Output } from '../../cli/terminal/write-lines.ts'
import { terminalFormatOf } from '../../inspect/view/screen.ts'

export interface Concern {
  readonly kind: 'Fine' | 'Note' | 'Unchecked' | 'Risk' | 'Error'
  readonly text: string
  /** Each begins a line of its own. */
  readonly details?: readonly string[]
  /** The text and details are worded as in JSON, and get their capital and period when drawn. */
  readonly isMessage?: boolean
  readonly fix?: string | undefined
  readonly commands?: readonly string[]
}

const SIGNS: Readonly<Record<Concern['kind'], readonly [string, Style | undefined]>> = {
  Fine: ['✓', 'green'],
  Note: [' ', undefined],
  Unchecked: ['?', 'cyan'],
  Risk: ['!', 'yellow'],
  Error: ['✗', 'red'],
}

/** A pipe gets each sentence on one line. */
export const concernFormat = (output: Output, env: Terminal['env']): TerminalFormat => ({
  ...terminalFormatOf(output, env),
  width: widthOf(output) ?? Number.POSITIVE_INFINITY,
})

/** A name such as etcd, agent-1 or v1.34 keeps its spelling. */
const asSentence = (message: string): string =>
  endSentence(message.replace(/^(?!etcd )[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase()))

/** Returns lines for `writeStyledLines`. A command is never cut or broken. */
export function drawConcerns(concerns: readonly Concern[], format: TerminalFormat): string[] {
  const uncut = { ...format, width: Number.POSITIVE_INFINITY }
  const wrapped = (text: string): string[] => wrapMessage(harmless(text), format.width - 2)
  return concerns.flatMap(({ kind, text, details = [], isMessage, fix, commands = [] }) => {
    const sentences = [text, ...details].map((line) => (isMessage ? asSentence(line) : line))
    const lines = [
      ...sentences.flatMap(wrapped).map((line) => line.trimStart()),
      ...(fix === undefined ? [] : wrapped(`Fix: ${fix}`)),
      ...commands.map((command) => `Run: ${command}`),
    ]
    return lines.map((line, index) =>
      renderLine([index === 0 ? SIGNS[kind] : ' ', ' ', line], uncut),
    )
  })
}
