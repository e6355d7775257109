/**
 * Builds the parts that all pods of a Plan consist of, like SUC v0.20. Empty values are left out,
 * as in Go's JSON.
 */
import { posix } from 'node:path'
import { LABEL_EXCLUSIVE, LABEL_HOSTNAME, LABEL_OS, LABEL_PLAN } from '../api/names.ts'
import type { ContainerSpec, HostPathVolume, Plan, SecretSpec } from '../api/plan/plan.ts'
import type { JobSettings } from '../base/settings.ts'
import { CORDON_TAINT } from '../kube/objects/taints.ts'
import type {
  Affinity,
  Container,
  EnvVar,
  SecurityContext,
  Toleration,
  Volume,
  VolumeMount,
} from '../kube/objects/types.ts'
import { secretVolumeName } from './names.ts'

/**
 * The input for a Job or pod on one node. Version and hash are those of the run, which may differ
 * from the Plan's current status.
 */
export interface JobInput {
  readonly plan: Plan
  readonly latestVersion: string
  readonly latestHash: string
  readonly node: JobNode
  readonly settings: { readonly name: string; readonly job: JobSettings }
}

export interface JobNode {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

/** Returns the hostname label, or the node's name when it has none. */
export function jobHostname(node: JobNode): string {
  return node.labels[LABEL_HOSTNAME] ?? node.name
}

export function isWindowsNode(node: JobNode): boolean {
  return node.labels[LABEL_OS] === 'windows'
}

const SECRETS_ROOT = '/run/system-upgrade/secrets'

/**
 * Places the pod on that node, where no other pod of the Plan may run or, if the Plan is exclusive,
 * no pod of any exclusive Plan.
 */
export function affinityOf(plan: Plan, node: JobNode): Affinity {
  const [key, value] =
    plan.spec.exclusive === true ? [LABEL_EXCLUSIVE, 'true'] : [LABEL_PLAN, plan.metadata.name]
  return {
    ...onNode(node),
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        {
          labelSelector: { matchExpressions: [{ key, operator: 'In', values: [value] }] },
          topologyKey: LABEL_HOSTNAME,
        },
      ],
    },
  }
}

/**
 * SUC binds pods by the hostname alone. A kubelet can change that label, and would get the pod of
 * another node, with its Secrets.
 */
export function onNode(node: JobNode): Affinity {
  const term = {
    matchExpressions: [{ key: LABEL_HOSTNAME, operator: 'In', values: [jobHostname(node)] }],
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [node.name] }],
  }
  return {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } },
  }
}

export function tolerationsOf(plan: Plan): Toleration[] {
  const cordoned: Toleration = { key: CORDON_TAINT, operator: 'Exists', effect: 'NoSchedule' }
  return [cordoned, ...(plan.spec.tolerations ?? [])]
}

/**
 * The host's root, the pod's labels and annotations, the Plan's Secrets, and the given paths of the
 * host.
 */
export function volumesOf(plan: Plan, hostPaths: readonly HostPathVolume[]): Volume[] {
  return [
    { name: 'host-root', hostPath: { path: '/', type: 'Directory' } },
    {
      name: 'pod-info',
      downwardAPI: { defaultMode: 420, items: ['labels', 'annotations'].map(podInfo) },
    },
    ...(plan.spec.secrets ?? []).map(secretVolume),
    ...hostPaths.map(({ name, source }) => ({ name, hostPath: { path: source } })),
  ]
}

export interface ContainerParts {
  readonly name: string
  readonly spec: ContainerSpec
  readonly image: string
  readonly hostPaths: readonly HostPathVolume[]
  readonly securityContext: SecurityContext | undefined
}

export function containerOf(
  input: JobInput,
  { name, spec, image, hostPaths, securityContext }: ContainerParts,
): Container {
  const { command = [], args = [], envFrom = [] } = spec
  return {
    name,
    image,
    ...(command.length > 0 ? { command: [...command] } : {}),
    ...(args.length > 0 ? { args: [...args] } : {}),
    env: [
      fieldEnv('SYSTEM_UPGRADE_NODE_NAME', 'spec.nodeName'),
      fieldEnv('SYSTEM_UPGRADE_POD_NAME', 'metadata.name'),
      fieldEnv('SYSTEM_UPGRADE_POD_UID', 'metadata.uid'),
      ...(spec.envs ?? []),
      textEnv('SYSTEM_UPGRADE_PLAN_NAME', input.plan.metadata.name),
      textEnv('SYSTEM_UPGRADE_PLAN_LATEST_HASH', input.latestHash),
      textEnv('SYSTEM_UPGRADE_PLAN_LATEST_VERSION', input.latestVersion),
    ],
    ...(envFrom.length > 0 ? { envFrom: [...envFrom] } : {}),
    imagePullPolicy: input.settings.job.imagePullPolicy,
    resources: {},
    ...(securityContext === undefined ? {} : { securityContext }),
    volumeMounts: [
      { name: 'host-root', mountPath: '/host' },
      { name: 'pod-info', mountPath: '/run/system-upgrade/pod', readOnly: true },
      ...(input.plan.spec.secrets ?? []).map(secretMount),
      ...hostPaths.map((volume) => ({ name: volume.name, mountPath: volume.destination })),
    ],
  }
}

/**
 * As in SUC, a relative path is below the folder for Secrets and is normalized, so `..` can lead
 * out of it. An absolute path is used as it is.
 */
function secretMount({ name, path }: SecretSpec): VolumeMount {
  const mountPath = path.startsWith('/') ? path : cleanJoin(SECRETS_ROOT, path === '' ? name : path)
  return { name: secretVolumeName(name), mountPath, readOnly: true }
}

/** Go's filepath.Join: like Node's, but without a trailing slash. */
function cleanJoin(root: string, path: string): string {
  const joined = posix.join(root, path)
  return joined.length > 1 && joined.endsWith('/') ? joined.slice(0, -1) : joined
}

function secretVolume({ name, defaultMode, ignoreUpdates }: SecretSpec): Volume {
  const mode = defaultMode === undefined ? {} : { defaultMode }
  return {
    name: secretVolumeName(name),
    secret: { secretName: name, optional: ignoreUpdates === true, ...mode },
  }
}

function podInfo(path: string): {
  path: string
  fieldRef: { apiVersion: string; fieldPath: string }
} {
  return { path, fieldRef: { apiVersion: 'v1', fieldPath: `metadata.${path}` } }
}

function fieldEnv(name: string, fieldPath: string): EnvVar {
  return { name, valueFrom: { fieldRef: { fieldPath } } }
}

function textEnv(name: string, value: string): EnvVar {
  return value === '' ? { name } : { name, value }
}
