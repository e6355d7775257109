import { poll } from '../../../src/inspect/fleet/members.ts'
import { fleetViewOf, type ClusterReading, rowReader } from '../../../src/inspect/fleet/rows.ts'
import type { FleetState } from '../../../src/inspect/fleet/states.ts'
import { virtualClock } from '../../../src/sandbox/clock.ts'
import { settingsFor } from '../controller/harness.ts'
import { blockedBy, fleetWith, planWith, type Served } from './kit.ts'

const AT = '2026-01-01T00:00:00Z'
const health = (more: object) => [planWith({ status: { health: { since: AT, ...more } } })]

/** A cluster in each state that its Plans can show. */
export const IN_STATE: Record<Exclude<FleetState, 'NoController'>, Served> = {
  Failed: [
    planWith({
      ...blockedBy('PreviousFailure', 'person', { node: 'agent-2' }),
      counts: { done: 1, failed: 1 },
    }),
  ],
  Degraded: health({ state: 'Degraded', message: 'Job kube-system/helm-install-dns has failed' }),
  Stalled: [planWith(blockedBy('DisabledByRancher', 'person'))],
  Unreachable: 'hangs',
  Warning: [planWith({ state: { silentSince: Date.parse(AT) } })],
  AwaitingApproval: [planWith(blockedBy('AwaitingApproval', 'person'))],
  Paused: [planWith({ annotations: { 'drover.io/paused': 'true' } })],
  Upgrading: [planWith({ version: '33.5', counts: { done: 1, inFlight: 1 } })],
  Waiting: [planWith(blockedBy('OutsideWindow', 'time', { retryAt: '2026-01-03T22:00:00Z' }))],
  Soaking: health({ state: 'Healthy', qualifiesAt: '2026-01-03T00:00:00Z' }),
  Done: [planWith()],
  NoPlans: [],
}

/** Reads the clusters on virtual time. */
export async function followed(clusters: Record<string, Served>, plans: string[] = []) {
  const clock = virtualClock()
  const { fleet } = fleetWith(clusters, clock)
  const prefixes = (name: string) => ({ command: `drover --context ${name}`, kubectl: 'kubectl' })
  const read = rowReader({ ...fleet, plans }, settingsFor(), prefixes)
  const polling = poll<ClusterReading>(fleet, read, new AbortController().signal)
  let isTried = false
  void polling.tried.then(() => (isTried = true))
  await clock.run({ until: () => isTried, limitMs: 60_000 })
  return { clock, view: () => fleetViewOf(polling.readings(), clock.wall()) }
}
