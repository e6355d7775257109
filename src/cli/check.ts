/** `drover check`: prints whether the cluster is ready for an upgrade. It only reads. */
import { checkCluster } from '../preflight/check.ts'
import { parseTarget } from '../preflight/target.ts'
import { checkText } from '../preflight/text.ts'
import type { CommandLine } from './command-line.ts'
import { isFleet, openSession, type Session } from './connect.ts'
import { EXIT_TROUBLE, printResult } from './output.ts'

const EXIT_CODES = { Ready: 0, Unknown: 1, NotReady: EXIT_TROUBLE } as const

export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
  const given = line.values['to']
  const to = given === undefined ? undefined : parseTarget(given)
  const check = ({ process, settings }: Session) => checkCluster(process, settings, { to }, signal)
  if (await isFleet(line))
    return (await import('./fleet/results.ts')).checkFleet(line, check, signal)
  const session = await openSession(line, signal)
  try {
    const result = await check(session)
    await printResult(session.output, result, () => checkText(result))
    return EXIT_CODES[result.verdict]
  } finally {
    session.close()
  }
}
