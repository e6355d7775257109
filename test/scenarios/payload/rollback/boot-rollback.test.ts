/** A machine that boots during an upgrade goes back before its service starts. */
import { expect, test } from '@jest/globals'
import type { PayloadOptions } from '../../../../src/payload/options.ts'
import { installBootRollback } from '../../../../src/payload/rollback/boot/boot-rollback.ts'
import { boot, installedFiles, runEnabledScripts } from '../../../support/payload/boot.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  podInfo,
  rke2Machine,
  run,
  runAndKill,
  runningVersion,
  runStandby,
  versionIn,
} from '../../../support/payload/kit.ts'
import { type Machine, type Program, program } from '../../../support/payload/machine.ts'
import { serveOwnNode } from '../../../support/payload/own-node.ts'
import * as k3s from '../../../unit/payload/k3s-machine.ts'
import { journalWith, runWith } from '../../../unit/payload/fixtures.ts'

const DATA = '/var/lib/rancher/rke2'
const MINOR = 'v1.34.1+rke2r1'
const UNIT = '/etc/systemd/system/drover-rollback.service'

const onDisk = (machine: Machine, binary = BINARY) => versionIn(machine.inodeAt(binary)?.data)

function machineWith(release: Program, role: 'agent' | 'server' = 'agent', from = OLD): Machine {
  const machine = rke2Machine(role, from)
  podInfo(machine, 'uid-1', 1, '')
  carry(machine, release)
  return machine
}

/** Kills the payload five seconds after its restart of the service. */
async function interrupt(machine: Machine, options?: Partial<PayloadOptions>): Promise<void> {
  const { starts } = machine.service!
  let startedAt = Number.POSITIVE_INFINITY
  const hasRun = (): boolean => {
    const now = machine.host.clock.mono()
    if (machine.service!.starts > starts) startedAt = Math.min(startedAt, now)
    return now > startedAt + 5000
  }
  await runAndKill(machine, hasRun, options)
}

test.each([
  ['an agent', 'agent', NEW],
  ['an agent, across minor versions', 'agent', MINOR],
  ['a server', 'server', NEW],
] as const)('%s goes back, and the script removes itself', async (_, role, version) => {
  const machine = machineWith({ version, behaviour: 'crash' }, role)
  await interrupt(machine)
  expect(machine.inodeAt(UNIT)?.data).toContain(`\nBefore=rke2-${role}.service\n`)

  expect(boot(machine)).toBe(
    `The machine booted before ${version} was verified, so Drover has put ${OLD} back.\n`,
  )
  expect([runningVersion(machine), installedFiles(machine)]).toEqual([OLD, []])
})

test.each([1, 2, 3, 4])('the power may fail again at sync %i of the script', async (cutAtSync) => {
  const machine = machineWith({ version: NEW })
  await interrupt(machine)

  boot(machine, { cutAtSync })
  boot(machine)

  expect([runningVersion(machine), installedFiles(machine)]).toEqual([OLD, []])
  expect((await run(machine)).result.result).toBe('Upgraded')
})

test.each([
  ['a server on a new minor version', 'server', MINOR, {}],
  ['--no-rollback', 'agent', NEW, { rollback: false }],
  ['a requested rollback', 'agent', 'v1.33.3+rke2r1', { rollbackFrom: OLD }],
  ['--no-standby', 'agent', NEW, { standby: false }],
] as const)('nothing is installed for %s', async (_, role, version, options) => {
  const machine = machineWith({ version }, role)
  await interrupt(machine, options)

  expect(installedFiles(machine)).toEqual([])
})

test.each([
  ['good', 'Upgraded'],
  ['crash', 'RolledBack'],
] as const)('nothing stays after a %s release', async (behaviour, result) => {
  const [byPod, byStandby] = [1, 2].map(() => machineWith({ version: NEW, behaviour }))
  await interrupt(byStandby!)
  expect(installedFiles(byStandby!)).toHaveLength(4)

  expect((await run(byPod!)).result.result).toBe(result)
  expect((await runStandby(byStandby!)).at(-1)).toContain(result)

  expect([byPod!, byStandby!].flatMap(installedFiles)).toEqual([])
})

test('nothing stays if the binary cannot be replaced, or an operator takes over', async () => {
  const failing = machineWith({ version: NEW })
  failing.host.machine.copyIn = () => Promise.reject(new Error('I/O error'))
  const stopped = machineWith({ version: NEW, behaviour: 'hang' })
  await interrupt(stopped)
  stopped.stop()

  expect((await run(failing)).result.result).toBe('Failed')
  expect((await runStandby(stopped)).at(-1)).toContain('ManualIntervention')

  expect([failing, stopped].flatMap(installedFiles)).toEqual([])
})

test('it stays while the machine shuts down', async () => {
  const machine = machineWith({ version: NEW, behaviour: 'hang' })
  await interrupt(machine)
  machine.stop()
  machine.state.programs.set('systemctl is-system-running', { code: 1, stdout: 'stopping\n' })
  await expect(runStandby(machine)).rejects.toThrow('shutting down')

  boot(machine)

  expect(runningVersion(machine)).toBe(OLD)
})

test('the script does nothing before a boot', async () => {
  const machine = machineWith({ version: NEW })
  await interrupt(machine)

  expect(runEnabledScripts(machine)).toBe('')
  expect([onDisk(machine), installedFiles(machine).length]).toEqual([NEW, 4])
})

test('a release that boots the machine twice is given up', async () => {
  const machine = machineWith({ version: NEW })
  for (const _ of [1, 2]) {
    await interrupt(machine)
    boot(machine)
  }

  const { result } = await run(machine)

  expect(result).toMatchObject({ result: 'RolledBack', message: expect.stringMatching(/twice/) })
  expect([runningVersion(machine), installedFiles(machine)]).toEqual([OLD, []])
})

test('a pod that follows the second swap does not wait for the old release', async () => {
  const machine = machineWith({ version: NEW })
  await interrupt(machine)
  boot(machine)
  await interrupt(machine)

  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(runningVersion(machine)).toBe(NEW)
})

test('the next pod restarts nothing while the old release is still starting', async () => {
  const machine = machineWith({ version: NEW }, 'server')
  await interrupt(machine)
  machine.state.readyMs = 90_000
  boot(machine)
  const bootedAt = machine.host.clock.mono()
  let restartedAt = 0
  machine.state.onStart = () => {
    restartedAt = machine.host.clock.mono()
  }

  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(restartedAt - bootedAt).toBeGreaterThan(90_000)
})

test('the next pod changes nothing if the old release is not as healthy as before', async () => {
  const machine = machineWith({ version: NEW })
  let hasBooted = false
  serveOwnNode(machine, (version) => (version === OLD && !hasBooted ? 'True' : 'False'))
  await interrupt(machine)
  boot(machine)
  hasBooted = true

  const { result } = await run(machine)

  expect(result.result).toBe('RollbackFailed')
  expect(result.message).toContain(`${OLD} was restored, but the node is not Ready`)
  expect(machine.state.steps).not.toContain('systemctl restart')
})

test('a later attempt requires only what is healthy by then', async () => {
  const machine = machineWith({ version: NEW })
  let hasBooted = false
  serveOwnNode(machine, () => (hasBooted ? 'False' : 'True'))
  await interrupt(machine)
  boot(machine)
  hasBooted = true
  podInfo(machine, 'uid-2', 1, '')

  expect((await run(machine)).result.result).toBe('Upgraded')
})

const third = program({ version: 'v1.33.9+rke2r1' })

test.each<[string, (machine: Machine) => unknown, string]>([
  ['another binary', (machine) => machine.file(BINARY, third), 'has been replaced'],
  [
    'another previous binary',
    (machine) => machine.file(`${BINARY}.drover-previous`, third),
    'has been modified',
  ],
  [
    'a release that has been in use for days',
    (machine) => {
      machine.file(`${DATA}/agent/containerd/containerd.log`, '').modifiedAt += 86_400_000
    },
    'kept running',
  ],
  [
    'an unexpected minor version of etcd',
    (machine) => machine.file(`${DATA}/agent/pod-manifests/etcd.yaml`, '  image: etcd:v3.6.1\n'),
    'another minor version of etcd',
  ],
  [
    'a journal with a result',
    (machine) => {
      const path = '/var/lib/drover/journal.json'
      machine.file(path, machine.inodeAt(path)!.data.replace('"restart"', '"done"'))
    },
    'has a result',
  ],
])('the script leaves %s alone', async (_, change, reason) => {
  const machine = machineWith({ version: NEW }, 'server')
  await interrupt(machine)
  change(machine)
  const before = onDisk(machine)

  expect(boot(machine)).toContain(reason)
  expect([onDisk(machine), installedFiles(machine)]).toEqual([before, []])
  expect(before).not.toBe(OLD)
})

test('the power may stay off for days', async () => {
  const machine = machineWith({ version: NEW, behaviour: 'crash' })
  machine.file(`${DATA}/agent/containerd/containerd.log`, '')
  await interrupt(machine)
  machine.stop()
  machine.advance(7 * 86_400_000)

  boot(machine)

  expect(runningVersion(machine)).toBe(OLD)
})

test('a server keeps a chart whose older version would delete CRDs', async () => {
  const machine = machineWith({ version: 'v1.34.6+rke2r1' }, 'server', 'v1.34.5+rke2r1')
  machine.file(`${DATA}/server/manifests/rke2-snapshot-controller-crd.yaml`, '')
  await interrupt(machine)

  boot(machine)

  expect(runningVersion(machine)).toBe('v1.34.5+rke2r1')
  expect(machine.names(`${DATA}/server/manifests`)).toContain(
    'rke2-snapshot-controller-crd.yaml.skip',
  )
})

test('only what the new release has unpacked is removed, because it may be incomplete', async () => {
  const kubeletOf = (folder: string): string => `${DATA}/data/${folder}/bin/kubelet`
  const [old, torn, own] = ['v1.33.4-rke2r1-0a', 'v1.33.5-rke2r1-0b', 'notes'].map(kubeletOf)
  const machine = machineWith({ version: NEW })
  machine.file(old!, 'program')
  await interrupt(machine)
  for (const path of [torn!, own!]) machine.file(path, '')

  boot(machine)

  expect([old, torn, own].filter((path) => machine.inodeAt(path!))).toEqual([old, own])
})

test.each([
  ['there is a result', (machine: Machine) => runStandby(machine)],
  ['a second pod has started', (machine: Machine) => runAndKill(machine, () => true)],
])('what the new release has unpacked is on the disk once %s', async (_, proceed) => {
  const machine = machineWith({ version: NEW })
  await interrupt(machine)
  const kubelet = machine.file(`${DATA}/data/v1.33.5-rke2r1-0b/bin/kubelet`, 'program')
  kubelet.onDisk = ''

  await proceed(machine)

  expect(kubelet.onDisk).toBe('program')
})

test.each([
  ['systemd', false, UNIT],
  ['OpenRC', true, '/etc/init.d/drover-rollback'],
])("K3s under %s gets the old release's links too", async (_, openrc, file) => {
  const machine = k3s.k3sMachine({ openrc })
  carry(machine, { version: 'v1.33.5+k3s1', carries: k3s.B }, 'k3s')
  await interrupt(machine)
  expect(machine.inodeAt(file)?.data).toMatch(/^ *before[= ]k3s\b/im)

  boot(machine)

  const links = ['current', 'cni/flannel'].map((name) =>
    machine.host.machine.link(`${k3s.DATA}/${name}`),
  )
  expect(links).toEqual([`${k3s.DATA}/${k3s.A}`, `${k3s.DATA}/${k3s.A}/bin/cni`])
  expect(machine.inodeAt(`${k3s.DATA}/${k3s.B}/bin/k3s`)).toBeUndefined()
  expect([onDisk(machine, k3s.BINARY), installedFiles(machine)]).toEqual([k3s.OLD, []])
})

test('a read-only /etc costs only this protection', async () => {
  const machine = machineWith({ version: NEW })
  machine.state.readOnly.push('/etc')

  const { result, said } = await run(machine)

  expect(result.result).toBe('Upgraded')
  expect(said).toContainEqual(expect.stringContaining(`warning: cannot install ${UNIT}`))
  expect(installedFiles(machine)).toEqual([])
})

test('a requested rollback still protects a node that does not run the bad release', async () => {
  const machine = machineWith({ version: NEW })
  await interrupt(machine, { rollbackFrom: 'v1.33.6+rke2r1' })
  expect(installedFiles(machine)).toHaveLength(4)
})

test('a full disk stops the upgrade before the swap, and is only a warning after it', () => {
  const context = runWith()
  const installIn = (phase: 'replace' | 'restart'): void => {
    const { host, state } = rke2Machine('server')
    Object.assign(state, { faultAt: 1, fault: 'ENOSPC' })
    installBootRollback(host, context, journalWith({ phase }), 60_000)
  }
  expect(() => installIn('replace')).toThrow(expect.objectContaining({ reason: 'NoSpace' }))
  installIn('restart')
  expect(context.said).toEqual([expect.stringMatching(/^warning: cannot install .*ENOSPC/)])
})
