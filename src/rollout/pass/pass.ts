/**
 * The state of one pass: the indexed world, the nodes in flight, and the decisions so far. It
 * exists only while `decide` or `recheck` runs.
 */
import type { RolloutMemory } from '../../api/memory.ts'
import { LABEL_NODE, LABEL_PLAN } from '../../api/names.ts'
import type { Hold } from '../../api/reasons.ts'
import type { PlanKey } from '../../api/record.ts'
import { getOrSet } from '../../base/cached.ts'
import { defaultRules, type Rules, rulesFor } from '../policy/rules.ts'
import type { Action, Decision, NodeReport, Notice, Phase, PlanReport, Step } from './decision.ts'
import { withoutDeletedPlans } from './deleted-plans.ts'
import { createLedger, type Ledger } from './ledger.ts'
import { settleHostnames } from './hostnames.ts'
import { isServer, runsRole, slotName } from './node.ts'
import { type Answer, type Details, keyOf, type Kind, type Question } from './questions.ts'
import type { Rollout } from './rollout.ts'
import { createTimers, type Timers } from './timers.ts'
import type {
  Component,
  JobView,
  Moment,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
  World,
} from './world.ts'

/** The functions of a pass read everything from here, and change nothing else. */
export interface Pass extends Ledger {
  readonly world: World
  readonly now: Moment
  readonly timers: Timers
  /** Readable Plans of the controller's namespace, by key. Filled by `readPlans`. */
  readonly rollouts: Map<PlanKey, Rollout>
  /** Names of the pull pods to keep. */
  readonly wantedPulls: Set<string>
  /**
   * UIDs of Jobs that are removed as soon as they have ended, because another node needs their
   * name.
   */
  readonly unwantedJobs: Set<string>
  /** See `Decision.heldClaims`. */
  readonly heldClaims: Set<string>

  readonly servers: readonly NodeView[]
  readonly etcdMembers: readonly NodeView[]
  planNamed(key: PlanKey): PlanView | undefined
  jobsOf(plan: PlanKey): readonly JobView[]
  /** The nodes that have a readable record. They are few. */
  readonly recorded: readonly NodeView[]
  /** The nodes in the Plan's slots. */
  holders(plan: PlanKey): readonly NodeView[]
  nodeNamed(name: string): NodeView | undefined
  /** The node that `status.applying` names so. */
  nodeAt(hostname: string): NodeView | undefined
  jobNamed(namespace: string, name: string): JobView | undefined
  /** The Job with this UID, if it was made for the node. */
  jobOn(node: NodeView, uid: string): JobView | undefined
  podsOf(jobUID: string): readonly PodView[]
  staticPod(node: string, component: Component): StaticPodView | undefined
  /** Unfinished pods of the Plan's apply Jobs on the node. */
  podsOn(plan: PlanKey, node: string): readonly PodView[]
  /** The rollout rules for a Plan; the defaults for a Plan that is deleted or unreadable. */
  rules(plan: PlanKey): Rules

  /** Adds actions to carry out in order. Steps about the same subject never run concurrently. */
  step(about: string, actions: readonly Action[]): void
  /**
   * Returns the last answer, whatever its age. The question is asked again when there is no answer,
   * or when it is older than `maxAgeMs` by the next pass.
   */
  ask<K extends Kind>(
    kind: K,
    about: string,
    maxAgeMs: number,
    ...details: Details<K>
  ): Answer<K> | undefined
  /** The last answer, without asking again. */
  answer<K extends Kind>(kind: K, about: string): Answer<K> | undefined
  notice(notice: Notice): void
  /** Requests the next pass at this monotonic time at the latest. */
  wakeAt(mono: number): void
  /** Requests the next pass at this wall-clock time at the latest. */
  wakeAtWall(wall: number): void

  /** Computes a value once in a pass. The key must identify the value and its type. */
  once<T>(key: string, work: () => T): T

  planHold(plan: PlanKey, hold: Hold): void
  /**
   * Reports the state of a node under a Plan, and its holds. A later call replaces an earlier one.
   */
  node(plan: PlanKey, node: string, phase: Phase, ...holds: Hold[]): void
  /** What has been reported about a Plan so far. */
  report(plan: PlanKey): PlanReport
  /** What to add to the Plan's memory after this pass. */
  notes(plan: PlanKey): Notes
  decision(): Decision
}

/** Collected by guards and stages; status/plan-memory.ts writes it into the Plan's memory. */
export interface Notes {
  /** The gate with `onTimeout: Fail` that stops the Plan. */
  gate?: RolloutMemory['gate']
  /** The longest time that a node was out of service, in milliseconds. */
  longestMs: number
  /**
   * Whether a machine whose upgrade has just ended has booted meanwhile. Only servers remember
   * their boot.
   */
  reboots?: boolean
  /** How long upgrades took that have just ended. */
  readonly upgrades: NonNullable<RolloutMemory['upgrades']>['took']
  /** Waves whose WaveEnd gates were met. */
  readonly gatedWaves: Set<string>
}

export function createPass(seen: World): Pass {
  // In most clusters the hostname of each node is its name. Then none is disputed, and one index of
  // the nodes is enough.
  const namedAlike = seen.nodes.every((node) => slotName(node) === node.name)
  const questions: Question[] = []
  const world = {
    ...seen,
    nodes: namedAlike ? seen.nodes : settleHostnames(seen.nodes),
    plans: withoutDeletedPlans(seen, questions),
  }
  const steps: Step[] = []
  const timers = createTimers(world, (mono) => pass.wakeAt(mono))
  const notices: Notice[] = []
  const plans = new Map<PlanKey, { holds: Hold[]; nodes: Map<string, NodeReport> }>()
  let next: number | undefined
  const jobByName = lookUpBy(world.jobs, (job) => `${job.namespace}/${job.name}`)
  const jobByUID = lookUpBy(world.jobs, ({ uid }) => uid)
  const podsByJob = groupBy(world.pods, ({ jobUID }) => jobUID)
  const podsByNode = groupBy(world.pods, ({ labels }) => labels[LABEL_NODE])
  const planNamed = lookUpBy(world.plans, ({ key }) => key)
  const staticPods = new Map(world.staticPods.map((pod) => [`${pod.component} ${pod.node}`, pod]))
  const nodeNamed = lookUpBy(world.nodes, ({ name }) => name)
  const known = new Map<string, unknown>()
  const report = (plan: PlanKey) => getOrSet(plans, plan, () => ({ holds: [], nodes: new Map() }))
  const once = <T>(key: string, work: () => T): T => getOrSet(known, key, work) as T
  const pass: Pass = {
    world,
    now: world.now,
    timers,
    rollouts: new Map(),
    wantedPulls: new Set(),
    unwantedJobs: new Set(),
    heldClaims: new Set(),
    servers: world.nodes.filter(isServer),
    etcdMembers: world.nodes.filter((node) => runsRole(node, 'etcd')),
    recorded: world.nodes.filter(({ record }) => record?.ok === true),
    holders: (plan) => [...pass.slots(plan)].flatMap((hostname) => pass.nodeAt(hostname) ?? []),
    planNamed,
    jobsOf: groupBy(world.jobs, planOf),
    nodeNamed,
    nodeAt: namedAlike ? nodeNamed : lookUpBy(world.nodes, slotName),
    once,
    notes: (plan) =>
      once(`notes ${plan}`, () => ({ longestMs: 0, upgrades: [], gatedWaves: new Set() })),
    step(about, actions) {
      if (actions.length > 0) steps.push({ about, actions })
    },
    ask(kind, about, maxAgeMs, ...[details]) {
      questions.push({ kind, about, maxAgeMs, ...(details as object | undefined) } as Question)
      return pass.answer(kind, about)
    },
    answer: <K extends Kind>(kind: K, about: string) =>
      world.answers.get(keyOf({ kind, about })) as Answer<K> | undefined,
    notice(notice) {
      notices.push(notice)
    },
    wakeAt(mono) {
      if (next === undefined || mono < next) next = mono
    },
    wakeAtWall(wall) {
      pass.wakeAt(world.now.mono + wall - world.now.wall)
    },
    planHold(plan, hold) {
      report(plan).holds.push({
        ...hold,
        since: timers.since('hold', `${plan} ${hold.reason}`).wall,
      })
    },
    node(plan, node, phase, ...holds) {
      const setbacks = setbacksOn(world, plan, node, phase)
      // The API server refused a step, so the node is not done yet.
      if (phase === 'Done' && setbacks.length > 0) phase = 'Verifying'
      const dated = [...setbacks, ...holds].map((hold) => ({
        ...hold,
        since: timers.since('hold', `${plan} ${node} ${hold.reason}`).wall,
      }))
      report(plan).nodes.set(node, { phase, holds: dated })
    },
    report,
    rules: (plan) =>
      once(`rules ${plan}`, () => {
        const view = planNamed(plan)?.plan
        return view === undefined
          ? defaultRules(world.settings)
          : rulesFor(view, world.policies, world.settings)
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
    staticPod: (node, component) => staticPods.get(`${component} ${node}`),
    decision: () => ({
      steps,
      questions,
      facts: timers.running(),
      heldClaims: pass.heldClaims,
      notices,
      reports: plans,
      wakeAt: next,
    }),
    ...createLedger(world),
  }
  for (const { plan, node, hold } of world.observed.setbacks.values()) {
    if (plan === undefined || planNamed(plan) === undefined) continue
    if (node === undefined) pass.planHold(plan, hold)
    else if (hold.reason === 'ClaimWithdrawn') pass.node(plan, node, 'Pending')
  }
  return pass
}

const planOf = ({ namespace, labels }: JobView | PodView): PlanKey =>
  `${namespace}/${labels[LABEL_PLAN] ?? ''}`

/** The index is made when it is first needed, because many passes look nothing up. */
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
  const groups = new Map<string | undefined, T[]>()
  for (const item of items) getOrSet(groups, key(item), () => []).push(item)
  return (wanted) => groups.get(wanted) ?? []
}

/** The node's setbacks. A withdrawn claim counts only until the node is taken. */
function setbacksOn({ observed }: World, plan: PlanKey, node: string, phase: Phase): Hold[] {
  const found: Hold[] = []
  for (const setback of observed.setbacks.values()) {
    if (setback.node !== node || (setback.plan ?? plan) !== plan) continue
    if (setback.hold.reason !== 'ClaimWithdrawn' || phase === 'Pending') found.push(setback.hold)
  }
  return found
}
