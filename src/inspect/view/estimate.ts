/**
 * Estimates when the rollouts end, by rehearsing them from the current state. It reads neither pods
 * nor PodDisruptionBudgets, so it is cheap enough to repeat, even in the controller's pod. Drains
 * are assumed to take as long as earlier ones.
 */
import { ANNOTATION_ABORT, ANNOTATION_PAUSED, ANNOTATION_RETRY } from '../../api/names.ts'
import { hasCause, isRoutine, traitsOf } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { withLeaderDefaults } from '../../controller/public/installation.ts'
import {
  jobView,
  namespaceView,
  STATIC_PODS,
  staticPodView,
} from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { taintOutlook } from '../../kube/objects/taints.ts'
import {
  type ClusterState,
  type DrainPod,
  type Fresh,
  isServer,
  type KuredView,
  type NodeView,
  type PlanView,
  recordOf,
  type SnapshotView,
} from '../../rollout/public/state.ts'
import { listPolicies, named } from '../cluster/read.ts'
import { clusterStateOf } from '../cluster/state.ts'
import { type LoopResult, runDecisionSteps } from '../rehearsal/decision-loop.ts'
import { durationsFor } from '../rehearsal/durations.ts'
import type { Snapshot } from '../rehearsal/snapshot.ts'
import { nodesOf } from './headline.ts'
import type { End, NodeRow, Notice, SkippedNode, View } from './view.ts'

export interface Estimate {
  /** The estimate assumes that the current blockers have ended. */
  readonly cleared: boolean
  readonly result: LoopResult
}

/** There is no way to know when an operator or the cluster will end the wait. */
export const waitsIndefinitely = ({ endedBy, failed }: Notice): boolean =>
  failed === true || endedBy === 'person' || endedBy === 'cluster'

/** The rehearsal yields at this interval, so that the view stays responsive. */
const SLICE_MS = 50

export interface EstimateInput {
  readonly settings: Settings
  readonly plans: readonly PlanView[]
  readonly nodes: readonly NodeView[]
  readonly cleared: boolean
  /** The current view. Only the blockers that it names are assumed to end. */
  readonly shown: Pick<View, 'say' | 'skipped'>
  /** Estimate only the end of the rollout, not the times of individual nodes. */
  readonly batched: boolean
}

/** @throws ApiError when the caller is not allowed to read Jobs, static pods or policies */
export async function estimateEnd(
  { clock }: Process,
  client: Client,
  input: EstimateInput,
  signal: AbortSignal,
): Promise<Estimate> {
  const { cleared, shown, batched } = input
  const now = { wall: clock.wall(), mono: clock.mono() }
  const read = await readClusterState(client, input, now)
  const state = withUndrainableOnHold(cleared ? withoutBlockers(read, shown) : read, shown, cleared)
  const snapshot: Snapshot = {
    state,
    pods: new Map(state.nodes.map(({ name }) => [name, [anyPod(name)]])),
    daemonSets: NONE,
    budgets: [],
    readyMs: [],
  }
  // Use the median drain time, which is the 'slow' pace. The 'usual' pace leaves out delays by
  // PodDisruptionBudgets, which this rehearsal does not model.
  const durations = {
    ...durationsFor(snapshot, 'usual', 1),
    stopMs: durationsFor(snapshot, 'slow', 1).stopMs,
  }
  const decisions = runDecisionSteps(snapshot, durations, { batched })
  for (let until = clock.mono() + SLICE_MS; ; ) {
    const next = decisions.next()
    if (next.done === true) return { cleared, result: next.value }
    if (clock.mono() < until) continue
    await clock.sleep(1, signal)
    until = clock.mono() + SLICE_MS
  }
}

const NONE: ReadonlySet<string> = new Set()

/** Represents all pods of a node. A Job owns it, so it is not recreated elsewhere. */
const anyPod = (node: string): DrainPod => ({
  metadata: {
    name: 'any',
    uid: `any on ${node}`,
    ownerReferences: [
      { apiVersion: 'batch/v1', kind: 'Job', name: 'any', uid: '', controller: true },
    ],
  },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
})

async function readClusterState(
  client: Client,
  { settings, plans, nodes }: EstimateInput,
  now: ClusterState['now'],
): Promise<ClusterState> {
  const { namespace } = settings
  const [jobs, staticPods, policies, namespaces] = await Promise.all([
    listReduced(client, `/apis/batch/v1/namespaces/${namespace}/jobs`, jobView),
    listReduced(client, STATIC_PODS.path, staticPodView, { query: STATIC_PODS.query }),
    listPolicies(client, namespace),
    listReduced(client, '/api/v1/namespaces', namespaceView, { query: named(namespace) }),
  ])
  const known = <T>(value: T): Fresh<T> => ({ at: now.mono, is: 'Ok', value })
  const activeJobs = new Set(nodes.map((node) => recordOf(node).work?.jobUID))
  return clusterStateOf({
    // Without an image, no node could be supervised in the simulation.
    settings: withLeaderDefaults(settings, undefined),
    now: { ...now, skew: client.skew() },
    plans: plans.map(withoutLaterReleases),
    policies,
    nodes,
    // The Jobs of nodes that are done still exist, and there may be many.
    jobs: jobs.filter(({ uid, complete }) => !complete || activeJobs.has(uid)),
    staticPods,
    namespaceHold: namespaces[0]?.hold,
    answers: new Map<string, Fresh<unknown>>([
      [
        'kured lock',
        known<KuredView>({ uid: '', resourceVersion: '', lock: undefined, owners: 1 }),
      ],
      [
        'snapshots etcd',
        known<SnapshotView[]>([{ name: 'any', node: '', createdAt: now.wall, usable: true }]),
      ],
    ]),
  })
}

/** The estimate is for the current rollout, and not for those of the releases that wait. */
function withoutLaterReleases(view: PlanView): PlanView {
  if (view.plan === undefined || view.state.is === 'Failed') return view
  const { value: planState } = view.state
  if (planState?.channel === undefined) return view
  const { version, seen = [] } = planState.channel
  const taken = seen.slice(0, seen.findIndex((sighting) => sighting.version === version) + 1)
  const channel = { ...planState.channel, answer: version, seen: taken }
  return { ...view, state: { is: 'Ok', value: { ...planState, channel } } }
}

export const isDown = ({ reason }: Pick<NodeRow, 'reason'>): boolean => reason === 'NodeNotReady'

/** The nodes that the notices name as blocked, or as the cause. */
const namedIn = (say: View['say']): ReadonlySet<string> =>
  new Set(
    say.flatMap((notice) => [
      ...nodesOf(notice),
      ...(notice.blockedBy?.startsWith('Node//') ? [notice.blockedBy.slice('Node//'.length)] : []),
    ]),
  )

/**
 * Skipped nodes that need manual action, but that no notice mentions. One retry ends all
 * quarantines.
 */
function unattended(
  { say, skipped = [] }: EstimateInput['shown'],
  cleared: boolean,
): readonly SkippedNode[] {
  const named = cleared ? namedIn(say) : NONE
  const retries =
    cleared && say.some(({ reason, failed }) => failed === true || hasCause(reason, 'Quarantine'))
  return skipped.filter(
    ({ name, reason, endedBy }) =>
      endedBy === 'person' && !named.has(name) && !(retries && reason === 'Quarantined'),
  )
}

function isUndrainable(reason: string | undefined): boolean {
  const traits = traitsOf(reason)
  const nodeNeedsOperator = traits?.scope === 'Node' && traits.endedBy === 'person'
  return nodeNeedsOperator && hasCause(reason, 'Quarantine', 'DrainPrecheck')
}

/** Puts undrainable nodes on hold. This rehearsal has no real pods, so it would drain them. */
function withUndrainableOnHold(
  state: ClusterState,
  shown: EstimateInput['shown'],
  cleared: boolean,
): ClusterState {
  const undrainable = unattended(shown, cleared).filter(({ reason }) => isUndrainable(reason))
  const names = new Set(undrainable.map(({ name }) => name))
  return {
    ...state,
    nodes: state.nodes.map((node) => (names.has(node.name) ? { ...node, hold: 'true' } : node)),
  }
}

/**
 * The state as if the notices were resolved: nothing is paused or failed, and the nodes that they
 * name are Ready and not on hold.
 */
function withoutBlockers(
  state: ClusterState,
  { say, skipped = [] }: EstimateInput['shown'],
): ClusterState {
  const retry = String(state.now.wall)
  const named = namedIn(say)
  // A budget or the quorum may wait for any node.
  const allRecover = say.some(({ endedBy }) => endedBy === 'cluster')
  // The rollout continues without these, unless they use up its budget.
  const passedOver = new Set(
    say.some(({ reason }) => reason === 'BudgetReached')
      ? []
      : skipped.filter(isDown).map(({ name }) => name),
  )
  const recovers = (node: NodeView): boolean =>
    (allRecover && !passedOver.has(node.name)) ||
    named.has(node.name) ||
    isServer(node) ||
    recordOf(node).cordon !== undefined
  return {
    ...state,
    namespaceHold: undefined,
    nodes: state.nodes.map((node) => ({
      ...node,
      ...(named.has(node.name) ? { hold: undefined } : {}),
      ...(recovers(node)
        ? { ready: 'True', taints: node.taints.filter((taint) => taintOutlook(taint) !== 'Passes') }
        : {}),
    })),
    staticPods: state.staticPods.map((pod) => ({ ...pod, ready: true })),
    plans: state.plans.map((view) => {
      if (view.plan === undefined) return view
      const { metadata } = view.plan
      const {
        [ANNOTATION_PAUSED]: _paused,
        [ANNOTATION_ABORT]: _abort,
        ...annotations
      } = metadata.annotations
      return {
        ...view,
        plan: {
          ...view.plan,
          metadata: { ...metadata, annotations: { ...annotations, [ANNOTATION_RETRY]: retry } },
        },
      }
    }),
  }
}

/**
 * How many nodes of these Plans will not be upgraded. This includes nodes that were put on hold
 * after the estimate.
 */
export function leftOutOf(
  { cleared, result }: Estimate,
  plans: ReadonlySet<PlanKey>,
  skipped: readonly SkippedNode[],
  say: View['say'],
): number {
  const left = [...plans].flatMap((plan) => result.leftNodes.get(plan) ?? [])
  return new Set([...left, ...unattended({ say, skipped }, cleared).map(({ name }) => name)]).size
}

export interface Schedule {
  readonly end: End
  /** The expected start and end, by Plan and node. */
  readonly expected: ReadonlyMap<string, NonNullable<NodeRow['expected']>>
}

/**
 * The part of the estimate that concerns these Plans. Undefined when the end is unknown, or when the
 * rollout has fallen behind the estimate.
 * @param pending the nodes that have not begun, with the keys of `expected`
 */
export function scheduleOf(
  { cleared, result }: Estimate,
  plans: ReadonlySet<PlanKey>,
  say: View['say'],
  now: number,
  pending: ReadonlySet<string> = NONE,
): Schedule | undefined {
  const { fromMs, halts, left } = result
  const [first] = say
  const upgrades = result.upgrades.filter(({ plan }) => plans.has(plan))
  const endMs = Math.max(...upgrades.map(({ endedAt = fromMs }) => endedAt))
  // Individual nodes may be skipped for good. But there is no end if the whole Plan stays blocked,
  // or if nodes never get their turn.
  const stuck = halts.some(
    ({ plan, node, reason, untilMs }) =>
      plans.has(plan) &&
      left.has(plan) &&
      untilMs === undefined &&
      (node === undefined || isRoutine(reason)),
  )
  if (cleared !== waitsIndefinitely(first) || upgrades.length === 0 || stuck) return undefined
  const unfinished = upgrades.filter(({ endedAt = now }) => endedAt >= now)
  const notBegun = upgrades.filter(({ plan, node }) => pending.has(`${plan} ${node}`))
  if (!cleared && (endMs < now || notBegun.length > unfinished.length)) return undefined
  const approval = halts.find(
    ({ plan, reason }) => plans.has(plan) && reason === 'AwaitingApproval',
  )
  // A node's failure and its outage count as one problem.
  const problems = new Set(say.filter(waitsIndefinitely).map((notice) => notice.node ?? notice))
  const minutes = (since: number): number => Math.max(1, Math.round((endMs - since) / 60_000))
  // Until the blockers end, all estimated times move with the clock.
  const shift = cleared ? now - fromMs : 0
  const format = (ms: number): string => formatTime(Math.max(now, ms + shift))
  return {
    end:
      approval !== undefined && (!cleared || first.reason === 'AwaitingApproval')
        ? { minutes: minutes(approval.fromMs), after: 'approval' }
        : cleared
          ? { minutes: minutes(fromMs), after: problems.size > 1 ? 'all that' : 'that' }
          : { at: format(endMs) },
    expected: new Map(
      // A node has an upgrade for each step, and the earliest must win.
      upgrades
        .toReversed()
        .map(({ plan, node, takenAt, endedAt = takenAt }) => [
          `${plan} ${node}`,
          [format(takenAt), format(endedAt)],
        ]),
    ),
  }
}
