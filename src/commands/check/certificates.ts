/** Reports expiring certificates. Events can be forged, so none of this is ever an error. */
import { isAtLeast } from '../../api/releases/bundled-crds.ts'
import type { FirstReleases } from '../../api/releases/known-crds.ts'
import { groupedBy } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import type { Client } from '../../kube/client/client.ts'
import { isServer, type NodeView } from '../../rollout/public/state.ts'
import { attempt } from '../../inspect/cluster/attempt.ts'
import { type CheckedUpgrade, nodeRef, versionsOf } from '../../operate/planning/checked-upgrade.ts'
import {
  type CertificateEvent,
  listCertificateEvents,
  type Validity,
} from './certificate-events.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** A node repeats its warning every 30 minutes. This allows for one that is lost. */
const MAX_AGE_MS = 60 * 60_000
const CLOCK_SKEW_MS = 5 * 60_000

/** The releases of April 2024 (k3s-io/k3s#9772). */
const HAS_MONITOR: FirstReleases = ['v1.27.13', 'v1.28.9', 'v1.29.4']

interface CertificateKind {
  readonly code: CheckProblem['code']
  readonly name: string
  readonly reportedBy: CertificateEvent['is']
  readonly clearedBy: readonly CertificateEvent['is'][]
  readonly fix: string
}

const NODE_CERTIFICATE: CertificateKind = {
  code: 'CertificateExpiring',
  name: 'a certificate',
  reportedBy: 'NodeCertificateExpiring',
  // A start renews them, but no AllValid follows while a CA certificate is expiring too.
  clearedBy: ['AllValid', 'KubeletStarted'],
  fix: 'Run "drover restart" to renew the certificates, or upgrade the node in time. See docs/restart.md.',
}

const AUTHORITY: CertificateKind = {
  code: 'CACertificateExpiring',
  name: 'a CA certificate',
  reportedBy: 'AuthorityExpiring',
  clearedBy: ['AllValid'],
  fix: 'A restart does not renew it. Confirm the date on that server, then rotate the CA with "certificate rotate-ca" of RKE2 or K3s.',
}

export async function checkCertificates(
  client: Client,
  { nodes, reconcile }: CheckedUpgrade,
): Promise<CheckOutcome> {
  const events = await attempt('Events in namespace default', listCertificateEvents(client))
  if (events.is === 'Failed') return { notChecked: events.why }
  const nowMs = reconcile.cluster.now.wall
  const newestFirst = events.value
    .filter(({ lastSeenMs }) => lastSeenMs >= nowMs - MAX_AGE_MS)
    .filter(({ lastSeenMs }) => lastSeenMs <= nowMs + CLOCK_SKEW_MS)
    .toSorted((a, b) => b.lastSeenMs - a.lastSeenMs)
  const byNode = groupedBy(newestFirst, ({ node }) => node)
  const silent = versionsOf(nodes).find((version) => !isAtLeast(version, HAS_MONITOR))
  return {
    notChecked: silent && `${silent.text} does not report expiring certificates`,
    problems: nodes.flatMap((node) => problemsOf(node, byNode.get(node.name) ?? [], nowMs)),
    passed: 'no node has recently reported an expiring certificate',
  }
}

function problemsOf(
  node: NodeView,
  newestFirst: readonly CertificateEvent[],
  nowMs: number,
): readonly CheckProblem[] {
  const kinds = isServer(node) ? [NODE_CERTIFICATE, AUTHORITY] : [NODE_CERTIFICATE]
  return kinds.flatMap(({ code, name, reportedBy, clearedBy, fix }) => {
    const latest = newestFirst.find(({ is }) => is === reportedBy || clearedBy.includes(is))
    if (latest?.is !== 'NodeCertificateExpiring' && latest?.is !== 'AuthorityExpiring') return []
    const { validity } = latest
    return {
      code,
      severity: 'warning',
      object: nodeRef(node),
      message: `an Event reports that ${name} of node ${node.name} ${validityText(validity, nowMs)}`,
      fix: validity.is === 'NotYetValid' ? 'Check the clocks of that node and the servers.' : fix,
    }
  })
}

function validityText(validity: Validity, nowMs: number): string {
  switch (validity.is) {
    case 'Ends':
      return `${validity.atMs < nowMs ? 'expired' : 'expires'} at ${formatTime(validity.atMs)}`
    case 'NotYetValid':
      return 'is not valid yet'
    case 'Unknown':
      return 'expires soon'
  }
}
