/** What `drover upgrade` says about the cluster once all nodes are upgraded, and when it says it. */
import { ANNOTATION_MEMORY } from '../../../api/names.ts'
import type { Plan } from '../../../api/plan/plan.ts'
import type { ComponentHealth, MissingWorkload } from '../../../api/plan/status.ts'
import { FAILING_WORKLOADS, WORKLOADS_FAILING_MS } from '../../../api/policy/workloads.ts'
import { parseMemory } from '../../../api/state/memory.ts'
import { ADD_ON_POLL_MS, componentsSummary } from '../../../rollout/public/decisions.ts'
import { workloadText } from '../../../rollout/public/drains.ts'
import { missingApplications, uncheckedNetwork } from '../view/outlook.ts'

/** By then the status shows a read of the workloads from after the last node. */
const OBSERVE_MS = ADD_ON_POLL_MS.rollout + 5_000

/** Longer than a component may stay Settling after the last node. */
const SETTLE_MS = 900_000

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
  const isRecovering = unhealthy.some(({ reason }) => reason === 'Recovering')
  const degraded = reports.find(({ state }) => state === 'Degraded')
  const unchecked = reports.find(({ message }) => message !== undefined)
  const warnings = [
    ...(degraded === undefined ? [] : [`the cluster is degraded: ${degraded.message}`]),
    ...(settling.length === 0
      ? []
      : [`the cluster has not settled: ${componentsSummary(settling)}`]),
  ]
  if (warnings.length === 0 && unchecked?.message !== undefined) warnings.push(unchecked.message)
  const missing = onePerName(plans.flatMap(({ status }) => missingApplications(status)))
  if (missing.length > 0)
    warnings.push(`some workloads have not returned: ${componentsSummary(missing)}`)
  const crashing = [...new Set(plans.flatMap(crashingWorkloadsOf))]
  const areWorkloadsFailing = crashing.length >= FAILING_WORKLOADS
  if (areWorkloadsFailing)
    warnings.push(
      `new pods do not work on upgraded nodes: ${crashing.slice(0, 3).map(workloadText).join(', ')}`,
    )
  const sentences = [
    ...warnings.map((warning) => `Warning: ${warning}`),
    ...plans.flatMap(({ status }) => uncheckedNetwork(status) ?? []).map((gap) => `Note: ${gap}`),
    ...(degraded === undefined ? soaksOf(plans).slice(0, 1) : []),
  ]
  const findings = {
    sentences,
    unhealthy,
    workloadsNotReturned: onePerName(
      plans.flatMap(({ status }) => status.workloadsNotReturned ?? []),
    ),
    failsProtection:
      areWorkloadsFailing ||
      plans.some(
        ({ status }) => status.workloads === 'Protect' && status.health?.state === 'Degraded',
      ),
  }
  if (reports.length === 0) return { afterMs: 0, notes: [], ...findings }
  const observeMs = areWorkloadsFailing ? WORKLOADS_FAILING_MS : OBSERVE_MS
  return {
    afterMs: settling.length > 0 || isRecovering ? SETTLE_MS : observeMs,
    notes: ["All nodes are done. Checking the cluster's health"],
    ...findings,
  }
}

function crashingWorkloadsOf({ metadata, status }: Plan): readonly string[] {
  const state = parseMemory(metadata.annotations[ANNOTATION_MEMORY])
  const shortfalls = state.ok ? state.memory?.shortfalls : undefined
  return Object.entries(shortfalls ?? {})
    .filter(([, { crashesOn }]) => crashesOn === status.latestVersion)
    .map(([id]) => id)
}

/** A soak may take days, so the command reports it instead of waiting for it. */
const soaksOf = (plans: readonly Plan[]): readonly string[] =>
  plans.flatMap(({ metadata, status }) =>
    status.conditions
      .filter((condition) => condition.type === 'Ready' && condition.status === 'False')
      .map(({ message }) => `Plan ${metadata.name} is not Ready yet: ${message}`),
  )
