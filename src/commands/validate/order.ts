/** Checks the order in which Plans wait for each other. */
import { classify, isOwnImage } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { compareVersionTexts, minorsBetween, parseCore } from '../../api/releases/version.ts'
import { faultAt, type FieldPath } from '../../api/schema/fault.ts'
import { withoutPassword } from '../../base/url.ts'
import {
  earlierPlans,
  isAwaitedBy,
  type Ordered,
  planOfPrepare,
} from '../../rollout/public/decisions.ts'
import { isPlaceholder, type ValidationFinding, withCode } from './finding.ts'
import { roleOf } from './roles.ts'

/** The Plans of one namespace. */
export interface Namespace {
  /** The readable Plans, by `namespace/name`. */
  readonly rollouts: ReadonlyMap<string, Ordered>
  /** The names of all Plans, even those that cannot be read. */
  readonly names: ReadonlySet<string>
  /** The Plans that install a version on the servers. */
  readonly serverPlans: readonly Plan[]
}

const PREPARE = ['spec', 'prepare', 'args']

/** @param policyIsKnown false if the Plan's policy has errors, so that its `after` is unknown */
export function orderProblems(
  rollout: Ordered,
  all: Namespace,
  policyIsKnown: boolean,
): readonly ValidationFinding[] {
  const { plan } = rollout
  const { name, namespace } = plan.metadata
  const prepare = planOfPrepare(rollout, all)
  const names = [...new Set(earlierPlans(rollout, all))]
  const earlier = names.flatMap((other) => all.rollouts.get(`${namespace}/${other}`) ?? [])
  const cycle = earlier.find((other) => isAwaitedBy(rollout, other, all))?.plan.metadata.name
  const isAgentPlan = classify(plan).installs && roleOf(plan) === 'agent'
  if (cycle !== undefined)
    return [
      {
        code: 'DependencyCycle',
        path: cycle === prepare ? PREPARE : ['metadata', 'name'],
        message: `this Plan and Plan ${cycle} wait for each other`,
        fix: "Remove one of the dependencies from spec.prepare or from a RolloutPolicy's spec.after",
      },
    ]
  if (prepare === name)
    return withCode('PlanWaitsForItself', [
      faultAt(PREPARE, 'names this Plan itself', 'Name the Plan that must complete first'),
    ])
  return [
    ...(prepare === undefined ? [] : unknownPlan(PREPARE, prepare, all)),
    ...(isAgentPlan && policyIsKnown && names.length === 0 ? [agentsDoNotWait(plan, all)] : []),
    ...otherVersions(plan, earlier, isAgentPlan ? all.serverPlans : []),
  ]
}

export function unknownPlan(
  path: FieldPath,
  name: string,
  all: Namespace,
): readonly ValidationFinding[] {
  if (all.names.has(name) || isPlaceholder(name)) return []
  return withCode('UnknownPlan', [
    faultAt(
      path,
      `Plan ${JSON.stringify(name)} was not found among the Plans of this namespace`,
      'Correct the name, or include that Plan',
    ),
  ])
}

/** The guard for versions keeps agents from passing the servers, but nothing more. */
function agentsDoNotWait({ spec }: Plan, { serverPlans }: Namespace): ValidationFinding {
  const { image } = spec.upgrade
  const prepare = {
    image,
    args: ['prepare', serverPlans[0]?.metadata.name ?? 'SERVER_PLAN'],
    // Drover's image also checks the machine.
    ...(isOwnImage(image) ? { securityContext: { privileged: true } } : {}),
  }
  return {
    code: 'AgentsDoNotWait',
    path: ['spec', 'prepare'],
    message:
      'agents do not wait for a server Plan, so they can start as soon as the servers report ' +
      'the version, before those are verified',
    fix: `Set spec.prepare to ${JSON.stringify(prepare)}`,
  }
}

function otherVersions(
  plan: Plan,
  earlier: readonly Ordered[],
  serverPlans: readonly Plan[],
): readonly ValidationFinding[] {
  const other =
    earlier.find((before) => targetsDiffer(plan, before.plan))?.plan ??
    (serverPlans.every((server) => targetsDiffer(plan, server)) ? serverPlans[0] : undefined)
  if (other === undefined) return []
  const [own, theirs] = [plan, other].map(({ spec }) => parseCore(spec.version ?? ''))
  // Agents that catch up with the servers on a lower minor version may not have to wait.
  const mayCatchUp = own !== undefined && theirs !== undefined && minorsBetween(own, theirs) > 0
  const blocks = !mayCatchUp && earlier.some((before) => before.plan === other)
  return withCode('VersionsDiffer', [
    faultAt(
      ['spec', plan.spec.version === undefined ? 'channel' : 'version'],
      `Plan ${other.metadata.name} targets ${targetText(other)}, not ${targetText(plan)}` +
        (blocks ? ', and this Plan waits until both have the same version' : ''),
      'Use the same version or channel in both',
    ),
  ])
}

function targetsDiffer({ spec: a }: Plan, { spec: b }: Plan): boolean {
  const [x, y] = [a.version ?? a.channel, b.version ?? b.channel]
  if (x === undefined || y === undefined || isPlaceholder(x) || isPlaceholder(y)) return false
  return x.replace(/\/$/, '') !== y.replace(/\/$/, '') && compareVersionTexts(x, y) !== 0
}

const targetText = ({ spec: { version, channel = '' } }: Plan): string =>
  version ?? `channel ${withoutPassword(channel)}`
