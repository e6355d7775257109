/** Checks that a Plan's version, channel and images fit together. */
import { classify, isKnownImage } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { RolloutPolicy } from '../../api/policy/policy.ts'
import {
  type Distribution,
  DISTRIBUTION_NAMES,
  parseVersion,
  toTagForm,
} from '../../api/releases/version.ts'
import { faultAt, useValue } from '../../api/schema/fault.ts'
import { suggestVersion, suggestVersionChange } from '../../api/schema/suggest.ts'
import { imageBasename, parseImage } from '../../kube/objects/image.ts'
import { requireImageMatchesVersion } from '../../rollout/public/decisions.ts'
import { isPlaceholder, unchecked, type ValidationFinding, withCode } from './finding.ts'

const SUFFIXES = { rke2: '+rke2r1', k3s: '+k3s1' }

/** The distribution that a known upgrade image installs. */
export function distributionOfImage(image: string): Distribution | undefined {
  if (!isKnownImage(image)) return undefined
  return imageBasename(image).includes('k3s') ? 'k3s' : 'rke2'
}

export function targetProblems(plan: Plan): readonly ValidationFinding[] {
  const { version, upgrade } = plan.spec
  const distribution = classify(plan).installs ? distributionOfImage(upgrade.image) : undefined
  if (distribution === undefined) return []
  if (isPlaceholder(version)) return [unchecked(['spec', 'version'])]
  const mismatches = otherDistributions(plan, distribution)
  return [
    ...versionFormat(plan, distribution),
    ...(mismatches.length > 0 ? mismatches : pinnedImage(plan)),
  ]
}

function versionFormat({ spec }: Plan, distribution: Distribution): readonly ValidationFinding[] {
  const { version } = spec
  if (version === undefined) return []
  const { tag, digest } = parseImage(spec.upgrade.image) ?? {}
  const isPinned = tag !== undefined || digest !== undefined
  const isRelease = parseVersion(version) !== undefined
  if (isRelease && (isPinned || version.startsWith('v'))) return []
  const guess = suggestVersion(version, distribution)
  // With a pinned image, the version may be just a name for the rollout.
  if (isPinned && guess === undefined) return []
  const effect = isPinned
    ? 'so Drover would skip its version checks'
    : `so the image tag ${toTagForm(version)} probably does not exist`
  const problem = isRelease
    ? 'does not start with "v"'
    : `is not a full ${DISTRIBUTION_NAMES[distribution]} version`
  const fix = useValue(guess) ?? `Use a version such as v1.33.4${SUFFIXES[distribution]}`
  return withCode('VersionFormat', [
    faultAt(['spec', 'version'], `${JSON.stringify(version)} ${problem}, ${effect}`, fix),
  ])
}

function otherDistributions({ spec }: Plan, own: Distribution): readonly ValidationFinding[] {
  const { version, channel = '', prepare } = spec
  const host = /^https?:\/\/update\.(rke2|k3s)\.io\//.exec(channel)?.[1] as Distribution | undefined
  const fields = [
    version === undefined
      ? { path: ['spec', 'channel'], other: host }
      : { path: ['spec', 'version'], other: parseVersion(version)?.distribution },
    { path: ['spec', 'prepare', 'image'], other: distributionOfImage(prepare?.image ?? '') },
  ]
  return fields.flatMap(({ path, other = own }) =>
    other === own
      ? []
      : withCode('DistributionMismatch', [
          faultAt(
            path,
            `is for ${DISTRIBUTION_NAMES[other]}, but spec.upgrade.image installs ${DISTRIBUTION_NAMES[own]}`,
            "Use the cluster's distribution in both",
          ),
        ]),
  )
}

function pinnedImage(plan: Plan): readonly ValidationFinding[] {
  const { version, channel, upgrade } = plan.spec
  const path = ['spec', 'upgrade', 'image']
  if (version !== undefined) {
    const found = requireImageMatchesVersion({ installs: true, plan, version: toTagForm(version) })
    return found === undefined
      ? []
      : [{ code: 'ImageVersionMismatch', path, message: found.message }]
  }
  const { tag = '' } = parseImage(upgrade.image) ?? {}
  if (channel === undefined || parseVersion(tag) === undefined) return []
  const problem = `is pinned to ${tag}, so the Plan is blocked when its channel has another version`
  return withCode('PinnedImage', [faultAt(path, problem, 'Remove the tag')])
}

/** `FROM -> TO` is read with the `-` as part of the first version, so it allows nothing. */
export function allowedStepProblems({ spec }: RolloutPolicy): readonly ValidationFinding[] {
  return spec.versionPath.allow.flatMap(({ from, to }, index) =>
    // A vendor's kubelet may report a version that names no distribution.
    /^[\w.-]+\w$/.test(from) && parseVersion(to) !== undefined
      ? []
      : withCode('VersionFormat', [
          faultAt(
            ['spec', 'versionPath', 'allow', index],
            'can never match, because it is not two full versions in the form FROM>TO',
            useValue(suggestVersionChange(`${from.replace(/ *[-=]$/, '')}>${to}`)),
          ),
        ]),
  )
}
