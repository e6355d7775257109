/**
 * A one-line summary of each blocker, and the command that resolves it or shows more.
 * `drover status`, the page of `drover view`, webhooks and the runbook show it.
 */
import { inNamespace, shellCommand } from '../../base/shell.ts'
import type { OperationName } from '../plan/operations.ts'
import { RESTART_PLAN } from '../state/restart.ts'
import { type AdviceTemplate, type CommandTemplate, ROLLBACK } from './advice-template.ts'
import { type Blocker, traitsOf } from './reasons.ts'

export type Advice = {
  /** Fits on one line. If missing, the blocker's message is shown instead. */
  readonly text?: string
  /** What to do, and the command for it. */
  readonly run?: readonly [what: string, command: string]
  /** If `run` is a rollback: the way forward. */
  readonly otherwise?: readonly [what: string, command: string]
}

/** How printed commands begin, so that they reach the right cluster and namespace. */
export interface Prefixes {
  /** Such as `drover --context prod -n upgrades`. */
  readonly command: string
  /** Such as `kubectl --context prod`. It has no namespace, because many commands need another. */
  readonly kubectl: string
}

/** For the controller, which does not know how its readers reach the cluster. */
export const pluginPrefixes = (namespace: string): Prefixes => ({
  command:
    namespace === 'system-upgrade' ? 'kubectl drover' : inNamespace('kubectl drover', namespace),
  kubectl: 'kubectl',
})

interface BlockerSummary extends Pick<Blocker, 'reason' | 'endedBy' | 'blockedBy'> {
  readonly retryAt?: string | undefined
}

interface Names {
  readonly namespace: string
  readonly plan: string
  /** Undefined when the whole Plan is blocked. */
  readonly node?: string | undefined
  /** `drover rollback` could undo the Plan's rollout. */
  readonly canUndo?: boolean
  /** The node has put its previous release back, or the release has broken its pod network. */
  readonly wasHarmed?: boolean
  /** No node has the release, so a rollback only ends the rollout and lifts its cordon. */
  readonly onlyCordonRemains?: boolean
  /** Defaults to an upgrade. */
  readonly operation?: OperationName
}

export const undoAdvice = (command: string): readonly [what: string, command: string] => [
  'Undo the upgrade',
  shellCommand(command, ROLLBACK.operands),
]

/** Upgrades wait until a restart has finished, or is aborted. */
export const abortRestartAdvice = (command: string): readonly [what: string, command: string] => [
  'Give up the restart',
  shellCommand(command, ['abort', RESTART_PLAN]),
]

function templateFor(
  { reason, endedBy }: BlockerSummary,
  kind: string,
): AdviceTemplate | undefined {
  const traits = traitsOf(reason)
  if (traits === undefined) return undefined
  const special = traits.specialAdvice?.find(
    ({ when }) => (when.blockedByKind ?? kind) === kind && (when.endedBy ?? endedBy) === endedBy,
  )
  if (special !== undefined) return special.advice
  // A guard can override whether an operator is needed, and then the usual advice does not fit.
  const isManual = endedBy === 'person'
  const isUsuallyManual = traits.endedBy === 'person'
  return isManual === isUsuallyManual ? traits.advice : undefined
}

type Values = Readonly<Record<string, string | undefined>>

const PLACEHOLDER = /\{(\w+)\}/g

const hasValues = (text: string, values: Values): boolean =>
  [...text.matchAll(PLACEHOLDER)].every(([, name = '']) => (values[name] ?? '') !== '')

const fillIn = (text: string, values: Values): string =>
  text.replace(PLACEHOLDER, (_, name: string) => values[name] ?? '')

/** Returns undefined if a placeholder has no value. */
function commandOf(
  template: CommandTemplate,
  values: Values,
  prefixes: Prefixes,
): string | undefined {
  if (!hasValues(JSON.stringify(template), values)) return undefined
  const { program, namespace, operands, flags } = template
  const fill = (text: string): string => fillIn(text, values)
  const filledFlags = Object.entries(flags).map(
    ([name, value]) => [name, typeof value === 'string' ? fill(value) : value] as const,
  )
  return shellCommand(
    namespace === undefined ? prefixes[program] : inNamespace(prefixes[program], fill(namespace)),
    operands.map(fill),
    Object.fromEntries(filledFlags),
  )
}

/** If the result has no text, callers show the blocker's message. */
export function adviceFor(
  blocker: BlockerSummary,
  names: Names,
  prefixes: Prefixes = pluginPrefixes(names.namespace),
): Advice {
  const [kind = '', objectNamespace = '', objectName = ''] = blocker.blockedBy?.split('/') ?? []
  const { text, run: suggestion, rollbackFirst } = templateFor(blocker, kind) ?? {}
  const values: Values = {
    namespace: names.namespace,
    plan: names.plan,
    node: names.node,
    operation: names.operation ?? 'upgrade',
    object: objectName === '' ? undefined : `${kind} ${objectNamespace}/${objectName}`,
    objectNamespace,
    objectName,
    retryAt: blocker.retryAt,
  }
  const summary =
    text !== undefined && hasValues(text, values) ? { text: fillIn(text, values) } : {}
  if (suggestion?.[1].onlyForUpgrades === true && names.canUndo !== true) return summary
  const command = suggestion && commandOf(suggestion[1], values, prefixes)
  if (command === undefined || suggestion === undefined) return summary
  const run = [suggestion[0], command] as const
  const isBadRelease =
    rollbackFirst === 'Always' || (rollbackFirst === 'IfNodeHarmed' && names.wasHarmed === true)
  if (names.canUndo !== true || !isBadRelease) return { ...summary, run }
  const [undo, rollback] = undoAdvice(prefixes.command)
  const effect = names.onlyCordonRemains === true ? 'Cancel and uncordon' : undo
  return { ...summary, run: [effect, rollback], otherwise: run }
}
