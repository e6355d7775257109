/** A file system in memory, for the payload. Everything belongs to root, and is durable at once. */
import { createHash } from 'node:crypto'
import { basename, dirname, join, resolve } from 'node:path/posix'
import type { Clock } from '../../../base/clock.ts'
import type { FileStat, MachineFiles } from '../../../payload/machine/host.ts'

interface MemoryFile {
  readonly kind: 'file'
  readonly inode: number
  readonly data: Buffer
  readonly modifiedAt: number
  mode: number
}

type MemoryEntry =
  | MemoryFile
  | { readonly kind: 'directory' }
  | { readonly kind: 'link'; readonly target: string }

/** `copyIn` is missing, because it involves a second file system. */
export interface MemoryFiles extends Omit<MachineFiles, 'copyIn'> {
  /** Creates or replaces a file, and creates its folder. */
  put(path: string, data: Buffer | string, mode?: number): void
  /** @throws ENOENT */
  bytes(path: string): Buffer
  removeTree(path: string): void
}

const DISK_BYTES = 100 * 2 ** 30
const PRIVATE = 0o600
export const EXECUTABLE_MODE = 0o755

const fileError = (code: string, path: string): Error =>
  Object.assign(new Error(`${code}: ${path}`), { code })

export function createMemoryFiles(clock: Clock): MemoryFiles {
  const entries = new Map<string, MemoryEntry>([['/', { kind: 'directory' }]])
  let inodes = 0

  function link(path: string): string | undefined {
    const entry = entries.get(path)
    return entry?.kind === 'link' ? entry.target : undefined
  }

  function real(path: string): string {
    if (path === dirname(path)) return path
    const folder = real(dirname(path))
    const own = join(folder, basename(path))
    const target = link(own)
    return target === undefined ? own : real(resolve(folder, target))
  }

  function fileAt(path: string): MemoryFile | undefined {
    const entry = entries.get(real(path))
    return entry?.kind === 'file' ? entry : undefined
  }

  function existingFile(path: string): MemoryFile {
    const file = fileAt(path)
    if (file === undefined) throw fileError('ENOENT', path)
    return file
  }

  function makeDirectory(path: string): void {
    if (!entries.has(path)) create(path, { kind: 'directory' })
  }

  function create(path: string, entry: MemoryEntry): void {
    if (entries.has(path)) throw fileError('EEXIST', path)
    makeDirectory(dirname(path))
    entries.set(path, entry)
  }

  function put(path: string, content: Buffer | string, mode = PRIVATE): void {
    const data = Buffer.from(content)
    entries.delete(path)
    create(path, { kind: 'file', inode: ++inodes, data, modifiedAt: clock.wall(), mode })
  }

  function list(path: string): readonly string[] | undefined {
    const folder = real(path)
    if (entries.get(folder)?.kind !== 'directory') return undefined
    return [...entries.keys()]
      .filter((other) => other !== folder && dirname(other) === folder)
      .map((other) => basename(other))
      .toSorted()
  }

  function stat(path: string): FileStat | undefined {
    const identity = real(path)
    const entry = entries.get(identity)
    if (entry === undefined) return undefined
    const root = { user: 0, group: 0 }
    if (entry.kind !== 'file')
      return { ...root, kind: 'directory', size: 0, identity, modifiedAt: 0, mode: EXECUTABLE_MODE }
    const { kind, data, inode, modifiedAt, mode } = entry
    return { ...root, kind, size: data.length, identity: String(inode), modifiedAt, mode }
  }

  const bytes = (path: string): Buffer => existingFile(path).data

  return {
    put,
    bytes,
    link,
    real,
    list,
    stat,
    makeDirectory,
    text: (path) => fileAt(path)?.data.toString(),
    head: (path, count) => fileAt(path)?.data.subarray(0, count),
    tail: (path, count) => fileAt(path)?.data.subarray(-count).toString(),
    sha256: async (path) => createHash('sha256').update(bytes(path)).digest('hex'),
    find: async (path, pattern) => fileAt(path)?.data.toString('latin1').match(pattern)?.[0],
    async *chunks(path) {
      yield bytes(path)
    },
    freeBytes: () => DISK_BYTES / 2,
    fileSystem: () => ({ device: 1, totalBytes: DISK_BYTES }),
    unwritable: () => undefined,
    write: put,
    copy: async (from, to) => put(to, bytes(from)),
    symlink: (target, path) => create(path, { kind: 'link', target }),
    hardLink: (from, to) => create(to, existingFile(from)),
    setKernelValue: (path, value) => put(path, value, existingFile(path).mode),
    setMode(path, mode) {
      existingFile(path).mode = mode
    },
    async keepAttributes(from, to) {
      existingFile(to).mode = existingFile(from).mode
    },
    sync() {},
    rename(from, to) {
      const entry = entries.get(from)
      if (entry === undefined) throw fileError('ENOENT', from)
      entries.delete(from)
      entries.set(to, entry)
    },
    remove: (path) => void entries.delete(path),
    removeIfEmpty(folder) {
      if (list(folder)?.length === 0) entries.delete(folder)
    },
    removeTree(path) {
      for (const other of entries.keys())
        if (`${other}/`.startsWith(`${path}/`)) entries.delete(other)
    },
  }
}
