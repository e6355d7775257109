/** Substitutes Plans and RolloutPolicies that are not applied yet for those in the cluster. */
import { decodePolicy } from '../api/decode-policy.ts'
import { ANNOTATION_MEMORY } from '../api/names.ts'
import { CommandError } from '../base/errors.ts'
import type { JsonObject } from '../base/json.ts'
import { planView } from '../controller/watch/views.ts'
import type { PlanView, ClusterState } from '../rollout/reconcile/cluster-state.ts'

type Manifest = JsonObject & {
  readonly metadata?: {
    readonly name?: string
    readonly namespace?: string
    readonly annotations?: object
  }
}

/**
 * A replaced Plan keeps its status, UID and persisted state. Objects of other kinds are ignored.
 * @throws CommandError that names the object and its invalid field
 */
export function withManifests(state: ClusterState, objects: readonly Manifest[]): ClusterState {
  let { plans, policies = [] } = state
  for (const object of objects) {
    const { kind, metadata } = object
    if (kind !== 'Plan' && kind !== 'RolloutPolicy') continue
    const name = metadata?.name ?? ''
    const namespace = metadata?.namespace ?? state.settings.namespace
    if (name === '')
      throw new CommandError('InvalidFile', `a ${kind} in the file has no metadata.name`)
    if (namespace !== state.settings.namespace)
      throw new CommandError(
        'InvalidFile',
        `${kind} ${name} is in namespace ${namespace}, but the rehearsal is for namespace ` +
          `${state.settings.namespace}; select the namespace with --namespace`,
      )
    if (kind === 'Plan') {
      const old = plans.find((view) => view.key === `${namespace}/${name}`)
      plans = [...plans.filter((view) => view !== old), planOf(object, namespace, old)]
    } else {
      const view = decodePolicy({
        ...object,
        metadata: { ...metadata, namespace, uid: `planned-${name}` },
      } as JsonObject)
      if (view?.ok !== true)
        throw new CommandError(
          'InvalidFile',
          `RolloutPolicy ${name}: ${view?.error ?? 'invalid object'}`,
        )
      policies = [
        ...policies.filter(
          (other) => (other.ok ? other.policy.metadata : other.metadata).name !== name,
        ),
        view,
      ]
    }
  }
  return { ...state, plans, policies }
}

function planOf(object: Manifest, namespace: string, old: PlanView | undefined): PlanView {
  const before = old?.plan
  const persisted = before?.metadata.annotations[ANNOTATION_MEMORY]
  const metadata = {
    ...object.metadata,
    namespace,
    uid: old?.uid ?? `planned-${object.metadata?.name}`,
    generation: (before?.metadata.generation ?? 0) + 1,
    annotations: {
      ...object.metadata?.annotations,
      ...(persisted === undefined ? {} : { [ANNOTATION_MEMORY]: persisted }),
    },
  }
  const view = planView({
    ...object,
    metadata,
    status: before?.status ?? {},
  } as unknown as JsonObject)
  if (view?.plan === undefined)
    throw new CommandError(
      'InvalidFile',
      `Plan ${object.metadata?.name}: ${view?.error ?? 'invalid object'}`,
    )
  return view
}
