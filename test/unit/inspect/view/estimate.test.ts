/** What the view makes of a rehearsal. */
import { expect, test } from '@jest/globals'
import type { Halt, LoopResult } from '../../../../src/inspect/rehearsal/decision-loop.ts'
import { scheduleOf } from '../../../../src/inspect/view/estimate.ts'
import type { Notice } from '../../../../src/inspect/view/view.ts'
import { MINUTE } from '../../../support/time.ts'

const from = Date.parse('2026-12-17T01:00:00Z')
const plan = 'system-upgrade/agents'
const going: Notice = { text: '1 of 3 nodes upgraded, 1 in progress' }
const paused: Notice = { reason: 'Paused', endedBy: 'person', text: 'Plan agents is paused' }

const played = (halts: readonly Partial<Halt>[] = [], left = 1): LoopResult => ({
  fromMs: from,
  endMs: from + 9 * MINUTE,
  upgrades: [{ plan, node: 'a', takenAt: from + MINUTE, endedAt: from + 9 * MINUTE }],
  halts: halts.map((halt) => ({
    plan,
    reason: 'Paused',
    message: '',
    endedBy: 'person',
    fromMs: from,
    ...halt,
  })),
  left: new Map(left === 0 ? [] : [[plan, left]]),
  cordoned: [],
  leftNodes: new Map(left === 0 ? [] : [[plan, ['b']]]),
})

const end = (
  forecast: LoopResult,
  cleared: boolean,
  say: readonly [Notice, ...Notice[]],
  later = 0,
) => scheduleOf({ cleared, result: forecast }, new Set([plan]), say, from + later)?.end

test('gives a time when the rollout goes on by itself, and it stays the same', () => {
  for (const later of [0, 5 * MINUTE])
    expect(end(played(), false, [going], later)).toEqual({ at: '2026-12-17T01:09:00Z' })
})

test('gives no end that has passed', () => {
  expect(end(played(), false, [going], 12 * MINUTE)).toBeUndefined()
})

test.each([
  [['a'], { at: '2026-12-17T01:09:00Z' }],
  [['a', 'b'], undefined],
])('when one node should be left and %j have not begun, the end is %j', (names, expected) => {
  const first = { plan, node: 'b', takenAt: from, endedAt: from + MINUTE }
  const result = { ...played(), upgrades: [first, ...played().upgrades] }
  const pending = new Set(names.map((name) => `${plan} ${name}`))
  const schedule = scheduleOf(
    { cleared: false, result },
    new Set([plan]),
    [going],
    from + 2 * MINUTE,
    pending,
  )
  expect(schedule?.end).toEqual(expected)
})

test('gives the time that is left after somebody has acted, and expects the nodes so much later', () => {
  expect(end(played(), true, [paused])).toEqual({ minutes: 9, after: 'that' })
  expect(end(played(), true, [paused, { ...paused, node: 'b' }])).toEqual({
    minutes: 9,
    after: 'all that',
  })
  const { expected } =
    scheduleOf(
      { cleared: true, result: played() },
      new Set([plan]),
      [paused],
      from + 60 * MINUTE,
    ) ?? {}
  expect(expected?.get(`${plan} a`)).toEqual(['2026-12-17T02:01:00Z', '2026-12-17T02:09:00Z'])
})

test('counts from an approval that is still to come', () => {
  const approval = {
    reason: 'AwaitingApproval',
    fromMs: from + 4 * MINUTE,
    untilMs: from + 4 * MINUTE,
  }
  expect(end(played([approval], 0), false, [going])).toEqual({ minutes: 5, after: 'approval' })
})

test('gives no end when it is not known', () => {
  expect(end(played(), false, [paused])).toBeUndefined()
  expect(end(played(), true, [going])).toBeUndefined()
  expect(end(played([{}]), false, [going])).toBeUndefined()
  expect(end(played([{ node: 'b', reason: 'ConcurrencyReached' }]), false, [going])).toBeUndefined()
  expect(end({ ...played(), upgrades: [] }, false, [going])).toBeUndefined()
  // A node that failed does not keep the others from being done.
  expect(end(played([{ node: 'b', reason: 'PreviousFailure' }]), false, [going])).toBeDefined()
})
