/**
 * Says what has changed since the last view, one line for each change, for outputs that keep every
 * line, such as a log.
 */
import { ending } from './terminal.ts'
import { clean, endSentence } from './text.ts'
import { span, timesFrom } from './times.ts'
import { TONES, toneOf } from './tone.ts'
import type { Notice, NodeRow, View } from './view.ts'

const GROUP_STATES: Readonly<Record<string, string>> = {
  D: 'Done',
  W: 'at work',
  H: 'held up',
  F: 'Failed',
  P: 'Pending',
}

/**
 * Without `before`, the lines sum up where the rollout stands.
 * @param timeZone by default that of the process
 */
export function changes(before: View | undefined, after: View, timeZone?: string): string[] {
  const now = Date.parse(after.now)
  const times = timesFrom(now, timeZone)
  const { selected, done } = after.nodeCounts
  const count = `${done} of ${selected} nodes done`
  const versions = [...new Set([after.from, after.to])]
    .filter((version) => version !== undefined)
    .join(' to ')
  const heading =
    before?.to === after.to && before !== undefined
      ? []
      : [[after.cluster, versions, count].filter(Boolean).join(', ')]

  const known = new Set(before?.say.map((notice) => keyOf(notice, before)))
  const notices = after.say.flatMap((notice, index) => {
    if (known.has(keyOf(notice, after))) return []
    const sentences = [
      `${toneOf(notice, after).words}: ${notice.text}`,
      notice.more ?? '',
      index === 0 ? ending(after, times) : '',
    ]
    const commands = (notice.run ?? []).map(([what, command]) => `${what}: ${command}`)
    return [
      times.local(
        [...sentences.filter((text) => text !== '').map(endSentence), ...commands].join(' '),
      ),
    ]
  })

  const comparable =
    before !== undefined && (before.groups === undefined) === (after.groups === undefined)
  const old = comparable ? statesOf(before) : new Map<string, string>()
  const nodes = [...statesOf(after)].flatMap(([name, state]) => {
    const was = old.get(name)
    // A new version makes all nodes pending again; the heading has said so.
    const news =
      state === 'Done'
        ? was !== undefined
        : state !== 'Pending' || (was !== undefined && was !== 'Done')
    if (state === was || !news) return []
    return [`${name}: ${state}${state === 'Done' ? `${tookOf(name, after)}, ${count}` : ''}`]
  })
  return [...heading, ...notices, ...nodes].map((line) =>
    clean(`${stamp(after, timeZone)}  ${line}`),
  )
}

/** When the view was put together. The Swedish form sorts. */
export const stamp = ({ now }: View, timeZone?: string): string =>
  new Intl.DateTimeFormat('sv-SE', { dateStyle: 'short', timeStyle: 'medium', timeZone }).format(
    Date.parse(now),
  )

/**
 * Texts contain numbers that change all the time, so only the last ones count: the Plans become
 * complete a moment after their nodes.
 */
function keyOf(notice: Notice, view: View): string {
  const tone = toneOf(notice, view)
  return JSON.stringify([
    tone.words,
    notice.reason,
    notice.node,
    notice.blockedBy,
    tone === TONES.done && notice.text,
  ])
}

/** What each node does, or what holds it up. Several Plans may select the same node. */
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

function tookOf(label: string, { nodes = [] }: View): string {
  const steps = nodes.find((node) => labelOf(node) === label)?.steps ?? []
  const [first, last] = [steps[0], steps.at(-1)]
  return first === undefined || last === undefined
    ? ''
    : ` after ${span(Date.parse(last[1]) - Date.parse(first[1]))}`
}
