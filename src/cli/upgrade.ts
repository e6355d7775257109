/** `drover upgrade`: checks, rehearses, asks, writes the Plans and watches. See src/upgrade. */
import { DroverError, messageOf } from '../base/errors.ts'
import { createClient } from '../kube/client/client.ts'
import { checkCluster } from '../preflight/check.ts'
import type { CheckResult } from '../preflight/result.ts'
import { checkText, rollbackSentences } from '../preflight/text.ts'
import { rehearse } from '../rehearsal/rehearse.ts'
import { readSnapshot } from '../rehearsal/snapshot.ts'
import { withManifests } from '../rehearsal/unapplied-manifests.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { withoutPassword } from '../suc/go-url.ts'
import { needsManualAction } from '../upgrade/blocked.ts'
import {
  changesText,
  consequences,
  notesOnManifests,
  omissions,
  repeatedWarnings,
} from '../upgrade/describe.ts'
import { cannotUpgrade } from '../upgrade/error.ts'
import { type Inventory, readInventory } from '../upgrade/inventory.ts'
import { manifestForGit, manifestOf } from '../upgrade/manifests.ts'
import { isUpToDate, type Proposal, propose, writesOf } from '../upgrade/propose.ts'
import {
  requireController,
  requireEditable,
  requireNotBlocked,
  requireNotManagedElsewhere,
  requireUsablePlans,
} from '../upgrade/refusals.ts'
import { distributionOf, resolveTarget, targetBehind, targetText } from '../upgrade/target.ts'
import { type Ending, watchUpgrade } from '../upgrade/watch.ts'
import { dryRunWrites, writePlans } from '../upgrade/write.ts'
import { type Output, openScreen } from '../view/screen.ts'
import { endSentence, stripControlCharacters, wrap } from '../view/terminal-format.ts'
import type { View } from '../view/view.ts'
import type { CommandLine } from './command-line.ts'
import { confirm } from './confirm.ts'
import { openSession, type Session } from './connect.ts'
import { withDefaultSignals } from './default-signals.ts'
import { EXIT_TROUBLE, serialize } from './output.ts'
import { rehearsalText } from './rehearsal-text.ts'
import { readUpgradeFlags, type UpgradeRequest } from './upgrade-flags.ts'

/** The keys are the values of `outcome` in the JSON output. */
export const EXIT_CODES = {
  Upgraded: 0,
  UpToDate: 0,
  Started: 0,
  Declined: 1,
  Scheduled: 1,
  TimedOut: 1,
  Interrupted: 1,
  CheckFailed: EXIT_TROUBLE,
  Failed: EXIT_TROUBLE,
  Stalled: EXIT_TROUBLE,
  Aborted: EXIT_TROUBLE,
  Superseded: EXIT_TROUBLE,
  Incomplete: EXIT_TROUBLE,
} as const

interface Result extends Pick<Ending, 'unhealthy'> {
  readonly outcome: keyof typeof EXIT_CODES
  readonly message: string
}

export interface Terminal {
  readonly stdout: Output
  readonly stderr: Output
  readonly env: Readonly<Record<string, string | undefined>>
  confirm(signal: AbortSignal): Promise<boolean>
}

interface Context {
  readonly session: Session
  readonly request: UpgradeRequest
  readonly terminal: Terminal
  /** Where text goes. With `-o`, standard output has only the data. */
  readonly text: Output
  readonly signal: AbortSignal
  readonly inventory: Inventory
  readonly proposal: Proposal
}

const WIDTH = 100

export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
  const request = readUpgradeFlags(line)
  const session = await openSession(line, signal)
  try {
    const { stdout, stderr, env } = process
    return await upgrade(session, request, { stdout, stderr, env, confirm }, signal)
  } finally {
    session.close()
  }
}

export async function upgrade(
  session: Session,
  request: UpgradeRequest,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { process, settings, output, flags } = session
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const distribution = distributionOf(inventory.nodes)
  const named = await resolveTarget(request.wanted, distribution, process.outside, signal)
  // The first Plan is the servers', which the others cannot pass.
  const [first] = propose(inventory, named, request, settings).changes
  const behind = first?.rules.release.minorsBehind ?? 0
  const target = await targetBehind(named, behind, inventory.nodes, process.outside, signal)
  const proposal = propose(inventory, target, request, settings)
  const text = output === 'text' ? terminal.stdout : terminal.stderr
  const context = { session, request, terminal, text, signal, inventory, proposal }
  if (flags['dry-run'] && output !== 'text') return printPlans(context, output)
  const result = await carryOut(context)
  print(context, [...(result.outcome === 'UpToDate' ? [] : ['']), ...result.message.split('\n')])
  if (output !== 'text') terminal.stdout.write(await serialize(output, dataOf(result, proposal)))
  return EXIT_CODES[result.outcome]
}

function dataOf({ outcome, message, unhealthy = [] }: Result, { target, changes }: Proposal) {
  const { version, channel } = target
  return {
    outcome,
    message,
    ...(unhealthy.length === 0 ? {} : { unhealthy }),
    version: version.text,
    ...(channel === undefined ? {} : { channel: withoutPassword(channel) }),
    plans: changes.flatMap(({ plan, action }) =>
      action === 'none' || !UNWRITTEN.has(outcome) ? { name: plan.metadata.name, action } : [],
    ),
  }
}

const UNWRITTEN: ReadonlySet<Result['outcome']> = new Set(['UpToDate', 'Declined', 'CheckFailed'])

async function printPlans(context: Context, format: 'json' | 'yaml'): Promise<number> {
  const { proposal, inventory, request, session, terminal } = context
  requireNotManagedElsewhere(proposal, inventory)
  requireUsablePlans(proposal, request, session)
  print(context, bullets(notesOnManifests(proposal, inventory)))
  const items = proposal.changes.map((change) => manifestForGit(change, proposal.target))
  const documents = format === 'yaml' ? items : [{ apiVersion: 'v1', kind: 'List', items }]
  const texts = await Promise.all(documents.map((document) => serialize(format, document)))
  terminal.stdout.write(texts.join('---\n'))
  return 0
}

async function carryOut(context: Context): Promise<Result> {
  const { session, proposal, inventory, request, signal } = context
  const { process, settings, flags, command, cluster = 'the cluster' } = session
  const { target } = proposal
  if (isUpToDate(proposal, inventory)) return upToDate(context)
  requireWritable(context)
  const client = createClient(process, { signal })
  const dryRun = flags['dry-run'] === true
  const hasWrites = writesOf(proposal).length > 0
  await requireController(client, process.clock, settings, inventory, session, signal).catch(
    (error: unknown) => {
      if (!dryRun || !(error instanceof DroverError) || error.code !== 'CannotUpgrade') throw error
      print(context, [...bullets([`Before you can upgrade: ${error.message}. ${error.hint}.`]), ''])
    },
  )
  if (hasWrites && !dryRun) await dryRunWrites(client, proposal)
  // Without writes the rollout has begun, and the check would report the nodes that it restarts.
  const checks = { to: target.version, amend: withProposal(proposal) }
  const checked =
    hasWrites || dryRun ? await checkCluster(process, settings, checks, signal) : undefined
  const failure = checked && (await reportAndRehearse(context, checked))
  if (failure !== undefined && !dryRun) return failure
  // RKE2 and K3s call every context `default`.
  const address = session.server === undefined ? '' : ` (${withoutPassword(session.server)})`
  print(context, [
    `Upgrade of ${cluster}${address} to ${target.version.text}, in namespace ${settings.namespace}:`,
    ...changesText(proposal),
    '',
    ...bullets(consequences(proposal, inventory, session)),
    ...bullets(checked === undefined ? [] : rollbackSentences(checked)),
    ...bullets(repeatedWarnings(checked?.findings ?? [])),
  ])
  if (dryRun) return failure ?? { outcome: 'Started', message: 'Dry run. Nothing was changed.' }
  if (hasWrites && !(await confirmAndWrite(context)))
    return { outcome: 'Declined', message: 'Nothing was changed.' }
  const names = proposal.changes.map(({ plan }) => plan.metadata.name)
  const follow = `Follow it with: ${command} status --watch`
  const continues = `The rollout continues in the cluster.\n${follow}\nPause it with: ${command} pause ${names.join(' ')}`
  if (flags['no-wait']) return { outcome: 'Started', message: continues }
  print(context, ['', 'Watching the rollout. Ctrl-C stops watching, but not the rollout.'])
  const { outcome, message, unhealthy = [] } = await watch(context, names, request.timeoutMs)
  const advice: Partial<Record<Ending['outcome'], string>> = {
    Interrupted: ` ${continues}`,
    TimedOut: ` ${continues}`,
    Scheduled: `\n${follow}\nStart it now with: ${command} start --version ${target.version.text}`,
    Failed: `\nFor what to do, run: ${command} status`,
    Stalled: `\nThe rollout continues once that is resolved. ${follow}`,
  }
  return {
    outcome,
    unhealthy,
    message: `${endSentence(stripControlCharacters(message))}${advice[outcome] ?? ''}`,
  }
}

/** New Plans or a new version would restart nodes for nothing, so none are written. */
function upToDate(context: Context): Result {
  const { proposal, inventory } = context
  const others = writesOf(proposal).flatMap(({ action, plan: { metadata, spec } }) =>
    action === 'update'
      ? `Plan ${metadata.name} still targets ${targetText(spec)}, and may change the nodes.`
      : [],
  )
  print(context, bullets([...others, ...omissions(proposal, inventory)]))
  const nodes = inventory.nodes.some(({ windows }) => windows) ? 'Linux nodes' : 'nodes'
  const message = `All ${nodes} already run ${proposal.target.version.text}. Nothing was changed.`
  return { outcome: 'UpToDate', message }
}

function requireWritable({ proposal, inventory, request, session }: Context): void {
  requireNotManagedElsewhere(proposal, inventory)
  requireEditable(proposal, session)
  requireUsablePlans(proposal, request, session)
  requireNotBlocked(proposal)
}

function withProposal({ changes, target }: Proposal): (cluster: ClusterState) => ClusterState {
  const manifests = changes.map((change) => manifestOf(change, target))
  return (cluster) => withManifests(cluster, manifests)
}

/** Returns a result if the upgrade must not start. */
async function reportAndRehearse(
  context: Context,
  result: CheckResult,
): Promise<Result | undefined> {
  const { session, proposal, signal } = context
  const { process, settings, flags } = session
  const { changes } = proposal
  const isForced = flags['ignore-check-errors'] === true
  const refuse = (problem: string): Result | undefined =>
    isForced
      ? undefined
      : {
          outcome: 'CheckFailed',
          message: `${problem}, so nothing was changed. Fix that, or add --ignore-check-errors to upgrade anyway.`,
        }
  const amend = withProposal(proposal)
  print(context, [...checkText(result), ''])
  const failure = result.verdict === 'Ready' ? undefined : refuse('The check did not pass')
  if (failure !== undefined && !flags['dry-run']) return failure
  print(context, ['Rehearsing the upgrade.'])
  const snapshot = await readSnapshot(process, settings, amend, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    const message = `cannot rehearse the upgrade: ${messageOf(error)}`
    if (!isForced)
      throw cannotUpgrade(
        message,
        'Nothing was changed. Fix that, or add --ignore-check-errors to upgrade without a rehearsal',
      )
    print(context, [`Warning: ${message}`, ''])
    return undefined
  })
  if (snapshot === undefined) return undefined
  const keys = changes.map(({ plan }) => `${settings.namespace}/${plan.metadata.name}`)
  const rehearsal = await withDefaultSignals(() => rehearse(snapshot, keys))
  print(context, [...rehearsalText(rehearsal), ''])
  return (
    failure ??
    (needsManualAction(rehearsal) ? refuse('The rehearsal leaves nodes blocked') : undefined)
  )
}

async function confirmAndWrite(context: Context): Promise<boolean> {
  const { session, proposal, request, terminal, signal } = context
  const { process, settings, flags } = session
  print(context, [''])
  if (!flags['yes'] && !(await terminal.confirm(signal))) return false
  // The question may have been on the screen for hours.
  const inventory = await readInventory(createClient(process, { signal }), settings.namespace)
  const current = propose(inventory, proposal.target, request, settings)
  if (fingerprintOf(current) !== fingerprintOf(proposal))
    throw cannotUpgrade(
      'the Plans have changed since they were shown',
      'Nothing was written. Run the command again',
    )
  requireWritable({ ...context, inventory, proposal: current })
  signal.throwIfAborted()
  // Without the signal: a first Ctrl-C must not leave half of the Plans written.
  await writePlans(createClient(process), current, ({ action, plan }) =>
    print(context, [`Plan ${plan.metadata.name} ${action}d.`]),
  )
  return true
}

const fingerprintOf = ({ changes }: Proposal): string =>
  changes
    .map(({ plan: { metadata, spec }, raw }) =>
      JSON.stringify([metadata.name, metadata.uid, raw?.spec ?? spec]),
    )
    .join()

function watch(
  context: Context,
  plans: readonly string[],
  timeoutMs: number | undefined,
): Promise<Ending> {
  const { session, proposal, text, terminal, signal } = context
  const show = openScreen(text, terminal.env)
  let shown: View | undefined
  let noted = ''
  return watchUpgrade(
    session.process,
    {
      settings: session.settings,
      cluster: session.cluster,
      prefixes: session,
      plans,
      target: proposal.target,
      timeoutMs,
      onProgress(view, notes) {
        shown = view ?? shown
        if (shown !== undefined) show(shown, notes)
        else if (notes.join() !== noted) print(context, notes)
        noted = notes.join()
      },
    },
    signal,
  )
}

/** Commands are not wrapped, so that they can be copied. */
const bullets = (sentences: readonly string[]): string[] =>
  sentences.flatMap((sentence) =>
    (sentence.endsWith('.') ? wrap(sentence, WIDTH - 2, 20) : [sentence]).map(
      (line, index) => `${index === 0 ? '-' : ' '} ${line}`,
    ),
  )

/** Removes control characters, because the lines quote what other users can write. */
function print({ text }: Pick<Context, 'text'>, lines: readonly string[]): void {
  for (const line of lines) text.write(`${stripControlCharacters(line)}\n`)
}
