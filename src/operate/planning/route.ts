/** Finds the path that `drover upgrade` writes on the Plans. */
import { isBlocked, isSameVersion } from '../../api/policy/release.ts'
import { highestOf } from '../../api/releases/step-choice.ts'
import {
  compareVersions,
  minorName,
  minorsBetween,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import {
  canFollow,
  isAtListedStep,
  pathOf,
  type PathRelease,
  type UpgradePath,
} from '../../api/state/upgrade-path.ts'
import type { Process } from '../../base/process.ts'
import {
  isAllowedStep,
  isBelowMinor,
  isKubeletTooOld,
  isOvertaken,
  isVerifiedByKubelet,
  serverVersions,
} from '../../rollout/public/decisions.ts'
import { isLabeledServer, type NodeView } from '../../rollout/public/state.ts'
import { cannotUpgrade } from './error.ts'
import { askChannels } from './minor-channels.ts'
import type { PlanChange, UpgradeProposal } from './propose.ts'
import { obtainable, type ReleaseChoice, type ReleaseSource } from './release-source.ts'
import { exactStep, minorSteps, onePerMinor, withCatchUp, withEtcdSteps } from './steps.ts'
import { isBehind, specHasTarget } from './target.ts'

export type UpgradeRoute =
  /** `choices` are the channels' releases that the steps were chosen from. */
  | { readonly is: 'Path'; readonly path: UpgradePath; readonly choices: readonly ReleaseChoice[] }
  /** The Plans need no path, and keep any that they have. */
  | { readonly is: 'Unchanged' }
  /** The cluster needs steps, but gets none. `why` is one or more sentences. */
  | { readonly is: 'Refused'; readonly why: string }

export interface RouteRequest {
  /** For the target alone. */
  readonly proposal: UpgradeProposal
  readonly source: ReleaseSource
  readonly revision: PathRelease['revision']
  /** From `--via`. */
  readonly via: readonly PathRelease[]
  /** An operator will confirm the steps, or has allowed them with a flag. */
  readonly allowsSeveralMinors: boolean
}

/** @throws DroverError `CannotUpgrade` if `via` does not lead to the target */
export async function findRoute(
  request: RouteRequest,
  process: Process,
  signal: AbortSignal,
): Promise<UpgradeRoute> {
  const { proposal, source, via } = request
  const { target } = proposal
  const from = startOf(proposal)
  const stored = storedPath(proposal)
  if (via.length > 0) {
    requireLeadsToTarget(via, from, target.version)
    if (stored !== undefined && hasSteps(stored, via, request))
      return routeWith(stored.steps, request)
    return routeWith(completed(via, request), request)
  }
  // A second run continues the first, even if the channels have moved on.
  if (stored !== undefined && isUsable(stored, request)) return routeWith(stored.steps, request)
  if (from === undefined || !needsPath(proposal, from)) return routeWith([], request)

  const minors = minorsBetween(from, target.version)
  if ((minors > 1 || hasKubeletTooOld(proposal, from)) && !request.allowsSeveralMinors)
    return {
      is: 'Refused',
      why: `${target.version.text} is more than one minor version away. To take all steps without a confirmation, add --step-through-minors.`,
    }
  if (minors <= 1) return routeWith(completed([], request), request)

  const asked = await askChannels(from, target, process, signal)
  if (asked.is === 'Refused') return asked
  const choices = asked.between.map((version) => obtainable(version, source))
  const newestOfTarget = asked.ofTarget && obtainable(asked.ofTarget, source).version
  const steps = minorSteps({
    newest: choices.map(({ version }) => version),
    target: target.version,
    isTargetNewest: newestOfTarget !== undefined && !canFollow(target.version, newestOfTarget),
    running: serverVersions(source.nodes),
  })
  return routeWith(onePerMinor(completed(steps, request)), request, choices)
}

const selectedNodes = ({ changes }: UpgradeProposal): NodeView[] =>
  changes.flatMap(({ nodes }) => nodes)

const serverPlans = ({ changes }: UpgradeProposal): PlanChange[] =>
  changes.filter(({ nodes }) => nodes.some(isLabeledServer))

/** The oldest server's version. One that is further behind than the skew allows is not running. */
function startOf(proposal: UpgradeProposal): Version | undefined {
  const running = serverVersions(selectedNodes(proposal)).toSorted(compareVersions)
  const newest = running.at(-1)
  return newest && running.find((version) => minorsBetween(version, newest) <= 1)
}

/** A policy may choose the steps itself, or allow the upgrade without any. */
function needsPath(proposal: UpgradeProposal, from: Version): boolean {
  const { target } = proposal
  const version = toTagForm(target.version.text)
  const isGuarded = ({ plan, rules, nodes }: PlanChange): boolean =>
    !rules.stepThroughMinors &&
    isVerifiedByKubelet(plan, version, rules) &&
    nodes
      .filter(isLabeledServer)
      .some((node) => isBehind(node, target) && !isAllowedStep({ rules, version }, node))
  return canFollow(from, target.version) && serverPlans(proposal).some(isGuarded)
}

/** The servers cannot take the next minor version before that agent has caught up. */
const hasKubeletTooOld = (proposal: UpgradeProposal, from: Version): boolean =>
  minorsBetween(from, proposal.target.version) > 0 &&
  selectedNodes(proposal).some(
    (node) => node.ready === 'True' && isKubeletTooOld(node, { ...from, minor: from.minor + 1 }),
  )

/** Adds what etcd and agents that are behind need. */
function completed(
  steps: readonly PathRelease[],
  { proposal, source }: RouteRequest,
): PathRelease[] {
  const running = serverVersions(source.nodes)
  const target = proposal.target.version
  const isAhead = ({ version }: PathRelease): boolean =>
    canFollow(version, target) && !isOvertaken(version, running)
  const all = withEtcdSteps(steps.filter(isAhead), target, source).filter(isAhead)

  const from = startOf(proposal)
  if (from === undefined || minorsBetween(from, target) <= 0) return all
  const hasOlderAgent = selectedNodes(proposal).some(
    (node) => node.ready === 'True' && isBelowMinor(node, from),
  )
  const takesSteps = all.length > 0 || proposal.changes.some(({ plan }) => isAtListedStep(plan))
  const needsCatchUp = takesSteps ? hasOlderAgent : hasKubeletTooOld(proposal, from)
  if (!needsCatchUp) return all
  return withCatchUp(all, highestOf(running, from.minor) ?? from).filter(isAhead)
}

function requireLeadsToTarget(
  via: readonly PathRelease[],
  from: Version | undefined,
  target: Version,
): void {
  const releases = [...via.map(({ version }) => version), target]
  for (const [index, release] of releases.entries()) {
    const before = releases[index - 1]
    if (before !== undefined && !canFollow(before, release))
      throw cannotUpgrade(
        `${release.text} cannot follow ${before.text}`,
        "With --via, name releases of the cluster's distribution before the target, oldest first",
      )
    const start = [before ?? [], from ?? []].flat().toSorted(compareVersions).at(-1)
    if (start !== undefined && minorsBetween(start, release) > 1)
      throw cannotUpgrade(
        `the servers cannot go from ${start.text} directly to ${release.text}`,
        `Add a release of ${minorName({ ...start, minor: start.minor + 1 })} to --via`,
      )
  }
}

/** The path that the servers' Plan already has for this target. */
function storedPath({ changes: [first], target }: UpgradeProposal): UpgradePath | undefined {
  if (first === undefined || !specHasTarget(first.plan.spec, target)) return undefined
  const path = pathOf(first.plan)
  if (path === undefined || path.steps.length === 0) return undefined
  return minorsBetween(path.target.version, target.version) === 0 ? path : undefined
}

const isUsable = ({ steps }: UpgradePath, { proposal, source }: RouteRequest): boolean =>
  !remainingSteps(steps, proposal, source.nodes).some(({ version }) =>
    proposal.changes.some(({ rules }) => isBlocked(rules.release, version.text)),
  )

/** The same `--via` again, after the cluster has taken some of its steps. */
function hasSteps(
  stored: UpgradePath,
  via: readonly PathRelease[],
  request: RouteRequest,
): boolean {
  const remaining = (steps: readonly PathRelease[]): string =>
    remainingSteps(steps, request.proposal, request.source.nodes)
      .map(({ version, revision }) => `${version.text} ${revision}`)
      .join()
  return remaining(stored.steps) === remaining(completed(via, request))
}

/** The steps that a node still has to take. */
export function remainingSteps(
  steps: readonly PathRelease[],
  proposal: UpgradeProposal,
  nodes: readonly NodeView[],
): PathRelease[] {
  const running = serverVersions(nodes)
  const selected = selectedNodes(proposal)
  return steps.filter(
    (step) => selected.some((node) => isBehind(node, step)) && !isOvertaken(step.version, running),
  )
}

function routeWith(
  steps: readonly PathRelease[],
  request: RouteRequest,
  choices: readonly ReleaseChoice[] = [],
): UpgradeRoute {
  const isSetElsewhere = request.proposal.changes.some(
    ({ owner, action }) => owner !== undefined && action === 'none',
  )
  if (isSetElsewhere && steps.length === 0) return { is: 'Unchanged' }
  const target = targetOnPlans(request)
  if (target === undefined) {
    const wanted = { version: request.proposal.target.version, revision: request.revision }
    return { is: 'Path', path: { steps, target: wanted }, choices }
  }
  if (steps.length === 0 && storedPath(request.proposal) === undefined) return { is: 'Unchanged' }
  return { is: 'Path', path: { steps, target }, choices }
}

/** The target as the Plans have it, unless another form of `--to` would make a difference. */
function targetOnPlans({ proposal, revision }: RouteRequest): PathRelease | undefined {
  const { changes, target } = proposal
  const [first] = changes
  if (first === undefined || changes.some(({ action }) => action !== 'none')) return undefined
  const stored = pathOf(first.plan)?.target ?? exactStep(target.version)
  if (minorsBetween(stored.version, target.version) !== 0) return undefined
  if (stored.revision === revision || first.owner !== undefined) return stored
  const { leadingHold, latestVersion, applying } = first.plan.status
  if (revision === 'OrLower') return leadingHold?.reason === 'ImageUnavailable' ? undefined : stored
  const hasBegun =
    isSameVersion(latestVersion, target.version.text) &&
    (applying.length > 0 || !first.nodes.every((node) => isBehind(node, target)))
  return hasBegun ? stored : undefined
}
