/** Reads the ends of pods' logs for a bug report. */
import type { Pod } from '../../../kube/objects/types.ts'
import type { BugReportReader } from './reader.ts'

const MAX_BYTES = 1024 * 1024

interface LogSource {
  readonly pod: string
  readonly container: string
  /** The run before the container's last restart. */
  readonly previous?: true
}

export interface ReportedLog extends LogSource {
  readonly text: string
}

export async function readReportedLogs(
  reader: BugReportReader,
  pods: readonly Pod[],
  limits: { readonly pods: number; readonly lines: number },
): Promise<ReportedLog[]> {
  if (pods.length > limits.pods)
    reader.missing.push(`left out the logs of ${pods.length - limits.pods} of ${pods.length} pods`)
  const sources = pods.slice(0, limits.pods).flatMap(sourcesOf)
  const logs = await Promise.all(sources.map((source) => readLog(reader, source, limits.lines)))
  return logs.filter((log) => log !== undefined)
}

function sourcesOf({ metadata, spec, status }: Pod): LogSource[] {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].flatMap(({ name }) => {
    const source = { pod: metadata?.name ?? '', container: name }
    const { restartCount = 0, state } = statuses.find((entry) => entry.name === name) ?? {}
    if (restartCount > 0) return [source, { ...source, previous: true }]
    return state?.waiting === undefined ? [source] : []
  })
}

async function readLog(
  reader: BugReportReader,
  source: LogSource,
  lines: number,
): Promise<ReportedLog | undefined> {
  const { pod, container, previous = false } = source
  const what = `the ${previous ? 'previous ' : ''}log of ${pod}/${container}`
  const query = {
    container,
    previous: String(previous),
    tailLines: String(lines),
    limitBytes: String(MAX_BYTES),
  }
  const path = `/api/v1/namespaces/${reader.namespace}/pods/${pod}/log`
  // The kubelet applies `limitBytes`, so a faulty one can send more.
  const options = { query, retries: 0, maxBytes: 2 * MAX_BYTES }
  const text = await reader.read(what, (client) => client.text(path, options))
  if (text === undefined) return undefined
  if (Buffer.byteLength(text) < MAX_BYTES) return { ...source, text }
  reader.missing.push(`left out the end of ${what}, because it is too long`)
  // Half of a secret would not be recognized.
  return { ...source, text: text.slice(0, text.lastIndexOf('\n') + 1) }
}
