/** What the status says of a Plan for which nothing can be decided. */
import { describe, expect, test } from '@jest/globals'
import type { PlanCondition, PlanStatus } from '../../../../src/api/plan/status.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState, PlanView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { reportRefusal } from '../../../../src/rollout/status/stopped.ts'
import {
  actions,
  aNode,
  anUnreadablePlan,
  aPlan,
  aWorld,
  type KnownPlan,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const at = '2026-03-02T12:00:00Z'
const said = ({ type, status, reason, message }: PlanCondition) =>
  `${type} ${status} ${reason}: ${message}`
const decided = (plans: readonly PlanView[], more: Parameters<typeof aWorld>[0] = {}) =>
  decide(aWorld({ plans, nodes: [aNode('a')], ...more }))
const written = (plans: readonly PlanView[], more: Parameters<typeof aWorld>[0] = {}) =>
  actions(decided(plans, more), 'writeStatus').map(({ status }) => status as Partial<PlanStatus>)

/** The Plan after the API server has merged the status. */
const after = (view: KnownPlan, status: Partial<PlanStatus> | undefined): KnownPlan => ({
  ...view,
  plan: { ...view.plan, status: { ...view.plan.status, ...status } as PlanStatus },
})

describe('while the cluster cannot be read', () => {
  const written = (plans: readonly PlanView[], more: Partial<ClusterState>) =>
    reportRefusal(aWorld({ plans, ...more } as Parameters<typeof aWorld>[0]))
      .flatMap(({ actions: each }) => each)
      .flatMap((action) =>
        action.is === 'writeStatus' ? [action.status as Partial<PlanStatus>] : [],
      )
  const refusal = (endedBy: 'person' | 'cluster'): Partial<ClusterState> => ({
    refusal: { message: 'nodes is forbidden', endedBy },
  })
  const text = "cannot read the cluster's state: nodes is forbidden"

  test('each Plan says so once, and who can end it', () => {
    const [status] = written([aPlan('p')], refusal('person'))
    expect(status?.conditions?.map(said)).toEqual([
      `Complete False Refused: ${text}`,
      `Ready False Refused: ${text}`,
      'Reconciling False Refused: ',
      `Stalled True Refused: ${text}`,
    ])
    expect(status).toMatchObject({
      observedGeneration: 1,
      leadingHold: { reason: 'Refused', message: text, since: at, endedBy: 'person' },
    })
    expect(written([after(aPlan('p'), status)], refusal('person'))).toEqual([])
    expect(
      written([aPlan('p')], refusal('cluster'))[0]
        ?.conditions?.slice(1)
        .map(said),
    ).toEqual([
      `Ready False Refused: ${text}`,
      `Reconciling True Refused: ${text}`,
      'Stalled False Refused: ',
    ])
    expect(
      written([aPlan('p')], { ...refusal('person'), settings: { ...settings, kstatus: false } })[0]
        ?.conditions,
    ).toHaveLength(1)
  })

  test('an edit is observed all the same, and other conditions stay', () => {
    const mine: PlanCondition = { type: 'Mine', status: 'True' }
    const view = aPlan('p', {}, { status: { conditions: [mine] } })
    const [status] = written([view], refusal('person'))
    expect(status?.conditions?.[0]).toEqual(mine)
    const edited = after(aPlan('p', {}, { generation: 2 }), status)
    expect(written([edited], refusal('person'))).toEqual([{ observedGeneration: 2 }])
  })

  test('a Plan that is complete, or in another namespace, is left alone', () => {
    const complete = aPlan(
      'p',
      {},
      { status: { conditions: [{ type: 'Complete', status: 'True' }] } },
    )
    expect(written([complete, { ...aPlan('q'), namespace: 'other' }], refusal('person'))).toEqual(
      [],
    )
  })
})

describe('a Plan that cannot be decoded', () => {
  const unreadable = ({ conditions = [], observedGeneration }: Partial<PlanStatus> = {}) =>
    anUnreadablePlan('p', { conditions, observedGeneration })

  test('is not valid, with one event', () => {
    const decision = decided([unreadable()])
    const [status] = actions(decision, 'writeStatus').map(
      (action) => action.status as Partial<PlanStatus>,
    )
    expect(status?.conditions?.slice(0, 2).map(said)).toEqual([
      'Validated False Error: spec.concurrency: must be a number',
      'Complete False NotReady: plan is not valid and resolved',
    ])
    expect(actions(decision, 'event').map(({ reason }) => reason)).toEqual(['ValidateFailed'])
    const since = new Map([...decision.timers].map((fact) => [fact, NOW] as const))
    expect(actions(decided([unreadable()], { timers: since }), 'event')).toEqual([])
    expect(decided([unreadable(status)]).steps).toEqual([])
    expect(decided([{ ...unreadable(), namespace: 'other' }]).steps).toEqual([])
  })
})

test('an error in Drover stops one Plan, says so, and lets the others go on', () => {
  const broken = (status: Partial<PlanStatus> = {}) => {
    const view = aPlan('p', {}, { status })
    const spec = {
      ...view.plan.spec,
      get prepare(): never {
        throw new Error('boom')
      },
    }
    return { ...view, plan: { ...view.plan, spec } }
  }
  const other = aPlan('q', { nodeSelector: { matchLabels: { none: 'none' } } })
  const [first, second] = written([broken(), other]).map(({ conditions = [] }) =>
    conditions.filter(({ type }) => type === 'Complete').map(said),
  )
  expect([first, second]).toEqual([
    ['Complete False InternalError: boom'],
    ['Complete True Complete: spec.nodeSelector matches no nodes'],
  ])
  expect(written([broken({ conditions: [{ type: 'Complete', status: 'True' }] })])).toEqual([])
})

test('while the cluster cannot be read, an empty status.applying still gets a node that is known not to be done', () => {
  const queued = (status: Partial<PlanStatus>) => {
    const plans = [aPlan('p', {}, { status })]
    const [write] =
      reportRefusal(
        aWorld({ plans, nodes: [aNode('a')], refusal: { message: 'x', endedBy: 'cluster' } }),
      )[0]?.actions ?? []
    return write?.is === 'writeStatus' ? write.status.queued : 'nothing'
  }
  expect(queued({ latestHash: 'h' })).toBe('a')
  expect([queued({ latestHash: 'h', applying: ['b'] }), queued({ latestHash: '' })]).toEqual([
    undefined,
    undefined,
  ])
})
