import { describe, expect, test } from '@jest/globals'
import type { PayloadOptions } from '../../../../src/payload/options.ts'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'
import { type Machine, snapshotFile } from '../../../support/payload/machine.ts'
import { B, BINARY, DB, type K3sSetup, k3sMachine } from '../../../unit/payload/k3s-machine.ts'

const SAVE = `${BINARY} etcd-snapshot save --name drover-01234567`
const FOLDER = `${DB}/snapshots`
const NAME = 'drover-01234567-node-1-1'
const HASH = { planHash: '0123456789' }

function server(setup: K3sSetup = {}, version = 'v1.33.5+k3s1'): Machine {
  const machine = k3sMachine({ ...setup, datastore: 'etcd' })
  carry(machine, { version, carries: B }, 'k3s')
  return machine
}

const prepare = async (machine: Machine, options: Partial<PayloadOptions> = {}) =>
  (await run(machine, 'prepare', { ...HASH, ...options })).result

const commands = ({ state }: Machine) => state.ran.filter((line) => line.includes('etcd-snapshot'))

describe('the command', () => {
  test.each<K3sSetup>([
    { config: 'https-listen-port: 7443' },
    { config: 'https-listen-port: 1', args: '--https-listen-port 7443' },
    { config: 'https-listen-port: 1\nsupervisor-port: 7443' },
    { config: 'https-listen-port: 7443\nsupervisor-port: 0' },
    { environ: 'K3S_SUPERVISOR_PORT=7443\0' },
  ])('gets the port of %j', async (setup) => {
    const machine = server(setup)
    await prepare(machine)
    expect(commands(machine)).toEqual([
      `${SAVE} --etcd-server https://127.0.0.1:7443 --etcd-snapshot-dir=${FOLDER} --etcd-snapshot-compress=false`,
    ])
  })

  test('is repeated without --etcd-server for a release that does not know it', async () => {
    const machine = server({ config: 'https-listen-port: 7443' })
    const stderr = 'flag provided but not defined: -etcd-server'
    machine.state.programs.set(`${SAVE} --etcd-server`, { code: 1, stdout: '', stderr })
    expect(machine.names(FOLDER)).toEqual([])
    expect([(await prepare(machine)).snapshot]).toEqual(machine.names(FOLDER))
  })

  test("gets the service's configuration file, and uses that file's names of flags", async () => {
    const machine = server({ args: '--config /srv/k3s.yaml' })
    machine.file('/srv/k3s.yaml', 'snapshot-compress: true\ndir: /elsewhere')
    await prepare(machine)
    expect(commands(machine)).toEqual([
      `${SAVE} --dir=${FOLDER} --config /srv/k3s.yaml --snapshot-compress=false`,
    ])
  })

  test.each<K3sSetup>([
    { args: '--etcd-snapshot-dir /backup' },
    { config: 'etcd-snapshot-dir: /backup/' },
  ])('saves where the restore looks with %j', async (setup) => {
    const machine = server(setup)
    const { snapshot } = await prepare(machine)
    await run(machine, 'upgrade', HASH)
    expect(machine.names('/backup')).toEqual([snapshot])
    expect(machine.inodeAt('/var/lib/drover/restore.sh')?.data).toContain(`/backup/${snapshot}`)
  })
})

describe('a save that exits with 0', () => {
  test.each([
    ['is empty', NAME, ''],
    ['has only a checksum', NAME, snapshotFile('')],
    ['is cut off', NAME, snapshotFile().slice(0, -1)],
    ['is damaged', NAME, snapshotFile().replace('keys', 'kexs')],
    ['is compressed', `${NAME}.zip`, 'PK'.repeat(100)],
    ['was not renamed', `${NAME}.part`, snapshotFile()],
    ['is a scheduled one', 'etcd-snapshot-node-1-1', snapshotFile()],
  ])('has failed if the file %s', async (_, name, data) => {
    const machine = server()
    const effect = () => void machine.file(`${FOLDER}/${name}`, data)
    machine.state.programs.set(SAVE, { code: 0, stdout: `Snapshot ${name} saved.`, effect })
    expect((await prepare(machine)).result).toBe('SnapshotFailed')
  })

  test("has failed with the server's error if only an earlier snapshot exists", async () => {
    const machine = server()
    machine.file(`${FOLDER}/${NAME}`, snapshotFile())
    machine.state.programs.set(SAVE, { code: 0, stdout: '' })
    const stdout = 'level=error msg="Failed to take etcd snapshot: disk quota exceeded"\n'
    machine.state.programs.set('journalctl', { code: 0, stdout })
    expect(await prepare(machine)).toMatchObject({
      result: 'SnapshotFailed',
      message: expect.stringMatching(
        /no new snapshot.*quota exceeded.*DROVER_PAYLOAD_SNAPSHOT=off/,
      ),
    })
  })
})

test.each([
  ['', FOLDER, 'directory'],
  ['etcd-snapshot-dir: /mnt/backup', '/mnt/backup', undefined],
])('only the default folder is created for the command: %j', async (config, folder, kind) => {
  const machine = server({ config })
  machine.state.programs.set(SAVE, { code: 1, stdout: '' })
  await prepare(machine)
  expect(machine.host.machine.stat(folder)?.kind).toBe(kind)
})

test('a folder that cannot be created is a failed snapshot', async () => {
  const [probe, machine] = [server(), server()]
  await prepare(probe)
  machine.state.fault = 'EROFS'
  machine.state.faultAt = probe.state.steps.indexOf(`folder ${FOLDER}`) + 1
  expect((await prepare(machine)).result).toBe('SnapshotFailed')
})

test('no snapshot is begun that would fill the disk', async () => {
  const machine = server()
  machine.file(`${DB}/etcd/member/snap/db`, 'k'.repeat(2 ** 21))
  machine.state.free = 33 * 2 ** 20
  expect(await prepare(machine)).toMatchObject({
    result: 'NoSpace',
    message: expect.stringContaining('33 MiB free, 34 MiB needed'),
  })
  expect(commands(machine)).toEqual([])
})

describe('with S3', () => {
  test('a bucket that cannot be reached leaves a local snapshot and a warning', async () => {
    const machine = server({ config: 'etcd-s3: true' })
    const stderr = 'level=fatal msg="failed to initialize S3 client"'
    const withS3 = `${SAVE} --etcd-snapshot-dir=${FOLDER} --etcd-snapshot-compress`
    machine.state.programs.set(withS3, { code: 1, stdout: '', stderr })
    const { snapshot, backupWarning } = await prepare(machine)
    expect(machine.names(FOLDER)).toEqual([snapshot])
    expect(commands(machine)[1]).toContain('--etcd-s3=false')
    expect(backupWarning).toMatch(/only on its server.*failed to initialize S3 client$/)
  })

  const SAVED = `Snapshot ${NAME} saved.\n`
  test.each([
    [0, SAVED + SAVED, false],
    [0, `S3 upload complete for ${NAME}`, false],
    [0, SAVED, true],
    [124, '', true],
  ])('exit code %i with %j and a file warns: %s', async (code, stdout, warns) => {
    const machine = server({ config: 'etcd-s3: true' })
    const effect = () => void machine.file(`${FOLDER}/${NAME}`, snapshotFile())
    machine.state.programs.set(SAVE, { code, stdout, effect })
    const { snapshot, backupWarning } = await prepare(machine)
    expect([snapshot, backupWarning !== undefined]).toEqual([NAME, warns])
  })
})

describe('before a one-way step', () => {
  const MINOR = 'v1.34.1+k3s1'

  test.each([
    ['prepare has taken one', () => {}, 1],
    ['that one is outdated', (machine: Machine) => machine.advance(7 * 3_600_000), 2],
    ['that one is gone', (machine: Machine, path: string) => machine.host.machine.remove(path), 2],
  ])('a recent snapshot exists at the swap if %s', async (_, change, saves) => {
    const machine = server({}, MINOR)
    change(machine, `${FOLDER}/${(await prepare(machine)).snapshot}`)
    expect((await run(machine, 'upgrade', HASH)).result.result).toBe('Upgraded')
    expect(commands(machine)).toHaveLength(saves)
  })

  test('an external datastore gives a warning, unlike before a patch', async () => {
    const config = 'datastore-endpoint: postgres://db'
    const machine = k3sMachine({ datastore: 'elsewhere', config })
    carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')
    expect((await prepare(machine)).backupWarning).toBeUndefined()
    carry(machine, { version: MINOR, carries: B }, 'k3s')
    expect((await prepare(machine)).backupWarning).toContain('only a restore can undo')
  })
})

test('--backup-only needs no release, but an etcd', async () => {
  const options = { backupOnly: true, planVersion: NEW }
  const member = k3sMachine({ datastore: 'etcd' })
  expect([(await prepare(member, options)).snapshot]).toEqual(member.names(FOLDER))
  expect((await prepare(k3sMachine(), options)).result).toBe('SnapshotFailed')
})

test('--backup-only does not run a binary that another user can change', async () => {
  const machine = server()
  machine.state.access.set(BINARY, { user: 1000, group: 0, mode: 0o755 })
  expect((await prepare(machine, { backupOnly: true })).result).toBe('WritableByOthers')
  expect(machine.state.ran).toEqual([])
})

describe('retention', () => {
  const SNAPSHOTS = '/var/lib/rancher/rke2/server/db/snapshots'
  const PATCHES = ['33.4r2', '33.4r3', '33.4r4', '33.4r5', '33.4r6']

  /** Returns the versions whose snapshots remain. */
  async function upgradeThrough(
    machine: Machine,
    versions: readonly string[],
    options: Partial<PayloadOptions> = {},
  ): Promise<readonly string[]> {
    const taken = new Map<string, string | undefined>()
    for (const version of versions) {
      const [core, revision = 1] = version.split('r')
      carry(machine, { version: `v1.${core}+rke2r${revision}` })
      taken.set(version, (await prepare(machine, options)).snapshot)
      expect((await run(machine, 'upgrade', { ...HASH, ...options })).code).toBe(0)
    }
    return versions.filter((version) => machine.inodeAt(`${SNAPSHOTS}/${taken.get(version)}`))
  }

  test.each([
    [{}, PATCHES.slice(2)],
    [{ keepBackups: 1 }, ['33.4r6']],
    [{ keepBackups: Number.POSITIVE_INFINITY }, PATCHES],
    [{ planHash: '' }, PATCHES],
  ])('with %o keeps %j', async (options, kept) => {
    expect(await upgradeThrough(rke2Machine('server'), PATCHES, options)).toEqual(kept)
  })

  test('keeps the snapshots before every minor version for 30 days, and then the last three', async () => {
    const machine = rke2Machine('server', 'v1.26.1+rke2r1')
    const versions = ['27.1', '28.1', '29.1', '30.1', '30.1r2', '30.1r3']
    const kept = await upgradeThrough(machine, versions, { keepBackups: 1 })
    expect(kept).toEqual(['27.1', '28.1', '29.1', '30.1', '30.1r3'])
    const minors = machine.names(SNAPSHOTS).slice(0, 4)
    const remainingAfter = async (days: number, version: string) => {
      for (const name of minors)
        machine.inodeAt(`${SNAPSHOTS}/${name}`)!.modifiedAt =
          machine.host.clock.wall() - days * 24 * 3_600_000
      await upgradeThrough(machine, [version], { keepBackups: 1 })
      return minors.filter((name) => machine.names(SNAPSHOTS).includes(name))
    }
    expect(await remainingAfter(29, '30.1r4')).toEqual(minors)
    expect(await remainingAfter(31, '30.1r5')).toEqual(minors.slice(1))
  })

  test('keeps the one before the last change of CRDs besides', async () => {
    const machine = rke2Machine('server', 'v1.34.4+rke2r1')
    const kept = await upgradeThrough(machine, ['35.2', '35.3', '35.3r2', '35.3r3'], {
      keepBackups: 1,
    })
    expect(kept).toEqual(['35.2', '35.3', '35.3r3'])
  })

  test('keeps the last one that a member took for another server', async () => {
    const machine = rke2Machine('server')
    const options = { backupOnly: true, planVersion: 'v1.34.1-rke2r1' }
    await prepare(machine, options)
    machine.advance(1000)
    const { snapshot } = await prepare(machine, options)
    machine.advance(1000)
    await upgradeThrough(machine, ['34.1', '34.1r2'], { keepBackups: 1 })
    expect(machine.names(SNAPSHOTS)).toEqual([snapshot, expect.anything(), expect.anything()])
  })

  test.each(['', '{"v":'])('removes nothing that is not in its list %j', async (list) => {
    const machine = rke2Machine('server')
    if (list !== '') machine.file('/var/lib/drover/backups.json', list)
    const earlier = ['drover-aaaaaaaa-node-1-1', 'drover-bbbbbbbb-node-1-2.zip']
    for (const name of earlier) machine.file(`${SNAPSHOTS}/${name}`, snapshotFile())
    await upgradeThrough(machine, PATCHES, { keepBackups: 1 })
    expect(machine.names(SNAPSHOTS).slice(1)).toEqual(earlier)
  })

  test('that fails does not stop the upgrade', async () => {
    const machine = rke2Machine('server')
    machine.state.programs.set('/usr/local/bin/rke2 etcd-snapshot delete', { code: 1, stdout: '' })
    expect(await upgradeThrough(machine, PATCHES)).toEqual(PATCHES)
  })
})
