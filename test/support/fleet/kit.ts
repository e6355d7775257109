/** Plans as controllers leave them, and fleets of clusters that only serve such Plans. */
import { toTagForm } from '../../../src/api/releases/version.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { TransportError } from '../../../src/base/errors.ts'
import { silentLog } from '../../../src/base/log.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Request, Transport } from '../../../src/base/process.ts'
import type { Fleet } from '../../../src/inspect/fleet/members.ts'

export const v = (minorAndPatch: string): string => `v1.${minorAndPatch}+rke2r1`
const AT = '2026-01-01T00:00:00Z'

export interface PlanFacts {
  readonly name?: string
  readonly version?: string
  /** `33.5` is qualified, and `33.5!` was revoked afterward. */
  readonly qualified?: readonly string[]
  readonly counts?: object
  readonly status?: object
  readonly state?: object
  readonly spec?: object
  readonly annotations?: object
}

/** By default it is complete, with the last of its qualified versions. */
export function planWith(facts: PlanFacts = {}) {
  const { name = 'all', qualified = [], counts = {}, state = {} } = facts
  const version = v(facts.version ?? qualified.at(-1)?.replace('!', '') ?? '33.4')
  const nodeCounts = { selected: 3, done: 3, inFlight: 0, failed: 0, held: 0, ...counts }
  const isComplete = nodeCounts.done === nodeCounts.selected
  return {
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: {
      name,
      namespace: 'system-upgrade',
      uid: `uid-${name}`,
      resourceVersion: '1',
      generation: 1,
      annotations: {
        'drover.io/rollout': JSON.stringify({ v: 1, ...state }),
        ...facts.annotations,
      },
    },
    spec: {
      concurrency: 1,
      nodeSelector: {},
      version,
      upgrade: { image: 'rancher/rke2-upgrade' },
      ...facts.spec,
    },
    status: {
      observedGeneration: 1,
      latestVersion: toTagForm(version),
      latestHash: 'a'.repeat(56),
      nodeCounts,
      conditions: [{ type: 'Complete', status: isComplete ? 'True' : 'False' }],
      qualified: qualified.map((one) => ({
        version: v(one.replace('!', '')),
        healthySince: AT,
        qualifiedAt: AT,
        ...(one.endsWith('!') && { revoked: 'ClusterDegraded' }),
      })),
      ...facts.status,
    },
  }
}

export const blockedBy = (reason: string, endedBy: string, more = {}): PlanFacts => ({
  version: '33.5',
  counts: { done: 1, held: 2 },
  status: { leadingHold: { reason, endedBy, message: `because of ${reason}`, since: AT, ...more } },
})

export type Served = readonly object[] | 'down' | 'hangs'

/** The body for a GET request to a cluster that has these Plans and a leader. */
export function respond(plans: readonly object[], path: string, now: number): object {
  if (path === '/version') return { gitVersion: v('33.4') }
  const renewTime = new Date(now).toISOString()
  if (path.includes('/leases/')) return { spec: { holderIdentity: 'a', renewTime } }
  const items = path.endsWith('/system-upgrade/plans') ? plans : []
  return { metadata: { resourceVersion: '1' }, items }
}

/** As in real clusters, no two Plans have the same UID. */
export const inCluster = (cluster: string, plans: readonly object[]): readonly object[] =>
  plans.map((plan) => {
    const { metadata } = plan as { readonly metadata?: { readonly uid?: string } }
    return { ...plan, metadata: { ...metadata, uid: `${cluster}-${metadata?.uid}` } }
  })

/** `clusters` may be changed later. */
export function fleetWith(clusters: Record<string, Served>, clock: Clock) {
  const requests: Request[] = []
  const transportOf = (name: string): Transport => ({
    async send(request, signal) {
      requests.push(request)
      const plans = clusters[name] ?? 'down'
      if (plans === 'hangs') await clock.sleep(3_600_000, signal)
      if (typeof plans === 'string') throw new TransportError('ConnectionFailed', 'refused')
      return {
        status: 200,
        body: respond(inCluster(name, plans), request.path, clock.wall()) as never,
      }
    },
    watch: () => Promise.reject(new Error('nothing watches')),
  })
  const common = { clock, random: () => 0.5, outside: noOutsideAccess, log: silentLog }
  const fleet: Fleet = {
    members: Object.keys(clusters).map((name) => ({
      name,
      connect: async () => ({ ...common, name, transport: transportOf(name) }),
    })),
    clock,
    namespace: undefined,
    controller: 'system-upgrade-controller',
    plans: [],
    timeoutMs: 5_000,
  }
  return { fleet, requests }
}
