/** `drover rollback`: checks, rehearses, asks, sets the Plans back and watches. See src/commands/upgrade. */
import type { Version } from '../api/version.ts'
import { formatTime } from '../base/clock.ts'
import { createClient } from '../kube/client/client.ts'
import {
  rollbackChangesText,
  rollbackConsequences,
  sourceChangeText,
} from '../commands/upgrade/describe-rollback.ts'
import { type Inventory, readInventory } from '../commands/upgrade/inventory.ts'
import { type UpgradeProposal, writesOf } from '../commands/upgrade/propose.ts'
import {
  isRollbackServed,
  proposeRollback,
  type RollbackProposal,
} from '../commands/upgrade/propose-rollback.ts'
import {
  ownedWrites,
  requireInstalled,
  requireNotBlocked,
  requireNoOtherManager,
  requireUsablePlans,
} from '../commands/upgrade/refusals.ts'
import { planRestore, reasonForRestore } from '../commands/upgrade/restore.ts'
import { distributionOf, resolveTarget } from '../commands/upgrade/target.ts'
import { resolveWanted } from '../commands/upgrade/wanted.ts'
import { dryRunWrites } from '../commands/upgrade/write.ts'
import { writeLines } from '../commands/view/write-lines.ts'
import {
  type UpgradeContext,
  printText,
  printPlans,
  type UpgradeResult,
  report,
  textOutput,
  writeAndWatch,
} from './carry-out.ts'
import type { CommandLine } from './command-line.ts'
import { openSession, type Session } from './connect.ts'
import { restoreSteps } from './restore-steps.ts'
import { restoreText } from './restore-text.ts'
import { bullets, clusterName, ownTerminal, type Terminal } from './terminal.ts'
import { type RollbackFlags, readRollbackFlags } from './upgrade-flags.ts'
import { previewUpgrade } from './upgrade-preview.ts'

interface RollbackContext extends UpgradeContext {
  readonly proposal: RollbackProposal
}

export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
  const request = readRollbackFlags(line)
  const session = await openSession(line, signal)
  try {
    return await rollback(session, request, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

export async function rollback(
  session: Session,
  request: RollbackFlags,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { process, settings, output, flags } = session
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const to = await resolveVersion(session, request, inventory, signal)
  const wish = { ...request, to, serial: Math.floor(process.clock.wall() / 1000) }
  const proposal = proposeRollback(inventory, wish, settings)
  const context: RollbackContext = {
    session,
    terminal,
    signal,
    inventory,
    proposal,
    timeoutMs: request.timeoutMs,
    proposeAgain: (current) => proposeRollback(current, wish, settings),
    requireWritable: (wanted, current) => requireWritable(wanted, current, session),
  }
  const reason = reasonForRestore(proposal, inventory, proposal.target.rollback)
  if (reason !== undefined || request.showsRestore)
    return report(context, await showRestore(context, reason))
  if (!flags['dry-run'] || output === 'text') return report(context, await carryOut(context))
  requireWritable(proposal, inventory, session)
  return printPlans(context, output)
}

async function resolveVersion(
  { process }: Session,
  { wanted }: RollbackFlags,
  { nodes }: Inventory,
  signal: AbortSignal,
): Promise<Version | undefined> {
  if (wanted === undefined) return undefined
  const version = await resolveWanted(wanted, nodes, process, signal)
  return (await resolveTarget(version, distributionOf(nodes), process.outside, signal)).version
}

function requireWritable(proposal: UpgradeProposal, inventory: Inventory, session: Session): void {
  requireNoOtherManager(proposal, inventory)
  requireUsablePlans(proposal, {}, session)
  requireNotBlocked(proposal, session)
}

async function carryOut(context: RollbackContext): Promise<UpgradeResult> {
  const { session, proposal, inventory, signal } = context
  const { process, settings, flags, command } = session
  const { from, to } = proposal.target.rollback
  if (isRollbackServed(proposal, inventory)) {
    const message = `${from.text} has already been rolled back to ${to.text}. Nothing was changed.`
    return { outcome: 'UpToDate', message }
  }
  requireWritable(proposal, inventory, session)
  const client = createClient(process, { signal })
  // It needs no leader yet: the request also stops the bad release, for whenever there is one.
  await requireInstalled(client, settings, inventory, session)
  const isDryRun = flags['dry-run'] === true
  const isOwned = ownedWrites(proposal).length > 0
  const needsPreview = isDryRun || writesOf(proposal).length > 0
  if (!isDryRun && !isOwned) await dryRunWrites(client, proposal)
  if (needsPreview) printText(context, ['Checking the cluster and rehearsing the rollback.'])
  const preview = needsPreview ? await previewUpgrade(session, proposal, signal) : undefined
  const refusal = preview?.refusal
  if (preview !== undefined && (isDryRun || refusal !== undefined))
    printText(context, ['', ...preview.details])
  if (refusal !== undefined) return { outcome: 'CheckFailed', message: refusal }
  printText(context, [
    `Rollback of ${clusterName(session)} from ${from.text} to ${to.text}, in namespace ${settings.namespace}:`,
    ...rollbackChangesText(proposal),
    '',
    ...bullets(rollbackConsequences(proposal, inventory, session)),
    ...(preview?.summary ?? []),
  ])
  if (isOwned) {
    printVerbatim(context, sourceChangeText(proposal))
    const message = `Nothing was changed, because a tool would undo it. Make the change above, for all Plans at once.\nThen watch the rollback with: ${command} rollback`
    return { outcome: 'ManagedElsewhere', message }
  }
  if (isDryRun) return { outcome: 'Started', message: 'Dry run. Nothing was changed.' }
  return writeAndWatch(context)
}

/** @param reason why a rollback cannot work; undefined if the user has asked for the steps */
async function showRestore(
  context: RollbackContext,
  reason: string | undefined,
): Promise<UpgradeResult> {
  const { session, proposal, inventory, signal } = context
  const step = proposal.target.rollback
  const client = createClient(session.process, { signal })
  const restore = await planRestore(client, proposal, inventory, step)
  const steps = restoreSteps(restore, step, session.command)
  const now = session.process.clock.wall()
  printVerbatim(
    context,
    restoreText({ cluster: clusterName(session), reason, step, restore, steps, now }),
  )
  const { source, backup } = restore
  const takenAt = backup.at === undefined ? undefined : formatTime(backup.at)
  return {
    outcome: 'RestoreRequired',
    message: 'Nothing was changed. Keep these steps: the API is down while you follow them.',
    data: { restore: { server: source.name, backup: backup.name, takenAt, steps } },
  }
}

/** A line break would change a command or a line of YAML. */
function printVerbatim(context: UpgradeContext, lines: readonly string[]): void {
  writeLines(textOutput(context), lines)
}
