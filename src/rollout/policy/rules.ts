/** The rollout rules for a Plan: the controller's settings, overridden by its RolloutPolicy. */
import { ANNOTATION_POLICY, ANNOTATION_ROLLBACK } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { NotifySpec } from '../../api/policy/notify.ts'
import {
  POLICY_SPEC,
  type PolicySpec,
  type PolicyView,
  type RolloutPolicy,
} from '../../api/policy/policy.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { type Fault, faultAt, faultText, selectorFaults } from '../../api/schema/fault.ts'
import { isRestartPlan } from '../../api/state/restart.ts'
import { type RollbackRequest, rollbackRequestOf } from '../../api/state/rollback-request.ts'
import { cachedByObject, getOrSet } from '../../base/cached.ts'
import type { Settings } from '../../base/settings.ts'
import { type Calendar, readCalendar, windowFaults } from './calendar.ts'
import { fitsNoWindow } from './openings.ts'
import { policyInForce, restartOverrides } from './restart-rules.ts'
import { metadataOf, unreadable } from './select.ts'

/** A policy whose webhooks get notifications about a Plan. */
export interface NotifiedPolicy {
  readonly policy: { readonly name: string; readonly uid: string }
  readonly notify: readonly NotifySpec[]
}

type Verify = Required<PolicySpec['verify']>
type Coordinate = Required<PolicySpec['coordinate']>

/**
 * The spec of the policy that applies, or the defaults. The fields of `verify` and `coordinate` are
 * also direct members.
 */
export interface Rules extends PolicySpec, Verify, Coordinate {
  /** Undefined when no policy applies. */
  readonly policy: { readonly name: string; readonly uid: string } | undefined
  /** Why the policy cannot be used. No node is claimed meanwhile. */
  readonly problem: Blocker | undefined
  /** Names of the policies in conflict, which apply with the same priority. */
  readonly contenders: readonly string[]
  /** Undefined when upgrades may start at any time. */
  readonly calendar: Calendar | undefined
  readonly allowedSteps: PolicySpec['versionPath']['allow']
  readonly stepThroughMinors: boolean
  readonly supervise: Settings['supervise']
  readonly workloads: Settings['workloads']
  readonly health: Required<PolicySpec['health']>
  /** The Plan's drover.io/rollback, served or not. `release.block` includes its bad release. */
  readonly rollback?: RollbackRequest
  /**
   * The policy that applies, or the readable ones among those in conflict, if they have webhooks.
   */
  readonly subscribers: readonly NotifiedPolicy[]
}

/** The rules for a Plan without a policy. */
export const defaultRules = cachedByObject(
  (settings: Settings): Rules => rulesOf(POLICY_SPEC.read.parse({}), settings),
)

function rulesOf(spec: PolicySpec, settings: Settings): Rules {
  const workloads = spec.workloads ?? settings.workloads
  const { onDegraded = workloads === 'Protect' ? 'Stop' : 'Report' } = spec.health
  return {
    ...spec,
    ...settings.verify,
    ...spec.verify,
    ...spec.coordinate,
    allowedSteps: spec.versionPath.allow,
    stepThroughMinors: spec.versionPath.stepThroughMinors,
    supervise: spec.supervise ?? settings.supervise,
    workloads,
    health: { ...spec.health, onDegraded },
    policy: undefined,
    problem: undefined,
    contenders: [],
    calendar: undefined,
    subscribers: [],
  }
}

/**
 * The rules for a Plan. `policies` is undefined while they cannot be listed, which blocks the Plan.
 */
export function rulesFor(
  plan: Plan,
  policies: readonly PolicyView[] | undefined,
  settings: Settings,
): Rules {
  const rules = policyRulesFor(plan, policies, settings)
  if (isRestartPlan(plan)) return forRestart(rules)
  return ANNOTATION_ROLLBACK in plan.metadata.annotations ? withRollback(plan)(rules) : rules
}

const forRestart = cachedByObject(
  (rules: Rules): Rules => ({ ...rules, ...restartOverrides(rules) }),
)

const withRollback = cachedByObject((plan: Plan) =>
  cachedByObject((rules: Rules): Rules => {
    const rollback = rollbackRequestOf(plan)
    if (rollback === undefined) return rules
    const block = [...rules.release.block, rollback.from.text]
    return { ...rules, rollback, release: { ...rules.release, block } }
  }),
)

export const isRolledBack = ({ rollback }: Rules, version: string): boolean =>
  rollback !== undefined && isSameVersion(rollback.from.text, version)

/** Follows the name of a version that `release.block` matches. */
export const whyBlocked = (rules: Rules, version: string): string =>
  isRolledBack(rules, version)
    ? `was rolled back, and stays blocked while the Plan has annotation ${ANNOTATION_ROLLBACK}`
    : `is listed in spec.release.block of RolloutPolicy ${rules.policy?.name}`

function policyRulesFor(
  plan: Plan,
  policies: readonly PolicyView[] | undefined,
  settings: Settings,
): Rules {
  const defaults = defaultRules(settings)
  if (policies === undefined)
    return {
      ...defaults,
      problem: blocker('PolicyUnreadable', 'waiting for the list of RolloutPolicies'),
    }
  const selected = policyInForce(plan, policies)
  if (selected.is === 'Failed') {
    const { blocker: problem, contenders } = selected
    const names = contenders.map((view) => metadataOf(view).name)
    return {
      ...defaults,
      problem,
      contenders: names,
      subscribers: subscribersOf(
        contenders.flatMap((view) => (view.is === 'Ok' ? [view.policy] : [])),
      ),
    }
  }
  return selected.policy === undefined ? defaults : rulesUnder(settings)(selected.policy)
}

/** Returns true when the policy cannot be used, or there is none and no operator has accepted that. */
export const isPolicyUnknown = ({ metadata }: Plan, { problem, policy }: Rules): boolean =>
  problem !== undefined ||
  (policy === undefined && metadata.annotations[ANNOTATION_POLICY] !== 'none')

const subscribersOf = (policies: readonly RolloutPolicy[]): readonly NotifiedPolicy[] =>
  policies.flatMap(({ metadata: { name, uid }, spec: { notify } }) =>
    notify.length === 0 ? [] : [{ policy: { name, uid }, notify }],
  )

/**
 * Every reconcile asks for the same rules again, so they are cached for each policy from the watch.
 */
const rulesUnder = cachedByObject((settings: Settings) =>
  cachedByObject((policy: RolloutPolicy) => withPolicy(policy, settings)),
)

function withPolicy(policy: RolloutPolicy, settings: Settings): Rules {
  const { metadata, spec } = policy
  const read = calendarOf(policy)
  return {
    ...rulesOf(spec, settings),
    policy: { name: metadata.name, uid: metadata.uid },
    problem: problemOf(policy),
    calendar:
      read.is === 'Ok' && (spec.windows.length > 0 || spec.exclusions.length > 0)
        ? read.calendar
        : undefined,
    subscribers: subscribersOf([policy]),
  }
}

/** Errors that the schema does not find. */
export function policyFaults(policy: RolloutPolicy): readonly Fault[] {
  const { spec } = policy
  const calendar = calendarOf(policy)
  return [
    ...(calendar.is === 'Ok' ? [] : spec.windows.flatMap(windowFaults)),
    ...(calendar.is === 'Ok' && isLeadTooLong(policy, calendar.calendar)
      ? [faultAt(['spec', 'lead'], 'must not be longer than the longest window in spec.windows')]
      : []),
    ...selectorFaults(['spec', 'planSelector'], spec.planSelector),
    ...spec.waves.flatMap(({ nodeSelector }, index) =>
      selectorFaults(['spec', 'waves', index, 'nodeSelector'], nodeSelector),
    ),
    ...gateFaults(policy),
    ...spec.drain.rules.flatMap(({ podSelector }, index) =>
      selectorFaults(['spec', 'drain', 'rules', index, 'podSelector'], podSelector),
    ),
    ...(isZero(spec.failure.maxFailures)
      ? [faultAt(['spec', 'failure', 'maxFailures'], 'must be at least 1')]
      : []),
  ]
}

/** `policyFaults` as text. Each names its field. */
export const faultsOf = cachedByObject((policy: RolloutPolicy): readonly string[] =>
  policyFaults(policy).map(faultText),
)

/** Windows that open on more days than in an earlier release. Each message names its field. */
export function widenedWindows(policy: RolloutPolicy): readonly string[] {
  const read = calendarOf(policy)
  if (read.is === 'Failed') return []
  return read.calendar.windows.flatMap(({ cron }, index) => {
    if (cron.widened === undefined) return []
    const start = JSON.stringify(policy.spec.windows[index]?.start)
    return [
      `spec.windows[${index}].start ${start} matches more days now than it did in ` +
        `an earlier release of Drover: ${cron.widened}.`,
    ]
  })
}

function problemOf(policy: RolloutPolicy): Blocker | undefined {
  const faults = faultsOf(policy)
  return faults.length === 0 ? undefined : unreadable(policy.metadata, faults.join(', '))
}

function gateFaults({ spec: { gates, waves, release } }: RolloutPolicy): readonly Fault[] {
  return gates.flatMap(({ at, check }, index) => [
    ...(check.is === 'prometheus'
      ? []
      : selectorFaults(['spec', 'gates', index, check.is, 'selector'], check.selector)),
    ...(at.includes('WaveEnd') && waves.length === 0
      ? [faultAt(['spec', 'gates', index, 'at'], 'WaveEnd can be used only if spec.waves is set')]
      : []),
    ...(at.includes('PlanEnd') && release.soakMs === undefined
      ? [
          faultAt(
            ['spec', 'gates', index, 'at'],
            'PlanEnd can be used only if spec.release.soak is set',
          ),
        ]
      : []),
  ])
}

const isZero = (value: PolicySpec['failure']['maxFailures']): boolean =>
  (value.is === 'count' ? value.count : value.percent) === 0

/**
 * Cached by value, because each write of a policy's status creates a new object. Cleared when full.
 */
const tooLong = new Map<string, boolean>()

const MAX_TOO_LONG = 100

function isLeadTooLong({ spec }: RolloutPolicy, calendar: Calendar): boolean {
  const { leadMs, windows } = spec
  if (tooLong.size > MAX_TOO_LONG) tooLong.clear()
  return (
    leadMs !== undefined &&
    getOrSet(tooLong, JSON.stringify([leadMs, windows]), () => fitsNoWindow(calendar, leadMs))
  )
}

export const calendarOf = cachedByObject(({ spec }: RolloutPolicy) =>
  readCalendar(spec.windows, spec.exclusions),
)
