/** Reasons about the drain of a node. ../traits.ts explains the fields. */
import { EDIT, kubectlIn, RETRY } from '../advice-template.ts'
import type { Traits } from '../traits.ts'

export const DRAIN_REASONS = {
  DrainForecastBlocked: {
    endedBy: 'cluster',
    wait: 'Notable',
    scope: 'Node',
    cause: 'DrainPrecheck',
    release: 'Any',
    recheck: 'NeedsReconcile',
    message: 'Shown',
    advice: undefined,
  },
  DrainPutOff: {
    endedBy: 'time',
    wait: 'Recurring',
    scope: 'Node',
    cause: 'Other',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: { text: '{node} could not be drained in time; waiting until {retryAt} to retry' },
  },
  Quarantined: {
    endedBy: 'person',
    wait: 'Notable',
    scope: 'Node',
    cause: 'Quarantine',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: {
      text: '{node} could not be drained in time',
      run: ['Fix what blocks the drain, then retry', RETRY],
      rollbackFirst: 'Never',
    },
  },
  TooManyBlockedNodes: {
    endedBy: 'person',
    wait: 'Notable',
    scope: 'Rollout',
    cause: 'Quarantine',
    release: 'Any',
    recheck: 'None',
    message: {
      forPendingNode: 'the rollout is stopped because too many nodes could not be drained',
    },
    advice: {
      text: 'Too many nodes could not be drained in time',
      run: ['Fix what blocks the drains, then retry', RETRY],
      rollbackFirst: 'Never',
    },
  },
  DrainImpossible: {
    endedBy: 'person',
    wait: 'Notable',
    scope: 'Node',
    cause: 'DrainPrecheck',
    release: 'Any',
    recheck: 'NeedsReconcile',
    message: 'Shown',
    advice: {
      text: '{node} cannot be drained with the drain options of Plan {plan}',
      run: ["Move the blocking pods, or change the Plan's spec.drain", EDIT],
      rollbackFirst: 'Never',
    },
  },
  Draining: {
    endedBy: 'cluster',
    wait: 'Routine',
    scope: 'Rollout',
    cause: 'Eviction',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: undefined,
  },
  WaitingForCompletion: {
    endedBy: 'cluster',
    wait: 'Notable',
    scope: 'Node',
    cause: 'Other',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: undefined,
  },
  WaitingForWorkload: {
    endedBy: 'cluster',
    wait: 'Routine',
    scope: 'Rollout',
    cause: 'Other',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: undefined,
  },
  WorkloadNotReady: {
    endedBy: 'person',
    wait: 'Notable',
    scope: 'Rollout',
    cause: 'Workloads',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: {
      text: '{object} did not get a Ready replacement in a drain',
      run: ['Continue without protecting it', RETRY],
      rollbackFirst: 'Never',
    },
  },
  VolumesAttached: {
    endedBy: 'cluster',
    wait: 'Notable',
    scope: 'Node',
    cause: 'Other',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: undefined,
  },
  DrainBlocked: {
    endedBy: 'cluster',
    wait: 'Notable',
    scope: 'Node',
    cause: 'Eviction',
    release: 'Any',
    recheck: 'None',
    message: 'Shown',
    advice: { text: '{node} is waiting to be drained' },
    specialAdvice: [
      // The blocker's message says why the pod is stuck terminating.
      {
        when: { blockedByKind: 'Pod', endedBy: 'person' },
        advice: {
          run: [
            'Inspect the pod',
            kubectlIn('{objectNamespace}', ['describe', 'pod', '{objectName}']),
          ],
        },
      },
      { when: { blockedByKind: 'Pod' }, advice: undefined },
      // The PodDisruptionBudget can never allow the eviction. The message says if a replica helps.
      {
        when: { endedBy: 'person' },
        advice: {
          text: '{node} cannot be drained',
          run: [
            'Change the PodDisruptionBudget',
            kubectlIn('{objectNamespace}', ['edit', 'poddisruptionbudget', '{objectName}']),
          ],
        },
      },
    ],
  },
} satisfies Record<string, Traits>
