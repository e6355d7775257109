/**
 * Builds container images without a builder: archives in the OCI layout, as `ctr images import`
 * accepts them.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

export interface Image {
  /** Name with registry and tag. */
  readonly name: string
  /** Folders, the lowest layer first. A folder that several images share is stored once. */
  readonly layers: readonly string[]
  readonly entrypoint: readonly string[]
  /** Default arguments, which a pod may override. Default: none. */
  readonly cmd?: readonly string[]
  /** Environment variables as `NAME=VALUE`, in addition to PATH. */
  readonly env?: readonly string[]
  /** As `UID:GID`. Default: root. */
  readonly user?: string
}

interface Blob {
  readonly mediaType: string
  readonly digest: string
  readonly size: number
}

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' }
/** This machine's, as images name it. */
export const ARCHITECTURE = ARCHITECTURES[process.arch] ?? process.arch
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

export function writeImages(archive: string, images: readonly Image[]): void {
  const work = mkdtempSync(`${archive}.`)
  try {
    const blobs = join(work, 'blobs/sha256')
    mkdirSync(blobs, { recursive: true })
    const add = (mediaType: string, content: Buffer): Blob => {
      const hash = createHash('sha256').update(content).digest('hex')
      writeFileSync(join(blobs, hash), content)
      return {
        mediaType: `application/vnd.oci.image.${mediaType}`,
        digest: `sha256:${hash}`,
        size: content.length,
      }
    }
    const addJson = (mediaType: string, content: object): Blob =>
      add(`${mediaType}+json`, Buffer.from(JSON.stringify(content)))
    const layers = new Map<string, Blob>()
    const layer = (folder: string): Blob => {
      const known = layers.get(folder) ?? add('layer.v1.tar', pack(folder, join(work, 'layer.tar')))
      layers.set(folder, known)
      return known
    }
    const manifests = images.map((image) => {
      const stack = image.layers.map(layer)
      const config = addJson('config.v1', {
        os: 'linux',
        architecture: ARCHITECTURE,
        config: {
          Entrypoint: image.entrypoint,
          Cmd: image.cmd ?? [],
          User: image.user,
          Env: [`PATH=${PATH}`, ...(image.env ?? [])],
        },
        rootfs: { type: 'layers', diff_ids: stack.map(({ digest }) => digest) },
        // A builder refuses a base image without an entry for each layer.
        history: image.layers.map((folder) => ({ created_by: basename(folder) })),
      })
      const mediaType = 'application/vnd.oci.image.manifest.v1+json'
      return {
        ...addJson('manifest.v1', { schemaVersion: 2, mediaType, config, layers: stack }),
        annotations: { 'io.containerd.image.name': image.name },
      }
    })
    writeFileSync(join(work, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }))
    writeFileSync(join(work, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }))
    execFileSync('tar', ['-C', work, '-cf', `${archive}.new`, 'oci-layout', 'index.json', 'blobs'])
    renameSync(`${archive}.new`, archive)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Packs a folder. The same folder always gives the same bytes. */
function pack(folder: string, file: string): Buffer {
  execFileSync('tar', [
    '-C',
    folder,
    '--sort=name',
    '--mtime=@0',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '-cf',
    file,
    '.',
  ])
  const content = readFileSync(file)
  rmSync(file)
  return content
}
