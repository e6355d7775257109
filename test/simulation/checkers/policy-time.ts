import { type Admission, policyChecker } from './admission.ts'
import type { Checker } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Truth } from './plans.ts'
import { isOpen } from './policy-seen.ts'
import { leadsTo } from './release-seen.ts'
import { recordOf } from './seen.ts'

const STEP_MS = 5_000

/**
 * No node is admitted outside the policy's windows or within its exclusions, by the clock of the
 * controller that admits it. A release that an operator has started waits for no window.
 */
export function policyTime(mirror: Mirror, truth: Truth): Checker {
  return policyChecker('1 policy windows', mirror, (spec, admission, rule) => {
    const { write } = admission
    const policy = isUrgent(admission)
      ? { ...rule.policy, spec: { ...spec, windows: [] } }
      : rule.policy
    if ((spec.windows ?? []).length === 0 && (spec.exclusions ?? []).length === 0) return null
    const now = truth.wall?.(write.user, write.mono) ?? 0
    for (let ago = 0; ago <= mirror.policies.slack(write.mono); ago += STEP_MS)
      if (isOpen(policy, now - ago)) return undefined
    return `nothing was open at ${new Date(now).toISOString()}`
  })
}

function isUrgent({ plan, node }: Admission): boolean {
  const started = plan.metadata.annotations?.['drover.io/start'] ?? ''
  return !started.endsWith('/window') && leadsTo(recordOf(node)?.work?.target ?? '', started)
}
