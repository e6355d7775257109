/** Releases and the rules for them, as the judge reads them. */
import type { HistoryWrite } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Excuse } from './plans.ts'
import { type Rule, ruleFor, type SeenRelease } from './policy-seen.ts'
import { kubeletOf, recordOf, type SeenNode, type SeenPlan } from './seen.ts'
import { touchesOf } from './touch.ts'
import { minorOf, rankOf, sameVersion } from './versions.ts'

/** A node passes the point of no return toward a version that it does not run. */
export interface Upgrade {
  readonly node: SeenNode
  readonly plan: SeenPlan
  /** With `-` for `+`. */
  readonly version: string
  readonly mono: number
}

export function upgradeBegunBy(write: HistoryWrite, mirror: Mirror): Upgrade | undefined {
  if (write.ref.resource !== 'nodes') return undefined
  if (!touchesOf(write, mirror).some(({ what }) => what === 'begin')) return undefined
  const node = write.after as SeenNode
  const { plan: key = '', planUID, hash = '', adopted } = recordOf(node)?.work ?? {}
  const plan = mirror.plans.get(key)
  const version = mirror.version(key, hash)?.version ?? ''
  if (plan === undefined || plan.metadata.uid !== planUID || adopted === true) return undefined
  return rankOf(version) === 0 || sameVersion(version, kubeletOf(node))
    ? undefined
    : { node, plan, version, mono: write.mono }
}

export const channelOf = ({ spec }: SeenPlan): string | undefined =>
  spec.version === undefined ? spec.channel : undefined

export const versionOf = (plan: SeenPlan | undefined): string => plan?.status?.latestVersion ?? ''

/** Parts of the Plan's state. */
export const stateOf = (
  plan: SeenPlan | undefined,
): { readonly step?: unknown; readonly qualified?: unknown } =>
  JSON.parse(plan?.metadata.annotations?.['drover.io/rollout'] ?? '{}')

export const releaseOf = (rule: Rule): SeenRelease =>
  (rule.kind === 'policy' ? rule.policy.spec?.release : undefined) ?? {}

export const isStepping = (rule: Rule): boolean =>
  rule.kind === 'policy' && rule.policy.spec?.versionPath?.stepThroughMinors === true

export const stopsOnDamage = (rule: Rule): boolean =>
  rule.kind === 'policy' && rule.policy.spec?.health?.onDegraded === 'Stop'

export const isBlocked = ({ block = [] }: SeenRelease, version: string): boolean =>
  block.some((one) => sameVersion(one, version) || version.startsWith(`${one}-`))

/** Returns true for the target itself, and for what may be a step on the way to it. */
export const leadsTo = (version: string, target: string): boolean =>
  sameVersion(version, target) || (rankOf(version) > 0 && minorOf(version) < minorOf(target))

/**
 * The channel whose releases the Plan is to take now: its own, or that of an earlier minor version.
 */
export function followedBy(plan: SeenPlan, mirror: Mirror): string {
  const url = channelOf(plan) ?? ''
  const { minorsBehind = 0 } = releaseOf(ruleFor(plan, mirror.policies.now.values()))
  const named = minorOf(mirror.channels.last(url)?.version ?? '')
  const minor = Math.max(
    named - minorsBehind,
    ...[...mirror.nodes.values()].map((node) => minorOf(kubeletOf(node))),
  )
  return minor >= named ? url : url.replace(/[^/]*$/, `v1.${minor % 1000}`)
}

/**
 * Why the Plan may not install its version, or the one that it is stepping toward. Whether it
 * should have taken another release is for release-ends.ts to judge.
 */
export function releaseExcuse(plan: SeenPlan, mirror: Mirror): Excuse | undefined {
  const rule = ruleFor(plan, mirror.policies.now.values())
  const url = followedBy(plan, mirror)
  const targets = mirror.channels.stretches
    .filter((one) => isStepping(rule) && one.url === url && leadsTo(versionOf(plan), one.version))
    .map(({ version }) => version)
  const versions = [versionOf(plan), ...targets]
  if (versions.some((one) => isBlocked(releaseOf(rule), one))) return 'blockedRelease'
  const isWithdrawn = (one: string) =>
    mirror.channels.mayBeWithdrawn(one) && mirror.channels.last(url)?.version !== one
  return channelOf(plan) !== undefined && versions.some(isWithdrawn) ? 'withdrawn' : undefined
}
