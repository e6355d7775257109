/** Building blocks for the advice in the table of reasons. advice.ts fills them in. */
import type { Flags } from '../../base/shell.ts'

/**
 * Texts and arguments have placeholders: `{object}` is the blocking object, `{objectNamespace}` and
 * `{objectName}` are its parts, and `{retryAt}` is the time at which the wait ends. The others
 * are `{namespace}`, `{plan}`, `{node}` and `{operation}`.
 */
export interface AdviceTemplate {
  /** A summary on one line. */
  readonly text?: string
  readonly run?: readonly [what: string, command: CommandTemplate]
  /** Whether to suggest a rollback before `run`, which would install a harmful release again. */
  readonly rollbackFirst?: 'Always' | 'IfNodeHarmed' | 'Never'
}

export interface CommandTemplate {
  readonly program: 'command' | 'kubectl'
  readonly namespace?: string
  readonly operands: readonly string[]
  readonly flags: Flags
  /** It names no Plan, and acts on those that upgrade Kubernetes. */
  readonly onlyForUpgrades?: true
}

export const drover = (operands: readonly string[], flags: Flags = {}): CommandTemplate => ({
  program: 'command',
  operands,
  flags,
})

export const kubectl = (operands: readonly string[], flags: Flags = {}): CommandTemplate => ({
  program: 'kubectl',
  operands,
  flags,
})

export const kubectlIn = (
  namespace: string,
  operands: readonly string[],
  flags: Flags = {},
): CommandTemplate => ({ ...kubectl(operands, flags), namespace })

export const EDIT = kubectlIn('{namespace}', ['edit', 'plan', '{plan}'])
export const LIST_POLICIES = kubectlIn('{namespace}', ['get', 'rolloutpolicies'])
export const RETRY = drover(['retry', '{plan}'])
export const ROLLBACK = drover(['rollback'])
export const START_NOW = {
  run: ['Start it now', { ...drover(['start']), onlyForUpgrades: true }],
  rollbackFirst: 'Never',
} as const
export const EXPLAIN = drover(['explain', 'node', '{node}'])
export const EXCLUDE_NODE = kubectl(
  ['label', 'node', '{node}', 'plan.upgrade.cattle.io/{plan}=disabled'],
  { '--overwrite': true },
)
