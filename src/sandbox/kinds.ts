import type { Condition, ObjectMeta, Pod } from '../kube/objects/types.ts'

/** Where the API serves the objects of a kind. */
export interface ServedKind {
  readonly apiVersion: string
  readonly kind: string
  readonly plural: string
  readonly namespaced: boolean
}

/** An object as the API server returns it, with name, UID and resource version. */
export type Stored<T> = T & {
  readonly metadata: ObjectMeta & {
    readonly name: string
    readonly uid: string
    readonly resourceVersion: string
  }
}

/** What all objects have in common. */
export interface Meta {
  readonly metadata?: ObjectMeta
}

export const PODS: ServedKind = { apiVersion: 'v1', kind: 'Pod', plural: 'pods', namespaced: true }
export const NODES: ServedKind = {
  apiVersion: 'v1',
  kind: 'Node',
  plural: 'nodes',
  namespaced: false,
}
export const NAMESPACES: ServedKind = {
  apiVersion: 'v1',
  kind: 'Namespace',
  plural: 'namespaces',
  namespaced: false,
}
export const SECRETS: ServedKind = {
  apiVersion: 'v1',
  kind: 'Secret',
  plural: 'secrets',
  namespaced: true,
}
export const CONFIG_MAPS: ServedKind = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  plural: 'configmaps',
  namespaced: true,
}
export const SERVICE_ACCOUNTS: ServedKind = {
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  plural: 'serviceaccounts',
  namespaced: true,
}
export const EVENTS: ServedKind = {
  apiVersion: 'v1',
  kind: 'Event',
  plural: 'events',
  namespaced: true,
}
export const JOBS: ServedKind = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  plural: 'jobs',
  namespaced: true,
}
export const DEPLOYMENTS: ServedKind = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  plural: 'deployments',
  namespaced: true,
}
export const REPLICA_SETS: ServedKind = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  plural: 'replicasets',
  namespaced: true,
}
export const DAEMON_SETS: ServedKind = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  plural: 'daemonsets',
  namespaced: true,
}
export const STATEFUL_SETS: ServedKind = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  plural: 'statefulsets',
  namespaced: true,
}
export const PERSISTENT_VOLUMES: ServedKind = {
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  plural: 'persistentvolumes',
  namespaced: false,
}
export const BUDGETS: ServedKind = {
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  plural: 'poddisruptionbudgets',
  namespaced: true,
}
export const LEASES: ServedKind = {
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  plural: 'leases',
  namespaced: true,
}
export const CUSTOM_RESOURCE_DEFINITIONS: ServedKind = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
  namespaced: false,
}

/**
 * Returns the path of a collection, of an object in it, or of an object's subresource. Without a
 * namespace: all namespaces.
 */
export function resourcePath(
  kind: ServedKind,
  namespace?: string,
  name?: string,
  subresource?: string,
): string {
  const root = kind.apiVersion.includes('/')
    ? `/apis/${kind.apiVersion}`
    : `/api/${kind.apiVersion}`
  const scope = kind.namespaced && namespace !== undefined ? `/namespaces/${namespace}` : ''
  return `${root}${scope}/${kind.plural}${name === undefined ? '' : `/${name}`}${subresource === undefined ? '' : `/${subresource}`}`
}

/** Returns `namespace/name`, or only the name for objects without a namespace. */
export function objectKey(object: Meta): string {
  const { namespace, name } = object.metadata ?? {}
  return namespace === undefined ? (name ?? '') : `${namespace}/${name ?? ''}`
}

/** Returns the owner that controls the object. */
export function controllingOwner(
  object: Meta,
): { readonly kind: string; readonly name: string; readonly uid: string } | undefined {
  return object.metadata?.ownerReferences?.find((owner) => owner.controller === true)
}

/** Returns true when the condition of this type is True. */
export function isTrue(
  conditions: readonly Pick<Condition, 'type' | 'status'>[] | undefined,
  type: string,
): boolean {
  return (
    conditions?.some((condition) => condition.type === type && condition.status === 'True') ?? false
  )
}

export const isTerminal = ({ status }: Pod): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed'
