import { execFileSync } from 'node:child_process'
import { expect, jest, test } from '@jest/globals'
import { exportImage } from '../../../../src/payload/images/export-image.ts'
import {
  blobOf,
  CONTENT,
  storeBlob,
  storeImage,
  storeLayers,
} from '../../../support/payload/content-store.ts'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'
import { imagesOf, type Machine } from '../../../support/payload/machine.ts'

const NAME = 'docker.io/rancher/rke2-runtime:v1'
const INDEX = 'application/vnd.oci.image.index.v1+json'
const LAYER = `${CONTENT}/${blobOf('layer')}`
const IMAGE = { dataDir: '/var/lib/rancher/rke2', name: `index.${NAME}`, architecture: 'arm64' }
const ARM = { os: 'linux', architecture: 'arm64' }
const NOT_PULLED = [
  { os: 'unknown', architecture: 'unknown' },
  { os: 'windows', architecture: 'arm64' },
  { os: 'linux', architecture: 'amd64' },
].map((platform) => ({ digest: `sha256:${'0'.repeat(64)}`, platform }))

test.each([
  [INDEX, ARM],
  [INDEX, undefined],
  ['application/vnd.docker.distribution.manifest.list.v2+json', ARM],
])('tar reads the export of a %s with the platform %j', async (mediaType, platform) => {
  const machine = rke2Machine()
  const block = '\u00FF'.repeat(512)
  const manifest = storeLayers(machine, 'layer', block, 'layer')
  const index = JSON.stringify({
    manifests: [...NOT_PULLED, { ...storeBlob(machine, manifest), platform }],
  })
  storeImage(machine, NAME, index, mediaType)

  await exportImage(machine.host, IMAGE, '/run/image.tar')

  const input = Buffer.from(machine.inodeAt('/run/image.tar')?.data ?? '', 'latin1')
  const tar = (...args: string[]): string =>
    execFileSync('tar', ['-f', '-', ...args], { input, encoding: 'latin1' })
  const blobs = [index, manifest, 'config', 'layer', block].map(blobOf).toSorted()
  expect(tar('-t').trim().split('\n')).toEqual([
    ...blobs,
    'index.json',
    'manifest.json',
    'oci-layout',
  ])
  expect(tar('-xO', blobOf(block))).toBe(block)
  expect(JSON.parse(tar('-xO', 'manifest.json'))).toEqual([
    {
      Config: blobOf('config'),
      RepoTags: ['rancher/rke2-runtime:v1'],
      Layers: ['layer', block, 'layer'].map(blobOf),
    },
  ])
  const annotations = { 'io.containerd.image.name': NAME }
  expect(JSON.parse(tar('-xO', 'index.json'))).toMatchObject({
    manifests: [{ mediaType, ...storeBlob(machine, index), size: index.length, annotations }],
  })
})

test.each<[string, (machine: Machine) => unknown]>([
  ['does not list', (machine) => storeImage(machine, `${NAME}0`)],
  [
    'no manifest for linux/arm64',
    (machine) => storeImage(machine, NAME, JSON.stringify({ manifests: NOT_PULLED }), INDEX),
  ],
  [
    'is not a SHA-256 digest',
    (machine) => storeImage(machine, NAME, '{"config":{"digest":"sha256:../a"},"layers":[]}'),
  ],
  ['invalid JSON', (machine) => storeImage(machine, NAME, '{')],
  ['exceeds 1 MiB', (machine) => storeImage(machine, NAME, ' '.repeat(2 ** 20 + 1))],
  ['has 5 bytes instead of 4', ({ state }) => state.sizes.set(LAYER, 4)],
  ['does not fit in a tar header', ({ state }) => state.sizes.set(LAYER, 2 ** 33)],
  [
    'longer than 60 s',
    ({ host }) => jest.spyOn(host.clock, 'mono').mockReturnValueOnce(0).mockReturnValue(60_001),
  ],
])('an export fails with "%s"', async (message, arrange) => {
  const machine = rke2Machine()
  storeImage(machine, NAME)
  arrange(machine)
  await expect(exportImage(machine.host, IMAGE, '/run/image.tar')).rejects.toThrow(message)
})

test.each([
  ['2.1', ['--local']],
  ['1.6', []],
])('ctr %s exports the image if containerd has another root', async (version, flags) => {
  const machine = rke2Machine()
  storeImage(machine, NAME, '{}')
  machine.host.machine.remove(`${CONTENT}/${blobOf('{}')}`)
  const runOnMachine = machine.host.runOnMachine.bind(machine.host)
  const exported: string[] = []
  jest.spyOn(machine.host, 'runOnMachine').mockImplementation(async (command, timeoutMs) => {
    if (!command.includes('export')) return runOnMachine(command, timeoutMs)
    if (version === '1.6' && command.includes('--local'))
      return { code: 1, stdout: '', stderr: 'ctr: flag provided but not defined: -local\n' }
    exported.push(...command.slice(command.indexOf('export') + 1))
    return { code: 0, stdout: '', stderr: '' }
  })
  await exportImage(machine.host, IMAGE, '/run/image.tar')
  expect(exported).toEqual([...flags, '/run/image.tar', NAME])
})

test('an incomplete archive is not staged', async () => {
  const machine = rke2Machine('server')
  carry(machine, { version: NEW })
  storeImage(machine, `docker.io/${imagesOf({ version: NEW }).runtime}`)
  jest.spyOn(machine.host.machine, 'writeChunks').mockImplementation(async (path) => {
    machine.file(path, 'half')
  })
  const { said } = await run(machine, 'prepare')
  expect(said).toContainEqual(expect.stringContaining('the archive is incomplete'))
})
