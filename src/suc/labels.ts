/**
 * Selects the labels and annotations that Jobs and pods copy from their Plan, and the labels that a
 * finished node gets.
 */
import { ANNOTATION_RESTART, planLabel } from '../api/names.ts'
import type { Plan } from '../api/plan/plan.ts'
import { expandVariables } from '../kube/objects/expand.ts'

type Pairs = Readonly<Record<string, string>>

/**
 * Keys with which tools mark the objects that they manage. On a Job they would make Argo CD, Flux,
 * Helm or kapp prune or revert it. SUC copies them.
 */
const OWNERSHIP = [
  'argocd.argoproj.io/',
  'kustomize.toolkit.fluxcd.io/',
  'helm.toolkit.fluxcd.io/',
  'helm.sh/',
  'meta.helm.sh/',
  'kapp.k14s.io/',
  'app.kubernetes.io/instance',
  'app.kubernetes.io/managed-by',
]

/**
 * SUC copies no key that contains `cattle.io/`. Drover's own keys are not copied either: they are
 * instructions to the controller.
 */
export function copiedLabels(labels: Pairs): Pairs {
  return pick(labels, (key) => !key.includes('cattle.io/') && allowed(key))
}

/** SUC copies no key that contains `cattle.io/` or `kubectl.kubernetes.io/`. */
export function copiedAnnotations(annotations: Pairs): Pairs {
  return pick(
    annotations,
    (key) => !key.includes('cattle.io/') && !key.includes('kubectl.kubernetes.io/') && allowed(key),
  )
}

function allowed(key: string): boolean {
  if (key.startsWith('drover.io/') || key === ANNOTATION_RESTART) return false
  return !OWNERSHIP.some((owned) => (owned.endsWith('/') ? key.startsWith(owned) : key === owned))
}

function pick(pairs: Pairs, wanted: (key: string) => boolean): Pairs {
  return Object.fromEntries(Object.entries(pairs).filter(([key]) => wanted(key)))
}

/**
 * Returns the labels that a finished node gets: the Plan's postCompleteLabels with `$(LATEST_HASH)`
 * and `$(LATEST_VERSION)` filled in, and the Plan's own label, which takes precedence. Version and
 * hash are those that the node was upgraded to, even if the Plan has changed since.
 */
export function doneLabels(
  plan: {
    readonly metadata: Pick<Plan['metadata'], 'name'>
    readonly spec: Pick<Plan['spec'], 'postCompleteLabels'>
  },
  latestVersion: string,
  latestHash: string,
): Record<string, string> {
  const known = new Map([
    ['LATEST_HASH', latestHash],
    ['LATEST_VERSION', latestVersion],
  ])
  const expanded = Object.entries(plan.spec.postCompleteLabels ?? {}).map(([key, value]) => [
    key,
    expandVariables(value, (name) => known.get(name)),
  ])
  return { ...Object.fromEntries(expanded), [planLabel(plan.metadata.name)]: latestHash }
}
