/**
 * A test machine: a folder and namespaces of its own, in which systemd or a small supervisor keeps
 * rke2 running.
 */
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  cpSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { stringify } from 'yaml'
import { root as project } from '../kubernetes/root.ts'
import {
  API_ADDRESS,
  BRIDGE_ADDRESS,
  CGROUP_VARIABLE,
  type Layout,
  REGISTRY_PORT,
  type Release,
} from './layout.ts'
import { whereIs } from './programs.ts'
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

export interface Machine extends MachineSpec {
  /**
   * Path in the test for a path in the machine. Mounts that only exist in the machine (/run, /tmp,
   * /proc) are missing there.
   */
  path(path: string): string
  /** Runs a program of the machine in the machine. If it fails, rejects with its output. */
  on(...command: readonly string[]): Promise<string>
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
  /** Ends the machine as a power cut does. */
  stop(): Promise<void>
}

const REMOVE = { recursive: true, force: true, maxRetries: 20, retryDelay: 100 } as const
const COMMAND_MS = 120_000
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
  'etc/cni/net.d',
]

/** Address of a machine on the bridge. */
export const addressOf = (number: number): string =>
  BRIDGE_ADDRESS.replace(/\d+\.\d+$/, `1.${number}`)
/** Addresses of the pods on a machine, except those that use its network. */
const podsOf = (number: number): string => `10.42.${number}.0/24`

/**
 * Creates the network bridge that connects all machines and the API server. It is shared by all
 * test files.
 */
export function createBridge(): void {
  if (spawnSync('ip', ['link', 'show', 'br0'], { stdio: 'ignore' }).status === 0) return
  ip('link set lo up')
  // Without an address of its own, the bridge uses a machine's. When that machine stops, the others
  // lose the bridge for half a minute.
  ip('link add br0 address 02:00:00:00:00:01 type bridge')
  for (const address of [`${BRIDGE_ADDRESS}/16`, `${API_ADDRESS}/32`])
    ip(`addr add ${address} dev br0`)
  ip('link set br0 up')
}

const ip = (command: string): unknown => execFileSync('ip', command.split(' '))

/** Powers a machine on. Resolves when its process 1 exists. */
export async function startMachine(
  paths: Layout,
  spec: MachineSpec,
  number: number,
  kubeconfig: string,
): Promise<Machine> {
  const folder = paths.machine(spec.name)
  const root = join(folder, 'root')
  const path = (inside: string): string => join(root, inside)
  const address = addressOf(number)
  // An earlier test file may have had a machine with this name.
  removeMachine(folder)
  furnish(paths, spec, root, number, kubeconfig)
  ip(`route replace ${podsOf(number)} via ${address}`)
  const cgroup = `${process.env[CGROUP_VARIABLE] ?? ''}/${spec.name}`
  const output = openSync(join(folder, 'boot.log'), 'a')
  const child = spawn(
    paths.boot,
    [spec.name, `${address}/16`, BRIDGE_ADDRESS, cgroup, root, spec.role],
    {
      stdio: ['ignore', 'pipe', output],
      env: {
        PATH: process.env['PATH'],
        BOOT_PROGRAMS: paths.programs,
        BOOT_RESTART_SECONDS: String(spec.restartSeconds ?? 1),
      },
    },
  )
  const pid = await firstLine(child, () => readFileSync(join(folder, 'boot.log'), 'utf8'))
  const enter = ['-t', pid, '-m', '-p', '-n', '-u', '-i', '-C', '-r', '-w']
  const options = {
    env: { PATH: '/bin:/sbin:/usr/bin:/usr/local/bin', HOME: '/root' },
    maxBuffer: 64 * 1024 * 1024,
    encoding: 'utf8',
    timeout: COMMAND_MS,
  } as const
  const on = (...command: readonly string[]): Promise<string> =>
    new Promise((resolve, reject) => {
      execFile('nsenter', [...enter, ...command], options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout)
        else
          reject(
            new Error(`${spec.name}: ${command.join(' ')}: ${stderr}${stdout}`, { cause: error }),
          )
      })
    })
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
    path,
    on,
    install: (release) => putBinary(paths.release(release), path(BINARY)),
    put: (release, to) => putBinary(paths.release(release), path(to)),
    installed: () => sha256(path(BINARY)),
    log: (name = 'rke2') =>
      name === 'rke2' && spec.systemd === true
        ? execFileSync('nsenter', [...enter, 'journalctl', '--no-pager'], options)
        : readFileSync(path(`/var/log/${name}.log`), 'utf8'),
    processes,
    services: () => processes(`^${BINARY} `),
    async stop() {
      if (child.exitCode !== null || child.signalCode !== null) return
      const gone = new Promise((resolve) => child.once('exit', resolve))
      child.kill('SIGKILL')
      await gone
      // Frees half a gigabyte. The machine's last processes may still be ending.
      if (process.env['KEEP'] === undefined) removeMachine(folder)
    },
  }
}

/** Removes a machine's folder, even if a test has made its binary immutable. */
export function removeMachine(folder: string): void {
  spawnSync(whereIs('chattr'), ['-i', join(folder, 'root', BINARY)], { stdio: 'ignore' })
  rmSync(folder, REMOVE)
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
  writeFileSync(join(root, 'etc/hosts'), `127.0.0.1 localhost ${name}\n`)
  writeFileSync(join(root, 'etc/resolv.conf'), '')
  writeFileSync(join(root, 'etc/machine-id'), `${createHash('md5').update(name).digest('hex')}\n`)
  const data = join(root, 'var/lib/rancher/rke2')
  mkdirSync(join(data, 'agent/images'), { recursive: true })
  const archives = [
    'base',
    ...(role === 'server' && staticPods === STAND_INS ? ['static-pods'] : []),
    ...images,
  ]
  for (const archive of archives)
    linkSync(join(paths.images, `${archive}.tar`), join(data, 'agent/images', `${archive}.tar`))
  for (const [to, from] of Object.entries(folders))
    cpSync(from, join(root, to), { recursive: true })
  const config = join(root, 'etc/rancher/rke2')
  const files = join(project, 'test/nodes/machine/files')
  mkdirSync(config, { recursive: true })
  const network = readFileSync(join(files, 'cni.conflist'), 'utf8').replace(
    'POD_SUBNET',
    podsOf(number),
  )
  writeFileSync(join(root, 'etc/cni/net.d/pods.conflist'), network)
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

function firstLine(child: ChildProcess, words: () => string): Promise<string> {
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', (code) => reject(new Error(`boot ended with exit code ${code}: ${words()}`)))
    if (child.stdout !== null) createInterface({ input: child.stdout }).once('line', resolve)
  })
}
