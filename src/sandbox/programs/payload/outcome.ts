/** How the model of the payload ends: its termination message and its exit code. */
import type { ProgramIo } from '../program.ts'

export interface ModelStableRun {
  readonly seconds: number
  readonly since: string
  readonly pods: readonly string[]
}

export interface ModelOutcome {
  readonly result: string
  readonly message: string
  readonly from?: string | undefined
  readonly to?: string | undefined
  readonly snapshot?: string | undefined
  readonly needsBackup?: boolean
  readonly stable?: ModelStableRun | undefined
  readonly warning?: string | undefined
  readonly packageWarning?: string | undefined
}

/** A refusal that only a test can cause ends with 1. */
const CODES: Readonly<Record<string, number>> = {
  Prepared: 0,
  Upgraded: 0,
  Restarted: 0,
  AlreadyThere: 0,
  Downgrade: 10,
  MinorSkipped: 11,
  AlreadyTried: 19,
  RolledBack: 20,
  RollbackFailed: 21,
  DatastoreTouched: 22,
  NotProven: 23,
  SnapshotFailed: 24,
  WrongDistribution: 26,
  Busy: 29,
  Interrupted: 30,
  ManualIntervention: 33,
  BinaryChanged: 39,
}

const NOT_FINAL = ['Busy', 'Interrupted']

/** Returns the exit code. */
export function reportOutcome(io: ProgramIo, outcome: ModelOutcome): number {
  const line = JSON.stringify({ drover: 1, final: !NOT_FINAL.includes(outcome.result), ...outcome })
  io.log(line)
  io.leaveMessage(line)
  return CODES[outcome.result] ?? 1
}
