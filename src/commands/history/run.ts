/** `drover history`: lists the recorded rollouts. It only reads. */
import type { CommandLine } from '../../cli/command-line.ts'
import { isFleet, openSession, type Session } from '../../cli/connect.ts'
import { printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { listPlans, readNodes } from '../../inspect/cluster/read.ts'
import type { HistoryFlag } from './definition.ts'
import { listRollouts, type RolloutList } from './list.ts'
import { drawHistory } from './table.ts'

/** @throws CommandError `NotFound` when a named Plan does not exist */
export async function run(line: CommandLine<HistoryFlag>, signal: AbortSignal): Promise<number> {
  const read = (session: Session<HistoryFlag>) => readHistory(session, signal)
  if (await isFleet(line)) return (await import('./fleet.ts')).historyOfFleet(line, read, signal)
  const session = await openSession(line, signal)
  try {
    const history = await read(session)
    await printResult(session.output, history, () => drawHistory(history))
    return 0
  } finally {
    session.close()
  }
}

async function readHistory(
  session: Session<HistoryFlag>,
  signal: AbortSignal,
): Promise<RolloutList> {
  const { namespace } = session.settings
  const client = createClient(session.process, { signal })
  const [plans, nodes] = await Promise.all([listPlans(client, namespace), readNodes(client)])
  return listRollouts({ namespace, plans, nodes }, session.positionals)
}
