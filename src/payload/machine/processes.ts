/** Reads the machine's processes from `/proc`. */
import { messageOf } from '../../base/errors.ts'
import type { Host, MachineFiles } from './host.ts'
import { Refusal } from '../refusal.ts'

export interface MachineProcess {
  readonly pid: number
  readonly parent: number
  /**
   * Start time in clock ticks since boot. Together with the pid it identifies a process uniquely.
   */
  readonly startTicks: number
  readonly comm: string
  /** Path of the running binary on the machine. Another file may have this path by now. */
  readonly exe: string
  /**
   * The command line in words. RKE2 and K3s overwrite theirs with a single text without arguments.
   */
  readonly words: readonly string[]
  /**
   * True when the process is in the machine's own PID namespace and has the machine's own root, so
   * it is not in a container.
   */
  readonly native: boolean
}

const DELETED = ' (deleted)'
/** The same on all architectures that RKE2 and K3s run on. */
const TICKS_PER_SECOND = 100

export const identityOf = ({ pid, startTicks }: MachineProcess): string => `${pid}/${startTicks}`

/**
 * Lists the processes that run a file. Skips kernel threads and processes that end in the meantime.
 */
export function listProcesses(host: Host): readonly MachineProcess[] {
  const { machine } = host
  const { pidSpace, root } = inspectInit(machine)
  const found: MachineProcess[] = []
  for (const name of machine.list('/proc') ?? []) {
    if (!/^\d+$/.test(name)) continue
    const process = ifInspectable(() => readProcess(machine, Number(name), pidSpace, root))
    if (process !== undefined) found.push(process)
  }
  return found
}

/** @throws Refusal `NoPrivilege` */
export function inspectInit(machine: MachineFiles): {
  readonly pidSpace: string
  readonly root: string
} {
  let cause = '/proc/1 does not exist'
  try {
    const pidSpace = machine.link('/proc/1/ns/pid')
    const root = machine.stat('/proc/1/root')?.identity
    if (pidSpace !== undefined && root !== undefined) return { pidSpace, root }
  } catch (error) {
    cause = messageOf(error)
  }
  throw new Refusal(
    'NoPrivilege',
    `cannot inspect the machine's init process (${cause}): the container must be privileged, with hostPID and the machine's / mounted at /host`,
  )
}

function readProcess(
  machine: MachineFiles,
  pid: number,
  pidSpace: string,
  root: string,
): MachineProcess | undefined {
  const folder = `/proc/${pid}`
  const link = machine.link(`${folder}/exe`)
  if (link === undefined) return undefined
  const stat = machine.text(`${folder}/stat`)
  if (stat === undefined) return undefined
  // The process name in parentheses may itself contain parentheses and spaces.
  const end = stat.lastIndexOf(')')
  const fields = stat.slice(end + 2).split(' ')
  return {
    pid,
    parent: Number(fields[1]),
    startTicks: Number(fields[19]),
    comm: stat.slice(stat.indexOf('(') + 1, end),
    exe: link.endsWith(DELETED) ? link.slice(0, -DELETED.length) : link,
    // Few processes are asked for these, and a verification lists all of them at each poll.
    get words() {
      return wordsOf(ifInspectable(() => machine.text(`${folder}/cmdline`)) ?? '')
    },
    get native() {
      return (
        ifInspectable(() => machine.link(`${folder}/ns/pid`)) === pidSpace &&
        ifInspectable(() => machine.stat(`${folder}/root`))?.identity === root
      )
    },
  }
}

/** A process that has ended or cannot be inspected is not the service. */
function ifInspectable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

function wordsOf(cmdline: string): readonly string[] {
  const pieces = cmdline.split('\0').filter((piece) => piece !== '')
  return pieces.length === 1 ? (pieces[0] ?? '').trim().split(/\s+/) : pieces
}

/**
 * Returns 0 only when both the real and the effective user are root; otherwise the other one, or
 * undefined when the process has ended.
 */
export function userOf(machine: MachineFiles, pid: number): number | undefined {
  // The owner of /proc/<pid> is not enough: it is root for every process that disallows core dumps.
  const ids = /^Uid:\t(\d+)\t(\d+)\t/m.exec(machine.text(`/proc/${pid}/status`) ?? '')
  return ids === null ? undefined : Number(ids[1]) || Number(ids[2])
}

/** Returns the environment that the process was started with. */
export function environmentOf(
  machine: MachineFiles,
  pid: number,
): Readonly<Record<string, string>> {
  const entries = (machine.text(`/proc/${pid}/environ`) ?? '')
    .split('\0')
    .filter((entry) => entry.includes('='))
  return Object.fromEntries(
    entries.map((entry) => [
      entry.slice(0, entry.indexOf('=')),
      entry.slice(entry.indexOf('=') + 1),
    ]),
  )
}

/** Returns the systemd service whose control group the process is in. */
export function unitOf(machine: MachineFiles, pid: number): string | undefined {
  const lines = (machine.text(`/proc/${pid}/cgroup`) ?? '').split('\n')
  const group =
    lines.find((line) => line.startsWith('0::/') && line !== '0::/') ??
    lines.find((line) => line.includes(':name=systemd:'))
  // For a process in a user session the path names the session's manager, not the process's own
  // service.
  if (group === undefined || group.includes('/user.slice/')) return undefined
  return group.split('/').findLast((part) => part.endsWith('.service'))
}

/**
 * Returns the process's start time in milliseconds since the epoch; undefined when the boot time is
 * unknown.
 */
export function startedAt(
  machine: MachineFiles,
  { startTicks }: MachineProcess,
): number | undefined {
  const boot = /^btime (\d+)$/m.exec(machine.text('/proc/stat') ?? '')?.[1]
  return boot === undefined
    ? undefined
    : Number(boot) * 1000 + (startTicks / TICKS_PER_SECOND) * 1000
}
