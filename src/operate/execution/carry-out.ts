/** What `drover upgrade`, `rollback` and `restart` share: asking, writing the Plans and watching. */
import { type Operation, OPERATIONS } from '../../api/plan/operations.ts'
import type { MissingWorkload } from '../../api/plan/status.ts'
import { withDeadline } from '../../base/abort.ts'
import type { DroverError } from '../../base/errors.ts'
import { withoutPassword } from '../../base/url.ts'
import type { Session } from '../../cli/connect.ts'
import { EXIT_TROUBLE, serialize, serializeObjects } from '../../cli/output.ts'
import { bullets, print as printTo, type Terminal } from '../../cli/terminal/terminal.ts'
import type { Output } from '../../cli/terminal/write-lines.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { readNodes } from '../../inspect/cluster/read.ts'
import { refusalFor } from '../planning/error.ts'
import { willPatchInPlace } from '../planning/in-place.ts'
import { type Inventory, readInventory } from '../planning/inventory.ts'
import { type UpgradeProposal, writesOf } from '../planning/propose.ts'
import { nodeStatesOf } from '../../inspect/view/node-states.ts'
import type { ScreenSummary } from '../../inspect/view/summary.ts'
import type { View } from '../../inspect/view/view.ts'
import { notesOnManifests } from './describe.ts'
import {
  type EndingFacts,
  endsDegraded,
  isRolloutPaused,
  type ReleaseChange,
  releaseChangeOf,
} from './ending-facts.ts'
import { describeEnding } from './ending-summary.ts'
import type { Ending } from './ending.ts'
import type { RolloutFlag } from './flags.ts'
import { manifestForGit } from './manifests.ts'
import { openProgress, printSummary } from './rollout-screen.ts'
import { ROLLOUT_CONTINUES, type WatchOptions, watchUpgrade } from './watch.ts'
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
  /** What the screen shows in place of `message`. */
  readonly summary?: ScreenSummary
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
  const { output, process } = screen.session
  if (result.summary !== undefined)
    printSummary(textOutput(screen), screen.terminal.env, result.summary, process.clock.wall())
  else
    printText(screen, [
      ...(result.outcome === 'UpToDate' ? [] : ['']),
      ...result.message.split('\n'),
    ])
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

/** The parts of `carryOut` that depend on the Plans that a command proposes. */
export interface Procedure<Proposal> {
  readonly operation: Operation
  readonly proposal: Proposal
  readonly plans: readonly string[]
  /** False if the Plans are already as proposed, and are only watched. */
  readonly hasWrites: boolean
  /** What the operator is asked before the Plans are written. */
  readonly question: string
  readonly proposeAgain: (inventory: Inventory) => Proposal
  /** Covers what the operator has confirmed. */
  readonly fingerprintOf: (proposal: Proposal) => string
  readonly refuse: (message: string, hint: string) => DroverError
  readonly requireWritable?: (proposal: Proposal, inventory: Inventory) => void
  readonly write: (client: Client, proposal: Proposal) => Promise<void>
  readonly watch: (options: Omit<WatchOptions, 'target'>) => Promise<Ending>
  /** Missing for a restart. */
  readonly change?: ReleaseChange
}

/** Call this when the changes are on the screen. */
export async function carryOut<Proposal>(
  context: OperationContext,
  procedure: Procedure<Proposal>,
): Promise<UpgradeResult> {
  const { session } = context
  const { operation, plans, change } = procedure
  if (procedure.hasWrites && !(await confirmAndWrite(context, procedure)))
    return { outcome: 'Declined', message: 'Nothing was changed.' }
  const { ending, view } = await watchToEnd(context, procedure)
  const outcome = finalOutcome(ending, operation)
  const isCancellation = outcome === 'RolledBack' && change?.isPartial === true
  const showsNodes =
    isCancellation || UPGRADE_EXIT_CODES[outcome] === EXIT_TROUBLE || outcome === 'TimedOut'
  // A pause may leave a node cordoned for days. Ctrl-C has already aborted the command's signal.
  const isLeftPaused = outcome === 'Interrupted' && isRolloutPaused(view)
  const signal = isLeftPaused ? new AbortController().signal : context.signal
  const nodes = showsNodes || isLeftPaused ? await readNodeStates({ ...context, signal }) : []
  return {
    outcome,
    data: ending.version === undefined ? {} : { version: ending.version.text },
    unhealthy: ending.unhealthy ?? [],
    workloadsNotReturned: ending.workloadsNotReturned ?? notReturnedIn(view),
    ...describeEnding({ session, operation, plans, change, ending, view, nodes }),
  }
}

async function watchToEnd<Proposal>(
  context: OperationContext,
  { plans, watch }: Procedure<Proposal>,
): Promise<Pick<EndingFacts, 'ending' | 'view'>> {
  const { session, terminal, timeoutMs } = context
  const { flags, settings, cluster } = session
  if (flags['no-wait'])
    return { ending: { outcome: 'Started', message: ROLLOUT_CONTINUES }, view: undefined }
  printText(context, ['Watching the rollout. Ctrl-C stops watching, but not the rollout.'])
  const { onProgress, close } = openProgress(textOutput(context), terminal.env)
  const ending = await watch({ settings, cluster, prefixes: session, plans, timeoutMs, onProgress })
  return { ending, view: close() }
}

const LAST_READ_MS = 10_000

/** The view may be missing or old, as when no controller runs or the API server is down. */
const readNodeStates = ({
  session: { process },
  signal,
}: OperationContext): Promise<EndingFacts['nodes']> =>
  withDeadline(process.clock, LAST_READ_MS, signal, (until) =>
    readNodes(createClient(process, { signal: until })),
  ).then(nodeStatesOf, () => 'Unreadable' as const)

function finalOutcome(ending: Ending, operation: Operation): UpgradeResult['outcome'] {
  if (ending.outcome !== 'Upgraded') return ending.outcome
  return endsDegraded(ending, operation) ? 'Degraded' : operation.success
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

/** Carries out an upgrade or a rollback. */
export function writeAndWatch(context: UpgradeContext, question: string): Promise<UpgradeResult> {
  const { session, proposal, proposeAgain, requireWritable, signal } = context
  const { target } = proposal
  const operation = target.rollback === undefined ? OPERATIONS.upgrade : OPERATIONS.rollback
  const plans = proposal.changes.map(({ plan }) => plan.metadata.name)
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
    write: (client, current) => writeQuietly(context, client, current),
    watch: (options) => watchUpgrade(session.process, { ...options, target }, signal),
    change: releaseChangeOf(proposal),
  })
}

/** Which Plans were written matters only if the others were not. */
async function writeQuietly(
  screen: Screen,
  client: Client,
  proposal: UpgradeProposal,
): Promise<void> {
  const written: string[] = []
  try {
    await writePlans(client, proposal, ({ action, plan }) =>
      written.push(`Plan ${plan.metadata.name} ${action}d.`),
    )
  } catch (error) {
    printText(screen, written)
    throw error
  }
}

const fingerprintOf = ({ changes, target }: UpgradeProposal): string =>
  changes
    .map(({ plan: { metadata, spec }, raw }) =>
      JSON.stringify([metadata.name, metadata.uid, raw?.spec ?? spec, target.rollback?.value]),
    )
    .join()
