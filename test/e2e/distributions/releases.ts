/** Finds the releases of RKE2 and K3s in the folder that the user provides. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import {
  compareVersions,
  type Distribution,
  parseVersion,
  type Version,
} from '../../../src/api/releases/version.ts'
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

export type PatchReleases = Readonly<
  Record<'oldestPatch' | 'previousPatch' | 'newest', RealRelease>
>

export interface RealReleases {
  readonly k3s: PatchReleases
  readonly rke2: PatchReleases &
    Readonly<Record<'previousMinor' | 'olderPreviousMinor' | 'oldestMinor', RealRelease>>
}

const INSTRUCTIONS = `Set ${RELEASES_VARIABLE} to a folder with one subfolder for each release, named like v1.34.3+rke2r1:

  K3s   three patch releases of one minor version, each with
        ${Object.values(FILES.k3s).join(', ')}
  RKE2  three patch releases of one minor version, two of the one before, and one before that, each with
        ${Object.values(FILES.rke2).join(', ')}

The files are on the release pages, and install.sh is in K3s's source. Save each upgrade image with a command such as:

  docker save rancher/rke2-upgrade:v1.34.3-rke2r1 -o rke2-upgrade.tar`

const unusable = (problem: string): Error => new Error(`${problem}\n\n${INSTRUCTIONS}`)

/** @throws an error that says what to put into the folder */
export function findReleases(folder: string = process.env[RELEASES_VARIABLE] ?? ''): RealReleases {
  if (folder === '') throw unusable('These tests need releases of RKE2 and K3s.')
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw unusable(`${folder} is not a folder.`)
  const k3s = choose(resolve(folder), 'k3s')
  const rke2 = choose(resolve(folder), 'rke2')
  return {
    k3s: patchesOf(k3s),
    rke2: {
      ...patchesOf(rke2),
      previousMinor: rke2.earlier(1),
      olderPreviousMinor: rke2.earlier(1, 1),
      oldestMinor: rke2.earlier(2),
    },
  }
}

const patchesOf = (choice: Choice): PatchReleases => ({
  newest: choice.newest,
  previousPatch: choice.earlier(0),
  oldestPatch: choice.earlier(0, 1),
})

interface Choice {
  readonly newest: RealRelease
  /** The latest of the other releases that are this many minor versions behind, after `skipped`. */
  earlier(minorsBehind: number, skipped?: number): RealRelease
}

function choose(folder: string, distribution: Distribution): Choice {
  const [newest, ...others] = readdirSync(folder)
    .filter((name) => name.includes(`+${distribution}`))
    .flatMap((name) => parseVersion(name) ?? [])
    .toSorted((a, b) => compareVersions(b, a))
  if (newest === undefined) throw unusable(`${folder} has no release of ${distribution}.`)
  return {
    newest: readRelease(folder, distribution, newest),
    earlier(minorsBehind, skipped = 0) {
      const minor = newest.minor - minorsBehind
      const found = others.filter((version) => version.minor === minor)[skipped]
      if (found === undefined)
        throw unusable(
          `${folder} has no ${skipped === 0 ? '' : 'second '}release of v1.${minor} before ${newest.text}.`,
        )
      return readRelease(folder, distribution, found)
    },
  }
}

function readRelease(parent: string, distribution: Distribution, { text }: Version): RealRelease {
  const folder = join(parent, text)
  const missing = Object.values(FILES[distribution]).filter(
    (name) => !existsSync(join(folder, name)),
  )
  if (missing.length > 0) throw unusable(`${folder} lacks ${missing.join(', ')}.`)
  return { distribution, version: text, folder }
}
