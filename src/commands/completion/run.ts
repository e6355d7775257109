/** `drover completion`: prints the completion script for a shell. */
import { type CommandLine, seeHelp, UsageError } from '../../cli/command-line.ts'
import type { CompletionFlag } from './definition.ts'
import { SCRIPTS } from './scripts.ts'

export async function run({ positionals }: CommandLine<CompletionFlag>): Promise<number> {
  const script = positionals.length === 1 ? SCRIPTS.get(positionals[0] ?? '') : undefined
  if (script === undefined)
    throw new UsageError('the argument must be "bash", "zsh" or "fish"', seeHelp('completion'))
  process.stdout.write(script)
  return 0
}
