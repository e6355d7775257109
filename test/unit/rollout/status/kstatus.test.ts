/**
 * Ready, Reconciling, Stalled and observedGeneration must agree in every state, because tools wait
 * for them.
 */
import { describe, expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { BLOCKER_REASONS, type BlockerReason } from '../../../../src/api/reasons/reasons.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aFailed,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NEW,
  settings,
} from '../../../support/rollout/build.ts'
import { fleetOf, kstatusOf, type Waited } from '../../../support/rollout/kstatus.ts'
import { OF_NODES } from '../reasons/of-nodes.ts'
import { OF_PLANS } from '../reasons/of-plans.ts'
import { type Cases, watch } from '../reasons/run.ts'

const CASES: Cases = { ...OF_PLANS, ...OF_NODES }
const KSTATUS = ['Ready', 'Reconciling', 'Stalled'] as const

const conditionOf = (status: PlanStatus | undefined, type: string) =>
  status?.conditions.find((condition) => condition.type === type)

/**
 * Returns which of the three conditions are true, and what is wrong with the status in any state.
 */
function summarize(
  status: PlanStatus | undefined,
  generation: number,
): { readonly says: string; readonly faults: readonly string[] } {
  const faults: string[] = []
  const three = KSTATUS.map((type) => conditionOf(status, type))
  for (const [index, condition] of three.entries()) {
    if (condition === undefined) faults.push(`no ${KSTATUS[index]}`)
    else if (!['True', 'False'].includes(condition.status))
      faults.push(`${condition.type} is ${condition.status}`)
    if (!/^[A-Z][A-Za-z]+$/.test(condition?.reason ?? ''))
      faults.push(`${KSTATUS[index]} has reason ${condition?.reason}`)
    if (condition?.reason === 'Error') faults.push(`${condition.type} has SUC's reason`)
  }
  const [ready, , stalled] = three
  const says = three
    .filter((condition) => condition?.status === 'True')
    .map((condition) => condition?.type)
  if (says.length !== 1) faults.push(`true at once: ${says.join(', ')}`)
  if (ready?.status !== conditionOf(status, 'Complete')?.status)
    faults.push('Ready differs from Complete')
  if (stalled?.status === 'True' && (stalled.message ?? '') === '')
    faults.push('Stalled says nothing')
  if (status?.observedGeneration !== generation)
    faults.push(`observedGeneration is ${status?.observedGeneration}`)
  return { says: says.join(), faults }
}

const waited = (status: PlanStatus | undefined, generation = 1): Waited => ({
  generation,
  status: (status ?? {}) as Waited['status'],
})

/**
 * SUC's own conditions have the reason `Error`, which Fleet reports as an error whatever the other
 * conditions are.
 */
const isErrorOfSUC = (status: PlanStatus | undefined): boolean =>
  ['Validated', 'LatestResolved'].some((type) => conditionOf(status, type)?.reason === 'Error')

/** The Plan waits for its release, or for an opening of its window or of the policy's calendar. */
const CLOSED: readonly BlockerReason[] = [
  'OutsideWindow',
  'Excluded',
  'WindowTooShort',
  'ReleasePending',
]
const HELD = Object.entries(CASES) as [BlockerReason, NonNullable<Cases[BlockerReason]>][]

describe.each(HELD.filter(([reason]) => CLOSED.includes(reason)))(
  'held by %s',
  (_reason, found) => {
    const { status } = watch(found)

    test('has none of the three conditions, so that no tool waits until the window opens', () => {
      expect(KSTATUS.map((type) => conditionOf(status, type))).toEqual([
        undefined,
        undefined,
        undefined,
      ])
      expect(status?.observedGeneration).toBe(1)
      expect([kstatusOf(waited(status)), fleetOf(waited(status))]).toEqual(['Current', 'ready'])
    })
  },
)

describe.each(HELD.filter(([reason]) => !CLOSED.includes(reason)))(
  'held by %s',
  (reason, found) => {
    const { status } = watch(found)
    const { says, faults } = summarize(status, 1)

    test('exactly one of the three conditions is true, and observedGeneration is current', () => {
      expect(faults).toEqual([])
      expect(says).toMatch(/^(Reconciling|Stalled)$/)
    })

    test('is Stalled if a person has to act, and Reconciling otherwise', () => {
      const leading = status?.leadingHold
      const person = (leading?.endedBy ?? found.endedBy ?? BLOCKER_REASONS[reason]) === 'person'
      if (leading?.node === undefined)
        expect([reason, says]).toEqual([reason, person ? 'Stalled' : 'Reconciling'])
    })

    test('kstatus, Flux and Fleet report the same', () => {
      const seen = kstatusOf(waited(status))
      expect(seen).toBe(says === 'Stalled' ? 'Failed' : 'InProgress')
      expect(fleetOf(waited(status))).toBe(
        says === 'Stalled' || isErrorOfSUC(status) ? 'error' : 'transitioning',
      )
    })
  },
)

const DONE = { 'plan.upgrade.cattle.io/p': hashOf(aPlan('p')) }

/** Returns the status that is written for a Plan in such a world. */
function statusOf(
  nodes: NodeView[],
  view = aPlan('p'),
  more: Partial<ClusterState> = {},
): PlanStatus | undefined {
  const status = actions(decide(aWorld({ plans: [view], nodes, ...more })), 'writeStatus').at(
    -1,
  )?.status
  return status as PlanStatus | undefined
}

describe('a node in phase', () => {
  const work = (more: Parameters<typeof aWork>[1] = {}) => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const started = { startedAt: '2026-03-02T11:59:00Z', jobUID: 'uid-job' }
    return {
      view,
      node: (given: Partial<NodeView>, ...[extra]: [typeof more?]) =>
        aNode('a', {
          ...given,
          record: aRecord('a', { work: aWork(view, { ...started, ...more, ...extra }) }),
        }),
    }
  }

  test.each([
    ['Pending', () => statusOf([aNode('a')])],
    [
      'Preflight',
      () =>
        statusOf([aNode('a', { record: aRecord('a', { work: aWork(aPlan('p')) }) })], work().view),
    ],
    ['Upgrading', () => statusOf([work().node({ ready: 'Unknown' })], work().view)],
    [
      'Verifying',
      () => statusOf([work().node({ kubeletVersion: NEW, ready: 'False' })], work().view),
    ],
    [
      'Soaking',
      () =>
        statusOf(
          [
            work({ provenAt: '2026-03-02T11:59:30Z', delaySeconds: 600 }).node({
              kubeletVersion: NEW,
            }),
          ],
          work().view,
        ),
    ],
  ] as const)('%s: Reconciling', (_phase, status) => {
    const written = status()
    expect(summarize(written, 1)).toEqual({ says: 'Reconciling', faults: [] })
    expect([kstatusOf(waited(written)), fleetOf(waited(written))]).toEqual([
      'InProgress',
      'transitioning',
    ])
  })

  test('Done: Ready', () => {
    const status = statusOf([aNode('a', { labels: DONE, kubeletVersion: NEW })])
    expect(summarize(status, 1)).toEqual({ says: 'Ready', faults: [] })
    expect([kstatusOf(waited(status)), fleetOf(waited(status))]).toEqual(['Current', 'ready'])
  })

  test('none, because no node matches: Ready', () => {
    const status = statusOf([])
    expect(summarize(status, 1)).toEqual({ says: 'Ready', faults: [] })
    expect(conditionOf(status, 'Ready')?.reason).toBe('NoMatchingNodes')
  })

  test('Failed: Stalled', () => {
    const view = aPlan('p', {}, { status: { applying: ['a'] } })
    const status = statusOf([aFailed(view, 'a', { target: NEW })], view)
    expect(summarize(status, 1)).toEqual({ says: 'Stalled', faults: [] })
    expect([kstatusOf(waited(status)), fleetOf(waited(status))]).toEqual(['Failed', 'error'])
  })
})

describe('a Plan that can select no node', () => {
  test.each([
    [
      'a selector that Kubernetes does not take',
      'p',
      { matchExpressions: [{ key: 'tier', operator: 'Gt', values: ['1'] }] },
      /"Gt" is not a valid/,
    ],
    [
      'a name too long for the label of finished nodes',
      'p'.repeat(64),
      {},
      /must be no more than 63 bytes/,
    ],
  ])('is held and not complete: %s', (_, name, nodeSelector, error) => {
    const status = statusOf([aNode('a')], aPlan(name, { nodeSelector }))
    expect(conditionOf(status, 'Complete')).toMatchObject({
      status: 'False',
      reason: 'PlanInvalid',
      message: expect.stringMatching(error),
    })
    expect(conditionOf(status, 'Stalled')?.status).toBe('True')
  })
})

describe('a change of a Plan', () => {
  const done = (): PlanStatus =>
    statusOf([aNode('a', { labels: DONE, kubeletVersion: NEW })]) as PlanStatus

  test('is Reconciling before and after the controller has seen it', () => {
    expect(kstatusOf(waited(done(), 2))).toBe('InProgress')
    expect(fleetOf(waited(done(), 2))).toBe('transitioning')
    const edited = aPlan('p', { version: 'v1.33.5+rke2r1' }, { generation: 2, status: done() })
    const status = statusOf([aNode('a', { labels: DONE, kubeletVersion: NEW })], edited)
    expect(summarize(status, 2)).toEqual({ says: 'Reconciling', faults: [] })
  })

  test('is Reconciling if the controller has never seen the Plan', () => {
    expect(kstatusOf(waited({ observedGeneration: -1 } as PlanStatus))).toBe('InProgress')
  })

  test('is Stalled at once if the new spec is refused', () => {
    const edited = aPlan(
      'p',
      { drain: { deleteLocalData: true, deleteEmptydirData: true } as never },
      { generation: 2, status: done() },
    )
    const status = statusOf([aNode('a')], edited)
    expect(summarize(status, 2)).toEqual({ says: 'Stalled', faults: [] })
  })

  test('is observed although the Plan was and is unreadable', () => {
    const { status } = watch(OF_PLANS.PlanUnreadable as NonNullable<Cases[BlockerReason]>)
    const again = {
      ...(aPlan('p') as object),
      plan: undefined,
      error: status?.leadingHold?.message ?? '',
      generation: 2,
      observedGeneration: 1,
      applying: [],
      conditions: status?.conditions ?? [],
    } as never
    const written = actions(decide(aWorld({ plans: [again], nodes: [] })), 'writeStatus').at(-1)
      ?.status as PlanStatus | undefined
    expect(summarize({ ...(status as PlanStatus), ...written }, 2)).toEqual({
      says: 'Stalled',
      faults: [],
    })
  })

  test('that disables the kstatus conditions removes them, because they would be out of date', () => {
    const view = aPlan('p', {}, { status: done() })
    const status = statusOf([aNode('a')], view, { settings: { ...settings, kstatus: false } })
    expect(status?.conditions.map(({ type }) => type)).toEqual([
      'Complete',
      'Validated',
      'LatestResolved',
    ])
  })
})
