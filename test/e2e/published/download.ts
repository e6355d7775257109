/** Downloads releases in the form that test:distributions reads. Complete files are kept. */
import { createHash } from 'node:crypto'
import { createReadStream, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type Distribution, toTagForm, type Version } from '../../../src/api/releases/version.ts'
import { FILES } from '../distributions/releases.ts'
import { ARCHITECTURE } from '../nodes/image.ts'
import type { Sources } from './sources.ts'
import { fetchFile, fetchImage, fetchText } from './transfer.ts'

export interface Downloads {
  readonly sources: Sources
  readonly cache: string
  readonly say: (text: string) => void
}

const ASSETS: Readonly<Record<Distribution, readonly string[]>> = {
  k3s: [FILES.k3s.program, FILES.k3s.images],
  // The core archive has a new cluster's ingress controller: ingress-nginx, and from v1.36 Traefik
  // (scripts/build-images in rancher/rke2).
  rke2: [FILES.rke2.program, FILES.rke2.images, `rke2-images-canal.linux-${ARCHITECTURE}.tar.zst`],
}

export const sumsUrl = ({ files }: Sources, { text }: Version): string =>
  `${files}/${encodeURIComponent(text)}/sha256sum-${ARCHITECTURE}.txt`

/** Returns the release's folder. */
export async function downloadRelease(version: Version, downloads: Downloads): Promise<string> {
  const { sources, cache, say } = downloads
  const { distribution, text } = version
  const folder = join(cache, text)
  say(`downloading what is missing in ${folder}`)
  await downloadChecked(sumsUrl(sources, version), ASSETS[distribution], folder)
  if (distribution === 'k3s') {
    const { installer } = FILES.k3s
    const sums = `${sources.repository}/${encodeURIComponent(text)}/${installer}.sha256sum`
    await downloadChecked(sums, [installer], folder)
  }
  const image = `rancher/${distribution}-upgrade:${toTagForm(text)}`
  await createOnce(join(folder, FILES[distribution].upgradeImage), (unfinished) =>
    fetchImage(sources.registry, image, `docker-archive:${unfinished}:${image}`),
  )
  return folder
}

/** Returns a folder in the OCI layout. The image's digest names an index of all platforms. */
export async function downloadNodeImage(image: string, downloads: Downloads): Promise<string> {
  const sum = /^node:[^@]+@sha256:(\w+)$/.exec(image)?.[1]
  if (sum === undefined)
    throw new Error(`Expected an image like node:TAG@DIGEST, but got ${image}.`)
  const folder = join(downloads.cache, `node-${sum}`)
  await createOnce(folder, (unfinished) => {
    downloads.say(`downloading ${image}`)
    const source = `library/node@sha256:${sum}`
    const options = ['--all', '--preserve-digests']
    return fetchImage(downloads.sources.registry, source, `oci:${unfinished}`, options)
  })
  return folder
}

/** @param list the URL of sha256sum's output for the files beside it */
async function downloadChecked(
  list: string,
  names: readonly string[],
  folder: string,
): Promise<void> {
  const lines = (await fetchText(list)).matchAll(/^([0-9a-f]{64}) [ *](\S+)/gm)
  const sums = new Map([...lines].map(([, sum, path = '']) => [basename(path), sum]))
  for (const name of names) {
    const expected = sums.get(name)
    if (expected === undefined) throw new Error(`${list} has no sum for ${name}.`)
    const file = join(folder, name)
    if (existsSync(file) && (await sumOfLargeFile(file)) !== expected) rmSync(file)
    await createOnce(file, async (unfinished) => {
      const url = new URL(name, list).href
      await fetchFile(url, unfinished)
      const found = await sumOfLargeFile(unfinished)
      if (found !== expected)
        throw new Error(`${url} has the sum ${found}, but ${basename(list)} says ${expected}.`)
    })
  }
}

async function sumOfLargeFile(file: string): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer)
  return hash.digest('hex')
}

/** Creates a file or folder unless it exists. It gets its name only when it is complete. */
async function createOnce(
  path: string,
  create: (unfinished: string) => Promise<void>,
): Promise<void> {
  if (existsSync(path)) return
  const unfinished = `${path}.unfinished`
  const discard = (): void => rmSync(unfinished, { recursive: true, force: true })
  mkdirSync(dirname(path), { recursive: true })
  // A killed run may have left it.
  discard()
  try {
    await create(unfinished)
    renameSync(unfinished, path)
  } finally {
    discard()
  }
}
