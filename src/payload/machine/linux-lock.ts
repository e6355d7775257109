/** The lock that allows one payload at a time on a real machine. */
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { createServer, type Server } from 'node:net'
import { posix } from 'node:path'
import { codeOf } from '../../base/errors.ts'
import type { LockResult, MachineFiles } from './host.ts'

const FLOCK_MS = 10_000
/**
 * The abstract socket that the first release uses as its lock. Full length, because Node versions
 * pad short names differently.
 */
const LOCK_SOCKET = 'drover-payload'.padEnd(107, '.')

/** Takes both the lock file and the socket that the first release uses, or neither. */
export async function acquireLock(
  machine: MachineFiles & { path(path: string): string },
  path: string,
  owner: string,
): Promise<LockResult> {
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
      fs.writeFileSync(file, owner)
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
    if (pid !== undefined)
      return { owner: `process ${pid}, which runs an older version of Drover's upgrade program` }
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
