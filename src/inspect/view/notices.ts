/** Turns the blockers in a Plan's status into notices. Messages are shown, but never parsed. */
import {
  clusterLabel,
  failureCause,
  type FailureFacts,
  failureLine,
  failureParts,
  inCluster,
} from '../../api/messages/failure-line.ts'
import { ANNOTATION_PAUSED } from '../../api/names.ts'
import { operationOnNode } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { abortRestartAdvice, adviceFor, type Prefixes } from '../../api/reasons/advice.ts'
import {
  BLOCKER_REASONS,
  type BlockerReason,
  defaultEndedBy,
  type EndedBy,
  hasCause,
  isRoutine,
  traitsOf,
} from '../../api/reasons/reasons.ts'
import { runsExactly, toReleaseForm } from '../../api/releases/version.ts'
import type { FailureRecord } from '../../api/state/record.ts'
import { canUndo } from '../../api/state/rollback-request.ts'
import { shellCommand } from '../../base/shell.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import { reasonGiven } from '../../rollout/public/decisions.ts'
import {
  isServer,
  keyOfPlan,
  type NodeView,
  type PlanView,
  recordOf,
  wasHarmedByRelease,
  workOn,
} from '../../rollout/public/state.ts'
import { degradationFacts, type HooksByTime, overdueHookFacts } from './blocker-facts.ts'
import { isBehindRecord } from './node-rows.ts'
import { nodeStatesOf } from './node-states.ts'
import { logCommands, machineCommands } from './repair-advice.ts'
import { isStop, type Stops } from './stops.ts'
import type { Notice, View } from './view.ts'

/** A Plan with 1,000 nodes may have hundreds of blockers. */
const MAX_NOTICES = 6

/** A blocker as `leadingHold` or an entry of `nodeStatuses` reports it. */
interface StatusBlocker {
  readonly reason: string
  readonly message?: string
  readonly endedBy?: string
  readonly since?: string
  readonly node?: string
  /** Missing in `nodeStatuses` that were written by an older controller, or under an older CRD. */
  readonly blockedBy?: string
  readonly retryAt?: string
}

/** What is known besides the Plan's status. */
export interface NoticeContext {
  readonly nodes: ReadonlyMap<string, NodeView>
  readonly prefixes: Prefixes
  readonly stops: Stops
  /** If the Plan waits for another Plan, that one will not end the wait as it is. */
  readonly waitsInVain: boolean
  /** The wave that needs approval, if one does. */
  readonly wave?: string | undefined
  readonly hooks?: HooksByTime | undefined
}

/** What blocks the Plan or its nodes, the most urgent first. Routine waits are left out. */
export function noticesOf(plan: Plan, context: NoticeContext): Notice[] {
  const blockers = blockersOf(plan, context.stops).filter(
    (blocker) => !isOvertakenByNode(blocker, plan, context),
  )
  const ofPlan = blockers.filter(({ node }) => node === undefined)
  const stall = stallOf(plan)
  const found = new Map<string, Notice>()
  for (const blocker of blockers) {
    const { reason, node, blockedBy } = blocker
    const stalled = reason === stall?.reason
    const isNews =
      !isRoutine(reason) || stalled || (reason === 'WaitingForPlan' && context.waitsInVain)
    if (!isNews || !(reason in BLOCKER_REASONS)) continue
    // Nodes share a notice with their Plan if they repeat its blocker, and with each other if the
    // same PodDisruptionBudget blocks them.
    const repeats = ofPlan.some(
      (own) => own.reason === reason && (isStop(reason) || own.message === blocker.message),
    )
    const subject = repeats ? '' : blockedBy?.startsWith('PodDisruptionBudget/') ? blockedBy : node
    const key = `${reason} ${subject}`
    const same = found.get(key)
    if (same === undefined) found.set(key, noticeOf(blocker, plan, context, stalled))
    else if (node !== undefined)
      found.set(key, { ...same, alsoNodes: [...(same.alsoNodes ?? []), node] })
  }
  return [...found.values()]
    .toSorted((a, b) => urgencyOf(a) - urgencyOf(b))
    .slice(0, MAX_NOTICES)
    .map(withOtherNodes)
    .map((notice) => withDeadline(notice, plan))
}

/** The node's record shows that it has left the phase in which it was blocked. */
function isOvertakenByNode(
  { node = '' }: StatusBlocker,
  plan: Plan,
  { nodes }: NoticeContext,
): boolean {
  const entry = claimedIn(plan).find(({ name }) => name === node)
  const view = nodes.get(node)
  if (entry === undefined || view === undefined) return false
  return isBehindRecord(entry, workOn(view, keyOfPlan(plan)))
}

/** Plans that wait for the same thing each have a notice in the JSON. The text needs only one. */
export function withoutRepeatedWaits([first, ...others]: View['say']): View['say'] {
  const wordsOf = ({ text, more, run, node }: Notice): string =>
    JSON.stringify([text, more, run, node])
  const words = [first, ...others].map(wordsOf)
  // The failure itself says that the rollout has stopped.
  const followsFromFailure = ({ reason, plan }: Notice): boolean =>
    reason === 'MaxFailuresExceeded' &&
    [first, ...others].some((other) => isAboutFailure(other) && other.plan === plan)
  return [
    first,
    ...others
      .filter(
        (notice, index) => notice.reason === undefined || words.indexOf(wordsOf(notice)) > index,
      )
      .filter((notice) => !followsFromFailure(notice)),
  ]
}

/** Says how long a Job with failing pods can keep retrying. */
function withDeadline(notice: Notice, plan: Plan): Notice {
  const failsAt = claimedIn(plan).find(({ name }) => name === notice.node)?.failsAt
  if (notice.reason !== 'PodsFailing' || failsAt === undefined) return notice
  return {
    ...notice,
    failsAt,
    more: `${notice.more} Unless a pod succeeds, the node fails by ${failsAt}.`,
  }
}

export function unreadableNotice(
  { namespace, name, error }: Extract<PlanView, { plan: undefined }>,
  prefixes: Prefixes,
): Notice {
  const about = { reason: 'PlanUnreadable', endedBy: 'person' } as const
  const { text = error, run } = adviceFor(about, { namespace, plan: name }, prefixes)
  return { ...about, plan: name, text, more: endSentence(error), ...(run && { run: [run] }) }
}

/** The blockers of the whole Plan, the leading one, then those of the claimed nodes. */
function blockersOf(plan: Plan, stops: Stops): StatusBlocker[] {
  const { leadingHold } = plan.status
  const reported: StatusBlocker[] = leadingHold === undefined ? [] : [leadingHold]
  for (const { name, phase: _phase, failsAt: _failsAt, reason, ...details } of claimedIn(plan)) {
    const isLeading = name === leadingHold?.node && reason === leadingHold.reason
    if (reason !== undefined && !isLeading) reported.push({ ...details, reason, node: name })
  }
  const blockers = reported.filter((blocker) => !stops.hasEnded(blocker))
  const unreported = stops.current
    .filter(
      ({ reason }) =>
        !blockers.some((blocker) => blocker.reason === reason && blocker.node === undefined),
    )
    .map(({ reason, message, blockedBy }) => ({ reason, message, ...(blockedBy && { blockedBy }) }))
  const stall = stallOf(plan)
  const isReported = blockers.some(({ reason }) => reason === stall?.reason)
  return [...unreported, ...blockers, ...(stall === undefined || isReported ? [] : [stall])]
}

/** A wait that would normally end by itself, but has lasted so long that the Plan is stalled. */
function stallOf({ status }: Plan): StatusBlocker | undefined {
  const { reason = '', message = '' } =
    status.conditions.find(
      (condition) => condition.type === 'Stalled' && condition.status === 'True',
    ) ?? {}
  const endedBy = defaultEndedBy(reason)
  return endedBy === undefined || endedBy === 'person' ? undefined : { reason, message }
}

const claimedIn = ({ status }: Plan) =>
  status.nodeStatuses?.filter(({ phase }) => phase !== 'Pending') ?? []

/** False when the blocker applies to all waiting nodes, or to the whole Plan. */
const concernsItsNode = ({ reason, node, blockedBy }: StatusBlocker, plan: Plan): boolean =>
  traitsOf(reason)?.scope === 'Node' ||
  blockedBy === `Node//${node}` ||
  claimedIn(plan).some(({ name }) => name === node)

/** A Job replaces the binary before the kubelet reports the new version. */
const mayHaveRelease = (node: NodeView, { status }: Plan): boolean =>
  runsExactly(node.kubeletVersion, status.latestVersion) ||
  recordOf(node).work?.startedAt !== undefined

function noticeOf(
  blocker: StatusBlocker,
  plan: Plan,
  { nodes, prefixes, wave, hooks }: NoticeContext,
  stalled: boolean,
): Notice {
  const { namespace, name } = plan.metadata
  const { message = '', node, ...details } = blocker
  const reason = blocker.reason as BlockerReason
  const endedBy = (blocker.endedBy ?? BLOCKER_REASONS[reason]) as EndedBy
  const view = nodes.get(node ?? '')
  const concerned = view ?? nodes.get(blocker.blockedBy?.replace('Node//', '') ?? '')
  const wasHarmed = wasHarmedByRelease(concerned, `${namespace}/${name}`)
  const { name: operation } = operationOnNode(plan, {
    from: concerned?.kubeletVersion,
    target: plan.status.latestVersion,
  })
  const onlyCordonRemains =
    wasHarmed &&
    concerned?.unschedulable === true &&
    ![...nodes.values()].some((other) => mayHaveRelease(other, plan))
  const names = {
    namespace,
    plan: name,
    node,
    canUndo: canUndo(plan),
    wasHarmed,
    onlyCordonRemains,
    operation,
  }
  const advice = adviceFor({ ...details, reason, endedBy }, names, prefixes)
  const failed = reason === 'PreviousFailure'
  const past =
    isAboutFailure(blocker) && view ? recordOf(view).past?.[`${namespace}/${name}`] : undefined
  const facts = view && past && { node: view, failure: past, operation, retryAt: blocker.retryAt }
  const heading = facts === undefined ? advice.text : failureLine(facts)
  const ofHook = reason === 'HookOverdue' ? overdueHookFacts(view, hooks, prefixes) : undefined
  const known = reason === 'ClusterDegraded' ? degradationFacts(plan, prefixes) : ofHook
  const cause =
    reason === 'AwaitingApproval' && wave !== undefined
      ? `wave "${wave}" is done`
      : (known?.cause ?? causeOf(blocker, plan, view, past))
  const isLate = stalled && endedBy !== 'person'
  const isDown = (failed || isLate) && view !== undefined && view.ready !== 'True'
  const run = [
    ...(isDown ? machineCommands(view, plan) : []),
    ...[advice.run, advice.otherwise].filter((command) => command !== undefined),
    ...(known?.commands ?? []),
    ...(failed && operation === 'restart' ? [abortRestartAdvice(prefixes.command)] : []),
    ...(facts === undefined ? [] : logCommands(facts.node, facts.failure, name, prefixes)),
    ...(isLate
      ? [['Details', shellCommand(prefixes.command, ['explain', 'plan', name])] as const]
      : []),
  ]
  return {
    ...details,
    endedBy,
    plan: name,
    ...(node !== undefined && concernsItsNode(blocker, plan) ? { node } : {}),
    ...(failed ? { failed } : {}),
    ...(facts && { failure: failureFields(facts, nodes) }),
    ...(isLate ? { stalled: true } : {}),
    text: heading ?? (node === undefined ? `Plan ${name}: ${message}` : capitalize(message)),
    ...(heading === undefined || cause === '' ? {} : { more: endSentence(capitalize(cause)) }),
    ...(past?.log === undefined ? {} : { log: past.log }),
    ...(run.length === 0 ? {} : { run }),
  }
}

function failureFields(
  facts: FailureFacts,
  nodes: NoticeContext['nodes'],
): NonNullable<Notice['failure']> {
  const { reason, target, machine = 'Changed' } = facts.failure
  return {
    ...failureParts(facts),
    reason,
    operation: facts.operation,
    target: toReleaseForm(target),
    machine,
    nodes: nodeStatesOf(nodes.values()),
  }
}

/**
 * What the heading and the command leave unsaid. The controller's messages for these reasons repeat
 * the heading, or end with the same remedy as the command, in the form of an annotation or a field.
 */
function causeOf(
  { reason, message = '', blockedBy, endedBy }: StatusBlocker,
  { metadata, status }: Plan,
  node: NodeView | undefined,
  past: FailureRecord | undefined,
): string {
  const given = (value = ''): string => (reasonGiven(value) === '' ? '' : `reason: ${value}`)
  if (reason === 'Paused')
    return blockedBy === undefined ? given(metadata.annotations[ANNOTATION_PAUSED]) : ''
  if (reason === 'NodeHeld' && node?.hold !== undefined) return given(node.hold)
  if (traitsOf(reason)?.message === 'RepeatsAdvice') return ''
  if (reason === 'ReleaseWithdrawn')
    return (
      `no more nodes are upgraded to ${toReleaseForm(status.latestVersion)}, ` +
      'and those that run it are not downgraded'
    )
  if (past === undefined) return message
  // Only the controller's message says under which conditions a lost node is retried.
  if (endedBy === 'cluster') return message
  const attempt = `attempt ${past.attempts} failed at ${past.at}: ${past.reason}`
  const cause = failureCause(past)
  if (past.message === cause) return attempt
  // The heading has the long cause of a rollback, but not the payload's reason.
  const rest = past.machine === 'RolledBack' ? past.message.replace(`: ${cause}`, '') : past.message
  return `${attempt}: ${rest}`
}

const isAboutFailure = ({ reason }: Pick<Notice, 'reason'>): boolean =>
  hasCause(reason, 'FailedAttempt')

/** A failure's line is read and passed on by itself, without the heading of the view. */
export function withClusterInFailures<T extends View>(view: T, nodes: readonly NodeView[]): T {
  // RKE2 and K3s give this name to the context of every cluster.
  const name = view.cluster === 'default' ? undefined : view.cluster
  const label = clusterLabel(name, nodes.filter(isServer))
  const labeled = (notice: Notice): Notice =>
    isAboutFailure(notice) ? { ...notice, text: inCluster(label, notice.text) } : notice
  const [first, ...others] = view.say
  return { ...view, say: [labeled(first), ...others.map(labeled)] }
}

function withOtherNodes(notice: Notice): Notice {
  const { more = '', alsoNodes: [first, ...others] = [] } = notice
  if (first === undefined || notice.node === undefined) return notice
  const all =
    others.length === 0
      ? first
      : `${first} and ${others.length} more ${others.length === 1 ? 'node' : 'nodes'}`
  return { ...notice, more: `${more} It also blocks ${all}.`.trim() }
}

/** Messages start in lowercase. Names such as `agent-1`, `spec.drain` and etcd keep their case. */
export const capitalize = (message: string): string =>
  message.replace(/^(?!etcd\b|kured\b)[a-z](?=[a-z]*(?:[ ,:]|$))/, (first) => first.toUpperCase())

const URGENCY: Readonly<Record<EndedBy, number>> = { person: 1, cluster: 2, time: 3 }

/** Failures first, then what needs manual action, waits for the cluster, or ends with time. */
export const urgencyOf = ({ failed, stalled, endedBy }: Notice): number =>
  failed === true ? 0 : stalled === true ? URGENCY.person : ((endedBy && URGENCY[endedBy]) ?? 4)
