/** `ClusterDegraded` and `health.onDegraded: Stop`, judged by what was really broken. */
import { MINUTE } from '../../support/time.ts'
import { admissionOf } from './admission.ts'
import { type Checker, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isDone } from './plans.ts'
import { membersOf } from './policy-budget.ts'
import { isStepping, stopsOnDamage, upgradeBegunBy, versionOf } from './release-seen.ts'
import { planChecker, shows } from './release-status.ts'
import { isServer, kubeletOf, recordOf, type SeenNode, type SeenPlan } from './seen.ts'
import { hasKeptReturning, lasts, type Trouble } from './trouble-past.ts'
import { sameVersion } from './versions.ts'
import type { Witness } from './witness.ts'

/**
 * Shorter trouble never counts. Add-ons have ten minutes to recover, but are only polled.
 * The others have five, and a late watch may hide their recovery for three.
 */
const SHORTEST_MS: Readonly<Record<Trouble['kind'], number>> = {
  damage: 5 * MINUTE,
  shortage: 5 * MINUTE,
  node: 100_000,
  staticPod: 100_000,
  chart: Number.POSITIVE_INFINITY,
  lateChart: 5 * MINUTE,
  gate: 100_000,
}

/** During a rollout, what a controller knows of the add-ons is at most this old. */
const NOTICE_MS = 2 * MINUTE

const isDegraded = (plan: SeenPlan | undefined): boolean =>
  plan?.status?.health?.state === 'Degraded' || shows(plan, 'ClusterDegraded')

/** The Job of a chart fails anew with each release, and a restart stops a static pod several times. */
const isFlapping = (trouble: Trouble, { troubles }: Mirror, mono: number): boolean =>
  (trouble.kind === 'node' || trouble.kind === 'damage' || trouble.kind === 'shortage') &&
  trouble.to > mono - 15 * MINUTE &&
  hasKeptReturning(trouble, troubles, 10 * MINUTE + NOTICE_MS)

/** No Plan reports a degraded cluster unless something that worked before has been broken. */
export const noFalseAlarm = (mirror: Mirror, witness: Witness): Checker =>
  planChecker('health no false alarm', (plan, { before, mono }) => {
    if (!isDegraded(plan) || isDegraded(before as SeenPlan)) return null
    const real = mirror.troubles.filter(
      (trouble) =>
        Math.min(trouble.to, mono) - trouble.from >= SHORTEST_MS[trouble.kind] ||
        isFlapping(trouble, mirror, mono),
    )
    for (const { kind } of real.filter(lasts)) witness.add(`health degraded by ${kind}`)
    return real.length > 0
      ? undefined
      : `reports a degraded cluster, but nothing broke: ${plan.status?.health?.message}`
  })

export const hasBeenUpgraded = (name: string, version: string, mirror: Mirror): boolean =>
  [...mirror.plans.values()].some(
    (plan) =>
      versionOf(plan) === version &&
      membersOf(plan, mirror).some(
        (node) =>
          node.metadata.name === name &&
          isDone(node, plan) &&
          sameVersion(kubeletOf(node), version),
      ),
  )

/**
 * With `Stop`, no agent is claimed before the charts are installed, and no node while an upgraded
 * node is down or damage lasts that this version has done. That holds unless an operator
 * has requested a retry since, or the Plan has changed to a version that may be the fix: one that
 * no node runs, or one that replaces a version that some node runs. A node in progress may explain
 * what the controller sees.
 */
export function stopsWhenDegraded(mirror: Mirror): Checker {
  /** When the first node began its upgrade to each version. */
  const begun = new Map<string, number>()
  /** When each Plan was created or asked for a retry, by UID. */
  const accepted = new Map<string, number>()
  /** When each Plan changed to a possible fix, by UID and version. */
  const fixes = new Map<string, number>()
  const retryOf = (plan: SeenPlan) => plan.metadata.annotations?.['drover.io/retry']
  const isRunning = (version: string): boolean =>
    [...mirror.nodes.values()].some((node) => sameVersion(kubeletOf(node), version))
  let checks = 0

  function note(before: SeenPlan | undefined, plan: SeenPlan, mono: number): void {
    const { uid } = plan.metadata
    if (before === undefined || retryOf(before) !== retryOf(plan)) accepted.set(uid, mono)
    const [from, to] = [versionOf(before), versionOf(plan)]
    if (from !== to && (!isRunning(to) || isRunning(from))) fixes.set(`${uid} ${to}`, mono)
  }

  function wasAtWork(node: SeenNode, mono: number): boolean {
    const { taken, idleSince = 0 } = mirror.node(node.metadata.uid)
    return idleSince >= mono || (recordOf(node)?.work !== undefined && (taken?.mono ?? 0) < mono)
  }

  return {
    promise: 'health stop',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { ref, before, after, mono } = fact.write
      const upgrade = upgradeBegunBy(fact.write, mirror)
      if (upgrade !== undefined && !begun.has(upgrade.version)) begun.set(upgrade.version, mono)
      if (ref.resource === 'plans' && after !== undefined)
        note(before as SeenPlan | undefined, after as SeenPlan, mono)
      const admission = admissionOf(fact.write, mirror)
      if (admission === undefined || admission.again) return []
      const { plan, node, claimed, key } = admission
      const rules = mirror.policies.rules(plan, claimed)
      const first = begun.get(versionOf(plan))
      if (first === undefined || !rules.every(stopsOnDamage) || rules.some(isStepping)) return []
      if (sameVersion(kubeletOf(node), versionOf(plan))) return []
      checks += 1
      if ([...mirror.nodes.values()].some((other) => wasAtWork(other, claimed))) return []
      const { uid } = plan.metadata
      const fix = fixes.get(`${uid} ${versionOf(plan)}`) ?? 0
      const since = Math.max(first, accepted.get(uid) ?? 0, fix)
      const known = mirror.policies.known(claimed, NOTICE_MS)
      const damage = mirror.troubles
        .filter(({ from, to }) => from > since && from <= known && to > claimed)
        .find(
          ({ kind, name }) =>
            kind === 'damage' ||
            (kind === 'chart' && !isServer(node)) ||
            (kind === 'node' && hasBeenUpgraded(name, versionOf(plan), mirror)),
        )
      return damage === undefined
        ? []
        : [`${node.metadata.name} is taken for ${key}, although the release broke ${damage.name}`]
    },
  }
}
