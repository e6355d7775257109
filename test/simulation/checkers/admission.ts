import { type Checker, type Fact, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Rule, SeenPolicy } from './policy-seen.ts'
import { hostnameOf, recordOf, type SeenNode, type SeenPlan } from './seen.ts'

/**
 * The write that admits a node ("is taken" in messages): its record begins to show work. Work that
 * was already started by SUC is adopted, not admitted. Nor is a node whose Job was deleted under
 * way: it is still in flight, and its next attempt begins.
 */
export interface Admission {
  readonly write: HistoryWrite
  readonly node: SeenNode
  readonly key: string
  readonly plan: SeenPlan
  readonly hash: string
  /**
   * When the node was claimed. The controller reads Plans again after the claim, so it knows their
   * state at this time.
   */
  readonly claimed: number
  /** The Plan has failed on this node before. */
  readonly again: boolean
}

export function admissionOf(write: HistoryWrite, mirror: Mirror): Admission | undefined {
  if (write.ref.resource !== 'nodes' || whoIs(write.user) !== 'drover' || !took(write))
    return undefined
  const before = recordOf(write.before as SeenNode | undefined)
  const node = write.after as SeenNode | undefined
  const work = recordOf(node)?.work
  if (node === undefined || work === undefined || work.startedAt !== undefined) return undefined
  if (
    before?.work?.plan === work.plan &&
    (before.work.claimedAt === work.claimedAt || before.work.startedAt !== undefined)
  )
    return undefined
  const plan = mirror.plans.get(work.plan)
  // Another controller may have withdrawn the slot since the claim. Whether that is right is left
  // to `claimFirst`.
  const claim = mirror.plan(work.plan).lastClaim.get(`${work.planUID}|${hostnameOf(node)}`)
  if (plan === undefined || plan.metadata.uid !== work.planUID) return undefined
  const again = before?.past?.[work.plan] !== undefined
  return {
    write,
    node,
    key: work.plan,
    plan,
    hash: work.hash ?? '',
    claimed: claim?.mono ?? write.mono,
    again,
  }
}

/**
 * Checks admissions against RolloutPolicies. Because a watch may lag, the controller may still act
 * on an older version of the policies; an admission is a violation only if every version that it
 * may know forbids it.
 *
 * `says` returns why the rule forbids the admission, undefined when it allows it, and null when it
 * does not apply.
 */
export function admissionChecker(
  promise: string,
  mirror: Mirror,
  says: (rule: Rule, admission: Admission) => string | null | undefined,
  more: (fact: Fact) => void = () => undefined,
): Checker {
  let checks = 0
  return {
    promise,
    checks: () => checks,
    see(fact) {
      const admission = fact.kind === 'write' ? admissionOf(fact.write, mirror) : undefined
      const broken = admission === undefined ? [] : judge(admission)
      more(fact)
      return broken
    },
  }

  function judge(admission: Admission): readonly string[] {
    const words = mirror.policies
      .rules(admission.plan, admission.write.mono)
      .map((rule) => says(rule, admission))
    if (words.some((word) => word !== null)) checks += 1
    const forbidden = words.every((word) => typeof word === 'string')
    return forbidden
      ? [`${admission.node.metadata.name} is taken for ${admission.key}: ${words.at(-1)}`]
      : []
  }
}

export type PolicyRule = Extract<Rule, { kind: 'policy' }>

/** Like `admissionChecker`, for rules that only a valid policy has. */
export function policyChecker(
  promise: string,
  mirror: Mirror,
  says: (
    spec: NonNullable<SeenPolicy['spec']>,
    admission: Admission,
    rule: PolicyRule,
  ) => string | null | undefined,
  more?: (fact: Fact) => void,
): Checker {
  return admissionChecker(
    promise,
    mirror,
    (rule, admission) =>
      rule.kind === 'policy' ? says(rule.policy.spec ?? {}, admission, rule) : null,
    more,
  )
}
