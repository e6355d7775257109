/** Answers questions about the CRD rows of the known risks. */
import { cachedByObject } from '../../base/cached.ts'
import { CRD_CHARTS, type CrdChart, type CrdSet, type FirstReleases } from './known-crds.ts'
import { compareVersions, parseCore, parseVersion, type Version } from './version.ts'

/** The listed CRDs of a chart in one release, by name. */
export type ChartCrds = ReadonlyMap<string, CrdSet>

/** A chart whose CRDs differ between the two releases of a step, forward or back. */
export interface ChartChange {
  /** `FailedRelease`: the CRDs need not differ, because any new Job can uninstall that. */
  readonly source: 'Table' | 'Record' | 'FailedRelease'
  readonly chart: Pick<CrdChart, 'name'>
  readonly from: Version
  readonly to: Version
  readonly before: ChartCrds
  readonly after: ChartCrds
}

export interface KnownChartChange extends ChartChange {
  readonly chart: CrdChart
}

const parsedReleases = cachedByObject((since: FirstReleases) =>
  since.flatMap((text) => {
    const core = parseCore(text)
    return core === undefined ? [] : { ...core, revision: parseVersion(text)?.revision ?? 1 }
  }),
)

/** A release candidate counts as its release. */
export function isAtLeast(version: Version, since: FirstReleases): boolean {
  const releases = parsedReleases(since)
  const first = releases.find(({ minor }) => minor === version.minor)
  if (first === undefined) return releases.every(({ minor }) => minor < version.minor)
  if (version.patch !== first.patch) return version.patch > first.patch
  return (version.revision ?? 1) >= first.revision
}

function crdsAfter(rows: CrdChart['rows']): ChartCrds {
  const crds = new Map<string, CrdSet>()
  for (const { defines, removes = [] } of rows) {
    for (const name of removes) crds.delete(name)
    for (const set of defines) for (const name of set.names) crds.set(name, set)
  }
  return crds
}

/** Empty if the table lacks the chart. */
export function crdsOfRelease(name: string, release: Version): ChartCrds {
  const chart = CRD_CHARTS.find(
    (known) => known.name === name && known.distribution === release.distribution,
  )
  return crdsAfter(chart?.rows.filter(({ since }) => isAtLeast(release, since)) ?? [])
}

export function chartChanges(from: Version, to: Version): KnownChartChange[] {
  return CRD_CHARTS.flatMap((chart) => {
    if (chart.distribution !== to.distribution) return []
    const before = chart.rows.filter(({ since }) => isAtLeast(from, since))
    const after = chart.rows.filter(({ since }) => isAtLeast(to, since))
    if (before.length === 0 || after.length === 0 || before.length === after.length) return []
    return { source: 'Table', chart, from, to, before: crdsAfter(before), after: crdsAfter(after) }
  })
}

export const isStepBack = ({ from, to }: ChartChange): boolean => compareVersions(to, from) < 0

export const hasVersion = ({ storage, otherVersions = [] }: CrdSet, version: string): boolean =>
  version === storage || otherVersions.includes(version)

/** Helm deletes these when it upgrades the chart. */
export const removedCrds = ({ before, after }: ChartChange): string[] =>
  [...before]
    .filter(([name, { isKept }]) => isKept !== true && !after.has(name))
    .map(([name]) => name)

/** The API server rejects the next definition of these, which lacks their storage version. */
export function rejectedCrds({ before, after }: ChartChange): string[] {
  return [...before].flatMap(([name, { storage }]) => {
    const next = after.get(name)
    return next === undefined || hasVersion(next, storage) ? [] : name
  })
}

/** A CRD loses a version, in which a cluster may have stored objects at some time. */
function dropsVersion({ before, after }: ChartChange): boolean {
  return [...before].some(([name, { storage, otherVersions = [] }]) => {
    const next = after.get(name)
    return (
      next !== undefined &&
      [storage, ...otherVersions].some((version) => !hasVersion(next, version))
    )
  })
}

export function changeOfFailedChart(name: string, from: Version, to: Version): ChartChange {
  const crds = crdsOfRelease(name, from)
  return { source: 'FailedRelease', chart: { name }, from, to, before: crds, after: crds }
}

export const mayUninstall = (change: ChartChange): boolean =>
  change.source === 'FailedRelease' || dropsVersion(change)

/** The CRDs that the change could delete. A chart that fails takes all of them with it. */
export const exposedCrds = (change: ChartChange): string[] =>
  mayUninstall(change) ? [...change.before.keys()] : removedCrds(change)

export const exposesCrds = (change: ChartChange): boolean => exposedCrds(change).length > 0

export function splitCrdName(name: string): { readonly plural: string; readonly group: string } {
  const dot = name.indexOf('.')
  return { plural: name.slice(0, dot), group: name.slice(dot + 1) }
}
