import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS, FILE, RECURSIVE } from '../../cli/shared-flags.ts'

export const VALIDATE_DEFINITION = {
  about: 'Check files of Plans and RolloutPolicies, without a cluster',
  usage: ['validate -f PATH'],
  description: [
    'Reports what the API server or the controller would refuse as errors, and what is legal but probably wrong as warnings. Exits with code 1 if there is an error. Never reads a kubeconfig or uses the network.',
  ],
  flags: [
    FILE,
    RECURSIVE,
    flag('--strict', 'Also exit with code 1 if there is a warning.'),
    ...COMMON_FLAGS,
  ],
  arguments: 'none',
  flagFor: () => '-f',
} as const satisfies CommandDefinition

export type ValidateFlag = FlagOf<typeof VALIDATE_DEFINITION>
