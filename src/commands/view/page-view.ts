/** A view with the terminal's words added, so that page.html only lays them out. */
import { shortenReleases, shortVersion } from '../../api/releases/short-version.ts'
import { formatTime } from '../../base/clock.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import type { TimeFormat } from '../../cli/terminal/time-format.ts'
import { failureSummary } from '../../inspect/view/failure-summary.ts'
import { countText, endText, timeLeft, timeTaken, titleParts } from '../../inspect/view/heading.ts'
import {
  type Headline,
  headlineOf,
  HEADLINES,
  headlineWords,
  nodesOf,
  phaseInWords,
} from '../../inspect/view/headline.ts'
import { durationNote } from '../../inspect/view/notice-text.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import { shownView } from '../../inspect/view/shown-view.ts'
import { headlineOfNode, needsHeadings, noteOn } from '../../inspect/view/timeline.ts'
import type { NodeRow, Notice, RolloutSummary, View } from '../../inspect/view/view.ts'

/** The CSS classes and icons of page.html. */
type PageTone =
  | 'failed'
  | 'down'
  | 'person'
  | 'late'
  | 'time'
  | 'cluster'
  | 'going'
  | 'done'
  | 'idle'

interface PageNotice {
  /** Includes the command, so that a Copy button never changes its meaning under the pointer. */
  readonly id: string
  readonly tone: PageTone
  readonly words: string
  readonly duration: string
  readonly headline: string
  readonly details: string
  readonly logLine: string | undefined
  readonly log: string | undefined
  readonly states: readonly LabeledRow[]
  readonly commands: readonly LabeledRow[]
}

interface PageRow extends NodeRow {
  readonly tone: PageTone
  readonly words: string
  readonly note: string
}

export interface PageView extends Omit<View, 'nodes'> {
  readonly title: string
  readonly count: string
  /** Above the rows. Its height stays the same while the rollout proceeds. */
  readonly top: PageNotice
  readonly progress: string
  readonly below: readonly PageNotice[]
  readonly nodes: readonly PageRow[] | undefined
  readonly hasHeadings: boolean
  /** The phase `Upgrading` in the words of this operation. */
  readonly doing: string
}

/** The browser may be in another time zone, so it formats the times. */
const UNFORMATTED: TimeFormat = {
  clock: formatTime,
  zone: '',
  local: (text) => text,
}

const MAX_SKIPPED = 10

export function pageViewOf(whole: View): PageView {
  const { view, main, others, activity } = shownView(whole)
  const count = countText(view)
  const isMainOnTop = main !== undefined && !mayPassSoon(main, view)
  const { more: _more, run: _run, ...headlineOnly } = main ?? { text: '' }
  const top = isMainOnTop ? main : { ...headlineOnly, text: count }
  const isActivityOnTop = headlineOf(top, view) === HEADLINES.checking
  const below = [
    ...(activity === undefined || isActivityOnTop ? [] : [{ text: activity }]),
    ...(main === undefined || isMainOnTop ? [] : [main]),
    ...others,
    ...skippedTiles(view),
  ]
  return {
    ...view,
    title: titleParts(view).join(', '),
    count,
    top: { ...pageNotice(top, view), ...(!isMainOnTop && { id: 'count' }) },
    progress: progressText(top, view),
    below: below.map((notice) => pageNotice(notice, view)),
    nodes: view.nodes?.map((row) => pageRow(row, view)),
    history: shortHistory(view),
    hasHeadings: needsHeadings(view),
    doing: phaseInWords('Upgrading', view),
  }
}

function shortHistory({ history = [] }: View): RolloutSummary[] {
  const versions = history.flatMap(({ from, target }) => [...from, target])
  const short = (version: string): string => shortVersion(version, versions)
  return history.map((rollout) => ({
    ...rollout,
    from: rollout.from.map(short),
    target: short(rollout.target),
  }))
}

/** Such waits come and go in a healthy rollout, and their text would move the rows. */
function mayPassSoon(notice: Notice, view: View): boolean {
  const headline = headlineOf(notice, view)
  const isWait = headline === HEADLINES.cluster || headline === HEADLINES.drain
  return isWait && notice.failure === undefined && view.nodeCounts.selected > 0
}

function progressText(top: Notice, view: View): string {
  const hasStopped = top.failure !== undefined && view.nodeCounts.inFlight === 0
  if (hasStopped || view.nodeCounts.selected === 0) return ''
  const taken = timeTaken(view, UNFORMATTED)
  if (taken !== undefined) return `The last node finished ${taken}`
  const end = capitalize(timeLeft(view) ?? endText(view, UNFORMATTED))
  return [countText(view), end].filter((part) => part !== '' && part !== top.text).join(' · ')
}

function pageNotice(notice: Notice, view: View): PageNotice {
  const { situation, topic, reason, plan, node, release, text, more = '', log, run = [] } = notice
  // The page's header names the cluster.
  const { cluster: _cluster, ...unnamed } = view
  const failure = failureSummary(notice, unnamed)
  const headline = headlineOf(notice, view)
  // Other notices may be about a release that differs only in its revision.
  const sentence = headline === HEADLINES.done ? shortenReleases(text) : text
  return {
    id: ['say', situation ?? topic ?? reason, plan, node ?? release, run[0]?.[1]].join('/'),
    tone: toneOfHeadline(headline),
    words: headlineWords(notice, view),
    duration: durationNote(notice, view),
    headline: failure?.headline ?? sentence,
    details: failure?.details.join(' ') ?? more,
    logLine: failure?.log,
    log,
    states: failure?.states ?? [],
    commands: failure?.commands ?? run,
  }
}

function pageRow(row: NodeRow, view: View): PageRow {
  const headline = headlineOfNode(row, view)
  return {
    ...row,
    tone: toneOfHeadline(headline),
    words: headline.words || row.phase,
    note: noteOn(row, view, UNFORMATTED),
  }
}

const TONES_BY_SIGN: Readonly<Record<string, PageTone>> = {
  '✗': 'failed',
  '!': 'late',
  '…': 'cluster',
  '>': 'going',
  '✓': 'done',
}

function toneOfHeadline(headline: Headline): PageTone {
  if (headline === HEADLINES.person) return 'person'
  if (headline === HEADLINES.time) return 'time'
  if (headline.sign === '!' && headline.style === 'red') return 'down'
  return TONES_BY_SIGN[headline.sign] ?? 'idle'
}

/** A row says why its node is skipped, but a tile has only a tooltip. */
function skippedTiles({ groups, skipped = [], say }: View): Notice[] {
  if (groups === undefined) return []
  const announced = new Set(say.flatMap(nodesOf))
  const byName = new Map(skipped.map((node) => [node.name, node]))
  return [...byName.values()]
    .filter(({ name }) => !announced.has(name))
    .toSorted((a, b) => Number(b.endedBy === 'person') - Number(a.endedBy === 'person'))
    .slice(0, MAX_SKIPPED)
    .map(({ name, reason, endedBy, message }) => ({
      node: name,
      reason,
      endedBy,
      text: `${name} is skipped`,
      more: capitalize(message),
    }))
}
