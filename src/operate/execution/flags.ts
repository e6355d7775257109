/** The flags of the commands that start a rollout and watch it. */
import { flag } from '../../cli/flag.ts'
import type { CommonFlag } from '../../cli/shared-flags.ts'

export const ROLLOUT_FLAGS = [
  flag(
    '--dry-run',
    'Show the whole check, the rehearsal and the changes, but change nothing. With -o, print only the Plans.',
  ),
  flag('--ignore-check-errors', 'Continue even if the check or the rehearsal fails.'),
  flag('--no-wait', 'Exit as soon as the Plans are written.'),
  flag(
    '--timeout TIME',
    'Stop watching after this long, and exit with code 1. The rollout continues. Maximum 500h. Defaults to no limit.',
  ),
]

export type RolloutFlag = (typeof ROLLOUT_FLAGS)[number] | CommonFlag
