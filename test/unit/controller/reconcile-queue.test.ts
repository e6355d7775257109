import { expect, test } from '@jest/globals'
import { createReconcileQueue } from '../../../src/controller/reconcile-queue.ts'
import { virtualClock } from '../../support/kube/clocks.ts'

const forever = new AbortController().signal

function setUp() {
  const clock = virtualClock()
  const queue = createReconcileQueue(clock)
  const isDueWithin = async (ms: number) => {
    const stop = new AbortController()
    const next = queue.next(stop.signal)
    await clock.advance(ms)
    stop.abort()
    return next
  }
  return { queue, clock, isDueWithin }
}

test('several requests lead to one reconcile', async () => {
  const { queue, isDueWithin } = setUp()
  queue.add()
  queue.add()
  expect(await queue.next(forever)).toBe(true)
  queue.done()
  expect(await isDueWithin(1000)).toBe(false)
})

test('requests during a reconcile lead to one more, after it', async () => {
  const { queue, isDueWithin } = setUp()
  queue.add()
  await queue.next(forever)
  queue.add()
  queue.add()
  expect(await isDueWithin(1000)).toBe(false)
  queue.done()
  expect(await queue.next(forever)).toBe(true)
  queue.done()
  expect(await isDueWithin(1000)).toBe(false)
})

test('a request wakes the waiting loop', async () => {
  const { queue, clock } = setUp()
  const next = queue.next(forever)
  await clock.advance(100)
  queue.add()
  await expect(next).resolves.toBe(true)
})

test('of several delays, only the earliest applies', async () => {
  const { queue, isDueWithin } = setUp()
  for (const ms of [5000, 2000, 9000]) queue.addAfter(ms)
  expect(await isDueWithin(1999)).toBe(false)
  expect(await isDueWithin(1)).toBe(true)
  queue.done()
  expect(await isDueWithin(20_000)).toBe(false)
})

test('a shorter delay wakes a loop that waits for a longer one', async () => {
  const { queue, clock } = setUp()
  queue.addAfter(60_000)
  const next = queue.next(forever)
  await clock.advance(10)
  queue.addAfter(100)
  await clock.advance(100)
  await expect(next).resolves.toBe(true)
})

test('a wait ends when its signal aborts, and leaves no timer behind', async () => {
  const { queue, clock, isDueWithin } = setUp()
  queue.addAfter(60_000)
  expect(await isDueWithin(10)).toBe(false)
  expect(clock.sleepers).toBe(0)
})

test("the figures are those of client-go's work queue", async () => {
  const { queue, clock } = setUp()
  queue.add()
  queue.add()
  await clock.advance(300)
  expect(queue.metrics()).toMatchObject({ depth: 1, adds: 1 })
  await queue.next(forever)
  await clock.advance(500)
  queue.add()
  expect(queue.metrics()).toEqual({
    depth: 0,
    adds: 2,
    retries: 0,
    queueDurationMs: { sum: 300, count: 1 },
    workDurationMs: { sum: 0, count: 0 },
    unfinishedWorkMs: 500,
    longestRunningMs: 500,
  })
  queue.done()
  expect(queue.metrics()).toMatchObject({
    depth: 1,
    workDurationMs: { sum: 500, count: 1 },
    unfinishedWorkMs: 0,
    longestRunningMs: 0,
  })
})
