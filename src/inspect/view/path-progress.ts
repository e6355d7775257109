/** Where an upgrade with steps stands. */
import type { Plan } from '../../api/plan/plan.ts'
import { compareVersionTexts, minorsBetween } from '../../api/releases/version.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import { canFollow, pathOf } from '../../api/state/upgrade-path.ts'
import type { Rollout } from '../../rollout/public/state.ts'
import { currentRolloutOf, type Rollouts, withEarlierSteps } from './current-rollout.ts'
import type { ReadPlan } from './node-rows.ts'
import type { NodeRow, PathProgress } from './view.ts'

export const pathProgressOf = (rollout: Rollout, recorded: Rollouts): PathProgress | undefined =>
  listedProgress(rollout.plan) ?? policyProgress(rollout, recorded)

function listedProgress(plan: Plan): PathProgress | undefined {
  const path = pathOf(plan)
  const current = parseRelease(plan.status.latestVersion)
  if (path === undefined || path.steps.length === 0 || current === undefined) return undefined
  const releases = [...path.steps, path.target]
  // A lower revision may have replaced a step. A channel may have left the whole path behind.
  const index = releases.findIndex(({ version }) => !canFollow(version, current))
  if (index === -1) return undefined
  return { target: path.target.version.text, step: index + 1, steps: releases.length }
}

/** A policy chooses each step when it is due, one for each minor version. */
function policyProgress(
  { plan, stepping, releases }: Rollout,
  recorded: Rollouts,
): PathProgress | undefined {
  const request = currentRolloutOf(plan, recorded)?.request
  const target = parseRelease(stepping?.target ?? request?.target ?? releases.at(-1)?.version ?? '')
  const current = parseRelease(plan.status.latestVersion)
  if (target === undefined || current === undefined) return undefined
  const last = recorded.findLast(({ kubernetes }) => kubernetes)
  const begun = last?.request?.target === target.text ? withEarlierSteps(last, recorded) : []
  const earlier = begun.filter((taken) => compareVersionTexts(taken.target, current.text) === -1)
  const step = earlier.length + 1
  const steps = step + Math.max(0, minorsBetween(current, target))
  return steps === 1 ? undefined : { target: target.text, step, steps }
}

interface PlanWithRows {
  readonly view: ReadPlan
  readonly rows: readonly NodeRow[]
}

/** Under a policy, the agents' Plan keeps its finished step while the servers take the next one. */
export function atStepOfFirst(
  plans: readonly PlanWithRows[],
  progressOf: (view: ReadPlan) => PathProgress | undefined,
): readonly PlanWithRows[] {
  const current = plans[0] && progressOf(plans[0].view)
  if (current === undefined) return plans
  const reopened = (row: NodeRow): NodeRow =>
    row.phase === 'Done' ? { ...row, phase: 'Pending', steps: [] } : row
  return plans.map(({ view, rows }) => {
    const own = progressOf(view)
    const isBehind = own?.target === current.target && own.step < current.step
    return { view, rows: isBehind ? rows.map(reopened) : rows }
  })
}
