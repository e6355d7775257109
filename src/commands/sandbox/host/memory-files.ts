/** The files of a machine in memory and of a container's image, as the payload uses them. */
import { createHash } from 'node:crypto'
import { basename, dirname } from 'node:path/posix'
import type { FileStat, MachineFiles, ReadFiles } from '../../../payload/machine/host.ts'
import type { DiskEntry } from './memory-disk.ts'
import { type DiskFacts, inodeOn, type MemoryMachine } from './memory-machine.ts'
import { procLink, procText } from './process-table.ts'

/** The content of each file, by its path. */
export type ImageContent = ReadonlyMap<string, string>

/** Small and odd, so that readers meet every kind of boundary. */
const CHUNK = 23
const ROOTS_OWN = { user: 0, group: 0, mode: 0o755 }
const PRIVATE = 'root 0600'

export const checksumOfData = (data: string): string =>
  createHash('sha256').update(Buffer.from(data, 'latin1')).digest('hex')

export const fileError = (code: string, text = 'simulated'): Error =>
  Object.assign(new Error(`${code}: ${text}`), { code })

const bytes = (data: string): Uint8Array => new Uint8Array(Buffer.from(data, 'latin1'))

async function dataOfChunks(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let data = ''
  for await (const chunk of chunks) data += Buffer.from(chunk).toString('latin1')
  return data
}

function contentReader(
  dataOf: (path: string) => string | undefined,
): Omit<ReadFiles, 'list' | 'stat'> {
  return {
    text: dataOf,
    head(path, count) {
      const data = dataOf(path)
      return data === undefined ? undefined : bytes(data.slice(0, count))
    },
    async sha256(path) {
      const data = dataOf(path)
      if (data === undefined) throw fileError('ENOENT')
      return checksumOfData(data)
    },
    find: async (path, pattern) => pattern.exec(dataOf(path) ?? '')?.[0],
  }
}

export function memoryImageFiles(image: ImageContent, facts: DiskFacts): ReadFiles {
  return {
    ...contentReader((path) => image.get(path)),
    list: (path) =>
      [...image.keys()]
        .filter((name) => dirname(name) === path)
        .map((name) => basename(name))
        .toSorted(),
    stat(path) {
      const data = image.get(path)
      if (data === undefined) return undefined
      const size = facts.sizes.get(path) ?? data.length
      return { kind: 'file', size, identity: `image:${path}`, modifiedAt: 0, ...ROOTS_OWN }
    },
  }
}

function dataOn(machine: MemoryMachine, path: string): string | undefined {
  const { processes } = machine
  const file = processes.locate(path)
  const data = (file && procText(file)) ?? inodeOn(machine, path)?.data
  return data ?? (path === '/proc/stat' ? `btime ${processes.bootSeconds}\n` : undefined)
}

function statOn(machine: MemoryMachine, path: string): FileStat | undefined {
  const { disk, facts, processes } = machine
  const file = processes.locate(path)
  const real = file === undefined ? disk.real(path) : path
  const access = facts.access.get(real) ?? ROOTS_OWN
  const folder = (identity: string): FileStat => ({
    kind: 'directory',
    size: 0,
    identity,
    modifiedAt: 0,
    ...access,
  })
  if (file?.name === 'root') return folder(file.proc.root ?? '8:2')
  const inode = inodeOn(machine, path)
  if (inode === undefined) return disk.folders.has(real) ? folder(`d:${real}`) : undefined
  const size = facts.sizes.get(real) ?? inode.data.length
  return { kind: 'file', size, identity: `8:${inode.id}`, modifiedAt: inode.modifiedAt, ...access }
}

export function memoryMachineFiles(machine: MemoryMachine, image: ImageContent): MachineFiles {
  const { disk, facts, processes, lockFolders, step } = machine
  const isReadOnly = (folder: string): boolean =>
    facts.readOnly.some((root) => `${folder}/`.startsWith(`${root}/`))

  /** Unlike the machine's own programs, the payload has to create the folder first. */
  function putInExistingFolder(path: string, entry: DiskEntry): void {
    const folder = disk.real(dirname(path))
    if (!disk.folders.has(folder) && !lockFolders.has(folder)) throw fileError('ENOENT')
    if (isReadOnly(dirname(path))) throw fileError('EROFS')
    disk.put(path, entry)
  }

  function copyData(data: string | undefined, path: string): string {
    if (data === undefined) throw fileError('ENOENT')
    if (disk.entries.has(path)) throw fileError('EEXIST')
    step(`create ${path}`)
    const inode = disk.newInode('', PRIVATE)
    putInExistingFolder(path, { inode })
    inode.data = data.slice(0, data.length / 2)
    step(`half of ${path}`)
    inode.data = data
    step(`copied ${path}`)
    return checksumOfData(data)
  }

  function volumeOf(path: string): { device: number; free: number; total: number } {
    const disks = [...facts.disks]
    const device = disks.findLastIndex(([point]) => `${disk.real(path)}/`.startsWith(`${point}/`))
    const { free, total } = disks[device]?.[1] ?? facts
    return { device, free, total }
  }

  return {
    ...contentReader((path) => dataOn(machine, path)),
    list(path) {
      if (path !== '/proc') return disk.list(path)
      return [...processes.byPid.keys(), 'stat', 'version'].map(String).toSorted()
    },
    stat: (path) => statOn(machine, path),
    link(path) {
      const file = processes.locate(path)
      return (file && procLink(file, disk)) ?? disk.linkAt(path)
    },
    real: (path) => disk.real(path),
    tail: (path, count) => dataOn(machine, path)?.slice(-count),
    async *chunks(path) {
      const data = dataOn(machine, path)
      if (data === undefined) throw fileError('ENOENT')
      for (let at = 0; at < data.length; at += CHUNK) yield bytes(data.slice(at, at + CHUNK))
    },
    freeBytes: (path) => volumeOf(path).free,
    fileSystem: (path) => ({ device: volumeOf(path).device, totalBytes: volumeOf(path).total }),
    unwritable: (folder) => (isReadOnly(folder) ? 'EROFS' : undefined),
    copyIn: async (imagePath, path) => copyData(image.get(imagePath), path),
    copy: async (from, to) => void copyData(inodeOn(machine, from)?.data, to),
    writeChunks: async (path, chunks) => void copyData(await dataOfChunks(chunks), path),
    symlink(target, path) {
      step(`symlink ${path}`)
      if (disk.entries.has(path)) throw fileError('EEXIST')
      putInExistingFolder(path, { link: target })
    },
    write(path, text) {
      step(`write ${path}`)
      const existing = inodeOn(machine, path)
      const inode = existing ?? disk.newInode('', PRIVATE)
      putInExistingFolder(path, { inode })
      inode.data = ''
      step(`emptied ${path}`)
      Object.assign(inode, { data: text, onDisk: text })
      step(`written ${path}`)
    },
    async keepAttributes(from, to) {
      step(`attributes ${to}`)
      const [source, target] = [inodeOn(machine, from), inodeOn(machine, to)]
      if (source === undefined || target === undefined) throw fileError('ENOENT')
      target.attributes = source.attributes
    },
    setKernelValue(path, value) {
      const inode = inodeOn(machine, path)
      if (inode === undefined) throw fileError('ENOENT')
      inode.data = value
    },
    setMode(path, mode) {
      step(`mode ${path}`)
      const inode = inodeOn(machine, path)
      if (inode !== undefined) inode.attributes = `root ${mode.toString(8).padStart(4, '0')}`
    },
    sync(path) {
      step(`sync ${path}`)
      disk.sync(path)
    },
    rename(from, to) {
      step(`rename ${to}`)
      const entry = disk.entries.get(from)
      if (entry === undefined) throw fileError('ENOENT')
      const there = disk.entries.get(to)
      // POSIX: renaming one name of a file to another name of it does nothing.
      if (there && 'inode' in there && 'inode' in entry && there.inode === entry.inode) return
      putInExistingFolder(to, entry)
      disk.entries.delete(from)
    },
    hardLink(from, to) {
      step(`link ${to}`)
      const inode = inodeOn(machine, from)
      if (inode === undefined) throw fileError('ENOENT')
      if (disk.entries.has(to)) throw fileError('EEXIST')
      putInExistingFolder(to, { inode })
    },
    remove(path) {
      if (!disk.entries.has(path)) return
      step(`remove ${path}`)
      disk.entries.delete(path)
    },
    makeDirectory(path) {
      if (disk.folders.has(disk.real(path))) return
      step(`folder ${path}`)
      disk.makeFolders(disk.real(path))
    },
    removeIfEmpty(folder) {
      if (disk.list(folder)?.length !== 0) return
      disk.folders.delete(folder)
      lockFolders.delete(folder)
    },
  }
}
