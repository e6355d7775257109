import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { COMMON_FLAGS, EXIT_CODE, FILE, RECURSIVE } from '../../cli/shared-flags.ts'

export const REHEARSE_DEFINITION = {
  about: 'Simulate rollouts without changing the cluster',
  usage: ['rehearse [PLAN…]'],
  description: [
    'Simulates rollouts without changing the cluster, and prints their order, duration and blockers.',
  ],
  flags: [FILE, RECURSIVE, EXIT_CODE, ...COMMON_FLAGS],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type RehearseFlag = FlagOf<typeof REHEARSE_DEFINITION>
