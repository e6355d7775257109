/**
 * Everything that the payload reads and does on a machine, so that tests can use recorded file
 * trees and inject failures. Only the linux-* files touch a real machine. File
 * errors carry Node's codes (`ENOSPC`, `EROFS`, …).
 */
import type { Clock } from '../../base/clock.ts'

export interface FileStat {
  readonly kind: 'file' | 'directory' | 'other'
  readonly size: number
  /** Device and inode. Two paths with the same identity are the same file. */
  readonly identity: string
  /** Milliseconds since the epoch, by the machine's clock. */
  readonly modifiedAt: number
  /** The inode's last change. Unlike `modifiedAt`, `mv` and `cp -p` do not preserve it. */
  readonly changedAt?: number
  /** Numeric IDs of the owner and the group. */
  readonly user: number
  readonly group: number
  /** Permission bits, the sticky bit included. */
  readonly mode: number
}

/** Paths are absolute. Unless noted, the result is undefined when the path does not exist. */
export interface ReadFiles {
  /** As UTF-8. Outside `/proc`, throws the Refusal of text-limit.ts for more than 1 MiB. */
  text(path: string): string | undefined
  /** The first `bytes` bytes; fewer when the file is shorter. */
  head(path: string, bytes: number): Uint8Array | undefined
  /** Sorted names of a folder's entries. */
  list(path: string): readonly string[] | undefined
  /** Follows symbolic links. */
  stat(path: string): FileStat | undefined
  /** Hexadecimal. Rejects when the file does not exist. */
  sha256(path: string): Promise<string>
  /**
   * The first match in the file's bytes, read as Latin-1. Matches may be at most 200 bytes long.
   * @param scope `Names` may search only the names of images and archives in a program, which are
   *   collected with its checksum
   */
  find(path: string, pattern: RegExp, scope?: 'Names'): Promise<string | undefined>
}

/**
 * The machine's files. Symbolic links are resolved within the machine's tree; below `/proc` the
 * kernel resolves them. The files of a process that is exiting, or is a zombie, count as absent.
 */
export interface MachineFiles extends ReadFiles {
  /** The target of a symbolic link, as written in the link. */
  link(path: string): string | undefined
  /** The path with symbolic links resolved. Parts that do not exist are kept. */
  real(path: string): string
  /** At most the last `bytes` bytes, as UTF-8. */
  tail(path: string, bytes: number): string | undefined
  /** A whole file of any size. Throws when it does not exist. */
  chunks(path: string): AsyncIterable<Uint8Array>
  /** Bytes available on the file system of an existing path. */
  freeBytes(path: string): number
  /** The device and the size of the file system of an existing path. */
  fileSystem(path: string): { readonly device: number; readonly totalBytes: number }
  /**
   * Returns the error's code when no file can be created in the folder; undefined when it is
   * writable.
   */
  unwritable(folder: string): string | undefined
  /**
   * Copies a file of the image to a new file with mode 0600, without syncing it. Resolves with the
   * SHA-256 of what was written.
   */
  copyIn(imagePath: string, path: string): Promise<string>
  /**
   * Copies a file of the machine, which may change meanwhile, to a new file with mode 0600, without
   * syncing it.
   */
  copy(from: string, to: string): Promise<void>
  /** Writes a new file of any size with mode 0600, without syncing it. */
  writeChunks(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void>
  /** Creates a symbolic link. Fails when the path exists. */
  symlink(target: string, path: string): void
  /** Creates or overwrites a file, mode 0600, and syncs it. Throws unless all was written. */
  write(path: string, text: string): void
  /**
   * Copies owner, mode and extended attributes. On a machine with SELinux, rejects unless both files
   * then have the same label.
   */
  keepAttributes(from: string, to: string): Promise<void>
  /** Writes to an existing file under /sys, which cannot be synced. */
  setKernelValue(path: string, value: string): void
  setMode(path: string, mode: number): void
  /** Syncs a file's content or a folder's entries to disk. */
  sync(path: string): void
  rename(from: string, to: string): void
  hardLink(from: string, to: string): void
  /** Does nothing when the path does not exist. */
  remove(path: string): void
  /** Creates missing parents too, with mode 0700. Does nothing when the folder exists. */
  makeDirectory(path: string): void
  /** Does nothing when the folder has entries, or cannot be removed for another reason. */
  removeIfEmpty(folder: string): void
}

export interface RunResult {
  /**
   * Exit code; undefined when the program does not exist, 124 when it was killed at its timeout.
   */
  readonly code: number | undefined
  readonly stdout: string
  readonly stderr: string
}

/** The function that releases a lock, or the name of the payload that holds it. */
export type LockResult = { readonly release: () => void } | { readonly owner: string }

export interface GrpcCall {
  /** For example `https://10.0.0.2:2379`. */
  readonly origin: string
  readonly method: string
  readonly message: Uint8Array
  /** Certificates and key in PEM format, and the name that the server's certificate must have. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key' | 'servername', string>>
  readonly timeoutMs: number
}

export interface HttpsRequest {
  readonly url: string
  /** Certificates and key in PEM format. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string>> & {
    readonly servername?: string
    readonly ciphers?: string
  }
  readonly timeoutMs: number
}

export interface HttpsResponse {
  readonly status: number
  readonly body: string
}

export interface Host {
  readonly clock: Clock
  readonly machine: MachineFiles
  /** The files of the payload's own container. */
  readonly image: ReadFiles
  /**
   * Locks a file on the machine and writes the owner's name into it. Creates the file and its
   * folder, for root only. The lock is released when this process exits for any reason. While
   * another process holds the lock, returns that owner's name. Also excludes payloads of the first
   * release, which do not use the file.
   */
  lock(path: string, owner: string): Promise<LockResult>
  /** Returns false when the process does not exist. */
  kill(pid: number, signal: 'SIGTERM' | 'SIGKILL'): boolean
  /** Runs a program of the machine, in the machine's own mount namespace. */
  runOnMachine(command: readonly string[], timeoutMs: number): Promise<RunResult>
  /**
   * Starts this program again, with these arguments after `payload`, in a process that outlives the
   * container and still sees its files. With `systemd` that is a transient unit. Otherwise, or if
   * systemd refuses, the process writes to the machine's file `log`. Resolves with a name for
   * operators.
   */
  startOutside(
    args: readonly string[],
    how: { readonly systemd: boolean; readonly log: string },
  ): Promise<string>
  /**
   * Runs a binary of the machine or of the image in this container, under the given name
   * (`argv[0]`). Only to ask for its version or build date.
   */
  runBinary(
    where: 'machine' | 'image',
    path: string,
    name: string,
    args: readonly string[],
    timeoutMs: number,
  ): Promise<RunResult>
  /**
   * Returns the status of a GET request to an address of this machine; undefined when there is no
   * answer within a few seconds. Like the kubelet's probes, it accepts any certificate.
   */
  httpStatus(url: string): Promise<number | undefined>
  /** Verifies the server's certificate. Rejects unless a whole response arrives in time. */
  getHttps(request: HttpsRequest): Promise<HttpsResponse>
  /** Resolves with the response message. Rejects when the call fails or times out. */
  callGrpc(call: GrpcCall): Promise<Uint8Array>
  /** Returns true when a process accepts connections on this port of the machine. */
  accepts(port: number): Promise<boolean>
  /**
   * Writes the container's termination message: one line, of which Kubernetes keeps at most 4096
   * bytes.
   */
  leaveMessage(text: string): void
}
