/**
 * RKE2 replaces etcd and the API server after the kubelet has reported the new version: see
 * machine.ts for the times measured.
 */
import { describe, expect, test } from '@jest/globals'
import { logFolderOf, staticPodProcess } from '../../../../src/payload/find/static-pods.ts'
import { listProcesses } from '../../../../src/payload/machine/processes.ts'
import { carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { imagesOf, type Machine } from '../../../support/payload/machine.ts'

const DATA = '/var/lib/rancher/rke2'
const IMAGES = imagesOf({ version: NEW })
const named = (image: string): string => `index.docker.io/${image}`
const answering = (machine: Machine) => [
  machine.answering('etcd'),
  machine.answering('kube-apiserver'),
]
const pidOf = (machine: Machine, comm: string) =>
  [...machine.procs.values()].find((proc) => proc.comm === comm)?.pid
/**
 * The machine's own program for images does not run, so the kubelet has to pull after the restart.
 */
const withoutCrictl = (machine: Machine): void =>
  void machine.state.programs.set('/var/lib/rancher/rke2/bin/crictl', { code: 1, stdout: '' })

describe('a server is upgraded when its new etcd and API server answer', () => {
  test('the kubelet has to pull their images: not before', async () => {
    const machine = rke2Machine('server')
    withoutCrictl(machine)
    machine.state.pullMs = 60_000
    carry(machine, { version: NEW, etcd: 'v3.5.26-k3s1-build20251201' })

    const { result } = await run(machine)

    expect(answering(machine)).toEqual([
      named('rancher/hardened-etcd:v3.5.26-k3s1-build20251201'),
      named(IMAGES['kube-apiserver']),
    ])
    expect(result).toMatchObject({ result: 'Upgraded', from: OLD, to: NEW })
  })

  test('both releases have the same etcd image: it is not restarted, and that is enough', async () => {
    const machine = rke2Machine('server')
    const before = pidOf(machine, 'etcd')
    carry(machine, { version: NEW })

    expect((await run(machine, 'upgrade', { stableMs: 1000 })).result.result).toBe('Upgraded')

    expect(pidOf(machine, 'etcd')).toBe(before)
    expect(answering(machine)).toEqual([named(IMAGES.etcd), named(IMAGES['kube-apiserver'])])
  })

  test('the import of archives takes so long that etcd is ended before there is a kubelet', async () => {
    const machine = rke2Machine('server')
    machine.state.importMs = 50_000
    const states = new Set<string>()
    machine.state.onTime = () => {
      const kubelet = pidOf(machine, 'kubelet') !== undefined
      if (pidOf(machine, 'etcd') === undefined) states.add(kubelet ? 'kubelet, no etcd' : 'neither')
    }
    carry(machine, { version: NEW, etcd: 'v3.5.26-k3s1-build20251201' }, 'rke2', {
      'rke2-images.linux-amd64.tar.zst': 'new images',
    })

    expect((await run(machine, 'upgrade', { stableMs: 1000 })).result.result).toBe('Upgraded')

    expect(states).toContain('neither')
    expect(answering(machine)).toEqual([
      named('rancher/hardened-etcd:v3.5.26-k3s1-build20251201'),
      named(IMAGES['kube-apiserver']),
    ])
  })

  test.each([
    [['etcd'], 'rancher/hardened-etcd:v3.5.26-k3s1-build20251201'],
    [['kube-apiserver'], IMAGES['kube-apiserver']],
  ] as const)('a server with only %j waits for nothing else', async (pods, image) => {
    const machine = rke2Machine('server', OLD, pods)
    carry(machine, { version: NEW, etcd: 'v3.5.26-k3s1-build20251201' })

    expect((await run(machine, 'upgrade', { stableMs: 1000 })).result.result).toBe('Upgraded')
    expect(machine.answering(pods[0])).toBe(named(image))
  })

  test('a payload that died after the restart has a successor that waits for them, too', async () => {
    const machine = rke2Machine('server')
    withoutCrictl(machine)
    machine.state.pullMs = 60_000
    carry(machine, { version: NEW })
    const stop = new AbortController()
    machine.state.onTime = () => {
      // RKE2 removes this manifest when it starts, and writes it again when etcd answers.
      if (machine.state.steps.includes('systemctl restart')) stop.abort()
    }
    expect((await run(machine, 'upgrade', {}, stop.signal)).result.result).toBe('Interrupted')
    machine.state.onTime = undefined
    machine.host.machine.remove('/var/lib/rancher/rke2/agent/pod-manifests/kube-apiserver.yaml')

    expect((await run(machine)).result.result).toBe('Upgraded')
    expect(answering(machine)).toEqual([named(IMAGES.etcd), named(IMAGES['kube-apiserver'])])
  })
})

describe('what does not answer in the end is said', () => {
  test('the new API server does not know a flag: rolled back, with its own words', async () => {
    const machine = rke2Machine('server')
    carry(machine, { version: NEW, behaviour: 'bad flag' })

    const { result } = await run(machine)

    expect(result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining(
        'the new kube-apiserver pod exited 3 times with the same error: unknown flag: --old-flag',
      ),
    })
    expect(answering(machine)).toEqual(
      [IMAGES.etcd, imagesOf({ version: OLD })['kube-apiserver']].map(named),
    )
  })

  test('an image is missing in the registry, and the new minor version has written its manifests: no way back', async () => {
    const machine = rke2Machine('server')
    withoutCrictl(machine)
    const version = 'v1.34.1+rke2r1'
    const image = named('rancher/hardened-etcd:v3.6.4-k3s1-build20250908')
    machine.state.missing = [image]
    carry(machine, { version, etcd: 'v3.6.4-k3s1-build20250908' })

    expect((await run(machine, 'upgrade', { imageCheck: false })).result).toMatchObject({
      result: 'DatastoreTouched',
      message: expect.stringContaining(
        `the new etcd pod is not running: no container with image ${image} has been started`,
      ),
    })
  })
})

test('a process that outlives its manifest does not count as the pod', () => {
  const { host } = rke2Machine('server')
  const etcd = () => staticPodProcess(host.machine, DATA, 'etcd', listProcesses(host))
  expect(etcd()?.comm).toBe('etcd')
  host.machine.remove(`${DATA}/agent/pod-manifests/etcd.yaml`)
  expect(etcd()).toBeUndefined()
})

test("the log folder of an earlier manifest is not the pod's", () => {
  const machine = rke2Machine('server')
  machine.folder('/var/log/pods/kube-system_etcd-node-1_0123/etcd')
  expect(logFolderOf(machine.host.machine, DATA, 'etcd')).toBeUndefined()
})
