import { policyChecker } from './admission.ts'
import { type Checker, type Fact, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isUnsettled, membersOf } from './policy-budget.ts'
import { shareOf } from './policy-seen.ts'
import { recordOf, type SeenNode, type SeenPlan, slotsOf } from './seen.ts'

/**
 * Once `maxFailures` nodes have failed for a hash (default 1), only nodes that have failed
 * themselves are admitted.
 */
export function policyFailures(mirror: Mirror): Checker {
  /** When each failure was recorded, by node UID and Plan. */
  const since = new Map<string, number>()
  return policyChecker(
    '1 policy failures',
    mirror,
    ({ failure }, admission) => {
      const { plan, key, hash, write } = admission
      if (admission.again || isUnsettled(mirror, admission)) return null
      const limit = Math.max(1, shareOf(failure?.maxFailures ?? 1, membersOf(plan, mirror).length))
      const known = mirror.policies.known(write.mono)
      const failed = failedNodes(plan, hash, mirror).filter(({ metadata: { uid } }) => {
        // While it was tried again, it did not count.
        const { idleSince = 0 } = mirror.node(uid)
        return Math.max(since.get(`${uid}|${key}`) ?? 0, idleSince) < known
      })
      return failed.length >= limit
        ? `${failed.length} nodes have failed, ${limit} stop it`
        : undefined
    },
    (fact: Fact) => {
      if (
        fact.kind !== 'write' ||
        fact.write.ref.resource !== 'nodes' ||
        !took(fact.write) ||
        whoIs(fact.write.user) !== 'drover'
      )
        return
      const { metadata } = fact.write.after as SeenNode
      const before = recordOf(fact.write.before as SeenNode | undefined)?.past ?? {}
      for (const [key, outcome] of Object.entries(
        recordOf(fact.write.after as SeenNode)?.past ?? {},
      ))
        if (JSON.stringify(outcome) !== JSON.stringify(before[key]))
          since.set(`${metadata.uid}|${key}`, fact.write.mono)
    },
  )
}

/**
 * Nodes that failed for this hash and keep their slot of the Plan, also while another Plan works on
 * them.
 */
export function failedNodes(
  plan: SeenPlan,
  hash: string | undefined,
  mirror: Mirror,
): readonly SeenNode[] {
  const key = `${plan.metadata.namespace}/${plan.metadata.name}`
  return slotsOf(plan).flatMap((hostname) => {
    const node = mirror.nodeByHostname(hostname)
    const record = recordOf(node)
    return node !== undefined && record?.work?.plan !== key && record?.past?.[key]?.hash === hash
      ? [node]
      : []
  })
}
