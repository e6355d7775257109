/**
 * The implementation of `Host` for a real machine. The rest of the payload touches no files,
 * processes or sockets.
 */
import { spawn, spawnSync } from 'node:child_process'
import { createHash, type Hash } from 'node:crypto'
import * as fs from 'node:fs'
import { get } from 'node:http'
import { connect, createServer, type Server } from 'node:net'
import { posix } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { Clock } from '../base/clock.ts'
import { codeOf } from '../base/errors.ts'
import type { FileStat, Host, LockResult, MachineFiles, ReadFiles, RunResult } from './host.ts'
import { startDetached, startUnit } from './linux-outside.ts'

export interface LinuxHostOptions {
  readonly clock: Clock
  /** Where the machine's `/` is mounted, such as `/host`. */
  readonly root: string
  readonly terminationMessage: string
}

const MAX_TEXT = 1024 * 1024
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
const ANSWER_MS = 3000
const MAX_OUTPUT = 256 * 1024
const COPY_MS = 30_000
const LAST_WORDS_MS = 1000
const FLOCK_MS = 10_000
/**
 * The abstract socket that the first release uses as its lock. Full length, because Node versions
 * pad short names differently.
 */
const LOCK_SOCKET = 'drover-payload'.padEnd(107, '.')
/**
 * Without /usr/local: on some machines other users can write there, and could have a program that
 * is called systemctl.
 */
const PATH = '/usr/sbin:/usr/bin:/sbin:/bin'

export function linuxHost({ clock, root, terminationMessage }: LinuxHostOptions): Host {
  const machine = machineFiles(clock, root === '/' ? '' : root)
  const runOnMachine: Host['runOnMachine'] = (command, timeoutMs) =>
    run(
      clock,
      'nsenter',
      [`--mount=${machine.path('/proc/1/ns/mnt')}`, '--', ...command],
      undefined,
      timeoutMs,
    )
  return {
    clock,
    machine,
    image: reader((path) => path),
    async lock(path, owner) {
      machine.makeDirectory(posix.dirname(path))
      const file = lockFile(machine.path(path), owner)
      if ('owner' in file) return file
      const socket = await lockSocket(machine).catch((error: unknown) => {
        file.release()
        throw error
      })
      if ('owner' in socket) {
        file.release()
        return socket
      }
      return {
        release() {
          socket.release()
          file.release()
        },
      }
    },
    kill(pid, signal) {
      try {
        return process.kill(pid, signal)
      } catch (error) {
        if (codeOf(error) === 'ESRCH') return false
        throw error
      }
    },
    runOnMachine,
    async startOutside(args, { systemd, log }) {
      const command = [
        process.execPath,
        process.argv[1] ?? '',
        'payload',
        ...args,
        `--host=${root}`,
      ]
      return (
        (systemd ? await startUnit(runOnMachine, command) : undefined) ??
        (await startDetached((path) => machine.path(path), command, log))
      )
    },
    runBinary: (where, path, name, args, timeoutMs) =>
      run(clock, where === 'image' ? path : machine.path(path), args, name, timeoutMs),
    httpStatus: (url) =>
      new Promise((resolve) => {
        const request = get(url, { timeout: ANSWER_MS, agent: false }, (response) => {
          response.resume()
          resolve(response.statusCode)
        })
        request.on('timeout', () => request.destroy())
        request.on('error', () => resolve(undefined))
      }),
    async accepts(port) {
      for (const address of ['127.0.0.1', '::1']) if (await connects(address, port)) return true
      return false
    },
    leaveMessage(text) {
      try {
        fs.writeFileSync(terminationMessage, text)
      } catch (error) {
        // Outside a container this file does not exist. The line is on standard output too.
        if (!['ENOENT', 'EACCES', 'EROFS'].includes(codeOf(error))) throw error
      }
    },
  }
}

function reader(at: (path: string) => string): ReadFiles {
  return {
    text(path) {
      const bytes = firstBytes(at(path), MAX_TEXT)
      return bytes === undefined ? undefined : Buffer.from(bytes).toString('utf8')
    },
    head: (path, bytes) => firstBytes(at(path), bytes),
    list: (path) => there(at(path), (folder) => fs.readdirSync(folder).toSorted()),
    stat: (path) => there(at(path), (file) => statOf(fs.statSync(file))),
    async sha256(path) {
      const hash = createHash('sha256')
      await pipeline(fs.createReadStream(at(path), { highWaterMark: CHUNK }), hash)
      return hash.digest('hex')
    },
    find: (path, pattern) => findIn(at(path), pattern),
  }
}

function machineFiles(clock: Clock, root: string): MachineFiles & { path(path: string): string } {
  const real = (path: string): string => resolveIn(root, path)
  const at = (path: string): string => `${root}${real(path)}`
  /** Resolves symbolic links in the folder, but not in the last name. */
  const entry = (path: string): string => posix.join(at(posix.dirname(path)), posix.basename(path))
  return {
    ...reader(at),
    path: at,
    real,
    link(path) {
      try {
        return there(entry(path), (link) => fs.readlinkSync(link))
      } catch (error) {
        // The file exists, but is no link.
        if (codeOf(error) === 'EINVAL') return undefined
        throw error
      }
    },
    tail: (path, bytes) => lastBytes(at(path), bytes),
    freeBytes(path) {
      const { bavail, bsize } = fs.statfsSync(at(path))
      return bavail * bsize
    },
    unwritable(folder) {
      try {
        fs.accessSync(at(folder), fs.constants.W_OK)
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
    write(path, text) {
      const file = fs.openSync(entry(path), 'w', 0o600)
      try {
        fs.writeSync(file, text)
        fs.fsyncSync(file)
      } finally {
        fs.closeSync(file)
      }
    },
    keepAttributes: (from, to) =>
      keepAttributes(clock, at(from), entry(to), fs.existsSync(`${root}/sys/fs/selinux/enforce`)),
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
    makeDirectory: (path) => void fs.mkdirSync(at(path), { recursive: true, mode: 0o700 }),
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

/**
 * Node cannot lock files, `flock` can. It locks the descriptor that it shares with this process, so
 * the lock stays when `flock` has ended, and the kernel removes it when this process ends. Programs
 * that this process starts do not inherit the descriptor.
 */
function lockFile(path: string, owner: string): LockResult {
  const file = fs.openSync(path, 'a+', 0o600)
  const { status, stderr, error } = spawnSync('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', file],
    encoding: 'utf8',
    timeout: FLOCK_MS,
  })
  if (status === 0) {
    try {
      fs.ftruncateSync(file)
      fs.writeSync(file, owner)
    } catch {
      // The name is only for the logs of others, and a rollback needs the lock also when the disk
      // is full.
    }
    return { release: () => fs.closeSync(file) }
  }
  fs.closeSync(file)
  if (status === 1) return { owner: fs.readFileSync(path, 'utf8') }
  throw new Error(`cannot lock ${path}: ${error?.message ?? stderr.trim()}`)
}

/**
 * Takes the lock of the first release. Any user of the machine can listen on an abstract socket, so
 * it only counts as held if a payload holds it. Otherwise this payload continues without it:
 * whoever has the name keeps payloads of the first release out as well.
 */
async function lockSocket(machine: MachineFiles): Promise<LockResult> {
  let server = await listenOnLockSocket()
  if (server === undefined) {
    const pid = payloadWithLockSocket(machine)
    if (pid !== undefined) return { owner: `process ${pid}, of an earlier release` }
    // The payload that held it may have ended during the search.
    server = await listenOnLockSocket()
  }
  return { release: () => void server?.close() }
}

/** Returns undefined if the name is in use. */
function listenOnLockSocket(): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.destroy()).unref()
    server.on('error', (error) =>
      codeOf(error) === 'EADDRINUSE' ? resolve(undefined) : reject(error),
    )
    server.listen(`\0${LOCK_SOCKET}`, () => resolve(server))
  })
}

/**
 * Checks who created the socket rather than who runs the process, because a user can pass a socket
 * on to a setuid program.
 */
function payloadWithLockSocket(machine: MachineFiles): string | undefined {
  // The last two columns are the inode and the name.
  const rows = fs.readFileSync('/proc/self/net/unix', 'utf8').split('\n')
  const sockets = new Set(
    rows
      .filter((row) => row.endsWith(` @${LOCK_SOCKET}`))
      .map((row) => `socket:[${row.split(' ').at(-2)}]`),
  )
  const holdsSocket = (pid: string): boolean => {
    if (machine.text(`/proc/${pid}/cmdline`)?.split('\0').includes('payload') !== true) return false
    const files = (machine.list(`/proc/${pid}/fd`) ?? []).map((fd) => `/proc/${pid}/fd/${fd}`)
    return files.some(
      (file) =>
        sockets.has(machine.link(file) ?? '') && machine.stat(file)?.user === process.geteuid?.(),
    )
  }
  return machine.list('/proc')?.find((name) => /^\d+$/.test(name) && holdsSocket(name))
}

function readLink(path: string): string | undefined {
  try {
    return fs.readlinkSync(path)
  } catch {
    return undefined
  }
}

/**
 * Returns undefined when the path does not exist, or belongs to a process that can no longer be
 * inspected.
 */
function there<T>(path: string, read: (path: string) => T): T | undefined {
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
    user,
    group,
    mode: stat.mode & 0o7777,
  }
}

/** Reads until the end of the file, because files below /proc report a size of 0. */
function firstBytes(path: string, limit: number): Uint8Array | undefined {
  return there(path, () => {
    const file = fs.openSync(path, 'r')
    try {
      const chunks: Buffer[] = []
      for (let length = 0; length < limit; ) {
        const chunk = Buffer.alloc(Math.min(limit - length, 64 * 1024))
        const read = fs.readSync(file, chunk, 0, chunk.length, null)
        if (read === 0) break
        chunks.push(chunk.subarray(0, read))
        length += read
      }
      return new Uint8Array(Buffer.concat(chunks))
    } finally {
      fs.closeSync(file)
    }
  })
}

function lastBytes(path: string, limit: number): string | undefined {
  return there(path, () => {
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
 * Node can set neither extended attributes nor SELinux contexts, GNU cp can. Without it only owner
 * and mode are kept, which is an error on a machine with SELinux.
 */
async function keepAttributes(
  clock: Clock,
  from: string,
  to: string,
  selinux: boolean,
): Promise<void> {
  const kept = selinux ? 'mode,ownership,xattr,context' : 'mode,ownership,xattr'
  const { code, stderr } = await run(
    clock,
    'cp',
    ['--attributes-only', `--preserve=${kept}`, '--', from, to],
    undefined,
    COPY_MS,
  )
  if (code === 0) return
  if (selinux)
    throw new Error(
      `cannot keep the SELinux context of ${from}: ${stderr.trim() === '' ? 'there is no GNU cp in the image' : stderr.trim()}`,
    )
  const { uid, gid, mode } = fs.statSync(from)
  fs.chownSync(to, uid, gid)
  fs.chmodSync(to, mode & 0o7777)
}

function connects(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: ANSWER_MS })
    const end = (answer: boolean) => {
      socket.destroy()
      resolve(answer)
    }
    socket.on('connect', () => end(true))
    socket.on('timeout', () => end(false))
    socket.on('error', () => end(false))
  })
}

function run(
  clock: Clock,
  file: string,
  args: readonly string[],
  argv0: string | undefined,
  timeoutMs: number,
): Promise<RunResult> {
  return new Promise((resolve) => {
    const argv = argv0 === undefined ? {} : { argv0 }
    // The output is parsed, so it must not be translated.
    const env = { ...process.env, PATH, LC_ALL: 'C' }
    const child = spawn(file, args, { ...argv, env, stdio: ['ignore', 'pipe', 'pipe'] })
    let [stdout, stderr] = ['', '']
    child.stdout.on(
      'data',
      (data: Buffer) => (stdout = (stdout + data.toString()).slice(-MAX_OUTPUT)),
    )
    child.stderr.on(
      'data',
      (data: Buffer) => (stderr = (stderr + data.toString()).slice(-MAX_OUTPUT)),
    )
    const ended = new AbortController()
    const after = (ms: number, act: () => void): void =>
      void clock.sleep(ms, ended.signal).then(act, () => {})
    const end = (result: RunResult): void => {
      ended.abort()
      // A process that the program left behind may hold the pipes open, which would keep this
      // process from ending.
      child.stdout.destroy()
      child.stderr.destroy()
      resolve(result)
    }
    const exited = (code: number | null): void => end({ code: code ?? 124, stdout, stderr })
    child.on('error', (error) => end({ code: undefined, stdout, stderr: error.message }))
    child.on('close', exited)
    // Do not wait for `close`: a process that the program left behind may hold the output open
    // forever.
    child.on('exit', (code) => after(LAST_WORDS_MS, () => exited(code)))
    after(timeoutMs, () => child.kill('SIGKILL'))
  })
}
