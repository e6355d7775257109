/** Renders the list of codes in docs/runbook.md. A code is explained in the first section that has it. */
import { adviceFor, type Prefixes } from '../../../../src/api/reasons/advice.ts'
import {
  BLOCKER_REASONS,
  type BlockerReason,
  type EndedBy,
  FAILURE_REASONS,
  isFailureReason,
  traitsOf,
} from '../../../../src/api/reasons/reasons.ts'
import { FINDING_CODES } from '../../../../src/commands/check/result.ts'
import { SEVERITIES } from '../../../../src/commands/validate/finding.ts'
import { markdownTable } from '../../../support/docs/generated.ts'
import { ERRORS } from './errors.ts'
import { FINDINGS } from './findings.ts'
import { errorCodes, warningReasons } from './in-source.ts'
import { BLOCKERS, FAILURES } from './reasons.ts'
import { FINDING_SEVERITIES } from './severities.ts'
import { VALIDATION } from './validation.ts'
import { WARNINGS } from './warnings.ts'

interface Section {
  readonly title: string
  /** Says where these codes appear. */
  readonly introduction: string
  readonly codes: ReadonlySet<string>
  readonly meanings: Readonly<Record<string, string>>
  readonly severities?: Readonly<Record<string, string>>
  /** Alerts link to reasons, so each of those needs a heading. */
  readonly layout: 'Headings' | 'Table'
}

export const SECTIONS: readonly Section[] = [
  {
    title: 'Blockers',
    introduction:
      "A blocker says why a Plan or node waits. It appears in the Plan's status. Upgrades that have started still finish.",
    codes: new Set(Object.keys(BLOCKER_REASONS)),
    meanings: BLOCKERS,
    layout: 'Headings',
  },
  {
    title: 'Failures',
    introduction:
      'A failure appears in the status and as an event. By default, the node keeps its slot, and stays cordoned if its upgrade may have started. [Repair it and retry](troubleshooting.md#a-node-has-failed).',
    codes: new Set(FAILURE_REASONS),
    meanings: FAILURES,
    layout: 'Headings',
  },
  {
    title: 'Warnings',
    introduction: 'These are events on Plans, Nodes and RolloutPolicies.',
    codes: warningReasons(),
    meanings: WARNINGS,
    layout: 'Table',
  },
  {
    title: 'Findings',
    introduction:
      '[`check`](reference/check.md) prints each finding with its fix. Only an error stops the `upgrade` command. A finding whose severity varies is an error if it would block the upgrade. "Budget" means PodDisruptionBudget.',
    codes: new Set(FINDING_CODES),
    meanings: FINDINGS,
    severities: FINDING_SEVERITIES,
    layout: 'Table',
  },
  {
    title: 'Errors',
    introduction: 'Commands print `error: MESSAGE (CODE)`. The controller logs `error.code`.',
    codes: errorCodes(),
    meanings: ERRORS,
    layout: 'Table',
  },
  {
    title: 'Problems in files',
    introduction: '`validate` fails on errors, and with `--strict` also on warnings.',
    codes: new Set(Object.keys(SEVERITIES)),
    meanings: VALIDATION,
    severities: SEVERITIES,
    layout: 'Table',
  },
]

const CLEARS: Record<EndedBy, string> = {
  person: 'Needs action',
  cluster: 'Usually clears',
  time: 'Clears with time',
}

const PREFIXES: Prefixes = { command: 'drover', kubectl: 'kubectl' }

/** By default, these block only servers. */
const OF_SERVERS: ReadonlySet<BlockerReason> = new Set(['CordonedByOthers', 'CrdsAtRisk'])

const isBlocker = (code: string): code is BlockerReason => Object.hasOwn(BLOCKER_REASONS, code)

const homeOf = (code: string): Section => SECTIONS.find(({ codes }) => codes.has(code))!

const sortedCodes = ({ codes }: Section): string[] =>
  [...codes].toSorted((a, b) => a.localeCompare(b, 'en'))

export const ownCodes = (section: Section): string[] =>
  sortedCodes(section).filter((code) => homeOf(code) === section)

const sampleObject = (kind = 'PodDisruptionBudget'): string =>
  kind === 'RolloutPolicy' ? `${kind}/system-upgrade/default` : `${kind}/default/web`

/** The commands that `drover status` suggests, in the usual case and in each special one. */
function commandItems(reason: BlockerReason): string[] {
  const node = OF_SERVERS.has(reason) ? 'server-1' : 'agent-1'
  const names = { namespace: 'system-upgrade', plan: 'server-plan', node, canUndo: true }
  const usual = { reason, endedBy: BLOCKER_REASONS[reason] }
  const special = (traitsOf(reason)?.specialAdvice ?? []).map(({ when }) => ({
    reason,
    endedBy: when.endedBy ?? usual.endedBy,
    blockedBy: sampleObject(when.blockedByKind),
  }))
  return [usual, ...special]
    .map((blocker) => adviceFor(blocker, names, PREFIXES))
    .flatMap(({ run, otherwise }) => [run, otherwise])
    .filter((suggestion) => suggestion !== undefined)
    .map(([what, command]) => `- ${what}: \`${command}\``)
}

function entry(code: string, meaning: string): string[] {
  const heading = `### \`${code}\``
  if (!isBlocker(code)) return [heading, meaning]
  // Released manuals have a second heading for a blocker that is also a failure.
  const anchor = isFailureReason(code) ? `<a id="${code.toLowerCase()}-after-the-upgrade"></a>` : ''
  const clears = CLEARS[BLOCKER_REASONS[code]]
  return [heading, `${anchor}**${clears}.** ${meaning}`, commandItems(code).join('\n')]
}

const withSeverity = (text: string, severity: string | undefined): string =>
  severity === undefined ? text : `${text} (${severity})`

function entries(section: Section): string[] {
  const rows = ownCodes(section).map((code) => [code, section.meanings[code] ?? ''] as const)
  if (section.layout === 'Headings') return rows.flatMap(([code, meaning]) => entry(code, meaning))
  const cells = rows.map(([code, meaning]) => [
    withSeverity(`\`${code}\``, section.severities?.[code]),
    meaning,
  ])
  return [markdownTable(['Code', 'Meaning'], cells).trimEnd()]
}

function linkTo(code: string): string {
  const { layout, title } = homeOf(code)
  const anchor = layout === 'Headings' ? code : title
  return `[\`${code}\`](#${anchor.toLowerCase()})`
}

function blocksOf(section: Section): string[] {
  const links = sortedCodes(section)
    .filter((code) => homeOf(code) !== section)
    .map((code) => withSeverity(linkTo(code), section.severities?.[code]))
  const shared = links.length === 0 ? '' : `${section.title} also include ${links.join(', ')}.`
  return [`## ${section.title}`, section.introduction, shared, ...entries(section)]
}

export function listOfCodes(): string {
  const blocks = SECTIONS.flatMap(blocksOf).filter((block) => block !== '')
  return `${blocks.join('\n\n')}\n`
}
