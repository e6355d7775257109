/**
 * The text of `drover status`. Users read the end of a command's output first, so the main notice
 * comes last, with the command to run.
 *
 * The headlines are in headline.ts. The texts of notices come from notices.ts (blockers, with
 * api/reasons/advice.ts), health.ts (outages), leader.ts and build-view.ts (the summary).
 */
import { excerptOf, severityOf, shortenLine } from '../../../base/log-excerpt.ts'
import { plural } from '../../../base/text.ts'
import {
  columns,
  endSentence,
  fit,
  type Piece,
  renderLine,
  type TerminalFormat,
  wrap,
} from '../../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat, timeFormatAt } from '../../../cli/terminal/time-format.ts'
import { breakCommand } from '../../../cli/terminal/wrap-command.ts'
import {
  type Block,
  fitNotices,
  heightOf,
  type MainNotice,
  type OtherNotice,
} from './fit-notices.ts'
import { changeInWords, headlineOf, HEADLINES, headlineWords } from './headline.ts'
import { mergeOutages } from './merge-outages.ts'
import { capitalize, withoutRepeatedWaits } from './notices.ts'
import { pathInWords } from './path-progress.ts'
import { drawSkipped } from './skipped-nodes.ts'
import { drawTimeline, MIN_TIMELINE_HEIGHT } from './timeline.ts'
import type { Notice, View } from './view.ts'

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
const LOG_LINES = 8
/** Lines on the screen for one line of the log, and for the details of a notice. */
const LOG_LINE_HEIGHT = 3
const DETAILS_HEIGHT = 16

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

function drawMainNotice(notice: Notice, view: View, times: TimeFormat, width: number): MainNotice {
  const headline = headlineOf(notice, view)
  const title: Piece = [
    `${headline.sign} ${headlineWords(notice, view)}${durationNote(notice, view)}`,
    headline.style,
  ]
  const end = endText(view, times)
  const fits = columns(title[0] + end) + 2 <= width
  const summary: Block = [
    ...(fits
      ? [justify([title], end, width)]
      : [[title], ...wrap(end, width - 2).map((text): Line => ['  ', text])]),
    ...wrap(times.local(notice.text), width - 2).map((text): Line => ['  ', [text, 'bold']]),
  ]
  const details = wrap(times.local(notice.more ?? ''), width - 2, DETAILS_HEIGHT)
  return {
    summary,
    details: details.map((text): Line => ['  ', text]),
    log: drawLog(notice.log ?? '', width),
    commands: drawCommands(notice, width),
  }
}

function drawNotice(notice: Notice, view: View, times: TimeFormat, width: number): OtherNotice {
  const { sign, style } = headlineOf(notice, view)
  const text =
    notice.more === undefined ? notice.text : `${endSentence(notice.text)} ${notice.more}`
  const [first = '', ...rest] = wrap(times.local(text), width - 2, DETAILS_HEIGHT)
  const whole: Block = [
    [[sign, style], ` ${first}`],
    ...rest.map((line) => [`  ${line}`]),
    ...drawCommands(notice, width).flat(),
  ]
  const [brief = ''] = wrap(times.local(notice.text), width - 2, 1)
  return { whole, oneLine: [[sign, style], ` ${brief}`] }
}

/**
 * The most important lines of the log, without the times and levels that the service puts before
 * its messages.
 */
function drawLog(log: string, width: number): Line[] {
  const lines = excerptOf(log, { lines: LOG_LINES })
    .split('\n')
    .filter((line) => line.trim() !== '')
  return lines.flatMap((line) => {
    const style = severityOf(line) === 'other' ? 'dim' : 'red'
    // Wrapping between words leaves room unused, so the line may take up to twice its height.
    const shown = shortenLine(
      line.replace(/^time="[^"]*" level=/, ''),
      LOG_LINE_HEIGHT * (width - 4),
    )
    return wrap(shown, width - 4, 2 * LOG_LINE_HEIGHT).map((text): Line => ['    ', [text, style]])
  })
}

function drawCommands({ run = [] }: Notice, width: number): Block[] {
  return run.map(([what, command]) => [
    ...wrap(`${what}:`, width - 2).map((text) => [`  ${text}`]),
    ...breakCommand(command, width).map((text) => [text]),
  ])
}

function durationNote({ retryAt, since }: Notice, { now }: View): string {
  const left = retryAt === undefined ? 0 : Date.parse(retryAt) - Date.parse(now)
  if (left > 0) return `, ${formatSpan(left)} left`
  return since === undefined ? '' : `, ${formatSpan(Date.parse(now) - Date.parse(since))} so far`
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
