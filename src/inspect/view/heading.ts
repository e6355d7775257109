/** The words that head a view: the change, how far it is, and when it ends. */
import { shortVersion } from '../../api/releases/short-version.ts'
import { plural } from '../../base/text.ts'
import { formatSpan, type TimeFormat } from '../../cli/terminal/time-format.ts'
import { stageOf, versionsShown } from './headline.ts'
import type { View } from './view.ts'

/** For a later end, the time of day is more useful. */
const MAX_COUNTDOWN_MS = 2 * 3_600_000

/** Such as `v1.34.5 → v1.35.9` and `step 1 of 2 to v1.36.5`. */
export const titleParts = (view: View, arrow = '→'): string[] =>
  [changeText(view, arrow), stepText(view)].filter((part) => part !== '')

function changeText(view: View, arrow: string): string {
  if (view.kind === 'Rollback') return `rollback to ${view.to}`
  return view.kind === 'Restart' ? 'restart' : versionsShown(view).join(` ${arrow} `)
}

function stepText({ path }: View): string {
  if (path === undefined) return ''
  const step = `step ${path.step} of ${path.steps}`
  return path.step === path.steps ? step : `${step} to ${shortVersion(path.target)}`
}

export const countText = ({ nodeCounts: { done, selected } }: View): string =>
  `${done.toLocaleString('en')} of ${selected.toLocaleString('en')} nodes done`

/** Undefined unless all nodes are expected to be done soon, without anything being unblocked. */
export function timeLeft(view: View): string | undefined {
  const { end, leftOut, now, chartWait } = view
  if (stageOf(view) !== 'InProgress' || leftOut !== undefined) return undefined
  if (end === undefined || 'after' in end) return undefined
  const ms = Date.parse(end.at) - Date.parse(now)
  if (ms > MAX_COUNTDOWN_MS) return undefined
  // The estimate does not know how long charts take.
  if (chartWait !== undefined && chartWait.to === undefined)
    return `about ${formatSpan(Math.max(ms, 60_000))} after the charts`
  return ms < 60_000 ? 'under 1 min left' : `about ${formatSpan(ms)} left`
}

/** When the last node was done, such as `at 16:57, after 3 min`. Undefined until the health check ends. */
export function timeTaken(view: View, times: TimeFormat): string | undefined {
  const { end } = view
  if (stageOf(view) !== 'Done' || end === undefined || 'after' in end) return undefined
  const at = `at ${times.clock(Date.parse(end.at))}`
  if (end.minutes === undefined) return at
  return `${at}, after ${formatSpan(1000 * (end.seconds ?? 60 * end.minutes))}`
}

/**
 * When an unfinished rollout ends, or how long it takes once it is unblocked, and how many nodes it
 * leaves out.
 */
export function endText(view: View, times: TimeFormat): string {
  const { end, leftOut } = view
  if (end === undefined) return view.endUnknown === true ? 'End unknown' : ''
  if (stageOf(view) !== 'InProgress') return ''
  const note = leftOut === undefined ? '' : `, ${plural(leftOut, 'node')} left out`
  if ('at' in end) return `Ends at about ${times.clock(Date.parse(end.at))}${note}`
  const condition = end.after === 'approval' ? 'After approval' : 'Once unblocked'
  return `${condition}, done in ${formatSpan(end.minutes * 60_000)}${note}`
}
