/** What `drover upgrade` says about the cluster once all nodes are upgraded, and when it says it. */
import type { Plan } from '../../../api/plan/plan.ts'
import type { ComponentHealth, MissingWorkload } from '../../../api/plan/status.ts'
import { componentsSummary } from '../../../rollout/public/decisions.ts'
import { verdictOfPlans } from '../../../rollout/public/state.ts'
import { missingApplications, uncheckedNetwork } from '../view/outlook.ts'

export interface Aftermath {
  /** How long after the last node the result is final, as things are. */
  readonly afterMs: number
  /** Shown until then. */
  readonly notes: readonly string[]
  /** Without final periods. */
  readonly sentences: readonly string[]
  /** What is worse than before the upgrade. */
  readonly unhealthy: readonly ComponentHealth[]
  readonly workloadsNotReturned: readonly MissingWorkload[]
  /** A Plan that protects workloads finds the cluster degraded, or several of them crashing. */
  readonly failsProtection: boolean
}

const onePerName = <T extends { readonly name: string }>(all: readonly T[]): readonly T[] => [
  ...new Map(all.map((found) => [found.name, found])).values(),
]

export function aftermathOf(plans: readonly Plan[]): Aftermath {
  const reports = plans.flatMap(({ status }) => status.health ?? [])
  const components = onePerName(reports.flatMap((report) => report.components ?? []))
  const unhealthy = components.filter(({ state }) => state !== 'AlreadyDown')
  const settling = unhealthy.filter(({ state }) => state === 'Settling')
  const { damage, finalAfterMs } = verdictOfPlans(plans)
  const unchecked = reports.find(({ message }) => message !== undefined)
  const warnings = [
    ...damage.map(({ message }) => `the cluster is degraded: ${message}`),
    ...(settling.length === 0
      ? []
      : [`the cluster has not settled: ${componentsSummary(settling)}`]),
  ]
  if (warnings.length === 0 && unchecked?.message !== undefined) warnings.push(unchecked.message)
  const missing = onePerName(plans.flatMap(({ status }) => missingApplications(status)))
  if (missing.length > 0)
    warnings.push(`some workloads have not returned: ${componentsSummary(missing)}`)
  const sentences = [
    ...warnings.map((warning) => `Warning: ${warning}`),
    ...plans.flatMap(({ status }) => uncheckedNetwork(status) ?? []).map((gap) => `Note: ${gap}`),
    ...(damage.length === 0 ? soaksOf(plans).slice(0, 1) : []),
  ]
  return {
    afterMs: finalAfterMs,
    notes: finalAfterMs === 0 ? [] : ["All nodes are done. Checking the cluster's health"],
    sentences,
    unhealthy,
    workloadsNotReturned: onePerName(
      plans.flatMap(({ status }) => status.workloadsNotReturned ?? []),
    ),
    failsProtection: damage.some(({ failsProtection }) => failsProtection),
  }
}

/** A soak may take days, so the command reports it instead of waiting for it. */
const soaksOf = (plans: readonly Plan[]): readonly string[] =>
  plans.flatMap(({ metadata, status }) =>
    status.conditions
      .filter((condition) => condition.type === 'Ready' && condition.status === 'False')
      .map(({ message }) => `Plan ${metadata.name} is not Ready yet: ${message}`),
  )
