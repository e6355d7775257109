/** The actions of the commands that annotate Plans or nodes. */
import { ABORT_ACTION } from '../../../src/commands/abort/run.ts'
import { APPROVE_ACTION } from '../../../src/commands/approve/run.ts'
import { HOLD_ACTION } from '../../../src/commands/hold/run.ts'
import { PAUSE_ACTION } from '../../../src/commands/pause/run.ts'
import { RELEASE_ACTION } from '../../../src/commands/release/run.ts'
import { RESUME_ACTION } from '../../../src/commands/resume/run.ts'
import { RETRY_ACTION } from '../../../src/commands/retry/run.ts'

export const ACTIONS = {
  pause: PAUSE_ACTION,
  resume: RESUME_ACTION,
  approve: APPROVE_ACTION,
  retry: RETRY_ACTION,
  abort: ABORT_ACTION,
  hold: HOLD_ACTION,
  release: RELEASE_ACTION,
}

export type ActionName = keyof typeof ACTIONS
