/**
 * Reads each Plan: whether it is valid, and its version, hash and nodes. These are derived in every
 * reconcile and never stored.
 */
import { planLabel } from '../../api/names.ts'
import { classify } from '../../api/plan/classify.ts'
import { OPERATIONS, usualOperationOf } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { scriptsIn } from '../../api/plan/secret-scripts.ts'
import { hasReleaseRules, isSameVersion, type StartRequest } from '../../api/policy/release.ts'
import { inPlaceError } from '../../api/state/in-place.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { restartRequestError } from '../../api/state/restart.ts'
import { type RollbackRequest, rollbackRequestError } from '../../api/state/rollback-request.ts'
import { pathError } from '../../api/state/upgrade-path.ts'
import { messageOf } from '../../base/errors.ts'
import { compileLabelSelector, makeRequirement } from '../../kube/objects/selector.ts'
import type { Secret } from '../../kube/objects/types.ts'
import { latestHash } from '../../suc/hash.ts'
import { validatePlan } from '../../suc/validate.ts'
import { rollbackRules } from '../policy/rollback-rules.ts'
import type { Rules } from '../policy/rules.ts'
import type { PlanView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import {
  type Rollout,
  stillResolving,
  targetOf,
  type VersionProblem,
} from '../reconcile/rollout.ts'
import { selectedBy } from './node-selector.ts'
import { heldByStop, releasesOfRequest } from './request.ts'
import { rollbackInProgress, rollbackPhaseOf, withRollbackTracked } from './rollback.ts'
import { openRequest, withRequestTracked } from './start-request.ts'
import type { Goal } from './stepping.ts'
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
  const { key, plan } = view
  const rules = reconcile.rules(key)
  const { state, stateError } = planStateOf(view)
  const writable = stateError === undefined
  const secrets = readSecrets(plan, reconcile)
  const invalid = whyInvalid(plan, secrets)
  const { selected, leftOut } = selectedBy(plan, reconcile)
  const request = openRequest(plan, state)
  const next = resolveVersion(
    { plan, rules, selected, state, writable, urgent: request?.version },
    reconcile,
  )
  const hashFor = (version: string): string => hashOf(plan, version, secrets)
  const requester = { plan, rules, state, hashFor }
  const releases = releasesOfRequest(next, requester, reconcile)
  const goal = heldByStop(next, releases, requester, reconcile)
  const changed = writable
    ? withRequestsTracked(plan, rules, goal.state, state, reconcile)
    : goal.state
  const rollingBack = rollbackInProgress(
    rules.rollback,
    { key, version: goal.version, state },
    selected,
  )
  const hash = hashFor(goal.version)
  return {
    key,
    plan,
    ref: { namespace: view.namespace, name: view.name, uid: view.uid },
    resourceVersion: view.resourceVersion,
    label: planLabel(plan.metadata.name),
    invalid,
    version: goal.version,
    versionProblem: goal.problem ?? secrets.problem,
    hash,
    stepping: goal.stepping,
    releases,
    chosen: goal.chosen,
    channel: goal.channel,
    urgent: isUrgentStart(request, plan, goal) || isUrgentRollback(rollingBack, state),
    operation: rollingBack === undefined ? usualOperationOf(plan) : OPERATIONS.rollback,
    rollingBack,
    state,
    stateError,
    newState: policyToStore(changed ?? state, rules, hash, writable) ?? changed,
    ...classify(plan, goal.version, [...secrets.found.values()].flatMap(scriptsIn)),
    kubernetes: isVerifiedByKubelet(plan, goal.version, rules),
    cordons: plan.spec.cordon === true || plan.spec.drain !== undefined,
    rules: rollingBack === undefined ? rules : rollbackRules(rules, rollingBack),
    selected,
    leftOut,
    unselectable: selectorError(plan),
  }
}

function planStateOf({ state }: ReadablePlan): Pick<Rollout, 'state' | 'stateError'> {
  if (state.is === 'Failed') return { state: { v: 1 }, stateError: state.error }
  return { state: state.value ?? { v: 1 }, stateError: undefined }
}

const whyInvalid = (plan: Plan, { missing }: PlanSecrets): string | undefined =>
  validatePlan(plan, (name) => !missing.has(name)) ??
  rollbackRequestError(plan) ??
  pathError(plan) ??
  inPlaceError(plan) ??
  restartRequestError(plan)

/** Empty while the version is unknown, or a Secret is missing or has not been read. */
function hashOf(plan: Plan, version: string, secrets: PlanSecrets): string {
  if (version === '') return ''
  const computed = latestHash({
    plan: { ...plan, status: { ...plan.status, conditions: [] } },
    latestVersion: version,
    secrets: secrets.found,
  })
  return computed.is === 'Ok' ? computed.hash : ''
}

function isUrgentStart(request: StartRequest | undefined, { spec }: Plan, goal: Goal): boolean {
  if (request?.inWindow !== false) return false
  return [targetOf(goal), spec.version ?? ''].some((target) =>
    isSameVersion(request.version, target),
  )
}

const isUrgentRollback = (request: RollbackRequest | undefined, state: PlanState): boolean =>
  request?.inWindow === false && rollbackPhaseOf(request, state) === 'Urgent'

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
  return asked.flatMap((part) => (part.is === 'Ok' ? [] : [part.error]))[0]
}

/** Records the policy that applies to a new hash. Returns undefined when nothing changes. */
function policyToStore(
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

interface PlanSecrets {
  readonly found: Map<string, Secret>
  readonly missing: ReadonlySet<string>
  /** Set while a Secret is neither found nor known to be missing. */
  readonly problem: VersionProblem | undefined
}

function readSecrets(plan: Plan, reconcile: Reconcile): PlanSecrets {
  const found = new Map<string, Secret>()
  const missing = new Set<string>()
  let problem: string | undefined
  for (const { name, ignoreUpdates } of plan.spec.secrets ?? []) {
    if (ignoreUpdates === true) continue
    // Read again when the Secret's metadata changes: the controller drops the old answer then.
    const seen = reconcile.ask('secret', name, Number.POSITIVE_INFINITY)
    if (seen === undefined) problem ??= `waiting to read Secret ${name}`
    else if (seen.is === 'Failed') problem ??= `cannot read Secret ${name}: ${seen.error}`
    else if (seen.value === null) missing.add(name)
    else found.set(name, seen.value)
  }
  return { found, missing, problem: problem === undefined ? undefined : stillResolving(problem) }
}
