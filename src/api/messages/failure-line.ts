/** The first line about a failed node, which is the same on screen and in notifications. */
import { lastErrorOf, shortenLine } from '../../base/log-excerpt.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import type { OperationName } from '../plan/operations.ts'
import { runsExactly, toReleaseForm } from '../releases/version.ts'
import type { FailureRecord } from '../state/record.ts'

export const MAX_CAUSE_LENGTH = 512

export interface FailureFacts {
  /** As it is now, which may be long after the failure. */
  readonly node: {
    readonly name: string
    readonly ready: 'True' | 'False' | 'Unknown'
    readonly kubeletVersion: string
    readonly unschedulable?: boolean
  }
  readonly failure: FailureRecord
  readonly operation: OperationName
  /** When the next automatic attempt is due. */
  readonly retryAt?: string | undefined
}

/** The cause follows the node's state, because it may be long. `inCluster` completes the line. */
export function failureLine(facts: FailureFacts): string {
  const { node, failure, operation, retryAt } = facts
  const retry = retryAt === undefined ? '' : `; waiting until ${retryAt} to retry`
  const result = `The ${operation} of ${node.name} failed, and the node ${presentState(facts)}`
  const cordon = node.unschedulable === true ? ', still cordoned' : ''
  return `${result}${cordon}: ${failureCause(failure)}${retry}`
}

function presentState({ node: { ready, kubeletVersion }, failure }: FailureFacts): string {
  if (ready === 'Unknown') return 'is not responding'
  if (!failure.kubernetes) return ready === 'True' ? 'is Ready' : 'is not Ready'
  if (ready === 'False') return `is not Ready on ${kubeletVersion}`
  if (failure.machine !== 'RolledBack') return `runs ${kubeletVersion}`
  // The payload's result can arrive before the restored kubelet has posted its version.
  return runsExactly(kubeletVersion, failure.target)
    ? `has rolled back, but last reported ${kubeletVersion}`
    : `is back on ${kubeletVersion}`
}

/** For a screen, which shows the node's state apart from these. */
export function failureParts({ node, failure, operation }: FailureFacts): {
  summary: string
  cause: string
} {
  const target = toReleaseForm(failure.target)
  // Payloads of all releases put these words around the cause. Any other text stays whole.
  const notStarted = `${target} failed to start: `
  const recorded = causeWithRemedy(failure).replace(
    `; rolled back to ${failure.from}, which is running`,
    '',
  )
  const cause =
    failure.machine === 'RolledBack'
      ? recorded.replace('the service has been down', 'the service was down')
      : recorded
  return cause.startsWith(notStarted)
    ? { summary: `${target} did not start on ${node.name}`, cause: cause.slice(notStarted.length) }
    : { summary: `the ${operation} of ${node.name} failed`, cause }
}

/** Where the controller's message quotes the cause, what follows there is its remedy. */
function causeWithRemedy(failure: FailureRecord): string {
  const start = failure.cause ? failure.message.indexOf(failure.cause) : -1
  return failureCause(start === -1 ? failure : { ...failure, cause: failure.message.slice(start) })
}

/** One line of limited length, although a kubelet can write any text in the record. */
export function failureCause(failure: FailureRecord): string {
  const cause = failure.cause ?? causeInLog(failure) ?? failure.message
  return shortenLine(stripControlCharacters(cause), MAX_CAUSE_LENGTH)
}

/** Older releases stored no cause. With the payload, the message has it, and the log may not. */
function causeInLog({ reason, log = '', supervision, machine }: FailureRecord): string | undefined {
  const isFromPayload = supervision !== undefined || machine === 'RolledBack'
  if (reason !== 'JobFailed' || isFromPayload) return undefined
  const error = lastErrorOf(log)
  return error === '' ? undefined : `its log ends with: ${error}`
}

/** Identifies a cluster without a name by its first server. */
export function clusterLabel(
  name: string | undefined,
  servers: readonly { readonly name: string }[],
): string | undefined {
  if (name !== undefined) return name
  const [first] = servers.map((server) => server.name).toSorted()
  return first === undefined ? undefined : `cluster of ${first}`
}

export const inCluster = (label: string | undefined, line: string): string =>
  label === undefined ? line : `[${label}] ${line}`
