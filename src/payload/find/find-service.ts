/**
 * Finds the RKE2 or K3s service of this machine by its processes, their binaries and their control
 * groups.
 */
import { posix } from 'node:path'
import type { Distribution } from '../../api/releases/version.ts'
import type { StrayWordRule } from '../../base/service-arguments.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import {
  environmentOf,
  listProcesses,
  type MachineProcess,
  unitOf,
  userOf,
} from '../machine/processes.ts'
import { Refusal } from '../refusal.ts'
import {
  type Configuration,
  readConfiguration,
  readUnit,
  resolveUnitWords,
  type ServiceCommandLine,
  type Unit,
} from './service-config.ts'

export type ServiceRole = 'server' | 'agent'
/**
 * What restarts the service: systemd, OpenRC's supervise-daemon, another init process (or something
 * that it started), nothing known.
 */
export type Supervisor = 'systemd' | 'openrc' | 'other' | 'none'

export interface Service {
  readonly distribution: Distribution
  readonly role: ServiceRole
  /** The topmost process of the service. The service has ended when this process has. */
  readonly main: MachineProcess
  /** All processes that run the service's program, including `main`. */
  readonly processes: readonly MachineProcess[]
  /** The file to replace, with symbolic links resolved. */
  readonly binary: string
  /**
   * True when the binary itself runs (RKE2); false when it is a launcher that unpacks the program
   * that runs (K3s).
   */
  readonly direct: boolean
  readonly unit: Unit | undefined
  readonly openRcService: string | undefined
  readonly supervisor: Supervisor
  /** Exactly what follows the program's name, with secrets. Undefined when that cannot be seen. */
  readonly args: readonly string[] | undefined
  readonly configuration: Configuration
  readonly environment: Readonly<Record<string, string>>
}

export interface FoundServices {
  readonly services: readonly Service[]
  /** Processes that look like a service but are not, each with the reason. For messages. */
  readonly ignored: readonly string[]
}

/** Also `rke2-v1.34.4+rke2r1`, and `.rke2-wrapped` as on NixOS. */
const PROGRAM = /^\.?(rke2|k3s)(?:[-._][\w.+-]+)?$/
/** K3s unpacks itself to a folder that is named by the checksum of its content. */
export const UNPACKED = /\/data\/([0-9a-f]{64})\/bin\/[^/]+$/
/** RKE2 unpacks kubelet and containerd below its data directory and starts them from there. */
const RKE2_CHILD = /^(\/.+)\/data\/[^/]+\/bin\/(?:kubelet|containerd)$/

/**
 * @param strayWords that of current releases by default. `runningService` asks for the release.
 * @throws Refusal `NoPrivilege`
 */
export function findServices(
  host: Host,
  strayWords: StrayWordRule = 'EndsFlags',
  processes: readonly MachineProcess[] = listProcesses(host),
): FoundServices {
  const byPid = new Map(processes.map((process) => [process.pid, process]))
  const ignored: string[] = []
  const own = new Map<number, MachineProcess>()
  for (const process of processes) {
    if (!PROGRAM.test(posix.basename(process.exe))) continue
    const foreign = whyNotHostService(host.machine, process)
    if (foreign === undefined) own.set(process.pid, process)
    else ignored.push(`process ${process.pid} (${process.exe}): ${foreign}`)
  }
  const groups = new Map<number, MachineProcess[]>()
  for (const process of own.values()) {
    const top = topOf(process, own)
    groups.set(top.pid, [...(groups.get(top.pid) ?? []), process])
  }
  const services: Service[] = []
  for (const [pid, group] of groups) {
    const main = byPid.get(pid)
    if (main === undefined) continue
    const service = serviceOf(host.machine, main, group, byPid, strayWords)
    if (typeof service === 'string')
      ignored.push(`process ${pid} (${main.words.join(' ')}): ${service}`)
    else services.push(service)
  }
  return { services, ignored }
}

/** Returns the service that was started from this binary; undefined while it is down. */
export const findServiceOf = (
  host: Host,
  binary: string,
  strayWords?: StrayWordRule,
  processes?: readonly MachineProcess[],
): Service | undefined =>
  findServices(host, strayWords, processes).services.find((service) => service.binary === binary)

/** Returns the only service or, when `unit` is given, the service of that unit. */
export function onlyService(
  { services, ignored }: FoundServices,
  unit: string | undefined,
): Service {
  const wanted = services.filter(
    (service) =>
      unit === undefined || service.unit?.name === unit || service.unit?.name === `${unit}.service`,
  )
  const [service, second] = wanted
  if (service === undefined) {
    const others = [...services.map(describeService), ...ignored]
    throw new Refusal(
      'NotRunning',
      `no RKE2 or K3s server or agent is running on this machine${others.length === 0 ? '' : `; these processes were ignored: ${others.join('; ')}`}`,
    )
  }
  if (second !== undefined) {
    throw new Refusal(
      'Ambiguous',
      `several RKE2 or K3s services are running on this machine (${wanted.map(describeService).join('; ')}); to choose the systemd unit, set DROVER_PAYLOAD_UNIT in spec.upgrade.envs of the Plan`,
    )
  }
  return service
}

function describeService({ main, distribution, role, binary, unit }: Service): string {
  return `process ${main.pid}: ${distribution} ${role}, ${binary}${unit === undefined ? '' : `, ${unit.name}`}`
}

/**
 * Every user of the machine can start a program that is called k3s. The service itself always runs
 * as root.
 */
function whyNotHostService(
  machine: MachineFiles,
  { pid, native }: MachineProcess,
): string | undefined {
  const user = userOf(machine, pid)
  if (user === undefined) return 'the process has exited'
  if (user !== 0) return `the process runs as user ${user}, not as root`
  return native ? undefined : 'the process runs in a container'
}

/** `k3s init` and similar commands start the service as a child process of the same program. */
function topOf(process: MachineProcess, own: ReadonlyMap<number, MachineProcess>): MachineProcess {
  let top = process
  for (;;) {
    const parent = own.get(top.parent)
    if (parent === undefined) return top
    top = parent
  }
}

/** Returns a string with the reason when the process is not a service. */
function serviceOf(
  machine: MachineFiles,
  main: MachineProcess,
  group: readonly MachineProcess[],
  byPid: ReadonlyMap<number, MachineProcess>,
  strayWords: StrayWordRule,
): Service | string {
  const role = group.map(({ words }) => roleOf(words)).find((found) => found !== undefined)
  if (role === undefined) return 'the process is not an RKE2 or K3s server or agent'
  const distribution = PROGRAM.exec(posix.basename(main.exe))?.[1] as Distribution
  const environment = environmentFor(machine, main, byPid)
  const unitName = unitOf(machine, main.pid)
  const unit = unitName === undefined ? undefined : readUnit(machine, unitName)
  const direct = !UNPACKED.test(main.exe)
  const binary = direct ? main.exe : launcherOf(machine, group, unit, environment)
  if (binary === undefined)
    return `cannot find the installed binary from which the running program ${main.exe} was extracted`
  const parent = byPid.get(main.parent)
  const command = unit?.command ?? openRcCommand(machine, parent)
  const resolved = unit === undefined ? command : resolveUnitWords(command, environment)
  return {
    distribution,
    role,
    main,
    processes: group,
    binary: machine.real(binary),
    direct,
    unit,
    openRcService: isOpenRc(parent) ? parent?.words[1] : undefined,
    supervisor: supervisorOf(main, unit, byPid),
    args: startsBinary(machine, command, binary) ? resolved?.slice(1) : undefined,
    configuration: readConfiguration(
      machine,
      distribution,
      commandLineOf(machine, group, command, binary, strayWords),
      environment,
      dataDirSeen(main, group, byPid),
    ),
    environment,
  }
}

/** RKE2 and K3s erase their arguments, so only the supervisor's `command` still has them. */
function commandLineOf(
  machine: MachineFiles,
  group: readonly MachineProcess[],
  command: readonly string[],
  binary: string,
  strayWords: StrayWordRule,
): ServiceCommandLine {
  return {
    // What a process still shows comes last and so wins: the unit may have changed since the start.
    commands: [command, ...group.map(({ words }) => words)],
    strayWords,
    complete: startsBinary(machine, command, binary) && !command.some((word) => word.includes('$')),
  }
}

function startsBinary(machine: MachineFiles, command: readonly string[], binary: string): boolean {
  const [program = ''] = command
  return program.startsWith('/')
    ? machine.real(program) === machine.real(binary)
    : PROGRAM.test(program)
}

/** `supervise-daemon NAME --start OPTIONS PROGRAM -- ARGUMENTS` */
function openRcCommand(
  machine: MachineFiles,
  parent: MachineProcess | undefined,
): readonly string[] {
  if (parent === undefined || !isOpenRc(parent)) return []
  // Unlike `parent.words`, this keeps an empty argument.
  const words = (machine.text(`/proc/${parent.pid}/cmdline`) ?? '').replace(/\0$/, '').split('\0')
  const end = words.indexOf('--')
  return end < 1 ? [] : words.slice(end - 1).toSpliced(1, 1)
}

/**
 * Returns the role from the subcommand: the first word after the program name that is neither an
 * option nor possibly an option's value. Undefined when the program was called by another name,
 * because the same file is also kubectl and crictl.
 */
function roleOf(words: readonly string[]): ServiceRole | undefined {
  if (!PROGRAM.test(posix.basename(words[0] ?? ''))) return undefined
  for (const [index, word] of words.entries()) {
    if (index === 0 || word.startsWith('-')) continue
    if (word === 'server' || word === 'agent') return word
    const before = words[index - 1] ?? ''
    if (index === 1 || !before.startsWith('-') || before.includes('=')) return undefined
  }
  return undefined
}

function launcherOf(
  machine: MachineFiles,
  group: readonly MachineProcess[],
  unit: Unit | undefined,
  environment: Readonly<Record<string, string>>,
): string | undefined {
  const words = [...group.map((process) => process.words[0] ?? ''), unit?.command[0] ?? '']
  const absolute = words.filter((word) => word.startsWith('/'))
  const folders = (environment['PATH'] ?? '')
    .split(':')
    .filter((folder) => folder.startsWith('/') && !/\/data\/[0-9a-f]{64}\//.test(`${folder}/`))
  const bare = words.filter((word) => PROGRAM.test(word))
  const searched = bare.flatMap((word) => folders.map((folder) => `${folder}/${word}`))
  return [...absolute, ...searched].find((path) => machine.stat(path)?.kind === 'file')
}

function supervisorOf(
  main: MachineProcess,
  unit: Unit | undefined,
  byPid: ReadonlyMap<number, MachineProcess>,
): Supervisor {
  const first = byPid.get(1)
  if (first !== undefined && (first.comm === 'systemd' || first.exe.endsWith('/systemd')))
    return unit === undefined ? 'none' : 'systemd'
  if (isOpenRc(byPid.get(main.parent))) return 'openrc'
  return 'other'
}

/**
 * Checks the file, because the kernel truncates process names to 15 characters and
 * `supervise-daemon` has 16.
 */
const isOpenRc = (parent: MachineProcess | undefined): boolean =>
  posix.basename(parent?.exe ?? '') === 'supervise-daemon'

/**
 * RKE2 and K3s overwrite their first environment variable together with their arguments. Under
 * systemd that is LANG or PATH. Under OpenRC it can be any variable, so the supervisor's
 * environment, which is complete, is read too.
 */
function environmentFor(
  machine: MachineFiles,
  main: MachineProcess,
  byPid: ReadonlyMap<number, MachineProcess>,
): Readonly<Record<string, string>> {
  const own = environmentOf(machine, main.pid)
  return isOpenRc(byPid.get(main.parent)) ? { ...environmentOf(machine, main.parent), ...own } : own
}

/**
 * Returns where the running programs were unpacked. A wrapper script may set the data directory,
 * and the process does not show it.
 */
function dataDirSeen(
  main: MachineProcess,
  group: readonly MachineProcess[],
  byPid: ReadonlyMap<number, MachineProcess>,
): string | undefined {
  if (UNPACKED.test(main.exe)) return main.exe.replace(UNPACKED, '')
  const own = new Set(group.map(({ pid }) => pid))
  const children = [...byPid.values()].filter((child) => own.has(child.parent) && child.native)
  return children.map(({ exe }) => RKE2_CHILD.exec(exe)?.[1]).find((folder) => folder !== undefined)
}
