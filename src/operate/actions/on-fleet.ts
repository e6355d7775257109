/** `drover pause`, `resume`, `approve`, `retry` and `abort` for several clusters. */
import pLimit from 'p-limit'
import { codeOf, messageOf } from '../../base/errors.ts'
import { plural } from '../../base/text.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import type { Session } from '../../cli/connect.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { confirm } from '../../cli/terminal/confirm.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { exitCodeOf, inEachCluster, WORKERS } from '../../inspect/fleet/each-cluster.ts'
import { openFleet } from '../../inspect/fleet/open-fleet.ts'
import { warnWithoutController } from '../../inspect/view/no-controller.ts'
import { applyChanges, type ChangeResult, warningsOf } from './apply-changes.ts'
import type { ActionFlag } from './flags.ts'
import type { Targets } from './subjects.ts'

interface Outcome {
  readonly cluster: string
  readonly session?: Session<ActionFlag>
  readonly changes: readonly ChangeResult[]
  /** Why the action does not apply to a Plan, or has no effect without a controller. */
  readonly notes?: readonly string[]
  /** Why the cluster is left out. */
  readonly error?: string
}

type Propose = (session: Session<ActionFlag>, targets: Targets) => Promise<readonly ChangeResult[]>

/** Plan by Plan, because clusters differ in which of them the action applies to. */
async function proposeIn(
  session: Session<ActionFlag>,
  targets: Targets,
  propose: Propose,
  signal: AbortSignal,
) {
  const [changes, notes]: [ChangeResult[], string[]] = [[], []]
  const each =
    'names' in targets ? [...new Set(targets.names)].map((name) => ({ names: [name] })) : [targets]
  for (const action of each)
    try {
      changes.push(...(await propose(session, action)))
    } catch (error) {
      if (codeOf(error) !== 'Usage') throw error
      notes.push(messageOf(error))
    }
  notes.push(...warningsOf(changes))
  if (changes.length > 0)
    await warnWithoutController(session, signal, (text) => notes.push(`warning: ${text}`))
  return { session, changes, notes }
}

const has = ({ changes }: Outcome, ...wanted: ChangeResult['outcome'][]): boolean =>
  changes.some(({ outcome }) => wanted.includes(outcome))

/** Always asks, even before a pause, because a pattern may match more than was meant. */
export async function actOnFleet(
  line: CommandLine<ActionFlag>,
  { verb, targets, propose }: { verb: string; targets: Targets; propose: Propose },
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const stream = output === 'text' ? process.stdout : process.stderr
  const say = (text: string): void => writeLines(stream, [text])
  const tell = ({ cluster, changes, error, notes = [] }: Outcome): void => {
    const texts = [error && `error: ${error}`, ...changes.map(({ message }) => message), ...notes]
    for (const text of texts) if (text) say(`${cluster}: ${text}`)
  }
  const work = (session: Session<ActionFlag>) => proposeIn(session, targets, propose, signal)
  let outcomes: Outcome[] = (await inEachCluster(openFleet(line, signal), work, signal)).map(
    ({ name: cluster, value, failure }) => ({
      cluster,
      ...(value ?? { changes: [], error: messageOf(failure?.error) }),
    }),
  )
  let failed = outcomes.filter(({ error }) => error !== undefined)
  const sumUp = (words: string, outcome: ChangeResult['outcome']): number => {
    const changed = outcomes.filter(
      (result) => has(result, outcome) && !failed.includes(result),
    ).length
    const rest = `${outcomes.length - changed - failed.length} unchanged, ${failed.length} failed`
    say(`${words} ${changed} of ${plural(outcomes.length, 'cluster')}; ${rest}.`)
    return changed
  }
  for (const result of outcomes) tell(result)
  const isToApply = sumUp('This changes', 'Planned') > 0 && line.flags['dry-run'] !== true
  const isDeclined = isToApply && line.flags['yes'] !== true && !(await confirm(signal))
  if (isToApply && !isDeclined) {
    outcomes = await pLimit(WORKERS).map(outcomes, async (proposed) => {
      if (proposed.session === undefined || !has(proposed, 'Planned')) return proposed
      const changes: ChangeResult[] = []
      const client = createClient(proposed.session.process, { signal })
      for await (const result of applyChanges(client, proposed.changes, signal))
        changes.push(result)
      tell({ cluster: proposed.cluster, changes })
      return { ...proposed, changes }
    })
    failed = outcomes.filter(
      (result) => result.error || has(result, 'Planned', 'Failed', 'Unknown'),
    )
    sumUp('Changed', 'Changed')
    if (failed.length > 0) say(`Failed: ${failed.map(({ cluster }) => cluster).join(',')}`)
  }
  const clusters = outcomes.map(({ cluster, changes, notes, error }) => ({
    cluster,
    notes,
    error,
    changes: changes.map(({ change: { name }, outcome, message }) => ({ name, outcome, message })),
  }))
  await printResult(output, { clusters }, () => [])
  if (isDeclined) writeLines(process.stderr, ['Canceled. Nothing was changed.'])
  if (outcomes.every(({ changes, error }) => changes.length === 0 && !error))
    throw new UsageError(`nothing to ${verb}`)
  return isDeclined ? 1 : exitCodeOf(failed.length, outcomes.length)
}
