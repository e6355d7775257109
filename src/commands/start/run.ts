/** `drover start`: starts a waiting release now, once. */
import { type CommandLine, invalidValue, seeHelp, UsageError } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import { performOperation } from '../../operate/actions/perform.ts'
import type { StartFlag } from './definition.ts'
import { planStart } from './propose.ts'

export async function run(line: CommandLine<StartFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  const { version } = line.values
  const [inWindow, cancel] = [line.flags['in-window'] === true, line.flags['cancel'] === true]
  // An unset shell variable must not start the newest release.
  if (version === '') throw invalidValue('version', '', 'a version such as v1.35.7+rke2r1')
  if (cancel && (inWindow || version !== undefined))
    throw new UsageError(
      'flag --cancel cannot be used with --version or --in-window',
      seeHelp('start'),
    )
  const names = line.positionals
  return performOperation(line, signal, {
    name: 'start',
    needsConfirmation: !cancel,
    propose: (client, settings, input) =>
      planStart(client, settings, { ...input, names, version, inWindow, cancel }),
  })
}
