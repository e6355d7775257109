/**
 * Reads what decides, apart from pods and budgets, how far the controller can protect workloads.
 * What cannot be read is assumed to be no obstacle.
 */
import { presentWorkload } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Deployment, Pod, Service } from '../../kube/objects/types.ts'
import { hashSelectedBy, replicaSetOf, SERVICE_OBSTACLE } from '../../rollout/public/drains.ts'
import type { PresentWorkload, WorkloadID } from '../../rollout/public/state.ts'
import { attempt, failureOf, ifAbsent, valuesOf } from './attempt.ts'
import { accessDeniedToController, type ResourceAccess } from './controller-rules.ts'

const PAGES = { maxBytes: 8_000_000 }

export interface ProtectionAccess extends ResourceAccess {
  /** Starting a replacement first, or any protection of a kind of workload. */
  readonly neededFor: 'Replacement' | 'Deployment' | 'StatefulSet' | 'ReplicaSet'
}

const NEEDED: readonly ProtectionAccess[] = [
  { verb: 'list', group: 'apps', resource: 'deployments', neededFor: 'Deployment' },
  { verb: 'list', group: 'apps', resource: 'statefulsets', neededFor: 'StatefulSet' },
  { verb: 'list', group: 'apps', resource: 'replicasets', neededFor: 'ReplicaSet' },
  { verb: 'patch', group: '', resource: 'pods', neededFor: 'Replacement' },
  { verb: 'list', group: '', resource: 'services', neededFor: 'Replacement' },
]

type DeploymentFacts = Pick<PresentWorkload, 'desired' | 'minReadyMs' | 'surgeObstacle'>

export interface ProtectionFacts {
  readonly deployments: ReadonlyMap<WorkloadID, DeploymentFacts>
  /** The template hashes that Services select, as `namespace/hash`. */
  readonly selectedHashes: ReadonlySet<string>
  /** What the controller's RBAC rules lack. */
  readonly denied: readonly ProtectionAccess[]
  readonly unread?: string | undefined
}

export const NO_PROTECTION_FACTS: ProtectionFacts = {
  deployments: new Map(),
  selectedHashes: new Set(),
  denied: [],
}

/** @param namespace the controller's */
export async function readProtectionFacts(
  client: Client,
  namespace: string,
): Promise<ProtectionFacts> {
  // One after another, so that only one page is in memory.
  const deployments = await attempt(
    'Deployments',
    listReduced(client, '/apis/apps/v1/deployments', deploymentEntry, PAGES),
  )
  const hashes = await attempt(
    'Services',
    ifAbsent(listReduced(client, '/api/v1/services', selectedHash, PAGES), []),
  )
  const denied = await attempt(
    "the controller's roles",
    accessDeniedToController(client, namespace, NEEDED),
  )
  return {
    deployments: new Map(valuesOf(deployments)),
    selectedHashes: new Set(valuesOf(hashes)),
    denied: valuesOf(denied),
    unread: failureOf(deployments, hashes, denied),
  }
}

function deploymentEntry(raw: Deployment): readonly [WorkloadID, DeploymentFacts] {
  const { ref, desired, minReadyMs, surgeObstacle } = presentWorkload(raw, [])
  return [`Deployment/${ref.namespace}/${ref.name}`, { desired, minReadyMs, surgeObstacle }]
}

function selectedHash(service: Service): string | undefined {
  const hash = hashSelectedBy(service)
  return hash === undefined ? undefined : `${service.metadata?.namespace}/${hash}`
}

export const deniedAccessText = ({ verb, resource }: ResourceAccess): string =>
  `the controller may not ${verb} ${resource}`

/** Why the Deployment of this pod cannot get one pod more than desired. */
export function surgeObstacleOf(
  id: WorkloadID,
  pod: Pod,
  { deployments, selectedHashes, denied }: ProtectionFacts,
): string | undefined {
  const ofStrategy = deployments.get(id)?.surgeObstacle
  if (ofStrategy !== undefined) return ofStrategy
  if (selectedHashes.has(`${pod.metadata?.namespace}/${replicaSetOf(pod)?.hash}`))
    return SERVICE_OBSTACLE
  const lacking = denied.find(
    ({ neededFor }) => neededFor === 'Replacement' || neededFor === 'Deployment',
  )
  return lacking && deniedAccessText(lacking)
}
