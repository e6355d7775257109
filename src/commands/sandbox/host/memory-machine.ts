/** What a machine in memory consists of. It outlasts the payloads that run on it. */
import type { FileStat } from '../../../payload/machine/host.ts'
import type { Inode, MemoryDisk } from './memory-disk.ts'
import type { ProcessTable } from './process-table.ts'

/** These may change at any time. */
export interface DiskFacts {
  free: number
  /** The size of the root file system. With 0, a threshold in percent keeps nothing free. */
  total: number
  /** Other file systems, by their mount points. */
  disks: Map<string, { free: number; total: number }>
  /** Sizes that files report instead of their content's, and that containerd reports of images. */
  sizes: Map<string, number>
  readOnly: string[]
  /** Owner and mode of files and folders. Default: root's, mode 0755. */
  access: Map<string, Pick<FileStat, 'user' | 'group' | 'mode'>>
}

export const FREE_BYTES = 1e12

export const healthyDisk = (): DiskFacts => ({
  free: FREE_BYTES,
  total: 0,
  disks: new Map(),
  sizes: new Map(),
  readOnly: [],
  access: new Map(),
})

export interface MemoryMachine {
  readonly name: string
  readonly disk: MemoryDisk
  readonly facts: DiskFacts
  readonly processes: ProcessTable
  /** A lock creates its folder. These are kept apart, so that `makeDirectory` can still fail. */
  readonly lockFolders: Set<string>
  /** Called before each step of a change to a file. It throws to make that step fail. */
  readonly step: (name: string) => void
}

export function inodeOn({ disk, processes }: MemoryMachine, path: string): Inode | undefined {
  const file = processes.locate(path)
  return file?.name === 'exe' ? file.proc.inode : disk.inodeAt(path)
}
