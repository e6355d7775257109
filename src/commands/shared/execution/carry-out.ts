/** What `drover upgrade` and `drover rollback` share: asking, writing the Plans and watching. */
import type { MissingWorkload } from '../../../api/plan/status.ts'
import { undoAdvice } from '../../../api/reasons/advice.ts'
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { shellCommand } from '../../../base/shell.ts'
import { withoutPassword } from '../../../base/url.ts'
import type { Session } from '../../../cli/connect.ts'
import { EXIT_TROUBLE, serialize, serializeObjects } from '../../../cli/output.ts'
import { endSentence } from '../../../cli/terminal/format.ts'
import { bullets, print as printTo, type Terminal } from '../../../cli/terminal/terminal.ts'
import type { Output } from '../../../cli/terminal/write-lines.ts'
import { createClient } from '../../../kube/client/client.ts'
import { refusalFor } from '../planning/error.ts'
import { type Inventory, readInventory } from '../planning/inventory.ts'
import { type UpgradeProposal, writesOf } from '../planning/propose.ts'
import { openScreen } from '../view/screen.ts'
import type { View } from '../view/view.ts'
import { notesOnManifests } from './describe.ts'
import type { RolloutFlag } from './flags.ts'
import { manifestForGit } from './manifests.ts'
import { type Ending, type WatchOptions, watchUpgrade } from './watch.ts'
import { writePlans } from './write.ts'

/** The keys are the values of `outcome` in the JSON output. */
export const UPGRADE_EXIT_CODES = {
  Upgraded: 0,
  RolledBack: 0,
  Restarted: 0,
  UpToDate: 0,
  Started: 0,
  Declined: 1,
  Scheduled: 1,
  ManagedElsewhere: 1,
  TimedOut: 1,
  Interrupted: 1,
  CheckFailed: EXIT_TROUBLE,
  RestoreRequired: EXIT_TROUBLE,
  Failed: EXIT_TROUBLE,
  Stalled: EXIT_TROUBLE,
  Aborted: EXIT_TROUBLE,
  Superseded: EXIT_TROUBLE,
  Incomplete: EXIT_TROUBLE,
  Degraded: EXIT_TROUBLE,
} as const

export interface UpgradeResult extends Pick<Ending, 'unhealthy' | 'workloadsNotReturned'> {
  readonly outcome: keyof typeof UPGRADE_EXIT_CODES
  readonly message: string
  /** Further members of the JSON output. */
  readonly data?: object
}

export interface UpgradeContext {
  readonly session: Session<RolloutFlag>
  readonly terminal: Terminal
  readonly signal: AbortSignal
  readonly inventory: Inventory
  readonly proposal: UpgradeProposal
  readonly timeoutMs: number | undefined
  /** Proposes the same change for the cluster as it is later. */
  readonly proposeAgain: (inventory: Inventory) => UpgradeProposal
  /** @throws DroverError if the Plans must not be written */
  readonly requireWritable: (proposal: UpgradeProposal, inventory: Inventory) => void
}

type Screen = Pick<UpgradeContext, 'session' | 'terminal'>

/** With `-o`, standard output has only the data. */
export const textOutput = ({ session, terminal }: Screen): Output =>
  session.output === 'text' ? terminal.stdout : terminal.stderr

export const printText = (screen: Screen, lines: readonly string[]): void =>
  printTo(textOutput(screen), lines)

/** Prints the result, and returns the exit code. */
export async function report(context: UpgradeContext, result: UpgradeResult): Promise<number> {
  const { output } = context.session
  printText(context, [
    ...(result.outcome === 'UpToDate' ? [] : ['']),
    ...result.message.split('\n'),
  ])
  if (output !== 'text')
    context.terminal.stdout.write(await serialize(output, dataOf(result, context.proposal)))
  return UPGRADE_EXIT_CODES[result.outcome]
}

function dataOf(
  { outcome, message, unhealthy = [], workloadsNotReturned = [], data }: UpgradeResult,
  { target, changes }: UpgradeProposal,
) {
  const { version, channel, rollback, path } = target
  const steps = path?.steps.map((step) => step.version.text) ?? []
  return {
    outcome,
    message,
    ...(unhealthy.length === 0 ? {} : { unhealthy }),
    ...(workloadsNotReturned.length === 0 ? {} : { workloadsNotReturned }),
    version: version.text,
    ...(steps.length === 0 ? {} : { steps }),
    ...(rollback === undefined ? {} : { from: rollback.from.text }),
    ...(channel === undefined ? {} : { channel: withoutPassword(channel) }),
    plans: changes.flatMap(({ plan, action }) =>
      action === 'none' || !UNWRITTEN.has(outcome) ? { name: plan.metadata.name, action } : [],
    ),
    ...data,
  }
}

/** The outcomes that leave the Plans' targets as they were. */
export const UNWRITTEN: ReadonlySet<UpgradeResult['outcome']> = new Set([
  'UpToDate',
  'Declined',
  'ManagedElsewhere',
  'CheckFailed',
  'RestoreRequired',
])

/** For `--dry-run -o`. */
export async function printPlans(
  context: UpgradeContext,
  format: 'json' | 'yaml',
): Promise<number> {
  const { proposal, inventory, terminal } = context
  printText(context, bullets(notesOnManifests(proposal, inventory)))
  const items = proposal.changes.map((change) => manifestForGit(change, proposal.target))
  terminal.stdout.write(await serializeObjects(format, items))
  return 0
}

/** Call this when the changes are on the screen. */
export async function writeAndWatch(context: UpgradeContext): Promise<UpgradeResult> {
  const { session, proposal } = context
  const { flags, command } = session
  if (writesOf(proposal).length > 0 && !(await confirmAndWrite(context)))
    return { outcome: 'Declined', message: 'Nothing was changed.' }
  const names = proposal.changes.map(({ plan }) => plan.metadata.name)
  const follow = `Follow it with: ${command} status --watch`
  const continues = `The rollout continues in the cluster.\n${follow}\nPause it with: ${shellCommand(command, ['pause', ...names])}`
  if (flags['no-wait']) return { outcome: 'Started', message: continues }
  printText(context, ['', 'Watching the rollout. Ctrl-C stops watching, but not the rollout.'])
  const { ending, lastView } = await watch(context, names)
  const { outcome, message, unhealthy = [] } = ending
  const { version, rollback } = proposal.target
  const undo = rollback === undefined ? `\nTo undo the upgrade, run: ${command} rollback` : ''
  const offeredUndo = offersRollback(lastView, command) ? undo : ''
  const advice: Partial<Record<Ending['outcome'], string>> = {
    Interrupted: ` ${continues}`,
    TimedOut: ` ${continues}${offeredUndo}`,
    Scheduled: `\n${follow}\nStart it now with: ${shellCommand(command, ['start'], { '--version': version.text })}`,
    Failed: `${undo}\nFor details and other options, run: ${command} status`,
    Stalled: `\nThe rollout continues once that is resolved. ${follow}${offeredUndo}`,
    Upgraded: unhealthy.length > 0 || ending.failsProtection === true ? undo : '',
  }
  return {
    outcome: finalOutcome(ending, proposal),
    data: { version: (ending.version ?? version).text },
    unhealthy,
    workloadsNotReturned: ending.workloadsNotReturned ?? notReturnedIn(lastView),
    message: `${endSentence(stripControlCharacters(message))}${advice[outcome] ?? ''}`,
  }
}

function finalOutcome(
  { outcome, failsProtection }: Ending,
  { target }: UpgradeProposal,
): UpgradeResult['outcome'] {
  if (outcome !== 'Upgraded') return outcome
  if (target.rollback !== undefined) return 'RolledBack'
  return failsProtection === true ? 'Degraded' : 'Upgraded'
}

function offersRollback(view: View | undefined, command: string): boolean {
  const [, undo] = undoAdvice(command)
  const offers = view?.say.flatMap(({ run = [] }) => run) ?? []
  return offers.some(([, offered]) => offered === undo)
}

const notReturnedIn = (view: View | undefined): readonly MissingWorkload[] =>
  view?.plans.find((plan) => plan.workloadsNotReturned !== undefined)?.workloadsNotReturned ?? []

async function confirmAndWrite(context: UpgradeContext): Promise<boolean> {
  const { session, proposal, terminal, signal } = context
  const { process, settings, flags } = session
  printText(context, [''])
  if (!flags['yes'] && !(await terminal.confirm(signal))) return false
  // The question may have been on the screen for hours.
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const current = context.proposeAgain(inventory)
  if (fingerprintOf(current) !== fingerprintOf(proposal))
    throw refusalFor(proposal.target)(
      'the Plans have changed since they were shown',
      'Nothing was written. Run the command again',
    )
  context.requireWritable(current, inventory)
  signal.throwIfAborted()
  // Without the signal: a first Ctrl-C must not leave half of the Plans written.
  await writePlans(createClient(process), current, ({ action, plan }) =>
    printText(context, [`Plan ${plan.metadata.name} ${action}d.`]),
  )
  return true
}

const fingerprintOf = ({ changes, target }: UpgradeProposal): string =>
  changes
    .map(({ plan: { metadata, spec }, raw }) =>
      JSON.stringify([metadata.name, metadata.uid, raw?.spec ?? spec, target.rollback?.value]),
    )
    .join()

interface ProgressScreen extends Pick<WatchOptions, 'onProgress'> {
  readonly lastView: () => View | undefined
}

export function openProgress(context: Screen): ProgressScreen {
  const show = openScreen(textOutput(context), context.terminal.env)
  let shown: View | undefined
  let noted = ''
  return {
    onProgress(view, notes) {
      shown = view ?? shown
      if (shown !== undefined) show(shown, notes)
      else if (notes.join() !== noted) printText(context, notes)
      noted = notes.join()
    },
    lastView: () => shown,
  }
}

async function watch(
  context: UpgradeContext,
  plans: readonly string[],
): Promise<{ readonly ending: Ending; readonly lastView: View | undefined }> {
  const { session, proposal, timeoutMs, signal } = context
  const { onProgress, lastView } = openProgress(context)
  const ending = await watchUpgrade(
    session.process,
    {
      settings: session.settings,
      cluster: session.cluster,
      prefixes: session,
      plans,
      target: proposal.target,
      timeoutMs,
      onProgress,
    },
    signal,
  )
  return { ending, lastView: lastView() }
}
