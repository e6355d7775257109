/**
 * The status of a RolloutPolicy: which Plans it applies to, and whether it can be used. No rollout
 * depends on it.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type {
  PolicyCondition,
  PolicyStatus,
  PolicyView,
  RolloutPolicy,
} from '../../api/policy/policy.ts'
import { formatTime } from '../../base/clock.ts'
import { droppedSafeguards } from '../policy/dropped-safeguards.ts'
import { faultsOf, widenedWindows } from '../policy/rules.ts'
import { metadataOf } from '../policy/select.ts'
import type { Moment } from '../reconcile/cluster-state.ts'
import { policyEvent } from '../reconcile/events.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { failingWebhooks } from './failing-webhooks.ts'
import { testWebhooks } from './notification-test.ts'

/** Longest list of Plans in the status. */
const MAX_PLANS = 100

/** One write for each policy of the namespace whose status has changed. */
export function reportPolicies(reconcile: Reconcile): void {
  const { policies = [], settings } = reconcile.cluster
  const rollouts = [...reconcile.rollouts.values()]
  for (const view of policies) {
    const { namespace, name, uid, resourceVersion } = metadataOf(view)
    if (namespace !== settings.namespace) continue
    if (view.is === 'Ok') warnOnce(view.policy, rollouts, reconcile)
    const notificationTest = testWebhooks(view, reconcile)
    const usability = policyStatus(view, rollouts, reconcile.now)
    const status: PolicyStatus = {
      ...usability,
      conditions: [...usability.conditions, ...failingWebhooks(view, reconcile)],
      ...(notificationTest === undefined ? {} : { notificationTest }),
    }
    if (JSON.stringify(status) === JSON.stringify(view.status)) continue
    reconcile.step(`policy ${namespace}/${name}`, [
      { is: 'writePolicyStatus', policy: { namespace, name, uid }, resourceVersion, status },
    ])
  }
}

export const ENGINE_WARNING =
  'spec.drain.engine is deprecated and ignored: the controller always drains nodes itself. ' +
  'Remove the field.'

/**
 * Once for each leader, not for each generation: upgrading Drover changes what a policy means
 * without changing the policy.
 */
function warnOnce(policy: RolloutPolicy, rollouts: readonly Rollout[], reconcile: Reconcile): void {
  const { metadata, spec } = policy
  const events = [
    ...(spec.drain.engine === undefined
      ? []
      : [policyEvent(metadata, 'Warning', 'DeprecatedField', ENGINE_WARNING)]),
    ...widenedWindows(policy).map((message) =>
      policyEvent(metadata, 'Warning', 'WindowWidened', message),
    ),
  ]
  const { policies = [], settings } = reconcile.cluster
  const plans = plansUsing(metadata.uid, rollouts)
  const dropped = droppedSafeguards(policy, { policies, plans, defaults: settings })
  if (dropped !== undefined) {
    const message = `RolloutPolicy ${metadata.name} ${dropped.problem}. ${dropped.fix}.`
    events.push(policyEvent(metadata, 'Warning', 'PolicyDropsSafeguards', message))
  }
  const unreported = events.filter(({ message }) =>
    reconcile.timers.keepAndCheckNew('warned', `${metadata.uid} ${message}`),
  )
  reconcile.step(`policy warnings ${metadata.uid}`, unreported)
}

const plansUsing = (uid: string, rollouts: readonly Rollout[]): readonly Plan[] =>
  rollouts.filter(({ rules }) => rules.policy?.uid === uid).map(({ plan }) => plan)

function policyStatus(view: PolicyView, rollouts: readonly Rollout[], now: Moment): PolicyStatus {
  const { name, uid, generation } = metadataOf(view)
  const plans = plansUsing(uid, rollouts).map((plan) => plan.metadata.name)
  const contested = rollouts
    .filter(({ rules }) => rules.contenders.includes(name))
    .map(({ plan }) => plan.metadata.name)
  const faults = view.is === 'Ok' ? faultsOf(view.policy) : [view.error]
  const [reason, message] =
    faults.length > 0
      ? ['PolicyUnreadable', faults.join(', ')]
      : contested.length > 0
        ? [
            'PolicyConflict',
            `another RolloutPolicy with the same priority matches these Plans: ${contested.join(', ')}`,
          ]
        : [plans.length === 0 ? 'NoPlans' : 'InForce', '']
  const dated = (type: string, status: string): PolicyCondition => {
    const before = view.status.conditions.find((condition) => condition.type === type)
    const lastTransitionTime =
      before?.status === status ? before.lastTransitionTime : formatTime(now.wall)
    return { type, status, reason, message, lastTransitionTime }
  }
  return {
    observedGeneration: generation,
    plans: plans.toSorted().slice(0, MAX_PLANS),
    // To kstatus, a policy that is only not Ready would be in progress, and tools would wait for
    // it.
    conditions:
      message === ''
        ? [dated('Ready', 'True')]
        : [dated('Ready', 'False'), dated('Stalled', 'True')],
  }
}
