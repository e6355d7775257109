/** A machine with Debian and systemd, on which a real release is installed as upstream documents. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Distribution } from '../../../src/api/releases/version.ts'
import { boot, type BootedMachine } from '../nodes/boot.ts'
import type { Layout } from '../nodes/layout.ts'
import { addressOf, writePodNetwork } from '../nodes/network.ts'
import { configurationFiles, networkAddOnSettings, type Part } from './configuration.ts'
import { debianRoot } from './debian.ts'
import { unpacked } from './prepared.ts'
import { FILES, type RealRelease } from './releases.ts'
import { until } from './until.ts'

export interface RealMachine extends BootedMachine {
  readonly name: string
  readonly address: string
  readonly distribution: Distribution
  readonly role: 'server' | 'agent'
  readonly unit: string
  readonly binary: string
  readonly dataDir: string
  read(path: string): string
  write(path: string, text: string): void
  /** Starts the unit, and waits until it is active. */
  startService(): Promise<void>
  stopService(): Promise<void>
  /** Changes with each start of the unit. */
  invocation(): Promise<string>
}

const CONTROL_PLANE = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']

/** The names of the machine's static pods in the API. */
export function staticPodsOn(machine: RealMachine): readonly string[] {
  const { distribution, role, name, path } = machine
  if (distribution !== 'rke2') return []
  const hasEtcd = role === 'server' && !existsSync(path(WITHOUT_ETCD))
  return [
    ...(hasEtcd ? ['etcd'] : []),
    ...(hasApiServer(machine) ? CONTROL_PLANE : []),
    'kube-proxy',
  ].map((component) => `${component}-${name}`)
}

export const hasApiServer = ({ role, path }: RealMachine): boolean =>
  role === 'server' && !existsSync(path(ONLY_ETCD))

const ONLY_ETCD = '/etc/rancher/rke2/config.yaml.d/only-etcd.yaml'

export const disableControlPlane = (server: RealMachine): void =>
  server.write(
    ONLY_ETCD,
    'disable-apiserver: true\ndisable-controller-manager: true\ndisable-scheduler: true\n',
  )

const WITHOUT_ETCD = '/etc/rancher/rke2/config.yaml.d/without-etcd.yaml'

export const disableEtcd = (server: RealMachine): void =>
  server.write(WITHOUT_ETCD, 'disable-etcd: true\n')

/** Boots the machine and installs the release, without starting it. */
export async function installMachine(
  paths: Layout,
  release: RealRelease,
  part: Part,
  number: number,
  dataDir?: string,
): Promise<RealMachine> {
  const { distribution } = release
  const role = part === 'agent' ? 'agent' : 'server'
  const name = `${role}-${number}`
  const unit = distribution === 'k3s' && role === 'server' ? 'k3s' : `${distribution}-${role}`
  const booted = await boot(paths, {
    name,
    role,
    number,
    furnish: (root) => furnish(paths, release, number, root),
  })
  const { on, path } = booted
  const machine: RealMachine = {
    ...booted,
    name,
    address: addressOf(number),
    distribution,
    role,
    unit,
    binary: `/usr/local/bin/${distribution}`,
    dataDir: dataDir ?? `/var/lib/rancher/${distribution}`,
    read: (file) => readFileSync(path(file), 'utf8'),
    write(file, text) {
      mkdirSync(dirname(path(file)), { recursive: true })
      writeFileSync(path(file), text)
    },
    async startService() {
      // A server that joins may exit once, which would fail a blocking start.
      await on('systemctl', 'start', '--no-block', unit)
      await until(`${unit} is active on ${name}`, () => on('systemctl', 'is-active', unit))
    },
    async stopService() {
      await on('systemctl', 'stop', unit)
    },
    invocation: () => on('systemctl', 'show', '--value', '--property=InvocationID', unit),
  }
  for (const [file, text] of Object.entries(configurationFiles(distribution, part, dataDir)))
    machine.write(file, text)
  await until(`${name} has booted`, () => on('systemctl', 'is-active', 'multi-user.target'), 60)
  if (distribution === 'k3s') await installK3s(machine)
  return machine
}

/** Runs K3s' installer, which writes the unit with these flags. */
export async function installK3s(
  { on, role }: RealMachine,
  flags: readonly string[] = [],
): Promise<void> {
  const settings = ['INSTALL_K3S_SKIP_DOWNLOAD=true', 'INSTALL_K3S_SKIP_START=true']
  await on('env', ...settings, 'sh', '/root/install.sh', role, ...flags)
}

/** Turns on RKE2's CIS profile. The machine already shows the kernel parameters that it needs. */
export function harden(machine: RealMachine): void {
  machine.write('/etc/rancher/rke2/config.yaml.d/cis.yaml', 'profile: cis\n')
  machine.write('/etc/passwd', `${machine.read('/etc/passwd')}etcd:x:900:900::/:/bin/false\n`)
  machine.write('/etc/group', `${machine.read('/etc/group')}etcd:x:900:\n`)
}

export function enableNetworkAddOns(machine: RealMachine): void {
  const { distribution, role, path } = machine
  // The bundled CNI brings its own plugins and configuration.
  for (const folder of ['/etc/cni', '/opt/cni'])
    rmSync(path(folder), { recursive: true, force: true })
  if (role === 'server')
    machine.write(
      `/etc/rancher/${distribution}/config.yaml.d/add-ons.yaml`,
      networkAddOnSettings(distribution),
    )
}

function furnish(paths: Layout, release: RealRelease, number: number, root: string): void {
  mkdirSync(dirname(root), { recursive: true })
  execFileSync('cp', ['--archive', debianRoot(), root])
  cpSync(unpacked(paths, release), join(root, 'usr/local'), { recursive: true })
  if (release.distribution === 'k3s') {
    cpSync(join(release.folder, FILES.k3s.installer), join(root, 'root/install.sh'))
    return
  }
  cpSync(paths.programs, join(root, 'opt/cni/bin'), { recursive: true })
  writePodNetwork(root, number)
}
