/**
 * Copies the fields of a pod that a drain uses. Tenants can create pods of 1.5 MB each, and the
 * copy lets the rest be garbage collected.
 */
import { ANNOTATION_REPLACE_FIRST } from '../../api/policy/workloads.ts'
import { untoleratedTaints } from '../../kube/objects/taints.ts'
import type { OwnerReference, Pod, Volume } from '../../kube/objects/types.ts'
import type { DrainPod } from '../../rollout/reconcile/questions.ts'
import { ANNOTATION_MIRROR_POD } from '../../rollout/stages/drain/filters.ts'
import { CORDON_TAINTS } from '../../rollout/stages/drain/list-pods.ts'
import { originalControllerOf, volumeClaimsOf } from '../../rollout/workloads/identity.ts'
import { isPrivateVolume } from '../../rollout/workloads/replace-first.ts'

/** Kubernetes has no limit. Selectors of Plans and policies do not see further labels of a pod. */
const MAX_LABELS = 100

/** No object, API version or kind has a longer name. */
const MAX_NAME = 253

/** Messages name three finalizers, and show whether there are more. */
const MAX_FINALIZERS = 4

const MAX_CLAIMS = 8

export function drainPod(pod: Pod): DrainPod {
  const { metadata = {}, spec, status } = pod
  const owner = originalControllerOf(pod)
  const toleration = spec?.tolerations?.find(
    (entry) => untoleratedTaints(CORDON_TAINTS, [entry]).length === 0,
  )
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  return {
    metadata: {
      ...pick(
        metadata,
        'name',
        'namespace',
        'uid',
        'deletionTimestamp',
        'deletionGracePeriodSeconds',
      ),
      labels: Object.fromEntries(Object.entries(metadata.labels ?? {}).slice(0, MAX_LABELS)),
      annotations: annotationsOf(pod),
      ownerReferences: owner === undefined ? [] : [shortOwner(owner)],
      ...(metadata.finalizers === undefined
        ? {}
        : { finalizers: metadata.finalizers.slice(0, MAX_FINALIZERS) }),
    },
    spec: {
      containers: [],
      tolerations: toleration === undefined ? [] : [toleration],
      volumes: volumesOf(pod),
    },
    status: {
      ...pick(status ?? {}, 'phase'),
      conditions: ready === undefined ? [] : [pick(ready, 'type', 'status')],
    },
  }
}

function annotationsOf({ metadata }: Pod): Record<string, string> {
  const { [ANNOTATION_MIRROR_POD]: mirror, [ANNOTATION_REPLACE_FIRST]: replaceFirst = 'true' } =
    metadata?.annotations ?? {}
  return {
    ...(mirror === undefined ? {} : { [ANNOTATION_MIRROR_POD]: '' }),
    ...(replaceFirst === 'true' ? {} : { [ANNOTATION_REPLACE_FIRST]: 'false' }),
  }
}

/** A host path stands for all shared volumes other than claims. */
function volumesOf(pod: Pod): Volume[] {
  const all = pod.spec?.volumes ?? []
  const kept: Volume[] = volumeClaimsOf(pod)
    .filter((claimName) => claimName.length <= MAX_NAME)
    .slice(0, MAX_CLAIMS)
    .map((claimName) => ({ name: '', persistentVolumeClaim: { claimName } }))
  if (kept.length === 0 && !all.every(isPrivateVolume))
    kept.push({ name: '', hostPath: { path: '' } })
  if (all.some(({ emptyDir }) => emptyDir !== undefined)) kept.push({ name: '', emptyDir: {} })
  return kept
}

/** The API server accepts any text in an owner reference. */
function shortOwner({ apiVersion, kind, name }: OwnerReference): OwnerReference {
  // A substring would keep the whole string in memory.
  const short = (text: string): string =>
    text.length <= MAX_NAME ? text : `(${text.length} characters)`
  return {
    apiVersion: short(apiVersion),
    kind: short(kind),
    name: short(name),
    uid: '',
    controller: true,
  }
}

function pick<T extends object, K extends keyof T & string>(
  from: T,
  ...keys: readonly K[]
): Pick<T, K> {
  return Object.fromEntries(
    keys.flatMap((key) => (from[key] === undefined ? [] : [[key, from[key]]])),
  ) as Pick<T, K>
}
