/** Selects the lines of the service's log that explain why the service did not come up. */
import { messageOf } from '../../base/errors.ts'
import {
  excerptOf,
  isOrderlyStop,
  quoteLogLine,
  severityOf,
  shortenLine,
} from '../../base/log-excerpt.ts'
import { joinMultilineValues, parseLogLine } from '../../base/log-line.ts'
import type { Host } from '../machine/host.ts'
import { exitErrorIn } from './exit-error.ts'

const JOURNALCTL_MS = 10_000
/**
 * A server that waits for etcd logs about one line per second, so the error can be minutes before
 * the end.
 */
const READ_LINES = 1000
const READ_BYTES = 128 * 1024
const MAX_LINE = 400
const MAX_CAUSE = 300
const LIMITS = { lines: 20, characters: 1800 }

/**
 * What RKE2 and K3s log repeatedly while they wait for etcd or the API server, some of it at the
 * level `error`.
 */
const POLLING = new RegExp(
  [
    // RKE2, pkg/executor/staticpod/spw.go
    'Pod for \\S+ (?:not|is) synced',
    // K3s, which RKE2 embeds: pkg/util/api.go, pkg/agent, pkg/cluster and pkg/etcd/etcd.go
    'Polling for API server readiness',
    '\\b[Ww]aiting (?:for|to retrieve) ',
    'Failed to test (?:etcd|data store) connection',
    'Failed to check local etcd status',
    'runtime core not ready',
    'apiserver not ready',
    // etcd's client, client/v3/retry_interceptor.go
    'retrying of unary invoker failed',
  ].join('|'),
)

/** RKE2 and K3s log some failures at the level `info`. */
const TROUBLE = /\b(?:failed|unable|cannot|error)[ :]/i

/** K3s, pkg/cli/server/server.go and pkg/cli/agent/agent.go. */
const STARTING = /Starting (?:rke2|k3s) (?:agent )?(v[^\s"]+)/

export const serviceLog = async (
  host: Host,
  unit: string | undefined,
  distribution: string,
): Promise<string> => selectLines(joinMultilineValues(await readLog(host, unit, distribution)))

/** The cause comes from the whole log, because the excerpt has shortened lines. */
export async function explainFailedStart(
  host: Host,
  unit: string | undefined,
  distribution: string,
  problem: string,
): Promise<{ readonly cause: string; readonly log: string }> {
  const whole = joinMultilineValues(await readLog(host, unit, distribution).catch(messageOf))
  return { cause: withFatalError(problem, whole), log: selectLines(whole) }
}

async function readLog(
  host: Host,
  unit: string | undefined,
  distribution: string,
): Promise<string> {
  const journal =
    unit === undefined
      ? undefined
      : await host.runOnMachine(
          ['journalctl', '--no-pager', '-o', 'cat', '-n', String(READ_LINES), '-u', unit],
          JOURNALCTL_MS,
        )
  if (journal?.code === 0 && journal.stdout.trim() !== '') return journal.stdout
  const names = [
    unit?.replace(/\.service$/, ''),
    `${distribution}-server`,
    `${distribution}-agent`,
    distribution,
  ]
  const text =
    names
      .map((name) =>
        name === undefined ? undefined : host.machine.tail(`/var/log/${name}.log`, READ_BYTES),
      )
      .find((read) => read !== undefined) ?? ''
  // The tail of a longer file begins in the middle of a line.
  return Buffer.byteLength(text) < READ_BYTES ? text : text.slice(text.indexOf('\n') + 1)
}

function explainsExit(line: string): boolean {
  if (isOrderlyStop(line)) return false
  // K3s, pkg/signals/signals.go. No fatal line follows it.
  if (parseLogLine(line).message.startsWith('Shutdown request received: ')) return true
  // The components of K3s write to the service's log.
  return severityOf(line) === 'fatal' || exitErrorIn(line) !== undefined
}

/** Adds the log's last fatal error to a problem, because most displays leave the log out. */
export function withFatalError(problem: string, log: string): string {
  const line = ofLastRelease(log.split('\n')).findLast(explainsExit)
  if (line === undefined) return problem
  return `${problem} (${quoteLogLine(line, MAX_CAUSE)})`
}

function selectLines(log: string): string {
  const all = ofLastRelease(log.split('\n').filter((line) => line.trim() !== ''))
  // The last line says how far a service has come that hangs without an error.
  const lines = all.filter((line, index) => !isRoutine(line) || index === all.length - 1)
  const withoutPolling = lines.filter((line) => severityOf(line) === 'fatal' || !POLLING.test(line))
  // Without an error, what the service waits for is the best hint: such a line may end with "this
  // server is not a member of the etcd cluster".
  const useful = withoutPolling.some((line) => severityOf(line) !== 'other')
    ? withoutPolling
    : lines
  return excerptOf(collapseRepeats(useful).join('\n'), LIMITS)
}

/** What a good start logs too, such as one line for each image and tag. */
const isRoutine = (line: string): boolean =>
  parseLogLine(line).level === 'information' &&
  ![STARTING, POLLING, TROUBLE].some((pattern) => pattern.test(line))

/**
 * Drops what an earlier release logged, such as the errors of its shutdown. All starts of the last
 * release remain.
 */
function ofLastRelease(lines: readonly string[]): readonly string[] {
  const versions = lines.map((line) => STARTING.exec(line)?.[1])
  const last = versions.findLast((version) => version !== undefined)
  if (last === undefined) return lines
  const earlier = versions.findLastIndex((version) => version !== undefined && version !== last)
  return lines.slice(versions.indexOf(last, earlier + 1))
}

/**
 * Of lines that differ only in numbers, such as times and addresses, keeps the last one with their
 * count.
 */
function collapseRepeats(lines: readonly string[]): string[] {
  const groups = new Map<string, { readonly line: string; readonly count: number }>()
  for (const line of lines) {
    const key = line.replace(/0x[\da-f]+|\d+/g, '0')
    const count = (groups.get(key)?.count ?? 0) + 1
    groups.delete(key)
    groups.set(key, { line, count })
  }
  return [...groups.values()].map(
    ({ line, count }) => shortenLine(line, MAX_LINE) + (count === 1 ? '' : ` (${count} times)`),
  )
}
