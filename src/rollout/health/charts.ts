/**
 * When the charts of a release are due. The first upgraded server replaces the Jobs of the bundled
 * charts, and they fail for as long as they reach an older API server: RKE2's charts require the
 * release's own Kubernetes version (rke2, charts/build-chart.sh), and K3s's are served by the API
 * server (k3s, manifests/traefik.yaml).
 */
import { mayApplyOldCharts } from '../../api/releases/known-releases.ts'
import { compareVersionTexts, parseVersion } from '../../api/releases/version.ts'
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { AddOnReport } from '../reconcile/add-ons.ts'
import type { Moment } from '../reconcile/cluster-state.ts'
import { isTrustedApiServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow, stampOf } from '../reconcile/stamps.ts'
import { NEW_CHARTS } from './ids.ts'
import { isBeingUpgraded } from './node-faults.ts'
import { type AddOns, type ChartReadNeeds, isPending, lastAddOnReport } from './read-add-ons.ts'
import type { Component } from './states.ts'
import { isProtectedRolloutPending } from './watch.ts'

/** A server reads its manifests every 15 seconds (k3s, pkg/deploy), and then replaces the Jobs. */
const SCAN_MS = 15_000
const APPEAR_MS = 3 * SCAN_MS

/** The deadline for a new Job that is expected, or for the evidence that none will come. */
const REPLACE_MS = 300_000

/** Oldest first. A server that is off answers no Job. */
export const apiServerVersions = (reconcile: Reconcile): readonly string[] =>
  reconcile.once('API server versions', () => {
    const versions = reconcile.servers
      .filter(
        (node) => isTrustedApiServer(node) && (node.ready === 'True' || isBeingUpgraded(node)),
      )
      .map(({ kubeletVersion }) => kubeletVersion)
    return [...new Set(versions)].toSorted((a, b) => compareVersionTexts(a, b) ?? 0)
  })

export const doServersDiffer = (reconcile: Reconcile): boolean =>
  apiServerVersions(reconcile).length > 1

export type ChartWait =
  | { readonly is: 'None' }
  | { readonly is: 'LastServer'; readonly version: string }
  | {
      readonly is: 'Jobs'
      readonly version: string
      /** When the last server reported the version. */
      readonly running: Moment
      readonly since: Moment
      readonly appearMs: number
    }

/** What has to happen before the Jobs show the charts of the servers' version. */
export function chartWaitOf({ charts }: HealthRecord, reconcile: Reconcile): ChartWait {
  const [version, another] = apiServerVersions(reconcile)
  if (version === undefined || another !== undefined) return { is: 'None' }
  if (charts === undefined || charts.version === version) return { is: 'None' }
  const isUpgrading = reconcile.servers.some((node) => {
    const { work } = recordOf(node)
    return isTrustedApiServer(node) && work?.startedAt !== undefined && work.from !== version
  })
  const running = reconcile.timers.keepAndGetStart('serversDone', `running ${version}`)
  if (isUpgrading) return { is: 'LastServer', version }
  const since = reconcile.timers.keepAndGetStart('serversDone', version)
  if (!isProtectedRolloutPending(reconcile))
    return { is: 'Jobs', version, running, since, appearMs: APPEAR_MS }
  // A server applies its manifests when it starts, so the Jobs appear while it is being verified.
  const remainingMs = appearanceMs(version, running, reconcile) - (since.mono - running.mono)
  return { is: 'Jobs', version, running, since, appearMs: Math.max(0, Math.ceil(remainingMs)) }
}

/**
 * How long after `running` all Jobs have appeared. K3s has its charts in one manifest (k3s,
 * manifests/traefik.yaml), so a new Job shows that the server has applied them.
 */
function appearanceMs(version: string, running: Moment, reconcile: Reconcile): number {
  if (parseVersion(version)?.distribution !== 'k3s') return APPEAR_MS
  const report = lastAddOnReport(reconcile)
  if (report === undefined) return APPEAR_MS
  const createdMs = (report.chartsCreatedAt ?? 0) - stampOf(running)
  const isNew = createdMs > -APPEAR_MS
  return isNew ? Math.min(APPEAR_MS, createdMs + SCAN_MS) : APPEAR_MS
}

export function chartReadNeeds(
  wait: ChartWait,
  { charts }: HealthRecord,
  reconcile: Reconcile,
): ChartReadNeeds {
  if (wait.is !== 'Jobs') return {}
  const neededAt = wait.since.mono + wait.appearMs
  if (charts === undefined || !lacksNewJobs(lastAddOnReport(reconcile), charts, wait.version))
    return { neededAt }
  if (mayApplyOldCharts(wait.version)) return { neededAt }
  // A server may apply its manifests shortly before its new version is seen.
  return { neededAt, appliedSince: Math.max(charts.at, stampOf(wait.running) - APPEAR_MS) }
}

function lacksNewJobs(
  report: AddOnReport | undefined,
  checked: NonNullable<HealthRecord['charts']>,
  version: string,
): boolean {
  const createdAt = report?.chartsCreatedAt ?? Number.POSITIVE_INFINITY
  return createdAt < checked.at && changesCharts(checked.version, version)
}

/** Returns the record's `charts`, and a component while the wait lasts. */
export function awaitCharts(
  wait: ChartWait,
  { charts }: HealthRecord,
  addOns: AddOns,
  reconcile: Reconcile,
): { readonly charts: HealthRecord['charts']; readonly awaited?: Component } {
  if (charts === undefined) return { charts: currentCharts(reconcile) }
  if (wait.is === 'None' || (addOns.is !== 'Read' && !isPending(addOns))) return { charts }
  const message = `the charts of ${wait.version} have not been checked yet`
  const common = { id: NEW_CHARTS, is: 'Settling', message } as const
  if (wait.is === 'LastServer') return { charts, awaited: { ...common, reason: 'NodeInProgress' } }
  const report = addOns.is === 'Read' ? addOns : undefined
  const at = report?.at ?? Number.NEGATIVE_INFINITY
  const expectsJobs = lacksNewJobs(report, charts, wait.version) && report?.areChartsKept !== true
  const waitMs = expectsJobs ? REPLACE_MS : wait.appearMs
  if (
    reconcile.timers.keepAndCheckElapsed('serversDone', wait.version, waitMs) &&
    at >= wait.since.mono + waitMs
  )
    return { charts: currentCharts(reconcile) }
  const deadline = stampOf(wait.since) + waitMs
  return { charts, awaited: { ...common, reason: 'AwaitingCharts', deadline } }
}

export function currentCharts(reconcile: Reconcile): HealthRecord['charts'] {
  const [version] = apiServerVersions(reconcile)
  return version === undefined ? undefined : { version, at: stampNow(reconcile) }
}

/** Each of RKE2's charts names the Kubernetes version, so it changes with that. */
const changesCharts = (from: string, to: string): boolean =>
  parseVersion(to)?.distribution === 'rke2' && from.split('+')[0] !== to.split('+')[0]
