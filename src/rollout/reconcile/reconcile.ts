/**
 * The state of one reconcile: the indexed cluster state, the slots, and the decisions so far. It
 * exists only while `decide` or `recheck` runs.
 */
import { LABEL_NODE, LABEL_PLAN } from '../../api/names.ts'
import type { PlanProbe } from '../../api/pods/probe.ts'
import type { Blocker } from '../../api/reasons/reasons.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { cachedByObject, getOrSet, groupedBy } from '../../base/cached.ts'
import type { ControlPlaneComponent } from '../../kube/objects/node-config.ts'
import { defaultRules, type Rules, rulesFor } from '../policy/rules.ts'
import type {
  ClusterState,
  JobView,
  Moment,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
} from './cluster-state.ts'
import type {
  Action,
  Decision,
  NodeReport,
  Notification,
  Phase,
  PlanReport,
  Step,
} from './decision.ts'
import { withoutDeletedPlans } from './deleted-plans.ts'
import { settleHostnames } from './hostnames.ts'
import { isServer, runsRole, slotName } from './node.ts'
import {
  type Answer,
  type Details,
  type Question,
  questionKey,
  type QuestionKind,
} from './questions.ts'
import type { Rollout } from './rollout.ts'
import { createSlotLedger, type SlotLedger } from './slot-ledger.ts'
import { createTimers, type Timers } from './timers.ts'

/** The functions of a reconcile read everything from here, and change nothing else. */
export interface Reconcile extends SlotLedger {
  readonly cluster: ClusterState
  readonly now: Moment
  readonly timers: Timers
  /** Readable Plans of the controller's namespace, by key. Filled by `readPlans`. */
  readonly rollouts: Map<PlanKey, Rollout>
  /** Names of the helper pods to keep. */
  readonly wantedPods: Set<string>
  /**
   * UIDs of Jobs that are removed as soon as they have ended, because another node needs their
   * name.
   */
  readonly unwantedJobs: Set<string>
  /** See `Decision.blockedClaims`. */
  readonly blockedClaims: Set<string>

  readonly servers: readonly NodeView[]
  readonly etcdMembers: readonly NodeView[]
  planNamed(key: PlanKey): PlanView | undefined
  jobsOf(plan: PlanKey): readonly JobView[]
  /** The nodes that have a readable record. They are few. */
  readonly recorded: readonly NodeView[]
  /** The nodes in the Plan's slots. */
  nodesInSlots(plan: PlanKey): readonly NodeView[]
  nodeNamed(name: string): NodeView | undefined
  /** The node with this name in `status.applying`. */
  nodeAt(hostname: string): NodeView | undefined
  jobNamed(namespace: string, name: string): JobView | undefined
  /** The Job with this UID, if it was created for the node. */
  jobOn(node: NodeView, uid: string): JobView | undefined
  podsOf(jobUID: string): readonly PodView[]
  staticPod(node: string, component: ControlPlaneComponent): StaticPodView | undefined
  /** Unfinished pods of the Plan's apply Jobs on the node. */
  podsOn(plan: PlanKey, node: string): readonly PodView[]
  /** The rollout rules for a Plan; the defaults for a Plan that is deleted or unreadable. */
  rules(plan: PlanKey): Rules

  /** Adds actions to execute in order. Steps about the same subject never run concurrently. */
  step(about: string, actions: readonly Action[], urgency?: Pick<Step, 'canWait'>): void
  hasStep(about: string): boolean
  /**
   * Returns the last answer, whatever its age. The question is asked again when there is no answer,
   * or when it is older than `maxAgeMs` by the next reconcile.
   */
  ask<K extends QuestionKind>(
    kind: K,
    about: string,
    maxAgeMs: number,
    ...details: Details<K>
  ): Answer<K> | undefined
  /** The last answer, without asking again. */
  answer<K extends QuestionKind>(kind: K, about: string): Answer<K> | undefined
  notify(notification: Notification): void
  /** Requests the next reconcile at this monotonic time at the latest. */
  wakeAt(mono: number): void
  /** Requests the next reconcile at this wall-clock time at the latest. */
  wakeAtWall(wall: number): void

  /** Computes a value once per reconcile. The key must identify the value and its type. */
  once<T>(key: string, work: () => T): T

  blockPlan(plan: PlanKey, blocker: Blocker): void
  /** Withdraws what `blockPlan` has reported with that reason. */
  unblockPlan(plan: PlanKey, reason: Blocker['reason']): void
  /** Reports a node's phase and blockers under a Plan. A later call replaces an earlier one. */
  node(plan: PlanKey, node: string, phase: Phase, ...blockers: Blocker[]): void
  /** What has been reported about a Plan so far. */
  report(plan: PlanKey): PlanReport
  /** What to add to the Plan's state after this reconcile. */
  notes(plan: PlanKey): Notes
  decision(): Decision
}

/** Collected by guards and stages; status/plan-state.ts persists it. */
export interface Notes {
  /** The gate with `onTimeout: Fail` that stops the Plan. */
  gate?: PlanState['gate']
  /** A new result of the network probe between the servers and the agents. */
  afterCharts?: PlanProbe['afterCharts']
  /** Set when all nodes were found to have the release's images. */
  images?: PlanState['images']
  /** The longest time that a node was out of service, in milliseconds. */
  longestMs: number
  /** Whether the machine rebooted during an upgrade that has just ended. Known only for servers. */
  reboots?: boolean
  /** Durations of the upgrades that have just ended. */
  readonly upgrades: NonNullable<PlanState['upgrades']>['took']
  /** Waves whose WaveEnd gates were met. */
  readonly gatedWaves: Set<string>
}

export function createReconcile(seen: ClusterState): Reconcile {
  // In most clusters the hostname of each node is its name. Then none is disputed, and one index of
  // the nodes is enough.
  const namedAlike = seen.nodes.every((node) => slotName(node) === node.name)
  const questions: Question[] = []
  const cluster = {
    ...seen,
    nodes: namedAlike ? seen.nodes : settleHostnames(seen.nodes),
    plans: withoutDeletedPlans(seen, questions),
  }
  const steps: Step[] = []
  const timers = createTimers(cluster, (mono) => reconcile.wakeAt(mono))
  const notifications: Notification[] = []
  const plans = new Map<PlanKey, { blockers: Blocker[]; nodes: Map<string, NodeReport> }>()
  let next: number | undefined
  const jobByName = lookUpBy(cluster.jobs, (job) => `${job.namespace}/${job.name}`)
  const jobByUID = lookUpBy(cluster.jobs, ({ uid }) => uid)
  const podsByJob = groupBy(cluster.pods, ({ jobUID }) => jobUID)
  const podsByNode = groupBy(cluster.pods, ({ labels }) => labels[LABEL_NODE])
  const planNamed = lookUpBy(cluster.plans, ({ key }) => key)
  const nodeNamed = nodesByName(cluster.nodes)
  const known = new Map<string, unknown>()
  const report = (plan: PlanKey) =>
    getOrSet(plans, plan, () => ({ blockers: [], nodes: new Map() }))
  const once = <T>(key: string, work: () => T): T => getOrSet(known, key, work) as T
  const reconcile: Reconcile = {
    cluster,
    now: cluster.now,
    timers,
    rollouts: new Map(),
    wantedPods: new Set(),
    unwantedJobs: new Set(),
    blockedClaims: new Set(),
    servers: cluster.nodes.filter(isServer),
    etcdMembers: cluster.nodes.filter((node) => runsRole(node, 'etcd')),
    recorded: cluster.nodes.filter(({ record }) => record?.is === 'Ok'),
    nodesInSlots: (plan) =>
      [...reconcile.slots(plan)].flatMap((hostname) => reconcile.nodeAt(hostname) ?? []),
    planNamed,
    jobsOf: groupBy(cluster.jobs, planOf),
    nodeNamed,
    nodeAt: namedAlike ? nodeNamed : lookUpBy(cluster.nodes, slotName),
    once,
    notes: (plan) =>
      once(`notes ${plan}`, () => ({ longestMs: 0, upgrades: [], gatedWaves: new Set() })),
    step(about, actions, urgency) {
      if (actions.length > 0) steps.push({ about, actions, ...urgency })
    },
    hasStep: (about) => steps.some((step) => step.about === about),
    ask(kind, about, maxAgeMs, ...[details]) {
      questions.push({ kind, about, maxAgeMs, ...(details as object | undefined) } as Question)
      return reconcile.answer(kind, about)
    },
    answer: <K extends QuestionKind>(kind: K, about: string) =>
      cluster.answers.get(questionKey({ kind, about })) as Answer<K> | undefined,
    notify(notification) {
      notifications.push(notification)
    },
    wakeAt(mono) {
      if (next === undefined || mono < next) next = mono
    },
    wakeAtWall(wall) {
      reconcile.wakeAt(cluster.now.mono + wall - cluster.now.wall)
    },
    blockPlan(plan, blocker) {
      report(plan).blockers.push({
        ...blocker,
        since: timers.keepAndGetStart('blocker', `${plan} ${blocker.reason}`).wall,
      })
    },
    unblockPlan(plan, reason) {
      report(plan).blockers = report(plan).blockers.filter((found) => found.reason !== reason)
    },
    node(plan, node, phase, ...blockers) {
      const writeErrors = writeErrorsOn(cluster, plan, node, phase)
      // The API server refused a step, so the node is not done yet.
      if (phase === 'Done' && writeErrors.length > 0) phase = 'Verifying'
      const dated = [...writeErrors, ...blockers].map((blocker) => ({
        ...blocker,
        since: timers.keepAndGetStart('blocker', `${plan} ${node} ${blocker.reason}`).wall,
      }))
      report(plan).nodes.set(node, { phase, blockers: dated })
    },
    report,
    rules: (plan) =>
      once(`rules ${plan}`, () => {
        const view = planNamed(plan)?.plan
        return view === undefined
          ? defaultRules(cluster.settings)
          : rulesFor(view, cluster.policies, cluster.settings)
      }),
    jobNamed: (namespace, name) => jobByName(`${namespace}/${name}`),
    jobOn(node, uid) {
      const job = jobByUID(uid)
      return job?.labels[LABEL_NODE] === node.name ? job : undefined
    },
    podsOn: (plan, node) =>
      podsByNode(node).filter(
        (pod) => planOf(pod) === plan && pod.phase !== 'Succeeded' && pod.phase !== 'Failed',
      ),
    podsOf: podsByJob,
    staticPod: (node, component) =>
      staticPodsByNode(cluster.staticPods)(node).find((pod) => pod.component === component),
    decision: () => ({
      steps,
      questions,
      timers: timers.running(),
      blockedClaims: reconcile.blockedClaims,
      notifications,
      reports: plans,
      wakeAt: next,
    }),
    ...createSlotLedger(cluster),
  }
  for (const { plan, node, blocker } of cluster.observed.writeErrors.values()) {
    if (plan === undefined || planNamed(plan) === undefined) continue
    if (node === undefined) reconcile.blockPlan(plan, blocker)
    else if (blocker.reason === 'ClaimWithdrawn') reconcile.node(plan, node, 'Pending')
  }
  return reconcile
}

/** Every agent has a static pod, and the list changes far less often than a reconcile runs. */
const staticPodsByNode = cachedByObject((pods: readonly StaticPodView[]) =>
  groupBy(pods, ({ node }) => node),
)

/** Each start of an upgrade is checked again, usually with the same list. */
const nodesByName = cachedByObject((nodes: readonly NodeView[]) =>
  lookUpBy(nodes, ({ name }) => name),
)

const planOf = ({ namespace, labels }: JobView | PodView): PlanKey =>
  `${namespace}/${labels[LABEL_PLAN] ?? ''}`

/** The index is built on first use, because many reconciles look nothing up. */
function lookUpBy<T>(
  items: readonly T[],
  key: (item: T) => string,
): (wanted: string) => T | undefined {
  let index: ReadonlyMap<string, T> | undefined
  return (wanted) => (index ??= new Map(items.map((item) => [key(item), item]))).get(wanted)
}

function groupBy<T>(
  items: readonly T[],
  key: (item: T) => string | undefined,
): (wanted: string) => readonly T[] {
  let groups: ReadonlyMap<string | undefined, readonly T[]> | undefined
  return (wanted) => (groups ??= groupedBy(items, key)).get(wanted) ?? []
}

/** A withdrawn claim counts only until the node is claimed again. */
function writeErrorsOn(
  { observed }: ClusterState,
  plan: PlanKey,
  node: string,
  phase: Phase,
): Blocker[] {
  const found: Blocker[] = []
  for (const writeError of observed.writeErrors.values()) {
    if (writeError.node !== node || (writeError.plan ?? plan) !== plan) continue
    if (writeError.blocker.reason !== 'ClaimWithdrawn' || phase === 'Pending')
      found.push(writeError.blocker)
  }
  return found
}
