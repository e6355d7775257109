/** Lists the releases that a cluster can upgrade to next. */
import { preparingReleases, skippedEtcd } from '../../api/etcd-version.ts'
import {
  compareToTarget,
  compareVersions,
  type Distribution,
  minorName,
  parseVersion,
  type Version,
} from '../../api/version.ts'
import { withDeadline } from '../../base/abort.ts'
import type { Process } from '../../base/process.ts'
import { shellCommand } from '../../base/shell.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { isLinuxMachine, isServer, isTrustedEtcdMember } from '../../rollout/reconcile/node.ts'
import { interpretAnswer } from '../../suc/channel.ts'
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
  if (!answer.ok) return { is: 'Unreachable' }
  const version = parseVersion(answer.resolved)
  const isRelease =
    version?.distribution === distribution &&
    minorName(version) === name &&
    version.pre.length === 0
  return isRelease ? { is: 'Release', version } : { is: 'None' }
}

/**
 * Returns the lines to print; none if the nodes run neither RKE2 nor K3s.
 * @param command what the user runs with a version, such as `drover check`
 */
export async function availableText(
  nodes: readonly NodeView[],
  command: string,
  process: Process,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const servers = nodes.filter(isServer)
  const [oldest] = (servers.length > 0 ? servers : nodes)
    .flatMap(({ kubeletVersion }) => parseVersion(kubeletVersion) ?? [])
    .toSorted(compareVersions)
  if (oldest === undefined) return []
  const ask = (minor: number): Promise<ChannelLookup> =>
    askBriefly(minorName({ ...oldest, minor }), oldest.distribution, process, signal)
  const [patch, minor] = await Promise.all([ask(oldest.minor), ask(oldest.minor + 1)])
  const describe = (answer: ChannelLookup): string => {
    if (answer.is === 'None') return 'none released yet'
    if (answer.is === 'Unreachable') return 'unknown, because the release channel did not respond'
    const { text } = answer.version
    const isAhead = nodes.some(
      (node) => isLinuxMachine(node) && compareToTarget(node.kubeletVersion, text) === -1,
    )
    return isAhead ? shellCommand(command, [], { '--to': text }) : 'already installed'
  }
  const first =
    nodes.filter(isTrustedEtcdMember).length > 1 ? stepForEtcd(oldest, patch) : undefined
  return [
    `The oldest server runs ${oldest.text}.`,
    ...(first === undefined
      ? []
      : [`  First, for etcd:     ${describe({ is: 'Release', version: first })}`]),
    `  Newest patch:        ${describe(patch)}`,
    `  Next minor version:  ${describe(minor)}`,
  ]
}

/** The release that etcd needs before it can take even the newest patch. */
function stepForEtcd(current: Version, patch: ChannelLookup): Version | undefined {
  const risk = patch.is === 'Release' ? skippedEtcd(current, patch.version) : undefined
  return risk?.severity === 'Blocks' ? preparingReleases(risk, current)[0] : undefined
}
