/**
 * Guards for a whole Plan, run once in a pass. While one holds, the Plan takes no node; nodes whose
 * upgrade has started continue.
 */
import { ANNOTATION_ABORT, ANNOTATION_PAUSED, ANNOTATION_POLICY } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import { contradicts } from '../../api/version.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { drainTimeoutMs } from '../../suc/drain.ts'
import { saysComplete } from '../reconcile/rollout.ts'
import type { Refusal } from '../reconcile/cluster-state.ts'
import { type PlanGuard, reasonGiven } from './guard.ts'
import { wavesTooLarge } from './waves.ts'

/** The hold for Plans while the cluster cannot be read. */
export const cannotRead = ({ message, endedBy }: Refusal): Blocker =>
  blocker('Refused', `the cluster cannot be read: ${message}`, { endedBy })

/**
 * Holds while cached objects may be outdated: until a missing permission is granted, or a broken
 * watch works again.
 */
export const readable: PlanGuard = (_rollout, { cluster }) =>
  cluster.refusal === undefined ? undefined : cannotRead(cluster.refusal)

export const memoryReadable: PlanGuard = ({ stateError }) =>
  stateError === undefined
    ? undefined
    : blocker(
        'MemoryUnreadable',
        `annotation drover.io/rollout cannot be read (${stateError}); remove it or restore it`,
      )

export const valid: PlanGuard = ({ invalid }) =>
  invalid === undefined ? undefined : blocker('PlanInvalid', invalid)

/**
 * Without this guard, a Plan with an invalid selector would select no node, and be reported as
 * complete.
 */
export const selectable: PlanGuard = ({ unselectable }) =>
  unselectable === undefined
    ? undefined
    : blocker('PlanInvalid', `no node can be selected: ${unselectable}`)

export const resolved: PlanGuard = ({ hash, versionProblem }) =>
  hash !== ''
    ? undefined
    : blocker('VersionUnresolved', versionProblem?.message ?? 'the version is not resolved yet')

/**
 * Holds between two steps, while the next one waits for its channel or for the nodes of other
 * Plans.
 */
export const stepTaken: PlanGuard = ({ stepping, version }) =>
  stepping?.waits === undefined
    ? undefined
    : blocker(
        'Stepping',
        `step ${version} on the way to ${stepping.target} is done: ${stepping.waits}`,
      )

export const namespaceHeld: PlanGuard = (_rollout, { cluster }) =>
  cluster.namespaceHold === undefined
    ? undefined
    : blocker(
        'NamespaceHeld',
        `namespace ${cluster.settings.namespace} carries drover.io/hold${reasonGiven(cluster.namespaceHold)}; remove the annotation to go on`,
      )

export const notUninstalling: PlanGuard = (_rollout, { cluster }) =>
  cluster.uninstalling === true
    ? blocker('Uninstalling', 'Drover is being uninstalled, so it takes no more nodes')
    : undefined

/**
 * Holds when the policy cannot be read, is in conflict with another one, or was deleted during the
 * rollout. None of these counts as "no policy".
 */
export const policyInForce: PlanGuard = (rollout, reconcile) => {
  const { rules, state, hash, plan } = rollout
  const problem = rules.problem ?? wavesTooLarge(rollout, reconcile)
  if (problem !== undefined) return problem
  const before = state.policy
  if (rules.policy !== undefined || before === undefined || before.hash !== hash) return undefined
  if (
    plan.metadata.annotations[ANNOTATION_POLICY] === 'none' ||
    saysComplete(plan.status.conditions)
  )
    return undefined
  return blocker(
    'PolicyGone',
    `RolloutPolicy ${before.name} was in force and is gone; bring it back, let another apply, or set annotation drover.io/policy: none on the Plan`,
    { blockedBy: `RolloutPolicy/${plan.metadata.namespace}/${before.name}` },
  )
}

export const paused: PlanGuard = ({ plan, rules }) => {
  if (rules.paused)
    return blocker('Paused', `RolloutPolicy ${rules.policy?.name} has spec.paused: true`, {
      blockedBy: `RolloutPolicy/${plan.metadata.namespace}/${rules.policy?.name}`,
    })
  const value = plan.metadata.annotations[ANNOTATION_PAUSED]
  if (value === undefined || value === 'false') return undefined
  return blocker(
    'Paused',
    `annotation drover.io/paused is set${reasonGiven(value)}; remove it to go on`,
  )
}

export const aborted: PlanGuard = (rollout) => {
  const value = rollout.plan.metadata.annotations[ANNOTATION_ABORT]
  if (value === undefined || rollout.hash === '' || value !== rollout.hash.slice(0, 8))
    return undefined
  return blocker(
    'Aborted',
    `annotation drover.io/abort names this hash (${value}); remove it, or change the Plan, to go on`,
  )
}

export const imageMatches: PlanGuard = ({ installs, plan, version }) => {
  const tag = installs ? parseImage(plan.spec.upgrade.image)?.tag : undefined
  if (tag === undefined || !contradicts(tag, version)) return undefined
  return blocker(
    'ImageVersionMismatch',
    `spec.upgrade.image is pinned to tag ${tag} but the version is ${version}: the upgrade Jobs would not install that version; remove the tag or correct the version`,
  )
}

export const concurrencySet: PlanGuard = ({ plan }) =>
  (plan.spec.concurrency ?? 0) > 0
    ? undefined
    : blocker(
        'ConcurrencyZero',
        'spec.concurrency is missing or 0, so no node is taken; set it to 1 or more',
      )

/**
 * Holds on an invalid drain timeout. SUC passes the text to kubectl, which rejects it and fails the
 * Job; here it would mean a drain without a timeout.
 */
export const drainReadable: PlanGuard = ({ plan, rules }) => {
  if (plan.spec.drain === undefined || rules.drain.timeoutMs !== undefined) return undefined
  const timeout = drainTimeoutMs(plan.spec.drain)
  return timeout.ok ? undefined : blocker('PlanInvalid', timeout.error)
}
