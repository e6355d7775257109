import { expect, test } from '@jest/globals'
import { createTimers, type Timers } from '../../../../src/rollout/reconcile/timers.ts'
import type { Moment } from '../../../../src/rollout/reconcile/cluster-state.ts'

/** Runs one reconcile after the other, a second apart, and returns what each has returned. */
function reconciles(...steps: ((timers: Timers) => unknown)[]) {
  let since = new Map<string, Moment>()
  const wakes: number[] = []
  const results = steps.map((step, index) => {
    const now = { wall: 0, mono: index * 1000 }
    const timers = createTimers({ timers: since, now }, (mono) => wakes.push(mono))
    const result = step(timers)
    since = new Map([...timers.running()].map((key) => [key, since.get(key) ?? now]))
    return result
  })
  return { results, wakes }
}

test('a timer elapses after its duration, and requests a reconcile for that time', () => {
  const elapsed = (timers: Timers) => timers.elapsed('healthy', 'a', 2000)
  expect(reconciles(elapsed, elapsed, elapsed)).toEqual({
    results: [false, false, true],
    wakes: [2000, 2000],
  })
})

test('a timer without a limit requests no reconcile', () => {
  expect(reconciles((timers) => timers.elapsed('healthy', 'a', Infinity))).toEqual({
    results: [false],
    wakes: [],
  })
})

test('kinds and subjects have timers of their own, and peeking starts none', () => {
  const { results } = reconciles(
    (timers) => [timers.isNew('warned', 'a'), timers.peek('warned', 'b')],
    (timers) => [
      timers.isNew('warned', 'a'),
      timers.isNew('warned', 'b'),
      timers.isNew('healthy', 'a'),
    ],
  )
  expect(results).toEqual([
    [true, undefined],
    [false, true, true],
  ])
})

test('a reconcile that skips a timer restarts a continuous one, but not a lasting one whose subject is still there', () => {
  const both = (timers: Timers) => [
    timers.since('healthy', 'a').mono,
    timers.since('jobSeen', 'a').mono,
  ]
  const after = (subject: string) =>
    reconciles(both, (timers) => timers.since('started', subject), both).results[2]
  expect([after('a'), after('b')]).toEqual([
    [2000, 0],
    [2000, 2000],
  ])
})
