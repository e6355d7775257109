/**
 * The text of `drover status`: a heading, the rows, and then all text that comes and goes. Users
 * read the end of a command's output first, so the main notice comes last, with the command to run.
 *
 * The headlines are in headline.ts. The texts of notices come from notices.ts (blockers, with
 * api/reasons/advice.ts), health.ts (outages), leader.ts and build-view.ts (the summary).
 */
import {
  columns,
  fit,
  type Piece,
  renderLine,
  type TerminalFormat,
  wrap,
} from '../../cli/terminal/format.ts'
import { type TimeFormat, timeFormatAt } from '../../cli/terminal/time-format.ts'
import { type Block, fitNotices, heightOf, type MainNotice } from './fit-notices.ts'
import { countText, endText, timeLeft, timeTaken, titleParts } from './heading.ts'
import { HEADLINES } from './headline.ts'
import { drawInProgress } from './in-progress.ts'
import { drawMainNotice, drawNotice } from './notice-text.ts'
import { type ShownView, shownView } from './shown-view.ts'
import { drawSkipped } from './skipped-nodes.ts'
import { drawTimeline, MIN_TIMELINE_HEIGHT } from './timeline.ts'
import type { View } from './view.ts'

export interface StatusFormat extends TerminalFormat {
  /** Defaults to that of the process. */
  readonly timeZone?: string
  /** The number of lines available. Rows are left out first, then parts of the notices. */
  readonly height?: number
  /** The caller's own remarks. */
  readonly notes?: readonly string[]
}

type Line = readonly Piece[]

/**
 * How many skipped nodes are listed with their messages: in a view that is printed once, and in one
 * that has to fit the screen.
 */
const SKIPPED_PRINTED = 40
const SKIPPED_ON_SCREEN = 3

/** Rows never take these lines, so that a passing remark does not displace one. */
const REMARK_HEIGHT = 3

const NO_MAIN_NOTICE: MainNotice = { summary: [], details: [], commands: [] }

const hasLines = (block: Block): boolean => block.length > 0

/** Returns the lines. None is wider than the terminal, which has at least 40 columns. */
export function drawStatus(whole: View, format: StatusFormat): string[] {
  const { width, height = Number.POSITIVE_INFINITY } = format
  const shown = shownView(whole)
  const { view } = shown
  const times = timeFormatAt(Date.parse(view.now), format.timeZone)
  const { heading, end } = drawHeading(view, times, width)
  const remarks = [
    ...wrap(end, width - 2).map((text) => ['  ', text]),
    ...drawRemarks(shown, format),
  ]
  const room = height - heightOf([heading])
  const fewestRows = drawTimeline(view, times, width, MIN_TIMELINE_HEIGHT)
  const forNotices =
    room - Math.min(MIN_TIMELINE_HEIGHT, fewestRows.length) - heightOf([remarks].filter(hasLines))
  const below = [remarks, ...drawNotices(shown, times, format, forNotices)].filter(hasLines)
  const rows = drawTimeline(view, times, width, room - Math.max(REMARK_HEIGHT, heightOf(below)))
  const unused = room - heightOf([rows, ...below])
  const inProgress = drawInProgress(view, width).slice(0, Math.max(0, unused))
  return [heading, rows, inProgress, ...below]
    .filter(hasLines)
    .flatMap((block, index) => (index === 0 ? block : [[], ...block]))
    .map((line) => renderLine(line, format))
}

/** `end` is the estimate, if it needs more words than the heading has room for. */
function drawHeading(
  view: View,
  times: TimeFormat,
  width: number,
): { readonly heading: Block; readonly end: string } {
  const { cluster = '' } = view
  const title = titleParts(view).join('  ')
  const count = countText(view)
  const left = timeLeft(view)
  const withTime = left ? `${count}, ${left}` : `${count} ${timeTaken(view, times) ?? ''}`.trimEnd()
  const fits = columns(`${cluster}  ${title}  ${withTime}`) <= width
  const progress = fits ? withTime : count
  const forName = Math.max(3, width - columns(`  ${title}  ${progress}`))
  const subject = `${fit(cluster, Math.min(cluster.length, forName))}  ${title}`.trim()
  const gap = ' '.repeat(Math.max(2, width - columns(subject + progress)))
  return {
    heading: [[[subject, 'bold'], gap, progress]],
    end: fits && left !== undefined ? '' : endText(view, times),
  }
}

function drawRemarks({ activity = '' }: ShownView, { notes = [], width }: StatusFormat): Line[] {
  const { sign, style } = HEADLINES.progressing
  return [...new Set([activity, ...notes])].flatMap((remark) =>
    wrap(remark, width - 2).map(
      (text, index): Line => [[index === 0 ? sign : ' ', style], ` ${text}`],
    ),
  )
}

function drawNotices(
  { view, main, others }: ShownView,
  times: TimeFormat,
  { width, height }: StatusFormat,
  room: number,
): Block[] {
  const notices = others.map((notice) => drawNotice(notice, view, times, width))
  const maxSkipped = height === undefined ? SKIPPED_PRINTED : SKIPPED_ON_SCREEN
  const skipped = drawSkipped(view, times, width, maxSkipped)
  if (hasLines(skipped))
    notices.push({ whole: skipped, oneLine: [['Some nodes are skipped', 'dim']] })
  const drawn = main === undefined ? NO_MAIN_NOTICE : drawMainNotice(main, view, times, width)
  const [last, ...before] = fitNotices(drawn, notices, room)
  return [before.flat(), last]
}
