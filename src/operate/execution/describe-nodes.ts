/** The rows of a confirmation that say which nodes change, and how. */
import { groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { isServer, type NodeView } from '../../rollout/public/state.ts'
import type { PlanChange, UpgradeProposal } from '../planning/propose.ts'

/** The keys are the words for a Plan in a dry run. */
const POD_HANDLING = {
  drain: 'drained',
  'drain in each step': 'drained in each step',
  'drain only for a minor version': 'drained only for a minor version',
  'drain only if safe': 'drained only if safe',
  'in place': 'in place',
  'cordon only': 'cordoned, not drained',
  'no cordon': 'not cordoned or drained',
} as const

export type PodHandling = keyof typeof POD_HANDLING

/** The nodes that one Plan changes. */
export interface ChangingNodes extends Pick<PlanChange, 'plan' | 'nodes'> {
  readonly pods: PodHandling
}

/** One row if all nodes are treated alike. */
export function changingNodesRows(
  changing: readonly ChangingNodes[],
  all: readonly NodeView[],
): LabeledRow[] {
  const groups = (['server', 'agent'] as const).flatMap((role) => groupsOf(role, changing, all))
  const [first] = groups
  if (first === undefined) return [['Nodes', 'no node changes its version']]
  if (groups.every(({ how }) => how === first.how))
    return [['Nodes', `${groups.map(({ count }) => count).join(', then ')}, ${first.how}`]]
  return groups.map(({ count, how }, index) => [index === 0 ? 'Nodes' : '', `${count}, ${how}`])
}

function groupsOf(
  role: 'server' | 'agent',
  changing: readonly ChangingNodes[],
  all: readonly NodeView[],
): { readonly count: string; readonly how: string }[] {
  const hasRole = (node: NodeView): boolean => isServer(node) === (role === 'server')
  const total = all.filter(hasRole).length
  const isAlone = changing.flatMap(({ nodes }) => nodes).length === 1
  const withRole = changing
    .map((part) => ({ ...part, nodes: part.nodes.filter(hasRole) }))
    .filter(({ nodes }) => nodes.length > 0)
  return [...groupedBy(withRole, ({ pods }) => pods)].map(([pods, parts]) => {
    const { size } = new Set(parts.flatMap(({ nodes }) => nodes))
    // Servers take turns, whatever their Plans allow.
    const atOnce = role === 'server' ? 1 : Math.min(size, slotsOf(parts))
    const pace = isAlone ? '' : `${atOnce === 1 ? 'one' : atOnce} at a time; `
    return {
      count: size === total ? plural(size, role) : `${size} of ${plural(total, role)}`,
      how: all.length === 1 ? 'not drained' : `${pace}${POD_HANDLING[pods]}`,
    }
  })
}

const slotsOf = (parts: readonly ChangingNodes[]): number =>
  parts.reduce(
    (sum, { plan, nodes }) => sum + Math.min(nodes.length, plan.spec.concurrency ?? 0),
    0,
  )

/** Only what differs from the defaults. */
export function settingRows({ changes, target }: UpgradeProposal): LabeledRow[] {
  const stockImage = `rancher/${target.version.distribution}-upgrade`
  const images = new Set(changes.map(({ plan }) => plan.spec.upgrade.image))
  const policies = new Set(changes.flatMap(({ rules }) => rules.policy?.name ?? []))
  const rows: LabeledRow[] = []
  if ([...images].some((image) => image !== stockImage))
    rows.push(['Image', [...images].join(', ')])
  if (policies.size > 0) rows.push(['Policy', [...policies].join(', ')])
  return rows
}
