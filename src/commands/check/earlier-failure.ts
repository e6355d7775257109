/** Warns of a release that the cluster's history lists as failed. */
import { toReleaseForm } from '../../api/releases/version.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { Rollouts } from '../../inspect/view/current-rollout.ts'
import type { CheckProblem } from './result.ts'

/** A later success clears a failure. An attempt that was only given up does not. */
export function earlierFailure({ to, pending }: CheckedUpgrade, history: Rollouts): CheckProblem[] {
  if (to === undefined || pending.size === 0) return []
  const last = history
    .filter(({ kind, target }) => kind === 'Upgrade' && toReleaseForm(target) === to.text)
    .findLast(
      ({ outcome, parts }) =>
        outcome === 'Complete' ||
        outcome === 'Failed' ||
        parts.some(({ record }) => record.failed > 0),
    )
  if (last === undefined || last.outcome === 'Complete') return []
  const [failure] = last.parts.flatMap(({ record }) => record.details?.failures ?? [])
  const where = failure === undefined ? '' : `, on ${failure.node}`
  return [
    {
      code: 'ReleaseFailedBefore',
      severity: 'warning',
      message: `${to.text} has failed on this cluster before${where}`,
      fix: `Remove the cause first. "drover report --rollout ${last.id}" shows it. The node may refuse this release until you run "drover retry".`,
    },
  ]
}
