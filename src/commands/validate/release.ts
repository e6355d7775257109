/** Checks that a policy's `release` does what it says for the Plans that it applies to. */
import { ANNOTATION_ROLLBACK } from '../../api/names.ts'
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { RolloutPolicy } from '../../api/policy/policy.ts'
import { hasReleaseRules, isBlocked, isSameVersion } from '../../api/policy/release.ts'
import { DISTRIBUTION_NAMES, parseVersion } from '../../api/releases/version.ts'
import { faultAt, type FieldPath } from '../../api/schema/fault.ts'
import { rollbackRequestOf } from '../../api/state/rollback-request.ts'
import { type Code, isPlaceholder, type ValidationFinding } from './finding.ts'
import { roleOf } from './roles.ts'
import { distributionOfImage } from './targets.ts'

/** A Plan with the policy that applies to it. */
export interface Governed {
  readonly plan: Plan
  readonly policy: RolloutPolicy | undefined
}

const finding = (code: Code, path: FieldPath, problem: string, fix: string): ValidationFinding => ({
  code,
  ...faultAt(path, problem, fix),
})

const installs = (plan: Plan): boolean => classify(plan).installs

/** `spec.version` takes precedence. */
const channelOf = ({ spec }: Plan): string | undefined => (spec.version ? undefined : spec.channel)

/** @param plans the Plans that the policy applies to */
export function policyReleaseProblems(
  policy: RolloutPolicy,
  plans: readonly Plan[],
): readonly ValidationFinding[] {
  return [
    ...unusedRules(policy, plans),
    ...unmatchedBlocks(policy, plans),
    ...missingSteps(policy, plans),
    ...misplacedSoak(policy),
  ]
}

const LONG_SOAK_MS = 12 * 3_600_000

/** Two spaces less turn `release.soak` into `soak`, which is a field too. */
function misplacedSoak({ spec }: RolloutPolicy): readonly ValidationFinding[] {
  if (!hasReleaseRules(spec.release) || spec.release.soakMs !== undefined) return []
  if ((spec.soakMs ?? 0) < LONG_SOAK_MS) return []
  return [
    finding(
      'SoakAfterEachNode',
      ['spec', 'soak'],
      'is a wait after each node, and qualifies no version',
      'To wait once, after the whole rollout, move it to spec.release.soak',
    ),
  ]
}

function unusedRules(
  { spec }: RolloutPolicy,
  plans: readonly Plan[],
): readonly ValidationFinding[] {
  if (plans.length === 0 || plans.some((plan) => !plan.spec.version)) return []
  const { minAgeMs: minAge, staggerMs: stagger, minorsBehind } = spec.release
  return Object.entries({ minAge, stagger, minorsBehind })
    .filter(([, value]) => value > 0)
    .map(([field]) =>
      finding(
        'ReleaseRuleUnused',
        ['spec', 'release', field],
        "has no effect, because all of the policy's Plans set spec.version",
        'Use spec.channel in the Plans instead, or remove the field',
      ),
    )
}

function unmatchedBlocks(
  { spec }: RolloutPolicy,
  plans: readonly Plan[],
): readonly ValidationFinding[] {
  // Versions of other software can have any form.
  if (!plans.every(installs)) return []
  const installed = plans.map((plan) => distributionOfImage(plan.spec.upgrade.image))
  return spec.release.block.flatMap((entry, index) => {
    const never = (why: string, fix: string) =>
      finding('BlockNeverMatches', ['spec', 'release', 'block', index], why, fix)
    const { distribution } = parseVersion(entry) ?? {}
    if (distribution !== undefined)
      return plans.length === 0 || installed.includes(distribution)
        ? []
        : never(
            `is a release of ${DISTRIBUTION_NAMES[distribution]}, which none of the policy's Plans installs`,
            'Correct the suffix, or remove it to block the version in both distributions',
          )
    const lacksOnlySuffix = parseVersion(`${entry}+k3s1`) !== undefined
    if (lacksOnlySuffix || (plans.length === 0 && !/^v?1\.\d\d(?!\d)/.test(entry))) return []
    return never(
      `${JSON.stringify(entry)} matches no release of RKE2 or K3s`,
      'Use a version such as v1.35.6. To avoid a whole minor version, follow an earlier channel',
    )
  })
}

/** Only under `release`, because SUC's own example follows `stable` without a policy. */
function missingSteps(
  { spec }: RolloutPolicy,
  plans: readonly Plan[],
): readonly ValidationFinding[] {
  const follower = plans.find(
    (plan) => installs(plan) && /\/(stable|latest|testing)\/*([?#]|$)/.test(channelOf(plan) ?? ''),
  )
  if (follower === undefined || spec.versionPath.stepThroughMinors) return []
  if (!hasReleaseRules(spec.release)) return []
  return [
    {
      code: 'ChannelMaySkipMinor',
      path: ['spec', 'release'],
      message:
        `the channel of Plan ${follower.metadata.name} moves to new minor versions, and the ` +
        'Plan is blocked once it is two ahead of the cluster',
      fix: 'Set spec.versionPath.stepThroughMinors to true',
    },
  ]
}

export function planReleaseProblems(
  own: Governed,
  all: readonly Governed[],
): readonly ValidationFinding[] {
  return [...blockedPin(own), ...rolledBackPin(own), ...unfitChannel(own), ...otherRules(own, all)]
}

function rolledBackPin({ plan }: Governed): readonly ValidationFinding[] {
  const request = rollbackRequestOf(plan)
  if (request === undefined || !isSameVersion(request.from.text, plan.spec.version ?? '')) return []
  return [
    finding(
      'ReleaseBlocked',
      ['spec', 'version'],
      `is the release that annotation ${ANNOTATION_ROLLBACK} blocks, so no node is changed`,
      `To roll back, set it to ${request.to.text}. To install it again, remove the annotation`,
    ),
  ]
}

function blockedPin({ plan: { spec }, policy }: Governed): readonly ValidationFinding[] {
  if (policy === undefined || !isBlocked(policy.spec.release, spec.version ?? '')) return []
  return [
    finding(
      'ReleaseBlocked',
      ['spec', 'version'],
      `is listed in spec.release.block of RolloutPolicy ${policy.metadata.name}, so no node is upgraded to it`,
      'Choose another version, or remove it from the list',
    ),
  ]
}

function unfitChannel({ plan, policy }: Governed): readonly ValidationFinding[] {
  const channel = channelOf(plan)
  if (!policy?.spec.release.minorsBehind || !installs(plan) || isPlaceholder(channel)) return []
  if (channel === undefined || !URL.canParse(channel)) return []
  const path = new URL(channel).pathname.replace(/\/+$/, '')
  const rule = `spec.release.minorsBehind of RolloutPolicy ${policy.metadata.name}`
  const problem = /\/v\d+\.\d+$/.test(path)
    ? `is for one minor version, so ${rule} keeps the cluster from ever reaching it`
    : path === '' || /\/releases\/(latest|tag\/[^/]+)$/.test(path)
      ? `has no channels such as v1.34 beside it, which ${rule} needs`
      : undefined
  if (problem === undefined) return []
  const fix = 'Use a URL that ends in /channels/stable, or remove minorsBehind'
  return [finding('MinorsBehindUnusable', ['spec', 'channel'], problem, fix)]
}

/** Reported once, on the agents' Plan. */
function otherRules(own: Governed, all: readonly Governed[]): readonly ValidationFinding[] {
  const channel = channelOf(own.plan)
  if (channel === undefined || !installs(own.plan) || roleOf(own.plan) === 'server') return []
  return all
    .filter(({ plan }) => installs(plan) && roleOf(plan) === 'server')
    .filter(({ plan }) => channelOf(plan) === channel)
    .flatMap((servers) => {
      const fields = [
        ...(minorsBehindOf(own) === minorsBehindOf(servers) ? [] : ['minorsBehind']),
        ...(blocksAll(own, servers) && blocksAll(servers, own) ? [] : ['block']),
      ]
      return fields.length === 0
        ? []
        : finding(
            'ReleaseRulesDiffer',
            ['spec', 'channel'],
            `Plan ${servers.plan.metadata.name} follows the same channel with another ` +
              `release.${fields.join(' and release.')}, so the two can choose different versions`,
            "Give both Plans' RolloutPolicies the same values",
          )
    })
    .slice(0, 1)
}

const minorsBehindOf = ({ policy }: Governed): number => policy?.spec.release.minorsBehind ?? 0

const blocksAll = (governed: Governed, other: Governed): boolean =>
  (other.policy?.spec.release.block ?? []).every(
    (entry) => governed.policy !== undefined && isBlocked(governed.policy.spec.release, entry),
  )
