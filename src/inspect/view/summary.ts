/** The layout of every failure and result: what happened, what the nodes are now, and what to run. */
import { shortVersion } from '../../api/releases/short-version.ts'
import { columns, type Piece, type Style, wrap } from '../../cli/terminal/format.ts'
import { type LabeledRow, labeledRows } from '../../cli/terminal/rows.ts'
import type { TimeFormat } from '../../cli/terminal/time-format.ts'
import { breakCommand } from '../../cli/terminal/wrap-command.ts'

const SIGN_STYLES = {
  '✓': 'green',
  '✗': 'red',
  '!': 'yellow',
  '?': 'yellow',
  '>': 'cyan',
  '·': undefined,
} as const satisfies Record<string, Style | undefined>

export type SummarySign = keyof typeof SIGN_STYLES
export type SignedText = readonly [sign: SummarySign, text: string]

export interface ScreenSummary {
  readonly sign: SummarySign
  readonly headline: string
  readonly details: readonly string[]
  /** The decisive line of a log, unless the details quote it. */
  readonly log?: string | undefined
  readonly warnings?: readonly SignedText[] | undefined
  readonly states: readonly LabeledRow[]
  readonly commands: readonly LabeledRow[]
}

type Lines = (readonly Piece[])[]

/** Not the value of a flag, or a part of a path or name. */
const RELEASE_IN_PROSE =
  /(?<=^|[ (])(?<!--[\w-]+ )v\d+\.\d+\.\d+\+(?:rke2r|k3s)\d+(?![\w/-]|[.:]\w)/g

/** @param beside further versions that the reader has in mind */
export function withShortVersions(
  summary: ScreenSummary,
  beside: readonly string[],
): ScreenSummary {
  const { headline, details, warnings = [], states } = summary
  const prose = [headline, ...details, ...warnings.flat(), ...states.flat()].join(' ')
  const versions = [...beside, ...(prose.match(RELEASE_IN_PROSE) ?? [])]
  const shorten = (text: string): string =>
    text.replaceAll(RELEASE_IN_PROSE, (version) => shortVersion(version, versions))
  return {
    ...summary,
    headline: shorten(headline),
    details: details.map(shorten),
    warnings: warnings.map(([sign, text]) => [sign, shorten(text)]),
    states: states.map(([label, text]) => [label, shorten(text)]),
  }
}

const PARAGRAPH_HEIGHT = 16

/**
 * @param width infinite for a pipe, which gets each fact on one line
 * @param commandWidth infinite unless the lines are redrawn, so that a command stays one line
 */
export function drawScreenSummary(
  summary: ScreenSummary,
  times: TimeFormat,
  width: number,
  commandWidth = width,
) {
  const { sign, headline, details, log = '', warnings = [], states, commands } = summary
  const wrapped = (text: string, indent = 2): string[] =>
    wrap(times.local(text), width - indent, PARAGRAPH_HEIGHT)
  const signed = ([mark, text]: SignedText, style?: Style): Lines =>
    wrapped(text).map((line, index) => [
      index === 0 ? [`${mark} `, SIGN_STYLES[mark]] : '  ',
      [line, style],
    ])
  const cause: Lines = [
    ...signed([sign, headline], 'bold'),
    ...details.flatMap((text) => wrapped(text)).map((line) => [`  ${line}`]),
    ...wrapped(log, 4).map((line): Piece[] => ['    ', [line, 'red']]),
    ...warnings.flatMap((warning) => signed(warning)),
  ]
  return {
    cause,
    states: labeledRows(
      states.map(([label, text]) => [label, times.local(text)]),
      width,
    ).map((line) => [line]),
    commands: drawCommandRows(commands, width, commandWidth),
  }
}

/** A command that does not fit beside its label goes below it. */
export function drawCommandRows(
  rows: readonly LabeledRow[],
  width: number,
  commandWidth = width,
): Lines {
  const fit = (some: readonly LabeledRow[]): boolean =>
    labeledRows(some).every((line) => columns(line) <= width)
  const aligned: LabeledRow[] = []
  for (const row of rows) if (fit([...aligned, row])) aligned.push(row)
  const lines = labeledRows(aligned)
  const stacked = ([label, command]: LabeledRow): string[] => [
    ...wrap(`${label}:`, width - 2).map((text) => `  ${text}`),
    ...breakCommand(command, commandWidth),
  ]
  return rows.flatMap((row) => lines[aligned.indexOf(row)] ?? stacked(row)).map((line) => [line])
}
