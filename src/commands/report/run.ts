/** `drover report`: prints what the cluster records about a rollout. It only reads. */
import { CommandError } from '../../base/errors.ts'
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { isFleet, openSession, type Session } from '../../cli/connect.ts'
import { printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { readHoldSources } from '../../operate/actions/holds.ts'
import { createLeaderCheck } from '../../inspect/view/leader.ts'
import type { ReportFlag } from './definition.ts'
import { reportMarkdown } from './markdown.ts'
import { type Report, reportOf } from './report.ts'
import { reportOfRollout } from './rollout.ts'

/** @throws CommandError `NotFound` when a Plan does not exist, or there is none */
export async function run(line: CommandLine<ReportFlag>, signal: AbortSignal): Promise<number> {
  const output = line.values['output']?.toLowerCase() ?? 'markdown'
  if (!['markdown', 'json', 'yaml'].includes(output))
    throw invalidValue('output', output, 'markdown, json or yaml')
  const values = { ...line.values, output: output === 'markdown' ? undefined : output }
  await rejectConflicts(line)
  const file = line.values['bundle']
  if (file !== undefined)
    return (await import('./bundle/write.ts')).writeBugReport({ ...line, values }, file, signal)
  const read = (session: Session<ReportFlag>) => readReport(session, signal)
  if (await isFleet(line))
    return (await import('./fleet.ts')).reportFleet({ ...line, values }, read, signal)
  const session = await openSession({ ...line, values }, signal)
  try {
    const report = await read(session)
    await printResult(session.output, report, () => reportMarkdown(report))
    return 0
  } finally {
    session.close()
  }
}

async function rejectConflicts(line: CommandLine<ReportFlag>): Promise<void> {
  const [flag, other] = (['rollout', 'bundle'] as const).filter(
    (name) => line.values[name] !== undefined,
  )
  if (flag === undefined) return
  if (other !== undefined) throw new UsageError(`--${flag} cannot be combined with --${other}`)
  if (line.values[flag] === '') throw new UsageError(`flag --${flag} needs a value`)
  if (line.positionals.length > 0)
    throw new UsageError(`--${flag} cannot be combined with names of Plans`)
  if (await isFleet(line))
    throw new UsageError(`--${flag} takes one cluster`, 'Name one with --context')
}

async function readReport(session: Session<ReportFlag>, signal: AbortSignal): Promise<Report> {
  const { settings, cluster, positionals: plans } = session
  const { clock } = session.process
  const client = createClient(session.process, { signal })
  const checkLeader = createLeaderCheck(client, clock, settings, {
    distrustClock: cluster !== undefined,
    signal,
  })
  const [inventory, warning] = await Promise.all([
    readHoldSources(client, settings.namespace),
    checkLeader().then(
      (notice) => notice?.text,
      () => 'Could not check whether the Drover controller is running',
    ),
  ])
  signal.throwIfAborted()
  if (inventory.plans.length === 0 && plans.length === 0)
    throw new CommandError('NotFound', `no Plans found in namespace ${settings.namespace}`)
  const options = { settings, plans, cluster, now: clock.wall(), warning }
  const id = session.values['rollout']
  return id === undefined ? reportOf(inventory, options) : reportOfRollout(id, inventory, options)
}
