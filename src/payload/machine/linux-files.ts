/** Reads and writes the files of a real machine, whose root is mounted in the container. */
import { createHash, type Hash } from 'node:crypto'
import * as fs from 'node:fs'
import { posix } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { Clock } from '../../base/clock.ts'
import { codeOf } from '../../base/errors.ts'
import type { FileStat, MachineFiles, ReadFiles } from './host.ts'
import { machineRunner, runProgram } from './linux-exec.ts'
import { keepLabel } from './selinux-label.ts'
import { MAX_TEXT_BYTES, wholeFile } from './text-limit.ts'

const MAX_LINKS = 40
const ABSENT = ['ENOENT', 'ENOTDIR']
/** Not PID 1, which never exits: an error there means that the container lacks privileges. */
const PROCESS_FILE = /\/proc\/(?!1\/)\d+\//
/**
 * A process loses its memory, its root and its namespaces one by one while it exits, and each file
 * reports that in its own way: `mountinfo` with EINVAL, `environ` with ESRCH, links with ENOENT or
 * EACCES (Linux, fs/proc/base.c and fs/proc_namespace.c).
 */
const PROCESS_GONE = [...ABSENT, 'ESRCH', 'EINVAL', 'EACCES', 'EPERM']
const CHUNK = 1024 * 1024
const COPY_MS = 30_000
/** Shared, because each scan of /proc reads hundreds of small files. */
const scratch = Buffer.alloc(64 * 1024)

/**
 * A node with many pods has a long list of mounts, and all of it counts. Any user can start a
 * process with a huge command line, which must neither stop an upgrade nor fill the memory.
 */
const limitOfKernelFile = (path: string): number =>
  path.endsWith('/cmdline') ? MAX_TEXT_BYTES : Number.POSITIVE_INFINITY

export function fileReader(locate: (path: string) => string): ReadFiles {
  const head: ReadFiles['head'] = (path, bytes) => firstBytes(locate(path), bytes)
  return {
    text(path) {
      const bytes = path.startsWith('/proc/')
        ? head(path, limitOfKernelFile(path))
        : wholeFile({ head }, path)
      return bytes === undefined ? undefined : Buffer.from(bytes).toString('utf8')
    },
    head,
    list: (path) => ifExists(locate(path), (folder) => fs.readdirSync(folder).toSorted()),
    stat: (path) => ifExists(locate(path), (file) => statOf(fs.statSync(file))),
    async sha256(path) {
      const hash = createHash('sha256')
      await pipeline(fs.createReadStream(locate(path), { highWaterMark: CHUNK }), hash)
      return hash.digest('hex')
    },
    find: (path, pattern) => findIn(locate(path), pattern),
  }
}

export function machineFiles(
  clock: Clock,
  root: string,
): MachineFiles & { path(path: string): string } {
  const real = (path: string): string => resolveIn(root, path)
  const locate = (path: string): string => `${root}${real(path)}`
  /** Resolves symbolic links in the folder, but not in the last name. */
  const entry = (path: string): string =>
    posix.join(locate(posix.dirname(path)), posix.basename(path))
  return {
    ...fileReader(locate),
    path: locate,
    real,
    link(path) {
      try {
        return ifExists(entry(path), (link) => fs.readlinkSync(link))
      } catch (error) {
        // The file exists, but is not a link.
        if (codeOf(error) === 'EINVAL') return undefined
        throw error
      }
    },
    tail: (path, bytes) => lastBytes(locate(path), bytes),
    chunks: (path) => fs.createReadStream(locate(path), { highWaterMark: CHUNK }),
    freeBytes(path) {
      const { bavail, bsize } = fs.statfsSync(locate(path))
      return bavail * bsize
    },
    fileSystem(path) {
      const { blocks, bsize } = fs.statfsSync(locate(path))
      return { device: fs.statSync(locate(path)).dev, totalBytes: blocks * bsize }
    },
    unwritable(folder) {
      try {
        fs.accessSync(locate(folder), fs.constants.W_OK)
        return undefined
      } catch (error) {
        return codeOf(error)
      }
    },
    async copyIn(imagePath, path) {
      const hash = createHash('sha256')
      await pipeline(
        fs.createReadStream(imagePath, { highWaterMark: CHUNK }),
        (chunks: AsyncIterable<Buffer>) => hashed(chunks, hash),
        fs.createWriteStream(entry(path), { flags: 'wx', mode: 0o600 }),
      )
      return hash.digest('hex')
    },
    copy: (from, to) =>
      pipeline(
        fs.createReadStream(locate(from), { highWaterMark: CHUNK }),
        fs.createWriteStream(entry(to), { flags: 'wx', mode: 0o600 }),
      ),
    writeChunks: (path, chunks) =>
      fs.promises.writeFile(entry(path), chunks, { flag: 'wx', mode: 0o600 }),
    symlink: (target, path) => fs.symlinkSync(target, entry(path)),
    write(path, text) {
      const file = fs.openSync(entry(path), 'w', 0o600)
      try {
        // Unlike writeSync, this continues after a short write, and so reports a full disk.
        fs.writeFileSync(file, text)
        fs.fsyncSync(file)
      } finally {
        fs.closeSync(file)
      }
    },
    setKernelValue: (path, value) => fs.writeFileSync(locate(path), value, { flag: 'r+' }),
    async keepAttributes(from, to) {
      await copyAttributes(clock, locate(from), entry(to))
      if (fs.existsSync(`${root}/sys/fs/selinux/enforce`))
        await keepLabel(machineRunner(clock, root), real(from), real(to))
    },
    setMode: (path, mode) => fs.chmodSync(entry(path), mode),
    sync(path) {
      const file = fs.openSync(entry(path), 'r')
      try {
        fs.fsyncSync(file)
      } finally {
        fs.closeSync(file)
      }
    },
    rename: (from, to) => fs.renameSync(entry(from), entry(to)),
    hardLink: (from, to) => fs.linkSync(entry(from), entry(to)),
    remove: (path) => fs.rmSync(entry(path), { force: true }),
    makeDirectory: (path) => void fs.mkdirSync(locate(path), { recursive: true, mode: 0o700 }),
    removeIfEmpty(folder) {
      try {
        fs.rmdirSync(entry(folder))
      } catch {
        // Another payload has begun to use it, or it was never created.
      }
    },
  }
}

/**
 * Resolves symbolic links within the machine's root: a link to `/data` means the machine's `/data`,
 * not this container's.
 */
function resolveIn(root: string, path: string): string {
  // The kernel's own links, such as /proc/7/exe, open the right file whatever path they show.
  if (path.startsWith('/proc/')) return path
  const waiting = path.split('/').filter((part) => part !== '')
  let resolved = '/'
  for (let links = 0; waiting.length > 0; ) {
    const part = waiting.shift() ?? ''
    const next = posix.join(resolved, part)
    const target = part === '..' ? undefined : readLink(`${root}${next}`)
    if (target === undefined) resolved = next
    else {
      if (++links > MAX_LINKS)
        throw Object.assign(new Error(`too many symbolic links in ${path}`), { code: 'ELOOP' })
      if (target.startsWith('/')) resolved = '/'
      waiting.unshift(...target.split('/').filter((name) => name !== ''))
    }
  }
  return resolved
}

function readLink(path: string): string | undefined {
  try {
    // Most names are not links, and an exception costs more than this call.
    const isLink = fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
    return isLink ? fs.readlinkSync(path) : undefined
  } catch {
    return undefined
  }
}

/**
 * Returns undefined when the path does not exist, or belongs to a process that can no longer be
 * inspected.
 */
function ifExists<T>(path: string, read: (path: string) => T): T | undefined {
  try {
    return read(path)
  } catch (error) {
    if ((PROCESS_FILE.test(path) ? PROCESS_GONE : ABSENT).includes(codeOf(error))) return undefined
    throw error
  }
}

function statOf(stat: fs.Stats): FileStat {
  const kind = stat.isFile() ? 'file' : stat.isDirectory() ? 'directory' : 'other'
  const { size, uid: user, gid: group, mtimeMs: modifiedAt } = stat
  return {
    kind,
    size,
    identity: `${stat.dev}:${stat.ino}`,
    modifiedAt,
    changedAt: stat.ctimeMs,
    user,
    group,
    mode: stat.mode & 0o7777,
  }
}

/** Reads until the end of the file, because files below /proc report a size of 0. */
function firstBytes(path: string, limit: number): Uint8Array | undefined {
  return ifExists(path, () => {
    const file = fs.openSync(path, 'r')
    try {
      const chunks: Buffer[] = []
      for (let length = 0; length < limit; ) {
        const read = fs.readSync(file, scratch, 0, Math.min(limit - length, scratch.length), null)
        if (read === 0) break
        chunks.push(Buffer.from(scratch.subarray(0, read)))
        length += read
      }
      return new Uint8Array(Buffer.concat(chunks))
    } finally {
      fs.closeSync(file)
    }
  })
}

function lastBytes(path: string, limit: number): string | undefined {
  return ifExists(path, () => {
    const file = fs.openSync(path, 'r')
    try {
      const { size } = fs.fstatSync(file)
      const chunk = Buffer.alloc(Math.min(size, limit))
      const read = fs.readSync(file, chunk, 0, chunk.length, size - chunk.length)
      return chunk.toString('utf8', 0, read)
    } finally {
      fs.closeSync(file)
    }
  })
}

async function* hashed(chunks: AsyncIterable<Buffer>, hash: Hash): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    hash.update(chunk)
    yield chunk
  }
}

async function findIn(path: string, pattern: RegExp): Promise<string | undefined> {
  let tail = ''
  for await (const chunk of fs.createReadStream(path, {
    highWaterMark: CHUNK,
    encoding: 'latin1',
  })) {
    const text = tail + String(chunk)
    const match = pattern.exec(text)
    if (match !== null) return match[0]
    tail = text.slice(-200)
  }
  return undefined
}

/**
 * Node cannot set extended attributes, GNU cp can. Without it only owner and mode are kept. The
 * SELinux label is one of those attributes; `--preserve=context` does not work in a container.
 */
async function copyAttributes(clock: Clock, from: string, to: string): Promise<void> {
  const { code } = await runProgram(
    clock,
    'cp',
    ['--attributes-only', '--preserve=mode,ownership,xattr', '--', from, to],
    undefined,
    COPY_MS,
  )
  if (code === 0) return
  const { uid, gid, mode } = fs.statSync(from)
  fs.chownSync(to, uid, gid)
  fs.chmodSync(to, mode & 0o7777)
}
