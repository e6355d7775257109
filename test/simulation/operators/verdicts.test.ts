import { expect, test } from '@jest/globals'
import { findContradictions, findDisagreements, type Truth, type Verdicts } from './verdicts.ts'

const DONE: Verdicts = {
  statusCode: 0,
  hasRefusedNode: false,
  fleetCode: 0,
  fleet: 'Done',
  report: 'Complete',
  history: 'Complete',
  events: ['RolloutStarted', 'RolloutComplete'],
}

const FAILED: Verdicts = {
  statusCode: 3,
  hasRefusedNode: false,
  fleetCode: 3,
  fleet: 'Failed',
  report: 'Failed',
  history: 'Failed',
  events: ['RolloutStarted', 'NodeFailed'],
}

const WELL: Truth = { behind: [], overdue: [] }
const UNWELL: Truth = { behind: ['agent-1 is old'], overdue: ['although web is down'] }

test('readers that say the same agree', () => {
  expect([
    ...findDisagreements(DONE, WELL),
    ...findDisagreements(FAILED, UNWELL),
    ...findContradictions('Upgraded', DONE),
    ...findContradictions('Failed', FAILED),
  ]).toEqual([])
})

test.each<[string, Verdicts]>([
  ['the fleet (Stalled) with 3', { ...DONE, fleet: 'Stalled', fleetCode: 3 }],
  ['status exits with 0', { ...FAILED, statusCode: 0, fleetCode: 0 }],
  ['report says Waiting', { ...DONE, report: 'Waiting' }],
  ['report says Stalled', { ...FAILED, report: 'Stalled' }],
  ['history says InProgress', { ...DONE, history: 'InProgress' }],
  ['no NodeFailed', { ...FAILED, events: [] }],
  ['no RolloutComplete', { ...DONE, events: ['RolloutStarted'] }],
])('a reader that differs is named: %s', (text, verdicts) => {
  expect(findDisagreements(verdicts, WELL)).toEqual([expect.stringContaining(text)])
})

test('the fleet may miss only a refused node of a blocked Plan', () => {
  const countWith = (fleet: string, hasRefusedNode: boolean): number =>
    findDisagreements({ ...DONE, statusCode: 3, fleet, hasRefusedNode }, WELL).length

  expect(countWith('Paused', true)).toBe(0)
  expect(countWith('Paused', false)).toBe(1)
  expect(countWith('Upgrading', true)).toBe(0)
  expect(countWith('Upgrading', false)).toBe(1)
})

test('readers that agree can all be wrong about the machines', () => {
  expect(findDisagreements(DONE, UNWELL)).toEqual([
    'the fleet says Done, but agent-1 is old',
    'report says Complete, but agent-1 is old',
    'status exits with 0 although web is down',
    'no alarm was sent although web is down',
  ])
})

test("each reader is compared with the command's outcome", () => {
  expect(findContradictions('Failed', DONE)).toEqual([
    'upgrade says Failed, but status exits with 0',
    'upgrade says Failed, but the fleet says Done',
    'upgrade says Failed, but history says Complete',
    'upgrade says Failed, but no NodeFailed was sent',
  ])
})
