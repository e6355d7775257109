/** `spec.release` of a RolloutPolicy: which release a Plan takes, and when. */
import * as f from './policy-fields.ts'
import { toTagForm } from '../releases/version.ts'
import type { Track } from '../state/plan-state.ts'

const VERSION = /^[A-Za-z0-9][-+._A-Za-z0-9]*$/

const MAX_VERSION_LENGTH = 63

/** The text could stand in `release.block`. */
export const isVersionName = (text: string): boolean =>
  text.length <= MAX_VERSION_LENGTH && VERSION.test(text)

const version = f.checked(
  f.textWithin({ maxLength: MAX_VERSION_LENGTH, pattern: VERSION.source }),
  (value) => VERSION.test(value),
  'must be a version such as v1.35.6+rke2r1',
)

export const release = f.group({
  minAge: f.duration(
    'How long this cluster must have seen a release in the channel before the release can ' +
      'start, such as 168h. A Plan takes the newest release that is old enough. Does not apply ' +
      'to Plans that set spec.version. Defaults to 0s.',
    { default: '0s', as: 'minAgeMs' },
  ),
  stagger: f.duration(
    'Longest additional wait after minAge. Each cluster waits for a share of this time that ' +
      'depends on the cluster and the release, so that clusters with the same policy do not ' +
      'start together. Defaults to 0s.',
    { default: '0s', as: 'staggerMs' },
  ),
  minorsBehind: f.integer(0, 3)(
    "Number of minor versions to stay behind the Plan's channel. With 1, if the channel " +
      'returns a v1.35 release, the Plan follows the channel v1.34 of the same server. A ' +
      'cluster that already runs a newer minor version keeps getting its patch releases. ' +
      'Applies only to channels of RKE2 and K3s. Between 0 and 3. Defaults to 0.',
    { default: 0 },
  ),
  block: f.list(version, { ...f.ATOMIC, maxItems: 100 })(
    'Versions that no node is upgraded to, such as v1.35.6+rke2r1. A version without a ' +
      'suffix, such as v1.35.6, blocks all its RKE2 and K3s releases. Also applies to Plans ' +
      'that set spec.version. At most 100 versions are allowed.',
    { default: [] },
  ),
  soak: f.duration(
    'How long the cluster must stay healthy after the Plan is complete for the version to ' +
      'be qualified. Until then, the Plan is not Ready, and takes no newer release from its ' +
      'channel unless the cluster is unhealthy. If unset, versions are not qualified.',
    { as: 'soakMs' },
  ),
})

export type ReleaseSpec = f.TypeOf<typeof release>

/** Whether the policy has a say in which release a Plan takes, or when. */
export const hasReleaseRules = (spec: ReleaseSpec): boolean =>
  spec.minAgeMs + spec.staggerMs + spec.minorsBehind + spec.block.length > 0 ||
  spec.soakMs !== undefined

/** People write a version with or without its `v`, and with `+` or `-`. */
const comparable = (text: string): string => toTagForm(text).replace(/^v(?=\d)/, '')

export const isSameVersion = (a: string, b: string): boolean => comparable(a) === comparable(b)

export function isBlocked({ block }: Pick<ReleaseSpec, 'block'>, text: string): boolean {
  const withoutSuffix = text.replace(/[+-](?:rke2r|k3s)\d+$/, '')
  return block.some(
    (blocked) => isSameVersion(blocked, text) || isSameVersion(blocked, withoutSuffix),
  )
}

export const hasWithdrawn = (channel: Track | undefined, text: string): boolean =>
  channel?.seen?.some(
    (sighting) => sighting.withdrawnAt !== undefined && isSameVersion(sighting.version, text),
  ) === true

/** The value of the annotation drover.io/start. */
export interface StartRequest {
  readonly version: string
  /** The release still waits for a maintenance window. */
  readonly inWindow: boolean
}

const IN_WINDOW = '/window'

export const formatStartRequest = ({ version: text, inWindow }: StartRequest): string =>
  inWindow ? `${text}${IN_WINDOW}` : text

/** A suffix such as `@1766780000` only makes a repeated request differ from the earlier one. */
export function parseStartRequest(text: string): StartRequest {
  const value = text.replace(/@\d+$/, '')
  const inWindow = value.endsWith(IN_WINDOW)
  return { version: inWindow ? value.slice(0, -IN_WINDOW.length) : value, inWindow }
}
