import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const EXPLAIN_DEFINITION = {
  about: 'Show why a node or a Plan is waiting, or which controller leads',
  examples: [
    ['explain node agent-1', 'List what blocks this node'],
    ['explain plan agent-plan', 'List what blocks this Plan'],
  ],
  usage: ['explain node NAME', 'explain plan NAME', 'explain controller'],
  description: [
    'Lists everything that blocks a node or a Plan. You can also write node/NAME or plan/NAME, or only the name of a node. "explain controller" shows which controller replica is the leader. It fails if there is no leader, or if you lack permission to read the resources that the controller reads.',
  ],
  flags: COMMON_FLAGS,
} as const satisfies CommandDefinition

export type ExplainFlag = FlagOf<typeof EXPLAIN_DEFINITION>
