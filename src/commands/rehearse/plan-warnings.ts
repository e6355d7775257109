/** Prints the warnings of `drover validate` for the Plans and RolloutPolicies of a cluster. */
import { scriptsIn } from '../../api/plan/secret-scripts.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { metadataOf } from '../../rollout/public/policies.ts'
import { type Answer, type ClusterState, questionKey } from '../../rollout/public/state.ts'
import { findingText, SEVERITIES } from '../validate/finding.ts'
import type { ScriptsOf } from '../validate/restarts.ts'
import { review } from '../validate/review.ts'

/**
 * Writes to standard error. Errors are left out, because they appear as blockers.
 * @param names the Plans to warn about; all if empty
 */
export function printWarnings(
  { plans, policies = [], answers, settings, now }: ClusterState,
  names: readonly string[],
): void {
  const { namespace } = settings
  const scriptsOf: ScriptsOf = (_namespace, name) => {
    const seen = answers.get(questionKey({ kind: 'secret', about: name })) as
      | Answer<'secret'>
      | undefined
    return seen?.is === 'Ok' && seen.value !== null ? scriptsIn(seen.value) : []
  }
  const findings = review(
    plans.filter((view) => view.namespace === namespace),
    policies.filter((view) => metadataOf(view).namespace === namespace),
    { nowMs: now.wall, defaults: settings, scriptsOf },
  )
  for (const finding of findings) {
    const { code, object } = finding
    const isWanted = names.length === 0 || object.kind !== 'Plan' || names.includes(object.name)
    if (isWanted && SEVERITIES[code] !== 'error' && code !== 'NoPlans')
      writeLines(process.stderr, [`${SEVERITIES[code]}: ${findingText(object, finding)} (${code})`])
  }
}
