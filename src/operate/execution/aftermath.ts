/** What `drover upgrade` says about the cluster once all nodes are upgraded, and when it says it. */
import { ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { componentsSummary } from '../../rollout/public/decisions.ts'
import { verdictOfPlans } from '../../rollout/public/state.ts'
import { missingApplications, uncheckedNetwork } from '../../inspect/view/outlook.ts'
import type { Ending, EndingRemark } from './ending.ts'

interface Aftermath
  extends Required<
    Pick<
      Ending,
      'remarks' | 'healthCheck' | 'unhealthy' | 'workloadsNotReturned' | 'failsProtection'
    >
  > {
  /** How long after the last node the result is final, as things are. */
  readonly afterMs: number
}

const remarksOf = (kind: EndingRemark['kind'], texts: readonly string[]): EndingRemark[] =>
  [...new Set(texts)].map((text) => ({ kind, text }))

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
  const warnings =
    settling.length === 0 ? [] : [`the cluster has not settled: ${componentsSummary(settling)}`]
  if (damage.length + warnings.length === 0 && unchecked?.message !== undefined)
    warnings.push(unchecked.message)
  const missing = onePerName(plans.flatMap(({ status }) => missingApplications(status)))
  const areCrashing = missing.length > 0 && damage.some(({ to }) => to === 'Applications')
  const crashes = `new pods do not work on upgraded nodes. Now ${componentsSummary(missing)}`
  if (missing.length > 0 && !areCrashing)
    warnings.push(`some workloads lack more pods than before: ${componentsSummary(missing)}`)
  const remarks = [
    ...remarksOf(
      'Damage',
      damage.map(({ to, message }) => (to === 'Applications' && areCrashing ? crashes : message)),
    ),
    ...remarksOf('Warning', warnings),
    ...remarksOf('Unchecked', networkGaps(plans)),
    ...remarksOf('Note', damage.length === 0 ? soaksOf(plans).slice(0, 1) : []),
  ]
  const isHealthy =
    damage.length + warnings.length + unhealthy.length === 0 &&
    reports.every(({ state }) => state === 'Healthy')
  const finding = isHealthy ? 'Passed' : 'HasFindings'
  return {
    afterMs: finalAfterMs,
    remarks,
    healthCheck: reports.length === 0 ? 'NotMade' : finding,
    unhealthy,
    workloadsNotReturned: onePerName(
      plans.flatMap(({ status }) => status.workloadsNotReturned ?? []),
    ),
    failsProtection: damage.some(({ failsProtection }) => failsProtection),
  }
}

/** Each Plan names its own nodes, which `status` shows. Their reasons are usually the same. */
function networkGaps(plans: readonly Plan[]): string[] {
  const reported = plans.flatMap(({ status }) => uncheckedNetwork(status) ?? [])
  const reasons = plans.flatMap(({ metadata }) => {
    const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
    const { unchecked = [], afterCharts } = (state.is === 'Ok' && state.value?.probe) || {}
    const last = afterCharts?.state === 'Done' ? afterCharts.unchecked : undefined
    return [...unchecked.map(({ message }) => message), ...(last === undefined ? [] : [last])]
  })
  if (reported.length < 2 || reasons.length === 0) return reported
  return [`the pod network was not checked in full: ${[...new Set(reasons)].join('; ')}`]
}

/** A soak may take days, so the command reports it instead of waiting for it. */
const soaksOf = (plans: readonly Plan[]): readonly string[] =>
  plans.flatMap(({ metadata, status }) =>
    status.conditions
      .filter((condition) => condition.type === 'Ready' && condition.status === 'False')
      .map(({ message }) => `Plan ${metadata.name} is not Ready yet: ${message}`),
  )
