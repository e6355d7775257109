/** `drover upgrade`: checks, rehearses, asks, writes the Plans and watches. */
import { DroverError } from '../../base/errors.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { outputFormat } from '../../cli/output.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import {
  bullets,
  ownTerminal,
  print as printTo,
  type Terminal,
} from '../../cli/terminal/terminal.ts'
import { createClient } from '../../kube/client/client.ts'
import { areNodesDone, verdictOfPlans } from '../../rollout/public/state.ts'
import { readSettingsOnceInstalled } from '../../inspect/cluster/assumed-settings.ts'
import {
  printPlans,
  printText,
  report,
  type UpgradeContext,
  type UpgradeResult,
  writeAndWatch,
} from '../../operate/execution/carry-out.ts'
import { changesText, omissions, plansHeading } from '../../operate/execution/describe.ts'
import {
  requireController,
  requireEditable,
  requireInPlaceSupported,
  requireNoOtherManager,
  requireNotBlocked,
  requireStepsSupported,
  requireUsablePlans,
} from '../../operate/execution/refusals.ts'
import { dryRunWrites } from '../../operate/execution/write.ts'
import { availableText } from '../../operate/planning/available.ts'
import { revisionsText, stepsAhead, upgradePathText } from '../../operate/planning/describe-path.ts'
import { willPatchInPlace } from '../../operate/planning/in-place.ts'
import { type Inventory, readInventory } from '../../operate/planning/inventory.ts'
import { isUpToDate, proposeUpgrade, writesOf } from '../../operate/planning/propose.ts'
import { requireImageCheckSupported } from '../../operate/planning/release-images.ts'
import { releaseSourceOf } from '../../operate/planning/release-source.ts'
import {
  distributionOf,
  specHasTarget,
  type Target,
  targetText,
} from '../../operate/planning/target.ts'
import { isCheckingHealth } from '../../inspect/view/cluster-waits.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import { type ChosenTarget, findUpgradeTarget } from './choose-target.ts'
import { confirmationQuestion, showConfirmation } from './confirmation.ts'
import type { UpgradeFlag } from './definition.ts'
import { upgradeConfirmation } from './describe.ts'
import { readUpgradeFlags, type UpgradeRequest } from './flags.ts'
import { readImageLists } from './image-lists.ts'
import { orNamedRevision } from './named-revision.ts'
import { NO_PREVIEW, type Preview, previewUpgrade } from './preview.ts'

const EXIT_USAGE = 2

export async function run(line: CommandLine<UpgradeFlag>, signal: AbortSignal): Promise<number> {
  const terminal = ownTerminal()
  const canList = terminal.isInteractive && !line.flags['yes'] && outputFormat(line) === 'text'
  const request = readUpgradeFlags(line, canList)
  const session = await openSession(line, signal)
  try {
    return await upgradeCluster(session, request, terminal, signal)
  } finally {
    session.close()
  }
}

export async function upgradeCluster(
  session: Session<UpgradeFlag>,
  request: UpgradeRequest,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { process, settings, output, flags } = session
  const listed = await readImageLists(request.imageLists, signal)
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const { wanted } = request
  if (wanted === undefined) {
    // Refuses a cluster that runs neither RKE2 nor K3s.
    distributionOf(inventory.nodes)
    const lines = await availableText(
      releaseSourceOf(inventory, settings, request.image),
      { command: `${session.command} upgrade`, takesSteps: true },
      process,
      signal,
    )
    printTo(terminal.stdout, [...lines, 'Choose a version with --to.'])
    return EXIT_USAGE
  }
  const chosen = await findUpgradeTarget(session, { ...request, wanted, listed }, inventory, signal)
  const { target, route } = chosen
  const contextFor = (to: Target, cluster: Inventory): UpgradeContext => ({
    session,
    terminal,
    signal,
    inventory: cluster,
    proposal: proposeUpgrade(cluster, to, request, settings),
    timeoutMs: request.timeoutMs,
    proposeAgain: (current) => proposeUpgrade(current, to, request, settings),
    requireWritable(wanted, current) {
      requireNoOtherManager(wanted, current)
      requireEditable(wanted, session)
      requireUsablePlans(wanted, request, session)
      requireNotBlocked(wanted, session)
    },
  })
  const context = contextFor(target, inventory)
  if (!flags['dry-run'] || output === 'text') return carryOutAndReport(context, chosen, contextFor)
  const { proposal } = context
  requireNoOtherManager(proposal, inventory)
  requireUsablePlans(proposal, request, session)
  if (route.is === 'Refused')
    printText(context, bullets([`The controller will refuse these Plans. ${route.why}`]))
  return printPlans(context, output)
}

async function carryOutAndReport(
  context: UpgradeContext,
  chosen: ChosenTarget,
  contextFor: (target: Target, inventory: Inventory) => UpgradeContext,
): Promise<number> {
  const { clock } = context.session.process
  const deadline = context.timeoutMs && clock.mono() + context.timeoutMs
  const first = { context, result: await carryOut(context, chosen) }
  const last = await orNamedRevision(first, async (target, inventory) => {
    const timeoutMs = deadline && Math.max(1, deadline - clock.mono())
    const next = { ...contextFor(target, inventory), timeoutMs }
    return { context: next, result: await carryOut(next, chosen) }
  })
  return report(last.context, last.result)
}

async function carryOut(context: UpgradeContext, chosen: ChosenTarget): Promise<UpgradeResult> {
  const { session, proposal, inventory, signal } = context
  const { process, settings, flags } = session
  const { target } = proposal
  if (isUpToDate(proposal, inventory)) return upToDate(context)
  context.requireWritable(proposal, inventory)
  const client = createClient(process, { signal })
  const dryRun = flags['dry-run'] === true
  const hasWrites = writesOf(proposal).length > 0
  const controller = await ensureController(context)
  if (controller === 'Declined') return { outcome: 'Declined', message: 'No upgrade was started.' }
  if (controller === 'Installed') {
    const current = await readInventory(client, settings.namespace)
    return carryOut(
      {
        ...context,
        inventory: current,
        proposal: context.proposeAgain(current),
      },
      chosen,
    )
  }
  if (controller === 'Running' && target.images !== undefined)
    await requireImageCheckSupported(client, settings, session)
  if (
    controller === 'Running' &&
    proposal.changes.some((change) => willPatchInPlace(change, target))
  )
    await requireInPlaceSupported(client, settings, session)
  const steps = stepsAhead(proposal, inventory)
  if (controller === 'Running' && steps.length > 0)
    await requireStepsSupported(client, settings, session)
  if (hasWrites && !dryRun) await dryRunWrites(client, proposal)
  if (!hasWrites && !dryRun) return confirmUpgrade(context, chosen, NO_PREVIEW)
  printText(context, ['Checking and rehearsing.', ''])
  const assumed =
    controller === 'Missing' ? await readSettingsOnceInstalled(client, settings) : settings
  const preview = await previewUpgrade(
    { ...session, settings: assumed },
    proposal,
    inventory,
    signal,
    { steps },
  )
  return confirmUpgrade(context, chosen, preview)
}

async function confirmUpgrade(
  context: UpgradeContext,
  chosen: ChosenTarget,
  preview: Preview,
): Promise<UpgradeResult> {
  const { session, proposal, inventory } = context
  const { route } = chosen
  const { refusal } = preview
  const isDryRun = session.flags['dry-run'] === true
  if (isDryRun)
    printText(context, [
      ...preview.details,
      plansHeading(session),
      ...changesText(proposal),
      ...upgradePathText(proposal, inventory),
      '',
    ])
  const confirmation = upgradeConfirmation(context, preview)
  if (refusal === undefined || isDryRun) showConfirmation(context, confirmation)
  else showConfirmation(context, { ...confirmation, rows: [], concerns: refusal.concerns })
  if (refusal !== undefined) {
    const message = route.is === 'Refused' ? `Nothing was changed. ${route.why}` : refusal.message
    return { outcome: 'CheckFailed', message }
  }
  if (isDryRun) return { outcome: 'Started', message: dryRunText(chosen) }
  return writeAndWatch(context, confirmationQuestion(confirmation, session))
}

function dryRunText({ consent }: ChosenTarget): string {
  const unchanged = 'Dry run. Nothing was changed.'
  if (consent !== 'AtThePrompt') return unchanged
  return `With --yes, these steps also need --step-through-minors.\n${unchanged}`
}

/** Offers the installation only to a user who will be asked. */
async function ensureController(
  context: UpgradeContext,
): Promise<'Running' | 'Missing' | 'Installed' | 'Declined'> {
  const { session, inventory, terminal, signal } = context
  const { process, settings, flags } = session
  const client = createClient(process, { signal })
  try {
    await requireController(client, process.clock, settings, inventory, session, signal)
    return 'Running'
  } catch (error) {
    if (!(error instanceof DroverError) || error.code !== 'CannotUpgrade') throw error
    if (flags['dry-run']) {
      printText(context, [
        ...bullets([`Before you can upgrade: ${error.message}.`]),
        `  ${error.hint}`,
        '',
      ])
      return 'Missing'
    }
    if (!terminal.isInteractive || flags['yes']) throw error
    printText(context, [endSentence(capitalize(error.message)), ''])
  }
  const { offerInstallation } = await import('../install/run.ts')
  if (!(await offerInstallation(session, terminal, signal))) return 'Declined'
  printText(context, [''])
  return 'Installed'
}

function awaitsHealthCheck({ proposal, session }: UpgradeContext): boolean {
  const unchanged = proposal.changes.filter(({ action }) => action === 'none')
  const verdict = verdictOfPlans(unchanged.map(({ plan }) => plan))
  if (verdict.is === 'Running') return true
  return areNodesDone(verdict) && isCheckingHealth(unchanged, session.process.clock.wall())
}

/** New Plans or a new version would restart nodes for nothing, so none are written. */
function upToDate(context: UpgradeContext): UpgradeResult {
  const { proposal, inventory, session } = context
  const others = writesOf(proposal).flatMap(({ action, plan: { metadata, spec } }) =>
    action === 'update' && !specHasTarget(spec, proposal.target)
      ? `Plan ${metadata.name} still targets ${targetText(spec)}, and may change the nodes.`
      : [],
  )
  printText(
    context,
    bullets([...revisionsText(proposal, inventory), ...others, ...omissions(proposal, inventory)]),
  )
  const { damage } = verdictOfPlans(inventory.plans.map(({ view }) => view.plan))
  printText(
    context,
    damage.map(({ message }) => `Warning: the cluster is degraded: ${message}.`),
  )
  const nodes = inventory.nodes.some(({ windows }) => windows) ? 'Linux nodes' : 'nodes'
  const message = `All ${nodes} already run ${proposal.target.version.text}. Nothing was changed.`
  if (!awaitsHealthCheck(context)) return { outcome: 'UpToDate', message }
  const pending = `The health check has not ended.\nFollow it with: ${session.command} status --watch`
  return { outcome: 'UpToDate', message: `${message}\n${pending}` }
}
