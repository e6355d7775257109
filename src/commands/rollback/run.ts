/** `drover rollback`: checks, rehearses, asks, sets the Plans back and watches. */
import type { Version } from '../../api/releases/version.ts'
import { shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { ownTerminal, type Terminal } from '../../cli/terminal/terminal.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import {
  printPlans,
  printText,
  report,
  textOutput,
  UNWRITTEN,
  type UpgradeResult,
  writeAndWatch,
} from '../../operate/execution/carry-out.ts'
import { plansHeading } from '../../operate/execution/describe.ts'
import {
  ownedWrites,
  requireInstalled,
  requireNoOtherManager,
  requireNotBlocked,
  requireUsablePlans,
} from '../../operate/execution/refusals.ts'
import { dryRunWrites } from '../../operate/execution/write.ts'
import { cannotRollBack } from '../../operate/planning/error.ts'
import { type Inventory, readInventory } from '../../operate/planning/inventory.ts'
import { type UpgradeProposal, writesOf } from '../../operate/planning/propose.ts'
import { releaseSourceOf } from '../../operate/planning/release-source.ts'
import { distributionOf, resolveTarget } from '../../operate/planning/target.ts'
import { resolveWanted } from '../../operate/planning/wanted.ts'
import { confirmationQuestion, showConfirmation } from '../upgrade/confirmation.ts'
import { NO_PREVIEW, previewUpgrade } from '../upgrade/preview.ts'
import type { RollbackFlag } from './definition.ts'
import {
  isCancellation,
  nodesToRollBackManually,
  rollbackChangesText,
  rollbackConfirmation,
  sourceChangeText,
} from './describe.ts'
import { readRollbackFlags, type RollbackFlags } from './flags.ts'
import { adviceToStop, type RollbackContext, showRestore, stopRollout } from './guided-restore.ts'
import { decidingNodes } from './odd-workers.ts'
import { isRollbackServed, proposeRollback, type RollbackWish } from './propose.ts'
import { hasChangedServer, mayComeToRestore, reasonForRestore } from './restore.ts'

export async function run(line: CommandLine<RollbackFlag>, signal: AbortSignal): Promise<number> {
  const request = readRollbackFlags(line)
  const session = await openSession(line, signal)
  try {
    return await rollback(session, request, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

export async function rollback(
  session: Session<RollbackFlag>,
  request: RollbackFlags,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { process, settings, flags, command } = session
  const read = (): Promise<Inventory> =>
    readInventory(createClient(process, { signal }), settings.namespace)
  const inventory = await read()
  const to = await resolveVersion(session, request, inventory, signal)
  const wish = { ...request, to, command, serial: Math.floor(process.clock.wall() / 1000) }
  const contextFor = (current: Inventory, wanted: RollbackWish): RollbackContext => ({
    session,
    terminal,
    signal,
    inventory: current,
    proposal: proposeRollback(current, wanted, settings),
    timeoutMs: request.timeoutMs,
    proposeAgain: (later) => proposeRollback(later, wanted, settings),
    requireWritable: (proposal, later) => requireWritable(proposal, later, session),
  })
  const needsRestore = ({ proposal, inventory: current }: RollbackContext): boolean =>
    (request.showsRestore && hasChangedServer(proposal, current)) ||
    reasonForRestore(proposal, current.nodes) !== undefined
  const mustStopFirst = (context: RollbackContext): boolean =>
    needsRestore(context) ||
    (!flags['no-wait'] && mayComeToRestore(context.proposal, context.inventory))

  async function stopAndGoBack(context: RollbackContext): Promise<number> {
    const stop = await stopRollout(context)
    if (stop.is === 'Stopped') {
      const sameTarget = { ...wish, to: context.proposal.target.version }
      const still = contextFor(await read(), sameTarget)
      if (request.showsRestore && !needsRestore(still))
        throw cannotRollBack(
          'the server has kept its old release, so there is nothing to restore, but the Plans stay stopped',
          'Run the command without --restore',
        )
      return goBack(still, request, stop.plans)
    }
    if (stop.is === 'AlreadyStill' || needsRestore(context)) return goBack(context, request, [])
    const message = 'Nothing was changed. To confirm without a question, add --yes.'
    return report(context, { outcome: 'Declined', message })
  }

  const first = contextFor(inventory, wish)
  if (!flags['dry-run'] && mustStopFirst(first)) return stopAndGoBack(first)
  // A server can take a one-way step while the question is on the screen.
  const proposeAgain = (later: Inventory): UpgradeProposal => {
    const context = contextFor(later, wish)
    if (mustStopFirst(context)) throw new BecameOneWay()
    return context.proposal
  }
  try {
    return await goBack({ ...first, proposeAgain }, request, [])
  } catch (error) {
    if (!(error instanceof BecameOneWay)) throw error
    printText(first, ['A server has begun a one-way upgrade in the meantime.', ''])
    return stopAndGoBack(contextFor(await read(), wish))
  }
}

class BecameOneWay extends Error {}

/** @param stopped the Plans that this run has stopped */
async function goBack(
  context: RollbackContext,
  { showsRestore }: RollbackFlags,
  stopped: readonly string[],
): Promise<number> {
  const { session, proposal, inventory } = context
  const { output, flags, command } = session
  const reason = reasonForRestore(proposal, inventory.nodes)
  const isRestore = reason !== undefined || showsRestore
  if (!isRestore && flags['dry-run'] && output !== 'text') {
    requireWritable(proposal, inventory, session)
    return printPlans(context, output)
  }
  const result = isRestore ? await showRestore(context, reason, stopped) : await carryOut(context)
  const lines = [result.message]
  if (result.outcome === 'CheckFailed' || result.outcome === 'ManagedElsewhere')
    lines.push(...adviceToStop(context))
  if (stopped.length > 0 && UNWRITTEN.has(result.outcome))
    lines.push(
      `The Plans stay stopped. To continue the upgrade instead, run: ${shellCommand(command, ['resume', ...stopped])}`,
    )
  const skipped = proposal.target.skipped?.map(({ name }) => name) ?? []
  const data = {
    ...result.data,
    ...(stopped.length > 0 && { stopped }),
    ...(skipped.length > 0 && { skipped }),
  }
  return report(context, { ...result, message: lines.join('\n'), data })
}

async function resolveVersion(
  { process, settings }: Session<RollbackFlag>,
  { wanted }: RollbackFlags,
  inventory: Inventory,
  signal: AbortSignal,
): Promise<Version | undefined> {
  if (wanted === undefined) return undefined
  const nodes = decidingNodes(inventory.nodes)
  const source = { ...releaseSourceOf(inventory, settings), nodes }
  const { version } = await resolveWanted(wanted, source, process, signal)
  return (await resolveTarget(version, distributionOf(nodes), process.outside, signal)).version
}

function requireWritable(
  proposal: UpgradeProposal,
  inventory: Inventory,
  session: Session<RollbackFlag>,
): void {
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
  if (needsPreview) printText(context, ['Checking and rehearsing.', ''])
  const preview = needsPreview
    ? await previewUpgrade(session, proposal, inventory, signal, {
        downNodes: nodesToRollBackManually(proposal),
        onlyCancels: isCancellation(proposal, inventory),
      })
    : NO_PREVIEW
  const { details, refusal } = preview
  if (isDryRun)
    printText(context, [...details, plansHeading(session), ...rollbackChangesText(proposal), ''])
  const confirmation = rollbackConfirmation(proposal, inventory, session, preview)
  if (refusal !== undefined) {
    showConfirmation(context, { ...confirmation, rows: [], concerns: refusal.concerns })
    return { outcome: 'CheckFailed', message: refusal.message }
  }
  showConfirmation(context, confirmation)
  if (isOwned) {
    // Not wrapped, because a line break would change the YAML.
    writeLines(textOutput(context), sourceChangeText(proposal))
    const message = `Nothing was changed, because a tool would undo it. Make the change above, for all Plans at once.\nThen watch the rollback with: ${command} rollback`
    return { outcome: 'ManagedElsewhere', message }
  }
  if (isDryRun) return { outcome: 'Started', message: 'Dry run. Nothing was changed.' }
  return writeAndWatch(context, confirmationQuestion(confirmation, session))
}
