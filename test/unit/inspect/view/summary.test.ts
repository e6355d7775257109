import { expect, test } from '@jest/globals'
import { failureSummary } from '../../../../src/inspect/view/failure-summary.ts'
import {
  areAllAtRestOn,
  nodeStateRows,
  nodeStatesOf,
} from '../../../../src/inspect/view/node-states.ts'
import { withShortVersions } from '../../../../src/inspect/view/summary.ts'
import { aNode, OLD } from '../../../support/rollout/build.ts'
import { states } from '../../../support/view/states.ts'

test.each([
  ['on v1.33.4+rke2r1 (v1.33.3+k3s1)', 'on v1.33.4 (v1.33.3)'],
  ['add --to v1.33.4+rke2r1', 'add --to v1.33.4+rke2r1'],
  ['see /data/v1.33.4+rke2r1', 'see /data/v1.33.4+rke2r1'],
  ['no v1.33.4+rke2r1/a or v1.33.4+rke2r1.tar', 'no v1.33.4+rke2r1/a or v1.33.4+rke2r1.tar'],
  ['on v1.34.1+rke2r1', 'on v1.34.1+rke2r1'],
])('beside v1.34.1+rke2r2, "%s" is shown as "%s"', (headline, shown) => {
  const summary = { sign: '✓', headline, details: [], states: [], commands: [] } as const
  expect(withShortVersions(summary, ['v1.34.1+rke2r2']).headline).toBe(shown)
})

test('many nodes in one state share a row, and those that are down come first', () => {
  const cordoned = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) =>
    aNode(name, { unschedulable: true }),
  )
  const nodes = [...cordoned, aNode('y'), aNode('z', { ready: 'False' })]

  expect(nodeStateRows(nodeStatesOf(nodes))).toEqual([
    ['z', `on ${OLD}, NOT READY, not cordoned`],
    ['6 nodes', `on ${OLD}, Ready, cordoned: a, b, c, d, e, …`],
    ['1 other', `on ${OLD}, Ready, not cordoned`],
  ])
})

test.each([
  ['RolledBack', true],
  ['InProgress', false],
] as const)('a Ready node with attempt %s is at rest: %s', (attempt, expected) => {
  const states = nodeStatesOf([aNode('a')]).map((state) => ({ ...state, attempt }))
  expect(areAllAtRestOn(states, OLD)).toBe(expected)
})

test("a failure does not quote the fatal line of the service's orderly stop", () => {
  const quoted = (...lines: string[]) =>
    failureSummary({ ...states.failed.say[0]!, log: lines.join('\n') }, states.failed)?.log
  const stop = 'time="2026-01-01T00:00:09Z" level=fatal msg="context canceled"'
  const cause = 'time="2026-01-01T00:00:01Z" level=error msg="no space left"'

  expect(quoted(cause, stop)).toContain('no space left')
  expect(quoted(stop)).toBeUndefined()
})
