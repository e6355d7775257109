/** Draws one notice: its headline, text, log and commands. */
import { excerptOf, severityOf, shortenLine } from '../../../base/log-excerpt.ts'
import { endSentence, type Piece, wrap } from '../../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat } from '../../../cli/terminal/time-format.ts'
import { breakCommand } from '../../../cli/terminal/wrap-command.ts'
import type { Block, MainNotice, OtherNotice } from './fit-notices.ts'
import { headlineOf, headlineWords } from './headline.ts'
import type { Notice, View } from './view.ts'

type Line = readonly Piece[]

const LOG_LINES = 8
/** Lines on the screen for one line of the log, and for the details of a notice. */
const LOG_LINE_HEIGHT = 3
const DETAILS_HEIGHT = 16

export function drawMainNotice(
  notice: Notice,
  view: View,
  times: TimeFormat,
  width: number,
): MainNotice {
  const headline = headlineOf(notice, view)
  const title: Piece = [
    `${headline.sign} ${headlineWords(notice, view)}${durationNote(notice, view)}`,
    headline.style,
  ]
  const summary: Block = [
    [title],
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

export function drawNotice(
  notice: Notice,
  view: View,
  times: TimeFormat,
  width: number,
): OtherNotice {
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
