/** Runs the controller's own `decide` in a loop, against a model of the cluster on virtual time. */
import { ANNOTATION_APPROVE, planLabel } from '../../api/names.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { updateLeaderCache } from '../../controller/public/reads.ts'
import { decide, readPlans, selectNodes } from '../../rollout/public/decisions.ts'
import {
  type ClusterState,
  createReconcile,
  type Decision,
  hasOutdatedLabel,
  questionKey,
  unfinishedPlans,
} from '../../rollout/public/state.ts'
import { ClusterModel, type ModelOptions } from './cluster-model.ts'
import type { Durations } from './durations.ts'
import { withoutIdleWindows } from './idle-windows.ts'
import { type Halt, Recorder, type RehearsedUpgrade } from './recorder.ts'
import { type RehearsedRelease, ReleaseRecorder } from './releases.ts'
import type { Snapshot } from './snapshot.ts'

export type { Halt, RehearsedUpgrade as Upgrade }

export interface LoopResult {
  readonly fromMs: number
  /** When the last upgrade ended; undefined when there was none. */
  readonly endMs: number | undefined
  /** In the order in which the nodes were claimed. */
  readonly upgrades: readonly RehearsedUpgrade[]
  readonly halts: readonly Halt[]
  readonly releases?: readonly RehearsedRelease[]
  /** How many nodes are not upgraded at the end, by Plan. */
  readonly left: ReadonlyMap<PlanKey, number>
  /** Their names. */
  readonly leftNodes: ReadonlyMap<PlanKey, readonly string[]>
  /** The nodes that are cordoned at the end. */
  readonly cordoned: readonly string[]
}

/** The rollout counts as stuck when this many decisions in a row have ended no upgrade. */
const MAX_IDLE = 300

/**
 * After this many decisions at one instant, time advances, so that a repeating step cannot spin.
 */
const MAX_AT_ONCE = 50

export function runDecisions(
  snapshot: Snapshot,
  durations: Durations,
  options: ModelOptions = {},
): LoopResult {
  const decisions = runDecisionSteps(snapshot, durations, options)
  for (;;) {
    const next = decisions.next()
    if (next.done === true) return next.value
  }
}

/** Yields after each decision, so that the caller can do other work in between. */
export function* runDecisionSteps(
  snapshot: Snapshot,
  durations: Durations,
  options: ModelOptions = {},
): Generator<void, LoopResult> {
  const model = new ClusterModel(snapshot, durations, options)
  const recorder = new Recorder(snapshot.state)
  const releases = new ReleaseRecorder(snapshot.state)
  let atOnce = 0
  let state = model.state()
  for (let idle = 0; idle < MAX_IDLE; idle++) {
    const decision = decide(state)
    updateLeaderCache(model.cache, decision, state)
    for (const { message } of decision.notifications) model.cache.notified.add(message.id)
    recorder.recordBlockers(decision, state)
    let changed = approveWaves(decision, state, model)
    for (const { actions } of decision.steps)
      for (const action of actions) {
        if (action.is === 'writeStatus') recorder.recordClaims(action)
        if (action.is === 'patchNode' && recorder.recordPatch(action, state.now.wall)) idle = 0
        changed = model.apply(action) || changed
      }
    atOnce = changed ? atOnce + 1 : 0
    if (!changed || atOnce > MAX_AT_ONCE) {
      releases.record(state)
      const due = [
        nextPoll(decision, state),
        decision.wakeAt,
        model.clock.nextDueAt,
        changed ? state.now.mono : undefined,
      ].filter((time) => time !== undefined)
      if (due.length === 0) break
      model.clock.advance(Math.max(state.now.mono + 1, Math.min(...due)))
      atOnce = 0
    }
    state = model.state()
    yield
  }
  const fromMs = snapshot.state.now.wall
  const upgrades = recorder.sortedUpgrades()
  return {
    fromMs,
    endMs: recorder.endMs,
    upgrades,
    halts: [...releases.waits(), ...withoutIdleWindows(recorder.halts, upgrades, fromMs)].toSorted(
      (a, b) => a.fromMs - b.fromMs,
    ),
    releases: releases.releases(state, upgrades),
    ...unfinishedNodes(state),
    cordoned: state.nodes.filter((node) => node.unschedulable).map(({ name }) => name),
  }
}

/**
 * When to ask a channel again to confirm a changed answer. Its regular polls are left out, because
 * the answer never changes in the model.
 */
function nextPoll(
  { questions }: Decision,
  { answers, settings, now }: ClusterState,
): number | undefined {
  const confirming = questions.find(
    (question) =>
      question.kind === 'channel' &&
      question.maxAgeMs !== settings.planPollingIntervalMs &&
      answers.get(questionKey(question))?.is === 'Ok',
  )
  return confirming && now.mono + confirming.maxAgeMs
}

/**
 * Approves waves at once, because there is no way to know how long an operator takes. Returns
 * whether there was anything to approve.
 */
function approveWaves(
  { reports }: Decision,
  { plans }: ClusterState,
  model: ClusterModel,
): boolean {
  let found = false
  for (const { key, plan, ...view } of plans) {
    const report = reports.get(key)
    if (
      plan === undefined ||
      report === undefined ||
      !('state' in view) ||
      view.state.is === 'Failed'
    )
      continue
    const waits = [
      ...report.blockers,
      ...[...report.nodes.values()].flatMap(({ blockers }) => blockers),
    ].some(({ reason }) => reason === 'AwaitingApproval')
    if (!waits) continue
    const done = (view.state.value?.waves?.of ?? []).filter(({ doneAt }) => doneAt !== undefined)
    model.annotatePlan(
      key,
      ANNOTATION_APPROVE,
      done.map(({ name }) => `${plan.status.latestHash.slice(0, 8)}/${name}`).join(','),
    )
    found = true
  }
  return found
}

function unfinishedNodes(state: ClusterState): Pick<LoopResult, 'left' | 'leftNodes'> {
  const { plans, nodes, settings } = state
  const reconcile = createReconcile(state)
  readPlans(reconcile)
  const left = new Map<PlanKey, number>()
  const leftNodes = new Map<PlanKey, readonly string[]>()
  const own = plans.filter(({ namespace }) => namespace === settings.namespace)
  for (const { key, plan } of unfinishedPlans(own)) {
    const { selected = 0, done = 0 } = plan?.status.nodeCounts ?? {}
    if (plan === undefined || selected <= done) continue
    left.set(key, selected - done)
    const label = planLabel(plan.metadata.name)
    const rollout = reconcile.rollouts.get(key)
    const names = [...selectNodes(plan, nodes).selected.values()]
      .filter(
        (node) =>
          node.labels[label] !== plan.status.latestHash ||
          (rollout && hasOutdatedLabel(rollout, node)),
      )
      .map(({ name }) => name)
    leftNodes.set(key, names)
  }
  return { left, leftNodes }
}
