import { expect, test } from '@jest/globals'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  run,
  runAndKill,
  runStandby,
} from '../../../support/payload/kit.ts'
import { type Machine, program } from '../../../support/payload/machine.ts'
import { B, k3sMachine } from '../k3s-machine.ts'
import {
  dnfMachine,
  DOWNLOADS,
  type PackageState,
  packageVersion,
  REPOSITORY_FILE,
  repositoryOf,
  UNIT_FILE,
} from './dnf-machine.ts'

const SYNC = { rpm: 'sync' } as const
const NEXT_MINOR = 'v1.34.1+rke2r1'
const FAPOLICYD = '/etc/fapolicyd/fapolicyd.conf'
const LOCKED = "error: can't create transaction lock on /var/lib/rpm/.rpm.lock"

const stateOf = (machine: Machine, packages: PackageState) => ({
  binary: machine.host.machine.text(BINARY),
  database: packages.version,
  scriptletRestarts: packages.scriptletRestarts,
  repository: machine.host.machine.text(REPOSITORY_FILE),
  downloads: machine.names(DOWNLOADS),
  preview: machine.names('/var/lib/drover/repositories'),
})

const at = (version: string) => ({
  binary: program({ version }),
  database: packageVersion(version),
  scriptletRestarts: 0,
  repository: repositoryOf(version.slice(1, 5)),
  downloads: [],
  preview: [],
})

const callsOf = ({ state }: Machine, start: string): number =>
  state.ran.filter((command) => command.startsWith(start)).length

function offer(machine: Machine, packages: PackageState, version: string): void {
  packages.offered = { version }
  carry(machine, { version })
}

test.each([NEW, NEXT_MINOR])('the packages follow an upgrade to %s, and back', async (version) => {
  const [machine, packages] = dnfMachine({ version })
  const starts = machine.service?.starts ?? 0

  const prepared = await run(machine, 'prepare', SYNC)
  expect([prepared.result.result, prepared.result.warning]).toEqual(['Prepared', undefined])
  expect(stateOf(machine, packages)).toEqual({
    ...at(OLD),
    downloads: [expect.stringContaining('rke2-agent'), expect.stringContaining('rke2-common')],
  })
  const { result } = await run(machine, 'upgrade', SYNC)
  expect([result.result, result.packageWarning]).toEqual(['Upgraded', undefined])
  expect(stateOf(machine, packages)).toEqual(at(version))
  expect(machine.inodeAt(REPOSITORY_FILE)?.attributes).toBe('root 0644')
  expect([callsOf(machine, 'dnf'), machine.service?.starts]).toEqual([1, starts + 1])

  expect((await run(machine, 'upgrade', SYNC)).result.result).toBe('AlreadyThere')
  expect(packages.transactions).toBe(1)

  offer(machine, packages, OLD)
  await run(machine, 'upgrade', { ...SYNC, rollbackFrom: version })
  expect(stateOf(machine, packages)).toEqual(at(OLD))
  expect(machine.service?.starts).toBe(starts + 2)
})

test('an automatic rollback leaves the database and the repository alone', async () => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR, behaviour: 'crash' })
  expect((await run(machine, 'upgrade', SYNC)).result.result).toBe('RolledBack')
  expect(stateOf(machine, packages)).toEqual(at(OLD))
})

type Fault = (machine: Machine, packages: PackageState) => unknown

const checksIntegrity: Fault = (machine) => {
  machine.file(FAPOLICYD, 'permissive = 0\nintegrity = sha256\n')
  machine.state.programs.set('systemctl is-active fapolicyd', { code: 0, stdout: 'active\n' })
}

const answers =
  (start: string, code: number, text: string): Fault =>
  ({ state }) => {
    const result = { code, stdout: code === 0 ? text : '', stderr: text }
    state.programs = new Map([[start, result], ...state.programs]).set(start, result)
  }

const REFUSALS: readonly (readonly [string, Fault])[] = [
  ['is not signed with a key that rpm trusts', (_, packages) => (packages.isSigned = false)],
  [
    'from repository rancher-rke2-1.34-stable: Error: Unable to find a match',
    (_, packages) => (packages.offered = { version: NEW }),
  ],
  [
    `contain another ${BINARY} than the upgrade image`,
    (_, packages) => (packages.offered = { version: NEXT_MINOR, behaviour: 'crash' }),
  ],
  [
    'run: dnf install rke2-selinux-0.21',
    (_, packages) => (packages.dependencies = ['rke2-selinux 0.21']),
  ],
  ['cannot install the packages: error: file', answers('rpm --upgrade', 1, 'error: file conflict')],
  ['the program did not finish in time', answers('dnf', 124, '')],
  ['cannot find out which package owns', answers('rpm -qf', 1, 'error: rpmdb open failed')],
  ['belongs to our-rke2-1-1, but', answers('rpm -qf', 0, 'our-rke2-1-1\n')],
  ['needs dnf', (machine) => machine.host.machine.remove('/usr/bin/dnf')],
  ['directory is not writable', ({ state }) => state.readOnly.push('/etc/yum.repos.d')],
  ['fapolicyd would not let the new binary start', checksIntegrity],
]

test.each(REFUSALS)('refused before anything changes: %s', async (message, fault) => {
  for (const command of ['prepare', 'upgrade'] as const) {
    const [machine, packages] = dnfMachine({ version: NEXT_MINOR })
    fault(machine, packages)
    expect(await run(machine, command, SYNC)).toMatchObject({
      code: 38,
      result: { result: 'PackageRefused', final: true, message: expect.stringContaining(message) },
    })
    expect(stateOf(machine, packages)).toEqual(at(OLD))
  }
})

test.each([
  ['integrity = none\n', 0],
  ['permissive = 1\nintegrity = size\n', 0],
  ['integrity = size\n', 3],
])('fapolicyd is no obstacle with %j if systemctl exits with %i', async (config, code) => {
  const [machine] = dnfMachine()
  machine.file(FAPOLICYD, config)
  machine.state.programs.set('systemctl is-active fapolicyd', { code, stdout: '' })
  expect((await run(machine, 'prepare', SYNC)).result.result).toBe('Prepared')
})

test('once the binary is in place, unsigned packages are only a warning', async () => {
  const [machine, packages] = dnfMachine({ version: NEW })
  machine.file(BINARY, program({ version: NEW }))
  packages.isSigned = false
  expect((await run(machine, 'upgrade', SYNC)).result).toMatchObject({
    result: 'Upgraded',
    packageWarning: expect.stringContaining('is not signed'),
  })
  expect(packages.transactions).toBe(0)
})

test('the download for another release is replaced', async () => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR })
  await run(machine, 'prepare', SYNC)
  offer(machine, packages, NEW)
  await run(machine, 'upgrade', SYNC)
  expect(stateOf(machine, packages)).toEqual(at(NEW))
})

test('the option does nothing where no package owns the binary', async () => {
  const [machine, packages] = dnfMachine()
  answers('rpm -qf', 1, `file ${BINARY} is not owned by any package`)(machine, packages)
  const { result } = await run(machine, 'upgrade', SYNC)
  expect([result.result, result.packageWarning]).toEqual(['Upgraded', undefined])
  expect([callsOf(machine, 'dnf'), packages.transactions]).toEqual([0, 0])
})

test('a package of K3s gets the warning of --rpm=replace', async () => {
  const machine = k3sMachine()
  for (const path of ['/usr/bin/rpm', '/usr/bin/dnf']) machine.file(path, '')
  machine.state.programs.set('rpm -qf', { code: 0, stdout: 'k3s-1.33.4-1\n' })
  carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')
  const { result } = await run(machine, 'upgrade', SYNC)
  expect([result.result, callsOf(machine, 'dnf')]).toEqual(['Upgraded', 0])
  expect(result.warning).toContain('To prevent that, run this once')
})

test.each([
  ['healthy', NEXT_MINOR, {}],
  ['broken', OLD, { behaviour: 'crash' as const }],
])('after the pod is killed, the standby settles a %s release', async (_, version, about) => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR, ...about })
  const journal = () => readJournal(machine.host.machine)
  await runAndKill(machine, () => journal()?.restartAt !== undefined, SYNC)
  expect(packages.transactions).toBe(0)
  await runStandby(machine)
  expect(stateOf(machine, packages)).toEqual(at(version))
})

test('the standby finishes a package step during which the pod is killed', async () => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR })
  packages.errors = [LOCKED]
  await runAndKill(machine, () => packages.errors.length === 0, SYNC)
  expect([readJournal(machine.host.machine)?.phase, packages.transactions]).toEqual(['done', 0])
  await runStandby(machine)
  expect(stateOf(machine, packages)).toEqual(at(NEXT_MINOR))
})

test('a binary that was replaced without the option gets its packages, with no restart', async () => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR })
  await run(machine, 'upgrade', { rpm: 'replace' })
  await runStandby(machine)
  expect(stateOf(machine, packages)).toEqual({ ...at(OLD), binary: at(NEXT_MINOR).binary })
  const starts = machine.service?.starts
  expect((await run(machine, 'upgrade', SYNC)).result.result).toBe('AlreadyThere')
  expect([stateOf(machine, packages), machine.service?.starts]).toEqual([at(NEXT_MINOR), starts])
})

test("the way back to the database's version installs its packages again", async () => {
  const [machine, packages] = dnfMachine()
  await run(machine, 'upgrade', { rpm: 'replace' })
  offer(machine, packages, OLD)
  const { result } = await run(machine, 'upgrade', { ...SYNC, rollbackFrom: NEW })
  expect([result.packageWarning, packages.transactions]).toEqual([undefined, 1])
})

test('a failed installation is reported, and the next pod repeats it', async () => {
  const [machine, packages] = dnfMachine({ version: NEXT_MINOR })
  packages.errors = [`error: unpacking of archive failed ${'x'.repeat(600)}`]
  const { result } = await run(machine, 'upgrade', SYNC)
  expect(result.result).toBe('Upgraded')
  expect(result.packageWarning).toMatch(
    /not in sync: rpm cannot install the packages: error: unpacking.* run: rpm --upgrade --noscripts .*\*\.rpm$/,
  )
  expect(stateOf(machine, packages).repository).toBe(repositoryOf('1.34'))
  expect((await run(machine, 'upgrade', SYNC)).result.packageWarning).toBeUndefined()
  expect([stateOf(machine, packages), callsOf(machine, 'dnf')]).toEqual([at(NEXT_MINOR), 1])
})

test("rpm's exit code alone does not count as success", async () => {
  const [machine, packages] = dnfMachine()
  answers('rpm --upgrade', 0, '')(machine, packages)
  const { result } = await run(machine, 'upgrade', SYNC)
  expect(result.packageWarning).toContain(`rpm -V does not accept ${BINARY}`)
})

test.each([
  [24, undefined],
  [25, expect.stringContaining('transaction lock')],
])('another transaction holds the lock for %i tries', async (tries, warning) => {
  const [machine, packages] = dnfMachine()
  packages.errors = Array.from({ length: tries }, () => LOCKED)
  expect((await run(machine, 'upgrade', SYNC)).result.packageWarning).toEqual(warning)
})

test('a unit that rpm has only written again is not reported as changed', async () => {
  const [machine, packages] = dnfMachine()
  await run(machine, 'upgrade', SYNC)
  offer(machine, packages, NEXT_MINOR)
  const configWarning = async () => (await run(machine, 'prepare', SYNC)).result.configWarning
  expect(await configWarning()).toBeUndefined()
  machine.advance(1000)
  machine.file(UNIT_FILE, `${machine.host.machine.text(UNIT_FILE)}Nice=1\n`)
  expect(await configWarning()).toContain(UNIT_FILE)
})

test('other repositories that do not answer do not stop the download', async () => {
  const [machine] = dnfMachine()
  const runOnMachine = machine.host.runOnMachine.bind(machine.host)
  machine.host.runOnMachine = async (command, timeoutMs) =>
    command[0] === 'dnf' && !command.includes('--disablerepo=*')
      ? { code: 124, stdout: '', stderr: '' }
      : await runOnMachine(command, timeoutMs)

  expect((await run(machine, 'prepare', { rpm: 'sync' })).result.result).toBe('Prepared')
})

test('without a known repository of RKE2, dnf asks all repositories at once', async () => {
  const [machine] = dnfMachine()
  machine.host.machine.remove(REPOSITORY_FILE)
  expect((await run(machine, 'prepare', SYNC)).result.message).toContain('from any repository')
  expect(machine.state.ran.filter((command) => command.startsWith('dnf'))).toEqual([
    expect.not.stringContaining('--disablerepo'),
  ])
})

test('the folder for the download is created by the payload, not left to dnf', async () => {
  const [machine] = dnfMachine()
  await run(machine, 'prepare', SYNC)
  expect(machine.state.steps).toContain(`folder ${DOWNLOADS}`)
})

test('after an unexpected error, the download stays for the next pod', async () => {
  const [machine] = dnfMachine()
  await run(machine, 'prepare', SYNC)
  Object.assign(machine.state, { steps: [], faultAt: 1, fault: 'EIO' })
  expect((await run(machine, 'upgrade', SYNC)).result.result).toBe('Failed')
  expect(machine.names(DOWNLOADS)).toHaveLength(2)
})

test('only the repository changes if the packages already match', async () => {
  const [machine, packages] = dnfMachine({ version: OLD })
  machine.file(REPOSITORY_FILE, repositoryOf('1.32'))
  const { result } = await run(machine, 'upgrade', SYNC)
  expect([result.result, result.packageWarning]).toEqual(['AlreadyThere', undefined])
  expect([stateOf(machine, packages), packages.transactions]).toEqual([at(OLD), 0])
})
