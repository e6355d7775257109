/**
 * Deleted Plans of other namespaces that the watch still shows. A finalizer can keep a Plan. So can
 * a pod on a dead node, because Kubernetes 1.33 and later delete the other objects of a namespace
 * only after its pods. No controller empties `status.applying` of such a Plan.
 */
import type { PlanKey } from '../../api/state/record.ts'
import type { ClusterState, PlanView } from './cluster-state.ts'
import { type Answer, type Question, questionKey } from './questions.ts'

/** How often a Plan is read while the watch shows it, and while the watch does not. */
const LISTED_POLL_MS = 30_000
const MISSING_POLL_MS = 5000

/** The question names the Plan's UID, so an outdated answer never applies to a recreated Plan. */
export function deletionQuestion(
  plan: PlanKey,
  uid: string,
  isListed: boolean,
): Question<'planDeleted'> {
  return {
    kind: 'planDeleted',
    about: `${plan} ${uid}`,
    maxAgeMs: isListed ? LISTED_POLL_MS : MISSING_POLL_MS,
    plan,
    uid,
  }
}

/**
 * Returns the Plans without the deleted ones, and adds the questions that find them to `questions`.
 */
export function withoutDeletedPlans(
  { plans, settings, answers }: ClusterState,
  questions: Question[],
): readonly PlanView[] {
  return plans.filter((view) => {
    if (view.namespace === settings.namespace || !isDrivenByDrover(view)) return true
    if (settings.trustedNamespaces?.includes(view.namespace) === false) return true
    const question = deletionQuestion(view.key, view.uid, true)
    questions.push(question)
    const deleted = answers.get(questionKey(question)) as Answer<'planDeleted'> | undefined
    return !(deleted?.is === 'Ok' && deleted.value)
  })
}

/**
 * Nodes that Drover upgrades stay in progress through their records. For those that SUC upgrades,
 * `status.applying` is the only evidence.
 */
const isDrivenByDrover = (view: PlanView): boolean =>
  view.plan !== undefined &&
  view.plan.status.applying.length > 0 &&
  view.state.is === 'Ok' &&
  view.state.value?.adopt?.length === 0
