/**
 * Draws the nodes: when each was worked on and when its turn is; of many nodes, how far each group
 * is.
 */
import { type Axis, foldedAxis, type Stretch } from './axis.ts'
import { columns, cut, fit, type Piece, type Style } from './text.ts'
import { span, type Times } from './times.ts'
import { nodesOf, TONES, type Tone, toneOf } from './tone.ts'
import type { Group, NodeRow, View } from './view.ts'

/** Steps of work by their signs. Everything else that a node goes through holds it up. */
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
const HELD_UP = '!'
const EXPECTED = '·'
const KEY = {
  '-': 'draining',
  '=': 'upgrading',
  [HELD_UP]: 'held up',
  '✗': 'failed',
  [EXPECTED]: 'expected',
}
const GROUP_KEY = { '=': 'done', '>': 'at work', '!': 'held up', '✗': 'failed', '·': 'to come' }

/** Of the nodes that share a column, the one that needs somebody counts most. */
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

/** @param height how many lines there is room for; by default any number */
export function drawProgress(
  view: View,
  times: Times,
  width: number,
  height = Number.POSITIVE_INFINITY,
): Line[] {
  if (view.groups !== undefined) return drawGroups(view.groups, width)
  const nodes = view.nodes ?? []
  let shown = nodes
  let lines = drawNodes(view, nodes, shown, times, width)
  while (lines.length > height && shown.length > 0) {
    shown = nearestToWork(nodes, shown.length + height - lines.length)
    lines = drawNodes(view, nodes, shown, times, width)
  }
  return lines
}

/** What is at work counts most, then what was done last and what comes next. */
function nearestToWork(nodes: readonly NodeRow[], count: number): readonly NodeRow[] {
  const done = nodes.filter(({ phase }) => phase === 'Done').toReversed()
  const pending = nodes.filter(({ phase }) => phase === 'Pending')
  const distance = (node: NodeRow): number => Math.max(done.indexOf(node), pending.indexOf(node))
  const near = nodes.toSorted((a, b) => distance(a) - distance(b)).slice(0, Math.max(0, count))
  return nodes.filter((node) => near.includes(node))
}

function drawNodes(
  view: View,
  nodes: readonly NodeRow[],
  shown: readonly NodeRow[],
  times: Times,
  width: number,
): Line[] {
  if (nodes.length === 0) return []
  const now = Date.parse(view.now)
  const { selected, done } = view.nodeCounts
  const rows = nodes.map((node) => ({
    node,
    tone: toneOfNode(node, view),
    note: noteOn(node, view, times),
    past: stretchesOf(node, now),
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
    ...past.flatMap(({ sign, stretch }) => (sign === '-' || sign === '=' ? [stretch] : [])),
    ...(node.expected === undefined ? [] : [stretchOf(node.expected)]),
  ])
  const axis = foldedAxis(work, done === selected ? undefined : now, room)
  const signs = new Set<string>()

  const row = ({ node, tone, note, past }: (typeof rows)[number]): Line => {
    const track: Piece[] = Array.from({ length: room }, (_, column) =>
      column === axis.now ? '│' : ' ',
    )
    const draw = (
      stretch: Stretch,
      side: 'before' | 'after',
      sign: string,
      style: Style | undefined,
    ) => {
      signs.add(sign)
      const [from, to] = axis.columns(stretch, side)
      track.fill([sign, style], from, to)
    }
    const atWork = tone === TONES.done || tone === TONES.failed ? tone.style : TONES.going.style
    for (const { sign, stretch } of past)
      draw(stretch, 'before', sign, sign === HELD_UP ? tone.style : atWork)
    if (node.expected !== undefined) draw(stretchOf(node.expected), 'after', EXPECTED, 'dim')
    return [
      [tone.sign, tone.style],
      ` ${names[nodes.indexOf(node)]}${GAP}`,
      ...track,
      GAP,
      [note, tone === TONES.done ? 'dim' : tone.style],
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
      ...(waves.length === 0 ? rowsOf(own) : wave('rest', ofWave(undefined))),
    ]
  })
  const more = nodes.length - shown.length
  const drains = nodes.some(({ steps }) => steps.some(([what]) => what === 'Draining'))
  return [
    [' '.repeat(left), labels(axis, view, times, room)],
    ...lines,
    ...(signs.size + more === 0
      ? []
      : [[], key(drains ? KEY : { ...KEY, '-': 'preparing' }, signs, left, more)]),
  ]
}

/** What a node went through until now. */
function stretchesOf(
  { steps }: NodeRow,
  now: number,
): { readonly sign: string; readonly stretch: Stretch }[] {
  return steps.flatMap(([what, since], index) => {
    const until = steps[index + 1]?.[1]
    const stretch = [Date.parse(since), until === undefined ? now : Date.parse(until)] as const
    return what === 'Done' ? [] : [{ sign: SIGNS[what] ?? HELD_UP, stretch }]
  })
}

const stretchOf = ([from, to]: readonly [string, string]): Stretch => [
  Date.parse(from),
  Date.parse(to),
]

function toneOfNode({ name, phase, skipped, endedBy }: NodeRow, view: View): Tone {
  const notice = view.say.find((each) => nodesOf(each).includes(name))
  if (phase === 'Done' && notice?.situation !== 'ServerDown') return TONES.done
  if (skipped === true && endedBy !== undefined) return TONES[endedBy]
  if (notice !== undefined) return toneOf(notice, view)
  return phase === 'Failed'
    ? TONES.failed
    : phase === 'Pending'
      ? { words: '', sign: EXPECTED, style: 'dim' }
      : TONES.going
}

/** How long it took, what it does and since when, or when its turn is. */
function noteOn(
  { phase, steps, since, expected, skipped, reason = '' }: NodeRow,
  { now, end }: View,
  times: Times,
): string {
  if (phase === 'Done') {
    const [first, last] = [steps[0], steps.at(-1)]
    return first === undefined || last === undefined
      ? ''
      : span(Date.parse(last[1]) - Date.parse(first[1]))
  }
  if (phase !== 'Pending')
    return since === undefined ? phase : `${phase}, ${span(Date.parse(now) - Date.parse(since))}`
  if (skipped === true) return reason
  // As long as somebody has to act first, nobody knows when.
  if (expected === undefined || (end !== undefined && 'after' in end)) return ''
  const from = Date.parse(expected[0])
  const soon = times.soon(from)
  return soon === undefined ? times.clock(from) : `in ${soon}`
}

/**
 * Makes all names equally long. Long ones lose the domain that all have in common; what is still
 * too long is cut.
 */
function shorten(names: readonly string[], width: number): string[] {
  const most = Math.floor(width * NAMES)
  const longest = (list: readonly string[]) => Math.max(...list.map((name) => name.length))
  const domains = new Set(names.map((name) => /\..*[a-z].*$/.exec(name)?.[0] ?? ''))
  const [domain = ''] = domains
  const short =
    longest(names) > most && domains.size === 1
      ? names.map((name) => name.slice(0, name.length - domain.length))
      : names
  return short.map((name) => fit(name, Math.min(most, longest(short))))
}

/** What stands above the axis, the most important first; what finds no room is left out. */
function labels(axis: Axis, view: View, times: Times, width: number): string {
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
    const left = 'after' in end ? span(end.minutes * 60_000) : times.soon(Date.parse(end.at))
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

function drawGroups(groups: readonly Group[], width: number): Line[] {
  const names = shorten(
    groups.map(({ name }) => name),
    width,
  )
  const notes = groups.map(({ phases }) => `${phases.split('D').length - 1} of ${phases.length}`)
  const left = names[0]!.length + 2 * GAP.length
  const most = Math.max(...groups.map(({ phases }) => phases.length))
  const room = Math.min(
    most,
    Math.max(10, width - left - GAP.length - Math.max(...notes.map(columns))),
  )
  const signs = new Set<string>()
  const rows = groups.map(({ phases }, index): Line => {
    const length = Math.ceil((phases.length * room) / most)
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
  return [...rows, [], key(GROUP_KEY, signs, left)]
}

/** Explains the signs that are used, and counts the rows that are left out. */
function key(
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
