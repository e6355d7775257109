/** Where an upgrade with listed steps stands. */
import type { Plan } from '../../../api/plan/plan.ts'
import { parseRelease } from '../../../api/state/rollback-request.ts'
import { canFollow, pathOf } from '../../../api/state/upgrade-path.ts'
import type { PathProgress, View } from './view.ts'

export function pathProgressOf(plan: Plan): PathProgress | undefined {
  const path = pathOf(plan)
  const current = parseRelease(plan.status.latestVersion)
  if (path === undefined || path.steps.length === 0 || current === undefined) return undefined
  const releases = [...path.steps, path.target]
  // A lower revision may have replaced a step. A channel may have left the whole path behind.
  const index = releases.findIndex(({ version }) => !canFollow(version, current))
  if (index === -1) return undefined
  return { target: path.target.version.text, step: index + 1, steps: releases.length }
}

export const pathInWords = ({ path }: View): string | undefined =>
  path && `step ${path.step} of ${path.steps} to ${path.target}`
