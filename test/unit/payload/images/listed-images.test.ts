import { expect, test } from '@jest/globals'
import { parsePayloadResult } from '../../../../src/api/pods/payload-result.ts'
import { DEFAULTS } from '../../../../src/payload/options.ts'
import { runImageCheck } from '../../../../src/payload/run.ts'
import { rke2Machine } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'
import { DATA, k3sMachine } from '../k3s-machine.ts'
import { archiveOf } from './archive.ts'

const RKE2 = '/var/lib/rancher/rke2'
const FOLDER = `${RKE2}/agent/images`
const DNS = 'mirror.example/rancher/hardened-coredns:v2'
const PAUSE = 'mirror.example/rancher/mirrored-pause:3.6'
const RUNTIME = 'mirror.example/rancher/rke2-runtime:v1.40.0-rke2r1'

async function check({ host, state }: Machine, ...images: readonly string[]) {
  const run = { options: DEFAULTS, say: () => {}, signal: new AbortController().signal }
  const code = await runImageCheck(host, run, images)
  return { code, ...parsePayloadResult(state.messages.at(-1) ?? '') }
}

function withoutRegistry(): Machine {
  const machine = rke2Machine('agent')
  machine.state.missing = [DNS, PAUSE, RUNTIME]
  return machine
}

test('an image is pulled if the machine lacks it, and nothing else changes', async () => {
  const machine = rke2Machine('agent')
  machine.state.images.add(PAUSE)
  machine.state.missing = [PAUSE]

  expect(await check(machine, PAUSE, DNS)).toMatchObject({ code: 0, result: 'Prepared' })
  expect(machine.state.images).toContain(DNS)
  expect(machine.state.steps).toEqual([])
})

test('nothing is pulled that could make the kubelet evict pods', async () => {
  const machine = rke2Machine('agent')
  machine.folder('/var/lib/kubelet')
  Object.assign(machine.state, { total: 20 * 2 ** 30, free: 1.5 * 2 ** 30 })

  expect((await check(machine, DNS)).message).toMatch(/not enough disk space.*eviction threshold/)
  expect(machine.state.images).not.toContain(DNS)
})

test('all missing images are named, with the cause and the folder', async () => {
  const { code, result, message } = await check(withoutRegistry(), DNS, PAUSE)

  expect([code, result]).toEqual([31, 'ImageMissing'])
  expect(message).toMatch(new RegExp(`^lacks ${DNS}, ${PAUSE} .*NotFound.* ${FOLDER},`))
})

test.each([
  ['new.tar', archiveOf('rancher/hardened-coredns:v2'), 'is not imported yet'],
  ['v2/new.tar', archiveOf('docker.io/rancher/hardened-coredns:v2'), 'is not imported yet'],
  ['old.tar', archiveOf('docker.io/rancher/hardened-coredns:v1'), `lacks ${DNS}`],
  ['cut.tar', archiveOf(DNS).slice(0, -1024), 'cut.tar: it is incomplete'],
  ['new.tar.part', archiveOf(DNS), `lacks ${DNS}`],
])('with the archive %s', async (name, data, message) => {
  const machine = withoutRegistry()
  machine.file(`${FOLDER}/${name}`, data)

  expect((await check(machine, DNS)).message).toContain(message)
})

test.each([PAUSE, RUNTIME])(
  'an archive is enough for %s, which only a start needs',
  async (name) => {
    const machine = withoutRegistry()
    machine.file(`${FOLDER}/new.tar`, archiveOf(name))

    expect((await check(machine, name)).message).toBe('found 1 image')
  },
)

test("containerd's copy of RKE2's runtime image is no evidence, but an unpacked one is", async () => {
  const machine = withoutRegistry()
  machine.state.images.add(RUNTIME)
  expect((await check(machine, RUNTIME)).result).toBe('ImageMissing')

  machine.folder(`${RKE2}/data/v1.40.0-rke2r1-0123456789ab`)
  expect((await check(machine, RUNTIME)).result).toBe('Prepared')
})

test('a containerd that is down does not look like one without images', async () => {
  const machine = withoutRegistry()
  const version = `${RKE2}/bin/crictl --config ${RKE2}/agent/etc/crictl.yaml version`
  machine.state.programs.set(version, { code: 1, stdout: '', stderr: 'connection refused' })

  expect(await check(machine, DNS)).toMatchObject({
    result: 'Failed',
    message: expect.stringContaining('gets no answer: connection refused'),
  })
})

test("K3s is asked with its running release's crictl", async () => {
  const machine = k3sMachine()
  const crictl = `${DATA}/current/bin/crictl --config /var/lib/rancher/k3s/agent/etc/crictl.yaml`
  for (const words of ['version', `inspecti -q ${DNS}`])
    machine.state.programs.set(`${crictl} ${words}`, { code: 0, stdout: '' })

  expect((await check(machine, DNS)).result).toBe('Prepared')
})

test('a crictl that another user can change is not run', async () => {
  const machine = rke2Machine('agent')
  machine.file(`${RKE2}/bin/crictl`, '')
  machine.state.access.set(`${RKE2}/bin/crictl`, { user: 1000, group: 0, mode: 0o755 })
  expect((await check(machine, DNS)).result).toBe('WritableByOthers')
  expect(machine.state.ran).toEqual([])
})
