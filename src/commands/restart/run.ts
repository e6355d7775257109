/** `drover restart`: rehearses, asks, writes the Plan and watches. */
import { RESTART_PLAN } from '../../api/state/restart.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { shellCommand } from '../../base/shell.ts'
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { serialize, serializeObjects } from '../../cli/output.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import { bullets, clusterName, ownTerminal, type Terminal } from '../../cli/terminal/terminal.ts'
import { createClient } from '../../kube/client/client.ts'
import {
  openProgress,
  printText,
  UNWRITTEN,
  UPGRADE_EXIT_CODES,
  type UpgradeResult,
} from '../shared/execution/carry-out.ts'
import { requireController } from '../shared/execution/refusals.ts'
import { timeoutIn } from '../shared/execution/timeout.ts'
import type { Ending } from '../shared/execution/watch.ts'
import { cannotRestart } from '../shared/planning/error.ts'
import { type Inventory, readInventory } from '../shared/planning/inventory.ts'
import type { RestartFlag } from './definition.ts'
import { restartConsequences, restartedNodesText } from './describe.ts'
import { matchingUIDs } from './matching-nodes.ts'
import { previewRestart } from './preview.ts'
import {
  proposeRestart,
  restartManifest,
  type RestartProposal,
  type RestartWish,
} from './propose.ts'
import { requireRestartSupported } from './refusals.ts'
import { watchRestart } from './watch.ts'
import { dryRunRestart, writeRestart } from './write.ts'

interface RestartFlags {
  readonly selector: string | undefined
  readonly drains: boolean
  readonly timeoutMs: number | undefined
}

interface RestartContext {
  readonly session: Session<RestartFlag>
  readonly terminal: Terminal
  readonly signal: AbortSignal
  readonly inventory: Inventory
  readonly wish: RestartWish
  readonly proposal: RestartProposal
  readonly timeoutMs: number | undefined
}

/** @throws UsageError */
export function readRestartFlags(line: CommandLine<RestartFlag>): RestartFlags {
  const { selector } = line.values
  if (new Set(line.lists['selector']).size > 1)
    throw new UsageError('flag --selector can be given only once', 'Join its terms with commas')
  // An unset variable in a script must not select every node.
  if (selector?.trim() === '') throw invalidValue('selector', selector, 'a label selector')
  return { selector, drains: line.flags['drain'] === true, timeoutMs: timeoutIn(line) }
}

export async function run(line: CommandLine<RestartFlag>, signal: AbortSignal): Promise<number> {
  const request = readRestartFlags(line)
  const session = await openSession(line, signal)
  try {
    return await restartCluster(session, request, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

export async function restartCluster(
  session: Session<RestartFlag>,
  { selector, drains, timeoutMs }: RestartFlags,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { process, settings, flags, output } = session
  const client = createClient(process, { signal })
  const inventory = await readInventory(client, settings.namespace)
  await requireController(client, process.clock, settings, inventory, session, signal)
  await requireRestartSupported(client, settings, session)
  const uids =
    selector === undefined
      ? inventory.nodes.map(({ uid }) => uid)
      : await matchingUIDs(client, selector)
  const wish = { matching: new Set(uids), drains, at: process.clock.wall() }
  const proposal = proposeRestart(inventory, wish, settings, session)
  if (flags['dry-run'] && output !== 'text') {
    terminal.stdout.write(await serializeObjects(output, [restartManifest(proposal)]))
    return 0
  }
  if (!flags['dry-run']) await dryRunRestart(client, proposal)
  const context = { session, terminal, signal, inventory, wish, proposal, timeoutMs }
  const result = await carryOut(context)
  printText(context, ['', ...result.message.split('\n')])
  if (output !== 'text') terminal.stdout.write(await serialize(output, dataOf(result, proposal)))
  return UPGRADE_EXIT_CODES[result.outcome]
}

const actionOf = ({ previous }: RestartProposal) => (previous === undefined ? 'create' : 'update')

function dataOf(
  { outcome, message, workloadsNotReturned = [] }: UpgradeResult,
  proposal: RestartProposal,
) {
  return {
    outcome,
    message,
    workloadsNotReturned: workloadsNotReturned.length === 0 ? undefined : workloadsNotReturned,
    nodes: proposal.nodes.map(({ name }) => name),
    plans: UNWRITTEN.has(outcome) ? [] : [{ name: RESTART_PLAN, action: actionOf(proposal) }],
  }
}

async function carryOut(context: RestartContext): Promise<UpgradeResult> {
  const { session, terminal, proposal, inventory, signal } = context
  const { flags, settings } = session
  printText(context, ['Rehearsing the restart.'])
  const preview = await previewRestart(session, proposal, signal)
  printText(context, [
    `Restart of ${clusterName(session)}, in namespace ${settings.namespace}:`,
    ...restartedNodesText(proposal),
    '',
    ...bullets(restartConsequences(proposal, inventory)),
    '',
    ...preview.lines,
  ])
  if (preview.verdict === 'Failed' && !flags['ignore-check-errors'])
    return {
      outcome: 'CheckFailed',
      message:
        'The rehearsal did not pass, so nothing was changed. Fix that, leave nodes out with --selector, or add --ignore-check-errors to restart each node once it is no longer blocked.',
    }
  if (flags['dry-run']) return { outcome: 'Started', message: 'Dry run. Nothing was changed.' }
  printText(context, [''])
  if (!flags['yes'] && !(await terminal.confirm(signal)))
    return { outcome: 'Declined', message: 'Nothing was changed.' }
  await writeIfUnchanged(context)
  if (flags['no-wait']) return { outcome: 'Started', message: continuesText(session) }
  return watch(context)
}

const fingerprintOf = ({ plan, previous }: RestartProposal): string =>
  JSON.stringify([plan, previous?.metadata.uid, previous?.metadata.generation])

/** The question may have been on the screen for hours. */
async function writeIfUnchanged(context: RestartContext): Promise<void> {
  const { session, wish, proposal, signal } = context
  const { process, settings } = session
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const current = proposeRestart(inventory, wish, settings, session)
  if (fingerprintOf(current) !== fingerprintOf(proposal))
    throw cannotRestart(
      'the nodes or their Plans have changed since they were shown',
      'Nothing was written. Run the command again',
    )
  signal.throwIfAborted()
  // Without the signal: after a first Ctrl-C, it must be known whether the restart has begun.
  await writeRestart(createClient(process), current)
  printText(context, [`Plan ${RESTART_PLAN} ${actionOf(current)}d.`])
}

const continuesText = ({ command }: Session<RestartFlag>): string =>
  [
    'The restart continues in the cluster.',
    `Follow it with: ${command} status --watch`,
    `Stop it with: ${shellCommand(command, ['abort', RESTART_PLAN])}`,
  ].join('\n')

async function watch(context: RestartContext): Promise<UpgradeResult> {
  const { session, proposal, timeoutMs, signal } = context
  const { process, settings, cluster } = session
  printText(context, ['', 'Watching the restart. Ctrl-C stops watching, but not the restart.'])
  const { onProgress } = openProgress(context)
  const ending = await watchRestart(
    process,
    {
      settings,
      cluster,
      prefixes: session,
      plans: [RESTART_PLAN],
      proposal,
      timeoutMs,
      onProgress,
    },
    signal,
  )
  const summary = endSentence(stripControlCharacters(ending.message))
  return {
    outcome: resultOf(ending),
    workloadsNotReturned: ending.workloadsNotReturned ?? [],
    message: [summary, ...adviceAfter(ending, session)].join('\n'),
  }
}

function resultOf({ outcome, failsProtection }: Ending): UpgradeResult['outcome'] {
  if (outcome !== 'Upgraded') return outcome
  return failsProtection === true ? 'Degraded' : 'Restarted'
}

function adviceAfter({ outcome }: Ending, session: Session<RestartFlag>): readonly string[] {
  const { command } = session
  switch (outcome) {
    case 'Interrupted':
    case 'TimedOut':
      return [continuesText(session)]
    case 'Stalled':
      return [`For what it waits for, run: ${command} status`]
    case 'Failed':
      return [
        'No further node is restarted. Drover cannot put an earlier configuration back, so correct the cause on every node that has it. If the node is down, also restart its service on the machine.',
        `Then continue with: ${shellCommand(command, ['retry', RESTART_PLAN])}`,
        `Or give up, so that upgrades can run, with: ${shellCommand(command, ['abort', RESTART_PLAN])}`,
      ]
    default:
      return []
  }
}
