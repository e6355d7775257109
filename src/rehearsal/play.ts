/**
 * Plays a rollout ahead: the controller's own decision, step by step, over a model of the cluster
 * on virtual time.
 */
import { ANNOTATION_APPROVE, planLabel } from '../api/names.ts'
import type { Blocker } from '../api/reasons.ts'
import type { PlanKey } from '../api/record.ts'
import { remember } from '../controller/gather/leader-cache.ts'
import { decide } from '../rollout/decide.ts'
import type { Action, Decision } from '../rollout/reconcile/decision.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { selectNodes } from '../rollout/plans/node-selector.ts'
import { type Cluster, createCluster, type Options } from './cluster.ts'
import type { Durations } from './durations.ts'
import type { Snapshot } from './snapshot.ts'

/** An upgrade of a node. Times are milliseconds since the epoch. */
export interface Upgrade {
  readonly plan: PlanKey
  readonly node: string
  readonly takenAt: number
  /** When its apply Job started. */
  startedAt?: number
  /** When it was done, or failed. */
  endedAt?: number
  failed?: true
}

/** Something held a Plan or one of its nodes for a while. */
export interface Halt {
  readonly plan: PlanKey
  /** Missing: the whole Plan. */
  readonly node?: string
  readonly reason: string
  readonly message: string
  readonly endedBy: Blocker['endedBy']
  readonly blockedBy?: string
  readonly fromMs: number
  /** Missing: to the end of the rehearsal. */
  untilMs?: number
}

export interface Played {
  readonly fromMs: number
  /** When the last upgrade ended; undefined when there was none. */
  readonly endMs: number | undefined
  /** In the order in which they are taken. */
  readonly upgrades: readonly Upgrade[]
  readonly halts: readonly Halt[]
  /** Nodes that are not done in the end, by Plan. */
  readonly left: ReadonlyMap<PlanKey, number>
  /** Their names. */
  readonly leftNodes: ReadonlyMap<PlanKey, readonly string[]>
  /** A node was taken after another one had failed. */
  readonly goesOn: boolean
}

/** The rollout stands still when so many decisions in a row have ended no upgrade. */
const MAX_IDLE = 300

/** Decisions at the same instant. A step that repeats itself has to wait. */
const MAX_AT_ONCE = 50

/** When a node fails, it ends as soon as another one is taken after that. */
export function play(snapshot: Snapshot, durations: Durations, options: Options = {}): Played {
  const decisions = playing(snapshot, durations, options)
  for (;;) {
    const next = decisions.next()
    if (next.done === true) return next.value
  }
}

/** The same, decision by decision, so that the caller can do something else in between. */
export function* playing(
  snapshot: Snapshot,
  durations: Durations,
  options: Options = {},
): Generator<void, Played> {
  const { fails } = options
  const cluster = createCluster(snapshot, durations, options)
  const fromMs = snapshot.world.now.wall
  const story = createStory(snapshot.world)
  let idle = 0
  let atOnce = 0
  let world = cluster.world()
  for (; idle < MAX_IDLE && (fails === undefined || !story.goesOn()); idle++) {
    const decision = decide(world)
    remember(cluster.memory, decision, world)
    for (const { message } of decision.notifications) cluster.memory.notified.add(message.id)
    story.see(decision, world)
    let changed = approve(decision, world, cluster)
    for (const { actions } of decision.steps)
      for (const action of actions) {
        if (action.do === 'writeStatus') story.claim(action)
        if (action.do === 'patchNode' && story.patch(action, world)) idle = 0
        changed = cluster.carryOut(action) || changed
      }
    atOnce = changed ? atOnce + 1 : 0
    if (!changed || atOnce > MAX_AT_ONCE) {
      const due = [decision.wakeAt, cluster.next, ...(changed ? [world.now.mono] : [])].filter(
        (at) => at !== undefined,
      )
      if (due.length === 0) break
      cluster.advance(Math.max(world.now.mono + 1, Math.min(...due)))
      atOnce = 0
    }
    world = cluster.world()
    yield
  }
  return { fromMs, goesOn: story.goesOn(), ...story.end(world) }
}

/**
 * A person approves at once: how long people take is not known. Returns whether there was something
 * to approve.
 */
function approve({ reports }: Decision, { plans }: ClusterState, cluster: Cluster): boolean {
  let found = false
  for (const { key, plan, ...view } of plans) {
    const report = reports.get(key)
    if (plan === undefined || report === undefined || !('state' in view) || !view.state.ok) continue
    const waits = [
      ...report.blockers,
      ...[...report.nodes.values()].flatMap(({ blockers: holds }) => holds),
    ].some(({ reason }) => reason === 'AwaitingApproval')
    if (!waits) continue
    const done = (view.state.memory?.waves?.of ?? []).filter(({ doneAt }) => doneAt !== undefined)
    cluster.annotate(
      key,
      ANNOTATION_APPROVE,
      done.map(({ name }) => `${plan.status.latestHash.slice(0, 8)}/${name}`).join(','),
    )
    found = true
  }
  return found
}

function createStory({ nodes }: ClusterState) {
  const upgrades: Upgrade[] = []
  const underWay = new Map<string, Upgrade>()
  const halts: Halt[] = []
  const open = new Map<string, Halt>()
  /** Claims in their order. Their records are written all at once. */
  const turns = new Map<string, number>()
  let endMs: number | undefined
  for (const node of nodes) {
    const { work } = recordOf(node)
    if (work === undefined) continue
    const upgrade = begin(work.plan, node.name, Date.parse(work.claimedAt))
    if (work.startedAt !== undefined) upgrade.startedAt = Date.parse(work.startedAt)
  }

  function begin(plan: PlanKey, node: string, takenAt: number): Upgrade {
    const upgrade: Upgrade = { plan, node, takenAt }
    upgrades.push(upgrade)
    underWay.set(node, upgrade)
    return upgrade
  }

  const turnOf = ({ plan, node }: Upgrade): number => turns.get(`${plan} ${node}`) ?? -1

  return {
    goesOn(): boolean {
      const failure = upgrades.find(({ failed }) => failed === true)
      return (
        failure !== undefined &&
        upgrades.some(
          ({ takenAt, startedAt }) => startedAt !== undefined && takenAt > (failure.endedAt ?? 0),
        )
      )
    },
    claim({ plan, confirm }: Extract<Action, { do: 'writeStatus' }>): void {
      for (const node of confirm) turns.set(`${plan.namespace}/${plan.name} ${node}`, turns.size)
    },
    /** Returns whether an upgrade has ended. */
    patch(
      { node: name, record }: Extract<Action, { do: 'patchNode' }>,
      { now, nodes: seen }: ClusterState,
    ): boolean {
      const { work } = record
      const known = underWay.get(name)
      if (work !== undefined) {
        const upgrade = known ?? begin(work.plan, name, now.wall)
        if (work.startedAt !== undefined) upgrade.startedAt ??= now.wall
        return false
      }
      if (known === undefined) return false
      underWay.delete(name)
      // Given back before it started.
      if (known.startedAt === undefined) {
        upgrades.splice(upgrades.indexOf(known), 1)
        return false
      }
      known.endedAt = endMs = now.wall
      if (record.past?.[known.plan] !== undefined) known.failed = true
      return seen.length > 0
    },
    see({ reports }: Decision, { now }: ClusterState): void {
      const held = new Set<string>()
      const add = (
        plan: PlanKey,
        node: string | undefined,
        { reason, message, endedBy, blockedBy }: Blocker,
      ) => {
        const key = `${plan} ${node ?? ''} ${reason}`
        held.add(key)
        if (open.has(key)) return
        const halt: Halt = {
          plan,
          ...(node === undefined ? {} : { node }),
          reason,
          message,
          endedBy,
          ...(blockedBy === undefined ? {} : { blockedBy }),
          fromMs: now.wall,
        }
        open.set(key, halt)
        halts.push(halt)
      }
      for (const [plan, report] of reports) {
        for (const hold of report.blockers) add(plan, undefined, hold)
        for (const [node, { blockers: holds }] of report.nodes)
          for (const hold of holds) add(plan, node, hold)
      }
      for (const [key, halt] of open) {
        if (held.has(key)) continue
        halt.untilMs = now.wall
        open.delete(key)
      }
    },
    end({ plans, nodes: last }: ClusterState) {
      const left = new Map<PlanKey, number>()
      const leftNodes = new Map<PlanKey, readonly string[]>()
      for (const { key, plan } of plans) {
        const { selected = 0, done = 0 } = plan?.status.nodeCounts ?? {}
        if (plan === undefined || selected <= done) continue
        left.set(key, selected - done)
        const label = planLabel(plan.metadata.name)
        const open = [...selectNodes(plan, last).selected.values()].filter(
          ({ labels }) => labels[label] !== plan.status.latestHash,
        )
        leftNodes.set(
          key,
          open.map(({ name }) => name),
        )
      }
      return {
        endMs,
        upgrades: upgrades.toSorted((a, b) => a.takenAt - b.takenAt || turnOf(a) - turnOf(b)),
        halts,
        left,
        leftNodes,
      }
    },
  }
}
