/** Works out an action's changes, and makes them one by one. */
import { codeOf, messageOf, TransportError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { ActionChange, Input, OperatorAction } from './action.ts'
import { readSubjects, type Targets } from './subjects.ts'

export interface PlannedChange extends ActionChange {
  readonly kind: 'Plan' | 'Node'
  readonly name: string
  readonly path: string
  readonly uid: string
}

export interface ChangeResult {
  readonly change: PlannedChange
  /** `Planned`: not attempted. `Unknown`: the request got no response, and may have succeeded. */
  readonly outcome: 'Planned' | 'Changed' | 'Unchanged' | 'Failed' | 'Unknown'
  readonly message: string
  readonly error?: unknown
}

/** What a command is about to do. */
export interface ActionProposal {
  readonly changes: readonly ChangeResult[]
  /** What else the operator should know before confirming, as sentences. */
  readonly notes?: readonly string[]
  /** Printed once a change has been made. */
  readonly afterward?: string
}

export const plannedChange = (change: PlannedChange): ChangeResult => ({
  change,
  outcome: Object.keys(change.annotations).length === 0 ? 'Unchanged' : 'Planned',
  message: change.effect,
})

export const warningsOf = (planned: readonly ChangeResult[]): string[] =>
  planned.flatMap(({ change }) =>
    change.warning === undefined ? [] : `warning: ${change.warning}`,
  )

/** Each can take 30 seconds, so a dead API server must not be tried once for every node. */
const MAX_UNANSWERED = 3

/** Reads all objects before any is changed, so that a typo in the last name changes nothing. */
export async function planChanges(
  client: Client,
  settings: Settings,
  action: OperatorAction,
  targets: Targets,
  input: Input,
): Promise<ChangeResult[]> {
  const { kind } = action
  const subjects = await readSubjects(client, settings, action, targets, input)
  return subjects.map((subject) => {
    const { name, path, uid } = subject
    const planned = action.change(subject, { ...input, bulk: !('names' in targets) })
    return plannedChange({ ...planned, kind: kind === 'plan' ? 'Plan' : 'Node', name, path, uid })
  })
}

/** Yields a result for every change, also after a failure or an interruption. */
export async function* applyChanges(
  client: Client,
  planned: readonly ChangeResult[],
  signal: AbortSignal,
): AsyncGenerator<ChangeResult> {
  let unanswered = 0
  for (const entry of planned) {
    const { change } = entry
    const subject = `${change.kind} ${change.name}`
    if (entry.outcome === 'Unchanged') yield entry
    else if (signal.aborted || unanswered >= MAX_UNANSWERED) {
      const why = signal.aborted
        ? 'the command was interrupted'
        : 'the API server is not responding'
      yield { change, outcome: 'Planned', message: `${subject} was not changed: ${why}` }
    } else {
      const result = await applyChange(client, change, subject)
      unanswered = result.error instanceof TransportError ? unanswered + 1 : 0
      yield result
    }
  }
}

async function applyChange(
  client: Client,
  change: PlannedChange,
  subject: string,
): Promise<ChangeResult> {
  const { path, uid, annotations } = change
  try {
    await client.mergePatch(path, { metadata: { uid, annotations } })
    return { change, outcome: 'Changed', message: change.result }
  } catch (error) {
    // After a timeout or an internal error, the API server may still have stored the change.
    const refused =
      error instanceof ApiError ? error.status < 500 : codeOf(error) === 'ConnectionFailed'
    const what = refused ? 'was not changed' : 'may or may not have been changed'
    const message = `${subject} ${what}: ${messageOf(error)}`
    return { change, outcome: refused ? 'Failed' : 'Unknown', message, error }
  }
}
