/**
 * Parses and compares versions of RKE2 and K3s: `v1.33.4+rke2r1`, `v1.34.0-rc2+k3s1`. semver's
 * order does not fit: it ignores what follows the `+`, and mistakes the form in image tags
 * (`v1.33.4-rke2r1`) for a pre-release. semver is only used for parsing.
 */
import parse from 'semver/functions/parse.js'
import { cachedByText } from '../../base/cached.ts'

export type Distribution = 'rke2' | 'k3s'

export const DISTRIBUTION_NAMES = { rke2: 'RKE2', k3s: 'K3s' } as const

export type Order = -1 | 0 | 1

/** The Kubernetes version that a release or a kubelet is based on. */
export interface CoreVersion {
  readonly major: number
  readonly minor: number
  readonly patch: number
}

export interface Version extends CoreVersion {
  /** `['rc1']`, `[]` for a release. */
  readonly pre: readonly (string | number)[]
  readonly distribution: Distribution
  /** The 10 of `rke2r10`. Undefined for a commit build. */
  readonly revision: number | undefined
  /**
   * The commit or a vendor's suffix, without an architecture: `1a2b3c4d-dirty`, `acme.2`. Empty for
   * an official release.
   */
  readonly build: string
  /** As given. */
  readonly text: string
}

/** `v`, core, pre-release, `+` or (in image tags) `-`, distribution, and an optional suffix. */
const VERSION_PATTERN =
  /^v?(\d+\.\d+\.\d+)(?:-([0-9A-Za-z.-]+?))??[+-](rke2r\d{1,9}|k3s\.?\d{1,9}|rke2dev|k3s(?=-[0-9a-f]{7})|dev(?=[.+-][0-9a-f]{7}))(?:[+._-]([0-9A-Za-z][\w.+-]*))?$/

/**
 * Old K3s releases wrote `k3s.1`. Commit builds have no revision: scripts/version.sh names them
 * `v1.33.4+k3s-1a2b3c4d` in K3s and `v1.33.4+dev.1a2b3c4d` in RKE2, each with `-dirty` for
 * uncommitted changes.
 */
const REVISION = /^(?:rke2r|k3s\.?)(\d+)$/

/** Ends the tag of an image for one platform. It selects the image, and no kubelet reports it. */
const PLATFORM =
  /(?:^|[._-])(?:(?:linux|windows)[_-])?(?:amd64|x86_64|arm64(?:v8)?|aarch64|arm(?:hf|v7)?|s390x|ppc64le|riscv64)$/

/** Returns the version in the form for image tags and labels: each `+` becomes `-`. */
export function toTagForm(version: string): string {
  return version.replaceAll('+', '-')
}

/** Returns a version of RKE2 or K3s as its releases are named, with `+`. Others stay as they are. */
export function toReleaseForm(version: string): string {
  return isKubernetesVersion(version) ? version.replace(/-(?=rke2r|k3s)/, '+') : version
}

/**
 * A cache, because thousands of nodes have only a few versions. It is emptied when full, so that
 * unusual inputs cannot fill it permanently.
 */
const MAX_CACHED = 256

/** Returns undefined for anything but a version of RKE2 or K3s. */
export const parseVersion = cachedByText(MAX_CACHED, parseUncached)

function parseUncached(text: string): Version | undefined {
  if (text.length > 256) return undefined
  const match = VERSION_PATTERN.exec(text)
  if (match === null) return undefined
  const [, core = '', pre, name = '', suffix = ''] = match
  const revision = REVISION.exec(name)?.[1]
  const parsed = parse(pre === undefined ? core : `${core}-${pre}`)
  if (parsed === null) return undefined
  return {
    major: parsed.major,
    minor: parsed.minor,
    patch: parsed.patch,
    pre: parsed.prerelease,
    distribution: name.startsWith('k3s') ? 'k3s' : 'rke2',
    revision: revision === undefined ? undefined : Number(revision),
    build: toTagForm(suffix).replace(PLATFORM, ''),
    text,
  }
}

/**
 * Also reads kubelet versions that name no distribution, such as `v1.33.4` and
 * `v1.33.4-eks-1-33-9`: RKE2 can run a vendor's kubelet.
 */
export function parseCore(text: string): CoreVersion | undefined {
  const version = parseVersion(text)
  if (version !== undefined) return version
  const match = /^v1\.(\d{2,4})\.(\d{1,4})(?:[+-]|$)/.exec(text)
  return match === null ? undefined : { major: 1, minor: Number(match[1]), patch: Number(match[2]) }
}

export function isKubernetesVersion(text: string): boolean {
  return parseVersion(text) !== undefined
}

/**
 * Compares core, pre-release (lower than its release; numbers in it count as numbers) and revision.
 * The distribution comes last, to make the order of releases total. Builds have no order, so a
 * commit build compares equal to every revision of its Kubernetes version.
 */
export function compareVersions(a: Version, b: Version): Order {
  return (
    compareCores(a, b) ||
    comparePre(a.pre, b.pre) ||
    sign(a.revision === undefined || b.revision === undefined ? 0 : a.revision - b.revision) ||
    sign(a.distribution === b.distribution ? 0 : a.distribution === 'k3s' ? -1 : 1)
  )
}

const compareCores = (a: CoreVersion, b: CoreVersion): Order =>
  sign(a.major - b.major) || sign(a.minor - b.minor) || sign(a.patch - b.patch)

/**
 * Returns undefined when the strings cannot be compared: one is not a version, or one is an RKE2
 * version and the other a K3s version.
 */
export function compareVersionTexts(a: string, b: string): Order | undefined {
  const [x, y] = [parseVersion(a), parseVersion(b)]
  return x === undefined || y === undefined || x.distribution !== y.distribution
    ? undefined
    : compareVersions(x, y)
}

/**
 * Compares the version that a kubelet reports with the target: 0 if a node at the target may report
 * it. Another build of the same release counts as lower, because the node still needs the upgrade.
 */
export function compareToTarget(kubelet: string, target: string): Order | undefined {
  // Thousands of nodes report the same version.
  if (kubelet !== lastCompared.kubelet || target !== lastCompared.target)
    lastCompared = { kubelet, target, order: compareUncached(kubelet, target) }
  return lastCompared.order
}

let lastCompared: {
  readonly kubelet: string
  readonly target: string
  readonly order: Order | undefined
} = {
  kubelet: '',
  target: '',
  order: undefined,
}

function compareUncached(kubelet: string, target: string): Order | undefined {
  const order = compareReleases(kubelet, target)
  return order === 0 && isOtherBuild(kubelet, target) ? -1 : order
}

/**
 * Like `compareToTarget`, but ignores builds. The kubelet of an RKE2 release candidate leaves out
 * the `rc` (`v1.34.0+rke2r1` for `v1.34.0-rc2+rke2r1`), so the comparison ignores it there. K3s
 * reports it.
 */
export function compareReleases(kubelet: string, target: string): Order | undefined {
  const [actual, wanted] = [parseVersion(kubelet), parseVersion(target)]
  if (wanted === undefined) return undefined
  if (actual === undefined) {
    const core = parseCore(kubelet)
    return core === undefined ? undefined : compareCores(core, wanted)
  }
  if (actual.distribution !== wanted.distribution) return undefined
  const omitsPreRelease = actual.distribution === 'rke2' && actual.pre.length === 0
  return compareVersions(actual, omitsPreRelease ? { ...wanted, pre: [] } : wanted)
}

/**
 * A suffix on only one side does not indicate a different build: a mirror may add one to its tags,
 * and a vendor to its kubelet. Neither does an RKE2 commit build as the target, because its kubelet
 * comes from the image of a release.
 */
function isOtherBuild(kubelet: string, target: string): boolean {
  const [actual, wanted] = [parseVersion(kubelet), parseVersion(target)]
  if (actual === undefined || wanted === undefined) return false
  if (actual.build !== '' && wanted.build !== '') return actual.build !== wanted.build
  return (
    actual.distribution === 'k3s' &&
    (actual.revision === undefined || wanted.revision === undefined)
  )
}

/**
 * Returns true when the kubelet reports the target's own build, so that an upgrade would change
 * nothing.
 */
export function runsExactly(kubelet: string, target: string): boolean {
  return (
    compareToTarget(kubelet, target) === 0 &&
    parseVersion(kubelet)?.build === parseVersion(target)?.build
  )
}

/**
 * Returns true when an image's tag or binary is known to differ from the planned version. Returns
 * false for a tag such as `latest`.
 */
export function isKnownMismatch(found: string, planned: string): boolean {
  const [actual, wanted, core] = [parseVersion(found), parseVersion(planned), parseCore(planned)]
  if (actual === undefined || core === undefined) return false
  return wanted === undefined
    ? compareCores(actual, core) !== 0
    : compareVersions(actual, wanted) !== 0 || isOtherBuild(found, planned)
}

/**
 * Number of minor versions from one to the other; negative for a downgrade. A major version counts
 * as 1000.
 */
export function minorsBetween(from: CoreVersion, to: CoreVersion): number {
  return (to.major - from.major) * 1000 + to.minor - from.minor
}

/** The official release of the same distribution that has these numbers instead. */
export function releaseWith(
  version: Version,
  numbers: { readonly minor?: number; readonly patch?: number; readonly revision: number },
): Version {
  const { major, distribution } = version
  const { minor = version.minor, patch = version.patch, revision } = numbers
  const text = `v${major}.${minor}.${patch}+${distribution === 'rke2' ? 'rke2r' : 'k3s'}${revision}`
  return { major, minor, patch, pre: [], distribution, revision, build: '', text }
}

/** `v1.33` */
export function minorName({ major, minor }: CoreVersion): string {
  return `v${major}.${minor}`
}

function comparePre(a: Version['pre'], b: Version['pre']): Order {
  if (a.length === 0 || b.length === 0) return sign(Number(a.length === 0) - Number(b.length === 0))
  for (let i = 0; i < Math.min(a.length, b.length); i++) {
    const order = compareIdentifiers(String(a[i]), String(b[i]))
    if (order !== 0) return order
  }
  return sign(a.length - b.length)
}

/** Compares runs of digits as numbers and the rest as text: rc9 < rc10. */
function compareIdentifiers(a: string, b: string): Order {
  const [x, y] = [a.match(/\d+|\D+/g) ?? [], b.match(/\d+|\D+/g) ?? []]
  for (let i = 0; i < Math.min(x.length, y.length); i++) {
    const order = compareRuns(x[i] ?? '', y[i] ?? '')
    if (order !== 0) return order
  }
  return sign(x.length - y.length)
}

function compareRuns(a: string, b: string): Order {
  const [aIsNumber, bIsNumber] = [/^\d/.test(a), /^\d/.test(b)]
  if (aIsNumber !== bIsNumber) return aIsNumber ? -1 : 1
  if (aIsNumber && BigInt(a) !== BigInt(b)) return BigInt(a) < BigInt(b) ? -1 : 1
  return aIsNumber || a === b ? 0 : a < b ? -1 : 1
}

function sign(difference: number): Order {
  return difference === 0 ? 0 : difference < 0 ? -1 : 1
}
