/**
 * Builds events for steps. The message of an event on a node starts with the Plan; on a Plan, with
 * the node that it is about.
 */
import type { PlanKey } from '../../api/state/record.ts'
import { plural } from '../../base/text.ts'
import type { NodeView, Ref } from './cluster-state.ts'
import type { Action } from './decision.ts'
import type { Rollout } from './rollout.ts'

type Event = Extract<Action, { is: 'event' }>

const eventOn =
  (kind: Event['on']['kind']) =>
  ({ namespace, name, uid }: Ref, type: Event['type'], reason: string, message: string): Event => ({
    is: 'event',
    on: { kind, namespace, name, uid },
    type,
    reason,
    message,
  })

export const planEvent = eventOn('Plan')

export const policyEvent = eventOn('RolloutPolicy')

export const nodeEvent = (
  { name, uid }: NodeView,
  plan: PlanKey,
  type: Event['type'],
  reason: string,
  message: string,
): Event => eventOn('Node')({ namespace: '', name, uid }, type, reason, `Plan ${plan}: ${message}`)

/** A Warning on the Plan about one of its nodes. */
export const planWarning = (plan: Ref, node: NodeView, reason: string, message: string): Event =>
  planEvent(plan, 'Warning', reason, `Node ${node.name}: ${message}`)

/** The same Warning on the node and on its Plan. */
export const warnings = (
  node: NodeView,
  { key, ref }: Pick<Rollout, 'key' | 'ref'>,
  reason: string,
  message: string,
): readonly Event[] => [
  nodeEvent(node, key, 'Warning', reason, message),
  planWarning(ref, node, reason, message),
]

export const nodeCount = (count: number): string => plural(count, 'node')

/** Shortened lists of names for messages. */
export const upToThree = (names: readonly string[]): string =>
  names.slice(0, 3).join(', ') + (names.length > 3 ? ', …' : '')
