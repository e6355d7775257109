/** Notes when a feature takes effect, and which others have done so on the same request. */
import type { OperatedCluster } from './cluster.ts'
import { isUnrepaired } from './damage.ts'
import type { NodeStart } from './ledger.ts'
import { type Feature, pairsAmong } from './pairs.ts'
import { PATH_ANNOTATION, RESTART_PLAN, writtenPlan } from './plans.ts'
import { isUnfinished, isUpgradeUnfinished, requestedAt, targetOf } from './requests.ts'
import { lastOpening } from './time.ts'
import { minorNumber } from './versions.ts'

/** A node that is cordoned this soon after the window opens has waited for it. */
const AFTER_OPENING_MS = 8000

export function noteEffect(cluster: OperatedCluster, ...features: Feature[]): void {
  if (!isUnfinished(cluster)) return
  // A restart meets the features of an upgrade only if it interrupts that upgrade.
  const plan = isUpgradeUnfinished(cluster) ? 'server-plan' : RESTART_PLAN
  const request = `${plan} ${requestedAt(cluster, plan)}`
  const effects = new Set([...(cluster.effects.get(request) ?? []), ...features])
  if (cluster.harms.damage.some((found) => found.kind === 'Applications' && isUnrepaired(found)))
    effects.add('broken applications')
  cluster.effects.set(request, [...effects])
}

export function featuresOfStart(cluster: OperatedCluster, start: NodeStart): Feature[] {
  const features: Feature[] = []
  if (hasWaitedForWindow(cluster, start)) features.push('window')
  if (start.plan === RESTART_PLAN) return [...features, 'restart']
  const plan = writtenPlan(cluster.sandbox, start.plan)
  if (plan?.spec.channel !== undefined) features.push('channel')
  const target = targetOf(cluster, start.plan)?.version ?? start.version
  if (!start.isOneWay || minorNumber(start.version) >= minorNumber(target)) return features
  if (plan?.metadata.annotations?.[PATH_ANNOTATION]?.includes(start.version))
    features.push('listed steps')
  else if (cluster.hasSteppingPolicy) features.push('policy steps')
  return features
}

function hasWaitedForWindow(cluster: OperatedCluster, { plan, cordonedAt }: NodeStart): boolean {
  const opening = lastOpening(cordonedAt)
  const wasDue = (requestedAt(cluster, plan) ?? opening) < opening
  return cluster.hasWindows && wasDue && cordonedAt < opening + AFTER_OPENING_MS
}

export const pairsMet = ({ effects }: OperatedCluster): string[] => [
  ...new Set([...effects.values()].flatMap((features) => pairsAmong(features))),
]
