import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { AddOnFault, AddOnReport } from '../../../../src/rollout/reconcile/add-ons.ts'
import type { Moment, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NEW,
  NOW,
  OLD,
  pulledAndTried,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'

export const view = aPlan('p')
export const done = (name: string, more: Partial<NodeView> = {}, build = aNode): NodeView =>
  build(name, {
    kubeletVersion: NEW,
    labels: { 'plan.upgrade.cattle.io/p': hashOf(view) },
    ...more,
  })
/** A node that another Plan has drained since that minute. */
export const away = (name: string, minute: number): NodeView => {
  const claimedAt = new Date(NOW.wall + minute * MINUTE).toISOString()
  return done(name, {
    unschedulable: true,
    record: aRecord(name, { work: aWork(aPlan('q'), { claimedAt }) }),
  })
}
export const fault = (more: Partial<AddOnFault> = {}): AddOnFault => ({
  kind: 'Deployment',
  name: 'dns',
  message: 'broken',
  missing: 1,
  available: 0,
  ...more,
})
export const off = (name: string, more: Partial<NodeView> = {}): NodeView =>
  done(name, {
    ready: 'Unknown',
    taints: (['NoSchedule', 'NoExecute'] as const).map((effect) => ({
      key: 'node.kubernetes.io/unreachable',
      effect,
    })),
    ...more,
  })
export const WATCH = {
  target: 'v1.33.4-rke2r1',
  from: OLD,
  activeAt: NOW.wall,
  since: NOW.wall,
  state: 'Healthy',
  retrySeen: '',
}

export interface Script {
  readonly minutes: number
  readonly policy?: object
  readonly annotations?: Record<string, string>
  /** The minute from which another policy applies. */
  readonly change?: readonly [number, object]
  readonly health?: PlanState['health'] | null
  readonly nodes?: (minute: number) => readonly NodeView[]
  /** Undefined: the lists fail. */
  readonly faults?: (minute: number) => readonly AddOnFault[] | undefined
  readonly report?: (minute: number) => Partial<AddOnReport>
  /** The CRD lacks `health` and `qualified`, or only `health.components`. */
  readonly prunes?: 'fields' | 'components'
  readonly soak?: PlanState['soak']
  readonly qualified?: PlanState['qualified']
  readonly applying?: readonly string[]
  /** The minute in which a new leader takes over. */
  readonly leaderAt?: number
  /** The nodes have the image, so that they can be claimed. */
  readonly pulled?: boolean
}

/** Decides a few times each minute, after the rollout of Plan `p`. */
export function play({
  minutes,
  policy = {},
  annotations = {},
  change,
  health = { ...WATCH, baseline: {} },
  nodes = () => [done('a')],
  faults = () => [],
  report,
  prunes,
  soak,
  qualified,
  applying = [],
  leaderAt,
  pulled,
}: Script) {
  let planState: PlanState = { v: 1, adopt: [], ...(health && { health }), ...(soak && { soak }) }
  if (qualified) planState = { ...planState, qualified }
  let status: PlanStatus = { ...view.plan.status, applying }
  let timers = new Map<string, Moment>()
  const events: string[] = []
  const statusWrites: number[] = []
  let policies = [aPolicy(policy)]
  for (let pass = 0; pass < (minutes + 1) * 3; pass++) {
    const minute = Math.floor(pass / 3)
    if (pass / 3 === change?.[0]) policies = [aPolicy(change[1])]
    if (pass / 3 === leaderAt) timers.clear()
    const now = { wall: NOW.wall + minute * MINUTE, mono: NOW.mono + minute * MINUTE }
    const plan = {
      ...view,
      plan: { ...view.plan, metadata: { ...view.plan.metadata, annotations }, status },
      state: { is: 'Ok' as const, value: planState },
    }
    const found = faults(minute)
    const result = found
      ? ({ is: 'Ok', value: { faults: found, ...report?.(minute) } } as const)
      : ({ is: 'Failed', error: '429' } as const)
    const seen = answers('addOns', [['', { at: now.mono, ...result }]])
    const { pods, answers: tried } = pulledAndTried(pulled ? [view] : [], nodes(minute), now.mono)
    const known = { pods, answers: new Map([...seen, ...tried]) }
    const world = { now, plans: [plan], policies, nodes: nodes(minute), timers, ...known }
    const prunedFields = new Set(prunes === 'fields' ? ['health', 'qualified'] : [])
    const decision = decide(aWorld({ ...world, observed: { prunedFields } }))
    timers = new Map([...decision.timers].map((key) => [key, timers.get(key) ?? now]))
    planState = actions(decision, 'annotatePlan')[0]?.state ?? planState
    events.push(...actions(decision, 'event').map(({ reason }) => reason))
    for (const write of actions(decision, 'writeStatus')) {
      statusWrites.push(minute)
      const merged = {
        ...status,
        ...write.status,
        ...(prunes === 'fields' && { health: null, qualified: null }),
      }
      const stored = (key: string, value: unknown) =>
        key === prunes ? undefined : (value ?? undefined)
      status = JSON.parse(JSON.stringify(merged, stored))
    }
  }
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  return {
    planState,
    status,
    statusWrites,
    events,
    ready: `${ready?.status} ${ready?.reason}`,
    told: events.filter((one) => /^(Cluster|Release)/.test(one)),
  }
}

/** The components in the status at the end, as `NAME STATE REASON`. */
export const componentsOf = (script: Script) =>
  play(script).status.health?.components?.map(({ name, state, reason = '' }) =>
    `${name} ${state} ${reason}`.trim(),
  ) ?? []
