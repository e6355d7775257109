/** The screen that `drover upgrade`, `rollback` and `restart` show before they ask. */
import type { Operation } from '../../api/plan/operations.ts'
import { releasesNamedIn, shortenReleases } from '../../api/releases/short-version.ts'
import { plural } from '../../base/text.ts'
import type { Session } from '../../cli/connect.ts'
import { renderLine } from '../../cli/terminal/format.ts'
import { type LabeledRow, labeledRows } from '../../cli/terminal/rows.ts'
import { briefClusterName } from '../../cli/terminal/terminal.ts'
import { wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { harmless, writeStyledLines } from '../../cli/terminal/write-lines.ts'
import { type Concern, concernFormat, drawConcerns } from '../check/draw-concerns.ts'
import { type OperationContext, textOutput } from '../../operate/execution/carry-out.ts'
import type { Consequences } from '../../operate/execution/describe.ts'
import { capitalize } from '../../inspect/view/notices.ts'

export interface Confirmation {
  readonly operation: Operation
  /** Replaces the operation's verb and the cluster's name, in the title and the question. */
  readonly subject?: ((cluster: string) => string) | undefined
  /** From the current release to the target. Empty if no release changes. */
  readonly path: readonly string[]
  readonly rows: readonly LabeledRow[]
  /** Within each kind, the most serious comes last. */
  readonly concerns: readonly Concern[]
  /** Only a restore undoes it. */
  readonly isOneWay?: boolean | undefined
  /** The operator may have to download a release. */
  readonly needsFullVersions?: boolean | undefined
}

/** Risks are next to the question, where they stay on the screen. */
const ORDER: readonly Concern['kind'][] = ['Fine', 'Note', 'Unchecked', 'Risk', 'Error']

export const asConcerns = ({ notes, risks }: Consequences): Concern[] => [
  ...notes.map((text): Concern => ({ kind: 'Note', text })),
  ...risks.map((text): Concern => ({ kind: 'Risk', text })),
]

/** Gives each release one spelling on the whole screen. */
function withVersionsOf(confirmation: Confirmation, sentence: string): string {
  const { path, rows, concerns, needsFullVersions } = confirmation
  if (needsFullVersions === true) return sentence
  const texts = concerns.flatMap(({ text, details = [], fix = '' }) => [text, ...details, fix])
  const named = [...rows.flat(), ...texts].flatMap(releasesNamedIn)
  return shortenReleases(sentence, [...path, ...named])
}

function subjectOf({ operation, subject }: Confirmation, session: Session): string {
  const cluster = briefClusterName(session)
  return subject?.(cluster) ?? `${capitalize(operation.words.verb)} ${cluster}`
}

export function showConfirmation(context: OperationContext, confirmation: Confirmation): void {
  const { path, rows, concerns } = confirmation
  const output = textOutput(context)
  const format = concernFormat(output, context.terminal.env)
  const shorten = (text: string): string => withVersionsOf(confirmation, harmless(text))

  const subject = subjectOf(confirmation, context.session)
  const title = path.length === 0 ? subject : `${subject}: ${path.join(' → ')}`
  const uncut = { ...format, width: Number.POSITIVE_INFINITY }
  const shortRows = rows.map(([label, value]): LabeledRow => [label, shorten(value)])
  const shortConcerns = concerns
    .toSorted((a, b) => ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind))
    .map((concern) => ({ ...concern, text: shorten(concern.text) }))
  const paragraphs = [
    wrapMessage(shorten(title), format.width).map((line) => renderLine([[line, 'bold']], uncut)),
    labeledRows(shortRows, format.width),
    drawConcerns(shortConcerns, format),
  ]
  const lines = paragraphs.flatMap((paragraph) => (paragraph.length > 0 ? ['', ...paragraph] : []))
  writeStyledLines(output, lines.slice(1))
}

/** It repeats the title, which a long list of risks may have pushed off the screen. */
export function confirmationQuestion(confirmation: Confirmation, session: Session): string {
  const { path, concerns, isOneWay } = confirmation
  const subject = subjectOf(confirmation, session)
  const errors = concerns.filter(({ kind }) => kind === 'Error').length
  const parts = [
    path.length === 0 ? subject : `${subject} to ${path.at(-1)}`,
    ...(isOneWay === true ? ['one-way'] : []),
    ...(errors > 0 ? [`despite ${plural(errors, 'error')}`] : []),
  ]
  return `${withVersionsOf(confirmation, parts.join(', '))}?`
}
