/**
 * Reads the release in the upgrade image: the new binary with its recorded checksum, and optionally
 * image tarballs.
 */
import { createHash } from 'node:crypto'
import { type ComparedBinary, ORIGIN_SUFFIX, parseOrigin } from '../../api/pods/release-origin.ts'
import type { Distribution } from '../../api/releases/version.ts'
import type { Host, ReadFiles } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'
import { architectureOf } from './elf.ts'

export interface ImageTarball {
  readonly path: string
  readonly name: string
  readonly size: number
  readonly sha256: string
}

export interface PackagedRelease {
  readonly distribution: Distribution
  /** Path in the image. */
  readonly path: string
  readonly size: number
  readonly sha256: string
  readonly architecture: string
  readonly images: readonly ImageTarball[]
  /** The images that have been looked up in the binary so far, by repository. */
  readonly linkedImages: Map<string, string | undefined>
}

const SUMS = 'SHA256SUMS'
/** The same program under its names on the release pages and in the upstream upgrade images. */
const PROGRAMS: Readonly<Record<Distribution, readonly string[]>> = {
  rke2: ['rke2', 'rke2.linux-amd64', 'rke2.linux-arm64'],
  k3s: ['k3s', 'k3s-arm64', 'k3s-armhf'],
}
export const IMAGES = /\.(?:tar|tar\.gz|tgz|tar\.zst|tzst|tar\.lz4|tar\.bz2|tbz)$/

/**
 * Reads the image's folder and checks every file against its recorded checksum.
 * @throws Refusal `BadPayload` when something is missing, truncated or unknown
 */
export async function readRelease(host: Host, folder: string): Promise<PackagedRelease> {
  const { image } = host
  const sums =
    (await sumsOfCopy(image, folder)) ??
    readSums(image.text(`${folder}/${SUMS}`), `${folder}/${SUMS}`)
  const programs = (['rke2', 'k3s'] as const).flatMap((distribution) =>
    PROGRAMS[distribution]
      .filter((name) => image.stat(`${folder}/${name}`)?.kind === 'file')
      .map((name) => ({ distribution, name })),
  )
  const [program, second] = programs
  if (program === undefined)
    throw new Refusal('BadPayload', `the upgrade image has no rke2 or k3s binary in ${folder}`)
  if (second !== undefined)
    throw new Refusal(
      'BadPayload',
      `the upgrade image must have one binary in ${folder}, but has several: ${programs.map(({ name }) => name).join(', ')}`,
    )
  const checked = async (path: string, name: string) => {
    const recorded = sums.get(name)
    if (recorded === undefined)
      throw new Refusal(
        'BadPayload',
        `${folder}/${SUMS} in the upgrade image has no checksum for ${name}`,
      )
    const sha256 = await image.sha256(path)
    const size = image.stat(path)?.size ?? 0
    if (sha256 !== recorded) {
      throw new Refusal(
        'BadPayload',
        `${path} in the upgrade image is truncated or has been modified: its checksum is ${sha256} (${size} bytes), expected ${recorded}`,
      )
    }
    return { path, name, size, sha256 }
  }
  const { path, size, sha256 } = await checked(`${folder}/${program.name}`, program.name)
  const architecture = architectureOf(image.head(path, 64))
  if (architecture === undefined)
    throw new Refusal(
      'BadPayload',
      `${path} in the upgrade image is not a Linux binary (no ELF header)`,
    )
  const images: ImageTarball[] = []
  for (const name of (image.list(`${folder}/images`) ?? []).filter((entry) => IMAGES.test(entry))) {
    images.push({ ...(await checked(`${folder}/images/${name}`, `images/${name}`)), name })
  }
  return {
    distribution: program.distribution,
    path,
    size,
    sha256,
    architecture,
    images,
    linkedImages: new Map(),
  }
}

/** Undefined unless an init container has copied the binary, and described the original. */
export function comparedBinaryOf(
  { image }: Host,
  { path, sha256 }: PackagedRelease,
): ComparedBinary | undefined {
  const statLine = image.text(`${path}${ORIGIN_SUFFIX}`) ?? ''
  if (parseOrigin(statLine) === undefined) return undefined
  return { origin: createHash('sha256').update(statLine).digest('hex'), sha256 }
}

/** Undefined unless an init container has compared its copy instead of recording a checksum. */
async function sumsOfCopy(
  image: ReadFiles,
  folder: string,
): Promise<ReadonlyMap<string, string> | undefined> {
  if (image.stat(`${folder}/${SUMS}`) !== undefined) return undefined
  for (const name of Object.keys(PROGRAMS)) {
    const path = `${folder}/${name}`
    const origin = parseOrigin(image.text(`${path}${ORIGIN_SUFFIX}`))
    if (origin === undefined) continue
    const size = image.stat(path)?.size
    if (size !== origin.size)
      throw new Refusal(
        'BadPayload',
        `${path} is an incomplete copy: it has ${size ?? 0} bytes, expected ${origin.size}`,
      )
    return new Map([[name, await image.sha256(path)]])
  }
  return undefined
}

function readSums(text: string | undefined, path: string): ReadonlyMap<string, string> {
  if (text === undefined)
    throw new Refusal('BadPayload', `cannot verify the upgrade image: ${path} is missing`)
  const sums = new Map<string, string>()
  for (const line of text.split('\n').filter((entry) => entry.trim() !== '')) {
    const match = /^([0-9a-f]{64}) [ *](?:\.\/)?(.+)$/.exec(line.trim())
    if (match === null)
      throw new Refusal('BadPayload', `invalid checksum line in ${path}: ${line.slice(0, 100)}`)
    sums.set(match[2] ?? '', match[1] ?? '')
  }
  return sums
}
