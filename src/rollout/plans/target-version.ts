/**
 * Finds the version that a Plan upgrades to now: `spec.version`, the channel's version, or a step
 * toward it.
 */
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isKubernetesVersion, toTagForm } from '../../api/releases/version.ts'
import { pathOf } from '../../api/state/upgrade-path.ts'
import { isPolicyUnknown, type Rules } from '../policy/rules.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { listedStep, withRelease } from './listed-steps.ts'
import { type ChannelFollower, resolveChannel } from './resolve-channel.ts'
import { rolledBackGoal } from './rollback.ts'
import { type Goal, keepStep, nextStep, withoutStep } from './stepping.ts'

interface Unresolved extends ChannelFollower {
  readonly selected: ReadonlyMap<string, NodeView>
}

/** Returns true when the kubelet's version shows whether the upgrade worked. */
export function isVerifiedByKubelet(plan: Plan, version: string, rules: Rules): boolean {
  if (rules.version === 'Auto') return classify(plan, version).kubernetesUpgrade
  return rules.version === 'Kubelet' && isKubernetesVersion(version)
}

/** The version that the Plan upgrades to now. */
export function resolveVersion(unresolved: Unresolved, reconcile: Reconcile): Goal {
  return nextGoal(targetVersion(unresolved, reconcile), unresolved, reconcile)
}

/** The version itself, or a step on the way to it. */
function nextGoal(
  goal: Goal,
  { plan, rules, selected, state, writable }: Unresolved,
  reconcile: Reconcile,
): Goal {
  const context = { plan, state, writable }
  const listed = listedStep(goal, plan, reconcile)
  if (listed !== undefined) return withoutStep(listed, context)
  if (rules.stepThroughMinors && isVerifiedByKubelet(plan, goal.version, rules))
    return nextStep(
      goal,
      { ...context, release: rules.release, nodes: [...selected.values()] },
      reconcile,
    )
  // The policy is unknown, so keep the step; a guard blocks the Plan with PolicyUnreadable or
  // PolicyGone.
  return isPolicyUnknown(plan, rules) ? keepStep(goal, context) : withoutStep(goal, context)
}

function targetVersion(unresolved: Unresolved, reconcile: Reconcile): Goal {
  const { plan, state, writable } = unresolved
  const { spec } = plan
  if (spec.version !== undefined && spec.version !== '') {
    // Forget the channel's version, so that it is not used again when the pin is removed.
    const { channel, silentSince, silenceID: _id, ...rest } = state
    const pinned = {
      version: toTagForm(spec.version),
      ...((channel ?? silentSince) === undefined || !writable ? {} : { state: rest }),
    }
    const release = pathOf(plan)?.target
    return release?.revision === 'OrLower' ? withRelease(pinned, release, reconcile) : pinned
  }
  const goal = resolveChannel(unresolved, reconcile)
  const { rollback } = unresolved.rules
  return rollback === undefined ? goal : rolledBackGoal(goal, rollback, state)
}
