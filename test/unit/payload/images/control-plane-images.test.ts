import { gzipSync } from 'node:zlib'
import { expect, test } from '@jest/globals'
import { BINARY, carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { imagesOf, type Machine } from '../../../support/payload/machine.ts'
import { archiveOf, entry } from './archive.ts'

const MINOR = 'v1.34.1+rke2r1'
const FOLDER = '/var/lib/rancher/rke2/agent/images'
const CONFIG = '/etc/rancher/rke2/config.yaml'
const { 'kube-apiserver': KUBERNETES, runtime: RUNTIME } = imagesOf({ version: MINOR })

/** Its layer mentions the needed image, which must not count. */
const archive = (image: string): string =>
  entry('layer.tar', `"${KUBERNETES}"`.repeat(20)) + archiveOf(image)

const gzipped = (text: string): string => gzipSync(Buffer.from(text, 'latin1')).toString('latin1')

/** Has the archive from its installation, and its registry lacks the image. */
function server(image = KUBERNETES, version = MINOR): Machine {
  const machine = rke2Machine('server', OLD, undefined, 'mirror.example/')
  machine.file(CONFIG, 'system-default-registry: mirror.example\n')
  machine.file(`${FOLDER}/first.tar`, archive(imagesOf({ version: OLD })['kube-apiserver']))
  machine.state.missing.push(`mirror.example/${image}`)
  carry(machine, { version })
  return machine
}

test.each([
  ['prepare', KUBERNETES],
  ['upgrade', KUBERNETES],
  ['prepare', RUNTIME],
] as const)('%s refuses a minor step without %s', async (command, image) => {
  const machine = server(image)
  const { result } = await run(machine, command)
  expect(result.result).toBe('ImageMissing')
  expect(result.message).toMatch(new RegExp(`${image}.*not found.*DROVER_PAYLOAD_NO_IMAGE_CHECK`))
  expect(machine.inodeAt(BINARY)?.data).toContain(OLD)
})

test('so does a registry that does not answer', async () => {
  const machine = server('another')
  machine.state.pullMs = 3_600_000
  expect((await run(machine, 'prepare')).result.message).toMatch(/cannot be pulled.*took longer/)
})

test.each([
  ['new.tar', archive(KUBERNETES), 'ready for'],
  ['new.tgz', gzipped(archive(`docker.io/${KUBERNETES}`)), 'ready for'],
  ['other.tar', archive(`${KUBERNETES}1`), 'nor in an archive'],
  ['new.tar.part', archive(KUBERNETES), 'nor in an archive'],
  ['cut.tar', archive(KUBERNETES).slice(0, -1024), 'cut.tar: it is incomplete'],
  ['cut.tar.gz', gzipped(archive(KUBERNETES)).slice(0, -9), 'unexpected end of file'],
  ['page.tar', '<html>'.repeat(100), 'page.tar: it is not a tar archive'],
  ['empty.tar.zst', '', 'cannot read'],
])('with the archive %s', async (name, data, message) => {
  const machine = server()
  machine.file(`${FOLDER}/${name}`, data)
  expect((await run(machine, 'prepare')).result.message).toContain(message)
})

test.each([
  ['bz2', 'tar'],
  ['lz4', 'tar -I lz4'],
])("the machine's tar reads %s", async (format, tar) => {
  const machine = server()
  machine.file(`${FOLDER}/new.tar.${format}`, 'packed')
  const stdout = JSON.stringify([{ RepoTags: [KUBERNETES] }])
  machine.state.programs.set(`${tar} -xOf ${FOLDER}/new.tar.${format}`, { code: 0, stdout })
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
})

test.each([
  ['kube-apiserver-image: own.example/api:2', 'own.example/api:2'],
  ['system-default-registry: new.example', `new.example/${KUBERNETES}`],
  ['prime: true', `registry.rancher.com/${KUBERNETES}`],
])('with %s, that image counts', async (config, image) => {
  const machine = server()
  machine.file(CONFIG, config)
  machine.state.missing.push(image)
  expect((await run(machine, 'prepare')).result.message).toContain(`needs ${image},`)
  machine.state.missing.pop()
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
})

test('a patch release and --no-image-check leave the pull to RKE2', async () => {
  const patch = server(imagesOf({ version: NEW }).runtime, NEW)
  expect((await run(patch, 'prepare')).result.result).toBe('Prepared')
  expect((await run(server(), 'prepare', { imageCheck: false })).result.result).toBe('Prepared')
})

test.each(['kube-apiserver', 'pause'])('an unpacked runtime is no %s image', async (part) => {
  const image = 'own.example/same-tag:v1.34.1-rke2r1'
  const machine = server(RUNTIME)
  machine.folder('/var/lib/rancher/rke2/data/v1.34.1-rke2r1-0123456789ab')
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  machine.file(CONFIG, `${part}-image: ${image}`)
  machine.state.missing.push(image)
  expect((await run(machine, 'prepare')).result.message).toContain(`needs ${image},`)
})
