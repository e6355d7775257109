/** Builds events for steps. The message of an event on a node starts with the Plan; on a Plan, with the node that it is about. */
import type { PlanKey } from '../../api/record.ts'
import type { Action } from './decision.ts'
import type { Rollout } from './rollout.ts'
import type { NodeView, Ref } from './world.ts'

type Event = Extract<Action, { do: 'event' }>

export const planEvent = (plan: Ref, type: Event['type'], reason: string, message: string): Event => ({
  do: 'event',
  on: { kind: 'Plan', ...plan },
  type,
  reason,
  message,
})

export const policyEvent = ({ namespace, name, uid }: Ref, type: Event['type'], reason: string, message: string): Event => ({
  do: 'event',
  on: { kind: 'RolloutPolicy', namespace, name, uid },
  type,
  reason,
  message,
})

export const nodeEvent = (node: NodeView, plan: PlanKey, type: Event['type'], reason: string, message: string): Event => ({
  do: 'event',
  on: { kind: 'Node', namespace: '', name: node.name, uid: node.uid },
  type,
  reason,
  message: `Plan ${plan}: ${message}`,
})

/** A Warning on the Plan about one of its nodes. */
export const planWarning = (plan: Ref, node: NodeView, reason: string, message: string): Event =>
  planEvent(plan, 'Warning', reason, `Node ${node.name}: ${message}`)

/** The same Warning on the node and on its Plan. */
export const warnings = (node: NodeView, { key, ref }: Pick<Rollout, 'key' | 'ref'>, reason: string, message: string): readonly Event[] => [
  nodeEvent(node, key, 'Warning', reason, message),
  planWarning(ref, node, reason, message),
]

/** Shortened lists of names for messages. */
export const upToThree = (names: readonly string[]): string => names.slice(0, 3).join(', ') + (names.length > 3 ? ', …' : '')

export const upToFive = (names: readonly string[]): string =>
  names.slice(0, 5).join(', ') + (names.length > 5 ? `, and ${names.length - 5} more` : '')
