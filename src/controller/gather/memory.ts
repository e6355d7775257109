/**
 * The state that a leader keeps in memory between passes. A new leader starts without it, so
 * nothing may depend on it.
 */
import type { Hold } from '../../api/reasons.ts'
import type { Decision } from '../../rollout/pass/decision.ts'
import { recordOf, slotName } from '../../rollout/pass/node.ts'
import type { DrainView } from '../../rollout/pass/questions.ts'
import type { Evicted, Fresh, Moment, Setback, World } from '../../rollout/pass/world.ts'

export interface Memory {
  /** Answers to questions, by `keyOf`. */
  readonly answers: Map<string, Fresh<unknown>>
  readonly evictions: Map<string, Evicted>
  readonly rechecks: Map<string, Hold>
  /** By a step's subject, or `claim <Plan> <node>`. */
  readonly setbacks: Map<string, Setback & { readonly at: number }>
  readonly since: Map<string, Moment>
  readonly confirmed: Set<string>
  /** IDs of messages to webhooks that were delivered or given up. The notifier maintains them. */
  readonly notified: Set<string>
  /** Keys of answers that are outdated, whatever their age. */
  readonly expired: Set<string>
}

/**
 * A setback that does not recur is reported for this long. Its step is no longer needed, or another
 * node was claimed.
 */
const SETBACK_MS = 60_000

export function createMemory(): Memory {
  return {
    answers: new Map(),
    evictions: new Map(),
    rechecks: new Map(),
    setbacks: new Map(),
    since: new Map(),
    confirmed: new Set(),
    notified: new Set(),
    expired: new Set(),
  }
}

/** Marks the list that has the pod as outdated, after the pod has been evicted or deleted. */
export function expireDrains(
  { answers, expired }: Pick<Memory, 'answers' | 'expired'>,
  podUID: string,
): void {
  for (const [key, answer] of answers)
    if (
      key.startsWith('drain ') &&
      answer.ok &&
      (answer.value as DrainView).pods.some(({ metadata }) => metadata?.uid === podUID)
    )
      expired.add(key)
}

/** Records what the decision found, and removes what later decisions no longer need. */
export function remember(memory: Memory, decision: Decision, { now, nodes, plans }: World): void {
  for (const key of memory.since.keys()) if (!decision.facts.has(key)) memory.since.delete(key)
  for (const key of decision.facts) if (!memory.since.has(key)) memory.since.set(key, now)
  const names = new Set(memory.rechecks.size === 0 ? [] : nodes.map(({ name }) => name))
  for (const name of memory.rechecks.keys()) if (!names.has(name)) memory.rechecks.delete(name)
  const tried = new Set(decision.steps.map((step) => step.about))
  for (const [key, { at }] of memory.setbacks)
    if (!tried.has(key) && at + SETBACK_MS < now.mono) memory.setbacks.delete(key)
  // A claim stays confirmed until its node has a record. A later attempt must be confirmed again.
  const byUID = <T extends { readonly uid: string }>(views: readonly T[]) =>
    new Map<string | undefined, T>(
      memory.confirmed.size === 0 ? [] : views.map((view) => [view.uid, view]),
    )
  const [plansByUID, nodesByUID] = [byUID(plans), byUID(nodes)]
  for (const key of memory.confirmed) {
    const [planUID, , nodeUID] = key.split('/')
    const plan = plansByUID.get(planUID)
    const node = nodesByUID.get(nodeUID)
    const applying = plan?.plan?.status.applying ?? []
    // Nodes with a confirmed claim are in `applying`. After its slot was given back, a node must be
    // claimed again.
    if (
      node === undefined ||
      recordOf(node).work !== undefined ||
      !applying.includes(slotName(node)) ||
      decision.heldClaims.has(key)
    )
      memory.confirmed.delete(key)
  }
  if (memory.evictions.size > 10_000) memory.evictions.clear()
}
