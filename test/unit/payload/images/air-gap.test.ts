/** From a release server through upgrade-image/fetch-release.sh to the node's image folder. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { rke2Machine, run } from '../../../support/payload/kit.ts'
import { program, sha256 } from '../../../support/payload/machine.ts'

const VERSION = 'v1.36.3+rke2r1'
const MAIN = 'rke2-images.linux-amd64.tar.zst'
const NGINX = 'rke2-images-ingress-nginx.linux-amd64.tar.zst'
const SUMS = 'sha256sum-amd64.txt'
const RELEASE: Readonly<Record<string, string>> = {
  'rke2.linux-amd64': program({ version: VERSION }),
  [MAIN]: 'main images',
  [NGINX]: 'nginx images',
  'rke2-images-ingress-nginx.linux-amd64.tar.gz': 'nginx images, with gzip',
  'rke2-images-cilium.linux-amd64.tar.zst': 'cilium images',
}

/** Replaces curl, because these tests need only Node.js. The last arguments are `FILE URL`. */
const CURL = `#!${process.execPath}
const [file, url] = process.argv.slice(-2)
require('node:http').get(url, (response) => {
  if (response.statusCode !== 200) process.exit(22)
  response.pipe(require('node:fs').createWriteStream(file))
})
`

const sumsOf = (files: Readonly<Record<string, string>>): string =>
  Object.entries(files)
    .map(([name, data]) => `${sha256(data)}  ${name}\n`)
    .join('')

let folder: string
let server: Server
let served: Record<string, string | undefined>

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'drover-air-gap-'))
  mkdirSync(join(folder, 'opt'))
  writeFileSync(join(folder, 'curl'), CURL, { mode: 0o755 })
  served = { ...RELEASE, [SUMS]: sumsOf(RELEASE) }
  server = createServer(({ url = '' }, response) => {
    const data = served[url.replace('/rancher/rke2/releases/download/v1.36.3%2Brke2r1/', '')]
    response.writeHead(data === undefined ? 404 : 200).end(data ?? '', 'latin1')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
})

afterEach(() => {
  server.close()
  rmSync(folder, { recursive: true })
})

/** Returns the names of the image archives. */
async function build(env: Readonly<Record<string, string>> = {}): Promise<string[]> {
  const script = readFileSync('upgrade-image/fetch-release.sh', 'utf8')
  await promisify(execFile)('sh', ['-c', script.replaceAll('/tmp/sums', join(folder, 'sums'))], {
    cwd: join(folder, 'opt'),
    env: {
      PATH: `${folder}:${process.env['PATH']}`,
      RELEASES: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      SHA256: Object.values(RELEASE).map(sha256).join(' '),
      DISTRIBUTION: 'rke2',
      VERSION,
      TARGETARCH: 'amd64',
      WITH_IMAGES: 'yes',
      ...env,
    },
  })
  return readdirSync(join(folder, 'opt/images')).toSorted()
}

const failure = (): Promise<string> =>
  build().then(
    () => 'no failure',
    ({ stdout, stderr }) => stdout + stderr,
  )

test('an upgrade to v1.36 puts the ingress-nginx archive on the node', async () => {
  const archives = await build()
  const machine = rke2Machine('agent', 'v1.35.7+rke2r1')
  for (const name of ['rke2', 'SHA256SUMS', ...archives.map((archive) => `images/${archive}`)])
    machine.carried(`/opt/${name}`, readFileSync(join(folder, 'opt', name), 'latin1'))

  expect((await run(machine)).result.result).toBe('Upgraded')

  const images = '/var/lib/rancher/rke2/agent/images'
  expect(
    machine.names(images).map((name) => [name, machine.inodeAt(`${images}/${name}`)?.data]),
  ).toEqual([
    ['rke2-images-ingress-nginx.linux-amd64.drover-v1.36.3-rke2r1.tar.zst', 'nginx images'],
    ['rke2-images.linux-amd64.drover-v1.36.3-rke2r1.tar.zst', 'main images'],
  ])
})

test('a release without that archive needs only the main one', async () => {
  const { [NGINX]: _, ...earlier } = RELEASE
  served = { ...earlier, [SUMS]: sumsOf(earlier) }
  expect(await build()).toEqual([MAIN])
})

test('WITHOUT_INGRESS_NGINX leaves it out', async () => {
  expect(await build({ WITHOUT_INGRESS_NGINX: 'yes' })).toEqual([MAIN])
})

test('a mirror that lacks it fails the build', async () => {
  served[NGINX] = undefined
  expect(await failure()).toMatch(/cannot download rke2-images-ingress-nginx.*\n.*WITHOUT_INGRESS/)
})

test('a damaged archive fails the build', async () => {
  served[NGINX] = 'nginx ima'
  expect(await failure()).toContain(`images/${NGINX}: FAILED`)
})

test('an archive that was replaced together with its checksum fails the build', async () => {
  const replaced = { ...RELEASE, [NGINX]: 'replaced' }
  served = { ...replaced, [SUMS]: sumsOf(replaced) }
  expect(await failure()).toContain(`${NGINX} has the checksum ${sha256('replaced')}, which is not`)
})
