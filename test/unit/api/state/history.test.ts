import { expect, test } from '@jest/globals'
import {
  formatHistory,
  type RolloutRecord,
  storedHistoryOf,
} from '../../../../src/api/state/history.ts'
import type { Plan } from '../../../../src/api/plan/plan.ts'

const planWith = (annotations: Record<string, string> = {}) =>
  ({ metadata: { uid: 'uid', annotations } }) as Plan
const read = (text: string) => storedHistoryOf(planWith({ 'drover.io/history': text }))

const recordWith = (id: number, servers: number): RolloutRecord => ({
  id: String(id),
  kind: 'Upgrade',
  kubernetes: true,
  target: 'v1.33.4+rke2r1',
  from: ['v1.33.3+rke2r1'],
  hash: 'f'.repeat(56),
  startedAt: '2026-01-01T00:00:00Z',
  outcome: 'Complete',
  nodes: servers,
  failed: 0,
  details: {
    servers: Array.from({ length: servers }, () => ({
      name: 'n'.repeat(253),
      from: 'a',
      state: 'Done',
      runs: 'b',
    })),
    agents: { from: [], supervised: 'All' },
    failures: [],
  },
})

const historyWith = (servers: number) => ({
  v: 1 as const,
  planUID: 'uid',
  rollouts: Array.from({ length: 40 }, (_, id) => recordWith(id, servers)),
})

test.each([
  [3, 8],
  [30, 2],
  [500, 0],
])('with %d servers, 30 records fit, of which %d have details', (servers, detailed) => {
  const text = formatHistory(historyWith(servers), planWith())
  const rollouts: RolloutRecord[] = JSON.parse(text).rollouts
  expect(text.length).toBeLessThanOrEqual(32 * 1024)
  expect([rollouts.length, rollouts.at(-1)?.id]).toEqual([30, '39'])
  expect(rollouts.filter(({ details }) => details)).toEqual(rollouts.slice(30 - detailed))
})

test('it leaves room for the other annotations', () => {
  const text = formatHistory(historyWith(3), planWith({ other: 'x'.repeat(240 * 1024) }))
  expect(text.length).toBeLessThanOrEqual(4 * 1024)
})

test('unknown keys are kept, and the history of another Plan is ignored', () => {
  const history = { v: 1, planUID: 'uid', later: 1, rollouts: [{ ...recordWith(0, 1), later: 2 }] }
  expect(read(JSON.stringify(history))).toEqual({ is: 'Ok', history })
  expect(read(JSON.stringify({ ...history, planUID: 'other' }))).toMatchObject({
    history: { rollouts: [] },
  })
})

test.each(['{', '{"v":2,"planUID":"uid","rollouts":[]}'])('%s cannot be read', (text) => {
  expect(read(text).is).toBe('Failed')
})
