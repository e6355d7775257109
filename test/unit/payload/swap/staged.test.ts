/** What happens between the preparation and the swap. */
import { expect, jest, test } from '@jest/globals'
import { restageBinary } from '../../../../src/payload/swap/replace.ts'
import {
  BINARY,
  carry,
  installedFile,
  NEW,
  rke2Machine,
  run,
} from '../../../support/payload/kit.ts'
import { type Machine, program } from '../../../support/payload/machine.ts'

const STAGED = '/usr/local/bin/.rke2.drover-staged'
const RELEASE = program({ version: NEW })

async function prepared(): Promise<Machine> {
  const machine = rke2Machine('server')
  carry(machine, { version: NEW })
  await run(machine, 'prepare')
  expect(machine.inodeAt(STAGED)?.onDisk).toBe(RELEASE)
  machine.advance(60_000)
  return machine
}

test.each<[string, (machine: Machine) => unknown, string, number]>([
  ['nothing changes', () => {}, 'Upgraded', 0],
  [
    'the staged file changes',
    (machine) => machine.file(STAGED, RELEASE.toUpperCase()),
    'Upgraded',
    1,
  ],
  [
    'the staged file becomes a link',
    (machine) => {
      machine.file('/tmp/rke2', RELEASE)
      machine.symlink(STAGED, '/tmp/rke2')
    },
    'Upgraded',
    1,
  ],
  ['the release is installed by hand', (machine) => machine.file(BINARY, RELEASE), 'Upgraded', 0],
  [
    'a later release is installed',
    (machine) => machine.file(BINARY, program({ version: 'v1.33.9+rke2r1' })),
    'Downgrade',
    0,
  ],
  [
    'the configuration breaks',
    (machine) => {
      machine.file('/etc/rancher/rke2/config.yaml', 'a: [').modifiedAt = machine.host.clock.wall()
    },
    'InvalidConfiguration',
    0,
  ],
  ['the disk fills up', ({ state }) => Object.assign(state, { free: 1000 }), 'NoSpace', 0],
])('%s after the preparation', async (_, change, result, copies) => {
  const machine = await prepared()
  change(machine)
  const before = installedFile(machine)
  const copyIn = jest.spyOn(machine.host.machine, 'copyIn')

  expect((await run(machine)).result.result).toBe(result)

  expect(installedFile(machine)).toBe(result === 'Upgraded' ? RELEASE : before)
  expect(copyIn).toHaveBeenCalledTimes(copies)
  expect(machine.inodeAt(STAGED)).toBeUndefined()
})

test.each([
  ['EEXIST', 'Prepared', 'half'],
  ['ENOENT', 'Prepared', 'half'],
  ['ENOSPC', 'NoSpace', undefined],
])('staging that ends with %s gives %s', async (code, result, left) => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  jest.spyOn(machine.host.machine, 'copyIn').mockImplementation(() => {
    machine.file(STAGED, 'half')
    return Promise.reject(Object.assign(new Error(code), { code }))
  })
  expect((await run(machine, 'prepare')).result.result).toBe(result)
  expect(machine.inodeAt(STAGED)?.data).toBe(left)
})

test.each([
  [0, 'Upgraded'],
  [1, 'BadPayload'],
])("an init container's copy that lacks %i bytes gives %s", async (missing, result) => {
  const machine = rke2Machine()
  machine.carried('/opt/rke2', RELEASE)
  machine.carried('/opt/rke2.origin', `${RELEASE.length + missing} 1000 2000 77 .1`)
  expect((await run(machine)).result.result).toBe(result)
})

test('the binary is searched once for each image', async () => {
  const machine = await prepared()
  const find = jest.spyOn(machine.host.image, 'find')
  await run(machine)
  expect(find.mock.calls.map(String).filter((call) => call.includes('rke2-runtime'))).toHaveLength(
    1,
  )
})

test('the verification ends with the stable time, not at the next poll', async () => {
  const [shorter, longer] = [await prepared(), await prepared()]
  await run(shorter, 'upgrade', { stableMs: 10_000 })
  await run(longer, 'upgrade', { stableMs: 10_300 })
  expect(longer.host.clock.mono() - shorter.host.clock.mono()).toBe(300)
})

test("the upgrade pod's damaged copy does not displace the staged binary", async () => {
  const machine = rke2Machine('agent')
  machine.carried('/opt/rke2', `${RELEASE} `)
  machine.carried('/opt/rke2.origin', `${RELEASE.length + 1} 1000 2000 77 .1`)
  const { compared } = (await run(machine, 'prepare')).result
  machine.carried('/opt/SHA256SUMS', `${compared?.sha256}  rke2\n`)
  machine.carried('/opt/rke2', `${RELEASE}\t`)
  expect((await run(machine)).result.message).toContain('has been modified')
  expect(machine.inodeAt(STAGED)?.onDisk).toBe(`${RELEASE} `)
})

async function killedInSwap(): Promise<Machine> {
  const undisturbed = await prepared()
  await run(undisturbed)
  const machine = await prepared()
  machine.state.faultAt =
    1 + undisturbed.state.steps.findIndex((step) => /^sync .*drover-next/.test(step))
  await expect(run(machine)).rejects.toThrow()
  machine.revive()
  return machine
}

test('after a kill in the swap, the copy is staged again and is not executable', async () => {
  const machine = await killedInSwap()
  restageBinary(machine.host.machine, BINARY)
  expect(machine.inodeAt(STAGED)).toMatchObject({ data: RELEASE, attributes: 'root 0600' })
})

test("restaging keeps the mode of a link's target", () => {
  const machine = rke2Machine()
  const before = machine.inodeAt(BINARY)?.attributes
  machine.symlink('/usr/local/bin/.rke2.drover-next', BINARY)
  restageBinary(machine.host.machine, BINARY)
  expect(machine.inodeAt(BINARY)?.attributes).toBe(before)
})

test('after a kill in the swap, the next pod copies nothing', async () => {
  const machine = await killedInSwap()
  const copyIn = jest.spyOn(machine.host.machine, 'copyIn')
  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(copyIn).not.toHaveBeenCalled()
})

test("another release's runtime archive is gone before the restart", async () => {
  const archive = '/var/lib/rancher/rke2/agent/images/runtime.drover-export/rke2-runtime.tar'
  const machine = await prepared()
  machine.file(archive, `old ${'{"imageLayoutVersion":"1.0.0"}'.padEnd(1536, '\0')}`)
  const found: boolean[] = []
  machine.state.onStart = () => void found.push(machine.inodeAt(archive) !== undefined)
  await run(machine)
  expect(found).toEqual([false])
})
