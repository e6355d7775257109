/** Finds the cluster's distribution, and the version that `--to` or `--channel` stands for. */
import {
  ANNOTATION_ABORT,
  ANNOTATION_ALLOW_VERSION,
  ANNOTATION_IMAGES,
  ANNOTATION_IN_PLACE,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_PATH,
  ANNOTATION_PAUSED,
  ANNOTATION_ROLLBACK,
  ANNOTATION_ROLLBACK_ALL,
} from '../../api/names.ts'
import type { Plan, PlanSpec } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import {
  compareVersionTexts,
  type Distribution,
  DISTRIBUTION_NAMES,
  minorName,
  parseVersion,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import { formatImageList } from '../../api/state/image-list.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { type RollbackRequest, rollbackRequestOf } from '../../api/state/rollback-request.ts'
import { formatPath, pathOf, type UpgradePath } from '../../api/state/upgrade-path.ts'
import { groupedBy } from '../../base/cached.ts'
import { messageOf } from '../../base/errors.ts'
import type { Outside } from '../../base/process.ts'
import { upToFive } from '../../base/text.ts'
import { withoutPassword } from '../../base/url.ts'
import { channelOf, isBelow, minorBehind, namesVersion } from '../../rollout/public/decisions.ts'
import { isLinuxMachine, isServer, type NodeView } from '../../rollout/public/state.ts'
import { interpretAnswer } from '../../suc/channel.ts'
import { cannotUpgrade } from './error.ts'
import { parseTarget } from './parse-target.ts'
import type { ReleaseImages } from './release-images.ts'
import type { ReleaseChoice } from './release-source.ts'

export interface Target {
  /** With a channel, the version that it names now. */
  readonly version: Version
  readonly channel?: string
  /** The releases on the way. Without it, the Plans keep any path that they have. */
  readonly path?: UpgradePath | undefined
  /** The channels' releases that the version and the steps were chosen from. */
  readonly choices?: readonly ReleaseChoice[]
  /** From `--images`. */
  readonly images?: ReleaseImages | undefined
  /** From `--in-place`. Without it, Plans that already have the target keep their choice. */
  readonly inPlace?: boolean | undefined
  /** For `drover rollback`. A Plan on a channel then keeps its spec. */
  readonly rollback?: RollbackRequest
  /** For a rollback: no record shows that the cluster has run the version. */
  readonly isUnrecorded?: boolean
  /** For a rollback: the workers that the command neither checks nor waits for. */
  readonly skipped?: readonly SkippedWorker[]
  /**
   * For a rollback: the nodes whose upgrade has failed after a change, has not ended yet, or has
   * left them NotReady.
   */
  readonly unverified?: readonly string[]
}

export interface SkippedWorker {
  readonly name: string
  /** Follows the name in a sentence. */
  readonly why: string
}

/** The value of drover.io/paused that `drover rollback` sets, and that a rollback removes. */
export const PAUSED_FOR_RESTORE = 'stopped by drover rollback'

const CHANNEL_TIMEOUT_MS = 15_000

/** Windows nodes, and nodes that have not reported a version yet, do not count. */
export function distributionOf(nodes: readonly NodeView[]): Distribution {
  const groups = groupedBy(
    nodes.filter((node) => isLinuxMachine(node) && node.kubeletVersion !== ''),
    ({ kubeletVersion }) => parseVersion(kubeletVersion)?.distribution ?? kubeletVersion,
  )
  const [only] = groups.keys()
  if (groups.size === 1 && (only === 'rke2' || only === 'k3s')) return only
  const found = [...groups].map(([key, of]) => {
    const what = key === 'rke2' || key === 'k3s' ? DISTRIBUTION_NAMES[key] : key
    return `${what} on ${upToFive(of.map(({ name }) => name))}`
  })
  if (groups.has('rke2') || groups.has('k3s'))
    throw cannotUpgrade(
      `the nodes do not all run the same distribution: ${found.join('; ')}`,
      'Write a Plan for each group of nodes; see docs/plans.md',
    )
  throw cannotUpgrade(
    `the cluster runs neither RKE2 nor K3s: found ${found[0] ?? 'no Linux nodes'}`,
    'Make sure that this is the right cluster, or choose another with --context',
  )
}

/** @param wanted a version, or the name or URL of a channel */
export async function resolveTarget(
  wanted: Version | string,
  distribution: Distribution,
  outside: Outside,
  signal: AbortSignal,
): Promise<Target> {
  const target =
    typeof wanted === 'string'
      ? await fetchChannelRelease(wanted, distribution, outside, signal)
      : { version: wanted }
  const { version } = target
  if (version.distribution === distribution) return target
  throw cannotUpgrade(
    `the cluster runs ${DISTRIBUTION_NAMES[distribution]}, but ${version.text} is a version of ${DISTRIBUTION_NAMES[version.distribution]}`,
    `Choose a version or channel of ${DISTRIBUTION_NAMES[distribution]}`,
  )
}

/** The release that Plans on the target's channel take under `release.minorsBehind`. */
export async function targetBehind(
  target: Target,
  behind: number,
  nodes: readonly NodeView[],
  outside: Outside,
  signal: AbortSignal,
): Promise<Target> {
  const { version: named, channel } = target
  const minor = minorBehind(named, behind, nodes.filter(isServer))
  if (channel === undefined || minor >= named.minor) return target
  const { distribution } = named
  const spec = { channel, upgrade: { image: '' } }
  const url = channelOf({ spec }, minorName({ ...named, minor }), distribution)
  return { ...(await resolveTarget(url, distribution, outside, signal)), channel }
}

/** The URL of one of the distribution's public channels. */
export const defaultChannel = (name: string, distribution: Distribution): string =>
  channelOf({ spec: { upgrade: { image: '' } } }, name, distribution)

/** @param given the name or URL of a channel */
export async function fetchChannelRelease(
  given: string,
  distribution: Distribution,
  outside: Outside,
  signal: AbortSignal,
): Promise<Target> {
  const channel = given.includes('/') ? given : defaultChannel(given, distribution)
  const answer = await outside.get(channel, {}, CHANNEL_TIMEOUT_MS, signal).then(
    (response) => interpretAnswer(channel, response),
    (error: unknown) => ({ is: 'Failed', error: messageOf(error) }) as const,
  )
  signal.throwIfAborted()
  if (answer.is === 'Ok' && parseVersion(answer.resolved) !== undefined)
    return { version: parseTarget(answer.resolved), channel }
  const why =
    answer.is === 'Ok' ? `${answer.resolved} is not a version of RKE2 or K3s` : answer.error
  throw cannotUpgrade(
    `cannot resolve channel ${withoutPassword(channel)}: ${why}`,
    'Check the name, and that this machine can reach the channel, or name a full version with --to',
  )
}

/** A Plan's `version` takes precedence over its `channel`. */
export function specHasTarget(spec: PlanSpec, { version, channel, rollback }: Target): boolean {
  if (channel !== undefined) return spec.version === undefined && spec.channel === channel
  if (rollback !== undefined && !spec.version) return true
  return toTagForm(spec.version ?? '') === toTagForm(version.text)
}

/** The annotations that the Plan lacks for the target. Null removes one. */
export function missingAnnotations(plan: Plan, target: Target): Record<string, string | null> {
  const { rollback, version, images, path, isUnrecorded } = target
  const { annotations } = plan.metadata
  const missing: Record<string, string | null> = {}
  const list = images && formatImageList({ version: version.text, images: images.needed })
  if (list !== undefined && annotations[ANNOTATION_IMAGES] !== list)
    missing[ANNOTATION_IMAGES] = list
  if (path !== undefined && !hasPath(plan, path)) missing[ANNOTATION_PATH] = annotationFor(path)
  if (wouldAbortOutlastRequest(plan, target)) missing[ANNOTATION_ABORT] = null
  if (rollback === undefined) return { ...missing, ...inPlaceEdit(plan, target) }
  if (rollback.value !== rollbackRequestOf(plan)?.value)
    missing[ANNOTATION_ROLLBACK] = rollback.value
  const range = `${rollback.from.text}>${version.text}`
  if (rollback.includesOlder === true && annotations[ANNOTATION_ROLLBACK_ALL] !== range)
    missing[ANNOTATION_ROLLBACK_ALL] = range
  // The request blocks the bad release from now on. Only an abort of this very rollback stays.
  const isNew =
    ANNOTATION_ROLLBACK in missing ||
    compareVersionTexts(plan.status.latestVersion, version.text) === 1
  if (isNew && ANNOTATION_ABORT in annotations) missing[ANNOTATION_ABORT] = null
  if (isUnrecorded === true && !namesVersion(plan, version))
    missing[ANNOTATION_ALLOW_VERSION] = version.text
  if (annotations[ANNOTATION_PAUSED] === PAUSED_FOR_RESTORE) missing[ANNOTATION_PAUSED] = null
  return missing
}

function inPlaceEdit({ metadata, spec }: Plan, target: Target): Record<string, string | null> {
  const named = metadata.annotations[ANNOTATION_IN_PLACE]
  const { text } = target.version
  if (target.inPlace === true)
    return isSameVersion(named ?? '', text) ? {} : { [ANNOTATION_IN_PLACE]: text }
  return named === undefined || specHasTarget(spec, target) ? {} : { [ANNOTATION_IN_PLACE]: null }
}

/** The controller keeps a policy's unfinished step, and takes a new channel for one that has moved. */
function wouldAbortOutlastRequest(plan: Plan, target: Target): boolean {
  const { metadata, spec, status } = plan
  if (specHasTarget(spec, target) || !isAborted(metadata.annotations, status.latestHash))
    return false
  const releases = [...(target.path?.steps ?? []), target]
  if (releases.some(({ version }) => isSameVersion(version.text, status.latestVersion)))
    return false
  const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
  return target.channel !== undefined || (state.is === 'Ok' && state.value?.step !== undefined)
}

/** A path that says no more than the spec is not written. */
const annotationFor = (path: UpgradePath): string | null =>
  path.steps.length === 0 && path.target.revision === 'Exact' ? null : formatPath(path)

/** A path in Git may have line breaks in place of its commas. */
function hasPath(plan: Plan, path: UpgradePath): boolean {
  const stored = pathOf(plan)
  if (stored !== undefined) return formatPath(stored) === formatPath(path)
  return (plan.metadata.annotations[ANNOTATION_PATH] ?? null) === annotationFor(path)
}

export const hasTarget = (plan: Plan, target: Target): boolean =>
  specHasTarget(plan.spec, target) && Object.keys(missingAnnotations(plan, target)).length === 0

/** The field of a Plan's spec that names the target. */
export const targetField = ({ version, channel }: Target) =>
  channel === undefined ? { version: version.text } : { channel }

/** Such as `v1.35.6+rke2r1` or `channel https://…`. */
export const targetText = ({ version, channel }: Pick<PlanSpec, 'version' | 'channel'>): string =>
  version ?? (channel === undefined ? 'no version' : `channel ${withoutPassword(channel)}`)

/** Also true for a node whose version is unknown. */
export const isBehind = (node: NodeView, { version }: Target): boolean =>
  isBelow(node, version.text)
