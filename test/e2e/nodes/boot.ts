/** Powers a folder on as a machine, with namespaces of its own and an address on the bridge. */
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { until } from '../distributions/until.ts'
import { CGROUPS, hasOnlyCgroupV2, hierarchies, removeCgroup } from './cgroups.ts'
import { BRIDGE_ADDRESS, CGROUP_VARIABLE, type Layout } from './layout.ts'
import { addressOf, unplug } from './network.ts'
import { whereIs } from './programs.ts'

export interface BootSpec {
  readonly name: string
  readonly role: 'server' | 'agent'
  /** Decides the machine's address. */
  readonly number: number
  /** Creates the machine's root folder. */
  readonly furnish: (root: string) => void
  /** Settings of machine/boot. */
  readonly env?: Readonly<Record<string, string>>
}

export interface BootedMachine {
  /**
   * Path in the test for a path in the machine. Mounts that only exist in the machine (/run, /tmp,
   * /proc) are missing there.
   */
  readonly path: (path: string) => string
  /** Runs a program of the machine in the machine. If it fails, rejects with its output. */
  readonly on: (...command: readonly string[]) => Promise<string>
  /** The journal of a machine with systemd. */
  readonly journal: () => string
  /** Kills all processes, and boots again. Unlike a real power cut, this loses no writes. */
  powerCycle(): Promise<void>
  /** Ends the machine as a power cut does. */
  stop(): Promise<void>
}

const REMOVE = { recursive: true, force: true, maxRetries: 20, retryDelay: 100 } as const
/** The longest command restores a real server from a snapshot. */
const COMMAND_MS = 300_000

/** Resolves when the machine's process 1 exists. */
export async function boot(paths: Layout, spec: BootSpec): Promise<BootedMachine> {
  const { name } = spec
  const folder = paths.machine(name)
  const root = join(folder, 'root')
  // An earlier test file may have had a machine with this name.
  removeMachine(folder)
  spec.furnish(root)
  writeFileSync(join(root, 'etc/hostname'), `${name}\n`)
  writeFileSync(join(root, 'etc/hosts'), `127.0.0.1 localhost ${name}\n`)
  writeFileSync(join(root, 'etc/resolv.conf'), '')
  writeFileSync(join(root, 'etc/machine-id'), `${createHash('md5').update(name).digest('hex')}\n`)
  let power = await powerOn(paths, spec)
  const options = {
    env: { PATH: '/bin:/sbin:/usr/bin:/usr/local/bin', HOME: '/root' },
    maxBuffer: 64 * 1024 * 1024,
    encoding: 'utf8',
    timeout: COMMAND_MS,
  } as const
  const on = (...command: readonly string[]): Promise<string> =>
    new Promise((resolve, reject) => {
      execFile(...inMachine(name, power, command), options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout)
        else
          reject(new Error(`${name}: ${command.join(' ')}: ${stderr}${stdout}`, { cause: error }))
      })
    })
  return {
    path: (inside) => join(root, inside),
    on,
    journal: () => execFileSync(...inMachine(name, power, ['journalctl', '--no-pager']), options),
    async powerCycle() {
      await powerOff(power, spec)
      await until(`${name} is off`, () => !isRunning(power.pid), 60)
      for (const group of hierarchies().map((tree) => join(tree, cgroupOf(name))))
        if (existsSync(group)) await removeCgroup(group)
      power = await powerOn(paths, spec)
    },
    async stop() {
      if (power.child.exitCode !== null || power.child.signalCode !== null) return
      await powerOff(power, spec)
      // Frees half a gigabyte. The machine's last processes may still be ending.
      if (process.env['KEEP'] === undefined) removeMachine(folder)
    },
  }
}

const cgroupOf = (name: string): string => `${process.env[CGROUP_VARIABLE] ?? ''}/${name}`

interface Power {
  readonly child: ChildProcess
  /** Of the machine's process 1. */
  readonly pid: string
}

function inMachine(
  name: string,
  { pid }: Power,
  command: readonly string[],
): [program: string, args: string[]] {
  const args = ['-t', pid, '-m', '-p', '-n', '-u', '-i', '-C', '-r', '-w', ...command]
  if (!hasOnlyCgroupV2()) return ['nsenter', args]
  // A machine cannot move a process from outside of its group, such as a container that this starts.
  const processes = join(CGROUPS, cgroupOf(name), 'init.scope/cgroup.procs')
  return ['sh', ['-c', 'echo 0 >"$0" && exec nsenter "$@"', processes, ...args]]
}

async function powerOn(paths: Layout, { name, role, number, env }: BootSpec): Promise<Power> {
  const folder = paths.machine(name)
  const cgroup = cgroupOf(name)
  const args = [name, `${addressOf(number)}/16`, BRIDGE_ADDRESS, cgroup, join(folder, 'root'), role]
  const child = spawn(paths.boot, args, {
    stdio: ['ignore', 'pipe', openSync(join(folder, 'boot.log'), 'a')],
    env: { PATH: process.env['PATH'], ...env },
  })
  return {
    child,
    pid: await firstLine(child, () => readFileSync(join(folder, 'boot.log'), 'utf8')),
  }
}

async function powerOff({ child }: Power, { name, number }: BootSpec): Promise<void> {
  const gone = new Promise((resolve) => child.once('exit', resolve))
  child.kill('SIGKILL')
  await gone
  unplug(name, number)
}

/** Process 1 of a namespace is the last to end. */
const isRunning = (pid: string): boolean =>
  existsSync(`/proc/${pid}`) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))

/** Removes a machine's folder, even if a test has made its binary immutable. */
export function removeMachine(folder: string): void {
  const binaries = ['rke2', 'k3s'].map((name) => join(folder, 'root/usr/local/bin', name))
  spawnSync(whereIs('chattr'), ['-i', ...binaries], { stdio: 'ignore' })
  rmSync(folder, REMOVE)
}

function firstLine(child: ChildProcess, words: () => string): Promise<string> {
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', (code) => reject(new Error(`boot ended with exit code ${code}: ${words()}`)))
    if (child.stdout !== null) createInterface({ input: child.stdout }).once('line', resolve)
  })
}
