/**
 * Reads each Plan: whether it is valid, and its version, hash and nodes. These are derived in every
 * reconcile and never stored.
 */
import { classify } from '../../api/plan/classify.ts'
import type { PlanState } from '../../api/state/memory.ts'
import { planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { hasReleaseRules, isSameVersion } from '../../api/policy/release.ts'
import { rollbackRequestError } from '../../api/state/rollback-request.ts'
import { restartRequestError } from '../../api/state/restart.ts'
import { pathError } from '../../api/state/upgrade-path.ts'
import { scriptsIn } from '../../api/plan/secret-scripts.ts'
import { messageOf } from '../../base/errors.ts'
import { compileLabelSelector, makeRequirement } from '../../kube/objects/selector.ts'
import type { Secret } from '../../kube/objects/types.ts'
import { latestHash } from '../../suc/hash.ts'
import { validatePlan } from '../../suc/validate.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, stillResolving, targetOf } from '../reconcile/rollout.ts'
import type { PlanView } from '../reconcile/cluster-state.ts'
import { rollbackRules } from '../policy/rollback-rules.ts'
import type { Rules } from '../policy/rules.ts'
import { selectedBy } from './node-selector.ts'
import { rollbackPhaseOf, rollbackInProgress, withRollbackTracked } from './rollback.ts'
import { openRequest, withRequestTracked } from './start-request.ts'
import { isVerifiedByKubelet, resolveVersion } from './target-version.ts'

/**
 * Fills `reconcile.rollouts`. If a bug in Drover throws while a Plan is read, the error is returned
 * under the Plan's key, and other Plans continue.
 */
export function readPlans(reconcile: Reconcile): ReadonlyMap<PlanKey, string> {
  const { plans, settings } = reconcile.cluster
  const broken = new Map<PlanKey, string>()
  for (const view of plans) {
    if (
      view.plan === undefined ||
      view.namespace !== settings.namespace ||
      view.plan.metadata.deletionTimestamp !== undefined
    )
      continue
    try {
      reconcile.rollouts.set(view.key, readPlan(view as ReadablePlan, reconcile))
    } catch (error) {
      broken.set(view.key, messageOf(error))
    }
  }
  return broken
}

type ReadablePlan = Extract<PlanView, { plan: Plan }>

function readPlan(view: ReadablePlan, reconcile: Reconcile): Rollout {
  const { plan } = view
  const { spec, metadata } = plan
  const rules = reconcile.rules(view.key)
  const stateError = view.state.ok ? undefined : view.state.error
  const state: PlanState = (view.state.ok ? view.state.memory : undefined) ?? { v: 1 }
  const secrets = readSecrets(plan, reconcile)
  const invalid =
    validatePlan(plan, (name) => !secrets.missing.has(name)) ??
    rollbackRequestError(plan) ??
    pathError(plan) ??
    restartRequestError(plan)
  const { selected, leftOut } = selectedBy(plan, reconcile)
  const writable = stateError === undefined
  const request = openRequest(plan, state)
  const resolved = resolveVersion(
    { plan, rules, selected, state, writable, urgent: request?.version },
    reconcile,
  )
  const changed = writable
    ? withRequestsTracked(plan, rules, resolved.state, state, reconcile)
    : resolved.state
  const rollingBack = rollbackInProgress(
    rules.rollback,
    { key: view.key, version: resolved.version, state },
    selected,
  )
  const isUrgentStart =
    request?.inWindow === false &&
    [targetOf(resolved), spec.version ?? ''].some((target) =>
      isSameVersion(request.version, target),
    )
  const isUrgentRollback =
    rollingBack?.inWindow === false && rollbackPhaseOf(rollingBack, state) === 'Urgent'
  let hash = ''
  if (resolved.version !== '') {
    // Fails while a Secret is missing or has not been read.
    const computed = latestHash({
      plan: { ...plan, status: { ...plan.status, conditions: [] } },
      latestVersion: resolved.version,
      secrets: secrets.found,
    })
    if (computed.ok) hash = computed.hash
  }
  return {
    key: view.key,
    plan,
    ref: { namespace: view.namespace, name: view.name, uid: view.uid },
    resourceVersion: view.resourceVersion,
    label: planLabel(metadata.name),
    invalid,
    version: resolved.version,
    versionProblem:
      resolved.problem ??
      (secrets.problem === undefined ? undefined : stillResolving(secrets.problem)),
    hash,
    stepping: resolved.stepping,
    chosen: resolved.chosen,
    channel: resolved.channel,
    urgent: isUrgentStart || isUrgentRollback,
    rollingBack,
    state,
    stateError,
    newState: rememberPolicy(changed ?? state, rules, hash, writable) ?? changed,
    ...classify(plan, resolved.version, [...secrets.found.values()].flatMap(scriptsIn)),
    kubernetes: isVerifiedByKubelet(plan, resolved.version, rules),
    cordons: spec.cordon === true || spec.drain !== undefined,
    rules: rollingBack === undefined ? rules : rollbackRules(rules, rollingBack),
    selected,
    leftOut,
    unselectable: selectorError(plan),
  }
}

/** Adds the progress of drover.io/start and drover.io/rollback. Undefined when nothing changes. */
function withRequestsTracked(
  plan: Plan,
  { rollback }: Rules,
  changed: PlanState | undefined,
  stored: PlanState,
  reconcile: Reconcile,
): PlanState | undefined {
  const withStart = withRequestTracked(plan, changed ?? stored, reconcile) ?? changed
  return withRollbackTracked(rollback, withStart ?? stored, reconcile) ?? withStart
}

/**
 * Why no node can be selected: the selector is invalid, or the Plan's name is too long for the
 * label on finished nodes.
 */
export function selectorError({ spec, metadata }: Plan): string | undefined {
  const asked = [
    compileLabelSelector(spec.nodeSelector),
    makeRequirement(planLabel(metadata.name), 'exists', []),
  ]
  return asked.flatMap((part) => (part.ok ? [] : [part.error]))[0]
}

/** Records the policy that applies to a new hash. Returns undefined when nothing changes. */
function rememberPolicy(
  state: PlanState,
  rules: Rules,
  hash: string,
  writable: boolean,
): PlanState | undefined {
  const { policy } = rules
  if (!writable || policy === undefined || hash === '') return undefined
  const release = hasReleaseRules(rules.release)
  const before = state.policy
  if (before?.uid === policy.uid && before.hash === hash && (before.release ?? false) === release)
    return undefined
  return { ...state, policy: { ...policy, hash, ...(release ? { release } : {}) } }
}

function readSecrets(
  plan: Plan,
  reconcile: Reconcile,
): { found: Map<string, Secret>; missing: Set<string>; problem: string | undefined } {
  const found = new Map<string, Secret>()
  const missing = new Set<string>()
  let problem: string | undefined
  for (const { name, ignoreUpdates } of plan.spec.secrets ?? []) {
    if (ignoreUpdates === true) continue
    // Read again when the Secret's metadata changes: the controller drops the old answer then.
    const seen = reconcile.ask('secret', name, Number.POSITIVE_INFINITY)
    if (seen === undefined) problem ??= `waiting to read Secret ${name}`
    else if (!seen.ok) problem ??= `cannot read Secret ${name}: ${seen.error}`
    else if (seen.value === null) missing.add(name)
    else found.set(name, seen.value)
  }
  return { found, missing, problem }
}
