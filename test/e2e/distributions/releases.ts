/**
 * Finds the releases of RKE2 and K3s in the folder that the user provides.
 *
 * The scenarios have run with RKE2 and K3s built from their source of February 2026, runc 1.1, and
 * upstream's upgrade and Helm scripts on stand-in base images. Those builds limit what they prove:
 *
 * - RKE2 has Kubernetes 1.32.3, 1.33.4 or 1.34.3, so the patches of a minor version share their
 *   code. Every release has etcd 3.6.7, under its own image tag.
 * - RKE2 has helm-controller v0.17.7, the script of klipper-helm v0.13.3 with Helm 4.1 but without
 *   its plugins, and published charts. The charts and their images' tags change in the newest
 *   release. The programs are always flannel 0.28.0 and CoreDNS 1.8.4. In place of flannel's CNI
 *   plugin, a script passes the subnet to the bridge plugin.
 * - The charts have `failurePolicy: retry` and `forceConflicts`, as since rancher/rke2@6b633030e.
 *   Under `reinstall`, rke2-charts fails: the rollout does not stop for the rejected update. By
 *   klipper-helm's source, the chart is then installed again.
 * - That CoreDNS is not Ready for its `lameduck` time when it reloads, which v1.9.4 fixed
 *   (coredns/coredns#5472). DNS queries then fail during its own rolling update, so the charts of
 *   two releases need the same Corefile. Those of v1.34.5 and v1.34.6 differ.
 * - The K3s releases differ only in their version strings and in the image tags of CoreDNS and
 *   Traefik, which are always 1.14.3 and 3.7.1.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import {
  compareVersions,
  type Distribution,
  parseVersion,
  type Version,
} from '../../../src/api/releases/version.ts'
import { plural } from '../../../src/base/text.ts'
import { ARCHITECTURE } from '../nodes/image.ts'

export const RELEASES_VARIABLE = 'DROVER_TEST_RELEASES'

/** The names on upstream's release pages, except for the saved upgrade image. */
export const FILES = {
  k3s: {
    program: ARCHITECTURE === 'amd64' ? 'k3s' : `k3s-${ARCHITECTURE}`,
    images: `k3s-airgap-images-${ARCHITECTURE}.tar.zst`,
    upgradeImage: 'k3s-upgrade.tar',
    installer: 'install.sh',
  },
  rke2: {
    program: `rke2.linux-${ARCHITECTURE}.tar.gz`,
    images: `rke2-images-core.linux-${ARCHITECTURE}.tar.zst`,
    upgradeImage: 'rke2-upgrade.tar',
  },
} as const

export interface RealRelease {
  readonly distribution: Distribution
  readonly version: string
  readonly folder: string
}

/** How many minor versions each release is behind the newest, and how many of its own are later. */
const POSITIONS = {
  newest: { minorsBehind: 0, later: 0 },
  previousPatch: { minorsBehind: 0, later: 1 },
  oldestPatch: { minorsBehind: 0, later: 2 },
  previousMinor: { minorsBehind: 1, later: 0 },
  olderPreviousMinor: { minorsBehind: 1, later: 1 },
  oldestMinor: { minorsBehind: 2, later: 0 },
} as const

type Position = keyof typeof POSITIONS
type ReleasesAt<P extends Position> = Readonly<Record<P, RealRelease>>

export type PatchStep = ReleasesAt<'previousPatch' | 'newest'>
export type PatchReleases = PatchStep & ReleasesAt<'oldestPatch'>
export type RealReleases = Readonly<Record<Distribution, ReleasesAt<Position>>>

const ALL_POSITIONS = Object.keys(POSITIONS) as Position[]

const INSTRUCTIONS = `Set ${RELEASES_VARIABLE} to a folder with one subfolder for each release, named like v1.34.3+rke2r1, with these files:

  K3s   ${Object.values(FILES.k3s).join(', ')}
  RKE2  ${Object.values(FILES.rke2).join(', ')}

The files are on the release pages, and install.sh is in K3s's source. Save each upgrade image with a command such as:

  docker save rancher/rke2-upgrade:v1.34.3-rke2r1 -o rke2-upgrade.tar`

const unusable = (problem: string): Error => new Error(`${problem}\n\n${INSTRUCTIONS}`)

/**
 * A release is looked for only when its property is read.
 * @throws an error that says what to put into the folder
 */
export function findReleases(folder: string = process.env[RELEASES_VARIABLE] ?? ''): RealReleases {
  if (folder === '') throw unusable('These tests need releases of RKE2 and K3s.')
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw unusable(`${folder} is not a folder.`)
  return { k3s: releasesIn(resolve(folder), 'k3s'), rke2: releasesIn(resolve(folder), 'rke2') }
}

function releasesIn(folder: string, distribution: Distribution): ReleasesAt<Position> {
  const releases = {}
  for (const position of ALL_POSITIONS)
    Object.defineProperty(releases, position, { get: () => choose(folder, distribution, position) })
  return releases as ReleasesAt<Position>
}

/** The last two releases of the newest minor version, or of the one before if `minor` names it. */
export function patchStepOf(releases: ReleasesAt<Position>, minor?: string): PatchStep {
  const matches = ({ version }: RealRelease): boolean => version.startsWith(`v${minor}.`)
  if (minor === undefined || matches(releases.newest)) return releases
  if (!matches(releases.previousMinor))
    throw unusable(`${minor} is not one of the two newest minor versions in the folder.`)
  return { previousPatch: releases.olderPreviousMinor, newest: releases.previousMinor }
}

/** Images are prepared before Jest starts, so this reads the scenario's source. */
export function releasesUsedBy(file: string, releases: RealReleases): readonly RealRelease[] {
  const declaration = /const \{([^}]+)\} =\s+findReleases\(\)\.(k3s|rke2)/
  const [, names, distribution] = declaration.exec(readFileSync(file, 'utf8')) ?? []
  if (names === undefined)
    throw new Error(`${file} must name its releases, as in: const { newest } = findReleases().rke2`)
  const used = ALL_POSITIONS.filter((position) => names.split(/\W+/).includes(position))
  return used.map((position) => releases[distribution as Distribution][position])
}

function choose(folder: string, distribution: Distribution, position: Position): RealRelease {
  const versions = readdirSync(folder)
    .filter((name) => name.includes(`+${distribution}`))
    .flatMap((name) => parseVersion(name) ?? [])
    .toSorted((a, b) => compareVersions(b, a))
  const [newest] = versions
  if (newest === undefined) throw unusable(`${folder} has no release of ${distribution}.`)
  const { minorsBehind, later } = POSITIONS[position]
  const minor = newest.minor - minorsBehind
  const found = versions.filter((version) => version.minor === minor)[later]
  if (found === undefined)
    throw unusable(
      `${folder} needs ${plural(later + 1, 'release')} of ${distribution} v1.${minor}.`,
    )
  return readRelease(folder, distribution, found)
}

/** RKE2 has further archives for its CNIs and ingress controllers. */
export function imageArchivesOf({ distribution, folder }: RealRelease): readonly string[] {
  const names = readdirSync(folder).filter((name) => name.endsWith(`-${ARCHITECTURE}.tar.zst`))
  return [...names, FILES[distribution].upgradeImage].map((name) => join(folder, name))
}

/** The default image of `drover install` in the OCI layout, if the folder has it. */
export function officialNodeImage(): string | undefined {
  const folder = join(process.env[RELEASES_VARIABLE] ?? '', 'node')
  return existsSync(join(folder, 'blobs')) ? folder : undefined
}

function readRelease(parent: string, distribution: Distribution, { text }: Version): RealRelease {
  const folder = join(parent, text)
  const missing = Object.values(FILES[distribution]).filter(
    (name) => !existsSync(join(folder, name)),
  )
  if (missing.length > 0) throw unusable(`${folder} lacks ${missing.join(', ')}.`)
  return { distribution, version: text, folder }
}
