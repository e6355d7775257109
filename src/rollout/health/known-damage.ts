/** The nodes that a rollback takes first. */
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { nodeNameOf } from './ids.ts'
import { storedRecord } from './record.ts'
import { staticPodsDown } from './static-pods-down.ts'

export function hasKnownDamage({ key }: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  const hasFailed = recordOf(node).past?.[key] !== undefined
  return hasFailed || node.ready !== 'True' || unhealthyNodes(reconcile).has(node.name)
}

/** A node that keeps failing is Down even while it is Ready. */
const unhealthyNodes = (reconcile: Reconcile): ReadonlySet<string> =>
  reconcile.once('unhealthy nodes', () => {
    const { problems = [] } = storedRecord(reconcile)
    return new Set([
      ...problems.flatMap((id) => nodeNameOf(id) ?? []),
      ...staticPodsDown(reconcile).map(({ node }) => node.name),
    ])
  })
