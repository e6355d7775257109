/** The terminal of a command that shows what it will do, and asks. */
import { withoutPassword } from '../../base/url.ts'
import type { Session } from '../connect.ts'
import { confirm } from './confirm.ts'
import { columns, wrap } from './format.ts'
import { type Output, writeLines } from './write-lines.ts'

export interface Terminal {
  readonly stdout: Output
  readonly stderr: Output
  readonly env: Readonly<Record<string, string | undefined>>
  /** A user types the input and reads the output. */
  readonly isInteractive: boolean
  confirm(signal: AbortSignal, question?: string): Promise<boolean>
}

const WIDTH = 80
const MAX_LINES = 40

/** A line that ends with a command is left to the terminal, which copies it as one line. */
const COMMAND = /\b(?:drover|kubectl|export|journalctl) .*[^.:]$/

export const isInteractive = (): boolean => process.stdin.isTTY && process.stdout.isTTY

export function ownTerminal(): Terminal {
  const { stdout, stderr, env } = process
  return { stdout, stderr, env, isInteractive: isInteractive(), confirm }
}

/** With the address, because RKE2 and K3s call every context `default`. */
export const clusterName = ({ cluster = 'the cluster', server }: Session): string =>
  server === undefined ? cluster : `${cluster} (${withoutPassword(server)})`

/** With the address only if the name does not tell the cluster from others. */
export const briefClusterName = (session: Session): string =>
  session.cluster === undefined || session.cluster === 'default'
    ? clusterName(session)
    : session.cluster

/** Commands are not wrapped, so that they can be copied. */
export const bullets = (sentences: readonly string[]): string[] =>
  sentences.flatMap((sentence) =>
    (sentence.endsWith('.') ? wrap(sentence, WIDTH - 2, MAX_LINES) : [sentence]).map(
      (line, index) => `${index === 0 ? '-' : ' '} ${line}`,
    ),
  )

/** On a terminal, a line that is too long is broken between words. */
export function print(output: Output, lines: readonly string[]): void {
  writeLines(
    output,
    lines.flatMap((line) => fitted(line, output)),
  )
}

function fitted(line: string, { isTTY, columns: width }: Output): readonly string[] {
  if (isTTY !== true || !width || columns(line) <= width || COMMAND.test(line)) return [line]
  const indent = /^ {0,12}/.exec(line)?.[0] ?? ''
  return wrap(line, Math.max(20, width - indent.length), MAX_LINES).map((part) => indent + part)
}
