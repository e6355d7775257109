/** Clusters that see RKE2's real channels, and a registry with only the public images. */
import type { StandardClusterOptions } from '../../../../src/sandbox/standard-cluster.ts'
import { RKE2_CHANNELS, WITHOUT_PUBLIC_IMAGE } from '../../../support/published-releases.ts'
import { type Cluster, channels, createCluster } from './harness.ts'
import { installs } from './rollback-kit.ts'

export const PATH = 'upgrade.drover.io/path'
export const YES = { confirm: () => true }
export const NO = { confirm: () => false }

export const imageOf = (version: string) => `rancher/rke2-upgrade:${version.replace('+', '-')}`

interface Options extends StandardClusterOptions {
  readonly named?: Record<string, string>
  readonly missing?: readonly string[]
  readonly create?: typeof createCluster
}

/** Has one server and one agent by default. */
export async function clusterAt(
  version: string,
  { named = RKE2_CHANNELS, missing = [], create = createCluster, ...nodes }: Options = {},
): Promise<Cluster> {
  const cluster = await create({
    outside: channels(named),
    cluster: { version, agents: 1, ...nodes },
  })
  for (const release of [...WITHOUT_PUBLIC_IMAGE, ...missing])
    cluster.sandbox.images.missing.add(imageOf(release))
  return cluster
}

/** The binaries that the machine has got, in order. */
export const releasesOn = (cluster: Cluster, name: string): string[] =>
  installs(cluster).flatMap((line) =>
    line.startsWith(`${name} `) ? line.slice(name.length + 1) : [],
  )

/** The path that the command would write. */
export async function proposedPath(cluster: Cluster, flags: string): Promise<string | undefined> {
  const { out } = await cluster.run(`${flags} --step-through-minors --dry-run -o json`)
  return JSON.parse(out).items[0].metadata.annotations?.[PATH]
}
