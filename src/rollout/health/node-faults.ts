/** What is wrong with nodes and their static pods. */
import { planLabel } from '../../api/names.ts'
import { runsExactly } from '../../api/releases/version.ts'
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'
import type { ComponentFault } from './evidence.ts'
import { isLeftByFailedRestart } from './failed-restarts.ts'
import { nodeNameOf, shortened } from './ids.ts'
import { listed } from './record.ts'
import { staticPodsDown } from './static-pods-down.ts'

/** Long enough for a reboot. */
export const NODE_GRACE_MS = 300_000

interface NodeProblem extends Pick<ComponentFault, 'id' | 'message'> {
  readonly kind: 'Node' | 'Pod'
  readonly node: NodeView
}

export const isBeingUpgraded = (node: NodeView): boolean => recordOf(node).work !== undefined

function nodeProblems(reconcile: Reconcile): readonly NodeProblem[] {
  const ofNodes = reconcile.cluster.nodes
    .filter(({ ready }) => ready !== 'True')
    .map((node): NodeProblem => {
      const message = `node ${node.name} is not Ready`
      return { kind: 'Node', node, id: shortened(`Node/${node.name}`), message }
    })
  const ofPods = staticPodsDown(reconcile).map(
    ({ node, name, message }): NodeProblem => ({
      kind: 'Pod',
      node,
      id: shortened(`Pod/${name}`),
      message,
    }),
  )
  return [...ofPods, ...ofNodes].filter(({ node }) => !node.deleting)
}

/** The Plan may have a new hash that it has not started. */
function isUpgradedBy(node: NodeView, { selected, label, hash, state }: Rollout): boolean {
  const { health, soak } = state
  const finished = node.labels[label]
  if (finished === undefined || !selected.has(node.name)) return false
  if (finished === hash) return true
  if (health === undefined) return false
  return soak?.version === health.target || runsExactly(node.kubeletVersion, health.target)
}

/** An agent counts after its upgrade. A server counts unless it is joining, and so has no label. */
function isCovered({ kind, node }: NodeProblem, plans: readonly Rollout[]): boolean {
  if (kind === 'Pod' && node.ready !== 'True') return false
  return isServer(node)
    ? Object.keys(node.labels).some((key) => key.startsWith(planLabel('')))
    : plans.some((rollout) => isUpgradedBy(node, rollout))
}

const relevantPlans = ({ rollouts }: Reconcile): readonly Rollout[] =>
  [...rollouts.values()].filter(
    ({ kubernetesUpgrade, rules }) => kubernetesUpgrade || rules.release.soakMs !== undefined,
  )

export function nodeFaults(record: HealthRecord, reconcile: Reconcile): readonly ComponentFault[] {
  const { offline = [], offlineAt = 0, problems = [] } = record
  const plans = relevantPlans(reconcile)
  const stored = new Set([...offline, ...problems])
  const wasSilent = ({ node }: NodeProblem): boolean => (node.silentSince ?? offlineAt) < offlineAt
  return nodeProblems(reconcile)
    .filter(
      (problem) => stored.has(problem.id) || (isCovered(problem, plans) && !wasSilent(problem)),
    )
    .map(({ id, message, node }) => ({
      id,
      message,
      graceMs: NODE_GRACE_MS,
      extent: offline.includes(id) ? 'AsBefore' : 'Outage',
      explanation:
        isBeingUpgraded(node) || isLeftByFailedRestart(node, reconcile)
          ? 'NodeInProgress'
          : undefined,
    }))
}

/**
 * What is down when a Plan begins to watch, except for the damage that is known. A node that has
 * yet to be upgraded must become Ready for that, but its static pods need not.
 */
export function offlineAtStart(
  rollout: Rollout,
  damage: readonly string[],
  reconcile: Reconcile,
): Pick<HealthRecord, 'offline' | 'offlineAt'> {
  // The Plan's earlier watch ends now.
  const starting = { ...rollout, state: { v: 1 as const } }
  const plans = [starting, ...relevantPlans(reconcile).filter((other) => other !== rollout)]
  const found = nodeProblems(reconcile).filter((problem) =>
    problem.kind === 'Pod' ? problem.node.ready === 'True' : isCovered(problem, plans),
  )
  const offline = listed(found.map(({ id }) => id).filter((id) => !damage.includes(id)))
  const hasDamagedNodes = damage.some((id) => nodeNameOf(id) !== undefined)
  return hasDamagedNodes ? { offline } : { offline, offlineAt: stampNow(reconcile) }
}
