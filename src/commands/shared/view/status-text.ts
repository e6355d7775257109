/**
 * The text of `drover status`. Users read the end of a command's output first, so the main notice
 * comes last, with the command to run.
 *
 * The headlines are in headline.ts. The texts of notices come from notices.ts (blockers, with
 * api/reasons/advice.ts), health.ts (outages), leader.ts and build-view.ts (the summary).
 */
import { plural } from '../../../base/text.ts'
import {
  columns,
  fit,
  type Piece,
  renderLine,
  type TerminalFormat,
} from '../../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat, timeFormatAt } from '../../../cli/terminal/time-format.ts'
import { fitNotices, heightOf } from './fit-notices.ts'
import { changeInWords, headlineOf, HEADLINES } from './headline.ts'
import { mergeOutages } from './merge-outages.ts'
import { drawMainNotice, drawNotice } from './notice-text.ts'
import { capitalize, withoutRepeatedWaits } from './notices.ts'
import { pathInWords } from './path-progress.ts'
import { drawSkipped } from './skipped-nodes.ts'
import { drawTimeline, MIN_TIMELINE_HEIGHT } from './timeline.ts'
import type { View } from './view.ts'

export interface StatusFormat extends TerminalFormat {
  /** Defaults to that of the process. */
  readonly timeZone?: string
  /** The number of lines available. Rows are left out first, then parts of the notices. */
  readonly height?: number
  /** Puts the main notice first, for a view that is redrawn from the top of the screen. */
  readonly mainNoticeFirst?: boolean
}

type Line = readonly Piece[]

/**
 * How many skipped nodes are listed with their messages: in a view that is printed once, and in one
 * that has to fit the screen.
 */
const SKIPPED_PRINTED = 40
const SKIPPED_ON_SCREEN = 3

/** Returns the lines. None is wider than the terminal, which has at least 40 columns. */
export function drawStatus(view: View, format: StatusFormat): string[] {
  const { width, height = Number.POSITIVE_INFINITY } = format
  const times = timeFormatAt(Date.parse(view.now), format.timeZone)
  const [first, ...others] = withoutRepeatedCommands(withoutRepeatedWaits(mergeOutages(view)))
  const path = pathInWords(view)
  const head = [heading(view, times, width), ...(path === undefined ? [] : [[capitalize(path)]])]
  const skipped = drawSkipped(
    view,
    times,
    width,
    format.height === undefined ? SKIPPED_PRINTED : SKIPPED_ON_SCREEN,
  )
  const notices = others.map((notice) => drawNotice(notice, view, times, width))
  if (skipped.length > 0)
    notices.push({ whole: skipped, oneLine: [['Some nodes are skipped', 'dim']] })
  const [mainNotice, ...also] = fitNotices(
    drawMainNotice(first, view, times, width),
    notices,
    height - heightOf([head]) - MIN_TIMELINE_HEIGHT,
  )
  const progress = drawTimeline(view, times, width, height - heightOf([head, mainNotice, ...also]))
  const rule: Line = [['─'.repeat(width), 'dim']]
  const blocks =
    format.mainNoticeFirst === true
      ? [head, mainNotice, ...also, progress]
      : [head, progress, ...also, [rule, ...mainNotice]]
  return blocks
    .filter((block) => block.length > 0)
    .flatMap((block, index) => (index === 0 ? block : [[], ...block]))
    .map((line) => renderLine(line, format))
}

/** One retry or one edit may resolve several notices. The most important one shows it. */
const withoutRepeatedCommands = ([first, ...others]: View['say']): View['say'] => {
  const shown = new Set(first.run?.map(([, command]) => command))
  const isNew = (command: string): boolean => !shown.has(command) && Boolean(shown.add(command))
  return [
    first,
    ...others.map((notice) => ({
      ...notice,
      run: (notice.run ?? []).filter(([, command]) => isNew(command)),
    })),
  ]
}

/** The cluster, the versions, the progress and the current time. */
function heading(view: View, times: TimeFormat, width: number): Line {
  const { selected, done } = view.nodeCounts
  const versions = changeInWords(view, '→')
  const right = `${done.toLocaleString('en')} of ${selected.toLocaleString('en')} nodes done  ${times.clock(Date.parse(view.now))}${times.zone}`
  const name = view.cluster ?? ''
  const cluster = fit(
    name,
    Math.min(name.length, Math.max(3, width - columns(`  ${versions}  ${right}`))),
  )
  return justify([[cluster, versions].filter((text) => text !== '').join('  ')], right, width)
}

/**
 * When the rollout ends, or how long it takes once it is unblocked, and how many nodes it leaves
 * out.
 */
export function endText(view: View, times: TimeFormat): string {
  const { leftOut } = view
  const note = leftOut === undefined ? '' : `, ${plural(leftOut, 'node')} left out`
  return `${endTime(view, times)}${note}`
}

function endTime(view: View, times: TimeFormat): string {
  const { end } = view
  if (end === undefined) return view.endUnknown === true ? 'End unknown' : ''
  if ('after' in end) {
    const condition = end.after === 'approval' ? 'After approval' : 'Once unblocked'
    return `${condition}, done in ${formatSpan(end.minutes * 60_000)}`
  }
  const at = times.clock(Date.parse(end.at))
  const over = headlineOf({ text: '' }, view) === HEADLINES.done
  if (over && end.minutes === undefined) return `Done at ${at}`
  if (over)
    return `Done at ${at}, after ${formatSpan(1000 * (end.seconds ?? 60 * (end.minutes ?? 0)))}`
  const soon = times.soon(Date.parse(end.at))
  return soon === undefined ? `Done at about ${at}` : `Done in about ${soon}`
}

/** Aligns one part to the left and the other to the right. */
function justify(left: Line, right: string, width: number): Line {
  const taken = left.reduce(
    (total, piece) => total + columns(typeof piece === 'string' ? piece : piece[0]),
    0,
  )
  return [...left, ' '.repeat(Math.max(2, width - taken - columns(right))), right]
}
