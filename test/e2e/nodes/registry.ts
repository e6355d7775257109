/** A read-only registry on the bridge, which the machines use in place of every other registry. */
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { BRIDGE_ADDRESS, REGISTRY_PORT } from './layout.ts'

interface Index {
  readonly manifests: readonly {
    readonly digest: string
    readonly annotations?: Readonly<Record<string, string>>
  }[]
}

interface Manifest {
  readonly mediaType: string
}

export interface Registry {
  /**
   * Makes each blob take this long from now on. An image that shares its layers with another one is
   * pulled with one blob.
   */
  slowDown(blobMs: number): void
  close(): void
}

/** `folder`: images in the OCI layout, annotated with their names. */
export async function startRegistry(folder: string): Promise<Registry> {
  const { manifests } = JSON.parse(readFileSync(join(folder, 'index.json'), 'utf8')) as Index
  let delayMs = 0
  const serve = async (
    { method, url = '' }: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> => {
    if (url.split('?')[0] === '/v2/') return void response.end()
    // `ns` is the registry that the image's name has.
    const [, name, kind, reference = '', host] =
      /^\/v2\/(.+)\/(manifests|blobs)\/([^?]+)\?ns=(?:index\.)?(.+)/.exec(url) ?? []
    const image = `${host}/${name}:${reference}`
    const named = manifests.find(({ annotations = {} }) =>
      Object.values(annotations).includes(image),
    )
    const digest = reference.startsWith('sha256:') ? reference : (named?.digest ?? '')
    const file = join(folder, 'blobs', digest.replace(':', '/'))
    if (digest === '' || !existsSync(file)) return void response.writeHead(404).end()
    if (kind === 'blobs') await setTimeout(delayMs, undefined, { ref: false })
    response.writeHead(200, {
      'content-type':
        kind === 'blobs'
          ? 'application/octet-stream'
          : (JSON.parse(readFileSync(file, 'utf8')) as Manifest).mediaType,
      'content-length': statSync(file).size,
      'docker-content-digest': digest,
    })
    if (method === 'HEAD') return void response.end()
    // A machine may stop in the middle of a download.
    pipeline(createReadStream(file, { highWaterMark: 1024 * 1024 }), response, () => {})
  }
  const server = createServer((request, response) => void serve(request, response))
  await new Promise<void>((resolve) => server.listen(REGISTRY_PORT, BRIDGE_ADDRESS, resolve))
  return {
    slowDown(blobMs) {
      delayMs = blobMs
    },
    close() {
      server.closeAllConnections()
      server.close()
    },
  }
}
