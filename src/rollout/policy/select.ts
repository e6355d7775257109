/**
 * Selects the RolloutPolicy for a Plan: first one that names it, then one whose selector matches
 * it, then the one called `default`.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type {
  PolicyMetadata,
  PolicySpec,
  PolicyView,
  RolloutPolicy,
} from '../../api/policy/policy.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { cachedByObject, groupedBy } from '../../base/cached.ts'
import { compileLabelSelector, matchesSelector } from '../../kube/objects/selector.ts'

/** `contenders` are the policies with the same priority, sorted by name. */
export type Selected =
  | { readonly is: 'Ok'; readonly policy: RolloutPolicy | undefined }
  | { readonly is: 'Failed'; readonly blocker: Blocker; readonly contenders: readonly PolicyView[] }

export const DEFAULT_POLICY = 'default'

type Targets = Pick<PolicySpec, 'planNames' | 'planSelector'>

/**
 * Policies that can apply only by `planNames` are listed under those names, so that a policy for
 * each Plan is not quadratic.
 */
const indexed = cachedByObject((policies: readonly PolicyView[]) => {
  const general: PolicyView[] = []
  const named = new Map<string, PolicyView[]>()
  for (const view of policies) {
    if (
      view.is === 'Failed' ||
      view.policy.spec.planSelector !== undefined ||
      metadataOf(view).name === DEFAULT_POLICY
    )
      general.push(view)
    else
      for (const name of new Set(view.policy.spec.planNames))
        named.set(name, [...(named.get(name) ?? []), view])
  }
  return { general, named }
})

/** An unreadable policy blocks the Plans that it may apply to; it is never treated as missing. */
export function selectPolicy(plan: Plan, policies: readonly PolicyView[]): Selected {
  const { general, named } = indexed(policies)
  const sameNamespace = [...general, ...(named.get(plan.metadata.name) ?? [])].filter(
    (view) => metadataOf(view).namespace === plan.metadata.namespace,
  )
  const byMatch = groupedBy(sameNamespace, (view) => matchOf(view, plan))
  const chosen =
    byMatch.get('ByName') ?? byMatch.get('BySelector') ?? byMatch.get('AsDefault') ?? []
  const [first] = chosen
  if (chosen.length > 1) {
    const nameOf = (view: PolicyView): string => metadataOf(view).name
    const contenders = chosen.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
    const names = contenders.map(nameOf).join(' and ')
    return {
      is: 'Failed',
      contenders,
      blocker: blocker(
        'PolicyConflict',
        `RolloutPolicies ${names} match this Plan with the same priority; change or delete one of them`,
      ),
    }
  }
  if (first === undefined || first.is === 'Ok') return { is: 'Ok', policy: first?.policy }
  return { is: 'Failed', contenders: [], blocker: unreadable(first.metadata, first.error) }
}

/** Undefined if it is missing or cannot be read. */
export function defaultPolicyIn(
  namespace: string,
  policies: readonly PolicyView[],
): RolloutPolicy | undefined {
  return indexed(policies)
    .general.flatMap((view) => (view.is === 'Ok' ? view.policy : []))
    .find(({ metadata }) => metadata.name === DEFAULT_POLICY && metadata.namespace === namespace)
}

export const canMatch = ({ metadata, spec }: RolloutPolicy): boolean =>
  metadata.name === DEFAULT_POLICY || spec.planNames.length > 0 || spec.planSelector !== undefined

export function metadataOf(view: PolicyView): PolicyMetadata {
  return view.is === 'Ok' ? view.policy.metadata : view.metadata
}

export function unreadable({ namespace, name }: PolicyMetadata, error: string): Blocker {
  return blocker('PolicyUnreadable', `RolloutPolicy ${name} is invalid: ${error}`, {
    blockedBy: `RolloutPolicy/${namespace}/${name}`,
  })
}

export const compiledSelector = cachedByObject((selector: NonNullable<Targets['planSelector']>) =>
  compileLabelSelector(selector),
)

function matchOf(view: PolicyView, plan: Plan): 'ByName' | 'BySelector' | 'AsDefault' | 'None' {
  const targets: Targets | undefined = view.is === 'Ok' ? view.policy.spec : view.selects
  // Its targets cannot be read either, so it may apply to this Plan.
  if (targets === undefined) return 'ByName'
  if (targets.planNames.includes(plan.metadata.name)) return 'ByName'
  if (targets.planSelector !== undefined) {
    const compiled = compiledSelector(targets.planSelector)
    // An invalid selector may be meant for any Plan.
    if (compiled.is === 'Failed' || matchesSelector(compiled.selector, plan.metadata.labels))
      return 'BySelector'
  }
  return metadataOf(view).name === DEFAULT_POLICY ? 'AsDefault' : 'None'
}
