/** The controller dies, alone or because etcd is restored. */
import { nameEtcdMembers, type OperatedCluster } from './cluster.ts'
import { noteEffect } from './meetings.ts'
import { dueMachines, planOf, requestedAt } from './requests.ts'

export async function killController(cluster: OperatedCluster): Promise<void> {
  cluster.note('the controller is killed')
  noteEffect(cluster, 'killed controller')
  await cluster.withoutController(() => cluster.wait(cluster.dice.int(0, 20)))
}

/**
 * The snapshot is from this moment, so no object changes. Running Jobs end unobserved, and the
 * controller returns to etcd members with new names.
 */
export async function restoreEtcd(cluster: OperatedCluster): Promise<void> {
  const { ledger, orders, sandbox } = cluster
  const since = requestedAt(cluster, 'server-plan') ?? 0
  const hasBegun = ledger.starts.some(({ at }) => at > since)
  if (!hasBegun) return
  cluster.note('the cluster stops for a restore')
  await cluster.withoutController(async () => {
    await cluster.wait(cluster.dice.int(10, 60))
    await nameEtcdMembers(cluster)
    cluster.note('etcd is restored')
    noteEffect(cluster, 'restore')
    for (const plan of new Set(dueMachines(cluster).map(planOf)))
      orders.push({ kind: 'Restore', plan, at: sandbox.clock.wall() })
  })
}
