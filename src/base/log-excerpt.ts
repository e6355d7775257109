/**
 * Shortens the log of another program so that its errors remain, in whole lines and whole words.
 */
import { stripVTControlCharacters } from 'node:util'
import { joinMultilineValues, parseLogLine, statementOf } from './log-line.ts'

export type LogSeverity = 'fatal' | 'error' | 'other'

export function severityOf(line: string): LogSeverity {
  const { level } = parseLogLine(line)
  return level === 'fatal' || level === 'error' ? level : 'other'
}

/** Older releases of RKE2 log this as fatal at every orderly stop (rancher/rke2#8945). */
export const isOrderlyStop = (line: string): boolean =>
  /^(?:Error: )?context canceled$/.test(parseLogLine(line).message)

const PRIORITY: Readonly<Record<LogSeverity, number>> = { fatal: 1, error: 2, other: 3 }

/** A line is left out rather than shortened to fewer characters than this. */
const MIN_SHORTENED = 120

export interface ExcerptLimits {
  readonly lines?: number
  readonly characters?: number
}

/**
 * Selects the last line, which often says how the program ended, then fatal lines, errors and other
 * lines, the newest first. The selected lines keep their order. A log within the limits is returned
 * unchanged.
 */
export function excerptOf(log: string, limits: ExcerptLimits): string {
  const { lines: maxLines = Number.POSITIVE_INFINITY, characters = Number.POSITIVE_INFINITY } =
    limits
  const lines = log.split('\n').filter((line) => line.trim() !== '')
  if (lines.length <= maxLines && log.length <= characters) return log
  const candidates = lines
    .map((line, index) => ({
      line,
      index,
      priority: index === lines.length - 1 ? 0 : PRIORITY[severityOf(line)],
    }))
    .toSorted((a, b) => a.priority - b.priority || b.index - a.index)
  const selected: { line: string; index: number }[] = []
  let room = characters
  for (const { line, index } of candidates.slice(0, maxLines)) {
    if (line.length > room && room < MIN_SHORTENED) break
    const shown = shortenLine(line, room)
    selected.push({ line: shown, index })
    room -= shown.length + 1
  }
  return selected
    .toSorted((a, b) => a.index - b.index)
    .map(({ line }) => line)
    .join('\n')
}

/** A command as `sh -x` prints it. It may contain the values of Secrets. */
const TRACE = /^\++ /

/** How many lines may follow an error, such as a hint, before it counts as an earlier one. */
const LINES_AFTER_ERROR = 4

/** Returns the line that most likely says why a program failed, or '' if it printed none. */
export function lastErrorOf(log: string): string {
  const lines = joinMultilineValues(stripVTControlCharacters(log))
    .split(/[\r\n]/)
    .filter((line) => !TRACE.test(line))
    .map((line) => line.replaceAll(/\p{Cc}/gu, ' ').trim())
    .filter((line) => line !== '')
    .slice(-1 - LINES_AFTER_ERROR)
  return lines.findLast((line) => severityOf(line) !== 'other') ?? lines.at(-1) ?? ''
}

const GAP = ' … '

/**
 * Removes words from the middle, because Go programs put the cause of an error at the end of the
 * line.
 */
export function shortenLine(line: string, characters: number): string {
  if (line.length <= characters) return line
  const half = Math.floor((characters - GAP.length) / 2)
  const headEnd = line.lastIndexOf(' ', half)
  const head = line.slice(0, headEnd > 0 ? headEnd : half)
  const earliest = line.length - (characters - GAP.length - head.length)
  const space = line.indexOf(' ', earliest - 1)
  return `${head}${GAP}${line.slice(space === -1 ? earliest : space + 1)}`
}

const URL_WITH_PATH = /(https?:\/\/[^\s"/]+\/)[^\s"]*[^\s":,;)]/g

/** The paths of URLs go before any word does. Their hosts name what has failed. */
export const shortenCause = (cause: string, characters: number): string =>
  cause.length <= characters
    ? cause
    : shortenLine(cause.replaceAll(URL_WITH_PATH, '$1…'), characters)

/** What a line says, without its time, level and stack trace. */
export const quoteLogLine = (line: string, characters: number): string =>
  shortenCause(statementOf(parseLogLine(line)), characters)
