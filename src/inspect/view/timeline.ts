/**
 * Draws the timeline of `drover status`: when each node was upgraded, or is expected to be. With
 * many nodes, it draws the progress of each group instead.
 */
import { columns, cut, fit, type Piece, type Style } from '../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat } from '../../cli/terminal/time-format.ts'
import {
  type Headline,
  headlineOf,
  HEADLINES,
  nodesOf,
  phaseInWords,
  reasonInWords,
} from './headline.ts'
import { isRoutineNotice } from './shown-view.ts'
import { foldedAxis, type Interval } from './time-axis.ts'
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
const CHARTS = '~'
const LEGEND = {
  [CHARTS]: 'waiting for charts',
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
/** Enough for the usual notes, so that the tracks keep their width. */
const NOTE_WIDTH = 18
const MIN_GROUP_WIDTH = 7
const MAX_VERSION_WIDTH = 20
const MIN_WIDTH_FOR_VERSIONS = 60
const GAP = '  '

type Line = readonly Piece[]

/** The track is enough for a node that starts sooner. */
const DISTANT_START_MS = 900_000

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
  if (view.groups !== undefined) return drawGroups(view.groups, clockOf(view, times), width, height)
  const nodes = view.nodes ?? []
  const ranked = byRelevance(nodes, view)
  const draw = (count: number, layout: Layout): Line[] =>
    drawNodes(view, ranked.slice(0, count), layout, times, width)
  if (!needsHeadings(view)) return draw(Math.max(1, height - 1), 'RowsOnly')
  const all = draw(nodes.length, 'WithHeadings')
  if (all.length <= height) return all
  const headings = draw(0, 'WithHeadings').length
  return height - headings >= MIN_ROWS
    ? draw(height - headings, 'WithHeadings')
    : draw(Math.max(1, height - 1), 'RowsOnly')
}

type Layout = 'WithHeadings' | 'RowsOnly'

/** The usual two Plans, for servers and for agents, need no names. */
export const needsHeadings = ({ plans, nodes = [], nodeCounts }: View): boolean =>
  plans.length > 2 || nodes.length > nodeCounts.selected || plans.some(({ waves }) => waves)

const clockOf = ({ now }: View, times: TimeFormat): string =>
  `${times.clock(Date.parse(now))}${times.zone}`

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
    past: [...chartWaitBefore(node, view), ...intervalsOf(node, now)],
  }))
  const counts = view.plans.map(({ nodeCounts }) => `${nodeCounts.done} of ${nodeCounts.selected}`)
  const names = namesWithVersions(nodes, width)
  const left = 2 + names[0]!.length + GAP.length
  const room = Math.max(
    10,
    width -
      left -
      GAP.length -
      Math.max(NOTE_WIDTH, ...[...counts, ...rows.map(({ note }) => note)].map(columns)),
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
    const styles: Record<string, Style | undefined> = { [BLOCKED]: headline.style, [CHARTS]: 'dim' }
    for (const { sign, interval } of past)
      draw(interval, 'before', sign, sign in styles ? styles[sign] : workStyle)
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
  const drains = nodes.some(({ steps }) => steps.some(([what]) => what === 'Draining'))
  // Upgrades without a drain begin with Preflight.
  const skipsDrains = nodes.some(({ steps }) => steps[0]?.[0] === 'Preflight' && steps.length > 1)
  const before = drains && !skipsDrains ? 'draining' : 'preparing'
  const meanings = { '-': before, '=': phaseInWords('Upgrading', view).toLowerCase(), ...LEGEND }
  const body = layout === 'RowsOnly' ? rowsOf(rows) : lines
  return [...body, legend(meanings, signs, clockOf(view, times), more)]
}

function namesWithVersions(nodes: readonly NodeRow[], width: number): string[] {
  const names = shorten(
    nodes.map(({ name }) => name),
    width,
  )
  const versions = nodes.map(({ version = '' }) => cut(version, MAX_VERSION_WIDTH))
  const longest = Math.max(...versions.map(columns))
  if (longest === 0 || width < MIN_WIDTH_FOR_VERSIONS) return names
  return versions.map((version, index) => `${names[index]}${GAP}${version.padEnd(longest)}`)
}

interface Stretch {
  readonly sign: string
  readonly interval: Interval
}

function chartWaitBefore({ name }: NodeRow, { chartWait, now }: View): Stretch[] {
  if (chartWait?.node !== name) return []
  return [{ sign: CHARTS, interval: intervalOf([chartWait.from, chartWait.to ?? now]) }]
}

/** The steps of a node so far, as intervals. */
function intervalsOf({ steps }: NodeRow, now: number): Stretch[] {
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

export function headlineOfNode(
  { name, plan, phase, skipped, endedBy }: NodeRow,
  view: View,
): Headline {
  const notice = view.say.find(
    (each) =>
      nodesOf(each).includes(name) && (each.plan ?? plan) === plan && !isRoutineNotice(each, view),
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
export function noteOn(
  { phase, steps, expected, skipped, reason = '' }: NodeRow,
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
  // The start of a phase that only the node shows is not known yet.
  const [lastStep = '', lastSince] = steps.at(-1) ?? []
  const since = lastStep === phase || !(lastStep in SIGNS) ? lastSince : undefined
  if (phase !== 'Pending')
    return since === undefined
      ? phaseInWords(phase, view)
      : `${phaseInWords(phase, view)}, ${formatSpan(Date.parse(now) - Date.parse(since))}`
  if (skipped === true) return reasonInWords(reason)
  // The start is unknown until the current blocker ends.
  if (expected === undefined || (end !== undefined && 'after' in end)) return ''
  const from = Date.parse(expected[0])
  return from - Date.parse(now) < DISTANT_START_MS ? '' : times.clock(from)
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

function drawGroups(
  groups: readonly Group[],
  clock: string,
  width: number,
  height: number,
): Line[] {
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
    // Each of a few servers keeps its column beside hundreds of agents.
    const toScale = Math.ceil((phases.length * room) / maxLength)
    const length = Math.max(toScale, Math.min(phases.length, MIN_GROUP_WIDTH))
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
  const all = [...rows, legend(GROUP_LEGEND, signs, clock)]
  if (all.length <= height) return all
  const rank = ({ phases }: Group): number =>
    LETTERS.findIndex(({ letter }) => phases.includes(letter))
  const shown = groups.toSorted((a, b) => rank(a) - rank(b)).slice(0, Math.max(1, height - 1))
  return [
    ...rows.filter((_, index) => shown.includes(groups[index]!)),
    legend(GROUP_LEGEND, signs, clock, groups.length - shown.length),
  ]
}

/** Explains the symbols in use, counts the rows that are left out, and tells the time. */
function legend(
  meanings: Readonly<Record<string, string>>,
  used: ReadonlySet<string>,
  clock: string,
  more = 0,
): Line {
  const shown = Object.entries(meanings).flatMap(([sign, meaning]) =>
    used.has(sign) ? [`${sign} ${meaning}`] : [],
  )
  const omitted = more === 0 ? [] : [`… ${more} more`]
  return [GAP, [[...omitted, clock, ...shown].join(GAP), 'dim']]
}
