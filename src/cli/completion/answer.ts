/**
 * The hidden command `drover __complete WORD…`. It answers in Cobra's protocol (completions.go in
 * spf13/cobra), which kubectl also expects from a plugin (pkg/cmd/plugin/plugin_completion.go): one
 * line per match, with an optional description after a tab, and a last line with a directive.
 */
import type { Command } from '../command.ts'
import { type ListNames, suggest } from './suggest.ts'

const COMPLETE_FILES = ':0\n'
const NO_FILES = ':4\n'

/** Never fails, because an error would be printed into the line that the user is typing. */
export async function answer(
  words: readonly string[],
  commands: ReadonlyMap<string, Command>,
  signal: AbortSignal,
): Promise<string> {
  // Loaded on demand, so that commands and flags complete fast.
  const list: ListNames = async (what, line) =>
    (await import('./names.ts')).listNames(what, line, signal)
  const found = await suggest(words, commands, list).catch(() => [])
  if (found === 'files') return COMPLETE_FILES
  const lines = found.map(({ word, description }) =>
    description === undefined ? `${word}\n` : `${word}\t${description}\n`,
  )
  return lines.join('') + NO_FILES
}
