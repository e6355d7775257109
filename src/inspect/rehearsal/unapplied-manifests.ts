/** Substitutes Plans, RolloutPolicies and Secrets that are not applied yet for the cluster's. */
import { ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import { CommandError } from '../../base/errors.ts'
import { isObject, type JsonObject } from '../../base/json.ts'
import { planView } from '../../controller/public/reads.ts'
import { type ClusterState, type PlanView, questionKey } from '../../rollout/public/state.ts'

interface Metadata {
  readonly name?: string
  readonly namespace?: string
  readonly labels?: JsonObject
  readonly annotations?: JsonObject
}

/**
 * A replaced Plan keeps its status, UID and state. Objects of other kinds, and Secrets of
 * other namespaces, are ignored.
 * @param places where each object is written, such as `plans.yaml:12`
 * @throws CommandError that names the object and its invalid field
 */
export function withManifests(
  state: ClusterState,
  objects: readonly JsonObject[],
  places: readonly string[] = [],
): ClusterState {
  const { namespace } = state.settings
  const plans = new Map(state.plans.map((view) => [view.key, view]))
  const policies = new Map(
    state.policies?.map((view) => [(view.is === 'Ok' ? view.policy : view).metadata.name, view]),
  )
  const answers = new Map(state.answers)
  for (const [index, object] of objects.entries()) {
    const { kind, spec } = object
    const { name = '', namespace: written } = metadataOf(object)
    const isHere = (written || namespace) === namespace
    if (kind === 'Secret' && isHere) {
      const answer = { at: state.now.mono, is: 'Ok', value: object } as const
      answers.set(questionKey({ kind: 'secret', about: name }), answer)
    }
    if (kind !== 'Plan' && kind !== 'RolloutPolicy') continue
    const place = places[index] === undefined ? '' : `${places[index]}: `
    const invalid = (message: string) => new CommandError('InvalidFile', `${place}${message}`)
    if (name === '') throw invalid(`a ${kind} has no metadata.name`)
    if (!isHere)
      throw invalid(
        `${kind} ${name} is in namespace ${written}, but the rehearsal is for namespace ` +
          `${namespace}; select the namespace with --namespace`,
      )
    if (kind === 'Plan') {
      const view = planOf(object, name, namespace, plans.get(`${namespace}/${name}`))
      if (view?.plan === undefined) throw invalid(`Plan ${name}: ${view?.error}`)
      plans.set(view.key, view)
    } else {
      const view = decodePolicy({ metadata: { name, namespace, uid: `planned-${name}` }, spec })
      if (view?.is !== 'Ok') throw invalid(`RolloutPolicy ${name}: ${view?.error}`)
      policies.set(name, view)
    }
  }
  return { ...state, plans: [...plans.values()], policies: [...policies.values()], answers }
}

function planOf(
  object: JsonObject,
  name: string,
  namespace: string,
  old: PlanView | undefined,
): PlanView | undefined {
  const before = old?.plan
  const applied = lastApplied(before?.metadata.annotations[LAST_APPLIED])
  // `kubectl apply` removes only what it has set itself, so a paused Plan stays paused.
  const merged = (field: 'labels' | 'annotations'): JsonObject => ({
    ...Object.fromEntries(
      Object.entries(before?.metadata[field] ?? {}).filter(
        ([key]) => !Object.hasOwn(applied[field] ?? {}, key),
      ),
    ),
    ...metadataOf(object)[field],
  })
  const planState = before?.metadata.annotations[ANNOTATION_PLAN_STATE]
  // The fields that the API server sets, which `kubectl get` prints, do not come from the file.
  const metadata = {
    name,
    namespace,
    uid: old?.uid ?? `planned-${name}`,
    generation: (before?.metadata.generation ?? 0) + 1,
    labels: merged('labels'),
    annotations: {
      ...merged('annotations'),
      ...(planState === undefined ? {} : { [ANNOTATION_PLAN_STATE]: planState }),
    },
  }
  return planView({ ...object, metadata, status: (before?.status ?? {}) as unknown as JsonObject })
}

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

const metadataOf = (object: unknown): Metadata =>
  isObject(object) && isObject(object['metadata']) ? object['metadata'] : {}

function lastApplied(annotation = '{}'): Metadata {
  try {
    return metadataOf(JSON.parse(annotation))
  } catch {
    return {}
  }
}
