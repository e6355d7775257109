/** Fills the registry's folder, which is in the OCI layout. */
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { type Image, writeImages } from '../nodes/image.ts'
import { sha256 } from '../nodes/sum.ts'

const MEDIA = 'application/vnd.oci.image'
const TAR_MS = 600_000

/** An entry of manifest.json in an archive of `docker save`. */
interface SavedImage {
  readonly Config: string
  readonly RepoTags: readonly string[] | null
  readonly Layers: readonly string[]
}

/** Creates the folder, with images that are put together from folders. */
export function createStore(store: string, images: readonly Image[]): void {
  const archive = `${store}.tar`
  writeImages(archive, images)
  mkdirSync(store)
  execFileSync('tar', ['-C', store, '-xf', archive], { timeout: TAR_MS })
  rmSync(archive)
}

/** Adds the images in an archive of `docker save`, which may be compressed. */
export function addSavedImages(store: string, archive: string): void {
  const work = mkdtempSync(`${store}.`)
  try {
    execFileSync('tar', ['-C', work, '-xf', archive], { timeout: TAR_MS, stdio: 'pipe' })
    const saved = JSON.parse(readFileSync(join(work, 'manifest.json'), 'utf8')) as SavedImage[]
    const indexFile = join(store, 'index.json')
    const index = JSON.parse(readFileSync(indexFile, 'utf8')) as { manifests: object[] }
    for (const image of saved) {
      const manifest = addImage(store, work, image)
      for (const tag of image.RepoTags ?? []) {
        const name = tag.replace(/^(?:index\.docker\.io\/)?rancher\//, 'docker.io/rancher/')
        index.manifests.push({ ...manifest, annotations: { 'io.containerd.image.name': name } })
      }
    }
    writeFileSync(indexFile, JSON.stringify(index))
  } catch (cause) {
    throw new Error(`Cannot read the images in ${archive}: ${String(cause)}`, { cause })
  } finally {
    rmSync(work, { recursive: true })
  }
}

/** Returns the descriptor of the image's manifest. */
function addImage(store: string, work: string, image: SavedImage): object {
  const mediaType = `${MEDIA}.manifest.v1+json`
  const config = addBlob(store, join(work, image.Config), `${MEDIA}.config.v1+json`)
  const layers = image.Layers.map((name) => join(work, name)).map((file) =>
    addBlob(store, file, `${MEDIA}.layer.v1.tar${isGzip(file) ? '+gzip' : ''}`),
  )
  const file = join(mkdtempSync(join(work, 'manifest-')), 'content')
  writeFileSync(file, JSON.stringify({ schemaVersion: 2, mediaType, config, layers }))
  return addBlob(store, file, mediaType)
}

function addBlob(store: string, file: string, mediaType: string): object {
  const hash = sha256(file)
  const blob = join(store, 'blobs/sha256', hash)
  if (!existsSync(blob)) linkSync(realpathSync(file), blob)
  return { mediaType, digest: `sha256:${hash}`, size: statSync(blob).size }
}

function isGzip(path: string): boolean {
  const start = Buffer.alloc(2)
  const file = openSync(path, 'r')
  readSync(file, start)
  closeSync(file)
  return start.toString('hex') === '1f8b'
}
