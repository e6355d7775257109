/** The order of a restart, and its end at the first failure. */
import { isDeepStrictEqual } from 'node:util'
import { blocker } from '../../api/reasons/reasons.ts'
import { isAborted } from '../../api/state/abort.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { RESTART_PLAN } from '../../api/state/restart.ts'
import { cachedByObject } from '../../base/cached.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout, unfinishedOf, wouldInstall } from '../reconcile/rollout.ts'
import { startsService } from '../reconcile/service-start.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'

/** A worker can claim a server's role, but cannot set its label. */
const pendingServerOf = cachedByObject((rollout: Rollout) =>
  unfinishedOf(rollout).find(isLabeledServer),
)

export const requireServersRestarted: NodeGuard = (rollout, node) => {
  if (!rollout.operation.ordersRoles || isLabeledServer(node)) return undefined
  const server = pendingServerOf(rollout)
  if (server === undefined) return undefined
  return blocker('AheadOfServers', `waiting for server ${server.name} to be restarted first`, {
    blockedBy: `Node//${server.name}`,
  })
}

const hasFailed = ({ key, hash }: Rollout, node: NodeView): boolean =>
  recordOf(node).past?.[key]?.hash === hash

const hasStarted = ({ key }: Rollout, node: NodeView): boolean =>
  workOn(node, key)?.startedAt !== undefined

const storedUnverified = ({ state, hash }: Rollout): readonly string[] =>
  state.restart?.hash === hash ? state.restart.unverified : []

/** The nodes that have begun to restart or have failed, even if they are gone since. */
function unverifiedNodesOf(rollout: Rollout, reconcile: Reconcile): string[] {
  if (!rollout.operation.stopsAtFirstFailure || unfinishedOf(rollout).length === 0) return []
  const current = reconcile
    .nodesInSlots(rollout.key)
    .filter((node) => hasStarted(rollout, node) || hasFailed(rollout, node))
    .map(({ name }) => name)
  return [...new Set([...storedUnverified(rollout), ...current])].filter((name) => {
    const node = rollout.selected.get(name)
    return node === undefined || !isDone(rollout, node)
  })
}

/** The new value of `restart` in the Plan's state; undefined when it does not change. */
export function restartToStore(rollout: Rollout, reconcile: Reconcile): PlanState['restart'] {
  const unverified = unverifiedNodesOf(rollout, reconcile)
  if (isDeepStrictEqual(unverified, storedUnverified(rollout))) return undefined
  return { hash: rollout.hash, unverified }
}

/**
 * A failed node stops the restart by keeping its slot. It loses the slot if it is deleted, replaced
 * or excluded, but the configuration that broke it is still on the other nodes.
 */
export const requireNoAbandonedRestart: PlanGuard = (rollout, reconcile) => {
  const abandoned = unverifiedNodesOf(rollout, reconcile).find((name) => {
    const node = rollout.selected.get(name)
    return node === undefined || (hasFailed(rollout, node) && !reconcile.hasSlot(rollout.key, node))
  })
  if (abandoned === undefined) return undefined
  return blocker(
    'RestartStopped',
    `node ${abandoned} left the restart before it was verified; ` +
      'check the configuration of the other nodes, then run "drover restart" again',
  )
}

/** An upgrade or a reboot applies the same configuration, and a rollback would not undo that. */
export const requireRestartVerified: PlanGuard = (rollout, reconcile) => {
  const restart = reconcile.rollouts.get(`${rollout.ref.namespace}/${RESTART_PLAN}`)
  if (restart === undefined || isAborted(restart.plan.metadata.annotations, restart.hash))
    return undefined
  if (
    rollout === restart ||
    !startsService(rollout) ||
    rollout.operation.repairs ||
    !wouldInstall(rollout)
  )
    return undefined
  const [name] = unverifiedNodesOf(restart, reconcile)
  if (name === undefined) return undefined
  const node = restart.selected.get(name)
  const blockedBy = `Plan/${restart.key}`
  if (node !== undefined && workOn(node, restart.key) !== undefined)
    return blocker('WaitingForPlan', `waiting for the restart of node ${name}`, { blockedBy })
  return blocker(
    'WaitingForPlan',
    `a restart has stopped at node ${name}, and this Plan would apply the same configuration; ` +
      `finish the restart, or give it up with "drover abort ${RESTART_PLAN}"`,
    { blockedBy, endedBy: 'person' },
  )
}
