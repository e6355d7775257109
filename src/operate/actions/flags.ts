/** The flags of the commands that annotate Plans or nodes. */
import { flag, type SwitchFlag, type ValueFlag } from '../../cli/flag.ts'
import type { FleetFlag } from '../../cli/shared-flags.ts'

export const REASON_FLAG = flag(
  '--reason TEXT',
  'Reason for this action, to be shown by "drover status".',
)

export const DRY_RUN_FLAG = flag(
  '--dry-run',
  'Print what would happen and the equivalent kubectl command, without changing anything.',
)

export const SELECTOR_FLAG = flag(
  '-l, --selector SELECTOR',
  'Select the nodes by label instead of by name, such as topology.kubernetes.io/zone=a.',
)

/** Each action has some of these. */
export type ActionFlag =
  | typeof REASON_FLAG
  | typeof DRY_RUN_FLAG
  | typeof SELECTOR_FLAG
  | SwitchFlag<'all'>
  | ValueFlag<'wave'>
  | FleetFlag
