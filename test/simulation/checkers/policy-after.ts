import { policyChecker } from './admission.ts'
import { installsKubernetes, isKubernetesUpgrade } from './classify.ts'
import { type Checker, type Fact, took } from './fact.ts'
import { isOffForWeeks, type Mirror } from './mirror.ts'
import { isUnsettled, membersOf } from './policy-budget.ts'
import { isServer, keyOf, kubeletOf, type SeenNode, type SeenPlan } from './seen.ts'
import { readVersion } from './versions.ts'

/**
 * Nodes are admitted only when the Plans in the policy's `after` are complete for the same version.
 * They may have got another version or hash since, of which only another controller has heard, or
 * been edited to select more nodes.
 */
export function policyAfter(mirror: Mirror): Checker {
  /** Until when Plans were complete, by key and version. */
  const completeUntil = new Map<string, number>()
  /** The last status of each Plan, by key and the version that it asks for. */
  const lastStatus = new Map<string, SeenPlan['status']>()
  /**
   * Controllers know the version and hash of a Plan that was deleted and made again before they
   * write its status.
   */
  const asKnown = (plan: SeenPlan | undefined): SeenPlan | undefined => {
    const status = plan === undefined || hasHash(plan) ? undefined : lastStatus.get(wordOf(plan))
    return plan === undefined || status === undefined ? plan : { ...plan, status }
  }
  return policyChecker(
    '1 policy after',
    mirror,
    ({ after = [] }, admission) => {
      const { plan, write } = admission
      const others = after.filter((name) => name !== plan.metadata.name)
      if (others.length === 0 || isUnsettled(mirror, admission)) return null
      const waits = others.find((name) => {
        const key = `${plan.metadata.namespace}/${name}`
        const until =
          completeUntil.get(`${key}|${plan.status?.latestVersion}`) ?? Number.NEGATIVE_INFINITY
        const other = asKnown(mirror.plans.get(key))
        return (
          until < mirror.policies.known(write.mono) &&
          waitsFor(plan, other, mirror, mirror.policies.known(write.mono)) &&
          !isFoundDone(plan, other, mirror)
        )
      })
      return waits === undefined ? undefined : `Plan ${waits} is not complete for its version`
    },
    (fact: Fact) => {
      if (fact.kind !== 'write' || fact.write.ref.resource !== 'plans' || !took(fact.write)) return
      const [before, now] = [fact.write.before, fact.write.after] as (SeenPlan | undefined)[]
      if (now !== undefined && hasHash(now)) lastStatus.set(wordOf(now), now.status)
      const goalOf = (plan: SeenPlan | undefined) =>
        `${plan?.metadata.generation}|${plan?.status?.latestVersion}|${plan?.status?.latestHash}`
      if (before === undefined || goalOf(before) === goalOf(now)) return
      if (!waitsFor(before, before, mirror, mirror.policies.known(fact.write.mono)))
        completeUntil.set(
          `${keyOf(before.metadata)}|${before.status?.latestVersion}`,
          fact.write.mono,
        )
    },
  )
}

/**
 * All nodes of the other Plan are labelled with a hash that no status has shown yet. Its write may
 * take long, or fail at first.
 */
function isFoundDone({ status }: SeenPlan, other: SeenPlan | undefined, mirror: Mirror): boolean {
  if (other === undefined) return false
  const { version = status?.latestVersion ?? '' } = other.spec
  const hashes = new Set(
    membersOf(other, mirror).map(
      ({ metadata }) => metadata.labels?.[`plan.upgrade.cattle.io/${other.metadata.name}`],
    ),
  )
  const [hash] = hashes
  const isNews =
    hashes.size === 1 &&
    hash !== undefined &&
    mirror.version(keyOf(other.metadata), hash) === undefined
  return isNews && version.replaceAll('+', '-') === status?.latestVersion
}

const hasHash = ({ status }: SeenPlan): boolean => (status?.latestHash ?? '') !== ''

const wordOf = ({ metadata, spec }: SeenPlan): string => `${keyOf(metadata)}|${spec.version}`

/**
 * A Kubernetes upgrade is not waited for on machines that were still off for weeks at the time
 * `known`, by default now.
 */
export function waitsFor(
  plan: SeenPlan,
  other: SeenPlan | undefined,
  mirror: Mirror,
  known?: number,
): boolean {
  if (other === undefined || other.status?.latestVersion !== plan.status?.latestVersion) return true
  const members = membersOf(other, mirror)
  const label = `plan.upgrade.cattle.io/${other.metadata.name}`
  if (members.length === 0) return !serversAreDone(plan, mirror, known)
  const isLeftBehind = (node: SeenNode): boolean =>
    isKubernetesUpgrade(other) && isOffForWeeks(mirror, node, known)
  return members.some(
    (node) => node.metadata.labels?.[label] !== other.status?.latestHash && !isLeftBehind(node),
  )
}

/** A Plan for servers may select only those that are below the version, so it may select none. */
function serversAreDone(
  { spec, status }: SeenPlan,
  mirror: Mirror,
  known: number | undefined,
): boolean {
  const target = readVersion(status?.latestVersion ?? '')
  const servers = [...mirror.nodes.values()].filter(
    (node) => isServer(node) && !isOffForWeeks(mirror, node, known),
  )
  if (target === undefined || servers.length === 0 || !installsKubernetes(spec.upgrade))
    return false
  return servers.every((server) => (readVersion(kubeletOf(server))?.rank ?? 0) >= target.rank)
}
