/**
 * Predicts what Helm does to a cluster's CRDs when a server applies another release's chart.
 * Sources: k3s-io/klipper-helm, entry; k3s-io/helm-controller, pkg/controllers/chart/chart.go.
 */
import {
  type ChartChange,
  crdsOfRelease,
  hasVersion,
  isAtLeast,
  isStepBack,
} from './bundled-crds.ts'
import { RKE2_RETRIES_CHARTS } from './known-crds.ts'
import type { Version } from './version.ts'

export const CHART_NAMESPACE = 'kube-system'

/** On a HelmChart, with any value: the Helm controller runs no Job for it. */
export const ANNOTATION_UNMANAGED = 'helmcharts.helm.cattle.io/unmanaged'

/** With `keep` on the object in the cluster, an upgrade does not delete it. An uninstall still does. */
export const ANNOTATION_RESOURCE_POLICY = 'helm.sh/resource-policy'

export type CrdObjects =
  | { readonly is: 'None' }
  | { readonly is: 'Exist'; readonly example: string }
  | { readonly is: 'Unreadable'; readonly why: string }

export interface InstalledCrd {
  readonly name: string
  readonly kind: string
  readonly storage: string
  readonly storedVersions: readonly string[]
  readonly isKept: boolean
  readonly objects: CrdObjects
}

export const hasObjects = ({ objects }: InstalledCrd): boolean => objects.is === 'Exist'

/**
 * `Installing` also covers a chart that cannot be rendered, whose container restarts up to 1,000
 * times. `Unconfirmed`: its Job has completed, which a failed release can look like at first.
 */
export type ChartState = 'Installed' | 'Installing' | 'Unconfirmed' | 'JobFailed' | 'ReleaseFailed'

export interface InstalledChart {
  readonly state: ChartState | 'Unmanaged'
  /** Of its HelmChartConfig, which overrides that of the release. */
  readonly failurePolicy?: string | undefined
  /** Those that the change could delete, and that belong to the chart's Helm release. */
  readonly crds: readonly InstalledCrd[]
}

export const CHART_WITHOUT_CRDS: InstalledChart = { state: 'Installed', crds: [] }

/** The chart's CRDs as they will be once these releases have been installed, in this order. */
export function afterReleases(
  installed: InstalledChart,
  { chart }: ChartChange,
  releases: readonly Version[],
): InstalledChart {
  if (installed.crds.length === 0 || installed.state === 'Unmanaged') return installed
  const crds = new Map(installed.crds.map((crd) => [crd.name, crd]))
  for (const [name, set] of releases.flatMap((release) => [
    ...crdsOfRelease(chart.name, release),
  ])) {
    const added = { name, kind: name, isKept: false, objects: { is: 'None' } } as const
    const before = crds.get(name) ?? { ...added, storedVersions: [] }
    // The release is installed only after any version that it lacks is gone.
    const kept = before.storedVersions.filter((version) => hasVersion(set, version))
    crds.set(name, { ...before, storage: set.storage, storedVersions: [...kept, set.storage] })
  }
  return { ...installed, crds: [...crds.values()] }
}

export interface RejectedCrd extends InstalledCrd {
  /** A stored version that the next chart lacks. */
  readonly missingVersion: string
}

export type CrdHazard =
  | { readonly is: 'None' }
  /** The chart fails, and the next attempt of its Job uninstalls it. */
  | {
      readonly is: 'Reinstalls'
      readonly rejected: readonly RejectedCrd[]
      readonly lost: readonly InstalledCrd[]
    }
  /** The release has failed already, so the next Job uninstalls it. */
  | { readonly is: 'ReinstallsFailed'; readonly lost: readonly InstalledCrd[] }
  /** The chart fails, and stays failed. */
  | { readonly is: 'Fails'; readonly rejected: readonly RejectedCrd[] }
  | { readonly is: 'Removes'; readonly lost: readonly InstalledCrd[] }
  /** The chart is left as it is, although the newer one would do no harm. */
  | { readonly is: 'StaysUnmanaged' }
  | { readonly is: 'Unreadable'; readonly why: string }

const NONE: CrdHazard = { is: 'None' }

export function crdHazardOf(change: ChartChange, installed: InstalledChart): CrdHazard {
  if (change.source === 'FailedRelease') return hazardOfFailedRelease(change, installed)
  const hazard = hazardOfApplying(change, installed)
  if (installed.state !== 'Unmanaged') return hazard
  return hazard.is === 'None' && !isStepBack(change) ? { is: 'StaysUnmanaged' } : NONE
}

const usedCrds = ({ crds }: InstalledChart): InstalledCrd[] =>
  crds.filter(({ objects }) => objects.is !== 'None')

function hazardOfFailedRelease(change: ChartChange, installed: InstalledChart): CrdHazard {
  const lost = usedCrds(installed)
  const reinstalls =
    installed.state !== 'Unmanaged' && failurePolicyOf(change, installed) === 'reinstall'
  return reinstalls && lost.length > 0 ? { is: 'ReinstallsFailed', lost } : NONE
}

function hazardOfApplying(change: ChartChange, installed: InstalledChart): CrdHazard {
  const used = usedCrds(installed)
  const rejected = installed.crds.flatMap((crd) => rejectionOf(crd, change, installed) ?? [])
  if (rejected.length === 0) {
    const lost = used.filter(({ name, isKept }) => !isKept && !change.after.has(name))
    return lost.length === 0 ? NONE : { is: 'Removes', lost }
  }
  if (failurePolicyOf(change, installed) !== 'reinstall') return { is: 'Fails', rejected }
  return used.length === 0 ? NONE : { is: 'Reinstalls', rejected, lost: used }
}

function rejectionOf(
  crd: InstalledCrd,
  change: ChartChange,
  { state }: InstalledChart,
): RejectedCrd | undefined {
  const next = change.after.get(crd.name)
  if (next === undefined) return undefined
  // The newer release's Job may still succeed before the older release starts.
  const mayStillInstall = state !== 'Installed' && state !== 'Unmanaged'
  const coming = mayStillInstall && isStepBack(change) ? change.before.get(crd.name) : undefined
  const stored = crd.storedVersions.concat(coming?.storage ?? [])
  const missingVersion = stored.find((version) => !hasVersion(next, version))
  return missingVersion === undefined ? undefined : { ...crd, missingVersion }
}

function failurePolicyOf({ to }: ChartChange, { failurePolicy }: InstalledChart): string {
  const retries = to.distribution === 'rke2' && isAtLeast(to, RKE2_RETRIES_CHARTS)
  return failurePolicy || (retries ? 'retry' : 'reinstall')
}
