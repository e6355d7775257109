/**
 * Guards for a whole Plan, run once per reconcile. A blocked Plan claims no nodes, but upgrades
 * that have started continue.
 */
import {
  ANNOTATION_ABORT,
  ANNOTATION_PAUSED,
  ANNOTATION_POLICY,
  LABEL_RANCHER_DISABLE,
} from '../../api/names.ts'
import { isSystemAgentPlan } from '../../api/plan/rancher.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { isKnownMismatch } from '../../api/releases/version.ts'
import { faultText } from '../../api/schema/fault.ts'
import { durationFix } from '../../api/schema/suggest.ts'
import { isAborted } from '../../api/state/abort.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { drainTimeoutMs } from '../../suc/drain.ts'
import { specFaults } from '../../suc/validate.ts'
import type { ReadRefusal } from '../reconcile/cluster-state.ts'
import { hasCompleteCondition, type Rollout } from '../reconcile/rollout.ts'
import { type PlanGuard, reasonGiven } from './guard.ts'
import { requireWavesFit } from './waves.ts'

export const clusterUnreadable = ({ message, endedBy }: ReadRefusal): Blocker =>
  blocker('Refused', `cannot read the cluster's state: ${message}`, { endedBy })

/**
 * Blocks while cached objects may be outdated: until a missing permission is granted or a broken
 * watch recovers.
 */
export const requireReadableCluster: PlanGuard = (_rollout, { cluster }) =>
  cluster.refusal === undefined ? undefined : clusterUnreadable(cluster.refusal)

export const requireReadableState: PlanGuard = ({ stateError }) =>
  stateError === undefined
    ? undefined
    : blocker(
        'MemoryUnreadable',
        `cannot parse annotation drover.io/rollout on the Plan (${stateError}); ` +
          'remove the annotation or restore its previous value',
      )

export const requireValid = ({
  invalid,
  plan,
}: Pick<Rollout, 'invalid' | 'plan'>): Blocker | undefined =>
  invalid === undefined
    ? undefined
    : blocker('PlanInvalid', faultText({ message: invalid, fix: specFaults(plan.spec)[0]?.fix }))

/**
 * Without this guard, a Plan with an invalid selector would select no node, and be reported as
 * complete.
 */
export const requireValidSelector: PlanGuard = ({ unselectable }) =>
  unselectable === undefined
    ? undefined
    : blocker('PlanInvalid', `cannot select nodes: ${unselectable}`)

export const isDisabledByRancher = ({ plan, selected }: Rollout): boolean =>
  selected.size === 0 &&
  plan.spec.nodeSelector?.matchExpressions?.some(
    ({ key, operator }) => key === LABEL_RANCHER_DISABLE && operator === 'Exists',
  ) === true

export const requireNotDisabledByRancher: PlanGuard = (rollout) =>
  isDisabledByRancher(rollout) && !isSystemAgentPlan(rollout.plan)
    ? blocker(
        'DisabledByRancher',
        'the Plan selects no nodes, because Rancher changed its selector during a cluster upgrade; ' +
          'add the label rancher-managed=false to the Plan, and remove every entry with the key ' +
          `${LABEL_RANCHER_DISABLE} from spec.nodeSelector.matchExpressions`,
      )
    : undefined

export const requireResolved: PlanGuard = ({ hash, versionProblem }) =>
  hash !== ''
    ? undefined
    : blocker(
        'VersionUnresolved',
        versionProblem?.message ?? "the Plan's target version has not been resolved yet",
      )

/** Blocks between two steps, while the next one waits for its channel or for other Plans' nodes. */
export const requireNextStepReady: PlanGuard = ({ stepping, version }) =>
  stepping?.waits === undefined
    ? undefined
    : blocker(
        'Stepping',
        `reached intermediate version ${version} (target ${stepping.target}); ${stepping.waits}`,
      )

export const requireNamespaceNotOnHold: PlanGuard = (_rollout, { cluster }) =>
  cluster.namespaceHold === undefined
    ? undefined
    : blocker(
        'NamespaceHeld',
        `upgrades are on hold${reasonGiven(cluster.namespaceHold)}; to resume, ` +
          `remove annotation drover.io/hold from namespace ${cluster.settings.namespace}`,
      )

export const requireNotUninstalling: PlanGuard = (_rollout, { cluster }) =>
  cluster.uninstalling === true
    ? blocker('Uninstalling', 'Drover is being uninstalled and starts no new upgrades')
    : undefined

/**
 * Blocks when the policy cannot be read, conflicts with another one, or was deleted during the
 * rollout. None of these counts as "no policy".
 */
export const requireUsablePolicy: PlanGuard = (rollout, reconcile) => {
  const { rules, state, hash, plan } = rollout
  const problem = rules.problem ?? requireWavesFit(rollout, reconcile)
  if (problem !== undefined) return problem
  const before = state.policy
  if (rules.policy !== undefined || before === undefined || before.hash !== hash) return undefined
  if (
    plan.metadata.annotations[ANNOTATION_POLICY] === 'none' ||
    hasCompleteCondition(plan.status.conditions)
  )
    return undefined
  return blocker(
    'PolicyGone',
    `RolloutPolicy ${before.name} was deleted or stopped matching this Plan during the rollout; ` +
      'restore that policy, create another one, or set annotation drover.io/policy=none ' +
      'on the Plan to continue without a policy',
    { blockedBy: `RolloutPolicy/${plan.metadata.namespace}/${before.name}` },
  )
}

export const requireNotPaused: PlanGuard = ({ plan, rules }) => {
  if (rules.paused)
    return blocker(
      'Paused',
      `the Plan is paused because RolloutPolicy ${rules.policy?.name} sets spec.paused`,
      {
        blockedBy: `RolloutPolicy/${plan.metadata.namespace}/${rules.policy?.name}`,
      },
    )
  const value = plan.metadata.annotations[ANNOTATION_PAUSED]
  if (value === undefined || value === 'false') return undefined
  return blocker(
    'Paused',
    `the Plan is paused${reasonGiven(value)}; remove annotation drover.io/paused to resume`,
  )
}

export const requireNotAborted: PlanGuard = (rollout) => {
  const { annotations } = rollout.plan.metadata
  if (!isAborted(annotations, rollout.hash)) return undefined
  return blocker(
    'Aborted',
    `rollout ${annotations[ANNOTATION_ABORT]} was aborted; remove annotation drover.io/abort or change the Plan to continue`,
  )
}

export function requireImageMatchesVersion({
  installs,
  plan,
  version,
}: Pick<Rollout, 'installs' | 'plan' | 'version'>): Blocker | undefined {
  const tag = installs ? parseImage(plan.spec.upgrade.image)?.tag : undefined
  if (tag === undefined || !isKnownMismatch(tag, version)) return undefined
  return blocker(
    'ImageVersionMismatch',
    `spec.upgrade.image is pinned to tag ${tag} and would not install version ${version}; ` +
      'remove the tag or correct the version',
  )
}

export const requireConcurrency = ({ plan }: Pick<Rollout, 'plan'>): Blocker | undefined =>
  (plan.spec.concurrency ?? 0) > 0
    ? undefined
    : blocker(
        'ConcurrencyZero',
        'spec.concurrency is unset or 0, so no nodes are upgraded; set it to 1 or more',
      )

/**
 * Blocks on an invalid drain timeout. SUC passes the text to kubectl, which rejects it and fails
 * the Job; here it would mean a drain without a timeout.
 */
export const requireValidDrainTimeout: PlanGuard = ({ plan, rules }) => {
  if (plan.spec.drain === undefined || rules.drain.timeoutMs !== undefined) return undefined
  const timeout = drainTimeoutMs(plan.spec.drain)
  if (timeout.is === 'Ok') return undefined
  const fix = durationFix(String(plan.spec.drain.timeout))
  return blocker('PlanInvalid', faultText({ message: timeout.error, fix }))
}
