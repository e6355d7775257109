/** Measures what the clients of the applications notice of an operation. */
import { setTimeout } from 'node:timers/promises'
import type { RealCluster } from '../cluster.ts'
import { note } from '../until.ts'
import { STATEFUL_APPLICATION } from './applications.ts'
import { REQUEST_LOGGED_MS, requestsFrom } from './clients.ts'
import { hasFailed, metRollingUpdate, outagesIn, type SentRequest } from './outages.ts'
import { type ClusterTimeline, recordTimeline, type TimelineEntry } from './timeline.ts'

/** Pods that the operation removed last are still stopping when it ends. */
const AFTERMATH_MS = 10_000

export interface MeasuredTraffic extends ClusterTimeline {
  readonly requests: readonly SentRequest[]
  readonly seconds: number
  readonly secondsToLastUncordon: number
}

/** Logs the outages between the cluster's events, also if the operation fails. */
export async function measureTraffic(
  cluster: RealCluster,
  operation: () => Promise<unknown>,
): Promise<MeasuredTraffic> {
  const stopRecording = recordTimeline(cluster)
  const start = Date.now()
  const [outcome] = await Promise.allSettled([operation()])
  const end = Date.now()
  await setTimeout(AFTERMATH_MS + REQUEST_LOGGED_MS)
  const timeline = await stopRecording()
  const requests = cluster.machines.flatMap((machine) =>
    requestsFrom(machine, start, end + AFTERMATH_MS),
  )
  const secondsToLastUncordon = (timeline.lastUncordon - start) / 1000
  const traffic = { ...timeline, requests, secondsToLastUncordon, seconds: (end - start) / 1000 }
  note(`timeline:\n${traceOf(timeline.entries, requests)}\n${describeTraffic(traffic)}`)
  if (outcome.status === 'rejected') throw outcome.reason
  return traffic
}

export function avoidableFailures({
  requests,
  deletions,
}: MeasuredTraffic): readonly SentRequest[] {
  return requests
    .filter(hasFailed)
    .filter(({ target }) => target !== STATEFUL_APPLICATION)
    .filter((request) => !metRollingUpdate(request, deletions))
}

export function describeTraffic({ requests, evictions, seconds }: MeasuredTraffic): string {
  const targets = [...new Set(requests.map(({ target }) => target))].toSorted()
  const lines = targets.map((name) => {
    const sent = requests.filter(({ target }) => target === name)
    const failed = sent.filter(hasFailed).length
    const longest = Math.max(0, ...outagesIn(sent).map((outage) => outage.seconds))
    return `${name}: ${failed} of ${sent.length} requests failed, longest outage ${longest.toFixed(1)} s`
  })
  return [...lines, `evictions: ${evictions}`, `total time: ${seconds.toFixed(0)} s`].join('\n')
}

export function traceOf(
  entries: readonly TimelineEntry[],
  requests: readonly SentRequest[],
): string {
  const failures = outagesIn(requests).map(({ at, node, target, failed, seconds, error }) => ({
    at,
    text: `FAILED ${target} from ${node}, ${failed} in ${seconds.toFixed(1)} s: ${error}`,
  }))
  return [...entries, ...failures]
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => `  ${new Date(at).toISOString().slice(11, 23)} ${text}`)
    .join('\n')
}
