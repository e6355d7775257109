/** SUC's selection of nodes as one function, to compare Drover's with. */
import { LABEL_HOSTNAME, planLabel } from '../../../src/api/names.ts'
import type { Plan } from '../../../src/api/plan/plan.ts'
import {
  type Selector,
  addRequirements,
  compileLabelSelector,
  makeRequirement,
  matchesSelector,
} from '../../../src/kube/objects/selector.ts'
import { candidateOrder } from '../../../src/suc/order.ts'

export interface OrderNode {
  readonly name: string
  readonly uid: string
  readonly labels: Readonly<Record<string, string>>
}

type Eligible =
  | { readonly is: 'Ok'; readonly selector: Selector }
  | { readonly is: 'Failed'; readonly error: string }

/**
 * A node is selected by the Plan's selector, with a hostname label, if it is neither disabled nor
 * done at this hash.
 */
function eligibleNodes(plan: Plan, latestHash: string): Eligible {
  const selector = compileLabelSelector(plan.spec.nodeSelector)
  if (selector.is === 'Failed') return selector
  const hasHostname = makeRequirement(LABEL_HOSTNAME, 'exists', [])
  if (hasHostname.is === 'Failed') return hasHostname
  const notDone = makeRequirement(planLabel(plan.metadata.name), 'notin', ['disabled', latestHash])
  if (notDone.is === 'Failed') return notDone
  return {
    is: 'Ok',
    selector: addRequirements(selector.selector, hasHostname.requirement, notDone.requirement),
  }
}

/**
 * The nodes that SUC would work on now, by name, and their hostname labels (the content of
 * `status.applying`). Nodes with a slot stay even above the concurrency. `error` is Kubernetes'
 * message for an invalid selector.
 */
export function selectNodes<Node extends OrderNode>(
  plan: Plan,
  latestHash: string,
  nodes: readonly Node[],
):
  | { readonly is: 'Ok'; readonly nodes: readonly Node[]; readonly hostnames: readonly string[] }
  | { readonly is: 'Failed'; readonly error: string } {
  const eligible = eligibleNodes(plan, latestHash)
  if (eligible.is === 'Failed') return eligible
  const applying = plan.status.applying
  if (applying.length > 0) {
    const known = makeRequirement(LABEL_HOSTNAME, 'in', applying)
    if (known.is === 'Failed') return known
  }

  const willing = nodes.filter((node) => matchesSelector(eligible.selector, node.labels))
  const holdsSlot = (node: Node): boolean => applying.includes(hostname(node))
  const kept = willing.filter(holdsSlot)
  const free = Math.max(0, (plan.spec.concurrency ?? 0) - kept.length)
  const candidates = free === 0 ? [] : willing.filter((node) => !holdsSlot(node))
  const taken = candidateOrder(plan.metadata.uid, latestHash, candidates).slice(0, free)
  const chosen = [...kept, ...taken].sort((a, b) => compareText(a.name, b.name))
  return { is: 'Ok', nodes: chosen, hostnames: chosen.map(hostname) }
}

function hostname(node: OrderNode): string {
  return node.labels[LABEL_HOSTNAME] ?? ''
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
