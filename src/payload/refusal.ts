/**
 * Why the payload fails. The reasons are stable. A test compares the exit codes with
 * docs/reference/payload.md.
 */
export const EXIT_CODES = {
  Failed: 1,
  Usage: 2,
  Downgrade: 10,
  MinorSkipped: 11,
  ReadOnly: 12,
  NotRunning: 13,
  Ambiguous: 14,
  WrongArchitecture: 15,
  BadPayload: 16,
  NoSpace: 17,
  OwnedByPackage: 18,
  AlreadyTried: 19,
  RolledBack: 20,
  RollbackFailed: 21,
  DatastoreTouched: 22,
  NotProven: 23,
  SnapshotFailed: 24,
  NotSupervised: 25,
  WrongDistribution: 26,
  WrongVersion: 27,
  NoPrivilege: 28,
  Busy: 29,
  Interrupted: 30,
  ImageMissing: 31,
  WritableByOthers: 32,
  ManualIntervention: 33,
  CgroupV1: 34,
  EtcdQuorum: 35,
  CannotReplace: 36,
  InvalidConfiguration: 37,
  PackageRefused: 38,
  BinaryChanged: 39,
} as const

export type Reason = keyof typeof EXIT_CODES

/**
 * After these, a new pod with the same release may succeed. All others need manual action first.
 */
export const RETRYABLE: readonly Reason[] = [
  'Failed',
  'Busy',
  'Interrupted',
  'NotRunning',
  'EtcdQuorum',
]

/** Ends the payload; `runPayload` turns it into the result and the exit code. */
export class Refusal extends Error {
  readonly reason: Reason
  /** The last lines of the service's log, when they help to explain the failure. */
  readonly log: string | undefined

  constructor(reason: Reason, message: string, log?: string) {
    super(message)
    this.name = 'Refusal'
    this.reason = reason
    this.log = log
  }
}
