import { nodeExcuse, planExcuse, waitsForOthers } from './excuses.ts'
import { type Checker, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { refusedPods } from './never-evicted.ts'
import { isDone, plansOf, selectedBy, type Truth } from './plans.ts'
import { isOpen, ruleFor } from './policy-seen.ts'
import { isCordoned, keyOf, recordOf, type SeenPlan } from './seen.ts'

/** After so long without progress a Plan is Stalled. Controllers that start count anew. */
const STALLED_MS = 130 * 60_000

/**
 * So long before a window closes, what is left of it may be shorter than the policy's `lead`, and
 * no node is taken.
 */
const CLOSES_SOON_MS = 60 * 60_000

/** While a node is taken once more, nothing holds it for a moment. */
const MOMENT_MS = 5 * 60_000

/**
 * Promise 11, for rollouts that cannot end because a PodDisruptionBudget never allows a drain.
 * Judged at the end, when nothing else has gone on for more than two hours: the Plan is Stalled,
 * and its status names a pod that cannot be evicted. A window that is closed, or about to close, is
 * no standstill.
 */
export function saysSo(mirror: Mirror, truth: Truth): Checker {
  /** Until when each Plan was Stalled, and until when its status named each pod, by Plan. */
  const stalled = new Map<string, number>()
  const named = new Map<string, Map<string, number>>()
  let checks = 0

  function note(plan: SeenPlan | undefined, mono: number): void {
    if (plan === undefined) return
    const { conditions = [], nodeStatuses = [] } = plan.status ?? {}
    const key = keyOf(plan.metadata)
    if (conditions.some(({ type, status }) => type === 'Stalled' && status === 'True'))
      stalled.set(key, mono)
    const pods = named.get(key) ?? new Map<string, number>()
    for (const { message = '' } of [...conditions, ...nodeStatuses])
      for (const [pod] of message.matchAll(/[\w-]+\/[\w-]+/g)) pods.set(pod, mono)
    named.set(key, pods)
  }

  function judge(plan: SeenPlan, mono: number): readonly string[] {
    const key = keyOf(plan.metadata)
    if (planExcuse(plan, mirror, truth) !== undefined || wasClosed(plan, mono)) return []
    const refused = selectedBy(plan, mirror).flatMap((node) => {
      const { work, blocked = {}, past = {} } = recordOf(node) ?? {}
      const tried = blocked[key] !== undefined || past[key] !== undefined
      // A node is tried again only when the others allow it, and cordoned only when its hooks have
      // agreed. Until then, the status says what is lacking.
      const isHeld =
        work?.plan === key ? isCordoned(node) : tried && !waitsForOthers(node, plan, mirror, truth)
      return isHeld && !isDone(node, plan) && nodeExcuse(node, plan, mirror, truth) === 'refused'
        ? refusedPods(node, plan, mirror)
        : []
    })
    if (refused.length === 0) return []
    checks += 1
    note(plan, mono)
    const recently = (at = Number.NEGATIVE_INFINITY) => mono - at <= MOMENT_MS
    const what = `${key} cannot evict ${refused[0]}`
    return [
      ...(recently(stalled.get(key)) ? [] : [`${what}, and is not Stalled`]),
      ...(refused.some((pod) => recently(named.get(key)?.get(pod)))
        ? []
        : [`${what}, and does not say so`]),
    ]
  }

  function wasClosed(plan: SeenPlan, mono: number): boolean {
    const rule = ruleFor(plan, mirror.policies.now.values())
    if (rule.kind !== 'policy') return false
    for (let ago = -CLOSES_SOON_MS; ago <= STALLED_MS; ago += MOMENT_MS)
      if (!isOpen(rule.policy, truth.wall?.('', mono - ago) ?? 0)) return true
    return false
  }

  return {
    promise: '11 says who ends it',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'end')
        return plansOf(mirror, truth).flatMap((plan) => judge(plan, fact.mono))
      // What a status says holds until it is written again.
      if (fact.kind === 'write' && fact.write.ref.resource === 'plans' && took(fact.write))
        note(fact.write.before as SeenPlan | undefined, fact.write.mono)
      return []
    },
  }
}
