/** Validates the command line of `drover rollback`. */
import type { RollbackOptions } from '../../api/state/rollback-request.ts'
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { timeoutIn } from '../../operate/execution/timeout.ts'
import { parseWanted, type Wanted } from '../../operate/planning/wanted.ts'
import type { RollbackFlag } from './definition.ts'

export interface RollbackFlags extends RollbackOptions {
  readonly wanted: Wanted | undefined
  readonly plans: readonly string[]
  readonly showsRestore: boolean
  readonly timeoutMs: number | undefined
}

/** @throws UsageError */
export function readRollbackFlags(line: CommandLine<RollbackFlag>): RollbackFlags {
  const { values, lists, flags, positionals } = line
  const { to } = values
  if (new Set(lists['to']).size > 1) throw new UsageError('flag --to can be given only once')
  const wanted = to === undefined ? undefined : parseWanted(to)
  if (wanted?.is === 'Newest')
    throw invalidValue('to', to ?? '', 'a release such as v1.35.5+rke2r1 or v1.35.5')
  return {
    wanted,
    plans: positionals,
    inWindow: flags['in-window'] === true,
    skipsGates: flags['skip-gates'] === true,
    showsRestore: flags['restore'] === true,
    timeoutMs: timeoutIn(line),
  }
}
