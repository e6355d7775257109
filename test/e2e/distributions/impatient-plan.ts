import type { RealCluster } from './cluster.ts'
import { printedPlan, upgradeTo } from './operator.ts'
import type { RealRelease } from './releases.ts'

/** Applies the Plan of `drover upgrade` for the servers, with a shorter wait before a rollback. */
export async function applyImpatientPlan(
  cluster: RealCluster,
  release: RealRelease,
): Promise<void> {
  const plan = await printedPlan(cluster, 'server-plan', upgradeTo(release))
  const upgrade = { ...plan.spec.upgrade, envs: [{ name: 'DROVER_PAYLOAD_TIMEOUT', value: '90s' }] }
  await cluster.apply({ ...plan, spec: { ...plan.spec, upgrade } })
}
