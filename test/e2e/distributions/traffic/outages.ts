/** Groups failed requests into outages, and recognizes those that Drover cannot prevent. */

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

export interface PodDeletion {
  readonly pod: string
  /** When the watch reported it. */
  readonly at: number
}

/** K3s's CoreDNS and Traefik close their ports at SIGTERM, while kube-proxy still sends to them. */
const ABRUPT_POD_PREFIXES: Readonly<Record<string, string>> = {
  dns: 'coredns-',
  traefik: 'traefik-',
}
const WATCH_DELAY_MS = 500
/** Just after a restart of the server, this takes almost four seconds on two cores. */
const ENDPOINT_REMOVAL_MS = 5000

/** Whether the request was sent just as the add-on's own rolling update stopped one of its pods. */
export function metRollingUpdate(request: SentRequest, deletions: readonly PodDeletion[]): boolean {
  const prefix = ABRUPT_POD_PREFIXES[request.target]
  if (prefix === undefined) return false
  return deletions
    .filter(({ pod }) => pod.startsWith(prefix))
    .some(({ at }) => request.at >= at - WATCH_DELAY_MS && request.at <= at + ENDPOINT_REMOVAL_MS)
}
