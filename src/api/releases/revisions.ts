/** Finds the revision that replaces one whose upgrade image does not exist. */
import { hasSameEtcd } from './etcd-version.ts'
import { compareVersions, releaseWith, toTagForm, type Version } from './version.ts'

/** Upstream has published up to four revisions of one patch. */
const MAX_LOWER = 9

export interface RevisionFacts {
  /** The releases whose image a server has not found, with `-` for `+`. */
  readonly withoutImage: ReadonlySet<string>
  /** What the servers run. */
  readonly running: readonly Version[]
}

/** Highest first. None downgrades a server, or lacks the etcd that the version was chosen for. */
export function lowerRevisions(version: Version, running: readonly Version[]): Version[] {
  const { revision = 1, minor, patch, pre, build } = version
  if (pre.length > 0 || build !== '') return []
  const samePatch = running.filter((other) => other.minor === minor && other.patch === patch)
  const length = Math.min(revision - 1, MAX_LOWER)
  return Array.from({ length }, (_, below) =>
    releaseWith(version, { revision: revision - below - 1 }),
  )
    .filter((lower) => hasSameEtcd(lower, version))
    .filter((lower) => samePatch.every((other) => compareVersions(other, lower) <= 0))
}

/** If no revision has an image, the registry is at fault, and the Plan waits for the chosen one. */
export function revisionWithImage(
  chosen: Version,
  { withoutImage, running }: RevisionFacts,
): Version {
  const mayHaveImage = ({ text }: Version): boolean => !withoutImage.has(toTagForm(text))
  if (mayHaveImage(chosen)) return chosen
  return lowerRevisions(chosen, running).find(mayHaveImage) ?? chosen
}
