/** A copy of upstream's layout on loopback: channels, release pages, the repository and a registry. */
import { createHash } from 'node:crypto'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { gzipSync } from 'node:zlib'
import { ARCHITECTURE } from '../nodes/image.ts'

type Routes = Map<string, (response: ServerResponse) => void>

export interface Upstream {
  readonly env: Readonly<Record<string, string>>
  /** By their decoded paths. */
  readonly routes: Routes
  readonly requested: string[]
  readonly nodeDigest: string
  close(): void
}

const MEDIA = 'application/vnd.oci.image'
/** An empty tar archive. */
const LAYER = Buffer.alloc(1024)

const sum = (content: string | Buffer): string => createHash('sha256').update(content).digest('hex')

export const LAYER_DIGEST = `sha256:${sum(gzipSync(LAYER))}`

export async function startUpstream(
  versions: readonly string[],
  channels: Readonly<Record<string, string>>,
): Promise<Upstream> {
  const routes: Routes = new Map()
  routes.set('/v2/', (response) => response.end())
  for (const version of versions) addRelease(routes, version)
  for (const [name, version] of Object.entries(channels))
    addRedirect(routes, `/channels/${name}`, `/releases/tag/${encodeURIComponent(version)}`)
  const requested: string[] = []
  const server = createServer(({ url = '' }, response) => {
    const path = decodeURIComponent(url)
    requested.push(path)
    const respond = routes.get(path)
    if (respond === undefined) response.writeHead(404).end()
    else respond(response)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    env: {
      DROVER_TEST_CHANNELS_URL: `${url}/channels`,
      DROVER_TEST_FILES_URL: `${url}/releases/download/`,
      DROVER_TEST_REPOSITORY_URL: `${url}/raw`,
      DROVER_TEST_REGISTRY_URL: url,
    },
    routes,
    requested,
    nodeDigest: addImage(routes, 'library/node', '26'),
    close: () => void server.close(),
  }
}

function addRedirect(routes: Routes, path: string, location: string): void {
  routes.set(path, (response) => response.writeHead(302, { location }).end())
}

const ASSETS = {
  k3s: [
    ...['tar', 'tar.gz', 'tar.zst'].map((ending) => `k3s-airgap-images-${ARCHITECTURE}.${ending}`),
    'k3s',
    'k3s-arm64',
  ],
  rke2: [
    ...['canal', 'cilium', 'core'].map(
      (part) => `rke2-images-${part}.linux-${ARCHITECTURE}.tar.zst`,
    ),
    `rke2.linux-${ARCHITECTURE}`,
    `rke2.linux-${ARCHITECTURE}.tar.gz`,
  ],
}

function addRelease(routes: Routes, version: string): void {
  const distribution = version.includes('k3s') ? 'k3s' : 'rke2'
  const addFiles = (folder: string, list: string, names: readonly string[]): void => {
    const files = new Map(names.map((name) => [name, `${name} of ${version}`]))
    files.set(list, [...files].map(([name, text]) => `${sum(text)}  ${name}\n`).join(''))
    for (const [name, text] of files) {
      addRedirect(routes, `${folder}/${version}/${name}`, `/storage/${version}/${name}`)
      routes.set(`/storage/${version}/${name}`, (response) => response.end(text))
    }
  }
  addFiles('/releases/download', `sha256sum-${ARCHITECTURE}.txt`, ASSETS[distribution])
  if (distribution === 'k3s') addFiles('/raw', 'install.sh.sha256sum', ['install.sh'])
  addImage(routes, `rancher/${distribution}-upgrade`, version.replace('+', '-'))
}

/** Returns the digest of an index that also has an attestation, as those of Docker's builder do. */
function addImage(routes: Routes, name: string, tag: string): string {
  const add = (kind: 'blobs' | 'manifests', mediaType: string, value: object, alias?: string) => {
    const content = Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value, null, 2))
    const digest = `sha256:${sum(content)}`
    for (const reference of [digest, alias ?? digest])
      routes.set(`/v2/${name}/${kind}/${reference}`, (response) =>
        response.setHeader('content-type', mediaType).end(content),
      )
    return { mediaType, digest, size: content.length }
  }
  const addManifest = (platform: object, layer: object): object => {
    const rootfs = { type: 'layers', diff_ids: [`sha256:${sum(LAYER)}`] }
    const config = add('blobs', `${MEDIA}.config.v1+json`, { ...platform, rootfs })
    const mediaType = `${MEDIA}.manifest.v1+json`
    const manifest = { schemaVersion: 2, mediaType, config, layers: [layer] }
    return { ...add('manifests', mediaType, manifest), platform }
  }
  const files = add('blobs', `${MEDIA}.layer.v1.tar+gzip`, gzipSync(LAYER))
  const attestation = add('blobs', 'application/vnd.in-toto+json', { subject: [] })
  const manifests = [
    addManifest({ os: 'linux', architecture: ARCHITECTURE }, files),
    addManifest({ os: 'unknown', architecture: 'unknown' }, attestation),
  ]
  const mediaType = `${MEDIA}.index.v1+json`
  return add('manifests', mediaType, { schemaVersion: 2, mediaType, manifests }, tag).digest
}
