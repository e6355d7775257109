/** The summary at the end of the demo. */
import type { RequestRow } from '../../sandbox/server/history.ts'
import { formatSpan } from '../view/time-format.ts'

export interface DemoVerdict {
  readonly what: string
  readonly ok: boolean
  /** What was observed; for a broken promise, the first violation. */
  readonly seen: string
}

export interface Figures {
  readonly verdicts: readonly DemoVerdict[]
  /** The API server's response to each eviction. */
  readonly evictions: readonly { readonly status: number }[]
  readonly nodes: number
  readonly elapsedMs: number
  readonly from: string
  readonly target: string
  readonly requests: Requests
}

/**
 * The controller's requests by purpose. Watches, Leases and Events are left out, because a quiet
 * cluster has them as well.
 */
export interface Requests {
  /** Sent once at the start: the CRDs and the check of the controller's own permissions. */
  readonly start: number
  /** Listing pods and PodDisruptionBudgets, and evicting. */
  readonly draining: number
  readonly rest: number
}

const NOT_COUNTED = ['leases', 'events']
const START = ['customresourcedefinitions', 'selfsubjectaccessreviews']
const isDraining = ({ verb, resource }: RequestRow) =>
  resource === 'pods/eviction' ||
  (verb === 'list' && ['pods', 'poddisruptionbudgets'].includes(resource))

export function countRequests(rows: readonly RequestRow[], user: string): Requests {
  const counted = rows.filter(
    (row) => row.user === user && row.verb !== 'watch' && !NOT_COUNTED.includes(row.resource),
  )
  const sum = (some: readonly RequestRow[]) => some.reduce((total, row) => total + row.count, 0)
  const start = sum(counted.filter((row) => START.some((name) => row.resource.endsWith(name))))
  const draining = sum(counted.filter(isDraining))
  return { start, draining, rest: sum(counted) - start - draining }
}

export const passed = (verdicts: readonly DemoVerdict[]): boolean =>
  verdicts.every((verdict) => verdict.ok)

export function summary({
  verdicts,
  evictions,
  nodes,
  requests,
  elapsedMs,
  from,
  target,
}: Figures): string[] {
  const perNode = nodes === 0 ? 0 : requests.rest / nodes
  const accepted = evictions.filter(({ status }) => status < 300).length
  const refused = evictions.filter(({ status }) => status === 429).length
  return [
    'Summary',
    `  nodes      ${nodes}, from ${from} to ${target}`,
    `  time       ${formatSpan(elapsedMs)}`,
    `  evictions  ${accepted} accepted, ${refused} refused by a PodDisruptionBudget and retried`,
    `  requests   ${requests.rest} by the controller (${perNode.toFixed(1)} per node), ` +
      `plus ${requests.draining} for drains and ${requests.start} at startup`,
    '             (not counting watches, Leases and Events)',
    "  checks     based on the API server's history and the state of the simulated machines:",
    ...verdictLines(verdicts),
  ]
}

export const verdictLines = (verdicts: readonly DemoVerdict[]): string[] =>
  verdicts.map(({ ok, what, seen }) => `    ${ok ? 'ok    ' : 'BROKEN'}  ${what}: ${seen}`)
