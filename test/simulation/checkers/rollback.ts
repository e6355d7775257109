import { admissionOf } from './admission.ts'
import { type Checker, type HistoryWrite, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { knownVersions, selectedBy, type Truth } from './plans.ts'
import { preparations } from './preparations.ts'
import { upgradeBegunBy } from './release-seen.ts'
import { isServed, mayGoBack, requestOf, rollbackOf } from './rollback-seen.ts'
import { isEtcd, isServer, keyOf, kubeletOf, recordOf, type SeenPlan } from './seen.ts'
import { rankOf, sameVersion } from './versions.ts'
import type { Witness } from './witness.ts'

/**
 * No node begins an upgrade to a release that its Plan has rolled back. A node that cannot go back
 * is not even claimed, and a server goes back only after an etcd snapshot. That only requested steps
 * go back is promise 6, and that they all do is promise 11.
 */
export function rollbacks(mirror: Mirror, truth: Truth, witness: Witness): Checker {
  const prepared = preparations(mirror)
  let hasSnapshot = false
  let checks = 0
  return {
    promise: 'rollback',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { write } = fact
      prepared.see(write)
      if (write.ref.resource === 'etcdsnapshotfiles')
        hasSnapshot ||=
          (write.after as { status?: { readyToUse?: boolean } }).status?.readyToUse === true
      const left = leftBehindBy(write, mirror)
      if (left.length > 0) return left
      const admitted = admissionOf(write, mirror)
      const step = rollbackOf(admitted?.plan)
      if (admitted !== undefined && step !== undefined) {
        const { node } = admitted
        const isBack =
          sameVersion(kubeletOf(node), step.from) &&
          sameVersion(recordOf(node)?.work?.target ?? '', step.to)
        if (isBack && !mayGoBack(node, step, truth) && !mirror.policies.allows(step.from, step.to))
          return [`${node.metadata.name} is taken, although it cannot go back`]
      }
      const upgrade = upgradeBegunBy(write, mirror)
      if (upgrade === undefined || requestOf(upgrade.plan) === undefined) return []
      checks += 1
      const { node, plan, version, mono } = upgrade
      const known = knownVersions(mirror, keyOf(plan.metadata), mirror.policies.known(mono))
      if (known.every((other) => sameVersion(requestOf(other)?.from ?? '', version)))
        return [`${node.metadata.name} begins its upgrade to ${version}, which was rolled back`]
      if (rankOf(version) > rankOf(requestOf(plan)?.from ?? ''))
        witness.add('release after a rollback')
      if (rankOf(version) > rankOf(kubeletOf(node))) return []
      witness.add(`${isServer(node) ? 'server' : 'agent'} rolled back`)
      if (recordOf(node)?.past?.[keyOf(plan.metadata)] !== undefined)
        witness.add('failed node rolled back')
      if (prepared.hasSnapshot(node, version) || prepared.wasInstalled(node, version)) return []
      return isEtcd(node) && !hasSnapshot && !mirror.policies.allows(kubeletOf(node), version)
        ? [`server ${node.metadata.name} goes back without an etcd snapshot`]
        : []
    },
  }
}

/** A request counts as served only when none of the Plan's nodes runs the bad release. */
function leftBehindBy({ ref, before, after }: HistoryWrite, mirror: Mirror): readonly string[] {
  if (ref.resource !== 'plans') return []
  const [old, plan] = [before, after] as (SeenPlan | undefined)[]
  if (plan === undefined || isServed(old) || !isServed(plan)) return []
  return selectedBy(plan, mirror)
    .filter((node) => sameVersion(kubeletOf(node), requestOf(plan)?.from ?? ''))
    .map(({ metadata }) => `the rollback of ${keyOf(plan.metadata)} ends without ${metadata.name}`)
}
