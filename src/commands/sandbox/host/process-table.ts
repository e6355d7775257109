/** The processes of a machine in memory, and what `/proc` shows of them. */
import type { Inode, MemoryDisk } from './memory-disk.ts'

export interface Proc {
  readonly pid: number
  readonly parent: number
  readonly comm: string
  readonly exe: string
  /** The file that it runs. Undefined when it is not one of this machine's files. */
  readonly inode?: Inode
  readonly cmdline: string
  readonly cgroup?: string
  readonly mountinfo?: string
  readonly environ?: string
  readonly pidSpace?: string
  readonly root?: string
  /** Real and effective user. Default: root. */
  readonly users?: readonly [number, number]
  readonly startTicks: number
  /**
   * The text of `/proc/PID/stat` as the kernel wrote it. Default: derived from the fields above.
   */
  readonly stat?: string
}

export type NewProc = Omit<Proc, 'pid' | 'startTicks'> & Partial<Pick<Proc, 'pid' | 'startTicks'>>

export const SYSTEMD_PROCESS: NewProc = {
  pid: 1,
  parent: 0,
  comm: 'systemd',
  exe: '/usr/lib/systemd/systemd',
  cmdline: '/sbin/init\0',
  startTicks: 1,
}

export class ProcessTable {
  readonly byPid = new Map<number, Proc>()
  readonly bootSeconds: number
  private nextPid = 1000
  private readonly ticks: () => number

  /** @param ticks returns the hundredths of a second since the boot */
  constructor(bootSeconds: number, ticks: () => number) {
    this.bootSeconds = bootSeconds
    this.ticks = ticks
  }

  add(proc: NewProc): number {
    const pid = proc.pid ?? this.nextPid++
    this.byPid.set(pid, { startTicks: this.ticks(), ...proc, pid })
    return pid
  }

  /** Splits a path below `/proc/PID`. Undefined for other paths, and if the process is gone. */
  locate(path: string): ProcFile | undefined {
    const [, pid, name] = /^\/proc\/(\d+)\/(.+)$/.exec(path) ?? []
    if (name === undefined) return undefined
    const proc = this.byPid.get(Number(pid))
    return proc && { proc, name }
  }
}

interface ProcFile {
  readonly proc: Proc
  readonly name: string
}

export function procText({ proc, name }: ProcFile): string | undefined {
  switch (name) {
    case 'stat':
      if (proc.stat !== undefined) return proc.stat
      return `${proc.pid} (${proc.comm}) S ${proc.parent} ${proc.pid} ${proc.pid} 0 -1 4194560 1 0 0 0 10 5 0 0 20 0 12 0 ${proc.startTicks} 1 1 1\n`
    case 'cmdline':
      return proc.cmdline
    case 'cgroup':
      return proc.cgroup ?? '0::/\n'
    case 'mountinfo':
      return proc.mountinfo ?? ''
    case 'environ':
      return proc.environ ?? ''
    case 'status': {
      const [user, effective] = proc.users ?? [0, 0]
      return `Name:\t${proc.comm}\nUid:\t${user}\t${effective}\t${effective}\t${effective}\nGid:\t0\t0\t0\t0\n`
    }
    default:
      return undefined
  }
}

export function procLink({ proc, name }: ProcFile, disk: MemoryDisk): string | undefined {
  if (name === 'ns/pid') return proc.pidSpace ?? 'pid:[4026531836]'
  if (name !== 'exe') return undefined
  const isReplaced = proc.inode !== undefined && disk.inodeAt(proc.exe)?.id !== proc.inode.id
  return isReplaced ? `${proc.exe} (deleted)` : proc.exe
}
