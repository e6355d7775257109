/**
 * RKE2 finds its new runtime image in an archive during the restart, so it does not download the
 * image.
 */
import { describe, expect, test } from '@jest/globals'
import { blobOf, CONTENT, CTR_LIST, storeImage } from '../../../support/payload/content-store.ts'
import { carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { Crash, imagesOf, type Machine, type Program } from '../../../support/payload/machine.ts'

const IMAGES = '/var/lib/rancher/rke2/agent/images'
const FOLDER = `${IMAGES}/runtime.drover-export`
const ARCHIVE = `${FOLDER}/rke2-runtime.tar`
const PARTIAL = `${FOLDER}/rke2-runtime.partial`
const LIST = `${IMAGES}/runtime-image.txt`
const LAYER = `${CONTENT}/${blobOf('layer')}`
const RUNTIME = imagesOf({ version: NEW }).runtime
/** A tar file pads its last entry to 512 bytes and ends with 1024 null bytes. */
const COMPLETE = '{"imageLayoutVersion":"1.0.0"}'.padEnd(512 + 1024, '\0')
const EXPORTED: unknown = expect.stringContaining(COMPLETE)

function prepared(machine = rke2Machine('server'), release: Program = { version: NEW }): Machine {
  storeImage(machine, `docker.io/${imagesOf(release).runtime}`)
  carry(machine, release)
  return machine
}

/** Runs an upgrade, and records the files in the archive's folder at each restart. */
async function upgrade(machine: Machine, options: Parameters<typeof run>[2] = {}) {
  const atRestarts: Record<string, string | undefined>[] = []
  const runOnMachine: Machine['host']['runOnMachine'] = (command, timeoutMs) => {
    if (command.join(' ').startsWith('systemctl restart')) {
      atRestarts.push(
        Object.fromEntries(
          machine.names(FOLDER).map((name) => [name, machine.inodeAt(`${FOLDER}/${name}`)?.data]),
        ),
      )
    }
    return machine.host.runOnMachine(command, timeoutMs)
  }
  const { result, said } = await run(
    { ...machine, host: { ...machine.host, runOnMachine } },
    'upgrade',
    options,
  )
  return { result: result.result, said, atRestarts }
}

async function prepareAndUpgrade(machine: Machine, options: Parameters<typeof run>[2] = {}) {
  const { said } = await run(machine, 'prepare')
  const upgraded = await upgrade(machine, options)
  return { ...upgraded, said: [...said, ...upgraded.said] }
}

const exportCommands = (machine: Machine) =>
  machine.state.ran.filter((command) => command.startsWith(CTR_LIST))
const PLACED = { 'rke2-runtime.tar': EXPORTED }

test.each([
  ['index.docker.io/', 'docker.io/'],
  ['registry.example.com:5000/mirror/', 'registry.example.com:5000/mirror/'],
])(
  'the image from %s is in an archive at the restart, and the archive is removed afterwards',
  async (registry, stored) => {
    const machine = prepared(rke2Machine('server', OLD, undefined, registry))
    storeImage(machine, `${stored}${RUNTIME}`)

    expect(await prepareAndUpgrade(machine)).toMatchObject({
      result: 'Upgraded',
      atRestarts: [PLACED],
    })

    expect(exportCommands(machine)).toEqual([`${CTR_LIST} name=="${stored}${RUNTIME}"`])
    expect(machine.names(FOLDER)).toEqual([])
    expect(machine.names(IMAGES)).toEqual(['runtime.drover-export'])
  },
)

test('an agent gets the archive too, and its pull list names the new image', async () => {
  const machine = prepared(rke2Machine())
  machine.file(LIST, `index.docker.io/${imagesOf({ version: OLD }).runtime}\n`)

  expect(await prepareAndUpgrade(machine)).toMatchObject({
    result: 'Upgraded',
    atRestarts: [PLACED],
  })
  expect(machine.inodeAt(LIST)?.data).toBe(`index.docker.io/${RUNTIME}\n`)
})

describe('prepare', () => {
  const STAGED = [expect.stringMatching(/^[0-9a-f]{16}\.staged$/)]

  test('exports the image once, under a name that RKE2 ignores until the upgrade', async () => {
    const machine = prepared(rke2Machine())
    const listed = `index.docker.io/${imagesOf({ version: OLD }).runtime}\n`
    machine.file(LIST, listed)

    await run(machine, 'prepare', { ahead: true })
    await run(machine, 'prepare')
    machine.powerLoss('kept')

    expect(machine.names(FOLDER)).toEqual(STAGED)
    expect(machine.inodeAt(LIST)?.data).toBe(listed)
    expect(await upgrade(machine)).toMatchObject({ result: 'Upgraded', atRestarts: [PLACED] })
    expect(exportCommands(machine)).toHaveLength(1)
    expect(machine.names(FOLDER)).toEqual([])
  })

  test('replaces the archive of a release that was never installed', async () => {
    const machine = prepared(undefined, { version: NEW.replace('rke2r1', 'rke2r2') })
    await run(machine, 'prepare')
    const [other] = machine.names(FOLDER)

    await run(prepared(machine), 'prepare')

    expect(machine.names(FOLDER)).toEqual(STAGED)
    expect(machine.names(FOLDER)).not.toContain(other)
  })

  test('leaves an archive that is dropped, and not exported after the cordon, if it has been cut short', async () => {
    const machine = prepared()
    await run(machine, 'prepare')
    machine.file(`${FOLDER}/${machine.names(FOLDER)[0]}`, 'lay')

    expect((await upgrade(machine)).atRestarts).toEqual([{}])
    expect(exportCommands(machine)).toHaveLength(1)
  })

  test('leaves an archive that gives way if the upgrade needs its space', async () => {
    const machine = prepared()
    await run(machine, 'prepare')
    const [staged = ''] = machine.names(FOLDER)
    const free = () => (machine.names(FOLDER).includes(staged) ? 0 : 1024 ** 3 - 1)
    Object.defineProperty(machine.state, 'free', { get: free, set: () => {} })

    expect(await upgrade(machine, { spaceCheck: false })).toMatchObject({
      result: 'Upgraded',
      atRestarts: [{}],
    })
  })

  test('leaves an archive that gives way to the etcd snapshot', async () => {
    const machine = prepared()
    machine.file('/var/lib/rancher/rke2/server/db/etcd/member/snap/db', 'k'.repeat(2 ** 21))
    await run(machine, 'prepare', { ahead: true })
    const [staged = ''] = machine.names(FOLDER)
    const free = () => (machine.names(FOLDER).includes(staged) ? 33 : 333) * 2 ** 20
    Object.defineProperty(machine.state, 'free', { get: free, set: () => {} })

    expect((await run(machine, 'prepare', { spaceCheck: false })).result.result).toBe('Prepared')
    expect(machine.names(FOLDER)).toEqual([])
  })

  test.each([
    ['server', true],
    ['agent', false],
  ] as const)(
    'with --ahead takes no backup, and says whether the %s needs one',
    async (role, needsBackup) => {
      const machine = prepared(rke2Machine(role))

      const { result } = await run(machine, 'prepare', { ahead: true })

      expect(result).toMatchObject({ result: 'Prepared', needsBackup })
      expect(machine.state.ran.filter((command) => command.includes('etcd-snapshot'))).toEqual([])
    },
  )
})

test.each([
  [OLD, ['rke2-runtime.tar']],
  [NEW, []],
])('once RKE2 has unpacked %s, it finds %j to import', async (version, expected) => {
  const machine = prepared()
  const data = '/var/lib/rancher/rke2'
  const seen: (readonly string[])[] = []
  machine.state.onStart = () => {
    machine.symlink(`${data}/bin`, `${data}/data/${version.replace('+', '-')}-0a1b/bin`)
    machine.state.onTime = () => void seen.push(machine.names(FOLDER))
  }
  await prepareAndUpgrade(machine)
  expect(seen.slice(0, 2)).toEqual([['rke2-runtime.tar'], expected])
})

test('the archive is removed before the old release is started again', async () => {
  const machine = prepared(undefined, { version: NEW, behaviour: 'crash' })
  expect(await prepareAndUpgrade(machine)).toMatchObject({
    result: 'RolledBack',
    atRestarts: [PLACED, {}],
  })
})

test('the archive is removed when a failed release is left in place', async () => {
  const machine = prepared(undefined, { version: NEW, behaviour: 'crash' })
  expect(await prepareAndUpgrade(machine, { rollback: false })).toMatchObject({
    result: 'NotProven',
    atRestarts: [PLACED],
  })
  expect(machine.names(FOLDER)).toEqual([])
})

test('an upgrade image that contains the images exports nothing, and removes what an interrupted upgrade has left', async () => {
  const machine = prepared()
  machine.file(ARCHIVE, COMPLETE)
  machine.file(PARTIAL, 'lay')
  carry(machine, { version: NEW }, 'rke2', { 'rke2-images.linux-amd64.tar.zst': 'new images' })

  expect((await upgrade(machine)).atRestarts).toEqual([{}])
})

test('a leftover archive does not hide that the registry lacks an image', async () => {
  const machine = prepared()
  machine.file(ARCHIVE, COMPLETE)
  machine.state.missing = [`index.docker.io/${imagesOf({ version: NEW })['kube-apiserver']}`]
  expect((await upgrade(machine)).result).toBe('ImageMissing')
})

test.each<[string, (machine: Machine) => unknown, string]>([
  ['there is no ctr', (machine) => machine.state.programs.delete(CTR_LIST), 'not found'],
  ['containerd has discarded a layer', ({ host }) => host.machine.remove(LAYER), 'is missing'],
  ['a layer is damaged', (machine) => machine.file(LAYER, 'later'), 'does not match its digest'],
  [
    'ctr is too slow',
    ({ state }) => state.programs.set(CTR_LIST, { code: 124, stdout: '' }),
    'longer than 60 s',
  ],
  [
    'space is short',
    (machine) => Object.assign(machine.state, { free: 1024 ** 3 - 1 }),
    'less than 1 GiB is free',
  ],
  [
    'another user can change ctr',
    (machine) => {
      machine.file('/var/lib/rancher/rke2/bin/ctr', '')
      machine.state.access.set('/var/lib/rancher/rke2/bin/ctr', {
        user: 1000,
        group: 0,
        mode: 0o755,
      })
    },
    'can be changed by user 1000',
  ],
])(
  '%s: the preparation logs the reason, and the upgrade continues without an archive',
  async (_, arrange, reason) => {
    const machine = prepared()
    arrange(machine)

    const { result, said, atRestarts } = await prepareAndUpgrade(machine)

    expect({ result, atRestarts }).toEqual({ result: 'Upgraded', atRestarts: [{}] })
    expect(
      said.filter((line) => line.includes('cannot export the rke2-runtime image from containerd')),
    ).toEqual([expect.stringContaining(reason)])
  },
)

const undisturbed = prepared()
const wholeArchive = (await prepareAndUpgrade(undisturbed)).atRestarts[0]?.['rke2-runtime.tar']
const steps = undisturbed.state.steps
  .map((step, index) => [index + 1, step] as const)
  .filter(([, step]) => step.includes(FOLDER))

describe.each(steps)('at step %i, %s', (faultAt) => {
  test('an I/O error does not fail the upgrade', async () => {
    const machine = prepared()
    Object.assign(machine.state, { faultAt, fault: 'EIO' })

    const { result, said } = await prepareAndUpgrade(machine)

    expect(result).toBe('Upgraded')
    expect(said).toContainEqual(expect.stringContaining('EIO'))
  })

  test('a power loss leaves no incomplete archive, and a retry leaves no file', async () => {
    const machine = prepared()
    machine.state.faultAt = faultAt
    await expect(prepareAndUpgrade(machine)).rejects.toThrow(Crash)
    machine.powerLoss('kept')

    expect([wholeArchive, undefined]).toContain(machine.inodeAt(ARCHIVE)?.data)
    expect((await upgrade(machine)).result).toBe('Upgraded')
    expect(machine.names(FOLDER)).toEqual([])
  })
})

test('an upgrade without a preparation says that RKE2 may download the image', async () => {
  expect((await upgrade(prepared())).said).toContain(
    'the rke2-runtime image was not exported before the upgrade, so RKE2 may download it',
  )
})
