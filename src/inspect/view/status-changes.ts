/**
 * The text of `drover status --watch` when the output is a file or a pipe: one line for each change
 * since the last view.
 */
import { stripControlCharacters } from '../../base/plain-text.ts'
import { formatSpan, type TimeFormat, timeFormatAt } from '../../cli/terminal/time-format.ts'
import { failureSummary } from './failure-summary.ts'
import { countText, endText, timeLeft, titleParts } from './heading.ts'
import { headlineOf, HEADLINES, headlineWords, phaseInWords, reasonInWords } from './headline.ts'
import { type ShownView, shownView } from './shown-view.ts'
import type { NodeRow, Notice, View } from './view.ts'

const GROUP_STATES: Readonly<Record<string, string>> = {
  D: 'Done',
  W: 'In progress',
  H: 'Blocked',
  F: 'Failed',
  P: 'Pending',
}

/**
 * Without `before`, the lines summarize the state of the rollout.
 * @param timeZone defaults to that of the process
 */
export function changes(before: View | undefined, after: View, timeZone?: string): string[] {
  const times = timeFormatAt(Date.parse(after.now), timeZone)
  const old = before && shownView(before)
  const shown = shownView(after)
  const { view, activity } = shown
  const isNewRollout = before === undefined || before.to !== after.to
  const heading = [view.cluster, ...titleParts(view, 'to'), countText(view), timeLeft(view)]
  const notices = noticeChanges(old, shown, times)
  const hasNewEnd = timeLeft(view) === undefined && (isNewRollout || notices.length > 0)
  const lines = [
    isNewRollout ? heading.filter(Boolean).join(', ') : '',
    ...nodeChanges(old?.view, view),
    activity === old?.activity ? '' : (activity ?? ''),
    ...notices,
    hasNewEnd ? endText(view, times) : '',
  ]
  return lines
    .filter((line) => line !== '')
    .map((line) => stripControlCharacters(`${timestampOf(after, timeZone)}  ${line}`))
}

const noticesIn = ({ main, others }: ShownView): readonly Notice[] =>
  main === undefined ? others : [main, ...others]

function noticeChanges(old: ShownView | undefined, shown: ShownView, times: TimeFormat): string[] {
  const { view } = shown
  const known = new Set(old && noticesIn(old).map((notice) => keyOf(notice, old.view)))
  const lines = noticesIn(shown)
    .filter((notice) => !known.has(keyOf(notice, view)))
    .flatMap((notice) => noticeLines(notice, view, times))
  const isUnblocked = old?.main?.endedBy !== undefined && shown.main === undefined
  return isUnblocked ? ['The rollout continues', ...lines] : lines
}

function noticeLines(notice: Notice, view: View, times: TimeFormat): string[] {
  // The heading has named the cluster.
  const { cluster: _cluster, ...withoutCluster } = view
  const failure = failureSummary(notice, withoutCluster)
  const { headline = notice.text, details = [notice.more], log, states = [] } = failure ?? {}
  const labeled = ([label, text]: readonly [string, string]): string => `${label}: ${text}`
  const facts = [...details, log, ...states.map(labeled)].map((text = '') => times.local(text))
  const below = [...facts, ...(notice.run ?? []).map(labeled)].filter((text) => text !== '')
  return [
    times.local(`${headlineWords(notice, view)}: ${headline}`),
    ...below.map((text) => `  ${text}`),
  ]
}

function nodeChanges(before: View | undefined, after: View): string[] {
  const isComparable =
    before !== undefined && (before.groups === undefined) === (after.groups === undefined)
  const old = new Map(isComparable ? statesOf(before).map(({ key, state }) => [key, state]) : [])
  return statesOf(after)
    .filter(({ key, state }) => isNews(old.get(key), state))
    .filter(({ state }) => state !== 'Pending' || before?.to === after.to)
    .map(({ label, state, steps }) =>
      state === 'Done'
        ? `${label}: Done${durationOf(steps)}, ${countText(after)}`
        : `${label}: ${phaseInWords(state, after)}`,
    )
}

function isNews(was: string | undefined, state: string): boolean {
  if (was === undefined) return state !== 'Done' && state !== 'Pending'
  // A new version makes all nodes pending again, which the heading already reports.
  return state !== was && !(was === 'Done' && state === 'Pending')
}

/** The time of the view. The Swedish locale gives `2026-12-17 02:57:00`, which sorts. */
export const timestampOf = ({ now }: View, timeZone?: string): string =>
  new Intl.DateTimeFormat('sv-SE', { dateStyle: 'short', timeStyle: 'medium', timeZone }).format(
    Date.parse(now),
  )

/**
 * Identifies a notice across views. Texts contain numbers that change all the time, so they are
 * ignored, except for the final summary: Plans become complete a moment after their nodes.
 */
function keyOf(notice: Notice, view: View): string {
  const headline = headlineOf(notice, view)
  return JSON.stringify([
    headlineWords(notice, view),
    notice.reason,
    // Plans share the notice of a wait, whichever of them reports it first.
    notice.endedBy === 'time' ? undefined : notice.plan,
    notice.node,
    notice.blockedBy,
    // These change only when there is news, such as another start time.
    notice.topic !== undefined && notice.text,
    notice.reason === 'PodsFailing' && notice.more,
    headline === HEADLINES.done && notice.text,
  ])
}

interface NodeState {
  readonly key: string
  readonly label: string
  readonly state: string
  readonly steps: NodeRow['steps']
}

const skippedFor = (reason = ''): string => `Skipped (${reasonInWords(reason).toLowerCase()})`

function statesOf({ nodes = [], groups = [], skipped = [] }: View): NodeState[] {
  const ofRows = nodes.map((row): NodeState => {
    const { plan, name, phase, steps } = row
    const key = `${plan}/${name}`
    const isInOtherPlan = nodes.some(
      (other) => other !== row && other.name === name && other.phase !== 'Done',
    )
    const state = row.skipped === true ? skippedFor(row.reason) : phase
    return { key, label: isInOtherPlan ? key : name, state, steps }
  })
  const reasons = new Map(skipped.map(({ name, reason }) => [name, reason]))
  const ofGroups = groups.flatMap(({ nodes: names, phases }) =>
    names.map((name, index): NodeState => {
      const letter = phases.charAt(index)
      const isSkipped = letter === 'H' && reasons.has(name)
      const state = isSkipped ? skippedFor(reasons.get(name)) : (GROUP_STATES[letter] ?? 'Pending')
      return { key: name, label: name, state, steps: [] }
    }),
  )
  return [...ofRows, ...ofGroups]
}

function durationOf(steps: NodeRow['steps']): string {
  const [first, last] = [steps[0], steps.at(-1)]
  return first === undefined || last === undefined
    ? ''
    : ` after ${formatSpan(Date.parse(last[1]) - Date.parse(first[1]))}`
}
