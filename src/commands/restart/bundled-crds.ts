/** A server applies the charts of its own release at each start, even over those of a newer one. */
import { groupedBy } from '../../base/cached.ts'
import type { Session } from '../../cli/connect.ts'
import { createClient } from '../../kube/client/client.ts'
import { crdRisksOf, isCrdLossAllowed, reconcileWithPlans } from '../../rollout/public/decisions.ts'
import { isLabeledServer, keyOfPlan } from '../../rollout/public/state.ts'
import { crdProblems } from '../check/bundled-crds.ts'
import type { CheckProblem } from '../check/result.ts'
import { clusterStateOf } from '../../inspect/cluster/state.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { withManifests } from '../../inspect/rehearsal/unapplied-manifests.ts'
import type { RestartFlag } from './definition.ts'
import { restartManifest, type RestartProposal } from './propose.ts'

export async function checkCrdsOfRestart(
  { process, settings, kubectl }: Session<RestartFlag>,
  proposal: RestartProposal,
  { nodes, plans, policies }: Inventory,
  signal: AbortSignal,
): Promise<readonly CheckProblem[]> {
  const now = { wall: process.clock.wall(), mono: process.clock.mono() }
  const views = plans.map(({ view }) => view)
  const cluster = clusterStateOf({ settings, now, nodes, policies, plans: views })
  const reconcile = reconcileWithPlans(withManifests(cluster, [restartManifest(proposal)]))
  const rollout = reconcile.rollouts.get(keyOfPlan(proposal.plan))
  if (rollout === undefined) throw new Error('the Plan of the restart is invalid')
  const client = createClient(process, { signal })
  const byRelease = groupedBy(proposal.nodes.filter(isLabeledServer), (node) => node.kubeletVersion)
  const problems: CheckProblem[] = []
  for (const [release, servers] of byRelease) {
    const risks = servers.map((server) => crdRisksOf(rollout, server, reconcile))
    const isAllowed = isCrdLossAllowed(rollout, release, reconcile)
    problems.push(...(await crdProblems(client, process.clock, risks, { isAllowed, kubectl })))
  }
  signal.throwIfAborted()
  return problems
}
