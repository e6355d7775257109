/**
 * What a Plan records beside its rollout: the releases that are coming or were withdrawn, and how the
 * cluster has fared. `status`, `explain` and `report` print it as JSON, so its keys are released names.
 */
import { type Rollback, rollbackOfPlan } from '../../api/messages/rollback.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { MissingWorkload, PlanStatus, QualifiedVersion } from '../../api/plan/status.ts'
import { NETWORK_CHECKED } from '../../api/pods/probe.ts'
import { formatTime } from '../../base/clock.ts'
import type { PlanView } from '../../rollout/public/state.ts'
import { type WithdrawnRelease, withdrawnReleases } from '../rehearsal/withdrawn-releases.ts'

export interface Outlook
  extends Pick<PlanStatus, 'upcoming' | 'health' | 'workloads' | 'workloadsNotReturned'> {
  readonly withdrawn?: readonly WithdrawnRelease[]
  /** Since when each request to the channel has failed. */
  readonly silentSince?: string
  readonly lastQualified?: QualifiedVersion
  readonly rollback?: Rollback
  /** Those that no drain waits for, and that have not returned to their ReplicaSets. */
  readonly detachedPods?: readonly { readonly workload: string; readonly pod: string }[]
}

export function outlookOf(view: Extract<PlanView, { plan: Plan }>): Outlook {
  const {
    upcoming = [],
    health,
    qualified = [],
    workloads,
    workloadsNotReturned,
  } = view.plan.status
  const withdrawn = withdrawnReleases(view)
  const planState = view.state.is === 'Ok' ? view.state.value : undefined
  const silentSince = planState?.silentSince
  const detachedPods = Object.entries(planState?.detached ?? {}).flatMap(([workload, { pod }]) =>
    pod === undefined ? [] : { workload, pod },
  )
  const lastQualified = qualified.at(-1)
  const rollback = rollbackOfPlan(view.plan)
  return {
    ...(upcoming.length === 0 ? {} : { upcoming }),
    ...(withdrawn.length === 0 ? {} : { withdrawn }),
    ...(silentSince === undefined ? {} : { silentSince: formatTime(silentSince) }),
    ...(health === undefined ? {} : { health }),
    ...(workloads === undefined ? {} : { workloads }),
    ...(workloadsNotReturned === undefined ? {} : { workloadsNotReturned }),
    ...(lastQualified === undefined ? {} : { lastQualified }),
    ...(rollback === undefined ? {} : { rollback }),
    ...(detachedPods.length === 0 ? {} : { detachedPods }),
  }
}

/** The workloads that did not return, except those that the cluster's health already names. */
export function missingApplications({
  health,
  workloadsNotReturned = [],
}: Outlook): readonly MissingWorkload[] {
  const components = new Set(health?.components?.map(({ name }) => name))
  return workloadsNotReturned.filter(({ name }) => !components.has(name))
}

/** What the network probe could not try. */
export const uncheckedNetwork = ({ conditions }: PlanStatus): string | undefined =>
  conditions.find(({ type }) => type === NETWORK_CHECKED)?.message
