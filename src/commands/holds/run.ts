/** `drover holds`: lists what operators have stopped. It only reads. */
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { printResult } from '../../cli/output.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { type Hold, holdsOf, readHoldSources } from '../../operate/actions/holds.ts'
import type { HoldsFlag } from './definition.ts'

export async function run(line: CommandLine<HoldsFlag>, signal: AbortSignal): Promise<number> {
  const session = await openSession(line, signal)
  try {
    const { output, settings } = session
    const client = createClient(session.process, { signal })
    const result = holdsOf(await readHoldSources(client, settings.namespace))
    await printResult(output, result, () => table(result.holds))
    if (output === 'text' && result.holds.length === 0)
      writeLines(process.stderr, ['No holds found.'])
    for (const note of result.notes) writeLines(process.stderr, [`Warning: ${note}`])
    return 0
  } finally {
    session.close()
  }
}

function table(holds: readonly Hold[]): string[] {
  if (holds.length === 0) return []
  const rows = holds.map(({ kind, name, state, reason = '<none>', policy }) => [
    `${kind.toLowerCase()}/${name}`,
    state,
    policy === undefined ? reason : `spec.paused of RolloutPolicy ${policy}`,
  ])
  const width = Math.max(...rows.map(([name = '']) => name.length))
  return [['NAME', 'STATE', 'REASON'], ...rows].map(
    ([name = '', state = '', reason]) => `${name.padEnd(width)}   ${state.padEnd(7)}   ${reason}`,
  )
}
