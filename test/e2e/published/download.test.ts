/** `npm run test:published` up to its scenarios, with the real curl and skopeo. */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import type { ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import type { Distribution } from '../../../src/api/releases/version.ts'
import { addSavedImages, createStore } from '../distributions/image-store.ts'
import { FILES } from '../distributions/releases.ts'
import { ARCHITECTURE } from '../nodes/image.ts'
import { type Run, testPublished } from './run.ts'
import { sourcesOf } from './sources.ts'
import { LAYER_DIGEST, startUpstream, type Upstream } from './upstream.ts'

const BEFORE = 'v1.35.1+rke2r3'
const STABLE = 'v1.35.3+rke2r1'
const FIRST = 'v1.36.0+rke2r1'
const VERSIONS = [
  'v1.35.0+rke2r1',
  'v1.35.1+rke2r1',
  BEFORE,
  STABLE,
  FIRST,
  'v1.35.2+k3s1',
  'v1.35.3+k3s1',
]
const SUMS = `sha256sum-${ARCHITECTURE}.txt`
const CANAL = `rke2-images-canal.linux-${ARCHITECTURE}.tar.zst`

const say = jest.fn<Run['say']>()
const runScenarios = jest.fn<Run['runScenarios']>()
let upstream: Upstream
let folder: string

const cached = (...path: readonly string[]): string => join(folder, 'cache', ...path)
/** A copy of the folder that the last scenarios were given. */
const given = (...path: readonly string[]): string => join(folder, 'given', ...path)

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'drover-download-'))
  upstream = await startUpstream(VERSIONS, {
    stable: STABLE,
    'v1.35': STABLE,
    latest: FIRST,
    empty: '',
  })
  jest.resetAllMocks()
  runScenarios.mockImplementation((_, env) => {
    const releases = env['DROVER_TEST_RELEASES']!
    rmSync(given(), { recursive: true, force: true })
    for (const name of readdirSync(releases))
      cpSync(realpathSync(join(releases, name)), given(name), { recursive: true })
    return true
  })
})
afterEach(() => {
  upstream.close()
  rmSync(folder, { recursive: true })
})

const run = (distribution: Distribution, ...names: readonly string[]): Promise<void> =>
  testPublished(distribution, names, {
    sources: sourcesOf(distribution, upstream.env),
    cache: cached(),
    nodeImage: `node:26@${upstream.nodeDigest}`,
    say,
    runScenarios,
  })

test.each([
  { distribution: 'rke2', names: [], from: BEFORE, to: STABLE, more: [CANAL], first: 'charts' },
  {
    distribution: 'k3s',
    names: ['v1.35.3-k3s1'],
    from: 'v1.35.2+k3s1',
    to: 'v1.35.3+k3s1',
    more: [],
    first: 'applications',
  },
] as const)('the scenarios get $to, $from and the Node.js image', async (row) => {
  const { distribution, names, from, to, more, first } = row
  const files = FILES[distribution]

  await run(distribution, ...names)

  expect(runScenarios.mock.calls).toEqual([
    [
      [`${distribution}-${first}.test.ts`, `${distribution}-install.test.ts`],
      { DROVER_TEST_RELEASES: expect.any(String), DROVER_TEST_ADD_ONS: 'default' },
    ],
  ])
  expect(readdirSync(given())).toEqual(['node', from, to])
  for (const version of [from, to]) {
    expect(new Set(readdirSync(given(version)))).toEqual(
      new Set([...Object.values(files), ...more]),
    )
    expect(readFileSync(given(version, files.program), 'utf8')).toBe(
      `${files.program} of ${version}`,
    )
  }
  expect(readdirSync(given('node/blobs/sha256')).map((sum) => `sha256:${sum}`)).toEqual(
    expect.arrayContaining([upstream.nodeDigest, LAYER_DIGEST]),
  )
  const store = join(folder, 'store')
  createStore(store, [])
  addSavedImages(store, given(to, files.upgradeImage))
  expect(readFileSync(join(store, 'index.json'), 'utf8')).toContain(
    `"docker.io/rancher/${distribution}-upgrade:${to.replace('+', '-')}"`,
  )
})

test('each release is tested once and without newer ones, also after a failure', async () => {
  runScenarios.mockReturnValueOnce(false)

  await expect(run('rke2', 'stable', 'v1.35', BEFORE)).rejects.toThrow(`failed for ${STABLE}.`)

  expect(runScenarios).toHaveBeenCalledTimes(2)
  expect(readdirSync(given())).toEqual(['node', 'v1.35.0+rke2r1', BEFORE])
})

test('while the latest minor version has one release, the one before is tested', async () => {
  await run('rke2', 'latest')

  expect(say).toHaveBeenCalledWith(expect.stringContaining('Testing v1.35 instead.'))
  expect(readdirSync(given())).toEqual(['node', BEFORE, STABLE])
})

const other = (response: ServerResponse): void => void response.end('other')
const otherLayer = (response: ServerResponse): void =>
  void response.end(gzipSync(Buffer.alloc(1024, 1)))
const forbidden = (response: ServerResponse): void => void response.writeHead(403).end()
const cutOff = (response: ServerResponse): void =>
  void response.writeHead(200, { 'content-length': 99 }).write('half', () => response.destroy())

test.each([
  ['a wrong sum', `/storage/${STABLE}/${CANAL}`, other, /canal\S+ has the sum d9298a10\w+, but/],
  ['a missing sum', `/storage/${STABLE}/${SUMS}`, other, /has no sum for rke2.linux/],
  ['half a file', `/storage/${STABLE}/${CANAL}`, cutOff, /Cannot download \S+canal/],
  [
    'a wrong layer',
    `/v2/rancher/rke2-upgrade/blobs/${LAYER_DIGEST}`,
    otherLayer,
    /Digest did not match/i,
  ],
  [
    'a wrong layer of Node.js',
    `/v2/library/node/blobs/${LAYER_DIGEST}`,
    otherLayer,
    /Digest did not match/i,
  ],
  ['an unreadable earlier release', `/storage/${BEFORE}/${SUMS}`, forbidden, /HTTP 403/],
])('%s stops the run, and leaves nothing unfinished', async (_, path, respond, message) => {
  upstream.routes.set(path, respond)

  await expect(run('rke2')).rejects.toThrow(message)

  expect(readdirSync(folder, { recursive: true }).join()).not.toContain('unfinished')
  expect(runScenarios).not.toHaveBeenCalled()
})

test("K3s's installer is not kept with a wrong sum", async () => {
  upstream.routes.set('/storage/v1.35.3+k3s1/install.sh', other)

  await expect(run('k3s', 'v1.35.3+k3s1')).rejects.toThrow('install.sh has the sum')

  expect(existsSync(cached('v1.35.3+k3s1/install.sh'))).toBe(false)
})

test('another run downloads only what is unfinished or damaged', async () => {
  await run('rke2')
  writeFileSync(cached(BEFORE, CANAL), 'damaged')
  rmSync(cached(STABLE, 'rke2-upgrade.tar'))
  writeFileSync(cached(STABLE, 'rke2-upgrade.tar.unfinished'), 'half')
  upstream.requested.length = 0

  await run('rke2')

  expect(upstream.requested.filter((path) => /storage.*tar|manifests\/v|node/.test(path))).toEqual([
    `/storage/${BEFORE}/${CANAL}`,
    '/v2/rancher/rke2-upgrade/manifests/v1.35.3-rke2r1',
  ])
})

test.each([
  ['v1.35.3', /neither a channel nor a full version of rke2/],
  ['v1.35.3+k3s1', /neither a channel nor a full version of rke2/],
  ['v1.35.9+rke2r1', /is not published/],
  [FIRST, /v1.36 has no earlier patch release/],
  ['stabel', /channels\/stabel: .*404/],
  ['empty', /does not redirect to a release/],
])('%s is refused before any download', async (name, message) => {
  await expect(run('rke2', 'stable', name)).rejects.toThrow(message)
  expect(existsSync(cached())).toBe(false)
})

test('an empty address does not mean the public one', () => {
  expect(() => sourcesOf('k3s', { DROVER_TEST_FILES_URL: '' })).toThrow(
    'DROVER_TEST_FILES_URL must be',
  )
})
