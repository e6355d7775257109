/**
 * Draws the view for a terminal. People look at the end of what a command prints, so the sentence
 * that says what the rollout waits for comes last, with the command to type.
 */
import { excerptOf, severityOf, shortenLine } from '../base/log-excerpt.ts'
import { breakCommand } from './command.ts'
import { drawProgress } from './progress.ts'
import { drawSkipped } from './skipped.ts'
import { columns, endSentence, fit, type Look, type Piece, print, wrap } from './text.ts'
import { span, type Times, timesFrom } from './times.ts'
import { TONES, toneOf } from './tone.ts'
import type { Notice, View } from './view.ts'

export interface TerminalLook extends Look {
  /** By default that of the process. */
  readonly timeZone?: string
  /**
   * Lines that there is room for. Rows of nodes that do not fit are left out, those at work last.
   */
  readonly height?: number
  /** For a view that is drawn again and again from the top of the screen. */
  readonly sentenceFirst?: boolean
}

type Line = readonly Piece[]

/**
 * Skipped nodes that are listed with their messages: in a view that is printed once, and in one
 * that has to fit the screen.
 */
const SKIPPED_PRINTED = 40
const SKIPPED_ON_SCREEN = 3
const LOG_LINES = 8
/** Lines on the screen for one line of the log, and for the details of a notice. */
const LOG_LINE_HEIGHT = 3
const DETAILS_HEIGHT = 16

/** Returns the lines. None is wider than the terminal, which has at least 40 columns. */
export function drawTerminal(view: View, look: TerminalLook): string[] {
  const { width } = look
  const times = timesFrom(Date.parse(view.now), look.timeZone)
  const [first, ...others] = view.say
  const head = [heading(view, times, width)]
  const skipped = drawSkipped(
    view,
    times,
    width,
    look.height === undefined ? SKIPPED_PRINTED : SKIPPED_ON_SCREEN,
  )
  const also = [
    ...others.map((notice) => drawNotice(notice, view, times, width)),
    ...(skipped.length === 0 ? [] : [skipped]),
  ]
  const sentence = drawSentence(first, view, times, width)
  const taken = [head, sentence, ...also].reduce((lines, block) => lines + block.length + 1, 0)
  const progress = drawProgress(
    view,
    times,
    width,
    look.height === undefined ? undefined : look.height - taken,
  )
  const rule: Line = [['─'.repeat(width), 'dim']]
  const blocks =
    look.sentenceFirst === true
      ? [head, sentence, ...also, progress]
      : [head, progress, ...also, [rule, ...sentence]]
  return blocks
    .filter((block) => block.length > 0)
    .flatMap((block, index) => (index === 0 ? block : [[], ...block]))
    .map((line) => print(line, look))
}

/** Cluster, versions, how far, and when that was. */
function heading(view: View, times: Times, width: number): Line {
  const { selected, done } = view.nodeCounts
  const versions = [...new Set([view.from, view.to])]
    .filter((version) => version !== undefined)
    .join(' → ')
  const right = `${done.toLocaleString('en')} of ${selected.toLocaleString('en')} nodes done  ${times.clock(Date.parse(view.now))}${times.zone}`
  const name = view.cluster ?? ''
  const cluster = fit(
    name,
    Math.min(name.length, Math.max(3, width - columns(`  ${versions}  ${right}`))),
  )
  return apart([[cluster, versions].filter((text) => text !== '').join('  ')], right, width)
}

function drawSentence(notice: Notice, view: View, times: Times, width: number): Line[] {
  const tone = toneOf(notice, view)
  const who: Piece = [`${tone.sign} ${tone.words}${lasting(notice, view)}`, tone.style]
  const end = ending(view, times)
  const fits = columns(who[0] + end) + 2 <= width
  return [
    ...(fits
      ? [apart([who], end, width)]
      : [[who], ...wrap(end, width - 2).map((text): Line => ['  ', text])]),
    ...wrap(times.local(notice.text), width - 2).map((text): Line => ['  ', [text, 'bold']]),
    ...wrap(times.local(notice.more ?? ''), width - 2, DETAILS_HEIGHT).map(
      (text): Line => ['  ', text],
    ),
    ...drawLog(notice.log ?? '', width),
    ...drawCommands(notice, width, [[]]),
  ]
}

function drawNotice(notice: Notice, view: View, times: Times, width: number): Line[] {
  const { sign, style } = toneOf(notice, view)
  const text =
    notice.more === undefined ? notice.text : `${endSentence(notice.text)} ${notice.more}`
  const [first = '', ...rest] = wrap(times.local(text), width - 2, DETAILS_HEIGHT)
  return [
    [[sign, style], ` ${first}`],
    ...rest.map((line) => [`  ${line}`]),
    ...drawCommands(notice, width, []),
  ]
}

/**
 * The most important lines of the log, without the times and levels that the service puts before
 * its messages.
 */
function drawLog(log: string, width: number): Line[] {
  const lines = excerptOf(log, { lines: LOG_LINES })
    .split('\n')
    .filter((line) => line.trim() !== '')
  if (lines.length === 0) return []
  const drawn = lines.flatMap((line) => {
    const style = severityOf(line) === 'other' ? 'dim' : 'red'
    // Wrapping between words leaves room unused, so the line may take up to twice its height.
    const shown = shortenLine(
      line.replace(/^time="[^"]*" level=/, ''),
      LOG_LINE_HEIGHT * (width - 4),
    )
    return wrap(shown, width - 4, 2 * LOG_LINE_HEIGHT).map((text): Line => ['    ', [text, style]])
  })
  return [[], ...drawn]
}

function drawCommands({ run = [] }: Notice, width: number, before: readonly Line[]): Line[] {
  return run.flatMap(([what, command]) => [
    ...before,
    ...wrap(`${what}:`, width - 2).map((text) => [`  ${text}`]),
    ...breakCommand(command, width).map((text) => [text]),
  ])
}

function lasting({ retryAt, since }: Notice, { now }: View): string {
  const left = retryAt === undefined ? 0 : Date.parse(retryAt) - Date.parse(now)
  if (left > 0) return `, ${span(left)} to go`
  return since === undefined ? '' : `, ${span(Date.parse(now) - Date.parse(since))} so far`
}

/**
 * When all is done, or how long it takes once somebody has acted, and how many nodes that leaves
 * out.
 */
export function ending(view: View, times: Times): string {
  const { leftOut } = view
  return `${endTime(view, times)}${leftOut === undefined ? '' : `, ${leftOut} ${leftOut === 1 ? 'node' : 'nodes'} left out`}`
}

function endTime(view: View, times: Times): string {
  const { end } = view
  if (end === undefined) return view.endUnknown === true ? 'End unknown' : ''
  if ('after' in end) return `After ${end.after}, done in ${span(end.minutes * 60_000)}`
  const at = times.clock(Date.parse(end.at))
  const over = toneOf({ text: '' }, view) === TONES.done
  if (over)
    return `Done at ${at}${end.minutes === undefined ? '' : `, after ${span(end.minutes * 60_000)}`}`
  const soon = times.soon(Date.parse(end.at))
  return soon === undefined ? `Done at about ${at}` : `Done in about ${soon}`
}

/** One part at the left, one at the right end. */
function apart(left: Line, right: string, width: number): Line {
  const taken = left.reduce(
    (total, piece) => total + columns(typeof piece === 'string' ? piece : piece[0]),
    0,
  )
  return [...left, ' '.repeat(Math.max(2, width - taken - columns(right))), right]
}
