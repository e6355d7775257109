/** A node's failure, as the end of a command, `status` and the page show it. */
import { isOrderlyStop, lastErrorOf, quoteLogLine, severityOf } from '../../base/log-excerpt.ts'
import { parseLogLine } from '../../base/log-line.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { withStepCancellation } from './cancel-step.ts'
import { nodeStateRows } from './node-states.ts'
import { capitalize } from './notices.ts'
import { type ScreenSummary, withShortVersions } from './summary.ts'
import type { Notice, View } from './view.ts'

const MAX_LOG_LINE = 220
/** A cause may quote a line without its middle, so only the line's end is compared. */
const COMPARED_END = 40

/** As in `cp: No space left on device`. */
const FROM_PROGRAM = /^\S+: /

const NO_WAY_BACK =
  'Drover cannot put an earlier configuration back, so correct the cause on every node that has it'

/** Undefined if the notice is not about a failed attempt. */
export function failureSummary(notice: Notice, view: View): ScreenSummary | undefined {
  const { failure, log = '', run = [] } = notice
  if (failure === undefined) return undefined
  const { summary, cause, operation, target, nodes } = failure
  const details = [
    FROM_PROGRAM.test(cause) ? cause : capitalize(cause),
    outageOf(notice, view),
    // Only the controller's message says under which conditions a lost node is retried.
    notice.endedBy === 'cluster' ? (notice.more ?? '') : '',
    operation === 'restart' && failure.machine !== 'Unchanged' ? NO_WAY_BACK : '',
  ]
  const whole: ScreenSummary = {
    sign: notice.failed === true ? '✗' : '!',
    headline: aboutCluster(view.cluster, summary),
    details: details.filter((text) => text !== '').map(endSentence),
    log: decisiveLine(log, cause),
    states: [...nodeStateRows(nodes), ...whatFollows(notice, view)],
    commands: withStepCancellation(run, nodes, view),
  }
  return withShortVersions(whole, [target])
}

/** RKE2 and K3s call the context of every cluster `default`, which names nothing. */
export const ownNameOf = (cluster: string | undefined): string | undefined =>
  cluster === 'default' ? undefined : cluster

/** The names of programs and kinds keep their capital. */
const FIRST_WORD = /^(?!Drover|Plan|Rancher|Kubernetes|Helm|Job|Deployment)[A-Z][a-z]* /

export const aboutCluster = (cluster: string | undefined, text: string): string =>
  ownNameOf(cluster) === undefined
    ? capitalize(text)
    : `${cluster}: ${text.replace(FIRST_WORD, (word) => word.toLowerCase())}`

/** The node's row does not show what is wrong on a machine that responds. */
function outageOf({ node }: Notice, { say }: View): string {
  const outage = say.find(
    (other) =>
      other.node === node && (other.situation === 'ServerDown' || other.situation === 'NodeDown'),
  )
  return outage?.ready === 'Unknown' ? '' : (outage?.more ?? '')
}

/** With the failure's reason, under which the runbook explains it. */
export function whatFollows(notice: Notice, view: View): LabeledRow[] {
  const { failure, retryAt, endedBy } = notice
  if (failure === undefined) return []
  const row = (state: string): LabeledRow => [
    capitalize(failure.operation),
    `${state} (${failure.reason})`,
  ]
  if (endedBy !== 'person')
    return [row(retryAt === undefined ? 'waits for the node' : `tries again at ${retryAt}`)]
  if (!continuesAfterFailure(notice, view)) return [row('stopped')]
  return [row(`${view.nodeCounts.inFlight > 0 ? 'continues' : 'may continue'} on other nodes`)]
}

export function continuesAfterFailure({ plan }: Notice, view: View): boolean {
  if (view.nodeCounts.inFlight > 0) return true
  const { concurrency = 0, nodeCounts } = view.plans.find(({ name }) => name === plan) ?? {}
  if (nodeCounts === undefined) return false
  const { selected, done, failed } = nodeCounts
  // A failed node keeps its slot.
  const hasSlot = failed < concurrency
  const isAtLimit = view.say.some(
    (other) => other.plan === plan && other.reason === 'MaxFailuresExceeded',
  )
  return hasSlot && !isAtLimit && done + failed < selected
}

function decisiveLine(log: string, cause: string): string | undefined {
  const lines = log.split('\n').filter((text) => !isOrderlyStop(text))
  const fatal = lines.findLast((text) => severityOf(text) === 'fatal')
  const line = fatal ?? lastErrorOf(lines.join('\n'))
  const { level, message, error = message } = parseLogLine(line)
  if (level === 'information' || cause.includes(error.slice(-COMPARED_END))) return undefined
  return quoteLogLine(line, MAX_LOG_LINE)
}
