/** Calls one function of the controller in a reconcile of a small cluster. */
import type { PlanSpec } from '../../../src/api/plan/plan.ts'
import type { Blocker } from '../../../src/api/reasons/reasons.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import type { PlanState } from '../../../src/api/state/plan-state.ts'
import type { NodeRecord, Work } from '../../../src/api/state/record.ts'
import { formatTime } from '../../../src/base/clock.ts'
import type { NodeGuard } from '../../../src/rollout/guards/guard.ts'
import { readPlans } from '../../../src/rollout/plans/read.ts'
import type { Moment, NodeView } from '../../../src/rollout/reconcile/cluster-state.ts'
import { recordOf, workOn } from '../../../src/rollout/reconcile/node.ts'
import { createReconcile, type Reconcile } from '../../../src/rollout/reconcile/reconcile.ts'
import type { Rollout } from '../../../src/rollout/reconcile/rollout.ts'
import type { ClaimedNode, Stage, StartedUpgrade } from '../../../src/rollout/stages/stage.ts'
import {
  actions,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
  settings,
} from '../../support/rollout/build.ts'

export const TIME = formatTime(NOW.wall)
export const PROTECT = { workloads: 'Protect' }
export const ROLLBACK = { 'drover.io/rollback': `${NEW}>${OLD}` }
export const DROVER_IMAGE = 'drover:1'

export const rollbackPlan = (spec: Partial<PlanSpec> = {}): KnownPlan =>
  aPlan('p', { version: OLD, ...spec }, { annotations: ROLLBACK })

/** The fields of a node that Plan `p` has claimed. */
export const claimed = (
  name: string,
  work: Partial<Work> = {},
  rest: Partial<NodeRecord> = {},
) => ({
  record: aRecord(name, { work: aWork(aPlan('p'), work), ...rest }),
})

export const justRead = <Value>(value: Value, ageMs = 0) =>
  ({ at: NOW.mono - ageMs, is: 'Ok', value }) as const

export interface Setup extends NonNullable<Parameters<typeof aWorld>[0]> {
  /** Comes before `plans`. Every claimed node has one of its slots. */
  readonly plan?: KnownPlan
  readonly state?: Partial<PlanState>
  readonly policy?: object
  /** Replaces what is derived from the Plan. */
  readonly rollout?: Partial<Rollout>
  /** How long the function has been called with this cluster. By default, this call is the first. */
  readonly lastedMs?: number
}

/** @param node the first one */
export type Call<Result> = (rollout: Rollout, reconcile: Reconcile, node: NodeView) => Result

export function inReconcile<Result>(setup: Setup, call: Call<Result>) {
  let last = callOnce(setup, call)
  const { lastedMs } = setup
  if (lastedMs === undefined) return last
  const then = { wall: NOW.wall - lastedMs, mono: NOW.mono - lastedMs }
  const timers = new Map<string, Moment>()
  // Some timers start only when another has run out.
  while ([...last.decision.timers].some((key) => !timers.has(key))) {
    for (const key of last.decision.timers) timers.set(key, then)
    last = callOnce({ ...setup, timers }, call)
  }
  return last
}

function callOnce<Result>(setup: Setup, call: Call<Result>) {
  const { plan: view = aPlan('p'), plans = [], nodes = [aNode('a')], policy, state } = setup
  const applying = nodes.filter((node) => workOn(node, view.key)).map(({ name }) => name)
  const plan: KnownPlan = {
    ...view,
    plan: { ...view.plan, status: { ...view.plan.status, applying } },
    state: { is: 'Ok', value: { v: 1, adopt: [], ...state } },
  }
  const reconcile = createReconcile(
    aWorld({
      settings: { ...settings, superviseImage: DROVER_IMAGE },
      policies: policy === undefined ? [] : [aPolicy(policy)],
      ...setup,
      plans: [plan, ...plans],
      nodes,
    }),
  )
  readPlans(reconcile)
  const rollout = { ...reconcile.rollouts.get(plan.key)!, ...setup.rollout }
  // An invalid policy turns most rules off, so a test would pass for the wrong reason.
  if (rollout.rules.problem !== undefined) throw new Error(rollout.rules.problem.message)
  reconcile.rollouts.set(plan.key, rollout)
  const result = call(rollout, reconcile, nodes[0]!)
  const decision = reconcile.decision()
  return {
    result,
    decision,
    does: decision.steps.flatMap((step) => step.actions.map((action) => action.is)),
    events: [...new Set(actions(decision, 'event').map(({ reason }) => reason))],
    written: actions(decision, 'patchNode')[0]?.record,
  }
}

export const askGuard = (guard: NodeGuard, setup: Setup): Blocker | undefined =>
  inReconcile(setup, (rollout, reconcile, node) => guard(rollout, node, reconcile)).result

/** Runs a stage on the first node, which must be claimed. `work` is what the next stage gets. */
export function runStage(stage: Stage<ClaimedNode>, setup: Setup) {
  const { result, ...effects } = inReconcile(setup, (rollout, reconcile, node) => {
    const visit = { rollout, node, work: recordOf(node).work!, job: undefined, claimSeenAt: NOW }
    const report = stage(visit, reconcile)
    return { report, waitsFor: report?.blockers[0]?.reason, work: visit.work }
  })
  return { ...result, ...effects }
}

/** The upgrade of a claimed node, as if it had just started. */
export function startedOn(node: NodeView, rollout: Rollout): StartedUpgrade {
  const work = { ...recordOf(node).work!, startedAt: TIME, jobUID: 'uid-job' }
  return { rollout, node, work, job: undefined, pods: [], key: node.name, since: NOW.mono }
}

/** For `Setup.rollout`: the version that nodes run by default was a step of the Plan's request. */
export const AFTER_A_STEP = { releases: [{ version: toTagForm(OLD), hash: 'of the step' }] }
