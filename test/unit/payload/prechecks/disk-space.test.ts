import { expect, test } from '@jest/globals'
import { readRelease } from '../../../../src/payload/find/release.ts'
import type { PayloadOptions } from '../../../../src/payload/options.ts'
import { missingSpaceForExport } from '../../../../src/payload/prechecks/disk-space.ts'
import { evictionThresholds } from '../../../../src/payload/prechecks/eviction-thresholds.ts'
import { carry, lastingSteps, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { imagesOf, type Machine } from '../../../support/payload/machine.ts'
import { A, B, DATA, DB, type K3sSetup, k3sMachine, STATE } from '../k3s-machine.ts'
import { serviceOf } from '../fixtures.ts'

const MIB = 1024 * 1024
const RKE2 = '/var/lib/rancher/rke2'
const DROP_INS = '/var/lib/rancher/k3s/agent/etc/kubelet.conf.d'
const K3S_NEW = 'v1.33.5+k3s1'

const imageOf = (version: string, part: 'runtime' | 'kube-apiserver'): string =>
  `index.docker.io/${imagesOf({ version })[part]}`

function sized(machine: Machine, path: string, mib: number): void {
  if (machine.inodeAt(path) === undefined) machine.file(path, '')
  machine.state.sizes.set(path, mib * MIB)
}

function setDisk(machine: Machine, dataDir: string, free: number): Machine {
  Object.assign(machine.state, { free: free * MIB, total: 6000 * MIB })
  for (const folder of ['/var/lib/kubelet', `${dataDir}/agent/containerd`]) machine.folder(folder)
  return machine
}

/** Needs 120 MiB for the binary, 300 for the runtime, and 400 and 800 for its two images. */
function agent(free: number): Machine {
  const machine = rke2Machine('agent', OLD, ['kube-proxy'])
  const folder = `${RKE2}/data/${OLD.replace('+', '-')}-0123456789ab`
  sized(machine, `${folder}/bin/kubelet`, 290)
  sized(machine, `${folder}/charts/canal.yaml`, 10)
  machine.symlink(`${folder}/bin/alias`, 'kubelet')
  machine.symlink(`${RKE2}/bin`, `${folder}/bin`)
  machine.file(`${RKE2}/agent/images/runtime-image.txt`, `${imageOf(OLD, 'runtime')}\n`)
  machine.state.sizes.set(imageOf(OLD, 'runtime'), 100 * MIB)
  machine.state.sizes.set(imageOf(OLD, 'kube-apiserver'), 200 * MIB)
  carry(machine, { version: NEW })
  machine.state.sizes.set('/opt/rke2', 120 * MIB)
  return setDisk(machine, RKE2, free)
}

/** Needs 70 MiB for the binary and 230 for the runtime. */
function k3s(free: number, setup: K3sSetup = {}): Machine {
  const machine = k3sMachine({ datastore: 'elsewhere', ...setup })
  machine.file(`${DATA}/${A}/bin/cni`, '')
  sized(machine, `${DATA}/${A}/bin/k3s`, 230)
  carry(machine, { version: K3S_NEW, carries: B }, 'k3s')
  machine.state.sizes.set('/opt/k3s', 70 * MIB)
  return setDisk(machine, '/var/lib/rancher/k3s', free)
}

async function verdict(machine: Machine, options: Partial<PayloadOptions> = {}): Promise<string> {
  const { result, message } = (await run(machine, 'prepare', options)).result
  return result === 'NoSpace' ? message : result
}

test('an agent whose disk the images would fill is refused before anything is pulled', async () => {
  const machine = agent(1000)

  expect(await verdict(machine)).toBe(
    'not enough disk space in /usr/local/bin: 1000 MiB free, 1920 MiB needed (120 MiB for the new binary, ' +
      "300 MiB for the unpacked runtime, 1200 MiB for the new images, 300 MiB for the kubelet's eviction threshold nodefs.available<5%); " +
      "free some space, or set DROVER_PAYLOAD_NO_SPACE_CHECK=true in the Plan's envs",
  )
  expect((await run(machine)).result.result).toBe('NoSpace')
  expect(lastingSteps(machine)).toEqual([])
  expect(machine.state.images.has(imageOf(NEW, 'runtime'))).toBe(false)
})

test('what prepare has pulled is not counted again', async () => {
  expect(await verdict(agent(1919))).toContain('1920 MiB needed')
  const machine = agent(1920)
  expect(await verdict(machine)).toBe('Prepared')

  machine.state.free -= 400 * MIB

  expect((await run(machine)).result.result).toBe('Upgraded')
})

test('the override still requires room for the binary', async () => {
  expect(await verdict(agent(152), { spaceCheck: false })).toBe('Prepared')
  expect(await verdict(agent(151), { spaceCheck: false })).toMatch(/32 MiB for a reserve\)$/)
})

test('each file system has only its own parts and threshold', async () => {
  const machine = agent(2000)
  const containerd = { free: 1299 * MIB, total: 2000 * MIB }
  machine.state.disks.set('/usr/local', { free: 152 * MIB, total: 9000 * MIB })
  machine.state.disks.set(`${RKE2}/agent/containerd`, containerd)
  machine.state.disks.set('/var/lib/kubelet', { free: 1, total: 9000 * MIB })

  expect(await verdict(machine)).toContain(
    `${RKE2}/agent/containerd: 1299 MiB free, 1300 MiB needed (1200 MiB for the new images, 100 MiB for the kubelet's eviction threshold imagefs.available<5%)`,
  )
  containerd.free += MIB
  expect(await verdict(machine)).toBe('Prepared')
})

test('subvolumes share the free space of their pool', async () => {
  const machine = k3s(599)
  machine.state.disks.set('/usr/local', { free: 599 * MIB, total: 700 * MIB })
  expect(await verdict(machine)).toContain('600 MiB needed')
})

test("the runtime's archive is left out where only the upgrade fits", async () => {
  const problemWith = async (free: number) => {
    const machine = agent(free)
    const { host, state } = machine
    const image = imageOf(NEW, 'runtime')
    state.images.add(image)
    state.sizes.set(image, 100 * MIB)
    const service = serviceOf(machine)
    return await missingSpaceForExport(host, service, await readRelease(host, '/opt'), {
      name: image,
      version: NEW,
    })
  }
  expect(await problemWith(1619)).toContain('100 MiB for the archive')
  expect(await problemWith(1620)).toBeUndefined()
})

test('a release that is still unpacked needs no room for that', async () => {
  const machine = k3s(370)
  expect(await verdict(machine)).toContain('230 MiB for the unpacked runtime')
  machine.file(`${DATA}/${B}/bin/k3s`, '')
  expect(await verdict(machine)).toBe('Prepared')
})

test('a rollback only has to fit', async () => {
  const machine = k3s(332)
  carry(machine, { version: 'v1.33.3+k3s1', carries: B }, 'k3s')
  expect(await verdict(machine, { rollbackFrom: 'v1.33.4+k3s1' })).toBe('Prepared')
})

test('bundled archives are copied, and then imported', async () => {
  const machine = k3s(899)
  carry(machine, { version: K3S_NEW, carries: B }, 'k3s', { 'k3s-images.tar.zst': 'layers' })
  machine.state.sizes.set('/opt/images/k3s-images.tar.zst', 100 * MIB)
  expect(await verdict(machine)).toMatch(
    /900 MiB needed.*100 MiB for the image archives.*200 MiB for the new images/,
  )
})

test.each([
  ['sqlite', STATE, `${DB}/drover-backups/drover-prepared.db`],
  ['etcd', `${DB}/etcd/member/snap/db`, undefined],
] as const)('the backup of %s counts until it is saved', async (datastore, database, copy) => {
  const machine = k3s(650, { datastore })
  sized(machine, database, 100)
  expect(await verdict(machine)).toMatch(/10[01] MiB for the (?:backup|etcd snapshot)/)
  machine.state.free = 701 * MIB
  expect(await verdict(machine, { planHash: 'abc' })).toBe('Prepared')

  machine.state.free -= 100 * MIB
  if (copy !== undefined) sized(machine, copy, 100)

  expect((await run(machine)).result.result).toBe('Upgraded')
})

const flags = (...values: readonly string[]): K3sSetup => ({
  config: `kubelet-arg: ${JSON.stringify(values)}`,
})

test.each<[string, K3sSetup, readonly string[], number]>([
  ['the default', {}, [], 300],
  ['a percentage', flags('eviction-hard=memory.available<1Gi, nodefs.available<12.5%'), [], 750],
  ['a binary quantity', flags('eviction-hard=imagefs.available<1.5Gi'), [], 1536],
  ['a decimal quantity', { args: '--kubelet-arg eviction-hard=nodefs.available<1G' }, [], 954],
  ['a flag without disk limits', flags('eviction-hard=memory.available<1Mi'), [], 32],
  ['an empty flag', flags('eviction-hard='), ['{nodefs.available: 1Gi}'], 32],
  ['repeated flags', flags('eviction-hard=nodefs.available<1Gi', 'eviction-hard=a<1'), [], 1024],
  ['a drop-in that keeps a default', {}, ['{nodefs.available: 1%}'], 300],
  ['the last drop-in', {}, ['{nodefs.available: 2Gi}', '{nodefs.available: 500Mi}'], 500],
  ['limits that are off', {}, ['{nodefs.available: 100%, imagefs.available: 0%}'], 32],
  ['removed limits', {}, ['{nodefs.available: null, imagefs.available: 1%}'], 60],
  ['an unreadable drop-in', {}, ['{'], 32],
  ['a value that is no quantity', flags('eviction-hard=nodefs.available<1.2.3x,'), [], 32],
  ['hidden arguments', { args: '$MORE' }, [], 32],
  ['no kubelet', { args: '--disable-agent' }, [], 32],
  ['a kubelet on another disk', flags('root-dir=/k', 'eviction-hard=nodefs.available<9%'), [], 32],
])('the threshold with %s', async (_, setup, dropIns, keptFree) => {
  const machine = k3s(310, setup)
  machine.folder('/k')
  machine.state.disks.set('/k', { free: 1, total: 9000 * MIB })
  machine.file(`${DROP_INS}/00-k3s-defaults.conf`, '')
  for (const [index, limits] of dropIns.entries())
    machine.file(`${DROP_INS}/5${index}.conf`, `evictionHard: ${limits}\n`)

  expect(await verdict(machine, { configCheck: false })).toContain(`${300 + keptFree} MiB needed`)
})

test('before v1.32, the default flag overrides the thresholds of a configuration file', async () => {
  const machine = k3s(310, flags('config=/etc/kubelet.yaml'))
  machine.file('/etc/kubelet.yaml', 'evictionHard: {nodefs.available: 15%}\n')

  expect(await verdict(machine, { configCheck: false })).toContain('600 MiB needed')
})

test('a limit of zero is no threshold', () => {
  const machine = k3s(310, flags('eviction-hard=nodefs.available<0%'))
  expect(evictionThresholds(machine.host.machine, serviceOf(machine))).toEqual([])
})

test('if the unpacked runtime is not found, images are taken to double when unpacked', async () => {
  const machine = agent(1000)
  machine.host.machine.remove(`${RKE2}/bin`)
  expect(await verdict(machine)).toContain(`${(100 + 200) * 3} MiB for the new images`)
})

test('a runtime image that containerd lacks is taken for half of its unpacked size', async () => {
  const machine = agent(1000)
  machine.state.images.delete(imageOf(OLD, 'runtime'))
  expect(await verdict(machine)).toContain(`${(150 + 200) * 3} MiB for the new images`)
})
