/**
 * The facts that the judge receives, in order. None comes from the controller's own state: writes
 * are the API server's history, machine and etcd facts come from the simulated hosts.
 *
 * The checkers import nothing from src/rollout, src/controller or src/api, so that a bug there
 * cannot hide itself here.
 */

/** One write as the API server recorded it, including refused writes and dry runs. */
export interface HistoryWrite {
  readonly n: number
  /** Time of the write in milliseconds. All facts share one monotonic clock. */
  readonly mono: number
  readonly user: string
  readonly verb: string
  readonly ref: {
    readonly group: string
    readonly resource: string
    readonly subresource?: string | undefined
    readonly namespace?: string | undefined
    readonly name?: string | undefined
  }
  readonly status: number
  readonly dryRun: boolean
  readonly before?: unknown
  readonly after?: unknown
  /** The request's body. For a refused or dry-run creation there is nothing else. */
  readonly body?: unknown
}

/** A machine is about to go down because a Job's program asked for it. */
export interface Reboot {
  readonly kind: 'reboot'
  readonly mono: number
  readonly node: string
  /** The Job's UID. */
  readonly job: string
  /** The program had already ended. */
  readonly scheduled: boolean
}

/** A release channel's response has reached a controller. */
export interface Answer {
  readonly kind: 'answer'
  readonly mono: number
  readonly url: string
  /** With `-` for `+`. Undefined when the request failed. */
  readonly version: string | undefined
}

export type Fact =
  | { readonly kind: 'write'; readonly write: HistoryWrite }
  /**
   * A simulated host changed: its service stopped or started, its power, or the version that runs.
   */
  | {
      readonly kind: 'machine'
      readonly mono: number
      readonly node: string
      readonly what: string
    }
  | Reboot
  | Answer
  | { readonly kind: 'etcd'; readonly mono: number; readonly member: string; readonly up: boolean }
  /**
   * The scenario changed something: an operator, a machine or a fault. `node` or `plan` name the
   * target, if there is one.
   */
  | {
      readonly kind: 'outside'
      readonly mono: number
      readonly what: string
      readonly node?: string
      readonly plan?: string
    }
  /**
   * No further fault or change of input will come, and the controller has had the bounded time of
   * promise 11.
   */
  | { readonly kind: 'end'; readonly mono: number; readonly stillWriting: boolean }

export interface Violation {
  readonly promise: string
  /**
   * Number of the write that broke the promise; the last write for violations that are found at the
   * end.
   */
  readonly write: number
  readonly message: string
}

export interface Checker {
  readonly promise: string
  /** How many comparisons were made. A checker that never compared anything proves nothing. */
  readonly checks: () => number
  /** Returns a message for each violation. Called after the mirror has taken in the fact. */
  see(fact: Fact): readonly string[]
}

export type Who = 'drover' | 'person' | 'suc' | 'cluster'

/**
 * Maps a simulation's user names: controllers are `drover-…`, operators `person` or `admin`, a
 * former SUC and its kubectl containers `suc`.
 */
export function whoIs(user: string): Who {
  if (user.startsWith('drover')) return 'drover'
  if (user === 'person' || user === 'admin') return 'person'
  if (user === 'suc' || user.startsWith('system:serviceaccount:system-upgrade')) return 'suc'
  return 'cluster'
}

/** Returns true when the write took effect. */
export function took(write: HistoryWrite): boolean {
  return write.status < 300 && !write.dryRun
}
