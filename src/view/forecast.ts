/**
 * When it will be over: a rehearsal from the present state. It reads neither the cluster's pods nor
 * its budgets, so that it can be asked for again and again, also in the controller's pod; drains
 * take as long as earlier ones did.
 */
import { decodePolicy } from '../api/decode-policy.ts'
import {
  ANNOTATION_ABORT,
  ANNOTATION_PAUSED,
  ANNOTATION_RETRY,
  POLICY_PATH_PREFIX,
} from '../api/names.ts'
import type { PlanKey } from '../api/record.ts'
import { isRoutine } from '../api/reasons.ts'
import { formatTime } from '../base/clock.ts'
import type { JsonObject } from '../base/json.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { createLeaderCache } from '../controller/gather/leader-cache.ts'
import { STATIC_PODS, staticPodView } from '../controller/watch/static-pods.ts'
import { jobView, namespaceView } from '../controller/watch/views.ts'
import { isNotFound } from '../kube/client/api-error.ts'
import type { Client } from '../kube/client/client.ts'
import { durationsFor } from '../rehearsal/durations.ts'
import { type Played, playing } from '../rehearsal/play.ts'
import { isSetByKubernetes } from '../rollout/guards/node.ts'
import { isServer, recordOf } from '../rollout/reconcile/node.ts'
import type { DrainPod, KuredView, SnapshotView } from '../rollout/reconcile/questions.ts'
import type { Fresh, NodeView, PlanView, ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { nodesOf } from './tone.ts'
import type { End, NodeRow, Notice, SkippedNode, View } from './view.ts'

export interface Forecast {
  /** What the rollouts wait for now was taken to be over. */
  readonly cleared: boolean
  readonly played: Played
}

/** Nobody knows when a person or the cluster ends the wait. */
export const waitsForSomebody = ({ endedBy, failed }: Notice): boolean =>
  failed === true || endedBy === 'person' || endedBy === 'cluster'

/** The view goes on in between. */
const SLICE_MS = 50

export interface Asked {
  readonly settings: Settings
  readonly plans: readonly PlanView[]
  readonly nodes: readonly NodeView[]
  readonly cleared: boolean
  /** What the view says now. Only the blockers that it names are assumed to end. */
  readonly shown: Pick<View, 'say' | 'skipped'>
  /** Only the end counts, not the single nodes. */
  readonly inSeries: boolean
}

/** @throws ApiError when the caller may not read what it takes */
export async function foretell(
  { clock }: Process,
  client: Client,
  asked: Asked,
  signal: AbortSignal,
): Promise<Forecast> {
  const { cleared, shown, inSeries } = asked
  const now = { wall: clock.wall(), mono: clock.mono() }
  const read = await readWorld(client, asked, now)
  const world = withUndrainableHeld(
    cleared ? withoutObstacles(read, shown.say) : read,
    shown,
    cleared,
  )
  const snapshot = {
    world,
    pods: new Map(world.nodes.map(({ name }) => [name, [anyPod(name)]])),
    daemonSets: NONE,
    budgets: [],
    readyMs: [],
  }
  // Half of the drains took longer. The usual ones of a rehearsal are those that no budget delayed.
  const durations = {
    ...durationsFor(snapshot, 'usual', 1),
    stopMs: durationsFor(snapshot, 'slow', 1).stopMs,
  }
  const decisions = playing(snapshot, durations, { inSeries })
  for (let until = clock.mono() + SLICE_MS; ; ) {
    const next = decisions.next()
    if (next.done === true) return { cleared, played: next.value }
    if (clock.mono() < until) continue
    await clock.sleep(1, signal)
    until = clock.mono() + SLICE_MS
  }
}

const NONE: ReadonlySet<string> = new Set()

/** Stands for all pods of a node. It does not come back elsewhere. */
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

async function readWorld(
  client: Client,
  { settings, plans, nodes }: Asked,
  now: ClusterState['now'],
): Promise<ClusterState> {
  const { namespace } = settings
  const list = async <T>(
    path: string,
    view: (raw: JsonObject) => T | undefined,
    query = {},
  ): Promise<T[]> => (await client.list(path, { query })).items.flatMap((raw) => view(raw) ?? [])
  const [jobs, staticPods, policies, namespaces] = await Promise.all([
    list(`/apis/batch/v1/namespaces/${namespace}/jobs`, jobView),
    list(STATIC_PODS.path, staticPodView, STATIC_PODS.query),
    list(`${POLICY_PATH_PREFIX}/namespaces/${namespace}/rolloutpolicies`, decodePolicy).catch(
      (error: unknown) => {
        if (isNotFound(error)) return []
        throw error
      },
    ),
    list('/api/v1/namespaces', namespaceView, { fieldSelector: `metadata.name=${namespace}` }),
  ])
  const known = <T>(value: T): Fresh<T> => ({ at: now.mono, ok: true, value })
  const { since, confirmed, ...observed } = createLeaderCache()
  const atWork = new Set(nodes.map((node) => recordOf(node).work?.jobUID))
  return {
    settings,
    now,
    plans,
    policies,
    nodes,
    // Of many nodes that are done, the Jobs are still there.
    jobs: jobs.filter(({ uid, complete }) => !complete || atWork.has(uid)),
    pods: [],
    staticPods,
    namespaceHold: namespaces[0]?.hold,
    observed: { ...observed, heartbeats: new Map() },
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
    timers: since,
    confirmed,
  }
}

/** The nodes that the notices name as blocked, or as the cause. */
const namedIn = (say: View['say']): ReadonlySet<string> =>
  new Set(
    say.flatMap((notice) => [
      ...nodesOf(notice),
      ...(notice.blockedBy?.startsWith('Node//') ? [notice.blockedBy.slice('Node//'.length)] : []),
    ]),
  )

/**
 * The skipped nodes that need manual action which the notices do not ask for. One retry ends all
 * quarantines.
 */
function unattended(
  { say, skipped = [] }: Asked['shown'],
  cleared: boolean,
): readonly SkippedNode[] {
  const named = cleared ? namedIn(say) : NONE
  const retries =
    cleared &&
    say.some(
      ({ reason, failed }) =>
        failed === true || reason === 'Quarantined' || reason === 'TooManyBlockedNodes',
    )
  return skipped.filter(
    ({ name, reason, endedBy }) =>
      endedBy === 'person' && !named.has(name) && !(retries && reason === 'Quarantined'),
  )
}

/** This rehearsal knows no pods, so it would drain nodes that cannot be drained. */
function withUndrainableHeld(
  world: ClusterState,
  shown: Asked['shown'],
  cleared: boolean,
): ClusterState {
  const undrainable = unattended(shown, cleared).filter(
    ({ reason }) => reason === 'Quarantined' || reason === 'DrainImpossible',
  )
  const names = new Set(undrainable.map(({ name }) => name))
  return {
    ...world,
    nodes: world.nodes.map((node) => (names.has(node.name) ? { ...node, hold: 'true' } : node)),
  }
}

/**
 * As if what the notices say had ended: nothing is paused or failed any more, and the nodes that
 * they name are Ready and not on hold.
 */
function withoutObstacles(world: ClusterState, say: View['say']): ClusterState {
  const retry = String(world.now.wall)
  const named = namedIn(say)
  // A budget or the quorum may wait for any node.
  const allRecover = say.some(({ endedBy }) => endedBy === 'cluster')
  const recovers = (node: NodeView): boolean =>
    allRecover || named.has(node.name) || isServer(node) || recordOf(node).cordon !== undefined
  return {
    ...world,
    namespaceHold: undefined,
    nodes: world.nodes.map((node) => ({
      ...node,
      ...(named.has(node.name) ? { hold: undefined } : {}),
      ...(recovers(node)
        ? { ready: 'True', taints: node.taints.filter((taint) => !isSetByKubernetes(taint)) }
        : {}),
    })),
    staticPods: world.staticPods.map((pod) => ({ ...pod, ready: true })),
    plans: world.plans.map((view) => {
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
 * How many nodes of these Plans are not upgraded by the end. A node may have been put on hold since
 * the forecast was made.
 */
export function leftOutOf(
  { cleared, played }: Forecast,
  plans: ReadonlySet<PlanKey>,
  skipped: readonly SkippedNode[],
  say: View['say'],
): number {
  const left = [...plans].flatMap((plan) => played.leftNodes.get(plan) ?? [])
  return new Set([...left, ...unattended({ say, skipped }, cleared).map(({ name }) => name)]).size
}

export interface Outlook {
  readonly end: End
  /** By Plan and node. */
  readonly expected: ReadonlyMap<string, NonNullable<NodeRow['expected']>>
}

/** What the forecast says of these Plans. Undefined when the end cannot be known. */
export function outlookOf(
  { cleared, played }: Forecast,
  plans: ReadonlySet<PlanKey>,
  say: View['say'],
  now: number,
): Outlook | undefined {
  const { fromMs, halts, left } = played
  const [first] = say
  const upgrades = played.upgrades.filter(({ plan }) => plans.has(plan))
  const endMs = Math.max(...upgrades.map(({ endedAt = fromMs }) => endedAt))
  // Single nodes may never be done. But a Plan that stands still, or nodes whose turn never comes,
  // have no end.
  const stuck = halts.some(
    ({ plan, node, reason, untilMs }) =>
      plans.has(plan) &&
      left.has(plan) &&
      untilMs === undefined &&
      (node === undefined || isRoutine(reason)),
  )
  if (cleared !== waitsForSomebody(first) || upgrades.length === 0 || stuck) return undefined
  const approval = halts.find(
    ({ plan, reason }) => plans.has(plan) && reason === 'AwaitingApproval',
  )
  // The failure of a node and its outage are one obstacle.
  const obstacles = new Set(say.filter(waitsForSomebody).map((notice) => notice.node ?? notice))
  const minutes = (since: number): number => Math.max(1, Math.round((endMs - since) / 60_000))
  // As long as somebody has to act first, everything moves with the clock.
  const shift = cleared ? now - fromMs : 0
  const at = (ms: number): string => formatTime(Math.max(now, ms + shift))
  return {
    end:
      approval !== undefined && (!cleared || first.reason === 'AwaitingApproval')
        ? { minutes: minutes(approval.fromMs), after: 'approval' }
        : cleared
          ? { minutes: minutes(fromMs), after: obstacles.size > 1 ? 'all that' : 'that' }
          : { at: at(endMs) },
    expected: new Map(
      upgrades.map(({ plan, node, takenAt, endedAt = takenAt }) => [
        `${plan} ${node}`,
        [at(takenAt), at(endedAt)],
      ]),
    ),
  }
}
