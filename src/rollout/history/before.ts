/** What a record says about the nodes before the rollout. Its size does not grow with the agents. */
import { createHash } from 'node:crypto'
import { runsExactly } from '../../api/releases/version.ts'
import { type AgentsRecord, OTHER_VERSIONS, type RolloutDetails } from '../../api/state/history.ts'
import { groupedBy } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, runsRole } from '../reconcile/node.ts'

const MAX_VERSIONS = 5
const MAX_EXAMPLES = 3

/** A kubelet can report any text as its version, and write any into its node's record. */
export const boundedText = (text: string, length = 64): string =>
  text.slice(0, length).replaceAll(/[^ -~]/g, '?')

export const boundedTime = (time: string): string => formatTime(Date.parse(time))

export const rolloutID = (...parts: readonly string[]): string =>
  createHash('sha256').update(parts.join(' ')).digest('hex').slice(0, 8)

/** A former server with a leftover label counts as the agent that it is. */
export const isCurrentServer = (node: NodeView): boolean =>
  isLabeledServer(node) && (runsRole(node, 'etcd') || runsRole(node, 'controlPlane'))

export function countByVersion(
  agents: readonly NodeView[],
  versionOf: (agent: NodeView) => string,
): AgentsRecord['from'] {
  const groups = [...groupedBy(agents, versionOf)].toSorted(([, a], [, b]) => b.length - a.length)
  const rare = groups.splice(MAX_VERSIONS).flatMap(([, nodes]) => nodes)
  if (rare.length > 0) groups.push([OTHER_VERSIONS, rare])
  return groups.map(([version, nodes]) => ({
    version: boundedText(version),
    count: nodes.length,
    examples: nodes.slice(0, MAX_EXAMPLES).map(({ name }) => name),
  }))
}

export function replacedVersions({ servers, agents }: RolloutDetails, target: string): string[] {
  const isOther = (version: string): boolean => !runsExactly(version, target)
  const ofServers = servers.map(({ from }) => from).filter(isOther)
  const ofAgents = agents.from.map(({ version }) => version).filter(isOther)
  return [...new Set(ofServers.length > 0 ? ofServers : ofAgents)].slice(0, MAX_VERSIONS)
}
