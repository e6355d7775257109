/** Notices follow from the fields of a Plan's status, whatever the wording of its messages. */
import { describe, expect, test } from '@jest/globals'
import type { NodeStatus, PlanStatus } from '../../../../src/api/plan/status.ts'
import { pluginPrefixes } from '../../../../src/api/reasons/advice.ts'
import { noticesOf } from '../../../../src/inspect/view/notices.ts'
import { aPlan } from '../../../support/rollout/build.ts'

const since = '2026-03-02T11:00:00Z'
const BUDGET = 'PodDisruptionBudget/shop/cart'

const notices = (status: Partial<PlanStatus>) =>
  noticesOf(aPlan('p', {}, { status }).plan, {
    nodes: new Map(),
    prefixes: pluginPrefixes('system-upgrade'),
    stops: { current: [], hasEnded: () => false },
    waitsInVain: false,
    wave: 'canary',
  })
const leading = (reason: string, message: string, blockedBy?: string) => ({
  reason,
  message,
  node: 'a',
  since,
  endedBy: 'cluster',
  ...(blockedBy === undefined ? {} : { blockedBy }),
})
const draining = (name: string, message: string, blockedBy?: string): NodeStatus => ({
  name,
  phase: 'Draining',
  reason: 'DrainBlocked',
  message,
  ...(blockedBy === undefined ? {} : { blockedBy }),
})

describe.each([
  'Lorem ipsum',
  'Node a: PodDisruptionBudget other/one says no; set annotation drover.io/retry',
])('with the message "%s"', (message) => {
  test('nodes that the same PodDisruptionBudget blocks share a notice', () => {
    const found = notices({
      leadingHold: leading('DrainBlocked', message, BUDGET),
      nodeStatuses: [
        draining('a', message, BUDGET),
        draining('b', message, BUDGET),
        draining('c', message, 'PodDisruptionBudget/shop/search'),
      ],
    })
    expect(found.map(({ node, alsoNodes, blockedBy }) => [node, alsoNodes, blockedBy])).toEqual([
      ['a', ['b'], BUDGET],
      ['c', undefined, 'PodDisruptionBudget/shop/search'],
    ])
    expect(found[0]?.more).toBe(`${message}. It also blocks b.`)
  })

  test('without blockedBy in nodeStatuses, each node has one notice', () => {
    const found = notices({
      leadingHold: leading('DrainBlocked', message, BUDGET),
      nodeStatuses: ['a', 'b', 'c'].map((name) => draining(name, message)),
    })
    expect(found.map(({ node, blockedBy }) => [node, blockedBy])).toEqual([
      ['a', BUDGET],
      ['b', undefined],
      ['c', undefined],
    ])
    expect(found[1]?.more).toBe(`${message}.`)
  })

  test.each([
    ['NodeNotReady', undefined, 'a'],
    ['ImageUnavailable', undefined, 'a'],
    ['GatePending', 'Node//a', 'a'],
    ['GatePending', undefined, undefined],
    ['BudgetReached', 'Node//b', undefined],
    ['AwaitingApproval', undefined, undefined],
  ])('%s of a pending node, blocked by %s, concerns node %s', (reason, blockedBy, node) => {
    const found = notices({ leadingHold: leading(reason, message, blockedBy) })
    expect(found.map((notice) => notice.node)).toEqual([node])
  })

  test('any blocker of a claimed node concerns that node', () => {
    const found = notices({
      leadingHold: leading('GatePending', message),
      nodeStatuses: [{ name: 'a', phase: 'Verifying', reason: 'GatePending', message }],
    })
    expect(found.map(({ node }) => node)).toEqual(['a'])
  })
})

test.each([
  ['node a: all of it; set drover.io/retry', 'Node a: all of it; set drover.io/retry'],
  ['agent-1 is slow', 'agent-1 is slow'],
  ['spec.drain is odd', 'spec.drain is odd'],
  ['etcd is slow', 'etcd is slow'],
])('the message "%s" is shown in full', (message, shown) => {
  expect(notices({ leadingHold: leading('NodeNotReady', message) })[0]?.text).toBe(shown)
})

test.each([
  ['cluster', 'a is waiting to be drained'],
  ['person', 'a cannot be drained'],
])('only the details name the budget of a drain that the %s must unblock', (endedBy, text) => {
  const message = 'PodDisruptionBudget shop/cart allows no eviction'
  const leadingHold = { ...leading('DrainBlocked', message, BUDGET), endedBy }
  expect(notices({ leadingHold })).toMatchObject([{ text, more: `${message}.` }])
})

test.each([
  ['AwaitingApproval', 'person', 'Wave "canary" is done.'],
  ['OutsideWindow', 'time', undefined],
])('the details of %s do not repeat its heading', (reason, endedBy, details) => {
  const leadingHold = { ...leading(reason, 'the heading again'), endedBy, retryAt: since }
  expect(notices({ leadingHold }).map(({ more }) => more)).toEqual([details])
})
