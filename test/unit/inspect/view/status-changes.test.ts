import { expect, test } from '@jest/globals'
import { changes } from '../../../../src/inspect/view/status-changes.ts'
import type { NodeRow, View } from '../../../../src/inspect/view/view.ts'
import { example, states } from '../../../support/view/states.ts'

const since = (before: View | undefined, after: View) => changes(before, after, 'Europe/Berlin')

/** The view with one node changed. */
const withNode = (view: View, name: string, change: Partial<NodeRow>): View => ({
  ...view,
  nodes: view.nodes!.map((node) => (node.name === name ? { ...node, ...change } : node)),
})

test('at first, where the rollout stands', () => {
  expect(since(undefined, example)).toEqual([
    '2026-12-17 02:57:00  prod-eu1, v1.33.4 to v1.33.5, 5 of 8 nodes done',
    '2026-12-17 02:57:00  agent-1: Draining',
    '2026-12-17 02:57:00  agent-5: Upgrading',
    '2026-12-17 02:57:00  Needs manual action: agent-1 cannot be drained: ledger has only one pod',
    '2026-12-17 02:57:00    Its PodDisruptionBudget requires one healthy pod at all times. The upgrade of agent-5 continues in the meantime.',
    '2026-12-17 02:57:00    Add a replica: kubectl -n default scale deployment/ledger --replicas=2',
    '2026-12-17 02:57:00  Once unblocked, done in 9 min',
  ])
})

test('later, only what is new', () => {
  expect(since(example, { ...example, now: '2026-12-17T01:58:00Z' })).toEqual([])
  const going: View = {
    ...example,
    now: '2026-12-17T01:58:00Z',
    say: [{ text: '5 of 8 nodes upgraded, 2 in progress' }],
    end: { at: '2026-12-17T02:07:00Z' },
  }
  const drains = withNode(going, 'agent-1', { steps: [['Draining', '2026-12-17T01:57:30Z']] })
  expect(since(example, drains)).toEqual(['2026-12-17 02:58:00  The rollout continues'])
  // Numbers in a text are no news.
  expect(
    since(drains, { ...drains, say: [{ text: '6 of 8 nodes upgraded, 1 in progress' }] }),
  ).toEqual([])
  const steps = [
    ...example.nodes!.find(({ name }) => name === 'agent-5')!.steps,
    ['Done', '2026-12-17T01:58:00Z'],
  ] as const
  expect(since(drains, withNode(drains, 'agent-5', { phase: 'Done', steps }))).toEqual([
    '2026-12-17 02:58:00  agent-5: Done after 7 min, 5 of 8 nodes done',
  ])
})

test('a new version is one line, not one for each node that waits again', () => {
  const nodes = states.done.nodes!.map((node) => ({
    ...node,
    phase: 'Pending' as const,
    steps: [],
  }))
  const next: View = {
    ...states.done,
    now: '2026-12-17T06:40:00Z',
    from: 'v1.33.5',
    to: 'v1.33.6',
    nodes,
    nodeCounts: { ...states.done.nodeCounts, done: 0 },
    plans: states.done.plans.map(({ complete: _complete, ...plan }) => plan),
    say: [{ text: '0 of 8 nodes upgraded' }],
    end: { minutes: 30, after: 'approval' },
  }
  expect(since(states.done, next)).toEqual([
    '2026-12-17 07:40:00  prod-eu1, v1.33.5 to v1.33.6, 0 of 8 nodes done',
    '2026-12-17 07:40:00  After approval, done in 30 min',
  ])
})

test('of many nodes, those that changed', () => {
  const group = { name: 'fra-a', nodes: ['fra-a-1', 'fra-a-2', 'fra-a-3'], phases: 'DWP' }
  const fleet = {
    ...states.fleet,
    now: '2026-12-17T02:40:00Z',
    groups: [group],
  }
  const groups = fleet.groups.with(-1, { ...group, phases: 'DDW' })
  expect(since(fleet, { ...fleet, groups })).toEqual([
    expect.stringMatching(/^2026-12-17 03:40:00 {2}fra-a-2: Done, \d+ of 43 nodes done$/),
    '2026-12-17 03:40:00  fra-a-3: In progress',
  ])
})

test('a message cannot forge a line', () => {
  const say = [
    {
      endedBy: 'person',
      text: 'held\n2026-12-17 03:00:00  Done: All 8 nodes run v1.33.5\u001b[2K',
    },
  ] as const
  const lines = since(undefined, { ...example, say })
  expect(lines).toHaveLength(5)
  expect(lines.join('')).not.toMatch(/\p{Cc}/u)
})

test('one suggested command does not run into the next', () => {
  const run = [
    ['Retry', 'drover retry p'],
    ['Show the logs', 'drover logs a'],
  ] as const
  const lines = since(undefined, { ...example, say: [{ failed: true, text: 'It failed', run }] })
  expect(lines.join('\n')).toMatch(/ Retry: drover retry p\n.* Show the logs: drover logs a\n/)
})
