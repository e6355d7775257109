/**
 * Writes the archive that `ctr images export` would, straight from containerd's content store. ctr
 * makes a gRPC call for every 32 KiB, which takes many times as long. RKE2 reads the archive's
 * `manifest.json`, and containerd's import its `index.json`.
 */
import { createHash } from 'node:crypto'
import * as z from 'zod'
import { parseStoredJson } from '../../api/state/stored-json.ts'
import { messageOf } from '../../base/errors.ts'
import { type TarFile, tarChunks } from '../../base/tar.ts'
import type { Host } from '../machine/host.ts'
import { MAX_TEXT_BYTES } from '../machine/text-limit.ts'
import { checkOwners } from '../prechecks/file-permissions.ts'
import { contentStoreIn, lastLine } from './containerd.ts'

const EXPORT_MS = 60_000
const TOO_SLOW = `the export took longer than ${EXPORT_MS / 1000} s`
const CTR_OPTIONS = ['--address', '/run/k3s/containerd/containerd.sock', '--namespace', 'k8s.io']
const INDEX_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
]

const descriptor = z.object({ digest: z.string() })
const platformSchema = z.object({ os: z.string(), architecture: z.string() })
const indexSchema = z.object({
  manifests: z.array(descriptor.extend({ platform: platformSchema.optional() })),
})
const manifestSchema = z.object({ config: descriptor, layers: z.array(descriptor) })

interface ImageExport {
  readonly dataDir: string
  /** With registry and tag. */
  readonly name: string
  readonly architecture: string
}

interface Store {
  readonly host: Host
  readonly folder: string
  /** By the monotonic clock. */
  readonly deadline: number
}

/** Does not sync the new file, and may leave a part of it when it rejects. */
export async function exportImage(host: Host, image: ImageExport, path: string): Promise<void> {
  const { dataDir, architecture } = image
  const store = { host, folder: contentStoreIn(dataDir), deadline: host.clock.mono() + EXPORT_MS }
  // crictl normalizes Docker Hub's name, and ctr does not.
  const name = image.name.replace(/^index\.docker\.io\//, 'docker.io/')
  const ctr = `${dataDir}/bin/ctr`
  const target = await findImage(host, ctr, name)
  const hasOtherRoot = host.machine.stat(`${store.folder}/${blobName(target.digest)}`) === undefined
  if (hasOtherRoot) return await exportWithCtr(host, ctr, name, path)
  const manifest = INDEX_TYPES.includes(target.mediaType)
    ? await manifestFor(store, target.digest, architecture)
    : target
  const { config, layers } = await readJson(store, manifest.digest, manifestSchema)
  const digests = new Set([target, manifest, config, ...layers].map(({ digest }) => digest))
  const annotations = {
    'io.containerd.image.name': name,
    'org.opencontainers.image.ref.name': name.slice(name.lastIndexOf(':') + 1),
  }
  const files = [
    ...[...digests].toSorted().map((digest) => blobFile(store, digest)),
    jsonFile('index.json', {
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.index.v1+json',
      manifests: [{ ...target, size: blobFile(store, target.digest).size, annotations }],
    }),
    jsonFile('manifest.json', [
      {
        Config: blobName(config.digest),
        RepoTags: [name.replace(/^docker\.io\/(?=rancher\/)/, '')],
        Layers: layers.map(({ digest }) => blobName(digest)),
      },
    ]),
    jsonFile('oci-layout', { imageLayoutVersion: '1.0.0' }),
  ]
  await host.machine.writeChunks(path, tarChunks(files))
}

async function runCtr(host: Host, ctr: string, args: readonly string[]): Promise<string> {
  checkOwners(host.machine, ctr)
  const command = [ctr, ...CTR_OPTIONS, ...args]
  const { code, stdout, stderr } = await host.runOnMachine(command, EXPORT_MS)
  if (code === 124) throw new Error(TOO_SLOW)
  if (code !== 0) throw new Error(lastLine(stderr))
  return stdout
}

/**
 * Without --local, ctr 2 can exit before it has written the whole archive (containerd's
 * core/transfer/archive). ctr 1.6 lacks the flag.
 */
async function exportWithCtr(host: Host, ctr: string, name: string, path: string): Promise<void> {
  try {
    await runCtr(host, ctr, ['images', 'export', '--local', path, name])
  } catch (error) {
    if (!messageOf(error).includes('flag provided but not defined')) throw error
    await runCtr(host, ctr, ['images', 'export', path, name])
  }
}

async function findImage(
  host: Host,
  ctr: string,
  name: string,
): Promise<{ readonly mediaType: string; readonly digest: string }> {
  const stdout = await runCtr(host, ctr, ['images', 'ls', `name==${JSON.stringify(name)}`])
  const row = stdout.split('\n').find((line) => line.startsWith(`${name} `))
  if (row === undefined) throw new Error(`"ctr images ls" does not list ${name}`)
  const [, mediaType = '', digest = ''] = row.split(/ +/)
  return { mediaType, digest }
}

/** An index also lists other platforms and attestations, whose layers containerd has not pulled. */
async function manifestFor(
  store: Store,
  index: string,
  architecture: string,
): Promise<z.infer<typeof descriptor>> {
  const { manifests } = await readJson(store, index, indexSchema)
  const manifest =
    manifests.find(
      ({ platform }) => platform?.os === 'linux' && platform.architecture === architecture,
    ) ?? manifests.find(({ platform }) => platform === undefined)
  if (manifest === undefined) throw new Error(`the image has no manifest for linux/${architecture}`)
  return manifest
}

async function readJson<T>(store: Store, digest: string, schema: z.ZodType<T>): Promise<T> {
  const { size, content } = blobFile(store, digest)
  if (size > MAX_TEXT_BYTES) throw new Error(`the manifest ${digest} exceeds 1 MiB`)
  const chunks: Uint8Array[] = []
  for await (const chunk of content) chunks.push(chunk)
  const parsed = parseStoredJson(Buffer.concat(chunks).toString('utf8'), schema)
  if (parsed.is === 'Failed') throw new Error(`cannot read the manifest ${digest}: ${parsed.error}`)
  return parsed.value
}

/** The same in the content store and in the archive. */
function blobName(digest: string): string {
  if (!/^sha256:[0-9a-f]{64}$/.test(digest))
    throw new Error(`${JSON.stringify(digest.slice(0, 80))} is not a SHA-256 digest`)
  return `blobs/${digest.replace(':', '/')}`
}

/** The blob is read and verified only when its content is used. */
function blobFile(store: Store, digest: string): TarFile & { content: AsyncIterable<Uint8Array> } {
  const name = blobName(digest)
  const path = `${store.folder}/${name}`
  const stat = store.host.machine.stat(path)
  if (stat?.kind !== 'file') throw new Error(`${path} is missing: containerd has discarded it`)
  return { name, size: stat.size, content: verifiedChunks(store, path, digest) }
}

async function* verifiedChunks(
  { host, deadline }: Store,
  path: string,
  digest: string,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  for await (const chunk of host.machine.chunks(path)) {
    if (host.clock.mono() > deadline) throw new Error(TOO_SLOW)
    hash.update(chunk)
    yield chunk
  }
  if (`sha256:${hash.digest('hex')}` !== digest)
    throw new Error(`${path} does not match its digest`)
}

function jsonFile(name: string, value: unknown): TarFile {
  const bytes = Buffer.from(JSON.stringify(value))
  return { name, size: bytes.length, content: [bytes] }
}
