/**
 * When an upgrade counts as overdue, and a node as down.
 * test/scenarios/status/status-outages.test.ts covers whole rollouts.
 */
import { expect, test } from '@jest/globals'
import type { PolicyView } from '../../../../src/api/policy/policy.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import { healthNotices } from '../../../../src/inspect/view/health.ts'
import type { ObservedNode } from '../../../../src/inspect/view/observed.ts'
import {
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  type KnownPlan,
  NOW,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'

const ago = (minutes: number): number => NOW.wall - minutes * MINUTE
const plan = aPlan('p')

function upgrading(
  name: string,
  minutes: number,
  more: Partial<ObservedNode> = {},
  work: Partial<Work> = {},
): ObservedNode {
  const record = aRecord(name, {
    work: aWork(plan, { startedAt: formatTime(ago(minutes)), jobUID: 'job', ...work }),
  })
  return { ...aNode(name, { record }), ...more }
}
const silent = (minutes: number): Partial<ObservedNode> => ({
  ready: 'Unknown',
  notReady: { since: ago(minutes) },
})

const notices = (
  nodes: readonly ObservedNode[],
  shown: KnownPlan = plan,
  policies: readonly PolicyView[] = [],
) => healthNotices({ settings, plans: [shown], nodes, policies, now: NOW.wall })
const situations = (...args: Parameters<typeof notices>) =>
  notices(...args).map(({ situation }) => situation)

test('a usual restart is no outage', () => {
  expect(situations([upgrading('a', 2, silent(1.5))])).toEqual([])
  expect(situations([upgrading('a', 3, silent(2.5))])).toEqual(['NodeDown'])
})

test('where upgrades have taken long before, a node has more time', () => {
  const slow = withPlanState(plan, { upgrades: { hash: '', took: [[5, 600]], earlier: [] } })
  expect(situations([upgrading('a', 9, silent(8))], slow)).toEqual([])
  expect(situations([upgrading('a', 21)], slow)).toEqual(['Overdue'])
})

test('the time for which a node must stay Ready, a soak and a gate do not make it overdue', () => {
  const node = upgrading('a', 20)
  expect(situations([node])).toEqual(['Overdue'])
  expect(situations([node], plan, [aPolicy({ verify: { minReadySeconds: 1800 } })])).toEqual([])
  expect(situations([upgrading('a', 20, {}, { provenAt: formatTime(ago(18)) })])).toEqual([])
  expect(
    situations(
      [node],
      aPlan(
        'p',
        {},
        { status: { nodeStatuses: [{ name: 'a', phase: 'Verifying', reason: 'GatePending' }] } },
      ),
    ),
  ).toEqual([])
})

test('agents in the same situation share a notice, and an agent that no Plan works on has none', () => {
  const nodes = [
    upgrading('a', 10),
    upgrading('b', 30),
    upgrading('c', 20),
    { ...aNode('off'), ...silent(600) },
  ]
  expect(notices(nodes)).toMatchObject([{ situation: 'Overdue', node: 'b', alsoNodes: ['c', 'a'] }])
})
