/**
 * Draws the timeline of `drover status`: when each node was upgraded, or is expected to be. With
 * many nodes, it draws the progress of each group instead.
 */
import { columns, cut, fit, type Piece, type Style } from '../../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat } from '../../../cli/terminal/time-format.ts'
import {
  type Headline,
  headlineOf,
  HEADLINES,
  nodesOf,
  phaseInWords,
  reasonInWords,
} from './headline.ts'
import { type Axis, foldedAxis, type Interval } from './time-axis.ts'
import type { Group, NodeRow, View } from './view.ts'

/** The symbol of each phase. Any other step is a blocker. */
const SIGNS: Readonly<Record<string, string>> = {
  Preflight: '-',
  Pulling: '-',
  Preparing: '-',
  Draining: '-',
  Upgrading: '=',
  Verifying: '=',
  Soaking: '=',
  Failed: '✗',
}
const BLOCKED = '!'
const EXPECTED = '·'
const LEGEND = {
  [BLOCKED]: 'blocked',
  '✗': 'failed',
  [EXPECTED]: 'expected',
}
const GROUP_LEGEND = {
  '=': 'done',
  '>': 'in progress',
  '!': 'blocked',
  '✗': 'failed',
  '·': 'pending',
}

/** When nodes share a column, the first match in this list is drawn. */
const LETTERS = [
  { letter: 'F', sign: '✗', style: 'red' },
  { letter: 'H', sign: '!', style: 'yellow' },
  { letter: 'W', sign: '>', style: 'cyan' },
  { letter: 'P', sign: '·', style: 'dim' },
  { letter: 'D', sign: '=', style: 'green' },
] as const

/** Names take at most this share of the width. */
const NAMES = 0.3
const GAP = '  '

type Line = readonly Piece[]

const MIN_ROWS = 3
/** The rows, and a line that counts the others. */
export const MIN_TIMELINE_HEIGHT = MIN_ROWS + 1

/** @param height the number of lines available; unlimited by default */
export function drawTimeline(
  view: View,
  times: TimeFormat,
  width: number,
  height = Number.POSITIVE_INFINITY,
): Line[] {
  if (view.groups !== undefined) return drawGroups(view.groups, width, height)
  const nodes = view.nodes ?? []
  const ranked = byRelevance(nodes, view)
  const draw = (count: number, layout: Layout): Line[] =>
    drawNodes(view, ranked.slice(0, count), layout, times, width)
  const all = draw(nodes.length, 'WithHeadings')
  if (all.length <= height) return all
  const headings = draw(0, 'WithHeadings').length
  return height - headings >= MIN_ROWS
    ? draw(height - headings, 'WithHeadings')
    : draw(Math.max(1, height - 1), 'RowsOnly')
}

type Layout = 'WithHeadings' | 'RowsOnly'

/**
 * The node of the main notice comes first, then nodes in progress, then those that finished last
 * and those that come next.
 */
function byRelevance(nodes: readonly NodeRow[], { say }: View): readonly NodeRow[] {
  const done = nodes.filter(({ phase }) => phase === 'Done').toReversed()
  const pending = nodes.filter(({ phase }) => phase === 'Pending')
  const distance = (node: NodeRow): number => Math.max(done.indexOf(node), pending.indexOf(node))
  const isNamed = ({ name }: NodeRow): boolean => name === say[0].node
  return nodes.toSorted(
    (a, b) => Number(isNamed(b)) - Number(isNamed(a)) || distance(a) - distance(b),
  )
}

function drawNodes(
  view: View,
  shown: readonly NodeRow[],
  layout: Layout,
  times: TimeFormat,
  width: number,
): Line[] {
  const { nodes = [] } = view
  if (nodes.length === 0) return []
  const now = Date.parse(view.now)
  const { selected, done } = view.nodeCounts
  const rows = nodes.map((node) => ({
    node,
    headline: headlineOfNode(node, view),
    note: noteOn(node, view, times),
    past: intervalsOf(node, now),
  }))
  const counts = view.plans.map(({ nodeCounts }) => `${nodeCounts.done} of ${nodeCounts.selected}`)
  const names = shorten(
    nodes.map(({ name }) => name),
    width,
  )
  const left = 2 + names[0]!.length + GAP.length
  const room = Math.max(
    10,
    width -
      left -
      GAP.length -
      Math.max(...[...counts, ...rows.map(({ note }) => note)].map(columns)),
  )
  const work = rows.flatMap(({ node, past }) => [
    ...past.flatMap(({ sign, interval }) => (sign === '-' || sign === '=' ? [interval] : [])),
    ...(node.expected === undefined ? [] : [intervalOf(node.expected)]),
  ])
  const axis = foldedAxis(work, done === selected ? undefined : now, room)
  const signs = new Set<string>()

  const row = ({ node, headline, note, past }: (typeof rows)[number]): Line => {
    const track: Piece[] = Array.from({ length: room }, (_, column) =>
      column === axis.now ? '│' : ' ',
    )
    const draw = (
      interval: Interval,
      side: 'before' | 'after',
      sign: string,
      style: Style | undefined,
    ) => {
      signs.add(sign)
      const [from, to] = axis.columns(interval, side)
      track.fill([sign, style], from, to)
    }
    const workStyle =
      headline === HEADLINES.done || headline === HEADLINES.failed
        ? headline.style
        : HEADLINES.progressing.style
    for (const { sign, interval } of past)
      draw(interval, 'before', sign, sign === BLOCKED ? headline.style : workStyle)
    if (node.expected !== undefined) draw(intervalOf(node.expected), 'after', EXPECTED, 'dim')
    return [
      [headline.sign, headline.style],
      ` ${names[nodes.indexOf(node)]}${GAP}`,
      ...track,
      GAP,
      [note, headline === HEADLINES.done ? 'dim' : headline.style],
    ]
  }
  const rowsOf = (members: typeof rows): Line[] =>
    members.filter(({ node }) => shown.includes(node)).map(row)
  const title = (text: string, style: Style, note: string): Line => {
    const shown = cut(text, left + room - 1)
    const line = left + (axis.now ?? 0)
    const free = axis.now !== undefined && columns(shown) < line
    const rest = free ? `${' '.repeat(line - columns(shown))}│` : ''
    return [[shown, style], rest, ' '.repeat(left + room - columns(shown + rest)), GAP, note]
  }
  const lines = view.plans.flatMap(({ name, concurrency, waves = [] }, index) => {
    const own = rows.filter(({ node }) => node.plan === name)
    const ofWave = (wave: string | undefined) => own.filter(({ node }) => node.wave === wave)
    const wave = (heading: string, members: typeof rows) =>
      members.length === 0
        ? []
        : [
            title(
              `  ${heading}`,
              'dim',
              `${members.filter(({ node }) => node.phase === 'Done').length} of ${members.length}`,
            ),
            ...rowsOf(members),
          ]
    return [
      title(`${name}, ${concurrency} at a time`, 'bold', counts[index]!),
      ...waves.flatMap((each) => wave(each, ofWave(each))),
      ...(waves.length === 0 ? rowsOf(own) : wave('other nodes', ofWave(undefined))),
    ]
  })
  const more = nodes.length - shown.length
  // A Plan that only cordons begins with Preflight.
  const prepares = nodes.some(({ steps }) => steps[0]?.[0] === 'Preflight')
  const drains = nodes.some(({ steps }) => steps.some(([what]) => what === 'Draining'))
  const before = !drains ? 'preparing' : prepares ? 'preparing or draining' : 'draining'
  const meanings = { '-': before, '=': phaseInWords('Upgrading', view).toLowerCase(), ...LEGEND }
  if (layout === 'RowsOnly') return [...rowsOf(rows), legend(meanings, signs, left, more)]
  return [
    [' '.repeat(left), labels(axis, view, times, room)],
    ...lines,
    ...(signs.size + more === 0 ? [] : [[], legend(meanings, signs, left, more)]),
  ]
}

/** The steps of a node so far, as intervals. */
function intervalsOf(
  { steps }: NodeRow,
  now: number,
): { readonly sign: string; readonly interval: Interval }[] {
  return steps.flatMap(([what, since], index) => {
    const until = steps[index + 1]?.[1]
    const interval = [Date.parse(since), until === undefined ? now : Date.parse(until)] as const
    return what === 'Done' ? [] : [{ sign: SIGNS[what] ?? BLOCKED, interval }]
  })
}

const intervalOf = ([from, to]: readonly [string, string]): Interval => [
  Date.parse(from),
  Date.parse(to),
]

function headlineOfNode({ name, plan, phase, skipped, endedBy }: NodeRow, view: View): Headline {
  const notice = view.say.find(
    (each) => nodesOf(each).includes(name) && (each.plan ?? plan) === plan,
  )
  if (phase === 'Done' && notice?.situation !== 'ServerDown') return HEADLINES.done
  if (skipped === true && endedBy !== undefined) return HEADLINES[endedBy]
  if (notice !== undefined) return headlineOf(notice, view)
  return phase === 'Failed'
    ? HEADLINES.failed
    : phase === 'Pending'
      ? { words: '', sign: EXPECTED, style: 'dim' }
      : HEADLINES.progressing
}

/** The text at the end of a row: the duration, the current phase, or the expected start. */
function noteOn(
  { phase, steps, since, expected, skipped, reason = '' }: NodeRow,
  view: View,
  times: TimeFormat,
): string {
  const { now, end } = view
  if (phase === 'Done') {
    const [first, last] = [steps[0], steps.at(-1)]
    return first === undefined || last === undefined
      ? ''
      : formatSpan(Date.parse(last[1]) - Date.parse(first[1]))
  }
  if (phase !== 'Pending')
    return since === undefined
      ? phaseInWords(phase, view)
      : `${phaseInWords(phase, view)}, ${formatSpan(Date.parse(now) - Date.parse(since))}`
  if (skipped === true) return reasonInWords(reason)
  // The start is unknown until the current blocker ends.
  if (expected === undefined || (end !== undefined && 'after' in end)) return ''
  const from = Date.parse(expected[0])
  const soon = times.soon(from)
  return soon === undefined ? times.clock(from) : `in ${soon}`
}

/**
 * Pads all names to the same width. Long names lose their common domain, and are cut if they are
 * still too long.
 */
function shorten(names: readonly string[], width: number): string[] {
  const maxLength = Math.floor(width * NAMES)
  const longest = (list: readonly string[]) => Math.max(...list.map((name) => name.length))
  const domains = new Set(names.map((name) => /\..*[a-z].*$/.exec(name)?.[0] ?? ''))
  const [domain = ''] = domains
  const short =
    longest(names) > maxLength && domains.size === 1
      ? names.map((name) => name.slice(0, name.length - domain.length))
      : names
  return short.map((name) => fit(name, Math.min(maxLength, longest(short))))
}

/** The labels above the axis, placed in order of importance. Those that do not fit are left out. */
function labels(axis: Axis, view: View, times: TimeFormat, width: number): string {
  const { end } = view
  const waits = end !== undefined && 'after' in end
  const now = Date.parse(view.now)
  let text = ' '.repeat(width)
  const put = (label: string, at: number) => {
    const start = Math.min(at, width - label.length)
    if (start < 0 || text.slice(Math.max(0, start - 1), start + label.length + 1).trim() !== '')
      return
    text = text.slice(0, start) + label + text.slice(start + label.length)
  }
  if (axis.now !== undefined) put('now', axis.now)
  for (const [from] of axis.parts) {
    if (from < now) put(times.clock(from), axis.columns([from, from], 'before')[0])
    else if (from > now && !waits) put(times.clock(from), axis.columns([from, from], 'after')[0])
  }
  if (end !== undefined) {
    const left = 'after' in end ? formatSpan(end.minutes * 60_000) : times.soon(Date.parse(end.at))
    put(left === undefined && 'at' in end ? times.clock(Date.parse(end.at)) : `+${left}`, width)
  }
  for (const [index, [from]] of axis.parts.entries()) {
    const before = axis.parts[index - 1]?.[1]
    if (before === undefined) continue
    const side = from > now ? 'after' : 'before'
    const [left] = axis.columns([before, before], side)
    const [right] = axis.columns([from, from], side)
    put('…', Math.floor((left + right) / 2))
  }
  return text
}

function drawGroups(groups: readonly Group[], width: number, height: number): Line[] {
  const names = shorten(
    groups.map(({ name }) => name),
    width,
  )
  const notes = groups.map(({ phases }) => `${phases.split('D').length - 1} of ${phases.length}`)
  const left = names[0]!.length + 2 * GAP.length
  const maxLength = Math.max(...groups.map(({ phases }) => phases.length))
  const room = Math.min(
    maxLength,
    Math.max(10, width - left - GAP.length - Math.max(...notes.map(columns))),
  )
  const signs = new Set<string>()
  const rows = groups.map(({ phases }, index): Line => {
    const length = Math.ceil((phases.length * room) / maxLength)
    const track = Array.from({ length }, (_, column): Piece => {
      const share = phases.slice(
        Math.floor((column * phases.length) / length),
        Math.floor(((column + 1) * phases.length) / length),
      )
      const { sign, style } = LETTERS.find(({ letter }) => share.includes(letter)) ?? LETTERS[3]
      signs.add(sign)
      return [sign, style]
    })
    return [names[index]! + GAP + GAP, ...track, ' '.repeat(room - length), GAP, notes[index]!]
  })
  const all = [...rows, [], legend(GROUP_LEGEND, signs, left)]
  if (all.length <= height) return all
  const rank = ({ phases }: Group): number =>
    LETTERS.findIndex(({ letter }) => phases.includes(letter))
  const shown = groups.toSorted((a, b) => rank(a) - rank(b)).slice(0, Math.max(1, height - 1))
  return [
    ...rows.filter((_, index) => shown.includes(groups[index]!)),
    legend(GROUP_LEGEND, signs, left, groups.length - shown.length),
  ]
}

/** Explains the symbols in use, and counts the rows that are left out. */
function legend(
  meanings: Readonly<Record<string, string>>,
  used: ReadonlySet<string>,
  left: number,
  more = 0,
): Line {
  const shown = Object.entries(meanings).flatMap(([sign, meaning]) =>
    used.has(sign) ? [`${sign} ${meaning}`] : [],
  )
  return [cut(more === 0 ? '' : `… ${more} more`, left - 1).padEnd(left), [shown.join(GAP), 'dim']]
}
