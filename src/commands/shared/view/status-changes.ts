/**
 * The text of `drover status --watch` when the output is a file or a pipe: one line for each change
 * since the last view.
 */
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { endSentence } from '../../../cli/terminal/format.ts'
import { formatSpan, timeFormatAt } from '../../../cli/terminal/time-format.ts'
import { changeInWords, headlineOf, HEADLINES, headlineWords, phaseInWords } from './headline.ts'
import { withoutRepeatedWaits } from './notices.ts'
import { pathInWords } from './path-progress.ts'
import { endText } from './status-text.ts'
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
  const now = Date.parse(after.now)
  const times = timeFormatAt(now, timeZone)
  const { selected, done } = after.nodeCounts
  const count = `${done} of ${selected} nodes done`
  const versions = changeInWords(after, 'to')
  const heading =
    before?.to === after.to && before !== undefined
      ? []
      : [[after.cluster, versions, pathInWords(after), count].filter(Boolean).join(', ')]

  const known = new Set(before?.say.map((notice) => keyOf(notice, before)))
  const notices = withoutRepeatedWaits(after.say).flatMap((notice, index) => {
    if (known.has(keyOf(notice, after))) return []
    const sentences = [
      `${headlineWords(notice, after)}: ${notice.text}`,
      notice.more ?? '',
      index === 0 ? endText(after, times) : '',
    ]
    const commands = (notice.run ?? []).map(([what, command]) => `${what}: ${command}`).join('; ')
    return [
      times.local(
        [...sentences.filter((text) => text !== '').map(endSentence), commands].join(' ').trimEnd(),
      ),
    ]
  })

  const comparable =
    before !== undefined && (before.groups === undefined) === (after.groups === undefined)
  const old = comparable ? statesOf(before) : new Map<string, string>()
  const nodes = [...statesOf(after)].flatMap(([name, state]) => {
    const was = old.get(name)
    // A new version makes all nodes pending again, which the heading already reports.
    const isNews =
      state === 'Done'
        ? was !== undefined
        : state !== 'Pending' || (was !== undefined && was !== 'Done')
    if (state === was || !isNews) return []
    return [
      `${name}: ${phaseInWords(state, after)}${state === 'Done' ? `${durationOf(name, after)}, ${count}` : ''}`,
    ]
  })
  return [...heading, ...notices, ...nodes].map((line) =>
    stripControlCharacters(`${timestampOf(after, timeZone)}  ${line}`),
  )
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
    notice.plan,
    notice.node,
    notice.blockedBy,
    // These change only when there is news, such as another start time.
    notice.topic !== undefined && notice.text,
    notice.reason === 'PodsFailing' && notice.more,
    headline === HEADLINES.done && notice.text,
  ])
}

/** The phase or blocker of each node. Several Plans may select the same node. */
function statesOf({ nodes = [], groups = [], skipped = [] }: View): ReadonlyMap<string, string> {
  const reasons = new Map(skipped.map(({ name, reason }) => [name, `skipped (${reason})`]))
  return new Map([
    ...nodes.map((node) => {
      const { phase, steps } = node
      const settled = phase === 'Done' || phase === 'Failed' || phase === 'Pending'
      if (node.skipped === true) return [labelOf(node), `skipped (${node.reason})`] as const
      return [labelOf(node), settled ? phase : (steps.at(-1)?.[0] ?? phase)] as const
    }),
    ...groups.flatMap(({ nodes: names, phases }) =>
      names.map(
        (name, index) =>
          [
            name,
            (phases[index] === 'H' ? reasons.get(name) : undefined) ??
              GROUP_STATES[phases[index] ?? 'P'] ??
              'Pending',
          ] as const,
      ),
    ),
  ])
}

const labelOf = ({ plan, name }: NodeRow): string => `${plan}/${name}`

function durationOf(label: string, { nodes = [] }: View): string {
  const steps = nodes.find((node) => labelOf(node) === label)?.steps ?? []
  const [first, last] = [steps[0], steps.at(-1)]
  return first === undefined || last === undefined
    ? ''
    : ` after ${formatSpan(Date.parse(last[1]) - Date.parse(first[1]))}`
}
