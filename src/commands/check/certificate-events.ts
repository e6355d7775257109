/**
 * Reads what RKE2 and K3s report about their certificates (k3s, pkg/certmonitor/certmonitor.go).
 * Any node can write such an Event about any other, so only a date is taken from its text.
 */
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Event } from '../../kube/objects/types.ts'

export type Validity =
  | { readonly is: 'Ends'; readonly atMs: number }
  | { readonly is: 'NotYetValid' }
  | { readonly is: 'Unknown' }

type Report =
  | { readonly is: 'NodeCertificateExpiring' | 'AuthorityExpiring'; readonly validity: Validity }
  | { readonly is: 'AllValid' | 'KubeletStarted' }

export type CertificateEvent = Report & {
  /** The Event has the node's name in place of its UID. */
  readonly node: string
  readonly lastSeenMs: number
}

/** Nodes write to `default`. Events in other namespaces come from tenants. */
export const listCertificateEvents = (client: Client): Promise<readonly CertificateEvent[]> =>
  listReduced(client, '/api/v1/namespaces/default/events', certificateEventOf, {
    query: { fieldSelector: 'involvedObject.kind=Node' },
  })

function certificateEventOf(event: Event): CertificateEvent | undefined {
  const report = reportOf(event)
  const node = event.involvedObject.name
  const lastSeenMs = Date.parse(event.lastTimestamp ?? event.metadata.creationTimestamp ?? '')
  if (report === undefined || node === undefined || Number.isNaN(lastSeenMs)) return undefined
  return { ...report, node, lastSeenMs }
}

function reportOf({ reason = '', message = '', source }: Event): Report | undefined {
  switch (reason) {
    case 'CertificateExpirationWarning':
      return { is: 'NodeCertificateExpiring', validity: validityIn(message) }
    case 'CACertificateExpirationWarning':
      return { is: 'AuthorityExpiring', validity: validityIn(message) }
    case 'CertificateExpirationOK':
      return { is: 'AllValid' }
    case 'Starting':
      // kube-proxy uses the same reason.
      return source?.component === 'kubelet' ? { is: 'KubeletStarted' } : undefined
    default:
      return undefined
  }
}

const EXPIRY = /(?<=(?:expired|days) at )\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g

/** The Event has no field for this. It lists several certificates, and the first to end counts. */
function validityIn(message: string): Validity {
  const ends = (message.match(EXPIRY) ?? []).map(Date.parse).filter(Number.isFinite)
  const [atMs] = ends.toSorted((a, b) => a - b)
  if (atMs !== undefined) return { is: 'Ends', atMs }
  return { is: message.includes('is not valid before') ? 'NotYetValid' : 'Unknown' }
}
