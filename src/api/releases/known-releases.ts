/** The rows of the known risks that concern how upstream publishes its releases. */
import { parseImage } from '../../kube/objects/image.ts'
import { parseVersion, releaseWith, type Version } from './version.ts'

interface LastPublicRelease {
  readonly minor: number
  readonly patch: number
  readonly revision: number
  readonly source: string
}

/**
 * After a minor version's end of life, RKE2 publishes further revisions only for customers of
 * Rancher Prime. The public channels name them all the same (rancher/rke2, channels.yaml).
 */
const LAST_PUBLIC_RKE2: readonly LastPublicRelease[] = [
  { minor: 30, patch: 14, revision: 2, source: 'rancher/rke2-upgrade#45' },
  { minor: 31, patch: 14, revision: 1, source: "RKE2's release notes for v1.31" },
  { minor: 32, patch: 13, revision: 1, source: "RKE2's release notes for v1.32" },
  { minor: 33, patch: 13, revision: 2, source: 'reports of third parties' },
]

/**
 * The version, or the revision to take instead if it is known to have no public image. Nothing is
 * known about other registries.
 * @param image the upgrade image
 */
export function publicRevision(version: Version, image: string): Version {
  const { domain, path } = parseImage(image) ?? {}
  if (version.distribution !== 'rke2' || `${domain}/${path}` !== 'docker.io/rancher/rke2-upgrade')
    return version
  const last = LAST_PUBLIC_RKE2.find(
    ({ minor, patch }) => minor === version.minor && patch === version.patch,
  )
  if (last === undefined || (version.revision ?? 0) <= last.revision) return version
  return releaseWith(version, last)
}

/**
 * The first revision of these patches of K3s was never completed. Sources: K3s's release notes,
 * k3s-io/k3s#8996.
 */
const FIRST_K3S_REVISION: Readonly<Record<string, number>> = {
  '25.16': 4,
  '26.11': 2,
  '26.13': 2,
  '27.8': 2,
  '27.10': 2,
  '28.4': 2,
  '28.6': 2,
  '29.1': 2,
}

/** The first published revision of a patch of the version's minor version. */
export function firstRelease(version: Version, patch: number): Version {
  const known = version.distribution === 'k3s' ? FIRST_K3S_REVISION[`${version.minor}.${patch}`] : 1
  return releaseWith(version, { patch, revision: known ?? 1 })
}

/**
 * All supported minor versions get their patches together. For each minor version, this is how far
 * the patch number of the one before it is ahead: v1.35.2 came with v1.34.5. Source: the dates in
 * the release notes of RKE2 and, for v1.37, of K3s. Both follow the same patches of Kubernetes.
 */
const PATCH_LEAD: Readonly<Record<number, number>> = {
  26: 5,
  27: 3,
  28: 4,
  29: 5,
  30: 4,
  31: 4,
  32: 4,
  33: 4,
  34: 4,
  35: 3,
  36: 4,
  37: 4,
}

const LEADS = Object.values(PATCH_LEAD)

/** The first release of a minor version came at most this many patches after that of the last. */
const MAX_FIRST_LEAD = 4

/**
 * The patch of the minor version before that was released with this version, if that minor version
 * still got patches. Without a row, it lies in a range.
 */
export function concurrentPatch({ minor, patch }: Version): {
  readonly lowest: number
  readonly highest: number
} {
  const known = PATCH_LEAD[minor]
  const withLead = (lead: number): number =>
    patch === 0 ? Math.min(lead, MAX_FIRST_LEAD) : patch + lead
  return {
    lowest: withLead(known ?? Math.min(...LEADS)),
    highest: withLead(known ?? Math.max(...LEADS)),
  }
}

/** The third revisions of December 2025's patches came in February, as did the next patches. */
const REVISED_LATE: ReadonlySet<string> = new Set(['32.11', '33.7', '34.3', '35.0'])

function byMonth(version: Version): Version {
  const { minor, patch, revision = 1 } = version
  const isLate = revision >= 3 && REVISED_LATE.has(`${minor}.${patch}`)
  return isLate ? firstRelease(version, patch + 1) : version
}

/** The step to the next minor version leads to an earlier round of patches. */
export const goesBackInTime = (from: Version, to: Version): boolean =>
  to.minor === from.minor + 1 && byMonth(from).patch > concurrentPatch(byMonth(to)).highest

/** From this minor version, RKE2 writes the manifests of its charts after the server has started. */
const LATE_MANIFESTS_MINOR = 36

/** An upgraded server may first apply the charts of the release before. */
export function mayApplyOldCharts(release: string): boolean {
  const version = parseVersion(release)
  return version?.distribution === 'rke2' && version.minor >= LATE_MANIFESTS_MINOR
}
