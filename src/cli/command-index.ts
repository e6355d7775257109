/** Finds the command on a command line that may start with flags. */
import type { Command } from './command.ts'
import { findFlag } from './flag.ts'

export const isHelpFlag = (argument: string): boolean => argument === '--help' || argument === '-h'

/**
 * Returns the position of the first word that is not a flag's value, or -1. The word after a flag
 * is its value, unless it names a command in which the flag takes none. So `--namespace upgrade`
 * starts the controller, and `--watch status` does not.
 */
export function commandIndex(
  argv: readonly string[],
  commands: ReadonlyMap<string, Command>,
): number {
  return argv.findIndex((word, index) => {
    if (word.startsWith('-')) return false
    const previous = argv[index - 1] ?? ''
    if (!/^-[^=]+$/.test(previous) || isHelpFlag(previous)) return true
    const flags = commands.get(word)?.flags ?? []
    const flag = findFlag(previous, flags)
    if (flag !== undefined) return flag.value === undefined
    // As in `-ojson`. The controller's flags can have one dash too, so `-name` is not `-n ame`.
    return previous === '-ojson' || previous === '-oyaml'
  })
}
