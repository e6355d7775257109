/** What the cluster's health means for one Plan: Healthy, Degraded or Unknown, and what it accepts. */
import { hasTargetDoneDamage, type HealthState } from '../../api/state/plan-state.ts'
import { isNewRetry, lastRetry } from '../../api/state/retry.ts'
import { upToFive } from '../../base/text.ts'
import { componentsSummary, type HealthResult } from './cluster-health.ts'
import { aliasOf, excusesFor } from './excuses.ts'
import { isAddOn, isChart, NEW_CHARTS, nodeNameOf } from './ids.ts'
import { type AddOns, isPending } from './read-add-ons.ts'
import { copyOf } from './record.ts'

/** After this long in good health, earlier relapses are forgotten. */
const RELAPSE_MS = 24 * 3_600_000

export const UNREADABLE_TEXT =
  'charts and workloads are not checked, because requests to list them keep failing'

interface Verdict {
  readonly state: 'Healthy' | 'Degraded' | 'Unknown'
  readonly message?: string
}

const REMEDY =
  "reapply Drover's manifests, or allow the controller to list Deployments, DaemonSets and " +
  'StatefulSets in all namespaces, and Jobs in kube-system'

/** Undefined unless a permission is missing or a list is too large. */
export function unreadableVerdict(addOns: AddOns): Required<Verdict> | undefined {
  const text = (what: string, why: string): string =>
    `${what} are not checked: ${why.slice(0, 300)}; ${REMEDY}`
  if (addOns.is === 'Refused')
    return { state: 'Unknown', message: text('charts and workloads', addOns.why) }
  const unread = addOns.is === 'Read' ? (addOns.unread ?? []) : []
  const gap = unread.find(({ except }) => except.length === 0) ?? unread[0]
  if (gap === undefined) return undefined
  if (gap.except.length === 0)
    return { state: 'Unknown', message: text('some charts or workloads', gap.why) }
  const message =
    gap.cause === 'Refused'
      ? text('workloads outside kube-system, such as those in calico-system,', gap.why)
      : `${gap.kind}s are checked only in ${upToFive(gap.except)}: ${gap.why}`
  return { state: 'Healthy', message }
}

/** What may be damage, because the baseline was taken after a server's upgrade. */
export const unattributed = ({ components, record }: HealthResult): HealthResult['components'] =>
  components.filter(({ id, is }) => record.late && is === 'AlreadyDown' && isAddOn(id))

/** Undefined while a read is awaited that may change it. */
function verdictOf(health: HealthResult, before: HealthState): Verdict | undefined {
  const { components, addOns } = health
  const down = components.filter((component) => component.is === 'Down')
  const failing = down.filter(({ reason }) => reason === 'Unavailable' || reason === 'Flapping')
  if (failing.length > 0) return { state: 'Degraded', message: componentsSummary(failing) }
  if (down.length > 0)
    return before.state === 'Degraded'
      ? undefined
      : { state: 'Degraded', message: componentsSummary(down) }
  if (isPending(addOns)) return undefined
  if (addOns.is === 'Unreadable') return { state: 'Unknown', message: UNREADABLE_TEXT }
  const unknown = unattributed(health)
  if (unknown.length === 0) return unreadableVerdict(addOns) ?? { state: 'Healthy' }
  const message =
    `${componentsSummary(unknown)}; the state before the upgrade was not recorded, so it is unknown ` +
    'whether the upgrade caused this'
  return { state: 'Unknown', message }
}

/**
 * @param retry the value of drover.io/retry
 * @param now as a stamp
 */
export function advanceWatch(
  before: HealthState,
  health: HealthResult,
  retry: string,
  now: number,
): HealthState {
  const { addOns, components, record } = health
  const { state, message } = verdictOf(health, before) ?? before
  const next: HealthState = {
    ...before,
    ...copyOf(record),
    state,
    message,
    since: state === before.state ? before.since : now,
    retrySeen: lastRetry(retry, before.retrySeen),
    excused: excusedBy(before, health, retry),
    refused: isPending(addOns) ? before.refused : unreadableVerdict(addOns) && true,
  }
  const { episodes = 0, problems = [] } = before
  // A release that breaks something else in a degraded cluster is news too.
  const hasSpread = components.some((other) => other.is === 'Down' && !problems.includes(other.id))
  const isNews = before.state !== 'Degraded' || (!hasTargetDoneDamage(before) && hasSpread)
  if (state !== 'Degraded' || !isNews) return next
  const earlier = now - before.since < RELAPSE_MS ? episodes : 0
  return { ...next, degradedAt: now, episodes: earlier + 1 }
}

/** An excuse lasts until the component is Up, and that of a chart until the next release's arrives. */
function excusedBy(
  { excused, retrySeen }: HealthState,
  { components, addOns }: HealthResult,
  retry: string,
): string[] | undefined {
  // A node that has just failed is still Settling, and must not need a second retry.
  if (isNewRetry(retry, retrySeen))
    return excusesFor(
      components
        .filter(({ id, is }) => is === 'Down' || (is === 'Settling' && nodeNameOf(id)))
        .map(({ id }) => id),
    )
  if (excused === undefined) return undefined
  const ids = new Set(components.flatMap(({ id }) => [id, aliasOf(id)]))
  const remaining = excused
    .filter((id) => ids.has(id) || (isAddOn(id) && addOns.is !== 'Read'))
    .filter((id) => !isChart(id) || !ids.has(NEW_CHARTS))
  return remaining.length === 0 ? undefined : remaining
}
