/** The order of a restart, and its end at the first failure. */
import { storedHistoryOf } from '../../api/history.ts'
import { blocker } from '../../api/reasons.ts'
import { isRestartPlan } from '../../api/restart.ts'
import { cachedByObject } from '../../base/cached.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import { isDone, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'

/** A worker can claim a server's role, but cannot set its label. */
const pendingServerOf = cachedByObject((rollout: Rollout) =>
  unfinishedOf(rollout).find(isLabeledServer),
)

export const requireServersRestarted: NodeGuard = (rollout, node) => {
  if (!isRestartPlan(rollout.plan) || isLabeledServer(node)) return undefined
  const server = pendingServerOf(rollout)
  if (server === undefined) return undefined
  return blocker('AheadOfServers', `waiting for server ${server.name} to be restarted first`, {
    blockedBy: `Node//${server.name}`,
  })
}

/**
 * A failed node stops the restart by keeping its slot. It loses the slot if it is deleted, replaced
 * or excluded, but the configuration that broke it is still on the other nodes.
 */
export const requireNoAbandonedRestart: PlanGuard = (rollout, reconcile) => {
  if (!isRestartPlan(rollout.plan)) return undefined
  const abandoned = unverifiedNodesOf(rollout).find((name) => {
    const node = rollout.selected.get(name)
    if (node === undefined) return true
    return (
      hasFailed(rollout, name) && !isDone(rollout, node) && !reconcile.hasSlot(rollout.key, node)
    )
  })
  if (abandoned === undefined) return undefined
  return blocker(
    'RestartStopped',
    `node ${abandoned} left the restart before it was verified; ` +
      'check the configuration of the other nodes, then run "drover restart" again',
  )
}

function recordedDetails({ plan, hash }: Rollout) {
  const stored = storedHistoryOf(plan)
  const record = stored.ok ? stored.history.rollouts.at(-1) : undefined
  return record?.hash === hash && record.outcome !== 'Complete' ? record.details : undefined
}

const hasFailed = (rollout: Rollout, name: string): boolean =>
  recordedDetails(rollout)?.failures.some(({ node }) => node === name) === true

function unverifiedNodesOf(rollout: Rollout): readonly string[] {
  const { failures = [], servers = [] } = recordedDetails(rollout) ?? {}
  const started = servers.filter(
    ({ state, startedAt }) => startedAt !== undefined && state !== 'Done',
  )
  return [...failures.map(({ node }) => node), ...started.map(({ name }) => name)]
}
