/**
 * A test machine: a folder and namespaces of its own, in which systemd or a small supervisor keeps
 * rke2 running.
 */
import {
  copyFileSync,
  cpSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { root as project } from '../../support/root.ts'
import { boot, type BootedMachine } from './boot.ts'
import { BRIDGE_ADDRESS, type Layout, REGISTRY_PORT, type Release } from './layout.ts'
import { addressOf, writePodNetwork } from './network.ts'
import { SERVER_TLS } from './server-tls.ts'
import { STAND_INS, type StaticPod } from './static-pods.ts'
import { sha256 } from './sum.ts'
import { installSystemd } from './systemd.ts'

export interface MachineSpec {
  readonly name: string
  readonly role: 'server' | 'agent'
  readonly release: Release
  /** Archives of images in its air-gap folder, in addition to `base`. */
  readonly images: readonly string[]
  /**
   * Makes systemd its process 1. Default: a small supervisor, which the payload cannot ask for a
   * restart.
   */
  readonly systemd?: boolean
  /** How long the small supervisor waits before it restarts rke2. Default 1. */
  readonly restartSeconds?: number
  /**
   * A server's static pods. Default: stand-ins, because the control plane is outside the machines.
   */
  readonly staticPods?: readonly StaticPod[]
  /** Folders to copy into the machine, by their path there. */
  readonly folders?: Readonly<Record<string, string>>
}

export interface Machine extends MachineSpec, BootedMachine {
  /** Replaces the binary with that of a release, as an operator with a shell would. */
  install(release: Release): void
  /** Copies a release's binary to another path. */
  put(release: Release, path: string): void
  /** sha256 of the binary. */
  installed(): string
  /** Output of rke2 and its supervisor. */
  log(name?: 'rke2' | 'kubelet' | 'containerd'): string
  /** Process IDs inside the machine whose command line matches a regular expression. */
  processes(pattern: string): Promise<readonly string[]>
  /** Process IDs of rke2 inside the machine. */
  services(): Promise<readonly string[]>
}

const BINARY = '/usr/local/bin/rke2'
const FOLDERS = [
  'dev',
  'proc',
  'sys',
  'run',
  'sbin',
  'usr/bin',
  'usr/local/bin',
  'usr/local/lib/systemd/system',
  'var/log',
  'var/lib/kubelet',
]

/** Powers a machine on. Resolves when its process 1 exists. */
export async function startMachine(
  paths: Layout,
  spec: MachineSpec,
  number: number,
  kubeconfig: string,
): Promise<Machine> {
  const booted = await boot(paths, {
    name: spec.name,
    role: spec.role,
    number,
    furnish: (root) => furnish(paths, spec, root, number, kubeconfig),
    env: { BOOT_PROGRAMS: paths.programs, BOOT_RESTART_SECONDS: String(spec.restartSeconds ?? 1) },
  })
  const { path, on, journal } = booted
  const processes = async (pattern: string): Promise<readonly string[]> => {
    const lines = await on(
      '/bin/sh',
      '-c',
      `for p in /proc/[0-9]*; do echo "\${p#/proc/} $(tr '\\0\\n' '  ' <$p/cmdline)"; done 2>/dev/null`,
    )
    return [...lines.matchAll(/^(\d+) (.*)$/gm)].flatMap(([, pid = '', line = '']) =>
      new RegExp(pattern).test(line) ? [pid] : [],
    )
  }
  return {
    ...spec,
    ...booted,
    install: (release) => putBinary(paths.release(release), path(BINARY)),
    put: (release, to) => putBinary(paths.release(release), path(to)),
    installed: () => sha256(path(BINARY)),
    log: (name = 'rke2') =>
      name === 'rke2' && spec.systemd === true
        ? journal()
        : readFileSync(path(`/var/log/${name}.log`), 'utf8'),
    processes,
    services: () => processes(`^${BINARY} `),
  }
}

function furnish(
  paths: Layout,
  spec: MachineSpec,
  root: string,
  number: number,
  kubeconfig: string,
): void {
  const { name, role, release, images, staticPods = STAND_INS, folders = {} } = spec
  cpSync(paths.skeleton, root, { recursive: true, verbatimSymlinks: true })
  for (const folder of FOLDERS) mkdirSync(join(root, folder), { recursive: true })
  putBinary(paths.release(release), join(root, BINARY))
  const data = join(root, 'var/lib/rancher/rke2')
  mkdirSync(join(data, 'agent/images'), { recursive: true })
  const archives = [
    'base',
    ...(role === 'server' && staticPods === STAND_INS ? ['static-pods'] : []),
    ...images,
  ]
  for (const archive of archives)
    linkSync(join(paths.images, `${archive}.tar`), join(data, 'agent/images', `${archive}.tar`))
  if (role === 'server') cpSync(paths.serverTls, join(root, SERVER_TLS), { recursive: true })
  for (const [to, from] of Object.entries(folders))
    cpSync(from, join(root, to), { recursive: true })
  const config = join(root, 'etc/rancher/rke2')
  const files = join(project, 'test/e2e/nodes/machine/files')
  mkdirSync(config, { recursive: true })
  writePodNetwork(root, number)
  copyFileSync(join(files, 'containerd.toml'), join(config, 'containerd.toml'))
  copyFileSync(join(files, 'kubelet.yaml'), join(config, 'kubelet.yaml'))
  copyFileSync(kubeconfig, join(config, 'kubelet.kubeconfig'))
  mkdirSync(join(config, 'registries/_default'), { recursive: true })
  const registry = `"http://${BRIDGE_ADDRESS}:${REGISTRY_PORT}"`
  writeFileSync(
    join(config, 'registries/_default/hosts.toml'),
    `server = ${registry}\n[host.${registry}]\n`,
  )
  mkdirSync(join(config, 'static-pods'))
  for (const pod of staticPods)
    writeFileSync(join(config, 'static-pods', `${pod.metadata.name}.yaml`), stringify(pod))
  const args = [
    `--config=/etc/rancher/rke2/kubelet.yaml`,
    '--kubeconfig=/etc/rancher/rke2/kubelet.kubeconfig',
    `--hostname-override=${name}`,
    `--node-ip=${addressOf(number)}`,
  ]
  writeFileSync(join(config, 'kubelet.args'), args.join(' '))
  if (spec.systemd === true) return installSystemd(paths.systemd, root, role)
  const unit = join(root, `usr/local/lib/systemd/system/rke2-${role}.service`)
  writeFileSync(
    unit,
    `[Service]\nEnvironmentFile=-/usr/local/lib/systemd/system/%N.env\nKillMode=process\nRestart=always\nExecStart=${BINARY} ${role}\n`,
  )
}

/** The file of a running program cannot be written, but another file can take its name. */
function putBinary(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  copyFileSync(from, `${to}.by-hand`)
  renameSync(`${to}.by-hand`, to)
}
