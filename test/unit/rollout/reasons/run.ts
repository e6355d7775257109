/**
 * Runs a few passes on a small world that has one hold reason, writes the status as the controller
 * does, and returns what it reports.
 */
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import type { BlockerReason, EndedBy } from '../../../../src/api/reasons/reasons.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type {
  ClusterState,
  Fresh,
  Moment,
  NodeView,
  PlanView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { type GateSeen, questionKey } from '../../../../src/rollout/reconcile/questions.ts'
import {
  actions,
  aPolicy,
  aWorld,
  elsewhere,
  type KnownPlan,
  NOW,
  pulledAndTried,
} from '../../../support/rollout/build.ts'

export interface Case {
  /** The world at a moment, with answers that are fresh then. */
  readonly world: (now: Moment) => ClusterState
  /** The waiting node. Undefined if the whole Plan waits. */
  readonly node?: string
  /** What the message of the status must contain. */
  readonly says: RegExp
  /** Only if it differs from the table of reasons. */
  readonly endedBy?: EndedBy
  /** Default `system-upgrade/p`. */
  readonly plan?: string
  /** The result of every gate. */
  readonly gates?: GateSeen
  /** Milliseconds between passes. Default 20 s. */
  readonly everyMs?: number
}

export type Cases = Readonly<Partial<Record<BlockerReason, Case>>>

/** One reason in the status. */
export interface Said {
  readonly reason: string
  readonly message: string
  readonly since: string
  readonly node: string | undefined
  readonly endedBy: string
}

export interface Watched {
  /** All reasons in the status: the leading hold, then the nodes. */
  readonly said: readonly Said[]
  readonly complete: string
  /** The status after the last pass. */
  readonly status: PlanStatus | undefined
  /** When each reason was first reported, by reason and node. */
  readonly stoodSince: ReadonlyMap<string, number>
}

export const stands = (reason: string, node: string | undefined): string =>
  `${reason} ${node ?? ''}`

const PASSES = 6

/** Runs the passes. Each finds the facts and the status of the one before. */
export function watch({
  world: at,
  plan = 'system-upgrade/p',
  gates,
  everyMs = 20_000,
}: Case): Watched {
  let since = new Map<string, Moment>()
  let planState: PlanState | undefined
  let status: PlanStatus | undefined
  const stoodSince = new Map<string, number>()
  const seen = new Map<
    string,
    { readonly at: number; readonly is: 'Ok'; readonly value: GateSeen }
  >()
  for (let pass = 0; pass < PASSES; pass++) {
    const now = { wall: NOW.wall + pass * everyMs, mono: NOW.mono + pass * everyMs }
    const given = at(now)
    const plans = given.plans.map((view) =>
      view.key === plan ? written(view, planState, status) : view,
    )
    const answers = new Map<string, Fresh<unknown>>([
      ...given.answers,
      ...[...seen].map(([key, answer]) => [key, { ...answer, at: now.mono }] as const),
    ])
    const decision = decide({
      ...given,
      now,
      plans,
      timers: new Map([...given.timers, ...since]),
      answers,
    })
    since = new Map(
      [...decision.timers].map((fact) => [fact, since.get(fact) ?? given.timers.get(fact) ?? now]),
    )
    if (gates !== undefined)
      for (const question of decision.questions)
        if (question.kind === 'gate')
          seen.set(questionKey(question), { at: now.mono, is: 'Ok', value: gates })
    const report = decision.reports.get(plan)
    const standing = [
      ...(report?.blockers ?? []).map(({ reason }) => stands(reason, undefined)),
      ...[...(report?.nodes ?? [])].flatMap(([node, { blockers: holds }]) =>
        holds.map(({ reason }) => stands(reason, node)),
      ),
    ]
    for (const key of standing) if (!stoodSince.has(key)) stoodSince.set(key, now.wall)
    const own = ({
      plan: ref,
    }: {
      readonly plan: { readonly namespace: string; readonly name: string }
    }) => `${ref.namespace}/${ref.name}` === plan
    planState = actions(decision, 'annotatePlan').findLast(own)?.state ?? planState
    const update = actions(decision, 'writeStatus').findLast(own)?.status
    if (update !== undefined) {
      const before = status ?? given.plans.find(({ key }) => key === plan)?.plan?.status
      // Like a merge patch; `applying` stays as in the given world.
      const merged = Object.entries({ ...before, ...update }).filter(([, value]) => value !== null)
      status = {
        ...Object.fromEntries(merged),
        applying: before?.applying ?? [],
      } as unknown as PlanStatus
    }
  }
  const leading = status?.leadingHold
  const complete = status?.conditions.find(({ type }) => type === 'Complete')
  return {
    said: [
      ...(leading === undefined
        ? []
        : [
            {
              reason: leading.reason,
              message: leading.message,
              since: leading.since,
              node: leading.node,
              endedBy: leading.endedBy,
            },
          ]),
      ...(status?.nodeStatuses ?? []).flatMap(({ name, reason, message, since: from, endedBy }) =>
        reason === undefined
          ? []
          : [
              {
                reason,
                message: message ?? '',
                since: from ?? '',
                node: name,
                endedBy: endedBy ?? '',
              },
            ],
      ),
    ],
    status,
    complete: `${complete?.status} ${complete?.reason}: ${complete?.message}`,
    stoodSince,
  }
}

function written(
  view: PlanView,
  planState: PlanState | undefined,
  status: PlanStatus | undefined,
): PlanView {
  if (view.plan === undefined)
    return status === undefined
      ? view
      : ({
          ...view,
          conditions: status.conditions,
          observedGeneration: status.observedGeneration,
        } as PlanView)
  return {
    ...view,
    ...(planState === undefined ? {} : { state: { is: 'Ok' as const, value: planState } }),
    plan: { ...view.plan, status: status ?? view.plan.status },
  }
}

/**
 * Every node has pulled the image and the dry run has passed: only the hold of the test case can
 * prevent a claim.
 */
export function ready(
  view: KnownPlan,
  nodes: readonly NodeView[],
  more: Omit<NonNullable<Parameters<typeof aWorld>[0]>, 'policies'> & {
    readonly policy?: object
  } = {},
): (now: Moment) => ClusterState {
  const { policy: spec, ...rest } = more
  return (now) => {
    const plans = [view, ...(rest.plans ?? [])]
    const { pods, answers } = pulledAndTried(plans, nodes, now.mono)
    return aWorld({
      ...rest,
      now,
      plans,
      policies: spec === undefined ? [] : [aPolicy(spec)],
      nodes: [...nodes, elsewhere],
      pods: [...pods, ...(rest.pods ?? [])],
      answers: new Map([...answers, ...(rest.answers ?? [])]),
    })
  }
}
