/** The last screen of `drover upgrade`, `rollback` and `restart`, and the `message` of their JSON. */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { plural } from '../../base/text.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import {
  aboutCluster,
  failureSummary,
  ownNameOf,
  whatFollows,
} from '../../inspect/view/failure-summary.ts'
import { isHealthProblem } from '../../inspect/view/headline.ts'
import { mergeOutages } from '../../inspect/view/merge-outages.ts'
import { nodeStateRows } from '../../inspect/view/node-states.ts'
import { capitalize, withoutRepeatedWaits } from '../../inspect/view/notices.ts'
import { isRoutineNotice } from '../../inspect/view/shown-view.ts'
import {
  type SignedText,
  type ScreenSummary,
  type SummarySign,
  withShortVersions,
} from '../../inspect/view/summary.ts'
import type { Notice, Topic, View } from '../../inspect/view/view.ts'
import type { Ending, EndingRemark } from './ending.ts'
import { type EndingFacts, endsDegraded, isRolloutPaused } from './ending-facts.ts'
import { furtherCommands, nextCommands } from './next-commands.ts'

type Account = Pick<ScreenSummary, 'sign' | 'headline' | 'details' | 'log' | 'warnings'>
type Unfinished = Exclude<Ending['outcome'], 'Upgraded'>

interface OutcomeWords {
  readonly sign: SummarySign
  /** Follows "the upgrade". */
  readonly state: string
  /** Only the command has ended. */
  readonly continues: boolean
}

const OUTCOME_WORDS: Readonly<Record<Unfinished, OutcomeWords>> = {
  Started: { sign: '>', state: 'continues in the cluster', continues: true },
  Interrupted: { sign: '>', state: 'continues in the cluster', continues: true },
  TimedOut: { sign: '!', state: 'is not finished', continues: true },
  Scheduled: { sign: '·', state: 'is scheduled', continues: false },
  Failed: { sign: '✗', state: 'has failed', continues: false },
  Stalled: { sign: '✗', state: 'cannot continue', continues: false },
  Aborted: { sign: '✗', state: 'was aborted', continues: false },
  Superseded: { sign: '!', state: 'was superseded', continues: false },
  Incomplete: { sign: '!', state: 'is incomplete', continues: false },
}

const PAUSED_WORDS = { sign: '!', state: 'is paused' } as const

const REMARKS: Readonly<Record<EndingRemark['kind'], { sign: SummarySign; label: string }>> = {
  Damage: { sign: '!', label: 'Warning: the cluster is degraded' },
  Warning: { sign: '!', label: 'Warning' },
  Unchecked: { sign: '?', label: 'Note' },
  Note: { sign: '·', label: 'Note' },
}

const MAX_OTHER_NOTICES = 3

export function describeEnding(facts: EndingFacts): { message: string; summary: ScreenSummary } {
  const { ending, change } = facts
  const { outcome, remarks = [] } = ending
  const cause = causeOf(facts)
  const next = nextCommands(facts, cause)
  const summary: ScreenSummary = {
    ...(outcome === 'Upgraded' ? resultOf(facts) : accountOf(facts, outcome, cause)),
    states: [...statesOf(facts), ...stepRows(facts)],
    commands: [...next, ...furtherCommands(facts, next)],
  }
  const sentences = [
    ending.message,
    ...remarks.map(({ kind, text }) => `${REMARKS[kind].label}: ${text}`),
  ]
  const lines = [sentences.map(endSentence).join(' '), ...next.map((row) => row.join(': '))]
  // An operator who replaces a binary by hand needs its exact release.
  const isExact = ending.waitsFor === 'ManualRollback'
  const beside = [change?.from, ending.version ?? change?.to].flatMap(
    (version) => version?.text ?? [],
  )
  return {
    message: lines.map(stripControlCharacters).join('\n'),
    summary: isExact ? summary : withShortVersions(summary, beside),
  }
}

function statesOf({ nodes, ending, operation, view }: EndingFacts): LabeledRow[] {
  const { notice, outcome } = ending
  const rows: LabeledRow[] =
    nodes === 'Unreadable' ? [['Nodes', 'unknown: cannot read them']] : nodeStateRows(nodes)
  if (notice?.failure !== undefined && view !== undefined)
    return [...rows, ...whatFollows(notice, view)]
  if (outcome !== 'Stalled') return rows
  return [...rows, [operation.kind, 'stalled; continues when this is fixed']]
}

function stepRows({ ending, view }: EndingFacts): LabeledRow[] {
  if (view?.path === undefined || ending.outcome === 'Upgraded') return []
  const { step, steps, target } = view.path
  const route = step === steps ? target : `${view.to}, on the way to ${target}`
  return [['Step', `${step} of ${steps}: ${route}`]]
}

const noticesIn = (view: View | undefined): readonly Notice[] =>
  view === undefined
    ? []
    : withoutRepeatedWaits(mergeOutages(view)).filter((notice) => !isRoutineNotice(notice, view))

/** These outlast the rollout, and the health check does not report them. */
const LASTING: ReadonlySet<Topic | undefined> = new Set([
  'NotReturned',
  'RunsWithdrawn',
  'RunsBlocked',
  'ChannelSilent',
  'NotStarting',
  'NotifyFailed',
  'Warning',
] as const)

const isTrouble = (notice: Notice): boolean =>
  isHealthProblem(notice) ||
  notice.endedBy === 'person' ||
  notice.failure !== undefined ||
  LASTING.has(notice.topic)

function causeOf({ ending: { outcome, notice }, view }: EndingFacts): Notice | undefined {
  if (outcome === 'Upgraded' || !OUTCOME_WORDS[outcome].continues) return notice
  return noticesIn(view).find((other) => isHealthProblem(other) || other.reason !== undefined)
}

const wordsOf = ({ failure, text, more = '' }: Notice): string =>
  failure === undefined
    ? `${endSentence(text)} ${more}`.trim()
    : endSentence(`${capitalize(failure.summary)}: ${failure.cause}`)

/** The last screen replaces the watch, whose other warnings must not get lost. */
function warningsOf(notices: readonly Notice[]): SignedText[] {
  const shown = notices
    .slice(0, MAX_OTHER_NOTICES)
    .map((notice): SignedText => ['!', wordsOf(notice)])
  const unlisted = notices.length - shown.length
  if (unlisted === 0) return shown
  return [...shown, ['!', `"drover status" shows ${plural(unlisted, 'more notice')}.`]]
}

function accountOf(facts: EndingFacts, outcome: Unfinished, cause: Notice | undefined): Account {
  const { session, operation, change, view } = facts
  const others = noticesIn(view).filter(
    (notice) => notice.text !== cause?.text && (isTrouble(notice) || notice.topic === 'Degraded'),
  )
  const warnings = warningsOf(others)
  const failure = cause && view && failureSummary(cause, view)
  const { continues } = OUTCOME_WORDS[outcome]
  const { sign, state } = continues && isRolloutPaused(view) ? PAUSED_WORDS : OUTCOME_WORDS[outcome]
  if (failure !== undefined && !continues) return { ...failure, warnings }
  // A stalled wait has only its message, which is too long for a headline.
  if (cause !== undefined && cause.stalled !== true && !continues) {
    const details = cause.more === undefined ? [] : [cause.more]
    return { sign, headline: aboutCluster(session.cluster, cause.text), details, warnings }
  }
  const why = facts.ending.waitsFor === 'Image' ? 'cannot pull its image' : state
  const target = change === undefined ? '' : ` to ${change.to.text}`
  return {
    sign,
    headline: aboutCluster(session.cluster, `the ${operation.name}${target} ${why}`),
    details: detailsOf(facts, cause).map((text) => endSentence(capitalize(text))),
    warnings,
  }
}

function detailsOf({ ending, view }: EndingFacts, cause: Notice | undefined): string[] {
  const { outcome, message } = ending
  const ofCause = cause === undefined ? [] : [wordsOf(cause)]
  if (outcome === 'Started') return []
  if (outcome === 'TimedOut')
    return [isRolloutPaused(view) ? 'Timed out while watching' : message, ...ofCause]
  if (outcome === 'Interrupted') {
    const counts = view?.nodeCounts
    const progress = counts ? ` with ${counts.done} of ${plural(counts.selected, 'node')} done` : ''
    return [`Stopped watching${progress}`, ...ofCause]
  }
  return cause === undefined ? [ending.cause ?? message] : ofCause
}

const CUT_SHORT: SignedText = ['?', 'The time limit ended the health check early.']

function resultOf(facts: EndingFacts): Account {
  const { ending, operation, view } = facts
  const { remarks = [], healthCheck } = ending
  const own = remarks.map(
    ({ kind, text }): SignedText => [REMARKS[kind].sign, endSentence(capitalize(text))],
  )
  const others = noticesIn(view)
    .filter(isTrouble)
    .filter(
      (notice) =>
        !own.some(
          ([, text]) => text.startsWith(notice.text) || text.endsWith(notice.more ?? notice.text),
        ),
    )
  const warnings = [
    ...own,
    ...warningsOf(others),
    ...(healthCheck === 'CutShort' ? [CUT_SHORT] : []),
  ]
  if (remarks.some(({ kind }) => kind === 'Damage')) {
    const sign = endsDegraded(ending, operation) ? '✗' : '!'
    return {
      sign,
      headline: `${achievementOf(facts)}, but the cluster is degraded`,
      details: [],
      warnings,
    }
  }
  return {
    sign: remarks.some(({ kind }) => kind === 'Warning') ? '!' : '✓',
    headline: `${achievementOf(facts)}${effortOf(facts)}`,
    details: healthCheck === 'Passed' ? ['The health check found no new problems.'] : [],
    warnings,
  }
}

function achievementOf({ session, ending, operation, change }: EndingFacts): string {
  if (ending.hasExceptions === true || change === undefined)
    return aboutCluster(session.cluster, ending.message)
  const cluster = ownNameOf(session.cluster) ?? 'The cluster'
  const { text } = ending.version ?? change.to
  const was = change.from === undefined ? '' : ` (was ${change.from.text})`
  return `${cluster} ${operation.repairs ? 'is back on' : 'runs'} ${text}${was}`
}

function effortOf({ view, ending, change }: EndingFacts): string {
  if (view === undefined || ending.hasExceptions === true) return ''
  if (change === undefined) return durationOf(view)
  if (change.from === undefined) return ''
  // The nodes that had nothing to undo count as done too.
  if (change.isPartial === true) return durationOf(view)
  return `: ${plural(view.nodeCounts.done, 'node')}${durationOf(view)}`
}

function durationOf({ end }: View): string {
  if (end?.minutes === undefined || 'after' in end) return ''
  return ` in ${formatSpan(1000 * (end.seconds ?? 60 * end.minutes))}`
}
