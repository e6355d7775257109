/** `drover restart`: rehearses, asks, writes the Plan and watches. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { RESTART_PLAN } from '../../api/state/restart.ts'
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { serializeObjects } from '../../cli/output.ts'
import { clusterName, ownTerminal, type Terminal } from '../../cli/terminal/terminal.ts'
import { createClient } from '../../kube/client/client.ts'
import { refusalToLoseObjects } from '../check/bundled-crds.ts'
import { findingConcerns } from '../check/concerns.ts'
import {
  carryOut,
  type OperationContext,
  printOutcome,
  printText,
  type Procedure,
  UNWRITTEN,
  type UpgradeResult,
} from '../../operate/execution/carry-out.ts'
import { requireController } from '../../operate/execution/refusals.ts'
import { timeoutIn } from '../../operate/execution/timeout.ts'
import { cannotRestart } from '../../operate/planning/error.ts'
import { type Inventory, readInventory } from '../../operate/planning/inventory.ts'
import { confirmationQuestion, showConfirmation } from '../upgrade/confirmation.ts'
import { checkCrdsOfRestart } from './bundled-crds.ts'
import type { RestartFlag } from './definition.ts'
import { restartConfirmation, restartedNodesText } from './describe.ts'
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

interface RestartContext extends OperationContext {
  readonly session: Session<RestartFlag>
  readonly inventory: Inventory
  readonly wish: RestartWish
  readonly proposal: RestartProposal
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
  const result = await previewAndRestart(context)
  return printOutcome(context, result, dataOf(result, proposal))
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

async function previewAndRestart(context: RestartContext): Promise<UpgradeResult> {
  const { session, proposal, inventory, signal } = context
  const { flags, settings } = session
  const problems = await checkCrdsOfRestart(session, proposal, inventory, signal)
  const concerns = findingConcerns(problems)
  const refusal = refusalToLoseObjects(problems)
  if (refusal !== undefined) {
    showConfirmation(context, { operation: OPERATIONS.restart, path: [], rows: [], concerns })
    return { outcome: 'CheckFailed', message: refusal }
  }
  printText(context, ['Rehearsing the restart.', ''])
  const preview = await previewRestart(session, proposal, signal)
  if (flags['dry-run'])
    printText(context, [
      ...preview.details,
      `Plan ${RESTART_PLAN} of ${clusterName(session)}, in namespace ${settings.namespace}:`,
      ...restartedNodesText(proposal),
      '',
    ])
  const confirmation = restartConfirmation(proposal, inventory, preview, concerns)
  showConfirmation(context, confirmation)
  if (preview.verdict === 'Failed' && !flags['ignore-check-errors'])
    return {
      outcome: 'CheckFailed',
      message:
        'The rehearsal did not pass, so nothing was changed. Fix that, leave nodes out with --selector, or add --ignore-check-errors to restart each node once it is no longer blocked.',
    }
  if (flags['dry-run']) return { outcome: 'Started', message: 'Dry run. Nothing was changed.' }
  return carryOut(context, procedureOf(context, confirmationQuestion(confirmation, session)))
}

function procedureOf(context: RestartContext, question: string): Procedure<RestartProposal> {
  const { session, wish, proposal, signal } = context
  const { process, settings } = session
  return {
    operation: OPERATIONS.restart,
    proposal,
    plans: [RESTART_PLAN],
    question,
    hasWrites: true,
    proposeAgain: (inventory) => proposeRestart(inventory, wish, settings, session),
    fingerprintOf,
    refuse: cannotRestart,
    write: writeRestart,
    watch: (options) => watchRestart(process, { ...options, proposal }, signal),
  }
}

const fingerprintOf = ({ plan, previous }: RestartProposal): string =>
  JSON.stringify([plan, previous?.metadata.uid, previous?.metadata.generation])
