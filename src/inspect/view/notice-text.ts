/** Draws one notice: its headline, text, log and commands. */
import { endSentence, type Piece, wrap } from '../../cli/terminal/format.ts'
import { formatSpan, type TimeFormat } from '../../cli/terminal/time-format.ts'
import { failureSummary } from './failure-summary.ts'
import type { Block, MainNotice, OtherNotice } from './fit-notices.ts'
import { headlineOf, headlineWords } from './headline.ts'
import { drawCommandRows, drawScreenSummary } from './summary.ts'
import type { Notice, View } from './view.ts'

type Line = readonly Piece[]

/** A watch shows the headline and the beginning of the cause on a terminal of any height. */
const KEPT_HEIGHT = 3
const DETAILS_HEIGHT = 16

const hasLines = (block: Block): boolean => block.length > 0

export function drawMainNotice(
  notice: Notice,
  view: View,
  times: TimeFormat,
  width: number,
): MainNotice {
  const failure = failureSummary(notice, view)
  if (failure !== undefined) {
    const { cause, states, commands } = drawScreenSummary(failure, times, width)
    return {
      summary: cause.slice(0, KEPT_HEIGHT),
      details: cause.slice(KEPT_HEIGHT),
      commands: [states, commands].filter(hasLines),
    }
  }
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
    commands: [drawCommandRows(notice.run ?? [], width)].filter(hasLines),
  }
}

export function drawNotice(
  notice: Notice,
  view: View,
  times: TimeFormat,
  width: number,
): OtherNotice {
  const { sign, style } = headlineOf(notice, view)
  const failure = failureSummary(notice, view)
  if (failure !== undefined) {
    const { cause, states, commands } = drawScreenSummary(failure, times, width)
    // Each failure knows the state of all nodes.
    const isFirst = view.say.find((other) => other.failure !== undefined)?.node === notice.node
    return { whole: [...cause, ...(isFirst ? states : []), ...commands], oneLine: cause[0] ?? [] }
  }
  const text =
    notice.more === undefined ? notice.text : `${endSentence(notice.text)} ${notice.more}`
  const [first = '', ...rest] = wrap(times.local(text), width - 2, DETAILS_HEIGHT)
  const whole: Block = [
    [[sign, style], ` ${first}`],
    ...rest.map((line) => [`  ${line}`]),
    ...drawCommandRows(notice.run ?? [], width),
  ]
  const [brief = ''] = wrap(times.local(notice.text), width - 2, 1)
  return { whole, oneLine: [[sign, style], ` ${brief}`] }
}

export function durationNote({ retryAt, since }: Notice, { now }: View): string {
  const left = retryAt === undefined ? 0 : Date.parse(retryAt) - Date.parse(now)
  if (left > 0) return `, ${formatSpan(left)} left`
  return since === undefined ? '' : `, ${formatSpan(Date.parse(now) - Date.parse(since))} so far`
}
