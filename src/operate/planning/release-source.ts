/** Replaces a channel's release by a revision that this cluster can pull. */
import { classify } from '../../api/plan/classify.ts'
import { publicRevision } from '../../api/releases/known-releases.ts'
import type { RevisionFacts } from '../../api/releases/revisions.ts'
import { parseVersion, type Version } from '../../api/releases/version.ts'
import { canFollow } from '../../api/state/upgrade-path.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import { revisionFactsOf, serverVersions } from '../../rollout/public/decisions.ts'
import { rulesFor } from '../../rollout/public/policies.ts'
import { isLabeledServer, type NodeView, recordOf } from '../../rollout/public/state.ts'
import { unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { readNodes } from '../../inspect/cluster/read.ts'
import { clusterRegistryOf, inRegistry } from './cluster-registry.ts'
import { type Inventory, readInventory } from './inventory.ts'

export interface ReleaseSource {
  readonly nodes: readonly NodeView[]
  /** The upgrade image that the cluster's Plans have, or will get. Only RKE2's matters. */
  readonly image: string
  /** As in a policy's `release.block`. */
  readonly blocked: readonly string[]
  readonly revisions: RevisionFacts
}

export interface ReleaseChoice {
  readonly version: Version
  /** What the channel or the user named. It differs if that has no public image. */
  readonly named: Version
}

const PUBLIC_IMAGE = 'rancher/rke2-upgrade'

/** @param image from `--image` */
export function releaseSourceOf(
  { nodes, plans, policies, servers }: Inventory,
  settings: Settings,
  image?: string,
): ReleaseSource {
  const views = plans
    .map(({ view }) => view)
    .filter(({ namespace }) => namespace === settings.namespace)
  const existing = views
    .flatMap((view) => view.plan ?? [])
    .filter((plan) => classify(plan).installs)
  const ofPlans = existing.map((plan) => rulesFor(plan, policies, settings).release)
  const ofPolicies = policies.flatMap((view) => (view.is === 'Ok' ? view.policy.spec.release : []))
  return {
    nodes,
    image:
      image ??
      existing[0]?.spec.upgrade.image ??
      inRegistry(clusterRegistryOf(servers), PUBLIC_IMAGE),
    blocked: (existing.length > 0 ? ofPlans : ofPolicies).flatMap(({ block }) => block),
    revisions: revisionFactsOf(views, nodes),
  }
}

/** Also works for a user who may read only the nodes. */
export async function readReleaseSource(
  client: Client,
  settings: Settings,
): Promise<ReleaseSource> {
  const inventory = await unlessForbidden(readInventory(client, settings.namespace))
  if (inventory !== undefined) return releaseSourceOf(inventory, settings)
  const nodes = await readNodes(client)
  return { nodes, image: PUBLIC_IMAGE, blocked: [], revisions: revisionFactsOf([], nodes) }
}

export function obtainable(named: Version, { nodes, image }: ReleaseSource): ReleaseChoice {
  // A mirror in the nodes' registries.yaml can serve what the public registry does not.
  const hasPrivateRelease = [...serverVersions(nodes), ...startedOnServers(nodes)].some((pulled) =>
    canFollow(publicRevision(pulled, image), pulled),
  )
  return { named, version: hasPrivateRelease ? named : publicRevision(named, image) }
}

/** An upgrade starts only when the node has its image. */
const startedOnServers = (nodes: readonly NodeView[]): Version[] =>
  nodes.filter(isLabeledServer).flatMap((server) => {
    const { work } = recordOf(server)
    return work?.startedAt === undefined ? [] : (parseVersion(work.target) ?? [])
  })

export const choiceText = ({ version, named }: ReleaseChoice): string[] =>
  version === named
    ? []
    : [
        `${named.text} has no public image, so Drover takes ${version.text}. If your registry has it, name it in full.`,
      ]
