/**
 * A cluster at the moment when its controller stopped. In a file, the first line is the state
 * outside the API, and each other line is an object.
 */
import type { JsonObject } from '../../../src/base/json.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import type { ApiObject } from '../../../src/sandbox/server/types.ts'
import { readLines, writeLines } from '../recordings.ts'
import type { Observed } from './surroundings.ts'

export interface SavedMachine extends Pick<MachineSpec, 'name' | 'role' | 'version' | 'images'> {
  readonly bootID: string
}

export interface Snapshot {
  readonly time: string
  readonly machines: readonly SavedMachine[]
  readonly observed: Observed
  readonly objects: readonly ApiObject[]
}

/** The resources that are saved, by kind. */
const RESOURCES: Readonly<Record<string, string>> = {
  Node: 'nodes',
  Plan: 'plans',
  RolloutPolicy: 'rolloutpolicies',
  Lease: 'leases',
  ConfigMap: 'configmaps',
  VolumeAttachment: 'volumeattachments',
  PodDisruptionBudget: 'poddisruptionbudgets',
  Deployment: 'deployments',
  ReplicaSet: 'replicasets',
  DaemonSet: 'daemonsets',
  Job: 'jobs',
  Pod: 'pods',
}

/** An installation also has these. They come first, because the other objects depend on them. */
export const INSTALLED_RESOURCES: Readonly<Record<string, string>> = {
  CustomResourceDefinition: 'customresourcedefinitions',
  Namespace: 'namespaces',
  ServiceAccount: 'serviceaccounts',
  ClusterRole: 'clusterroles',
  ClusterRoleBinding: 'clusterrolebindings',
  Role: 'roles',
  RoleBinding: 'rolebindings',
  ...RESOURCES,
}

export const isInstalled = ({ metadata }: ApiObject): boolean =>
  ((metadata['managedFields'] ?? []) as readonly { readonly manager: string }[]).some(
    ({ manager }) => manager === 'drover-install',
  )

export function takeSnapshot(
  sandbox: Sandbox,
  observed: Observed,
  resources = RESOURCES,
): Snapshot {
  return {
    time: new Date(sandbox.clock.wall()).toISOString(),
    // A restart that is in progress counts as finished: the machine continues it without a
    // controller.
    machines: [...sandbox.machines.values()].map(({ name, spec, onDisk, bootID, images }) => ({
      name,
      role: spec.role,
      version: onDisk,
      bootID,
      images: [...images.keys()],
    })),
    observed: structuredClone(observed),
    objects: Object.values(resources)
      .flatMap((resource) => sandbox.server.peekAll(resource))
      .filter((object) => !isRecreated(object))
      .map(compact),
  }
}

/** Kubelets and the cluster's controllers create these objects again. */
function isRecreated({ metadata: { name, namespace, annotations = {} } }: ApiObject): boolean {
  return (
    namespace === 'kube-node-lease' ||
    name === 'kube-root-ca.crt' ||
    'kubernetes.io/config.mirror' in annotations
  )
}

/**
 * managedFields are half of an object's size. Drover reads only those of a node's spec, which say
 * who cordoned it, and those of what it has installed.
 */
function compact(object: ApiObject): ApiObject {
  if (isInstalled(object)) return object
  const entries = (object.metadata['managedFields'] ?? []) as readonly {
    readonly fieldsV1: JsonObject
  }[]
  const managedFields =
    object.kind === 'Node' ? entries.filter(({ fieldsV1 }) => 'f:spec' in fieldsV1) : undefined
  return { ...object, metadata: { ...object.metadata, managedFields } } as ApiObject
}

export function writeSnapshot(file: string, { objects, ...rest }: Snapshot): void {
  writeLines(file, [rest, ...objects])
}

export function readSnapshot(file: string): Snapshot {
  const [rest, ...objects] = readLines<unknown>(file)
  return { ...(rest as Omit<Snapshot, 'objects'>), objects: objects as ApiObject[] }
}

/** The annotations that hold JSON. `Node` is the node record, and `Plan` the Plan's state. */
export const STORED_ANNOTATIONS = {
  Node: 'drover.io/node-upgrade',
  Plan: 'drover.io/rollout',
  History: 'drover.io/history',
  Restart: 'restart.drover.io/request',
}

/** A line of annotations.jsonl. */
export interface StoredAnnotation {
  readonly kind: keyof typeof STORED_ANNOTATIONS
  readonly uid: string
  readonly text: string
}
