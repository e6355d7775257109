/** What the controllers of workloads share. */
import { formatTime } from '../../base/clock.ts'
import type { Pod, PodTemplateSpec } from '../../kube/objects/types.ts'
import { isTerminal, isTrue, type ServedKind, type Stored } from '../kinds.ts'
import type { ControllerContext } from './context.ts'

export function activePods(pods: readonly Stored<Pod>[]): readonly Stored<Pod>[] {
  return pods.filter(isActivePod)
}

export function isActivePod(pod: Stored<Pod>): boolean {
  return !isTerminal(pod) && pod.metadata.deletionTimestamp === undefined
}

export function hasReadyCondition(pod: Pod | undefined): boolean {
  return isTrue(pod?.status?.conditions, 'Ready')
}

export function controllerReferenceTo(
  kind: ServedKind,
  owner: Stored<object>,
): {
  apiVersion: string
  kind: string
  name: string
  uid: string
  controller: true
  blockOwnerDeletion: true
} {
  return {
    apiVersion: kind.apiVersion,
    kind: kind.kind,
    name: owner.metadata.name,
    uid: owner.metadata.uid,
    controller: true,
    blockOwnerDeletion: true,
  }
}

export function namespaceFieldOf(object: Stored<object>): { namespace?: string } {
  const { namespace } = object.metadata
  return namespace === undefined ? {} : { namespace }
}

export function podFromTemplate(
  template: PodTemplateSpec,
  kind: ServedKind,
  owner: Stored<object>,
  name: string,
): Pod {
  return {
    metadata: {
      ...template.metadata,
      name,
      generateName: `${owner.metadata.name}-`,
      ...namespaceFieldOf(owner),
      ownerReferences: [controllerReferenceTo(kind, owner)],
    },
    spec: template.spec ?? { containers: [] },
  }
}

export async function writeCounts(
  context: ControllerContext,
  kind: ServedKind,
  object: Stored<{ status?: object }>,
  status: Readonly<Record<string, number>>,
): Promise<void> {
  const before = object.status as Readonly<Record<string, number>> | undefined
  if (Object.entries(status).every(([field, value]) => (before?.[field] ?? 0) === value)) return
  await context.client.update(kind, object, { status }, { subresource: 'status' })
}

interface WithConditions {
  readonly status?: { readonly conditions?: readonly { type: string; message?: string }[] }
}

/** Returns why the workload's pods cannot be created. */
export const replicaFailureIn = ({ status }: WithConditions): string | undefined =>
  status?.conditions?.find(({ type }) => type === 'ReplicaFailure')?.message

/** Sets the condition `ReplicaFailure`, or removes it. Keeps the message of the first failure. */
export async function writeReplicaFailure(
  { client }: ControllerContext,
  kind: ServedKind,
  object: Stored<WithConditions>,
  message: string | undefined,
): Promise<void> {
  if ((replicaFailureIn(object) === undefined) === (message === undefined)) return
  const others = object.status?.conditions?.filter(({ type }) => type !== 'ReplicaFailure') ?? []
  const failure = {
    type: 'ReplicaFailure',
    status: 'True',
    reason: 'FailedCreate',
    message,
    lastTransitionTime: formatTime(client.clock.wall()),
  }
  const conditions = message === undefined ? others : [...others, failure]
  await client.update(kind, object, { status: { conditions } }, { subresource: 'status' })
}
