import { type Checker, type HistoryWrite, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import {
  budgetOf,
  disrupts,
  isDown,
  isTakenAside,
  isTakenUnheard,
  isWithdrawn,
  type Truth,
} from './plans.ts'
import { isOffline } from './policy-budget.ts'
import { hostnameOf, recordOf, type SeenNode } from './seen.ts'
import { touchesOf } from './touch.ts'

/**
 * Promise 1, checked at the first write that touches a claimed node. The Plan's nodes in flight are
 * those that were claimed no later than this one and those whose records hold live work of the
 * Plan. They must not exceed the highest concurrency that the Plan had since the claim.
 *
 * - Nodes that SUC or an operator put into `applying` are not checked, since no controller admitted
 *   them.
 * - A failed node keeps its slot. Under a RolloutPolicy it leaves the slot to others.
 * - A disruptive Plan must not raise the number of unavailable nodes above the cluster's budget
 *   (DROVER_CLUSTER_MAX_UNAVAILABLE).
 */
export function limits(mirror: Mirror, truth: Truth): Checker {
  const admitted = new Set<string>()
  /** When Nodes were deleted. A percentage may still count them. */
  const gone: number[] = []
  let checks = 0

  /**
   * Another controller tries the failed node again, and this one has left its slot out of account.
   */
  const isTriedUnheard = (node: SeenNode, write: HistoryWrite) =>
    mirror.node(node.metadata.uid).taken?.again === true &&
    isTakenUnheard(mirror, truth, node, write)

  /**
   * Returns a message when the nodes that are known to be down, those that we hold down, and this
   * one exceed the cluster's budget.
   */
  function overBudget(
    node: SeenNode,
    key: string,
    write: HistoryWrite,
    claimed: number,
    counted: number,
  ): string | undefined {
    const budget = budgetOf(truth, counted)
    const plan = mirror.plans.get(key)
    // Plans are read anew after a claim.
    const known = Math.max(claimed, mirror.policies.known(write.mono))
    if (budget === undefined || plan === undefined || !disrupts(mirror, key, known))
      return undefined
    const again = mirror.node(node.metadata.uid).taken?.again === true
    const down = [...mirror.nodes.values()].filter((other) => {
      if (other.metadata.uid === node.metadata.uid || isOffline(mirror, plan, other)) return false
      const unheard =
        (again && isTriedUnheard(other, write)) || isTakenAside(mirror, truth, node, other, write)
      return isDown(
        mirror,
        other,
        mirror.policies.known(write.mono),
        unheard ? mirror.node(other.metadata.uid).taken?.mono : undefined,
      )
    })
    if (down.length < budget || isDown(mirror, node, write.mono, write.mono)) return undefined
    return `${down.length + 1} nodes unavailable (${down.map(({ metadata }) => metadata.name).join(', ')} and this one), the cluster allows ${budget}`
  }

  return {
    promise: '1 limits',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write') return []
      const { write } = fact
      if (write.ref.resource === 'nodes' && write.verb === 'delete' && took(write))
        gone.push(write.mono)
      const counted =
        mirror.nodes.size + gone.filter((at) => at >= mirror.policies.known(write.mono)).length
      const broken: string[] = []
      for (const touch of touchesOf(write, mirror)) {
        const node = mirror.nodes.get(touch.node)
        if (!touch.starts || touch.plan === undefined || node === undefined) continue
        const story = mirror.plan(touch.plan)
        const hostname = hostnameOf(node) ?? ''
        const claim = story.claims.get(hostname)
        if (claim === undefined || claim.by !== 'drover') continue
        const admission = `${touch.plan}|${node.metadata.uid}|${claim.n}`
        if (admitted.has(admission)) continue
        admitted.add(admission)
        // Its slot was withdrawn and put back meanwhile.
        const before = recordOf(
          write.ref.resource === 'nodes' ? (write.before as SeenNode) : node,
        )?.work
        if (before?.plan === touch.plan && before.startedAt !== undefined) continue
        checks += 1
        const inFlight = new Set(
          [...story.claims].filter(([, other]) => other.n <= claim.n).map(([name]) => name),
        )
        for (const other of mirror.nodes.values()) {
          // A cloned machine has a slot under its own name, or under the hostname that it shares.
          const names = [other.metadata.name, hostnameOf(other) ?? '']
          const name = names.find((one) => inFlight.has(one)) ?? other.metadata.name
          if (
            other !== node &&
            (isTriedUnheard(other, write) || isTakenAside(mirror, truth, node, other, write))
          )
            inFlight.delete(name)
          else if (
            recordOf(other)?.work?.plan === touch.plan &&
            (other === node || !isWithdrawn(other, mirror, truth))
          )
            inFlight.add(name)
          else if (
            other !== node &&
            isIdleFailure(other, touch.plan) &&
            governed(mirror, touch.plan, write.mono)
          )
            inFlight.delete(name)
        }
        const over = overBudget(node, touch.plan, write, claim.mono, counted)
        if (over !== undefined)
          broken.push(`${touch.what} of ${touch.node} for ${touch.plan}: ${over}`)
        const allowed = highestSince(story.concurrency, claim.n)
        if (inFlight.size > allowed) {
          broken.push(
            `${touch.what} of ${touch.node} for ${touch.plan}: ${inFlight.size} nodes in flight (${[...inFlight].sort().join(', ')}), concurrency ${allowed}`,
          )
        }
      }
      return broken
    },
  }
}

/** The Plan failed on this node and is not trying it again. */
function isIdleFailure(node: SeenNode, plan: string): boolean {
  const record = recordOf(node)
  return record?.work === undefined && record?.past?.[plan]?.result === 'Failed'
}

/** Returns true when a policy may be in force. Failed nodes then leave their slots to others. */
function governed(mirror: Mirror, key: string, mono: number): boolean {
  const plan = mirror.plans.get(key)
  return (
    plan !== undefined && mirror.policies.rules(plan, mono).some(({ kind }) => kind === 'policy')
  )
}

function highestSince(
  values: readonly { readonly n: number; readonly value: number }[],
  n: number,
): number {
  const atClaim = values.filter((entry) => entry.n <= n).at(-1)?.value ?? 0
  return Math.max(atClaim, ...values.filter((entry) => entry.n > n).map((entry) => entry.value))
}
