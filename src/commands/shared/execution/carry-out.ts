/** What `drover upgrade`, `rollback` and `restart` share: asking, writing the Plans and watching. */
import { type Operation, OPERATIONS } from '../../../api/plan/operations.ts'
import type { MissingWorkload } from '../../../api/plan/status.ts'
import { undoAdvice } from '../../../api/reasons/advice.ts'
import { RESTART_PLAN } from '../../../api/state/restart.ts'
import type { DroverError } from '../../../base/errors.ts'
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { shellCommand } from '../../../base/shell.ts'
import { withoutPassword } from '../../../base/url.ts'
import type { Session } from '../../../cli/connect.ts'
import { EXIT_TROUBLE, serialize, serializeObjects } from '../../../cli/output.ts'
import { endSentence } from '../../../cli/terminal/format.ts'
import { bullets, print as printTo, type Terminal } from '../../../cli/terminal/terminal.ts'
import type { Output } from '../../../cli/terminal/write-lines.ts'
import { type Client, createClient } from '../../../kube/client/client.ts'
import { refusalFor } from '../planning/error.ts'
import { willPatchInPlace } from '../planning/in-place.ts'
import { type Inventory, readInventory } from '../planning/inventory.ts'
import { type UpgradeProposal, writesOf } from '../planning/propose.ts'
import { notYetDone } from '../view/headline.ts'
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

/** Prints the result, or with `-o` also its data, and returns the exit code. */
export async function printOutcome(
  screen: Screen,
  result: UpgradeResult,
  data: object,
): Promise<number> {
  const { output } = screen.session
  printText(screen, [...(result.outcome === 'UpToDate' ? [] : ['']), ...result.message.split('\n')])
  if (output !== 'text') screen.terminal.stdout.write(await serialize(output, data))
  return UPGRADE_EXIT_CODES[result.outcome]
}

export const report = (context: UpgradeContext, result: UpgradeResult): Promise<number> =>
  printOutcome(context, result, dataOf(result, context.proposal))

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
    ...(changes.some((change) => willPatchInPlace(change, target)) ? { inPlace: true } : {}),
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

export type OperationContext = Pick<UpgradeContext, 'session' | 'terminal' | 'signal' | 'timeoutMs'>

type Advice = Partial<Record<Ending['outcome'], string>>

/** The parts of `carryOut` that depend on the Plans that a command proposes. */
export interface Procedure<Proposal> {
  readonly operation: Operation
  readonly proposal: Proposal
  readonly plans: readonly string[]
  /** False if the Plans are already as proposed, and are only watched. */
  readonly hasWrites: boolean
  /** What the operator is asked before the Plans are written. */
  readonly question?: string | undefined
  readonly proposeAgain: (inventory: Inventory) => Proposal
  /** Covers what the operator has confirmed. */
  readonly fingerprintOf: (proposal: Proposal) => string
  readonly refuse: (message: string, hint: string) => DroverError
  readonly requireWritable?: (proposal: Proposal, inventory: Inventory) => void
  readonly write: (client: Client, proposal: Proposal) => Promise<void>
  readonly watch: (options: Omit<WatchOptions, 'target'>) => Promise<Ending>
  /** For an operator who does not watch to the end. */
  readonly continues: string
  /** What follows the ending's message. */
  readonly adviceAfter: (ending: Ending, lastView: View | undefined) => Advice
}

/** Call this when the changes are on the screen. */
export async function carryOut<Proposal>(
  context: OperationContext,
  procedure: Procedure<Proposal>,
): Promise<UpgradeResult> {
  const { session, timeoutMs } = context
  const { flags, settings, cluster } = session
  const { operation, plans } = procedure
  if (procedure.hasWrites && !(await confirmAndWrite(context, procedure)))
    return { outcome: 'Declined', message: 'Nothing was changed.' }
  if (flags['no-wait']) return { outcome: 'Started', message: procedure.continues }
  printText(context, ['', 'Watching the rollout. Ctrl-C stops watching, but not the rollout.'])
  const { onProgress, showEnd, lastView } = openProgress(context)
  const ending = await procedure.watch({
    settings,
    cluster,
    prefixes: session,
    plans,
    timeoutMs,
    onProgress,
  })
  if (ending.outcome === 'Upgraded') showEnd()
  const advice = procedure.adviceAfter(ending, lastView())[ending.outcome] ?? ''
  return {
    outcome: finalOutcome(ending, operation),
    data: ending.version === undefined ? {} : { version: ending.version.text },
    unhealthy: ending.unhealthy ?? [],
    workloadsNotReturned: ending.workloadsNotReturned ?? notReturnedIn(lastView()),
    message: `${endSentence(stripControlCharacters(ending.message))}${advice}`,
  }
}

function finalOutcome(
  { outcome, failsProtection }: Ending,
  operation: Operation,
): UpgradeResult['outcome'] {
  if (outcome !== 'Upgraded') return outcome
  return failsProtection === true && !operation.repairs ? 'Degraded' : operation.success
}

const notReturnedIn = (view: View | undefined): readonly MissingWorkload[] =>
  view?.plans.find((plan) => plan.workloadsNotReturned !== undefined)?.workloadsNotReturned ?? []

async function confirmAndWrite<Proposal>(
  context: OperationContext,
  procedure: Procedure<Proposal>,
): Promise<boolean> {
  const { session, terminal, signal } = context
  const { process, settings, flags } = session
  printText(context, [''])
  if (!flags['yes'] && !(await terminal.confirm(signal, procedure.question))) return false
  // The question may have been on the screen for hours.
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const current = procedure.proposeAgain(inventory)
  if (procedure.fingerprintOf(current) !== procedure.fingerprintOf(procedure.proposal))
    throw procedure.refuse(
      'the nodes or the Plans have changed since they were shown',
      'Nothing was written. Run the command again',
    )
  procedure.requireWritable?.(current, inventory)
  signal.throwIfAborted()
  // Without the signal: a first Ctrl-C must not leave it unknown which Plans are written.
  await procedure.write(createClient(process), current)
  return true
}

interface ProgressScreen extends Pick<WatchOptions, 'onProgress'> {
  /** Only this says "Done", because the health check follows the last node. */
  readonly showEnd: () => void
  readonly lastView: () => View | undefined
}

function openProgress(context: Screen): ProgressScreen {
  const show = openScreen(textOutput(context), context.terminal.env)
  let shown: View | undefined
  let noted = ''
  return {
    onProgress(view, notes) {
      shown = view ?? shown
      if (shown !== undefined) show(notYetDone(shown), notes)
      else if (notes.join() !== noted) printText(context, notes)
      noted = notes.join()
    },
    showEnd() {
      if (shown !== undefined) show(shown)
    },
    lastView: () => shown,
  }
}

/** Carries out an upgrade or a rollback. */
export function writeAndWatch(context: UpgradeContext, question?: string): Promise<UpgradeResult> {
  const { session, proposal, proposeAgain, requireWritable, signal } = context
  const { command } = session
  const { target } = proposal
  const operation = target.rollback === undefined ? OPERATIONS.upgrade : OPERATIONS.rollback
  const plans = proposal.changes.map(({ plan }) => plan.metadata.name)
  const follow = `Follow it with: ${command} status --watch`
  const continues = `The rollout continues in the cluster.\n${follow}\nPause it with: ${shellCommand(command, ['pause', ...plans])}`
  const undo = operation.repairs ? '' : `\nTo undo the upgrade, run: ${command} rollback`
  function adviceAfter({ unhealthy = [], failsProtection }: Ending, lastView?: View): Advice {
    const offeredUndo = offersRollback(lastView, command) ? undo : ''
    // The Plans may only be waiting behind a restart that has failed.
    const failedPlan = lastView?.say.find(({ failed }) => failed === true)?.plan
    const undoFailure = failedPlan === RESTART_PLAN ? '' : undo
    return {
      Interrupted: ` ${continues}`,
      TimedOut: ` ${continues}${offeredUndo}`,
      Scheduled: `\n${follow}\nStart it now with: ${shellCommand(command, ['start'], { '--version': target.version.text })}`,
      Failed: `${undoFailure}\nFor details and other options, run: ${command} status`,
      Stalled: `\nThe rollout continues once that is resolved. ${follow}${offeredUndo}`,
      Upgraded: unhealthy.length > 0 || failsProtection === true ? undo : '',
    }
  }
  return carryOut(context, {
    operation,
    proposal,
    plans,
    hasWrites: writesOf(proposal).length > 0,
    question,
    proposeAgain,
    fingerprintOf,
    refuse: refusalFor(target),
    requireWritable,
    write: (client, current) =>
      writePlans(client, current, ({ action, plan }) =>
        printText(context, [`Plan ${plan.metadata.name} ${action}d.`]),
      ),
    watch: (options) => watchUpgrade(session.process, { ...options, target }, signal),
    continues,
    adviceAfter,
  })
}

function offersRollback(view: View | undefined, command: string): boolean {
  const [, undo] = undoAdvice(command)
  const offers = view?.say.flatMap(({ run = [] }) => run) ?? []
  return offers.some(([, offered]) => offered === undo)
}

const fingerprintOf = ({ changes, target }: UpgradeProposal): string =>
  changes
    .map(({ plan: { metadata, spec }, raw }) =>
      JSON.stringify([metadata.name, metadata.uid, raw?.spec ?? spec, target.rollback?.value]),
    )
    .join()
