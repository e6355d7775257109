/** What the model of the payload keeps on a machine between its runs. */
import type { Machine } from '../../machines/model.ts'
import type { ModelRequest } from './request.ts'

interface ModelBackup {
  readonly kind: 'Etcd' | 'SQLite'
  readonly name: string
  /** The release that the machine ran. */
  readonly writtenBy: string
  readonly request: ModelRequest
}

/** What worked before the restart, and has to work afterwards. */
export interface ModelBaseline {
  readonly pods: readonly string[]
  readonly isReady: boolean
}

/** One replacement of the binary. */
export interface ModelSwap {
  readonly request: ModelRequest
  /** Undefined if something else has put the new binary in place. */
  readonly from: string | undefined
  readonly baseline: ModelBaseline
  /** `Kept`: the new release has failed, and is still installed. */
  state: 'Verifying' | 'Verified' | 'Kept' | 'Undone'
  hasServed: boolean
}

export interface ModelFailure {
  readonly request: ModelRequest
  readonly outcome: { readonly result: string; readonly message: string }
  /** The pod was stopped, so only the next one can report the standby's verdict. */
  readonly isUnreported: boolean
}

interface ModelRestart {
  /** Of the Plan's hash and the attempt. */
  readonly id: string
  readonly baseline: ModelBaseline
  state: 'Requested' | 'Verified' | 'Failed'
}

interface PayloadDisk {
  /** Oldest first. Unlike the payload, the model removes none. */
  readonly backups: ModelBackup[]
  readonly failures: ModelFailure[]
  lastSwap: ModelSwap | undefined
  lastRestart: ModelRestart | undefined
  isLocked: boolean
}

/** By the spec, because a test may pass each program another wrapper of the machine. */
const disks = new WeakMap<Machine['spec'], PayloadDisk>()

export function diskOf({ spec }: Machine): PayloadDisk {
  const disk = disks.get(spec) ?? {
    backups: [],
    failures: [],
    lastSwap: undefined,
    lastRestart: undefined,
    isLocked: false,
  }
  disks.set(spec, disk)
  return disk
}
