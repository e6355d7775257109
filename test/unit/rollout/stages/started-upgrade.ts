/** Runs one stage on node `a`, whose upgrade by Plan `p` has started. */
import type { Work } from '../../../../src/api/state/record.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import type { JobView, NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Rollout } from '../../../../src/rollout/reconcile/rollout.ts'
import type { Stage, StartedUpgrade } from '../../../../src/rollout/stages/stage.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NEW,
  NOW,
} from '../../../support/rollout/build.ts'

export const P = 'system-upgrade/p'
export const plan = aPlan('p')
export const ago = (ms: number) => new Date(NOW.wall - ms).toISOString()

export interface Given {
  /** By default, the Plan is gone. */
  readonly rollout?: Rollout
  readonly node?: Partial<NodeView>
  readonly work?: Partial<Work>
  /** Undefined: it is gone. */
  readonly job?: Partial<JobView> | undefined
  /** How long the facts about this upgrade have been true, in milliseconds. */
  readonly facts?: Readonly<Record<string, number>>
  /** A heartbeat came just now. */
  readonly beat?: boolean
  /** The server's static pods are gone. */
  readonly away?: boolean
  /** Pods of the Job. */
  readonly pods?: readonly Partial<PodView>[]
  readonly world?: Parameters<typeof aWorld>[0]
}

/** An upgrade that began two hours ago, unless `work` says otherwise. Its Job had ten minutes. */
export function begun({
  rollout,
  node: more = {},
  work: given = {},
  facts = {},
  beat = false,
  away = false,
  pods = [],
  world: seen = {},
  ...rest
}: Given) {
  const work = aWork(plan, {
    startedAt: ago(7_200_000),
    jobUID: 'uid-job',
    ...given,
  }) as StartedUpgrade['work']
  const build = more.controlPlane === true ? aServer : aNode
  const node = build('a', { kubeletVersion: NEW, ...more, record: aRecord('a', { work }) })
  const job =
    'job' in rest && rest.job === undefined
      ? undefined
      : aJob('job', 'a', { complete: true, ...rest.job })
  const since = new Map(
    Object.entries(facts).map(([fact, ms]) => [fact, { wall: NOW.wall - ms, mono: NOW.mono - ms }]),
  )
  const beats = new Map(beat ? [['a', { after: NOW.mono }]] : [])
  const world = aWorld({
    plans: [plan],
    nodes: [node],
    timers: since,
    observed: { heartbeats: beats },
    ...seen,
  })
  const pass = createReconcile(away ? { ...world, staticPods: [] } : world)
  const ofJob = pods.map((pod, index) =>
    aPulled(`pod-${index}`, 'a', { jobUID: 'uid-job', phase: 'Running', ...pod }),
  )
  const started: StartedUpgrade = {
    rollout,
    node,
    work,
    job,
    pods: ofJob,
    key: 'k',
    since: 0,
  }
  return { started, pass }
}

/** The failure that is written to the node, or how long the node still has. */
export function outcome(stage: Stage<StartedUpgrade>, given: Given) {
  const { started, pass } = begun(given)
  const standing = stage(started, pass)
  const { steps, wakeAt } = pass.decision()
  const [failure] = steps
    .flatMap(({ actions }) => actions)
    .flatMap((action) => (action.is === 'patchNode' ? (action.record.past?.[P] ?? []) : []))
  return failure === undefined
    ? { progress: standing, left: wakeAt === undefined ? undefined : wakeAt - NOW.mono }
    : `${failure.reason}: ${failure.message}`
}

/** Everything that the stage decides. */
export function decisionOf(stage: Stage<StartedUpgrade>, given: Given) {
  const { started, pass } = begun(given)
  const report = stage(started, pass)
  return { ...pass.decision(), message: report?.blockers[0]?.message }
}

export function aRollout(more: Partial<Rollout> = {}): Rollout {
  const reconcile = createReconcile(aWorld({ plans: [plan] }))
  readPlans(reconcile)
  const rollout = reconcile.rollouts.get(P)
  if (rollout === undefined) throw new Error('no rollout')
  return { ...rollout, ...more }
}
