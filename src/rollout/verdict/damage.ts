/** What worked before a rollout, and stays broken. */
import { ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { FAILING_WORKLOADS } from '../../api/policy/workloads.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { cachedByObject } from '../../base/cached.ts'
import { hasCompleteCondition } from '../reconcile/rollout.ts'
import { workloadText } from '../workloads/identity.ts'

export interface Damage {
  /** Only the cluster's own components can revoke a version. */
  readonly to: 'Components' | 'Applications'
  /** The Plans that report it. */
  readonly plans: readonly Plan[]
  readonly message: string
  /** Under `workloads: Report`, a command's result is only about the nodes. */
  readonly failsProtection: boolean
}

export const damageOf = (plans: readonly Plan[]): readonly Damage[] =>
  [componentDamage(plans), applicationDamage(plans)].filter((damage) => damage !== undefined)

function componentDamage(all: readonly Plan[]): Damage | undefined {
  const plans = all.filter(({ status }) => status.health?.state === 'Degraded')
  const [first] = plans
  if (first === undefined) return undefined
  return {
    to: 'Components',
    plans,
    message: first.status.health?.message ?? '',
    failsProtection: plans.some(({ status }) => status.workloads === 'Protect'),
  }
}

/** Only a Plan that protects workloads records them. */
const crashingWorkloadsOf = cachedByObject(({ metadata, status }: Plan): string[] => {
  if (status.workloads !== 'Protect') return []
  const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
  const shortfalls = state.is === 'Ok' ? state.value?.shortfalls : undefined
  return Object.entries(shortfalls ?? {})
    .filter(([, { crashesOn }]) => crashesOn === status.latestVersion)
    .map(([id]) => id)
})

const crashingIn = (plans: readonly Plan[]): string[] => [
  ...new Set(plans.flatMap(crashingWorkloadsOf)),
]

export const areApplicationsCrashing = (plans: readonly Plan[]): boolean =>
  crashingIn(plans).length >= FAILING_WORKLOADS

function applicationDamage(all: readonly Plan[]): Damage | undefined {
  const plans = all.filter((plan) => crashingWorkloadsOf(plan).length > 0)
  if (!areApplicationsCrashing(plans)) return undefined
  // A Plan that has nodes left reports the same crashes with the blocker WorkloadsFailing.
  if (plans.some(({ status }) => !hasCompleteCondition(status.conditions))) return undefined
  const examples = crashingIn(plans).slice(0, 3).map(workloadText).join(', ')
  const message = `new pods do not work on upgraded nodes: ${examples}`
  return { to: 'Applications', plans, message, failsProtection: true }
}
