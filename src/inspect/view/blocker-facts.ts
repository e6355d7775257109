/**
 * Some of the controller's messages spell out annotations, for readers with only kubectl. Where the
 * objects have the same facts, a notice gives a short cause and commands instead.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type { ComponentHealth } from '../../api/plan/status.ts'
import type { HookSpec } from '../../api/policy/gates-and-hooks.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { componentsSummary } from '../../rollout/public/decisions.ts'
import type { NodeView } from '../../rollout/public/state.ts'

interface BlockerFacts {
  readonly cause: string
  readonly commands: readonly LabeledRow[]
}

export type HooksByTime = Readonly<Record<'before' | 'after', readonly HookSpec[]>>

export function overdueHookFacts(
  node: NodeView | undefined,
  hooks: HooksByTime | undefined,
  { kubectl }: Prefixes,
): BlockerFacts | undefined {
  if (node?.hook === undefined || hooks === undefined) return undefined
  const { request, acks } = node.hook
  const asked = request.startsWith('before/') ? hooks.before : hooks.after
  const [hook, another] = asked.filter(({ ackAnnotation }) => !acks.includes(ackAnnotation))
  // Only the controller knows which of several is overdue.
  if (hook === undefined || another !== undefined) return undefined
  const operands = ['annotate', 'node', node.name, `${hook.ackAnnotation}=${request}`]
  return {
    cause: `hook ${hook.name} has not set ${hook.ackAnnotation}`,
    commands: [
      ['Continue without the hook', shellCommand(kubectl, operands, { '--overwrite': true })],
    ],
  }
}

export function degradationFacts({ status }: Plan, prefixes: Prefixes): BlockerFacts | undefined {
  const down = status.health?.components?.filter(({ state }) => state === 'Down') ?? []
  if (down.length === 0) return undefined
  return {
    cause: `the cluster is degraded: ${componentsSummary(down)}`,
    commands: chartLogCommands(down, prefixes),
  }
}

/** A component's name has its namespace only if that is not kube-system. */
export function chartLogCommands(
  components: readonly ComponentHealth[],
  { kubectl }: Prefixes,
): LabeledRow[] {
  const chart = components.find(({ name, state }) => name.startsWith('Job/') && state === 'Down')
  if (chart === undefined) return []
  const [job, namespace = 'kube-system'] = chart.name.split('/').slice(1).toReversed()
  return [
    ["Read the Job's log", shellCommand(inNamespace(kubectl, namespace), ['logs', `job/${job}`])],
  ]
}
