/** The one answer to "can this upgrade of a server be undone by installing the older release?" */
import { chartChanges, rejectedCrds, removedCrds } from './bundled-crds.ts'
import { includesEtcd36 } from './etcd-version.ts'
import { minorName, minorsBetween, type Version } from './version.ts'

export interface UpgradeStep {
  /** The older release. */
  readonly from: Version
  readonly to: Version
}

/** A fact that is left out counts against the step. */
export interface ClusterFacts {
  readonly hasEmbeddedEtcd?: boolean | undefined
  /**
   * etcd raises its cluster version only when all members run the new minor version
   * (https://etcd.io/docs/v3.6/upgrades/upgrade_3_6/#downgrade).
   */
  readonly hasMemberWithOldEtcd?: boolean | undefined
  /** The names of the cluster's HelmCharts. */
  readonly charts?: readonly string[] | undefined
}

export interface BundledCrdReason {
  readonly kind: 'BundledCrd'
  readonly chart: string
  /** The chart's file in `server/manifests`. */
  readonly manifest: string
  /**
   * What the older chart does. `Reinstalls`: it lacks the stored version of `crds` and fails, so
   * Helm uninstalls all CRDs of the chart. `Removes`: it lacks `crds`, and Helm deletes only those.
   */
  readonly effect: 'Reinstalls' | 'Removes'
  readonly crds: readonly string[]
}

export type OneWayReason =
  | { readonly kind: 'KubernetesMinor' }
  | { readonly kind: 'EtcdMinor'; readonly from: string; readonly to: string }
  | BundledCrdReason

export type Reversibility =
  | { readonly kind: 'Reversible' }
  | { readonly kind: 'OneWay'; readonly reasons: readonly OneWayReason[] }

export function reversibilityOf(step: UpgradeStep, facts: ClusterFacts = {}): Reversibility {
  const reasons = [
    ...kubernetesReasons(step),
    ...etcdReasons(step, facts),
    ...crdReasons(step, facts),
  ]
  return reasons.length === 0 ? { kind: 'Reversible' } : { kind: 'OneWay', reasons }
}

const kubernetesReasons = ({ from, to }: UpgradeStep): OneWayReason[] =>
  minorsBetween(from, to) === 0 ? [] : [{ kind: 'KubernetesMinor' }]

function etcdReasons({ from, to }: UpgradeStep, facts: ClusterFacts): OneWayReason[] {
  if (facts.hasEmbeddedEtcd === false || facts.hasMemberWithOldEtcd === true) return []
  const isCrossed = includesEtcd36(to) && !includesEtcd36(from)
  return isCrossed ? [{ kind: 'EtcdMinor', from: '3.5', to: '3.6' }] : []
}

function crdReasons({ from, to }: UpgradeStep, { charts }: ClusterFacts): BundledCrdReason[] {
  return chartChanges(to, from).flatMap((wayBack): BundledCrdReason[] => {
    const { name, manifest } = wayBack.chart
    if (charts?.includes(name) === false) return []
    const reason = { kind: 'BundledCrd', chart: name, manifest } as const
    const rejected = rejectedCrds(wayBack)
    if (rejected.length > 0) return [{ ...reason, effect: 'Reinstalls', crds: rejected }]
    const removed = removedCrds(wayBack)
    return removed.length > 0 ? [{ ...reason, effect: 'Removes', crds: removed }] : []
  })
}

export const reasonsAgainst = (reversibility: Reversibility): readonly OneWayReason[] =>
  reversibility.kind === 'OneWay' ? reversibility.reasons : []

/** Undefined if no restore is needed. CRDs need none, because they can be kept in place. */
export function whyOnlyRestore(step: UpgradeStep, facts: ClusterFacts): string | undefined {
  for (const reason of reasonsAgainst(reversibilityOf(step, facts))) {
    if (reason.kind === 'KubernetesMinor')
      return `Kubernetes ${minorName(step.from)} may not read what ${minorName(step.to)} has stored`
    if (reason.kind === 'EtcdMinor')
      return `${step.from.text} includes etcd ${reason.from}, which cannot start after all etcd members have run etcd ${reason.to}`
  }
  return undefined
}
