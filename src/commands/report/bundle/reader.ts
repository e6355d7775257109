/** A bug report is needed when the cluster is broken, so no failed read ends it. */
import pLimit from 'p-limit'
import { withDeadline } from '../../../base/abort.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Process } from '../../../base/process.ts'
import { type Client, createClient } from '../../../kube/client/client.ts'

const READ_MS = 30_000
const TOTAL_MS = 120_000
const PARALLEL_READS = 8

export interface BugReportReader {
  readonly namespace: string
  /** What was not read or is left out, and why. */
  readonly missing: string[]
  /** Resolves with undefined if the read fails. */
  read<T>(what: string, work: (client: Client) => Promise<T>): Promise<T | undefined>
}

export function createBugReportReader(
  process: Process,
  namespace: string,
  signal: AbortSignal,
): BugReportReader {
  const { clock } = process
  const missing: string[] = []
  const limit = pLimit(PARALLEL_READS)
  const deadline = clock.mono() + TOTAL_MS
  async function read<T>(
    what: string,
    work: (client: Client) => Promise<T>,
  ): Promise<T | undefined> {
    if (clock.mono() >= deadline) {
      missing.push(`did not read ${what}: the time limit was reached`)
      return undefined
    }
    try {
      return await withDeadline(clock, READ_MS, signal, (inTime) =>
        work(createClient(process, { signal: inTime })),
      )
    } catch (error) {
      signal.throwIfAborted()
      missing.push(`cannot read ${what}: ${messageOf(error)}`)
      return undefined
    }
  }
  return { namespace, missing, read: (what, work) => limit(() => read(what, work)) }
}
