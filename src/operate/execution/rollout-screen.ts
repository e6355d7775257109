/** Shows a rollout while a command watches it, and then its ending in the same place. */
import { renderLine, wrap } from '../../cli/terminal/format.ts'
import { print, type Terminal } from '../../cli/terminal/terminal.ts'
import { timeFormatAt } from '../../cli/terminal/time-format.ts'
import { type Output, writeStyledLines } from '../../cli/terminal/write-lines.ts'
import { failureSummary } from '../../inspect/view/failure-summary.ts'
import { isLive, openFrames, openScreen, terminalFormatOf } from '../../inspect/view/screen.ts'
import { drawScreenSummary, type ScreenSummary } from '../../inspect/view/summary.ts'
import type { Notice, View } from '../../inspect/view/view.ts'
import type { WatchOptions } from './watch.ts'

interface ProgressScreen extends Pick<WatchOptions, 'onProgress'> {
  /** Erases the progress from a terminal, and returns the last view. */
  readonly close: () => View | undefined
}

export function openProgress(output: Output, env: Terminal['env']): ProgressScreen {
  const show = openScreen(output, env)
  const drawFrame = openFrames(output, env)
  let shown: View | undefined
  let noted = ''
  function showWithoutView(notes: readonly string[]): void {
    if (notes.join() === noted) return
    noted = notes.join()
    if (isLive(output, env)) drawFrame(({ width }) => notes.flatMap((note) => wrap(note, width)))
    else print(output, notes)
  }
  return {
    onProgress(view, notes) {
      shown = view ?? shown
      showWithoutView(shown === undefined ? notes : [])
      if (shown === undefined) return
      const current = isLive(output, env) ? shown : withBriefFailures(shown)
      // Only the ending says "Done", because the health check follows the last node.
      show({ ...current, checkingHealth: true }, notes)
    },
    close() {
      showWithoutView([])
      show.erase()
      return shown
    },
  }
}

/** A pipe keeps its lines, and the ending will give the state and the commands. */
function withBriefFailures(view: View): View {
  const { cluster: _cluster, ...unnamed } = view
  function brief(notice: Notice): Notice {
    const summary = notice.endedBy === 'person' ? failureSummary(notice, unnamed) : undefined
    if (summary === undefined) return notice
    const { failure: _failure, more: _more, run: _run, ...rest } = notice
    return { ...rest, text: [summary.headline, ...summary.details.slice(0, 1)].join('. ') }
  }
  const [first, ...others] = view.say
  return { ...view, say: [brief(first), ...others.map(brief)] }
}

const UNLIMITED = Number.POSITIVE_INFINITY

export function printSummary(
  output: Output,
  env: Terminal['env'],
  summary: ScreenSummary,
  now: number,
): void {
  const format = terminalFormatOf(output, env)
  const width = output.isTTY === true ? format.width : UNLIMITED
  const { cause, states, commands } = drawScreenSummary(
    summary,
    timeFormatAt(now),
    width,
    UNLIMITED,
  )
  const lines = [cause, states, commands].flatMap((block) =>
    block.length === 0 ? [] : [[], ...block],
  )
  writeStyledLines(
    output,
    lines.map((line) => renderLine(line, { ...format, width: UNLIMITED })),
  )
}
