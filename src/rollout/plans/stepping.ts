/**
 * Upgrades through minor versions one by one (`versionPath.stepThroughMinors`). Servers go from
 * minor to minor, each time to the newest release in the channel server's `vX.Y` channel. The
 * agents of the namespace's other stepping Plans follow to the servers' version before the servers
 * continue. A step stays in the Plan's state until all nodes of the Plan have reached it. Nodes
 * that have been offline for long are left behind. guards/skew.ts applies to each step.
 */
import type { Plan } from '../../api/plan/plan.ts'
import { isBlocked, type ReleaseSpec } from '../../api/policy/release.ts'
import { prepares, skippedEtcd } from '../../api/releases/etcd-version.ts'
import { revisionWithImage } from '../../api/releases/revisions.ts'
import { installedInstead, preparingRelease } from '../../api/releases/step-choice.ts'
import {
  compareToTarget,
  compareVersions,
  minorsBetween,
  parseCore,
  parseVersion,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, isTrustedApiServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import {
  type Channel,
  isWithdrawn,
  type Stepping,
  type VersionProblem,
} from '../reconcile/rollout.ts'
import { revisionFacts, serverVersions } from './revision-facts.ts'
import {
  isAtStep,
  isBelow,
  type Participant,
  upgradePlans,
  whyStepIsOpen,
  withoutOffline,
} from './step-barrier.ts'
import { releaseOfMinor } from './step-release.ts'

/** The version that a Plan upgrades to now. `version` is empty while the first step is unknown. */
export interface Goal {
  readonly version: string
  readonly problem?: VersionProblem | undefined
  readonly state?: PlanState | undefined
  readonly stepping?: Stepping | undefined
  /** See `Rollout`. */
  readonly chosen?: Version | undefined
  readonly channel?: Channel | undefined
}

interface StepContext {
  readonly plan: Plan
  readonly release: ReleaseSpec
  readonly nodes: readonly NodeView[]
  readonly state: PlanState
  readonly writable: boolean
}

/** Removes the step from the Plan's state. */
export function withoutStep(
  goal: Goal,
  { state, writable }: Pick<StepContext, 'state' | 'writable'>,
): Goal {
  const { step, ...rest } = goal.state ?? state
  return step === undefined || !writable || goal.version === '' ? goal : { ...goal, state: rest }
}

/** Keeps the current step, if there is one. */
export function keepStep(goal: Goal, { state }: Pick<StepContext, 'state'>): Goal {
  const step = (goal.state ?? state).step?.version
  return step === undefined || goal.version === ''
    ? goal
    : {
        ...goal,
        version: step,
        chosen: undefined,
        stepping: { target: goal.version, waits: undefined },
      }
}

export function nextStep(goal: Goal, given: StepContext, reconcile: Reconcile): Goal {
  const target = parseVersion(goal.version)
  if (target === undefined) return goal
  const context = { ...given, nodes: withoutOffline(given.nodes, reconcile) }
  const servers = context.nodes.filter(isLabeledServer)
  return (
    (servers.length > 0
      ? stepOfServers(goal, target, servers, context, reconcile)
      : stepOfAgents(goal, target, context, reconcile)) ?? withoutStep(goal, context)
  )
}

/** A step that may not be installed gives way to the next release of its minor version. */
const isBarred = ({ text }: Version, goal: Goal, { release, plan }: StepContext): boolean =>
  (isBlocked(release, text) || isWithdrawn(goal, text)) && plan.status.applying.length === 0

/** Returns undefined to go straight to the target. */
function stepOfServers(
  goal: Goal,
  target: Version,
  servers: readonly NodeView[],
  context: StepContext,
  reconcile: Reconcile,
): Goal | undefined {
  const low = lowest(servers, target)
  if (low === undefined || minorsBetween(low, target) < 0) return undefined
  const stored = currentStep(goal, context, target, (step) => minorsBetween(low, step) <= 1)
  const current = stored !== undefined && isBarred(stored, goal, context) ? undefined : stored
  const route: Route = { ...context, goal, target, servers, low, stored, current }
  return (
    continueStep(route, reconcile) ??
    awaitOtherPlans(route, reconcile) ??
    beginNextStep(route, reconcile)
  )
}

/** Where the servers are on their way to the target. */
interface Route extends StepContext {
  readonly goal: Goal
  readonly target: Version
  readonly servers: readonly NodeView[]
  /** The lowest version among the servers. */
  readonly low: Version
  /** The stored step. */
  readonly stored: Version | undefined
  /** The same, unless it may no longer be installed. */
  readonly current: Version | undefined
}

const isTargetNext = ({ low, target }: Route): boolean => minorsBetween(low, target) <= 1

const nextMinor = (route: Route): Version =>
  isTargetNext(route) ? route.target : { ...route.low, minor: route.low.minor + 1 }

function continueStep(route: Route, reconcile: Reconcile): Goal | undefined {
  const { goal, current } = route
  if (current === undefined || !isStepInProgress(current, route)) return undefined
  // The revision that was chosen first may have an image by now.
  const firstChoice = parseVersion((goal.state ?? route.state).step?.insteadOf ?? '')
  return beginChosenStep(firstChoice ?? current, route, reconcile)
}

/** Servers that have reached a step stay there until the agents have followed. */
function awaitOtherPlans(route: Route, reconcile: Reconcile): Goal | undefined {
  const { goal, low, stored } = route
  if (stored === undefined || minorsBetween(low, stored) > 0) return undefined
  const waits = whyStepIsOpen(low, followersOf(low, reconcile))
  if (waits === undefined) return undefined
  // The agents follow the servers, which therefore need a version that the agents may install.
  if (route.current === undefined && minorsBetween(low, route.target) > 0) {
    const instead = releaseOfMinor(low, route, reconcile)
    if (instead.is === 'Ok' && compareVersions(instead.version, stored) > 0)
      return beginChosenStep(highest(instead.version, route.servers), route, reconcile)
  }
  return atStep(goal, stored, waits)
}

/**
 * The Plans that take steps. One that is not at this step yet takes it for nodes of an older minor
 * version, unless those have the Plan's own version.
 */
function followersOf(step: Version, reconcile: Reconcile): Participant[] {
  return upgradePlans(reconcile)
    .filter(({ key }) => reconcile.rules(key).stepThroughMinors)
    .map((entry) => {
      if (isAtStep(entry.plan, step)) return entry
      const { version = '' } = entry.plan.spec
      const follows = (node: NodeView): boolean =>
        isBelowMinor(node, step) && (version === '' || isBelow(node, version))
      return { ...entry, nodes: entry.nodes.filter(follows) }
    })
}

function beginNextStep(route: Route, reconcile: Reconcile): Goal | undefined {
  if (isTargetNext(route)) return prepareEtcdFor(route.target, route, reconcile)
  const next = releaseOfMinor(nextMinor(route), route, reconcile)
  if (next.is === 'Failed') return unresolved(route, next.error)
  return (
    prepareEtcdFor(next.version, route, reconcile) ??
    beginChosenStep(highest(next.version, route.servers), route, reconcile)
  )
}

/** Adds a step within the servers' minor version if `next` would skip a version of etcd. */
function prepareEtcdFor(next: Version, route: Route, reconcile: Reconcile): Goal | undefined {
  const { servers, low } = route
  if (!servers.some(({ etcd }) => etcd)) return undefined
  const risk = skippedEtcd(low, next)
  if (risk === undefined) return undefined
  const newest = releaseOfMinor(low, route, reconcile)
  if (newest.is === 'Failed') return unresolved(route, newest.error)
  // The channel may have moved on to a release with the new etcd.
  const known =
    risk.severity === 'Blocks'
      ? preparingRelease(risk, low, serverVersions(servers), route.release.block)
      : undefined
  const step = prepares(risk, newest.version) ? newest.version : known
  return step?.minor === low.minor ? beginChosenStep(step, route, reconcile) : undefined
}

/**
 * Agents go to the lowest version among the servers. Returns undefined to go straight to the
 * target.
 */
function stepOfAgents(
  goal: Goal,
  target: Version,
  context: StepContext,
  reconcile: Reconcile,
): Goal | undefined {
  const servers = withoutOffline(reconcile.servers.filter(isTrustedApiServer), reconcile)
  const low = lowest(servers, target)
  if (low === undefined || minorsBetween(low, target) <= 0) return undefined
  const current = currentStep(goal, context, target, (step) => compareVersions(step, low) <= 0)
  // If no agent is in progress, drop a step that the servers have left: they continue only after
  // the agents have caught up.
  const isLeft =
    current !== undefined &&
    context.plan.status.applying.length === 0 &&
    (minorsBetween(current, low) > 0 || isBarred(current, goal, context))
  if (current !== undefined && !isLeft && isStepInProgress(current, context))
    return atStep(goal, current, undefined)
  if (context.nodes.some((node) => isBelowMinor(node, low))) return beginStep(goal, low, context)
  return current === undefined
    ? undefined
    : atStep(goal, current, `waiting for the servers, which run ${low.text}, to be upgraded first`)
}

/**
 * The lowest version of the nodes. Undefined when one cannot be compared with the target; the
 * version guards report that node.
 */
function lowest(nodes: readonly NodeView[], target: Version): Version | undefined {
  let low: Version | undefined
  for (const { kubeletVersion } of nodes) {
    const version = parseVersion(kubeletVersion)
    if (
      version === undefined ||
      version.distribution !== target.distribution ||
      version.major !== target.major
    )
      return undefined
    if (low === undefined || compareVersions(version, low) < 0) low = version
  }
  return low
}

/** No server is downgraded to a step. */
const highest = (step: Version, servers: readonly NodeView[]): Version =>
  installedInstead(step, serverVersions(servers)) ?? step

export function isBelowMinor({ kubeletVersion }: NodeView, than: Version): boolean {
  const version = parseCore(kubeletVersion)
  return (
    version === undefined ||
    compareToTarget(kubeletVersion, than.text) === undefined ||
    minorsBetween(version, than) > 0
  )
}

/** The stored step, as long as it still leads to the target. */
function currentStep(
  { state }: Goal,
  context: StepContext,
  target: Version,
  fits: (step: Version) => boolean,
): Version | undefined {
  const step = parseVersion((state ?? context.state).step?.version ?? '')
  const ahead =
    step !== undefined &&
    step.distribution === target.distribution &&
    compareVersions(step, target) < 0
  return ahead && fits(step) ? step : undefined
}

/**
 * Returns true while nodes are below the step or in flight: the hash must not change before they
 * are done.
 */
function isStepInProgress(step: Version, { nodes, plan }: StepContext): boolean {
  return plan.status.applying.length > 0 || nodes.some((node) => isBelow(node, step.text))
}

const atStep = (goal: Goal, step: Version, waits: string | undefined): Goal => ({
  ...goal,
  version: toTagForm(step.text),
  chosen: undefined,
  stepping: { target: goal.version, waits },
})

/** Takes a lower revision if the chosen one has no image. */
function beginChosenStep(chosen: Version, route: Route, reconcile: Reconcile): Goal {
  const step = revisionWithImage(chosen, revisionFacts(reconcile))
  const replaced = step === chosen ? {} : { insteadOf: toTagForm(chosen.text) }
  return { ...beginStep(route.goal, step, route, replaced), chosen }
}

function beginStep(
  goal: Goal,
  step: Version,
  { state, writable }: StepContext,
  replaced: { readonly insteadOf?: string } = {},
): Goal {
  const version = toTagForm(step.text)
  const before = goal.state ?? state
  return {
    ...atStep(goal, step, undefined),
    ...(writable && before.step?.version !== version
      ? { state: { ...before, step: { version, ...replaced } } }
      : {}),
  }
}

function unresolved({ goal, current }: Route, problem: VersionProblem): Goal {
  return current === undefined
    ? { ...goal, version: '', problem }
    : atStep(goal, current, problem.message)
}
