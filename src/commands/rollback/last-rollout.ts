/** Reads from the record which release `drover rollback` undoes, and which one it returns to. */
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareVersions, runsExactly, type Version } from '../../api/releases/version.ts'
import { OTHER_VERSIONS } from '../../api/state/history.ts'
import {
  parseRelease,
  type RollbackRequest,
  rollbackRequestOf,
  type RollbackStep,
} from '../../api/state/rollback-request.ts'
import { groupedBy } from '../../base/cached.ts'
import { upToFive } from '../../base/text.ts'
import {
  type ClusterRollout,
  hasCompleteCondition,
  isCurrentServer,
  keyOfPlan,
  mayHaveRelease,
  type NodeView,
  workOn,
} from '../../rollout/public/state.ts'
import { cannotRollBack } from '../../operate/planning/error.ts'
import type { PlanChange } from '../../operate/planning/propose.ts'

export interface RollbackScope {
  /** The Plans to roll back. */
  readonly chosen: readonly PlanChange[]
  /** Those of the whole cluster that changed its version, oldest first. */
  readonly rollouts: readonly ClusterRollout[]
  /** The command that names the version to return to. */
  readonly commandFor: (version: string) => string
}

const isAbove = (a: Version, b: Version): boolean => compareVersions(a, b) > 0

/** Lowest first. */
const releasesIn = (texts: readonly string[]): Version[] =>
  [...new Set(texts)].flatMap((text) => parseRelease(text) ?? []).toSorted(compareVersions)

const serversOf = ({ chosen }: RollbackScope): NodeView[] =>
  chosen.flatMap(({ nodes }) => nodes.filter(isCurrentServer))

const runningOn = (nodes: readonly NodeView[]): Version[] =>
  releasesIn(nodes.map(({ kubeletVersion }) => kubeletVersion))

const isTargeted = ({ chosen }: RollbackScope, version: string): boolean =>
  chosen.some(({ plan }) => isSameVersion(plan.status.latestVersion, version))

function isOnANode({ chosen }: RollbackScope, release: Version): boolean {
  return chosen.some(({ plan, nodes }) =>
    nodes.some((node) => {
      const work = workOn(node, keyOfPlan(plan))
      const isInstalling = work?.startedAt !== undefined && isSameVersion(work.target, release.text)
      return isInstalling || mayHaveRelease(node, keyOfPlan(plan), release)
    }),
  )
}

const isInUse = (scope: RollbackScope, release: Version): boolean =>
  isTargeted(scope, release.text) || isOnANode(scope, release)

/** A worker can report any version, so only those of rollouts and of servers count. */
const knownReleases = (scope: RollbackScope): Version[] =>
  releasesIn([
    ...scope.rollouts.map(({ target }) => target),
    ...serversOf(scope).map(({ kubeletVersion }) => kubeletVersion),
  ])

/**
 * @param wanted the version to return to, if the user has named one
 * @throws DroverError `CannotRollBack`
 */
export function findRollbackStep(scope: RollbackScope, wanted: Version | undefined): RollbackStep {
  const last = scope.rollouts.findLast((rollout) => concerns(rollout, scope))
  // A second run continues the first, and never goes back further by itself.
  const requested = currentRequests(scope, last).find(
    ({ to }) => wanted === undefined || wanted.text === to.text,
  )
  const { from, to } =
    requested ?? (wanted ? stepTo(wanted, scope) : fromHighest(stepBefore(last, scope), scope))
  const includesOlder = knownReleases(scope).some(
    (release) => isAbove(release, to) && isAbove(from, release) && isOnANode(scope, release),
  )
  return { from, to, includesOlder }
}

/** A rollback of only the agents says nothing about where the servers go. */
function decidingPlans({ chosen }: RollbackScope): readonly PlanChange[] {
  const ofServers = chosen.filter(({ nodes }) => nodes.some(isCurrentServer))
  return ofServers.length > 0 ? ofServers : chosen
}

function concerns({ kind, parts, target }: ClusterRollout, scope: RollbackScope): boolean {
  const hasPart = ({ plan }: PlanChange): boolean => parts.some((part) => part.plan === plan)
  if (kind === 'Rollback') return decidingPlans(scope).some(hasPart)
  return isTargeted(scope, target) || scope.chosen.some(hasPart)
}

/** An earlier rollout that failed may have left a release above the last one's on a machine. */
function fromHighest({ from, to }: RollbackStep, scope: RollbackScope): RollbackStep {
  const left = knownReleases(scope).findLast(
    (release) => isAbove(release, from) && isOnANode(scope, release),
  )
  return { from: left ?? from, to }
}

/** A request stays on its Plan, but no longer counts once the cluster has moved on. */
function currentRequests(
  scope: RollbackScope,
  last: ClusterRollout | undefined,
): RollbackRequest[] {
  const servers = runningOn(serversOf(scope))
  return decidingPlans(scope).flatMap(({ plan }) => {
    const request = rollbackRequestOf(plan)
    if (request === undefined) return []
    const { from, to } = request
    const hasMovedOn =
      !isSameVersion(plan.spec.version || to.text, to.text) ||
      (last?.kind === 'Upgrade' && last.target !== from.text && last.target !== to.text) ||
      servers.some((version) => isAbove(version, from))
    return hasMovedOn ? [] : [request]
  })
}

function stepTo(to: Version, scope: RollbackScope): RollbackStep {
  const { chosen } = scope
  const candidates = [
    knownReleases(scope).filter((release) => isInUse(scope, release)),
    releasesIn(chosen.map(({ plan }) => plan.spec.version || plan.status.latestVersion)),
    runningOn(chosen.flatMap(({ nodes }) => nodes)),
  ]
  const from = candidates
    .flatMap((releases) => releases.at(-1) ?? [])
    .find((release) => isAbove(release, to))
  if (from !== undefined) return { from, to }
  throw cannotRollBack(
    `no node or Plan has a version above ${to.text}`,
    'Check the version, or omit --to',
  )
}

const NAME_IT = 'Name the version to return to with --to'

function stepBefore(last: ClusterRollout | undefined, scope: RollbackScope): RollbackStep {
  const servers = serversOf(scope)
  const running = runningOn(
    servers.length > 0 ? servers : scope.chosen.flatMap(({ nodes }) => nodes),
  ).at(-1)
  const from = last && parseRelease(last.target)
  const unstarted = scope.chosen.find(({ plan }) => running && hasNotStarted(plan, running, last))
  if (unstarted !== undefined && running !== undefined) return setBack(unstarted.plan, running)
  const isOvertaken = from && runningOn(servers).some((version) => isAbove(version, from))
  if (last === undefined || from === undefined || isOvertaken)
    throw cannotRollBack('the Plans do not record which version the nodes ran before', NAME_IT)
  if (last.kind === 'Rollback')
    throw cannotRollBack(`the last rollout was a rollback to ${last.target}`, NAME_IT)
  if (!isInUse(scope, from))
    throw cannotRollBack(
      `the last rollout was to ${last.target}, which no node or Plan has any more`,
      NAME_IT,
    )
  return { from, to: versionBefore(last, from, scope) }
}

/** A release that waits in a channel says nothing about what the user wants to undo. */
function hasNotStarted(
  { spec, status }: Plan,
  running: Version,
  last: ClusterRollout | undefined,
): boolean {
  const target = parseRelease(status.latestVersion)
  if (target === undefined || !isAbove(target, running) || target.text === last?.target)
    return false
  if (hasCompleteCondition(status.conditions)) return false
  if (status.leadingHold?.reason === 'RestoredState') return true
  // Between two steps, the request has started, and its last step is the one to undo.
  const { version = '' } = spec
  return version !== '' && !isSameVersion(version, last?.request?.target ?? '')
}

/** A restored snapshot can be older than any trace of the upgrade. */
function setBack({ metadata, status }: Plan, running: Version): RollbackStep {
  const from = parseRelease(status.latestVersion)
  if (from !== undefined && status.leadingHold?.reason === 'RestoredState')
    return { from, to: running }
  throw cannotRollBack(
    `Plan ${metadata.name} targets ${from?.text}, but has not upgraded any node to it`,
    `To cancel that upgrade, add --to ${running.text}. To undo an earlier one, name its previous version`,
  )
}

/** Some or all of the nodes that ran one version when a rollout began. */
interface Origin {
  readonly version: string
  readonly names: readonly string[]
}

/** The servers decide. For agents alone, their version counts if they agree, or else the servers'. */
function versionBefore(last: ClusterRollout, bad: Version, scope: RollbackScope): Version {
  // The agents may have followed the servers in a rollout of their own.
  const withServers = scope.rollouts.findLast((rollout) => rollout.servers.length > 0)
  const isSameUpgrade = withServers?.kind === 'Upgrade' && withServers.target === last.target
  const servers = serverOrigins(isSameUpgrade ? withServers : last, scope)
  const agents = agentOrigins(last, scope)
  const onlyOlder = (origins: readonly Origin[]): Version | undefined => {
    const [first = '', ...others] = new Set(origins.map(({ version }) => version))
    const release = parseRelease(first)
    const isOlder = release?.distribution === bad.distribution && isAbove(bad, release)
    return isOlder && others.length === 0 ? release : undefined
  }
  const ofServers = onlyOlder(servers)
  const isForServers = servers.length > 0 && serversOf(scope).length > 0
  const isShared = agents.length === 0 || agents.some(({ version }) => version === ofServers?.text)
  const found = isForServers || isShared ? ofServers : onlyOlder(agents)
  // The record only counts the agents that were there, so it says nothing about a younger one.
  const younger = scope.chosen
    .flatMap(({ nodes }) => nodes)
    .filter(({ createdAt }) => createdAt > Date.parse(last.startedAt))
  if (found !== undefined && found !== ofServers && younger.length > 0)
    throw cannotRollBack(
      `the agents ran ${found.text} before, but these have joined since: ${upToFive(younger.map(({ name }) => name))}`,
      `${NAME_IT}. To take all of them there, run: ${scope.commandFor(found.text)}`,
    )
  if (found !== undefined) return found
  throw ambiguity(isForServers ? servers : [], agents, bad, scope)
}

/** A server that the rollout does not list had the release before it, unless it is younger. */
function serverOrigins(last: ClusterRollout, scope: RollbackScope): Origin[] {
  const recorded = last.servers.filter(({ joined }) => joined !== true)
  const hasChangedServers = recorded.length > 0
  const unlisted = serversOf(scope).filter(
    ({ name, kubeletVersion, createdAt }) =>
      runsExactly(kubeletVersion, last.target) &&
      !last.servers.some((server) => server.name === name) &&
      (!hasChangedServers || createdAt < Date.parse(last.startedAt)),
  )
  return [
    ...recorded.map(({ name, from }) => ({ version: from, names: [name] })),
    ...unlisted.map(({ name }) => ({ version: last.target, names: [name] })),
  ]
}

function agentOrigins({ parts, target }: ClusterRollout, { chosen }: RollbackScope): Origin[] {
  return chosen.flatMap(({ plan, nodes }): Origin[] => {
    const recorded = parts.find((part) => part.plan === plan)?.record.details?.agents.from
    if (recorded !== undefined)
      return recorded.map(({ version, count, examples }) => ({
        version,
        names: count > examples.length ? [...examples, 'others'] : examples,
      }))
    return nodes
      .filter((node) => !isCurrentServer(node) && runsExactly(node.kubeletVersion, target))
      .map(({ name }) => ({ version: target, names: [name] }))
  })
}

function ambiguity(
  servers: readonly Origin[],
  agents: readonly Origin[],
  bad: Version,
  scope: RollbackScope,
): Error {
  const groups = groupedBy([...servers, ...agents], ({ version }) => version)
  if (groups.size < 2)
    return cannotRollBack('the Plans do not record which version the nodes ran before', NAME_IT)
  const parts = [...groups].map(([version, origins]) => {
    const names = upToFive(origins.flatMap((origin) => origin.names))
    if (version === bad.text) return `${names} already ran it`
    return `${names} ran ${version === OTHER_VERSIONS || version === '' ? 'other versions' : version}`
  })
  // What only workers have reported is no advice for other nodes.
  const [oldest] = releasesIn(servers.map(({ version }) => version))
  return cannotRollBack(
    `the rollout of ${bad.text} began from several versions: ${parts.join('; ')}`,
    oldest !== undefined && isAbove(bad, oldest)
      ? `${NAME_IT}. To take all nodes of the Plans to the servers' oldest, run: ${scope.commandFor(oldest.text)}`
      : `${NAME_IT}. It applies to all nodes of the Plans, so name only the Plans that you mean`,
  )
}
