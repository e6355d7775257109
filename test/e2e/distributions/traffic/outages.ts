/** Groups failed requests into outages. */

export interface SentRequest {
  /** When it was sent, in milliseconds since the epoch. */
  readonly at: number
  /** The client's node. */
  readonly node: string
  readonly target: string
  readonly error?: string
}

/** Consecutive failures of one client for one target. It has the time and error of the first. */
export interface TrafficOutage extends SentRequest {
  failed: number
  /** Until the next request that succeeded, or else until the last one. */
  seconds: number
}

export const hasFailed = ({ error }: SentRequest): boolean => error !== undefined

export function outagesIn(requests: readonly SentRequest[]): readonly TrafficOutage[] {
  const outages: TrafficOutage[] = []
  const ongoing = new Map<string, TrafficOutage>()
  for (const request of requests.toSorted((a, b) => a.at - b.at)) {
    const key = `${request.node}/${request.target}`
    const outage = ongoing.get(key)
    if (outage !== undefined) {
      outage.seconds = (request.at - outage.at) / 1000
      if (hasFailed(request)) outage.failed += 1
      else ongoing.delete(key)
    } else if (hasFailed(request)) {
      const begun = { ...request, failed: 1, seconds: 0 }
      ongoing.set(key, begun)
      outages.push(begun)
    }
  }
  return outages
}
