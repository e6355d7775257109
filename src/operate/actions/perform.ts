/** Says what an action changes, makes the changes, and prints the equivalent `kubectl` command. */
import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import { type CommandLine, invalidValue, seeHelp, UsageError } from '../../cli/command-line.ts'
import { isFleet, openSession, type Session } from '../../cli/connect.ts'
import { serialize } from '../../cli/output.ts'
import { ownTerminal, type Terminal } from '../../cli/terminal/terminal.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { warnWithoutController } from '../../inspect/view/no-controller.ts'
import { type Input, JOBS_FINISH, type OperatorAction } from './action.ts'
import {
  type ActionProposal,
  applyChanges,
  type ChangeResult,
  planChanges,
  type PlannedChange,
  warningsOf,
} from './apply-changes.ts'
import type { ActionFlag } from './flags.ts'
import { NOT_SET } from './holds.ts'
import type { Targets } from './subjects.ts'

/** Returns the exit code, which is 1 if the confirmation is declined. */
export async function runAction(
  action: OperatorAction,
  line: CommandLine<ActionFlag>,
  signal: AbortSignal,
): Promise<number> {
  const operation = actionOperation(action, line)
  if (action.kind === 'node' || !(await isFleet(line)))
    return performOperation(line, signal, operation)
  const targets = targetsOf(action, line)
  const propose = (session: Session<ActionFlag>, some: Targets): Promise<ChangeResult[]> => {
    const client = createClient(session.process, { signal })
    return planChanges(client, session.settings, action, some, inputOf(session))
  }
  const { actOnFleet } = await import('./on-fleet.ts')
  return actOnFleet(line, { verb: action.name, targets, propose }, signal)
}

/**
 * What an action does in one cluster.
 * @throws UsageError
 */
export function actionOperation(
  action: OperatorAction,
  line: CommandLine<ActionFlag>,
): ActionOperation {
  const targets = targetsOf(action, line)
  // It would end every pause or hold, without a confirmation.
  if (line.values['reason'] === NOT_SET && !('names' in targets))
    throw invalidValue('reason', NOT_SET, 'another text')
  return {
    name: action.name,
    needsConfirmation: action.needsConfirmation === true,
    ...('names' in targets ? {} : { bulk: targets }),
    propose: async (client, settings, input) => ({
      changes: await planChanges(client, settings, action, targets, input),
    }),
  }
}

function targetsOf(
  { name, kind }: OperatorAction,
  { positionals, flags, lists }: CommandLine<ActionFlag>,
): Targets {
  const usage = (message: string): UsageError => new UsageError(message, seeHelp(name))
  const [selector, another] = lists['selector'] ?? []
  if (selector === undefined && flags['all'] !== true) {
    if (positionals.length > 0) return { names: positionals }
    throw usage(`a ${kind === 'plan' ? 'Plan' : 'node'} name is required`)
  }
  if (positionals.length > 0)
    throw usage(`flag ${selector === undefined ? '--all' : '--selector'} cannot be used with names`)
  if (selector === undefined) return { all: true }
  // An unset shell variable must not select every node.
  if (/^[\s,]*$/.test(selector)) throw usage('flag --selector must not be empty')
  if (another !== undefined)
    throw new UsageError('flag --selector can be given only once', 'Separate terms with commas')
  return { selector }
}

export interface ActionOperation {
  readonly name: string
  readonly needsConfirmation: boolean
  /** Set when all subjects get the same annotations, and were not named. */
  readonly bulk?: Targets
  readonly propose: (client: Client, settings: Settings, input: Input) => Promise<ActionProposal>
}

/** Shows an operation's changes, asks for confirmation if it needs that, and makes them. */
export async function performOperation(
  line: CommandLine<ActionFlag>,
  signal: AbortSignal,
  operation: ActionOperation,
): Promise<number> {
  const session = await openSession(line, signal)
  try {
    return await performInSession(session, operation, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

const inputOf = ({ command, values, process }: Session<ActionFlag>): Input => ({
  command,
  now: process.clock.wall(),
  reason: values['reason'] || undefined,
  wave: values['wave'],
})

export async function performInSession(
  session: Session<ActionFlag>,
  { name, needsConfirmation, bulk, propose }: ActionOperation,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { settings, flags, command } = session
  const client = createClient(session.process, { signal })
  const proposal = await propose(client, settings, inputOf(session))
  const { changes: planned, notes, afterward } = proposal
  const dryRun = flags['dry-run'] === true
  const isEmpty = planned.every(({ outcome }) => outcome === 'Unchanged')
  const previewed = dryRun || needsConfirmation || isEmpty
  const printer = createPrinter(session, terminal, bulk !== undefined, notes)
  const warn = (text: string): void => writeLines(terminal.stderr, [text])
  writeLines(terminal.stderr, warningsOf(planned))
  if (previewed) {
    for (const entry of planned) printer.entry(entry, true)
    printer.bulkKubectl(planned, 'Planned')
    printer.notes()
  }
  if (dryRun || isEmpty) {
    await printer.data(planned)
    if (isEmpty && bulk && needsConfirmation) throw new UsageError(`nothing to ${name}`)
    if (!dryRun) await warnWithoutController(session, signal, warn)
    return 0
  }
  if (needsConfirmation && flags['yes'] !== true && !(await terminal.confirm(signal))) {
    await printer.data(planned)
    warn('Canceled. Nothing was changed.')
    return 1
  }
  const results: ChangeResult[] = []
  for await (const result of applyChanges(client, planned, signal)) {
    results.push(result)
    if (isMissed(result)) {
      if (planned.length > 1) warn(result.message)
    } else if (!previewed || result.outcome === 'Changed') printer.entry(result, !previewed)
  }
  const hasChanged = results.some(({ outcome }) => outcome === 'Changed')
  if (!previewed) printer.notes()
  if (hasChanged && afterward !== undefined) printer.line(afterward)
  if (!previewed && bulk && hasChanged) {
    printer.bulkKubectl(results, 'Changed')
    printer.line(`${JOBS_FINISH} Undo with: ${undoOf(command, bulk, results)}`)
  }
  await printer.data(results)
  if (results.some(isMissed)) throw notApplied(results)
  await warnWithoutController(session, signal, warn)
  return 0
}

const isMissed = ({ outcome }: ChangeResult): boolean =>
  outcome !== 'Changed' && outcome !== 'Unchanged'

/** The selector would also release the nodes that were on hold before. */
function undoOf(command: string, targets: Targets, results: readonly ChangeResult[]): string {
  if (!('selector' in targets)) return `${command} resume --all`
  if (results.every(({ outcome }) => outcome !== 'Unchanged'))
    return shellCommand(command, ['release'], { '-l': targets.selector })
  const changed = results.filter(({ outcome }) => outcome === 'Changed' || outcome === 'Unknown')
  return shellCommand(command, ['release', ...changed.map(({ change }) => change.name)])
}

function notApplied(results: readonly ChangeResult[]): unknown {
  const missed = results.filter(isMissed)
  const [first] = missed
  if (results.length === 1 && first?.outcome === 'Failed') return first.error
  const message =
    results.length === 1
      ? (first?.message ?? '')
      : `${missed.length} of ${results.length} ${first?.change.kind === 'Plan' ? 'Plans' : 'nodes'} could not be changed, as listed above`
  return new DroverError('NotApplied', message, { retry: 'never', cause: first?.error })
}

/** With `-o`, text goes to standard error, so that a confirmation still shows what it is about. */
function createPrinter(
  session: Session<ActionFlag>,
  terminal: Terminal,
  bulk: boolean,
  notes: ActionProposal['notes'],
) {
  const stream = session.output === 'text' ? terminal.stdout : terminal.stderr
  const line = (text: string): void => writeLines(stream, [text])
  return {
    line,
    notes(): void {
      for (const note of notes ?? []) line(note)
    },
    entry({ change, outcome, message }: ChangeResult, withKubectl: boolean): void {
      line(message)
      if (withKubectl && !bulk && outcome !== 'Unchanged') line(`  ${kubectl(session, change)}`)
    },
    /** All subjects of a bulk action get the same annotations, so one command is enough. */
    bulkKubectl(results: readonly ChangeResult[], wanted: ChangeResult['outcome']): void {
      const changes = results.flatMap(({ change, outcome }) => (outcome === wanted ? change : []))
      const names = changes.map(({ name }) => name)
      if (bulk && changes[0] !== undefined) line(`  ${kubectl(session, changes[0], names)}`)
    },
    async data(results: readonly ChangeResult[]): Promise<void> {
      if (session.output === 'text') return
      const changes = results.map(({ change, outcome, message }) => {
        const { kind, name, annotations } = change
        const write =
          outcome === 'Unchanged' ? {} : { annotations, kubectl: kubectl(session, change) }
        return { kind, name, outcome, message, ...write }
      })
      terminal.stdout.write(await serialize(session.output, { changes, ...(notes && { notes }) }))
    },
  }
}

/** Returns the kubectl command that makes the same change. */
function kubectl(
  session: Session<ActionFlag>,
  change: PlannedChange,
  names = [change.name],
): string {
  const values = Object.entries(change.annotations).map(([key, value]) =>
    value === null ? `${key}-` : `${key}=${value}`,
  )
  const { kubectl: anywhere, settings } = session
  const program = change.kind === 'Plan' ? inNamespace(anywhere, settings.namespace) : anywhere
  const objects = ['annotate', change.kind.toLowerCase(), ...names]
  return shellCommand(shellCommand(program, objects, { '--overwrite': true }), values)
}
