/**
 * The state that a leader keeps in memory between reconciles. A new leader starts without it, so
 * correctness must not depend on it.
 */
import { type PostResult, webhookKey, type WebhookResult } from '../../api/policy/notify.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import type { Blocker } from '../../api/reasons/reasons.ts'
import type {
  ClusterState,
  EvictionAnswer,
  Fresh,
  Moment,
  WriteError,
} from '../../rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../rollout/reconcile/decision.ts'
import { recordOf, slotName } from '../../rollout/reconcile/node.ts'
import type { DrainView } from '../../rollout/reconcile/questions.ts'

export interface LeaderCache {
  /** Answers to questions, by `keyOf`. */
  readonly answers: Map<string, Fresh<unknown>>
  readonly evictions: Map<string, EvictionAnswer>
  readonly rechecks: Map<string, Blocker>
  /** By a step's subject, or `claim <Plan> <node>`. */
  readonly writeErrors: Map<string, WriteError & { readonly at: number }>
  readonly since: Map<string, Moment>
  readonly confirmed: Set<string>
  /** IDs of notifications that were delivered or abandoned. The notifier maintains them. */
  readonly notified: Set<string>
  /** Results of test notifications, by ID. The webhook tester maintains them. */
  readonly tested: Map<string, readonly WebhookResult[]>
  /** The latest attempt for each webhook, by `webhookKey`. */
  readonly lastPosts: Map<string, PostResult>
  /** Keys of answers that are outdated, whatever their age. */
  readonly expired: Set<string>
  /** Emptied when the CRDs have been installed again. */
  readonly prunedFields: Set<string>
}

/**
 * How long a write error is still reported once it stops recurring, because its step is no longer
 * needed or another node was claimed.
 */
const WRITE_ERROR_MS = 60_000

export function createLeaderCache(): LeaderCache {
  return {
    answers: new Map(),
    evictions: new Map(),
    rechecks: new Map(),
    writeErrors: new Map(),
    since: new Map(),
    confirmed: new Set(),
    notified: new Set(),
    tested: new Map(),
    lastPosts: new Map(),
    expired: new Set(),
    prunedFields: new Set(),
  }
}

/** Marks the pod list that contains this pod as outdated, after an eviction or deletion. */
export function expireDrains(
  { answers, expired }: Pick<LeaderCache, 'answers' | 'expired'>,
  podUID: string,
): void {
  for (const [key, answer] of answers)
    if (
      key.startsWith('drain ') &&
      answer.is === 'Ok' &&
      (answer.value as DrainView).pods.some(({ metadata }) => metadata?.uid === podUID)
    )
      expired.add(key)
}

/** Records what the decision found, and removes what later decisions no longer need. */
export function updateLeaderCache(
  leaderCache: LeaderCache,
  decision: Decision,
  { now, nodes, plans, policies = [] }: ClusterState,
): void {
  for (const key of leaderCache.since.keys())
    if (!decision.timers.has(key)) leaderCache.since.delete(key)
  for (const key of decision.timers)
    if (!leaderCache.since.has(key)) leaderCache.since.set(key, now)
  const names = new Set(leaderCache.rechecks.size === 0 ? [] : nodes.map(({ name }) => name))
  for (const name of leaderCache.rechecks.keys())
    if (!names.has(name)) leaderCache.rechecks.delete(name)
  const tried = new Set(decision.steps.map((step) => step.about))
  for (const [key, { at }] of leaderCache.writeErrors)
    if (!tried.has(key) && at + WRITE_ERROR_MS < now.mono) leaderCache.writeErrors.delete(key)
  // A claim stays confirmed until its node has a record. A later attempt must be confirmed again.
  const byUID = <T extends { readonly uid: string }>(views: readonly T[]) =>
    new Map<string | undefined, T>(
      leaderCache.confirmed.size === 0 ? [] : views.map((view) => [view.uid, view]),
    )
  const [plansByUID, nodesByUID] = [byUID(plans), byUID(nodes)]
  for (const key of leaderCache.confirmed) {
    const [planUID, , nodeUID] = key.split('/')
    const plan = plansByUID.get(planUID)
    const node = nodesByUID.get(nodeUID)
    const applying = plan?.plan?.status.applying ?? []
    // Nodes with a confirmed claim are in `applying`. Once released, a node must be claimed again.
    if (
      node === undefined ||
      recordOf(node).work !== undefined ||
      !applying.includes(slotName(node)) ||
      decision.blockedClaims.has(key)
    )
      leaderCache.confirmed.delete(key)
  }
  if (leaderCache.evictions.size > 10_000) leaderCache.evictions.clear()
  const webhooks = new Set(policies.flatMap(webhooksOf))
  for (const key of leaderCache.lastPosts.keys())
    if (!webhooks.has(key)) leaderCache.lastPosts.delete(key)
}

const webhooksOf = (view: PolicyView): readonly string[] =>
  view.is === 'Ok'
    ? view.policy.spec.notify.map(({ to }) => webhookKey(view.policy.metadata.uid, to))
    : []
