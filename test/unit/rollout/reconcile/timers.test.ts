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
  const elapsed = (timers: Timers) => timers.keepAndCheckElapsed('healthy', 'a', 2000)
  expect(reconciles(elapsed, elapsed, elapsed)).toEqual({
    results: [false, false, true],
    wakes: [2000, 2000],
  })
})

test('a timer without a limit requests no reconcile', () => {
  expect(reconciles((timers) => timers.keepAndCheckElapsed('healthy', 'a', Infinity))).toEqual({
    results: [false],
    wakes: [],
  })
})

test('kinds and subjects have timers of their own, and peeking starts none', () => {
  const { results } = reconciles(
    (timers) => [timers.keepAndCheckNew('warned', 'a'), timers.peek('warned', 'b')],
    (timers) => [
      timers.keepAndCheckNew('warned', 'a'),
      timers.keepAndCheckNew('warned', 'b'),
      timers.keepAndCheckNew('healthy', 'a'),
    ],
  )
  expect(results).toEqual([
    [true, undefined],
    [false, true, true],
  ])
})

// `healthy` lasts while it is kept, and `jobSeen` with its owner.
test.each<[string, string[], (timers: Timers) => unknown]>([
  ['no call', [], () => undefined],
  ['peek', [], (timers) => [timers.peek('healthy', 'a'), timers.peek('jobSeen', 'a')]],
  ['a search', [], (timers) => [timers.subjects('jobSeen'), timers.mention('a')]],
  ['another owner', [], (timers) => timers.keepRunning('started', 'b')],
  ['another kind', ['jobSeen'], (timers) => timers.keepRunning('started', 'a')],
  ['keepOwner', ['jobSeen'], (timers) => timers.keepOwner('a')],
  ['keepOwnerAndPeek', ['jobSeen'], (timers) => timers.keepOwnerAndPeek('healthy', 'a')],
  ['keepRunning', ['healthy', 'jobSeen'], (timers) => timers.keepRunning('healthy', 'a')],
  ['keepAndGetStart', ['healthy', 'jobSeen'], (timers) => timers.keepAndGetStart('healthy', 'a')],
  ['keepAndCheckNew', ['healthy', 'jobSeen'], (timers) => timers.keepAndCheckNew('healthy', 'a')],
])('a reconcile with %s keeps %j', (_name, kept, step) => {
  const kinds = ['healthy', 'jobSeen'] as const
  const sinceFirst = (timers: Timers) =>
    kinds.filter((kind) => timers.keepAndGetStart(kind, 'a').mono === 0)
  expect(reconciles(sinceFirst, step, sinceFirst).results[2]).toEqual(kept)
})

test('keeping an owner starts no timer', () => {
  const read = (timers: Timers) => timers.keepOwnerAndPeek('pullBegun', 'a')?.mono
  const start = (timers: Timers) => timers.keepAndGetStart('pullBegun', 'a').mono
  const { results } = reconciles(read, read, start, read, read)
  expect(results).toEqual([undefined, undefined, 2000, 2000, 2000])
})

test('the compiler refuses to peek at a timer that only its readers keep', () => {
  // @ts-expect-error -- the timer would end, as the last result shows
  const peek = (timers: Timers) => timers.peek('pullBegun', 'a')?.mono
  const start = (timers: Timers) => timers.keepAndGetStart('pullBegun', 'a').mono
  expect(reconciles(start, peek, peek).results).toEqual([0, 0, undefined])
})
