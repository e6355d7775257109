/** A cluster with its add-ons, the applications and their clients, but without Drover. */
import type { Distribution } from '../../../../src/api/releases/version.ts'
import { type ClusterSpec, type RealCluster, withCluster } from '../cluster.ts'
import type { Part } from '../configuration.ts'
import { NODE_IMAGE } from '../prepared.ts'
import type { RealRelease } from '../releases.ts'
import { deployApplications, untilRolledOut } from './applications.ts'
import { startClients } from './clients.ts'

export const TRAFFIC_SCENARIO_MS = 35 * 60_000

/** Arguments of `drover`. The registry cannot serve the official image's digest. */
export const PLAIN_INSTALL = ['install', '--yes', '--base-image', NODE_IMAGE]

const PARTS: Readonly<Record<Distribution, readonly Part[]>> = {
  k3s: ['sqlite', 'agent', 'agent'],
  rke2: ['founder', 'server', 'server', 'agent', 'agent'],
}

const ADD_ON_DEPLOYMENTS: Readonly<Record<Distribution, readonly string[]>> = {
  k3s: ['coredns', 'traefik'],
  rke2: ['rke2-coredns-rke2-coredns'],
}

export function withServingCluster<T>(
  release: RealRelease,
  scenario: (cluster: RealCluster) => Promise<T>,
): Promise<T> {
  const spec: ClusterSpec = {
    release,
    parts: PARTS[release.distribution],
    supervise: 'NotInstalled',
    networkAddOns: true,
    limitMs: TRAFFIC_SCENARIO_MS,
  }
  return withCluster(spec, async (cluster) => {
    for (const name of ADD_ON_DEPLOYMENTS[release.distribution])
      await untilRolledOut(cluster, 'kube-system', `deployment/${name}`)
    await deployApplications(cluster)
    await startClients(cluster)
    return scenario(cluster)
  })
}
