/** What a cluster's Plans say about releases. A member may be faulty, so each name is checked. */
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isBlocked, isVersionName } from '../../api/policy/release.ts'
import {
  compareVersionTexts,
  isKubernetesVersion,
  parseCore,
  toReleaseForm,
} from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { cachedByObject } from '../../base/cached.ts'
import { isComplete, isDegradedByTarget, type PlanView } from '../../rollout/public/state.ts'
import type { Plans } from './members.ts'

export const isOlder = (version: string, than: string | undefined): boolean =>
  compareVersionTexts(version, than ?? '') === -1

export const newestFirst = (versions: Iterable<string>): string[] =>
  [...new Set(versions)]
    .filter(parseCore)
    .toSorted((a, b) => compareVersionTexts(b, a) ?? b.localeCompare(a, 'en', { numeric: true }))

/** A Plan that cannot be read, or has no version yet, may be one that upgrades Kubernetes. */
export const mayUpgradeKubernetes = ({ plan }: PlanView): boolean =>
  plan === undefined || classify(plan).installs || isKubernetesVersion(plan.status.latestVersion)

export interface RingEvidence {
  /** What all its Plans have qualified. */
  readonly qualified: ReadonlySet<string>
  /** What any of its Plans has qualified. */
  readonly known: readonly string[]
  /** What it has revoked or fails with, and then what it blocks. */
  readonly withdrawn: readonly string[]
  /** It runs a release that it has not qualified. */
  readonly isTrying: boolean
  /** Why it cannot qualify anything, if that is so. */
  readonly lacks: 'Plans' | 'Version' | 'Soak' | undefined
}

/** A controller lists far fewer. The limit keeps a faulty cluster from slowing down the channel. */
const MAX_VERSIONS = 500

export const ringEvidenceOf = cachedByObject(({ plans }: Plans): RingEvidence => {
  // A Plan without nodes, such as one for servers that run only etcd, qualifies nothing.
  const voters = plans.filter(
    (view) =>
      mayUpgradeKubernetes(view) &&
      !(isComplete(view) && view.plan?.status.nodeCounts?.selected === 0),
  )
  const byPlan = voters.map(({ plan }) => new Set(qualifiedBy(plan)))
  const known = checked(byPlan.flatMap((versions) => [...versions]))
  const states = voters.flatMap((view) => stateOf(view) ?? [])
  const blocked = checked(voters.flatMap(blockedBy))
  const blocksKnown = (entry: string): boolean =>
    known.some((version) => isBlocked({ block: [entry] }, version))
  return {
    qualified: new Set(known.filter((version) => byPlan.every((own) => own.has(version)))),
    known,
    withdrawn: checked([
      ...voters.flatMap((view) => troubleIn(view, states)),
      ...blocked.filter(blocksKnown),
      ...newestFirst(blocked),
    ]),
    isTrying: voters.some(isTrying),
    lacks: lackOf(voters),
  }
})

const checked = (versions: readonly string[]): readonly string[] =>
  [...new Set(versions)]
    .filter((version) => isVersionName(version) && parseCore(version) !== undefined)
    .slice(0, MAX_VERSIONS)

const isUnresolved = (plan: Plan | undefined): boolean =>
  plan === undefined ||
  plan.status.conditions.some(({ type, status }) => type === 'LatestResolved' && status === 'False')

/** A Plan without a version, as after a change of its channel, would not notice a late failure. */
const qualifiedBy = (plan: Plan | undefined): readonly string[] =>
  isUnresolved(plan)
    ? []
    : (plan?.status.qualified?.map(({ version }) => version).filter(isKubernetesVersion) ?? [])

function lackOf(voters: readonly PlanView[]): RingEvidence['lacks'] {
  if (voters.length === 0) return 'Plans'
  if (voters.some(({ plan }) => isUnresolved(plan))) return 'Version'
  return voters.some(({ plan }) => qualifiedBy(plan).length === 0) ? 'Soak' : undefined
}

const stateOf = (view: PlanView): PlanState | undefined =>
  view.plan !== undefined && view.state.is === 'Ok' ? view.state.value : undefined

function troubleIn(view: PlanView, states: readonly PlanState[]): readonly string[] {
  if (view.plan === undefined) return []
  const { qualified = [], latestVersion, nodeCounts } = view.plan.status
  const { health } = stateOf(view) ?? {}
  // The ring may have served these while this cluster was unreachable.
  const failing = [
    ...(health !== undefined && isDegradedByTarget(health, states) ? [health.target] : []),
    ...((nodeCounts?.failed ?? 0) > 0 ? [latestVersion] : []),
  ].map(toReleaseForm)
  return [
    ...qualified.flatMap(({ version, revoked }) => (revoked === undefined ? [] : version)),
    ...failing.filter((version) => !qualifiedBy(view.plan).includes(version)),
  ]
}

function blockedBy(view: PlanView): readonly string[] {
  const { blocked = [] } = stateOf(view) ?? {}
  return blocked.map((version) => toReleaseForm(version.replace(/^v?/, 'v')))
}

function isTrying({ plan }: PlanView): boolean {
  const { latestVersion = '', nodeCounts } = plan?.status ?? {}
  const begun = (nodeCounts?.inFlight ?? 0) + (nodeCounts?.done ?? 0) + (nodeCounts?.failed ?? 0)
  return begun > 0 && !qualifiedBy(plan).includes(toReleaseForm(latestVersion))
}
