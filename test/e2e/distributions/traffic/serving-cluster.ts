/** A cluster with its add-ons, the applications and their clients, but without Drover. */
import type { Distribution } from '../../../../src/api/releases/version.ts'
import { type ClusterSpec, type RealCluster, withCluster } from '../cluster.ts'
import type { Part } from '../configuration.ts'
import type { RealRelease } from '../releases.ts'
import { deployApplications, untilRolledOut } from './applications.ts'
import { startClients } from './clients.ts'

export const TRAFFIC_SCENARIO_MS = 35 * 60_000

const PARTS: Readonly<Record<Distribution, readonly Part[]>> = {
  k3s: ['sqlite', 'agent', 'agent'],
  rke2: ['founder', 'server', 'server', 'agent', 'agent'],
}

const ADD_ON_DEPLOYMENTS: Readonly<Record<Distribution, readonly string[]>> = {
  k3s: ['coredns', 'traefik'],
  rke2: ['rke2-coredns-rke2-coredns'],
}

export async function untilAddOnsRun(
  cluster: RealCluster,
  { distribution }: RealRelease,
): Promise<void> {
  for (const name of ADD_ON_DEPLOYMENTS[distribution])
    await untilRolledOut(cluster, 'kube-system', `deployment/${name}`)
  await untilRolledOut(cluster, 'kube-system', 'deployments,daemonsets')
}

export function withServingCluster<T>(
  release: RealRelease,
  scenario: (cluster: RealCluster) => Promise<T>,
  parts: readonly Part[] = PARTS[release.distribution],
): Promise<T> {
  const spec: ClusterSpec = {
    release,
    parts,
    supervise: 'NotInstalled',
    networkAddOns: true,
    limitMs: TRAFFIC_SCENARIO_MS,
  }
  return withCluster(spec, async (cluster) => {
    await untilAddOnsRun(cluster, release)
    await deployApplications(cluster)
    await startClients(cluster)
    return scenario(cluster)
  })
}
