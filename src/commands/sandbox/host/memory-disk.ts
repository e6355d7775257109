/** A disk in memory, which knows how much of each file and folder would survive a power loss. */
import { basename, dirname, join } from 'node:path/posix'

export interface Inode {
  readonly id: number
  /** One character for each byte. */
  data: string
  /** The content that remains after a power loss. */
  onDisk: string
  modifiedAt: number
  attributes: string
}

export type DiskEntry = { readonly link: string } | { readonly inode: Inode }

/** The folders of the operating system that the payload writes to. */
const SYSTEM_FOLDERS = [
  '/run',
  '/etc/systemd/system/multi-user.target.wants',
  '/etc/init.d',
  '/etc/runlevels/default',
]

const NOT_NORMALIZED = /^(?!\/)|\/[./]|\/$/

export class MemoryDisk {
  entries = new Map<string, DiskEntry>()
  readonly folders = new Set<string>(['/'])
  private synced = new Map<string, DiskEntry>()
  /** Each path that has ever been a symbolic link. */
  private readonly links: string[] = []
  private inodes = 0
  private readonly wall: () => number

  constructor(wall: () => number) {
    this.wall = wall
    for (const folder of SYSTEM_FOLDERS) this.makeFolders(folder)
  }

  newInode(data: string, attributes = 'root 0755'): Inode {
    return { id: ++this.inodes, data, onDisk: data, modifiedAt: this.wall(), attributes }
  }

  makeFolders(path: string): void {
    for (let folder = path; folder !== '/'; folder = dirname(folder)) this.folders.add(folder)
  }

  /** Creates the folder too. */
  put(path: string, entry: DiskEntry): void {
    this.entries.set(path, entry)
    if ('link' in entry && !this.links.includes(path)) this.links.push(path)
    this.makeFolders(dirname(path))
  }

  putSynced(path: string, entry: DiskEntry): void {
    this.put(path, entry)
    this.synced.set(path, entry)
  }

  /** Creates or replaces a file, which is durable at once. */
  putFile(path: string, data: string, attributes?: string): Inode {
    const inode = this.newInode(data, attributes)
    this.putSynced(path, { inode })
    return inode
  }

  real(path: string): string {
    // Every poll of the payload resolves dozens of paths, and hardly any has a link.
    if (!NOT_NORMALIZED.test(path) && !this.links.some((link) => path.startsWith(link))) return path
    let resolved = '/'
    const waiting = path.split('/').filter((part) => part !== '')
    for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
      const next = join(resolved, part)
      const entry = this.entries.get(next)
      if (entry === undefined || !('link' in entry)) resolved = next
      else {
        if (entry.link.startsWith('/')) resolved = '/'
        waiting.unshift(...entry.link.split('/').filter((name) => name !== ''))
      }
    }
    return resolved
  }

  inodeAt(path: string): Inode | undefined {
    const entry = this.entries.get(this.real(path))
    return entry !== undefined && 'inode' in entry ? entry.inode : undefined
  }

  linkAt(path: string): string | undefined {
    const entry = this.entries.get(join(this.real(dirname(path)), basename(path)))
    return entry !== undefined && 'link' in entry ? entry.link : undefined
  }

  list(path: string): readonly string[] | undefined {
    const folder = this.real(path)
    if (!this.folders.has(folder)) return undefined
    const names = [...this.entries.keys(), ...this.folders]
      .filter((other) => other !== '/' && other.startsWith(folder) && dirname(other) === folder)
      .map((other) => basename(other))
    return [...new Set(names)].toSorted()
  }

  sync(path: string): void {
    const inode = this.inodeAt(path)
    if (inode === undefined) this.syncFolder(path)
    else inode.onDisk = inode.data
  }

  private syncFolder(path: string): void {
    for (const name of [...this.synced.keys(), ...this.entries.keys()]) {
      if (dirname(name) !== path) continue
      const entry = this.entries.get(name)
      if (entry === undefined) this.synced.delete(name)
      else this.synced.set(name, entry)
    }
  }

  /** It is unknown which renames have reached the disk: all, or only those that were synced. */
  losePower(renames: 'kept' | 'synced'): void {
    if (renames === 'synced') this.entries = new Map(this.synced)
    else this.synced = new Map(this.entries)
    for (const entry of this.entries.values())
      if ('inode' in entry) entry.inode.data = entry.inode.onDisk
  }
}
