/** The screen of `drover check`: the exceptions, then the state and the next command. */
import { shortVersion } from '../../api/releases/short-version.ts'
import { shellCommand } from '../../base/shell.ts'
import { plural } from '../../base/text.ts'
import { type Piece, renderLine, type TerminalFormat } from '../../cli/terminal/format.ts'
import { wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { isLabeledServer } from '../../rollout/public/state.ts'
import { versionsOf } from '../../operate/planning/checked-upgrade.ts'
import type { Inspection } from './check.ts'
import {
  findingConcerns,
  isOneWayUpgrade,
  rollbackConcerns,
  uncheckedConcerns,
} from './concerns.ts'
import { type Concern, drawConcerns } from './draw-concerns.ts'
import { isStepsError, withStepsSaidOnce } from './needs-steps.ts'
import type { CheckResult, Severity } from './result.ts'

/** On a terminal of 24 rows, one is for the shell's prompt. */
const MAX_ROWS = 23

interface CheckScreen extends Inspection {
  readonly cluster: string | undefined
  /** How a printed command begins. */
  readonly command: string
  /** The lines that list the next versions. */
  readonly offers: readonly string[]
}

interface Detail {
  readonly examples: number
  /** Notes, and why a check is incomplete. */
  readonly hasBackground: boolean
  readonly fixesOf: readonly Concern['kind'][]
}

/** The first that fits is shown. None omits a kind of error or warning. */
const DETAILS: readonly Detail[] = [
  { examples: 3, hasBackground: true, fixesOf: ['Risk', 'Error'] },
  { examples: 1, hasBackground: true, fixesOf: ['Risk', 'Error'] },
  { examples: 1, hasBackground: false, fixesOf: ['Risk', 'Error'] },
  { examples: 1, hasBackground: false, fixesOf: ['Error'] },
  { examples: 1, hasBackground: false, fixesOf: [] },
]

export function drawCheckScreen(given: CheckScreen, format: TerminalFormat): string[] {
  const screen = { ...given, result: withStepsSaidOnce(given.result, given.command) }
  const isPipe = format.width === Number.POSITIVE_INFINITY
  let lines: string[] = []
  for (const detail of DETAILS) {
    lines = drawWith(detail, screen, format)
    if (isPipe || lines.length <= MAX_ROWS) break
  }
  return lines
}

function drawWith(detail: Detail, screen: CheckScreen, format: TerminalFormat): string[] {
  const line = (...pieces: Piece[]): string =>
    renderLine(pieces, { ...format, width: Number.POSITIVE_INFINITY })
  // Their first line says what the servers run, as the heading does.
  const offers = screen.offers.slice(1).flatMap((offer) => wrapMessage(offer, format.width))
  return [
    line([headingOf(screen), 'bold']),
    '',
    ...drawConcerns(concernsOf(screen, detail), format),
    '',
    line(...stateOf(screen), detail === DETAILS[0] ? '' : ' --verbose shows more.'),
    ...[...offers, ...nextSteps(screen)].map((text) => line(text)),
  ]
}

const runningOn = ({ nodes }: CheckScreen): string[] => versionsOf(nodes).map(({ text }) => text)

const releasesOf = (screen: CheckScreen): string[] =>
  runningOn(screen).concat(screen.result.target ?? [])

function headingOf(screen: CheckScreen): string {
  const { cluster = 'This cluster', nodes, result } = screen
  if (nodes.length === 0) return cluster
  const releases = [...new Set(releasesOf(screen))]
  const short = (release: string): string => shortVersion(release, releases)
  const others = releases.filter((release) => release !== result.target).map(short)
  const from = others.length > 2 ? `${others[0]} through ${others.at(-1)}` : others.join(', ')
  const path = [from, short(result.target ?? '')].filter((part) => part !== '').join(' → ')
  const servers = nodes.filter(isLabeledServer).length
  const size = `${plural(servers, 'server')}, ${plural(nodes.length - servers, 'agent')}`
  return `${cluster}: ${path || 'unknown version'} (${size})`
}

const NOT_INSTALLED: Concern = {
  kind: 'Note',
  text: 'Drover is not installed yet, so this assumes the defaults of "drover install".',
}

const BESIDE_SUC: Concern = {
  kind: 'Note',
  text: 'Drover is not installed, so this assumes that system-upgrade-controller does the upgrade, without a backup or automatic rollback.',
}

/** The most urgent comes last, next to the state. */
function concernsOf(screen: CheckScreen, { examples, hasBackground, fixesOf }: Detail): Concern[] {
  const { result, nodes, isBeforeInstall } = screen
  const { passed, protection } = result
  const versions = releasesOf(screen)
  // The command for the steps ends the screen.
  const findings = result.findings.map((finding) =>
    isStepsError(finding) ? { ...finding, commands: [] } : finding,
  )
  const found = (severity: Severity): Concern[] =>
    findingConcerns(findings, { severities: [severity], examples, versions })

  const concerns: Concern[] = []
  if (passed.length > 0)
    concerns.push({ kind: 'Fine', text: `${plural(passed.length, 'check')} passed.` })
  if (isBeforeInstall) concerns.push(screen.mayBeSuc ? BESIDE_SUC : NOT_INSTALLED)
  if (hasBackground) concerns.push(...found('info'))
  concerns.push(...uncheckedConcerns(result, hasBackground ? 'WithCauses' : 'NamesOnly'))
  if (protection?.mode === 'Report')
    concerns.push({ kind: 'Risk', text: protection.message, isMessage: true, fix: protection.fix })
  const ofRollback = rollbackConcerns(result, nodes.filter(isLabeledServer).length)
  return [...concerns, ...found('warning'), ...ofRollback, ...found('error')].map((concern) =>
    fixesOf.includes(concern.kind) ? concern : { ...concern, fix: undefined, commands: [] },
  )
}

const withSeverity = ({ findings }: CheckResult, wanted: Severity): CheckResult['findings'] =>
  findings.filter(({ severity }) => severity === wanted)

const needsOnlySteps = (result: CheckResult): boolean =>
  withSeverity(result, 'error').every(isStepsError)

function stateOf({ result, isUpToDate }: CheckScreen): Piece[] {
  if (result.verdict === 'Unknown') return [['Cannot tell whether the cluster is ready.', 'yellow']]
  if (result.verdict === 'NotReady') {
    const errors = plural(withSeverity(result, 'error').length, 'error')
    return [
      [`Not ready${needsOnlySteps(result) ? ' for a direct upgrade' : `: ${errors}`}.`, 'red'],
    ]
  }
  if (isUpToDate) return [['No node needs this upgrade.', 'green']]
  const hasWarnings = withSeverity(result, 'warning').length > 0
  return [hasWarnings ? ['Ready, with warnings.', 'yellow'] : ['Ready.', 'green'], remarkOn(result)]
}

function remarkOn(result: CheckResult): string {
  if (result.target === undefined) return ' The other checks need a version.'
  if (isOneWayUpgrade(result)) return ' This upgrade is one-way.'
  return result.wayBack?.kind === 'Reversible' ? ' This upgrade can be undone.' : ''
}

function nextSteps({
  result,
  command,
  offers,
  isBeforeInstall,
  isUpToDate,
}: CheckScreen): string[] {
  const { verdict, target, findings } = result
  const forTarget = (verb: string): string =>
    shellCommand(command, [verb], target === undefined ? {} : { '--to': target })
  const [withSteps] = findings.find(isStepsError)?.commands ?? []
  if (verdict === 'Unknown') return [`When the nodes can be read: ${forTarget('check')}`]
  if (!needsOnlySteps(result)) return [`After the fixes: ${withSteps ?? forTarget('check')}`]
  if (!isBeforeInstall && findings.some(({ code }) => code === 'UpgradeInProgress'))
    return [`Next: ${command} status`]
  if (target === undefined) {
    const hasCommand = offers.some((offer) => offer.includes(`${command} check`))
    return hasCommand ? [] : [`Next: ${command} check --to VERSION`]
  }
  if (isUpToDate) return []
  const upgrade = withSteps ?? forTarget('upgrade')
  return isBeforeInstall ? [`Next: ${command} install`, `Then: ${upgrade}`] : [`Next: ${upgrade}`]
}
