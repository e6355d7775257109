/** What the confirmation of a restart says. */
import { plural, upToFive } from '../../base/text.ts'
import {
  hasCompleteCondition,
  isLabeledServer,
  isTrustedApiServer,
  isTrustedEtcdMember,
  type NodeView,
} from '../../rollout/public/state.ts'
import { drainText } from '../shared/execution/describe.ts'
import type { Inventory } from '../shared/planning/inventory.ts'
import type { RestartProposal } from './propose.ts'

const namesOf = (nodes: readonly NodeView[]): string => upToFive(nodes.map(({ name }) => name))

export function restartedNodesText({ nodes }: RestartProposal): string[] {
  const roles = {
    server: nodes.filter(isLabeledServer),
    agent: nodes.filter((node) => !isLabeledServer(node)),
  }
  return Object.entries(roles)
    .filter(([, members]) => members.length > 0)
    .map(([role, members]) => `  ${plural(members.length, role)}: ${namesOf(members)}`)
}

export function restartConsequences(proposal: RestartProposal, inventory: Inventory): string[] {
  const { plan, previous, rules, nodes, leftOut } = proposal
  const sentences = [
    'The service restarts on one node at a time, servers first, with the configuration that is on that machine by then. The first failure stops the restart.',
    plan.spec.drain === undefined
      ? 'Each node is cordoned, but not drained. Its pods keep running, and may be unready for a moment.'
      : ['Each node is drained first.', ...drainText([proposal])].join(' '),
    'Drover takes no backup, and cannot put an earlier configuration back. If a node does not start, you must repair it on the machine.',
  ]
  if (interruptsApi(nodes, inventory))
    sentences.push(
      'The cluster has too few servers to keep the Kubernetes API available while one of them is down.',
    )
  if (rules.policy !== undefined)
    sentences.push(
      `RolloutPolicy ${rules.policy.name} applies, except for its waves and their approvals, its release rules and its tolerance of failures.`,
    )
  if (plan.spec.window !== undefined)
    sentences.push('The window of the Plans that upgrade these nodes applies.')
  if (leftOut.length > 0)
    sentences.push(
      `These nodes are excluded by their label, or are not Linux machines with RKE2 or K3s: ${namesOf(leftOut)}.`,
    )
  if (previous !== undefined && !hasCompleteCondition(previous.status.conditions))
    sentences.push('This replaces the last restart, which has stopped, and starts over.')
  return sentences
}

function interruptsApi(restarted: readonly NodeView[], { nodes }: Inventory): boolean {
  if (restarted.some(isTrustedEtcdMember) && nodes.filter(isTrustedEtcdMember).length < 3)
    return true
  return restarted.some(isTrustedApiServer) && nodes.filter(isTrustedApiServer).length < 2
}
