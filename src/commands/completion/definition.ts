import type { CommandDefinition, FlagOf } from '../../cli/command.ts'

export const COMPLETION_DEFINITION = {
  about: 'Print the completion script for bash, zsh or fish',
  usage: ['completion bash|zsh|fish'],
  description: [
    'Prints a script that completes commands, flags, contexts, and the names of namespaces, nodes and Plans. The comment at its top says how to load it.',
  ],
  flags: [],
} as const satisfies CommandDefinition

export type CompletionFlag = FlagOf<typeof COMPLETION_DEFINITION>
