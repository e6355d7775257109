/** Which nodes are in flight, and for which Plans. Every guard that counts nodes relies on it. */
import { describe, expect, test } from '@jest/globals'
import { createSlotLedger } from '../../../../src/rollout/reconcile/slot-ledger.ts'
import type { NodeView, PlanView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aFailure,
  aJob,
  aNode,
  aPlan,
  aRecord,
  aServer,
  aWork,
  aWorld,
  anUnreadablePlan,
  settings,
} from '../../../support/rollout/build.ts'

const P = 'system-upgrade/p'
const Q = 'system-upgrade/q'
const p = aPlan('p')
const q = aPlan('q')
/** A Plan that disrupts nothing. */
const quiet = aPlan('q', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
const applying = (view: typeof p, ...names: string[]) => ({
  ...view,
  plan: { ...view.plan, status: { ...view.plan.status, applying: names } },
})
const ledger = (
  plans: readonly PlanView[],
  nodes: readonly NodeView[],
  more: Parameters<typeof aWorld>[0] = {},
) => createSlotLedger(aWorld({ plans, nodes, ...more }))
const a = aNode('a')

describe('a Plan has a slot for', () => {
  test('each node in its status.applying, and each that it works on', () => {
    const b = aServer('b', { record: aRecord('b', { work: aWork(p) }) })
    const found = ledger([applying(p, 'a'), applying(q, 'a')], [a, b])
    expect([
      [...found.slots(P)],
      [...found.slots(Q)],
      [...found.slots('system-upgrade/none')],
    ]).toEqual([['a', 'b'], ['a'], []])
    expect(found.othersOn(a, 'system-upgrade/r')).toEqual([
      { plan: P, failed: false },
      { plan: Q, failed: false },
    ])
    expect(found.othersOn(a, P)).toEqual([{ plan: Q, failed: false }])
  })

  test('the nodes of its status, even if the rest of it cannot be read; it counts as disruptive', () => {
    const found = ledger([anUnreadablePlan('q', { applying: ['a'] })], [a])
    expect(found.inFlight(a)).toEqual({ plan: Q, failed: false })
    expect([...found.unavailable()]).toEqual(['a'])
  })

  test('no node, if its namespace is not trusted; its own always is', () => {
    const foreign = { ...applying(q, 'a'), namespace: 'other', key: 'other/q' }
    const trusting = (trustedNamespaces: readonly string[] | undefined) => {
      const found = ledger([applying(p, 'a'), foreign], [a], {
        settings: { ...settings, trustedNamespaces },
      })
      return [found.slots(P).size, found.slots('other/q').size]
    }
    expect([trusting(undefined), trusting([]), trusting(['other'])]).toEqual([
      [1, 1],
      [1, 0],
      [1, 1],
    ])
  })
})

describe('the record of a worker, which its own kubelet can write, takes a slot', () => {
  const work = aWork(p, { jobUID: 'uid-job' })
  const worker = aNode('a', { record: aRecord('a', { work }) })
  const label = { 'upgrade.cattle.io/plan': 'p', 'upgrade.cattle.io/node': 'a' }
  const taken = (labels: Record<string, string>, uid = 'uid-job') =>
    ledger([p], [worker], { jobs: [aJob('job', 'a', { uid, labels })] }).slots(P).size === 1

  test('only with a Job of that Plan for that node', () => {
    expect(taken(label)).toBe(true)
    expect(taken(label, 'another')).toBe(false)
    expect(taken({ ...label, 'upgrade.cattle.io/node': 'b' })).toBe(false)
    expect(taken({ ...label, 'upgrade.cattle.io/plan': 'q' })).toBe(false)
  })

  test('or in a Plan that has taken it, or is gone', () => {
    const edited = applying(
      aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' }),
      'a',
    )
    // The Plan disrupts nothing any more, but what it began did.
    expect(ledger([edited], [worker]).disrupted(worker)).toBe(true)
    expect(ledger([], [worker]).inFlight(worker)).toEqual({ plan: P, failed: false })
  })
})

describe('a Plan that has failed on a node', () => {
  const failed = (view: typeof p, more: object = {}) =>
    aNode('a', { record: aRecord('a', { past: { [view.key]: aFailure(view) }, ...more }) })

  test('keeps it in flight if it is disruptive, until it works on it again', () => {
    const node = failed(p)
    expect(ledger([applying(p, 'a')], [node]).inFlight(node)).toEqual({ plan: P, failed: true })
    const again = failed(p, { work: aWork(p) })
    expect(ledger([applying(p, 'a')], [again]).inFlight(again)).toEqual({ plan: P, failed: false })
    const harmless = failed(quiet)
    expect(ledger([applying(quiet, 'a')], [harmless]).inFlight(harmless)).toBeUndefined()
  })

  test('keeps other Plans away only while the node is cordoned for it', () => {
    const at = '2026-03-02T11:00:00Z'
    const others = (node: NodeView) => ledger([applying(p, 'a'), q], [node]).othersOn(node, Q)
    expect(others(failed(p))).toEqual([])
    expect(others(failed(p, { cordon: { at, plan: Q } }))).toEqual([])
    expect(others(failed(p, { cordon: { at, plan: P } }))).toEqual([{ plan: P, failed: true }])
  })
})

describe('unavailable are nodes that', () => {
  test('are not Ready, are cordoned, or are in flight for a Plan that disrupts them', () => {
    const nodes = [
      a,
      aNode('b'),
      aNode('c', { ready: 'False' }),
      aNode('d', { unschedulable: true }),
      aNode('e'),
    ]
    expect([...ledger([applying(p, 'a'), applying(quiet, 'b')], nodes).unavailable()]).toEqual([
      'a',
      'c',
      'd',
    ])
  })

  test('are taken in the same pass, until they are given back', () => {
    const found = ledger([p, quiet], [a, aNode('b')])
    expect(found.unavailable().size).toBe(0)
    found.claim(Q, aNode('b'))
    expect([found.unavailable().size, found.inFlight(aNode('b'))]).toEqual([
      0,
      { plan: Q, failed: false },
    ])
    found.claim(P, a)
    expect([...found.unavailable()]).toEqual(['a'])
    found.release(P, 'a')
    expect([found.unavailable().size, found.slots(P).size, found.inFlight(a)]).toEqual([
      0,
      0,
      undefined,
    ])
  })

  test('a Plan that has only failed there counts as at work once it takes the node again', () => {
    const node = aNode('a', { record: aRecord('a', { past: { [P]: aFailure(p) } }) })
    const found = ledger([applying(p, 'a')], [node])
    expect(found.isFailed(node, P)).toBe(true)
    found.claim(P, node)
    expect(found.isFailed(node, P)).toBe(false)
  })
})

test('what a Plan has begun keeps disrupting the node, although the Plan is gone', () => {
  const node = aNode('a', { record: aRecord('a', { work: aWork(p) }) })
  expect(ledger([], [node]).disrupted(node)).toBe(true)
  const harmless = aNode('a', { record: aRecord('a', { work: aWork(p, { disruptive: false }) }) })
  expect(ledger([], [harmless]).disrupted(harmless)).toBe(false)
})
