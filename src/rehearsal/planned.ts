/** Plans and RolloutPolicies that are not applied yet, in the place of those in the cluster. */
import { decodePolicy } from '../api/decode-policy.ts'
import { ANNOTATION_MEMORY } from '../api/names.ts'
import type { JsonObject } from '../base/json.ts'
import { planView } from '../controller/watch/views.ts'
import type { PlanView, ClusterState } from '../rollout/reconcile/cluster-state.ts'

type Planned = JsonObject & {
  readonly metadata?: {
    readonly name?: string
    readonly namespace?: string
    readonly annotations?: object
  }
}

/**
 * The Plans' nodes, uid and memory stay. Objects of other kinds are ignored. @throws Error that
 * names the object and its invalid field
 */
export function withPlanned(world: ClusterState, objects: readonly Planned[]): ClusterState {
  let { plans, policies = [] } = world
  for (const object of objects) {
    const { kind, metadata } = object
    if (kind !== 'Plan' && kind !== 'RolloutPolicy') continue
    const name = metadata?.name ?? ''
    const namespace = metadata?.namespace ?? world.settings.namespace
    if (name === '') throw new Error(`a ${kind} has no metadata.name`)
    if (namespace !== world.settings.namespace)
      throw new Error(
        `${kind} ${name} is for namespace ${namespace}, and the controller reads ${world.settings.namespace}; see --namespace`,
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
        throw new Error(`RolloutPolicy ${name}: ${view?.error ?? 'it cannot be read'}`)
      policies = [
        ...policies.filter(
          (other) => (other.ok ? other.policy.metadata : other.metadata).name !== name,
        ),
        view,
      ]
    }
  }
  return { ...world, plans, policies }
}

function planOf(object: Planned, namespace: string, old: PlanView | undefined): PlanView {
  const before = old?.plan
  const memory = before?.metadata.annotations[ANNOTATION_MEMORY]
  const metadata = {
    ...object.metadata,
    namespace,
    uid: old?.uid ?? `planned-${object.metadata?.name}`,
    generation: (before?.metadata.generation ?? 0) + 1,
    annotations: {
      ...object.metadata?.annotations,
      ...(memory === undefined ? {} : { [ANNOTATION_MEMORY]: memory }),
    },
  }
  const view = planView({
    ...object,
    metadata,
    status: before?.status ?? {},
  } as unknown as JsonObject)
  if (view?.plan === undefined)
    throw new Error(`Plan ${object.metadata?.name}: ${view?.error ?? 'it cannot be read'}`)
  return view
}
