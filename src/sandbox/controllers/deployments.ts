import { createHash } from 'node:crypto'
import type { Deployment, ReplicaSet } from '../../kube/objects/types.ts'
import { controllingOwner, DEPLOYMENTS, objectKey, REPLICA_SETS, type Stored } from '../kinds.ts'
import type { ControllerContext } from './context.ts'
import { nextReplicaCounts } from './deployment-strategy.ts'
import {
  controllerReferenceTo,
  namespaceFieldOf,
  replicaFailureIn,
  writeCounts,
  writeReplicaFailure,
} from './workloads.ts'

const REVISION = 'deployment.kubernetes.io/revision'

/** Manages the ReplicaSets of Deployments: one for each template. */
export function startDeployments(context: ControllerContext): void {
  const { deployments, replicaSets } = context
  const queue = context.queue('deployment', (key) => reconcile(context, key))
  deployments.onChange(({ before, after }) => queue.add(objectKey(after ?? before ?? {})))
  replicaSets.onChange(({ before, after }) => {
    const set = after ?? before
    const owner = set === undefined ? undefined : controllingOwner(set)
    if (owner?.kind === 'Deployment') queue.add(`${set?.metadata.namespace ?? ''}/${owner.name}`)
  })
}

async function reconcile(context: ControllerContext, key: string): Promise<undefined> {
  const { client, deployments, replicaSets } = context
  const deployment = deployments.get(key)
  if (deployment === undefined || deployment.metadata.deletionTimestamp !== undefined)
    return undefined
  const template = JSON.stringify(deployment.spec?.template ?? {})
  const hash = createHash('sha256').update(template).digest('hex').slice(0, 9)
  const name = `${deployment.metadata.name}-${hash}`
  const sets = replicaSets.by('owner', deployment.metadata.uid)
  const newest = sets.find((set) => set.metadata.name === name)
  const old = sets.filter((set) => set !== newest)
  const counts = nextReplicaCounts(deployment, newest, old)
  if (newest === undefined) {
    const answer = await client.create(REPLICA_SETS, setFor(deployment, hash, counts.newest))
    if (answer.is === 'Failed')
      throw new Error(`cannot create ReplicaSet ${name}: ${answer.message}`)
    replicaSets.learn(answer.object)
  }
  for (const set of sets) {
    const replicas = set === newest ? counts.newest : (counts.old.get(set) ?? 0)
    if (set.spec?.replicas === replicas) continue
    await client.update(REPLICA_SETS, set, { spec: { replicas } })
  }
  const all = replicaSets.by('owner', deployment.metadata.uid)
  await writeRevision(context, deployment, all, name)
  await writeCounts(context, DEPLOYMENTS, deployment, countsOf(deployment, all, name))
  const failure = all.map(replicaFailureIn).find((message) => message !== undefined)
  if (failure !== replicaFailureIn(deployment))
    await writeReplicaFailure(context, DEPLOYMENTS, deployment, failure)
  const isComplete =
    (newest?.status?.availableReplicas ?? 0) === deployment.spec?.replicas && old.every(isEmpty)
  if (!isComplete) return undefined
  const excess = Math.max(0, old.length - (deployment.spec?.revisionHistoryLimit ?? 10))
  for (const set of old.slice(0, excess)) await client.remove(REPLICA_SETS, set)
  return undefined
}

/** Unlike in Kubernetes, the first revision has no annotation, which saves a write. */
const revisionOf = ({ metadata }: Deployment | ReplicaSet): number =>
  Number(metadata?.annotations?.[REVISION] ?? 1)

/** Clients find the ReplicaSet of the current template by the revision that both share. */
async function writeRevision(
  { client }: ControllerContext,
  deployment: Stored<Deployment>,
  sets: readonly Stored<ReplicaSet>[],
  name: string,
): Promise<void> {
  const current = sets.find((set) => set.metadata.name === name)
  if (current === undefined) return
  const revision = Math.max(...sets.map((set) => revisionOf(set) + (set === current ? 0 : 1)))
  const patch = { metadata: { annotations: { [REVISION]: String(revision) } } }
  if (revisionOf(current) !== revision) await client.update(REPLICA_SETS, current, patch)
  if (revisionOf(deployment) !== revision) await client.update(DEPLOYMENTS, deployment, patch)
}

const isEmpty = ({ spec, status }: ReplicaSet): boolean =>
  spec?.replicas === 0 && (status?.replicas ?? 0) === 0

function setFor(deployment: Stored<Deployment>, hash: string, replicas: number): ReplicaSet {
  const name = `${deployment.metadata.name}-${hash}`
  const template = deployment.spec?.template ?? {}
  const labels = { ...template.metadata?.labels, 'pod-template-hash': hash }
  return {
    metadata: {
      name,
      ...namespaceFieldOf(deployment),
      labels,
      ownerReferences: [controllerReferenceTo(DEPLOYMENTS, deployment)],
    },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { ...template, metadata: { ...template.metadata, labels } },
    },
  }
}

function countsOf(
  deployment: Deployment,
  all: readonly Stored<ReplicaSet>[],
  name: string,
): Record<string, number> {
  const wanted = deployment.spec?.replicas ?? 1
  const sum = (of: (set: ReplicaSet) => number | undefined): number =>
    all.reduce((total, set) => total + (of(set) ?? 0), 0)
  return {
    observedGeneration: deployment.metadata?.generation ?? 1,
    replicas: sum((set) => set.status?.replicas),
    updatedReplicas: all.find((set) => set.metadata.name === name)?.status?.replicas ?? 0,
    readyReplicas: sum((set) => set.status?.readyReplicas),
    availableReplicas: sum((set) => set.status?.availableReplicas),
    unavailableReplicas: Math.max(0, wanted - sum((set) => set.status?.availableReplicas)),
  }
}
