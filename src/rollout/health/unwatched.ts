/**
 * Release `cbab0bd6` watched fewer nodes and static pods. What is down among the others when Drover
 * is updated may have been down all along, and must not revoke a version.
 */
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { LATE_COMPONENTS } from '../reconcile/static-pods.ts'
import { shortened } from './ids.ts'
import { staticPodsDown } from './static-pods-down.ts'

/** Returns the IDs of the components. */
export function unwatchedAndDown(watching: readonly Rollout[], reconcile: Reconcile): string[] {
  if (watching.length === 0) return []
  const pods = staticPodsDown(reconcile)
    .filter(({ node }) => node.ready === 'True' && isIdle(node))
    .filter(({ name, node }) => LATE_COMPONENTS.some((late) => name === `${late}-${node.name}`))
  const agents = agentsOutsideSoaks(watching, reconcile).filter(
    (node) => node.ready !== 'True' && isIdle(node),
  )
  return [
    ...pods.map(({ name }) => shortened(`Pod/${name}`)),
    ...agents.map(({ name }) => shortened(`Node/${name}`)),
  ]
}

const isIdle = (node: NodeView): boolean => recordOf(node).work === undefined

/** Without a soak no version is at stake, and an agent that fails after its upgrade is damage. */
function agentsOutsideSoaks(watching: readonly Rollout[], { cluster }: Reconcile): NodeView[] {
  const soaking = watching.filter(({ state }) => state.soak !== undefined)
  if (soaking.length === 0) return []
  return cluster.nodes.filter(
    (node) => !isServer(node) && !soaking.some(({ selected }) => selected.has(node.name)),
  )
}
