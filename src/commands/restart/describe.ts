/** What the confirmation of a restart says. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { plural, upToFive } from '../../base/text.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import {
  hasCompleteCondition,
  isLabeledServer,
  isTrustedApiServer,
  isTrustedEtcdMember,
  type NodeView,
} from '../../rollout/public/state.ts'
import type { Concern } from '../check/draw-concerns.ts'
import { type Consequences, drainText } from '../../operate/execution/describe.ts'
import { changingNodesRows } from '../../operate/execution/describe-nodes.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { asConcerns, type Confirmation } from '../upgrade/confirmation.ts'
import type { RestartPreview } from './preview.ts'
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

export function restartConfirmation(
  proposal: RestartProposal,
  inventory: Inventory,
  preview: RestartPreview,
  findings: readonly Concern[],
): Confirmation {
  const { plan, nodes } = proposal
  const pods = plan.spec.drain === undefined ? 'cordon only' : 'drain'
  const names: LabeledRow[] = nodes.length < inventory.nodes.length ? [['', namesOf(nodes)]] : []
  const consequences = asConcerns(restartConsequences(proposal, inventory))
  return {
    operation: OPERATIONS.restart,
    subject: (cluster) => `Restart ${plural(nodes.length, 'node')} of ${cluster}`,
    path: [],
    rows: [
      ...changingNodesRows([{ plan, nodes, pods }], inventory.nodes),
      ...names,
      ...preview.rows,
    ],
    concerns: [...consequences, ...preview.concerns, ...findings],
  }
}

function restartConsequences(proposal: RestartProposal, inventory: Inventory): Consequences {
  const { plan, previous, rules, nodes, leftOut } = proposal
  const notes = [
    'Each service restarts with the configuration that is on its machine by then.',
    ...(plan.spec.drain === undefined
      ? ['Pods keep running, and may be unready for a moment.']
      : drainText([proposal])),
  ]
  const risks = [
    'Drover takes no backup, and cannot put an earlier configuration back. If a node does not start, the restart stops, and you must repair that machine.',
  ]
  if (interruptsApi(nodes, inventory))
    risks.push(
      'The cluster has too few servers to keep the Kubernetes API available while one of them is down.',
    )
  if (rules.policy !== undefined)
    notes.push(
      `RolloutPolicy ${rules.policy.name} applies, except for its waves and their approvals, its release rules and its tolerance of failures.`,
    )
  if (plan.spec.window !== undefined)
    notes.push('The window of the Plans that upgrade these nodes applies.')
  if (leftOut.length > 0)
    notes.push(
      `These nodes are excluded by their label, or are not Linux machines with RKE2 or K3s: ${namesOf(leftOut)}.`,
    )
  if (previous !== undefined && !hasCompleteCondition(previous.status.conditions))
    notes.push('This replaces the last restart, which has stopped, and starts over.')
  return { notes, risks }
}

function interruptsApi(restarted: readonly NodeView[], { nodes }: Inventory): boolean {
  if (restarted.some(isTrustedEtcdMember) && nodes.filter(isTrustedEtcdMember).length < 3)
    return true
  return restarted.some(isTrustedApiServer) && nodes.filter(isTrustedApiServer).length < 2
}
