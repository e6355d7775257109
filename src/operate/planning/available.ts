/** Lists the releases that a cluster can upgrade to next. */
import { isBlocked } from '../../api/policy/release.ts'
import { revisionWithImage } from '../../api/releases/revisions.ts'
import {
  compareToTarget,
  type Distribution,
  minorName,
  type Order,
  parseVersion,
  type Version,
} from '../../api/releases/version.ts'
import { withDeadline } from '../../base/abort.ts'
import type { Process } from '../../base/process.ts'
import { shellCommand } from '../../base/shell.ts'
import { isKubeletTooOld, isOvertaken, serverVersions } from '../../rollout/public/decisions.ts'
import { isLabeledServer, isLinuxMachine, type NodeView } from '../../rollout/public/state.ts'
import { interpretAnswer } from '../../suc/channel.ts'
import { versionsOf } from './checked-upgrade.ts'
import { choiceText, obtainable, type ReleaseSource } from './release-source.ts'
import { withEtcdSteps } from './steps.ts'
import { defaultChannel } from './target.ts'

/** In an air gap, a request may get no response at all. */
const CHANNEL_MS = 2_000

export type ChannelLookup =
  | { readonly is: 'Release'; readonly version: Version }
  /** The minor version has no release yet. */
  | { readonly is: 'None' }
  | { readonly is: 'Unreachable' }

export async function askBriefly(
  name: string,
  distribution: Distribution,
  { clock, outside }: Process,
  signal: AbortSignal,
): Promise<ChannelLookup> {
  const url = defaultChannel(name, distribution)
  const response = await withDeadline(clock, CHANNEL_MS, signal, (limited) =>
    outside.get(url, {}, CHANNEL_MS, limited),
  ).catch(() => undefined)
  signal.throwIfAborted()
  if (response === undefined) return { is: 'Unreachable' }
  if (response.status === 404) return { is: 'None' }
  const answer = interpretAnswer(url, response)
  if (answer.is === 'Failed') return { is: 'Unreachable' }
  const version = parseVersion(answer.resolved)
  const isRelease =
    version?.distribution === distribution &&
    minorName(version) === name &&
    version.pre.length === 0
  return isRelease ? { is: 'Release', version } : { is: 'None' }
}

export interface Listing {
  /** What the user runs with a version, such as `drover check`. */
  readonly command: string
  /** That command adds the step that etcd needs. */
  readonly takesSteps: boolean
}

/** Returns the lines to print; none if the nodes run neither RKE2 nor K3s. */
export async function availableText(
  source: ReleaseSource,
  listing: Listing,
  process: Process,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { nodes } = source
  const servers = nodes.filter(isLabeledServer)
  const [oldest] = versionsOf(servers.length > 0 ? servers : nodes)
  if (oldest === undefined) return []
  const ask = (minor: number): Promise<ChannelLookup> =>
    askBriefly(minorName({ ...oldest, minor }), oldest.distribution, process, signal)
  const [patch, minor] = await Promise.all([ask(oldest.minor), ask(oldest.minor + 1)])
  const describe = (answer: ChannelLookup): string => {
    if (answer.is === 'None') return 'none released yet'
    if (answer.is === 'Unreachable') return 'unknown, because the release channel did not respond'
    const { version } = obtainable(answer.version, source)
    return offer(revisionWithImage(version, source.revisions), source, listing)
  }
  const choices = [patch, minor].flatMap((answer) =>
    answer.is === 'Release' ? obtainable(answer.version, source) : [],
  )
  const [first] = choices.flatMap(({ version }) => stepForEtcd(version, source) ?? [])
  return [
    `The oldest server runs ${oldest.text}.`,
    ...(first === undefined ? [] : [`  First, for etcd:     ${offer(first, source, listing)}`]),
    `  Newest patch:        ${describe(patch)}`,
    `  Next minor version:  ${describe(minor)}`,
    ...(first !== undefined && listing.takesSteps
      ? ['Each command takes the step for etcd if it needs it.']
      : []),
    ...choices.flatMap(choiceText),
  ]
}

/** The command for the version, or why the version checks would refuse it. */
function offer(version: Version, source: ReleaseSource, { command, takesSteps }: Listing): string {
  const { text } = version
  const nodes = source.nodes.filter(isLinuxMachine)
  const comparing = (order: Order): NodeView[] =>
    nodes.filter(({ kubeletVersion }) => compareToTarget(kubeletVersion, text) === order)
  if (comparing(-1).length === 0) return 'already installed'
  if (comparing(1).some(isLabeledServer)) return `${text}, but a server is already newer`
  if (isBlocked({ block: source.blocked }, text))
    return `${text}, but it is blocked or was rolled back`
  const step = stepForEtcd(version, source)
  if (step !== undefined && (!takesSteps || isOvertaken(step, serverVersions(nodes))))
    return `${text}, after the step for etcd`
  const isNewMinor = serverVersions(nodes).every(({ minor }) => minor < version.minor)
  if (!takesSteps && isNewMinor && nodes.some((node) => isKubeletTooOld(node, version)))
    return `${text}, after the agents have caught up`
  return shellCommand(command, [], { '--to': text })
}

/** The release that etcd needs before it can take the version. */
const stepForEtcd = (version: Version, source: ReleaseSource): Version | undefined =>
  withEtcdSteps([], version, source)[0]?.version
