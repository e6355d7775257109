/** Formats the result of a check for a terminal. The verdict is the last line. */
import { groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import { endSentence, wrap } from '../../cli/terminal/format.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import type { CheckProblem, CheckResult, Finding, Note } from './result.ts'

const WIDTH = 80
const MAX_LINES = 10

/** Further findings of the same kind are only counted. */
const MAX_PER_GROUP = 5

/**
 * The most urgent comes last, next to the verdict, where it stays on the screen.
 * @param versions the lines that list the next versions
 */
export function checkText(result: CheckResult, versions: Block = [], what = 'upgrade'): string[] {
  const blocks = [
    passedText(result),
    notesText('Not checked', result.notChecked),
    rollbackSentences(result).flatMap((text) => indented('Rollback:', text)),
    protectionSentences(result).flatMap((text) => indented('Protection:', text)),
    ...findingBlocks(result.findings, ['info', 'warning', 'error']),
    versions,
  ]
  return [...paragraphs(blocks), verdictText(result, what)]
}

type Block = readonly string[]

const paragraphs = (blocks: readonly Block[]): string[] =>
  blocks.flatMap((lines) => (lines.length === 0 ? [] : [...lines, '']))

function findingBlocks(
  findings: readonly CheckProblem[],
  severities: readonly Finding['severity'][],
): Block[] {
  const groups = groupedBy(findings, ({ severity, code, fix }) => `${severity} ${code} ${fix}`)
  return severities.flatMap((severity) =>
    [...groups.values()].filter(([first]) => first?.severity === severity).map(groupText),
  )
}

const rollbackSentences = ({ rollback, wayBack }: CheckResult): string[] => [
  ...rollback.map(({ message, fix }) =>
    [endSentence(capitalize(message)), fix ?? []].flat().join(' '),
  ),
  ...(wayBack?.messages ?? []),
]

function protectionSentences({ protection }: CheckResult): string[] {
  if (protection === undefined) return []
  const sentence = endSentence(capitalize(protection.message))
  return [protection.mode === 'Protect' ? sentence : `${sentence} ${protection.fix}`]
}

/** Beside errors, only the names, so that the errors fit on the screen. */
function passedText({ passed, verdict }: CheckResult): readonly string[] {
  if (verdict !== 'NotReady') return notesText('Passed', passed)
  return indented('Passed:', passed.map(({ check }) => check).join(', '))
}

function notesText(title: string, notes: readonly Note[]): readonly string[] {
  if (notes.length === 0) return []
  const byMessage = groupedBy(notes, ({ message }) => message)
  return [
    `${title}:`,
    ...[...byMessage].flatMap(([message, same]) =>
      indented(`  ${same.map(({ check }) => check).join(', ')}:`.padEnd(12), message),
    ),
  ]
}

function groupText(group: readonly CheckProblem[]): readonly string[] {
  const [first] = group
  if (first === undefined) return []
  const more = group.length - MAX_PER_GROUP
  return [
    `${first.severity.toUpperCase()} ${first.code}${group.length === 1 ? '' : ` (${group.length})`}`,
    ...group.slice(0, MAX_PER_GROUP).flatMap(({ message }) => indented('  -', message)),
    ...(more > 0 ? [`  - and ${more} more; use -o json to list all`] : []),
    ...indented('  Fix:', first.fix),
    // Not wrapped, so that they can be copied.
    ...group.flatMap(({ commands = [] }) => commands.map((command) => `  Run: ${command}`)),
  ]
}

/** A long label gets a line of its own. */
function indented(label: string, text: string): readonly string[] {
  if (label.length > 12) return [label, ...indented(' '.repeat(12), text)]
  return wrap(text, WIDTH - label.length - 1, MAX_LINES).map(
    (line, index) => `${index === 0 ? label : ' '.repeat(label.length)} ${line}`,
  )
}

function verdictText(
  { verdict, target, findings, notChecked }: CheckResult,
  what = 'upgrade',
): string {
  const upgrade = target === undefined ? 'an upgrade' : `the ${what} to ${target}`
  const counts = (['error', 'warning'] as const).map((severity) =>
    plural(findings.filter((finding) => finding.severity === severity).length, severity),
  )
  if (notChecked.length > 0) counts.push(`${plural(notChecked.length, 'check')} incomplete`)
  const lead = {
    Ready: `Ready for ${upgrade}${notChecked.length > 0 ? ', as far as checked' : ''}`,
    NotReady: `Not ready for ${upgrade}`,
    Unknown: `Cannot tell whether the cluster is ready for ${upgrade}`,
  }[verdict]
  return `${lead}: ${counts.join(', ')}.`
}
