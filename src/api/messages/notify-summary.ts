/** What a notification says to an operator, as plain text that every format can carry. */
import { bounded } from '../../base/plain-text.ts'
import type { Advice } from '../reasons/advice.ts'
import { inCluster } from './failure-line.ts'

type Suggestion = NonNullable<Advice['run']>

/** Each string is a single line of limited length. */
export type Summary = Pick<Advice, 'run' | 'otherwise'> & {
  /** One or two. The first begins with the cluster's name, if it has one. */
  readonly lines: readonly string[]
  /** That beginning, such as `[prod] `. */
  readonly prefix?: string | undefined
}

/** Longest line or command. It keeps a body far below 28 KB for Teams and 32 kB for Google Chat. */
export const MAX_TEXT = 1_000

/**
 * What some format would change: a backtick ends Slack's code span, not every program decodes
 * entities, HTML collapses spaces, and Teams evaluates `{{DATE(…)}}`.
 */
const ALTERED_IN_CHAT = /[^ -~]|[`&<>]| {2}|\{\{/

export function summaryOf(
  clusterName: string | undefined,
  what: string,
  { text, run, otherwise }: Advice = {},
): Summary {
  const lines =
    text === undefined ? [inCluster(clusterName, what)] : [inCluster(clusterName, text), what]
  return {
    lines: lines.map((line) => bounded(line, MAX_TEXT)),
    prefix: clusterName === undefined ? undefined : inCluster(clusterName, ''),
    ...(arrivesUnaltered(run) ? { run } : {}),
    ...(arrivesUnaltered(run) && arrivesUnaltered(otherwise) ? { otherwise } : {}),
  }
}

/** Other commands are left out, because a changed or shortened command is a different command. */
const arrivesUnaltered = (suggestion: Suggestion | undefined): suggestion is Suggestion =>
  suggestion !== undefined &&
  suggestion[1].length <= MAX_TEXT &&
  !ALTERED_IN_CHAT.test(suggestion[1])
